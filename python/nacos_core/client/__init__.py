"""A client for nacos-core and Nacos servers.

``with nacos_core.connect("127.0.0.1:8848") as client:`` provides ``client.config`` and ``client.naming``. The same
methods exist for trio and asyncio: ``async with nacos_core.open_client("127.0.0.1:8848") as client:``.

This module contains the asynchronous client, its types and its errors, and ``nacos_core.client.blocking`` the other
client. Both also administer a server, as in ``client.values`` and ``client.changes``.
"""

from importlib import import_module
from importlib.util import find_spec
from typing import TYPE_CHECKING, Final

from nacos_core.client.errors import (
    AccessDenied,
    ChangeFailed,
    ClientClosed,
    ClientError,
    DrainUnconfirmed,
    InvalidSettings,
    LockLost,
    LockTimeout,
    NeedsPerson,
    NotFound,
    NotSupported,
    Objected,
    PlanRefused,
    ServerRefused,
    Unreachable,
)
from nacos_core.errors import AlreadyExists, CasMismatch, ConfigRefused, OutcomeUnknown, SettingsError

if TYPE_CHECKING:
    from nacos_core.client.config import Config, ConfigClient
    from nacos_core.client.live import LiveSettings
    from nacos_core.client.lock_claims import HeldLock
    from nacos_core.client.locks import Leader, LockClient
    from nacos_core.client.naming import NamingClient
    from nacos_core.client.opening import Client, open_client
    from nacos_core.client.services import ServiceName
    from nacos_core.domain.naming.model import Instance, Service

__all__ = [
    "AccessDenied",
    "AlreadyExists",
    "CasMismatch",
    "ChangeFailed",
    "Client",
    "ClientClosed",
    "ClientError",
    "Config",
    "ConfigClient",
    "ConfigRefused",
    "DrainUnconfirmed",
    "HeldLock",
    "Instance",
    "InvalidSettings",
    "Leader",
    "LiveSettings",
    "LockClient",
    "LockLost",
    "LockTimeout",
    "NamingClient",
    "NeedsPerson",
    "NotFound",
    "NotSupported",
    "Objected",
    "OutcomeUnknown",
    "PlanRefused",
    "ServerRefused",
    "Service",
    "ServiceName",
    "SettingsError",
    "Unreachable",
    "open_client",
]


_MODULES: Final = {
    "Config": "client.config",
    "ConfigClient": "client.config",
    "LiveSettings": "client.live",
    "HeldLock": "client.lock_claims",
    "Leader": "client.locks",
    "LockClient": "client.locks",
    "NamingClient": "client.naming",
    "Client": "client.opening",
    "open_client": "client.opening",
    "ServiceName": "client.services",
    "Instance": "domain.naming.model",
    "Service": "domain.naming.model",
}


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__})


def _load(name: str) -> object:
    """Import the client on first use. The help of a command needs only its errors."""
    if name in _MODULES:
        return getattr(import_module(f"nacos_core.{_MODULES[name]}"), name)
    if name.isidentifier() and not name.startswith("__") and find_spec(f"{__name__}.{name}"):
        return import_module(f"{__name__}.{name}")
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")


if not TYPE_CHECKING:  # a type checker that sees ``__getattr__`` accepts every misspelled name
    __getattr__ = _load
