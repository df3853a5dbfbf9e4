"""Which persistent instances a node may check, and how (docs/reference/discovery.md).

Writers of services choose the addresses. So without ``--health-check-networks``, a check reaches no further than the
network on which the node listens, and tells of a private address only whether its port is open.
"""

from collections.abc import Sequence
from typing import Final

import msgspec

from nacos_core.features.naming.changes import HealthChecker
from nacos_core.system.networks import Address, Networks, NotAllowed, parse_networks

_LOOPBACK: Final = parse_networks("127.0.0.0/8, ::1")
_PRIVATE: Final = parse_networks("10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, fc00::/7")
_OF_CLOUDS: Final = parse_networks("fd00:ec2::/32, fd20:ce::/32")
"""Private addresses at which clouds offer what IPv4 has at link-local ones."""
_ANYWHERE: Final = parse_networks("any, 127.0.0.0/8, ::1, 169.254.0.0/16, fe80::/10")
_PORT_CHECK: Final = HealthChecker("TCP")


class Reach(msgspec.Struct, frozen=True):
    """The addresses that the checks of a node may connect to. It is false if the node checks nothing."""

    networks: Networks
    is_listed: bool = True
    """The operator has named the networks."""
    sends_data: bool = True
    """Checks may send HTTP requests and MySQL statements."""

    def __bool__(self) -> bool:
        return bool(self.networks)

    def find(self, ip: str) -> Address | NotAllowed:
        """Return the address to connect to, or why there is none."""
        found = self.networks.find(ip)
        if self.is_listed:
            return found
        if _OF_CLOUDS.has(ip):
            return NotAllowed("it is an address of the cloud's own services")
        if isinstance(found, NotAllowed) and not isinstance(_ANYWHERE.find(ip), NotAllowed):
            if self.networks is _LOOPBACK:
                return NotAllowed("a node on loopback checks only loopback addresses")
            return NotAllowed("a node on a network checks only private addresses")
        return found

    def limit(self, checker: HealthChecker) -> HealthChecker:
        """Return the check that the node makes in place of the one that a cluster has."""
        return checker if self.sends_data else _PORT_CHECK


def choose_reach(listed: str, own_addresses: Sequence[str], *, has_proxies: bool) -> Reach:
    """Return the reach of a node.

    Args:
        listed: the value of ``--health-check-networks``.
        own_addresses: the addresses on which the node listens.
        has_proxies: its clients may be on other machines even if it listens on loopback.
    """
    if listed:
        return Reach(parse_networks(listed))
    if all(map(_LOOPBACK.has, own_addresses)):
        return Reach(_LOOPBACK, is_listed=False, sends_data=not has_proxies)
    return Reach(_PRIVATE, is_listed=False, sends_data=False)
