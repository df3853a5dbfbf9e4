"""Parse addresses of servers."""

from collections.abc import Iterable
from dataclasses import dataclass
from urllib.parse import urlsplit

from nacos_core import limits
from nacos_core.errors import SettingsError

DEFAULT_PORT = 8848


@dataclass(frozen=True, slots=True)
class ServerAddress:
    """Address of a server. The gRPC port is the HTTP port plus an offset (protocol/grpc.md section 1)."""

    host: str
    http_port: int
    grpc_port: int
    is_secure: bool = False
    """The HTTP and the gRPC port use TLS."""

    @property
    def url(self) -> str:
        """Return the root of the HTTP paths."""
        host = f"[{self.host}]" if ":" in self.host else self.host
        return f"{'https' if self.is_secure else 'http'}://{host}:{self.http_port}"

    def __str__(self) -> str:
        return self.url


def parse_servers(
    servers: str | Iterable[str], grpc_port_offset: int = limits.GRPC_PORT_OFFSET
) -> tuple[ServerAddress, ...]:
    """Parse one or more addresses: ``http://host:port``, ``https://host:port``, ``host:port`` or ``host``.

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
    parts = urlsplit(text if "://" in text else f"http://{text}")
    try:
        port = DEFAULT_PORT if parts.port is None else parts.port
    except ValueError:
        port = 0
    is_root = parts.path.strip("/") in ("", "nacos") and not parts.query
    if parts.scheme not in ("http", "https") or not parts.hostname or not is_root:
        raise SettingsError(f"{text!r} is not a server address: use http://host:port or https://host:port")
    if not 0 < port <= 65535 or not 0 < port + grpc_port_offset <= 65535:
        raise SettingsError(f"invalid port in {text!r}: it and the gRPC port ({grpc_port_offset:+}) must be 1 to 65535")
    return ServerAddress(parts.hostname, port, port + grpc_port_offset, parts.scheme == "https")
