"""Instances and services, as Python programs see them. The JSON names are those of the protocol."""

from ipaddress import ip_address

import msgspec

from nacos_core.common.shares import Share
from nacos_core.errors import InvalidParameter

DEFAULT_CLUSTER = "DEFAULT"
NOT_READY_KEY = "preserved.not.ready"
"""Metadata of an instance that its client has disabled, because the process runs but cannot serve."""
NOT_READY_ABILITY = "notReadyInstances"
"""Entry in the table of abilities: the server never lists such an instance, even if an operator enables it."""


def short_repr(value: msgspec.Struct, *names: str) -> str:
    """Return the name of the class with some fields. Fields with their default value are omitted."""
    fields = {field.name: field.default for field in msgspec.structs.fields(value)}
    shown = [f"{name}={found!r}" for name in names if (found := getattr(value, name)) != fields[name]]
    return f"{type(value).__name__}({', '.join(shown)})"


class Instance(msgspec.Struct, frozen=True, kw_only=True, rename="camel"):
    """An address that offers a service."""

    ip: str
    """An IP address. Clients may also register a host name, as at Nacos, but health checks do not resolve it."""
    port: int
    weight: float = 1.0
    """0 to 10000. Clients select instances at random, in proportion to their weight. 0 means no requests."""
    healthy: bool = True
    enabled: bool = True
    ephemeral: bool = True
    cluster: str = msgspec.field(default=DEFAULT_CLUSTER, name="clusterName")
    metadata: dict[str, str] = msgspec.field(default_factory=dict)
    instance_id: str | None = None

    def __repr__(self) -> str:  # without the metadata, which may contain passwords
        return short_repr(self, "ip", "port", "cluster", "weight", "healthy", "enabled", "ephemeral")


class Service(msgspec.Struct, frozen=True, kw_only=True, rename="camel"):
    """A service with its current instances."""

    name: str
    group: str = msgspec.field(name="groupName")
    clusters: str
    hosts: tuple[Instance, ...]
    last_ref_time: int
    """Time of the last change in milliseconds. It increases with every change."""
    is_stale: bool = False
    """A client got no response and returned its cached version. Always False for a service of ``node.naming``."""
    share: Share | None = None
    """The rule from which the weights of ``hosts`` are derived. Only the client of this package gets it."""
    withheld: tuple[Instance, ...] = ()
    """The instances to which ``share`` gives no calls. They are not among ``hosts``."""

    def __repr__(self) -> str:
        return f"{short_repr(self, 'name', 'group', 'is_stale')[:-1]}, hosts=<{len(self.hosts)} instances>)"


class ServicePage(msgspec.Struct, frozen=True):
    """A page of the service names in a group."""

    count: int
    """Number of services on all pages."""
    names: list[str]


read_service = msgspec.json.Decoder(Service).decode
write_instances = msgspec.json.Encoder().encode


def check_address(ip: str, port: int) -> None:
    """Raise InvalidParameter unless the values are an IP address and a port."""
    try:
        ip_address(ip if isinstance(ip, str) else "")
    except ValueError:
        raise InvalidParameter(f"ip must be an IPv4 or IPv6 address as str, such as '10.0.0.7', got {ip!r}") from None
    if isinstance(port, bool) or not isinstance(port, int) or not 0 <= port <= 65535:
        raise InvalidParameter(f"port must be an int from 0 to 65535, got {port!r}")
