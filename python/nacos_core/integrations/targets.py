"""How a call by service name reaches one instance: its scheme, its Host header and the name in its certificate."""

import ipaddress
import re
from dataclasses import dataclass
from typing import Final
from urllib.parse import urlsplit

from nacos_core.client import Instance
from nacos_core.client.choice import Address, address_of
from nacos_core.common.addresses import join_address

SECURE_KEY: Final = "secure"
"""The key in the metadata with which Spring Cloud Alibaba marks instances that use TLS."""
DEFAULT_PORTS: Final = {"http": 80, "https": 443}

_LABEL: Final = r"(?!-)(?:[^\W_]|-){1,63}(?<!-)"
_HOST_NAME: Final = re.compile(rf"(?:{_LABEL}\.)*(?!\d+$){_LABEL}")
"""The names that Tomcat and Django accept as ``Host`` (RFC 1123)."""
_RESOLVABLE_NAME: Final = re.compile(r"(?:[\w-]{1,63}\.)*[\w-]{1,63}\.?")


@dataclass(frozen=True, slots=True)
class Target:
    """One way to reach an instance."""

    scheme: str
    address: Address
    name: str
    """The name of the instance. With TLS, its certificate must have this name."""

    @property
    def is_valid(self) -> bool:
        """Return whether a URL can have this address. Servers accept nearly any text as that of an instance."""
        host, port = self.address
        return 0 < port < 65536 and (_RESOLVABLE_NAME.fullmatch(host) is not None or is_ip(host))

    @property
    def authority(self) -> str:
        """Return the address as it stands in a URL."""
        return join_address(*self.address)

    @property
    def is_addressed(self) -> bool:
        """Return whether the Host header has the address of the instance instead of the name of its service."""
        return self.name == self.address[0] or not _HOST_NAME.fullmatch(self.name)

    def restore_location(self, location: str, origin: str) -> str:
        """Replace the address of this instance in a redirect with ``origin``, the scheme and host of the service.

        Servers build redirects from the Host header, and HTTP libraries drop credentials when the host changes.
        """
        try:
            url = urlsplit(location)
            address = (url.hostname, url.port or DEFAULT_PORTS.get(url.scheme))
        except ValueError:  # the HTTP library reports it
            return location
        if (url.scheme, address) != (self.scheme, (self.address[0].lower(), self.address[1])):
            return location
        return origin + location.partition(url.netloc)[2]


def list_targets(instance: Instance, scheme: str, host: str) -> list[Target]:
    """Return the ways in which ``scheme://host/`` may reach an instance. They differ only in the name.

    ``https://`` demands the name of the service. If only the instance asks for TLS, its address is enough, because
    that is the name which Spring checks.
    """
    address = address_of(instance)
    if scheme in ("https", "wss") or instance.metadata.get(SECURE_KEY, "").lower() != "true":
        return [Target(scheme, address, host)]
    by_service, by_address = Target("https", address, host), Target("https", address, address[0])
    # Java ends a handshake whose server name has an underscore.
    return [by_address, by_service] if by_service.is_addressed else [by_service, by_address]


def is_ip(host: str) -> bool:
    """Return whether a host is an IP address."""
    if not (host[-1:].isdigit() or ":" in host):
        return False
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True
