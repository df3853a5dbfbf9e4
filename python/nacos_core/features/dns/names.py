"""Resolves DNS names of the form ``<service>[.<group>[.<namespace>]].nacos``.

Names of services and groups may contain dots and upper-case letters, but DNS names are not case-sensitive (RFC 4343). A
name may therefore match several services, and the one with the longest service name wins. Services that differ only in
case are ambiguous. Such a query gets no instances, because those of the wrong service would be worse.
"""

import ipaddress
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import TypeAlias

from nacos_core.common.names import DEFAULT_GROUP, DEFAULT_NAMESPACE, Key

type Lookup = Callable[[str, str], tuple[Sequence[Key], bool]]
"""Finds services by namespace and dotted name: longest name first, and whether other names end with this one."""
Address: TypeAlias = ipaddress.IPv4Address | ipaddress.IPv6Address

ZONE = "nacos"
_PROTOCOLS = frozenset({"_tcp", "_udp"})
_PUNYCODE_PREFIX = "xn--"


@dataclass(frozen=True, slots=True)
class FoundService:
    """The name of a service."""

    key: Key


@dataclass(frozen=True, slots=True)
class FoundPorts:
    """The name of SRV records for a protocol: ``_http._tcp.<service>…`` (RFC 2782)."""

    key: Key


@dataclass(frozen=True, slots=True)
class FoundInstance:
    """The name of one address, as SRV records use it: ``10-0-0-1.<service>…``."""

    key: Key
    address: Address


@dataclass(frozen=True, slots=True)
class ParentZone:
    """A name without records of its own, but with names below it. Its response must not be NXDOMAIN (RFC 8020)."""


@dataclass(frozen=True, slots=True)
class Ambiguous:
    """Several services that differ only in case."""

    keys: tuple[Key, ...]


@dataclass(frozen=True, slots=True)
class Unknown:
    """A name that does not exist."""


type Resolution = FoundService | FoundPorts | FoundInstance | ParentZone | Ambiguous | Unknown


def resolve(labels: Sequence[str], lookup: Lookup, is_enforced: Callable[[str], bool]) -> Resolution:
    """Resolve the labels before ``nacos``. Resolvers send a label outside of ASCII as ``xn--`` and its Punycode."""
    found = _resolve_spelling(labels, lookup, is_enforced)
    decoded = [_decode_label(each) for each in labels]
    if decoded == [*labels] or not isinstance(found, ParentZone | Unknown):
        return found
    other = _resolve_spelling(decoded, lookup, is_enforced)
    return found if isinstance(other, Unknown) else other


def _decode_label(label: str) -> str:
    if label.lower().startswith(_PUNYCODE_PREFIX):
        with suppress(UnicodeError):
            text = label.lower().removeprefix(_PUNYCODE_PREFIX).encode("ascii").decode("punycode")
            if text.isprintable() and not text.isascii():  # Punycode can also spell surrogates
                return text
    return label


def _resolve_spelling(labels: Sequence[str], lookup: Lookup, is_enforced: Callable[[str], bool]) -> Resolution:
    """Resolve labels as a full name, or else as a short one, which Nacos 3.3 has."""
    found = _resolve_full(labels, lookup)
    if not labels or not isinstance(found, ParentZone | Unknown) or _is_full(labels, lookup, is_enforced):
        return found
    for defaults in ([DEFAULT_NAMESPACE], [DEFAULT_GROUP, DEFAULT_NAMESPACE]):
        short = _resolve_full([*labels, *defaults], lookup)
        if isinstance(short, ParentZone):
            found = short
        elif not isinstance(short, Unknown):
            return short
    return found


def _is_full(labels: Sequence[str], lookup: Lookup, is_enforced: Callable[[str], bool]) -> bool:
    """Return whether a name ends with a group and a namespace. No service of ``public`` may take its callers."""
    if len(labels) < 3:
        return False
    *_, group, namespace = labels
    return group.upper() == DEFAULT_GROUP or is_enforced(namespace) or lookup(namespace, group)[1]


def _resolve_full(labels: Sequence[str], lookup: Lookup) -> Resolution:
    if len(labels) < 2:
        # The zone itself, or any namespace. Namespaces need no entry.
        return ParentZone()
    found = _look_up(labels, lookup)
    if not isinstance(found, Unknown) or len(labels) < 4:
        return found
    below = _look_up(labels[1:], lookup)
    if labels[0].lower() in _PROTOCOLS and isinstance(below, FoundService):
        return ParentZone()
    if labels[0].startswith("_") and labels[1].lower() in _PROTOCOLS:
        # Instances do not declare their protocol, so every protocol matches.
        service = _look_up(labels[2:], lookup)
        return FoundPorts(service.key) if isinstance(service, FoundService) else service
    address = read_address_label(labels[0])
    if address is not None and isinstance(below, FoundService):
        return FoundInstance(below.key, address)
    return found


def _look_up(labels: Sequence[str], lookup: Lookup) -> Resolution:
    keys, is_parent = lookup(labels[-1], ".".join(labels[:-1]))
    if not keys:
        return ParentZone() if is_parent else Unknown()
    longest = [key for key in keys if len(key[2]) == len(keys[0][2])]
    return FoundService(longest[0]) if len(longest) == 1 else Ambiguous(tuple(longest))


def address_label(address: Address) -> str:
    """Return an address as one label. Labels of IPv4 and IPv6 addresses never collide."""
    return str(address).replace(".", "-").replace(":", "-") if address.version == 4 else _full_ipv6(address)


def read_address_label(label: str) -> Address | None:
    """Parse a label of ``address_label``. Return None if it is no address."""
    for separator in (".", ":"):
        try:
            return ipaddress.ip_address(label.replace("-", separator))
        except ValueError:
            continue
    return None


def _full_ipv6(address: Address) -> str:
    # Write all eight groups: "::" could lead to a dash at the beginning or end, which labels must not have.
    return address.exploded.replace(":", "-")
