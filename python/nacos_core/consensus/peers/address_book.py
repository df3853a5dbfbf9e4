"""The IP addresses at which members with host names were last seen.

DNS caches give the former address of a restarted member, or none, for a minute or more. An entry of this book is only a
guess: a connection to it counts only if the handshake shows the wanted node.
"""

import ipaddress
from collections.abc import Callable
from typing import Final

HOSTS_COUNT_MAX: Final = 256
IPS_COUNT_MAX: Final = 2
"""Addresses per host. Connections from a member may have another address than the one on which it listens."""


class AddressBook:
    """IP addresses by host name."""

    def __init__(self) -> None:
        self.listeners: list[Callable[[str], None]] = []
        """Each is called with a host that has got a new address."""
        self._ips: dict[str, tuple[str, ...]] = {}

    def find(self, host: str) -> tuple[str, ...]:
        """Return the addresses of a host, the most recent first."""
        return self._ips.get(host, ())

    def entries(self) -> dict[str, tuple[str, ...]]:
        """Return the addresses of all hosts."""
        return dict(self._ips)

    def note(self, host: str, address: str) -> None:
        """Remember an address of a host. Ignore invalid addresses, and hosts that need no DNS."""
        ip = plain_ip(address)
        if not ip or host in ("", "localhost") or plain_ip(host):
            return
        known = self._ips.pop(host, ())
        self._ips[host] = (ip, *(each for each in known if each != ip))[:IPS_COUNT_MAX]
        if len(self._ips) > HOSTS_COUNT_MAX:
            del self._ips[next(iter(self._ips))]
        if ip not in known:
            for listener in self.listeners:
                listener(host)


def plain_ip(text: str) -> str:
    """Return the usual form of the IP address of one machine; "" for any other text."""
    try:
        ip = ipaddress.ip_address(text)
    except ValueError:
        return ""
    if isinstance(ip, ipaddress.IPv6Address) and ip.ipv4_mapped is not None:
        ip = ip.ipv4_mapped
    return "" if ip.is_unspecified or ip.is_multicast else str(ip)
