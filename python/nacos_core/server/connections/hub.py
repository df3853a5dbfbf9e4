"""Creates the hub of a node: the part of the core that answers clients."""

from typing import Final

from nacos_core import _core
from nacos_core.server.applications import has_open_routes, is_for_applications, is_open, name_routes
from nacos_core.server.compatibility import Compatibility
from nacos_core.server.connections.budgets import set_budgets
from nacos_core.server.routes import Routes
from nacos_core.settings import Settings, is_loopback
from nacos_core.system.hosts import resolve
from nacos_core.system.networks import parse_networks
from nacos_core.system.resources import client_connections_max, memory_bytes_max, unfinished_requests_bytes_max

ABILITIES: Final = {"supportPersistentInstanceByGrpc": True, "fuzzyWatch": True, "lock": True}
"""Features that this server supports. Clients use only these (protocol/grpc.md section 2)."""


def make_hub(
    settings: Settings, routes: Routes, compatibility: Compatibility, digest_key: bytes, *, shows_traffic: bool
) -> _core.Hub:
    """Return the hub for these settings, with limits that follow those of the process."""
    open_routes = name_routes(each for each in routes if is_open(settings, each))
    hub = _core.Hub(
        digest_key=digest_key,
        abilities=ABILITIES | routes.abilities,
        require_tokens=bool(settings.auth),
        application_routes=open_routes if has_open_routes(settings) else None,
        retired=sorted(compatibility.retired),
        allowed_origins=settings.allowed_origins.split(",") if settings.allowed_origins else (),
        is_loopback_only=_is_loopback_only(settings),
        context_path=settings.context_path,
        shows_traffic=shows_traffic,
        threads_count=1 if shows_traffic or settings.port is None else settings.threads,
    )
    hub.access.configure(
        observes=settings.auth == "observe",
        proxies=parse_networks(settings.trusted_proxies).list_ranges(),
        hidden_from_console=name_routes(filter(is_for_applications, routes)) if settings.console_port else (),
    )
    hub.connections.set_limits(connections_count=client_connections_max(), input_bytes=unfinished_requests_bytes_max())
    set_budgets(hub, memory_bytes_max())
    hub.connections.set_request_limits(
        per_address=settings.request_limit_address,
        per_user=settings.request_limit_user,
        is_enforced=settings.request_limit_mode == "enforce",
    )
    return hub


def _is_loopback_only(settings: Settings) -> bool:
    return settings.port is not None and all(is_loopback(each) for _, each in resolve(settings.host))
