"""Parse addresses of servers."""

import re
from collections.abc import Iterable
from typing import Final
from urllib.parse import urlsplit

import msgspec

from nacos_core import limits
from nacos_core.common.addresses import join_address
from nacos_core.errors import SettingsError

DEFAULT_PORT = 8848
DEFAULT_CONTEXT_PATH: Final = "/nacos"
_WEB_PORTS: Final = {"http": 80, "https": 443}
_PATH: Final = re.compile(r"(/(?!\.\.?(/|$))[A-Za-z0-9._~%@+=-]+)*")


class ServerAddress(msgspec.Struct, frozen=True):
    """Address of a server. The gRPC port is the HTTP port plus an offset (protocol/grpc.md section 1)."""

    host: str
    http_port: int
    grpc_port: int
    is_secure: bool = False
    """The HTTP and the gRPC port use TLS."""
    context_path: str = DEFAULT_CONTEXT_PATH
    """Takes the place of ``/nacos`` in all HTTP paths. Empty: the API is at the root."""
    web_port: int | None = None
    """80 or 443 for a URL without a port. It is used if ``http_port`` does not answer (``location.locate``)."""
    may_be_at_root: bool = False
    """The path of the URL is ``/``. The root is used if the API is not below ``/nacos`` (``location.locate``)."""

    @property
    def origin(self) -> str:
        """Return scheme, host and port."""
        return f"{'https' if self.is_secure else 'http'}://{join_address(self.host, self.http_port)}"

    @property
    def url(self) -> str:
        """Return the name of the server: its origin, and its context path unless that is the usual one."""
        return self.origin if self.context_path == DEFAULT_CONTEXT_PATH else self.origin + (self.context_path or "/")

    @property
    def grpc_ports(self) -> tuple[int, ...]:
        """Return the gRPC ports in the order in which a client tries them."""
        other = 0 if self.web_port is None else self.web_port + self.grpc_port - self.http_port
        return (self.grpc_port, other) if other > 0 else (self.grpc_port,)

    def path_of(self, path: str) -> str:
        """Return the path at this server for a path that is written as ``/nacos/...``."""
        is_below = path.startswith(f"{DEFAULT_CONTEXT_PATH}/")
        return self.context_path + path.removeprefix(DEFAULT_CONTEXT_PATH) if is_below else path

    def url_of(self, path: str) -> str:
        """Return the URL at this server for a path that is written as ``/nacos/...``."""
        return self.origin + self.path_of(path)

    def __str__(self) -> str:
        return self.url


def parse_servers(
    servers: str | Iterable[str], grpc_port_offset: int = limits.GRPC_PORT_OFFSET
) -> tuple[ServerAddress, ...]:
    """Parse one or more addresses of the form ``[http:// or https://]host[:port][/path]``.

    ``servers`` is a list, or a text with addresses separated by commas.

    Raises:
        SettingsError: an address is invalid, or there is none.
    """
    written = servers.split(",") if isinstance(servers, str) else list(servers)
    found = tuple(_parse(one.strip(), grpc_port_offset) for one in written if one.strip())
    if not found:
        raise SettingsError("no server given: give at least one, such as http://127.0.0.1:8848")
    return found


def _parse(text: str, grpc_port_offset: int) -> ServerAddress:
    has_scheme = "://" in text
    shown = re.sub(r"[^/]*@", "", text, count=1)  # without a password
    invalid = SettingsError(
        f"{shown!r} is not a server address: use http://host:port or https://host:port, with a path if it is not /nacos"
    )
    try:
        parts = urlsplit(text if has_scheme else f"http://{text}")
    except ValueError:
        raise invalid from None
    path = parts.path.strip("/")
    context_path = f"/{path}" if path else DEFAULT_CONTEXT_PATH
    if parts.scheme not in _WEB_PORTS or not parts.hostname or parts.query or not _PATH.fullmatch(context_path):
        raise invalid
    try:
        port = DEFAULT_PORT if parts.port is None else parts.port
    except ValueError:
        port = 0
    if not 0 < port <= 65535 or not 0 < port + grpc_port_offset <= 65535:
        raise SettingsError(
            f"invalid port in {shown!r}: it and the gRPC port ({grpc_port_offset:+}) must be 1 to 65535"
        )
    if parts.username is not None:
        raise SettingsError(f"the address {shown!r} has a login in it: give the user name and the password separately")
    return ServerAddress(
        parts.hostname,
        port,
        port + grpc_port_offset,
        is_secure=parts.scheme == "https",
        context_path=context_path,
        web_port=_WEB_PORTS[parts.scheme] if has_scheme and parts.port is None else None,
        may_be_at_root=bool(parts.path) and not path,
    )
