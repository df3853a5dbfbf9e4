"""Resolution of the addresses to listen on."""

import socket
from typing import Final, TypeAlias

from nacos_core.errors import StartError

Place: TypeAlias = tuple[socket.AddressFamily, str]
"""A numeric address with its family."""

_IPV6_LOOPBACK: Final[Place] = (socket.AF_INET6, "::1")


def resolve(host: str) -> list[Place]:
    """Return the addresses to listen on for a host name or address, or for several separated by commas.

    Raises:
        StartError: a name cannot be resolved.
    """
    found = list(dict.fromkeys(family for name in host.split(",") for family in _resolve_one(name)))
    # A wildcard address includes all others and cannot be bound together with them.
    if (everywhere := (socket.AF_INET6, "::")) in found:
        return [everywhere]
    if (everywhere := (socket.AF_INET, "0.0.0.0")) in found:
        found = [everywhere, *(each for each in found if each[0] is not socket.AF_INET)]
    if len(found) > 1 and _IPV6_LOOPBACK in found and not _has_ipv6_loopback():
        found.remove(_IPV6_LOOPBACK)
    return found


def _resolve_one(host: str) -> list[Place]:
    try:
        found = socket.getaddrinfo(host, None, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE)
    except (OSError, UnicodeError) as error:
        reason = error.strerror if isinstance(error, OSError) else "invalid host name"
        raise StartError(f"cannot resolve {host}: {reason}") from None
    return [(family, str(address[0])) for family, _, _, _, address in found]


def _has_ipv6_loopback() -> bool:
    """Return whether ::1 can be used. Systems without IPv6 may still resolve localhost to it."""
    try:
        with socket.socket(socket.AF_INET6, socket.SOCK_STREAM) as probe:
            probe.bind(("::1", 0))
    except OSError:
        return False
    return True
