"""Member addresses in the format of ``--cluster``: ``host:port`` for HTTP, or ``host:port@peer_port``."""

import ipaddress
import re
from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

import msgspec

from nacos_core.common.addresses import join_address
from nacos_core.common.wording import Parameter
from nacos_core.errors import WrongAddress
from nacos_core.limits import GRPC_PORT_OFFSET, PEER_PORT_OFFSET

_PORT_MAX: Final = 65_535
_LABEL: Final = "[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?"
_HOST_NAME: Final = re.compile(rf"{_LABEL}(\.{_LABEL})*\.?")
_HOST_NAME_CHARACTERS_MAX: Final = 253
_ANY_ADDRESS: Final = ("0.0.0.0", "::")


class PeerAddress(NamedTuple):
    """The address on which a node accepts peer connections."""

    host: str
    port: int

    def __str__(self) -> str:
        return join_address(self.host, self.port)


class Member(msgspec.Struct, frozen=True, order=True):
    """An entry of the member list. The sort order does not depend on how the list was written."""

    host: str
    """Lower case. IP addresses are in their shortest form, without brackets."""
    port: int
    peer_port: int

    @property
    def name(self) -> str:
        """``host:port``: the name of the member in messages and lists."""
        return join_address(self.host, self.port)

    @property
    def peer_address(self) -> PeerAddress:
        """The address to which peers connect."""
        return PeerAddress(self.host, self.peer_port)

    def __str__(self) -> str:
        is_usual = self.peer_port == self.port + PEER_PORT_OFFSET
        return self.name if is_usual else f"{self.name}@{self.peer_port}"


def parse_member(text: str) -> Member:
    """Parse ``host:port`` or ``[ipv6]:port``, optionally followed by ``@peer_port``.

    Raises:
        WrongAddress: the text is invalid.
    """
    name, has_peer_port, peer_port_text = text.strip().partition("@")
    host_text, has_port, port_text = name.rpartition(":")
    if not has_port or not host_text:
        raise WrongAddress(f"{text!r} is not host:port")
    # The gRPC port is 1000 higher and must be valid too.
    port = _parse_port(text, port_text, _PORT_MAX - GRPC_PORT_OFFSET)
    if has_peer_port:
        peer_port = _parse_port(text, peer_port_text, _PORT_MAX)
    elif (peer_port := port + PEER_PORT_OFFSET) > _PORT_MAX:
        raise WrongAddress(
            f"{text!r}: the default peer port would be {peer_port}; specify another one: {name}@PEER_PORT"
        )
    return Member(_parse_host(text, host_text), port, peer_port)


def parse_members(text: str) -> tuple[Member, ...]:
    """Parse the comma-separated list of ``--cluster`` and return it in canonical order.

    Raises:
        WrongAddress: an entry is invalid, or two entries conflict.
    """
    members = tuple(sorted(parse_member(entry) for entry in text.split(",")))
    check_overlaps(members)
    return members


def check_overlaps(members: Iterable[Member]) -> None:
    """Check that no two members on one host use the same port for HTTP, gRPC or peers.

    Raises:
        WrongAddress: two members conflict; the message names both and the port.
    """
    taken: dict[tuple[str, int], tuple[Member, str]] = {}
    seen: set[tuple[str, int]] = set()
    for member in members:
        if (member.host, member.port) in seen:
            raise WrongAddress(f"the member {member.name} is named twice")
        seen.add((member.host, member.port))
        uses = (("HTTP", member.port), ("gRPC", member.port + GRPC_PORT_OFFSET), ("peers", member.peer_port))
        for use, port in uses:
            place = ("127.0.0.1" if member.host == "localhost" else member.host, port)
            if place in taken:
                other, other_use = taken[place]
                raise WrongAddress(
                    f"port {port} of {member.host} is wanted twice: by {other} for {other_use}, by {member} for {use}"
                )
            taken[place] = (member, use)


def find_self(
    members: Sequence[Member],
    *,
    host: str,
    port: int | None,
    advertise: str | None = None,
    peer_port: int | None = None,
) -> Member:
    """Return the list entry of this node: the one given by ``--advertise``, or else ``host:port``.

    Args:
        port: may be None only if ``advertise`` is given.
        peer_port: the value of ``--peer-port``, which must match the list; None accepts the port in the list.

    Raises:
        WrongAddress: no entry matches, or the entry has another peer port.
    """
    if port == 0:
        raise WrongAddress(
            t"{Parameter('port', 0)} takes any free port, which no list of members can name: it excludes "
            t"{Parameter('cluster')}"
        )
    listed = ", ".join(str(member) for member in members)
    if advertise is not None:
        source, wanted = t"{Parameter('advertise')}", parse_member(advertise)
    elif host in _ANY_ADDRESS:
        raise WrongAddress(
            t"this node listens on all addresses ({host}), so {Parameter('advertise')} host:port must say which member "
            t"it is: {listed}"
        )
    else:
        source, wanted = t"{Parameter('host')} and {Parameter('port')}", parse_member(join_address(host, port or 0))
    found = [member for member in members if (member.host, member.port) == (wanted.host, wanted.port)]
    if len(found) != 1:
        raise WrongAddress(
            t"{wanted.name} of {source} matches {len(found)} members; exactly one must be this node: {listed}"
        )
    if peer_port is not None and peer_port != found[0].peer_port:
        raise WrongAddress(
            t"{Parameter('peer_port')} is {peer_port} but the list has {found[0].peer_port} for this node; on every "
            t"node it must say {found[0].name}@{peer_port}"
        )
    return found[0]


def is_loopback_host(host: str) -> bool:
    """Return whether a host name or address certainly refers to this machine. No name is resolved."""
    if host == "localhost":
        return True
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        return False
    mapped = address.ipv4_mapped if isinstance(address, ipaddress.IPv6Address) else None
    return (mapped or address).is_loopback


def _parse_port(text: str, port_text: str, port_max: int) -> int:
    if not (port_text.isascii() and port_text.isdigit() and len(port_text) <= 5 and 1 <= int(port_text) <= port_max):
        raise WrongAddress(f"{text!r}: {port_text!r} is not a port from 1 to {port_max}")
    return int(port_text)


def _parse_host(text: str, host_text: str) -> str:
    host = host_text.lower()
    if host.startswith("[") and host.endswith("]"):
        try:
            return ipaddress.IPv6Address(host[1:-1]).compressed
        except ValueError:
            raise WrongAddress(f"{text!r}: {host[1:-1]!r} is not an IPv6 address") from None
    if ":" in host:
        raise WrongAddress(f"{text!r}: an IPv6 address needs brackets, as in [{host}]:8848")
    try:
        return ipaddress.IPv4Address(host).compressed
    except ValueError:
        pass
    is_name = len(host) <= _HOST_NAME_CHARACTERS_MAX and _HOST_NAME.fullmatch(host)
    # The system would treat a name whose last label is a number as a mistyped or shortened IPv4 address.
    if not is_name or host.removesuffix(".").rpartition(".")[2].isdigit():
        raise WrongAddress(f"{text!r}: {host!r} is not a host name or an IP address")
    return host.removesuffix(".")
