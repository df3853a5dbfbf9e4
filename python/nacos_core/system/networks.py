"""Protection against server-side request forgery (CWE-918): clients choose the addresses that health checks connect to.

Checks connect only to IP addresses, never to names, and only in the allowed networks. Loopback and
link-local addresses need a listed network of their own: ``0.0.0.0/0`` does not include them. Internal services of the
machine and of its cloud use these addresses.
"""

from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network, ip_address, ip_network
from typing import Final, TypeAlias

import msgspec

Address: TypeAlias = IPv4Address | IPv6Address
Network: TypeAlias = IPv4Network | IPv6Network

ANY: Final = "any"
NONE: Final = "none"
_EVERYTHING: Final = ("0.0.0.0/0", "::/0")
_GUARDED: Final = tuple(
    (ip_network(network), kind)
    for network, kind in (
        ("127.0.0.0/8", "a loopback address"),
        ("::1/128", "a loopback address"),
        ("169.254.0.0/16", "a link-local address"),
        ("fe80::/10", "a link-local address"),
    )
)
_FORBIDDEN: Final = tuple(
    (ip_network(network), kind)
    for network, kind in (
        ("0.0.0.0/8", "not the address of a host"),
        ("::/128", "not the address of a host"),
        ("224.0.0.0/4", "a multicast address"),
        ("ff00::/8", "a multicast address"),
        ("255.255.255.255/32", "the broadcast address"),
    )
)
_TRANSLATED: Final = tuple(map(IPv6Network, ("::/96", "::ffff:0:0:0/96", "64:ff9b::/96", "64:ff9b:1::/48")))
"""Networks whose addresses end with an IPv4 address (RFC 4291, RFC 2765, RFC 6052, RFC 8215)."""


class NotAllowed(msgspec.Struct, frozen=True):
    """The reason why an address must not be connected to."""

    reason: str


class Networks(msgspec.Struct, frozen=True):
    """Networks that health checks or webhooks may connect to. Empty means none."""

    allowed: tuple[Network, ...] = ()

    def __bool__(self) -> bool:
        return bool(self.allowed)

    def list_ranges(self) -> list[tuple[Address, Address]]:
        """Return the first and the last address of each network, for the core."""
        return [(each[0], each[-1]) for each in self.allowed]

    def has(self, ip: str) -> bool:
        """Return whether a text is an address in these networks."""
        try:
            return any(_contains(each, _unmap_ipv4(_parse(ip))) for each in self.allowed)
        except ValueError:
            return False

    def find(self, ip: str) -> Address | NotAllowed:
        """Parse an IP address and check that connections to it are allowed."""
        try:
            # The part after a percent sign selects a network interface. Clients must not choose that.
            address = _unmap_ipv4(_parse(ip)) if "%" not in ip else None
        except ValueError:
            address = None
        if address is None:
            return NotAllowed("it is not an IP address, and names are not resolved")
        for target in (address, *_embedded(address)):
            for closed, kind in _FORBIDDEN:
                if _contains(closed, target):
                    return NotAllowed(f"it is {kind}")
            matching = [network for network in self.allowed if _contains(network, target)]
            for guarded, kind in _GUARDED:
                if _contains(guarded, target) and not any(_is_part(network, guarded) for network in matching):
                    return NotAllowed(f"it is {kind}, which needs a listed network of its own")
        if not any(_contains(network, address) for network in self.allowed):
            return NotAllowed("it is in none of the listed networks")
        return address


def parse_networks(text: str) -> Networks:
    """Parse a comma-separated list of networks. ``any`` stands for all networks, and ``none`` alone for none.

    Raises:
        ValueError: an item is not a network.
    """
    if text.strip().lower() == NONE:
        return Networks()
    names = [name.strip() for name in text.split(",") if name.strip()]
    found: list[Network] = []
    for name in names:
        texts = _EVERYTHING if name.lower() == ANY else (name,)
        for each in texts:
            try:
                found.append(ip_network(each))
            except ValueError:
                raise ValueError(
                    f"must be any, or networks such as 10.0.0.0/8, separated by commas; {name!r} is no network"
                ) from None
    return Networks(tuple(found))


def _parse(ip: str) -> Address:
    """Parse an address. Some clients register IPv6 addresses in brackets."""
    return IPv6Address(ip[1:-1]) if ip.startswith("[") and ip.endswith("]") else ip_address(ip)


def _embedded(address: Address) -> list[IPv4Address]:
    """Return the IPv4 addresses inside an IPv6 address, to which a translator or tunnel may connect."""
    if isinstance(address, IPv4Address) or address.is_loopback:
        return []
    found = [IPv4Address(int(address) & 0xFFFF_FFFF)] if any(address in each for each in _TRANSLATED) else []
    return [each for each in (*found, address.sixtofour, *(address.teredo or ())) if each is not None]


def _unmap_ipv4(address: Address) -> Address:
    """Convert ``::ffff:127.0.0.1`` to ``127.0.0.1``: the system connects to the IPv4 address."""
    mapped = address.ipv4_mapped if isinstance(address, IPv6Address) else None
    return address if mapped is None else mapped


def _contains(network: Network, address: Address) -> bool:
    return network.version == address.version and address in network


def _is_part(network: Network, of: Network) -> bool:
    match network, of:
        case (IPv4Network(), IPv4Network()) | (IPv6Network(), IPv6Network()):
            return network.subnet_of(of)  # type: ignore[arg-type]
        case _:
            return False
