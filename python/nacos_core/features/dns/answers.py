"""Builds the response to a DNS query (RFC 1035, 2782, 6891 and 8482). dnspython parses and writes the messages."""

import ipaddress
import logging
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Final, TypeAlias

import dns.exception
import dns.flags
import dns.message
import dns.name
import dns.opcode
import dns.rcode
import dns.rdataclass
import dns.rdatatype
import dns.rrset
from dns.rdtypes.IN.A import A
from dns.rdtypes.IN.AAAA import AAAA
from dns.rdtypes.IN.SRV import SRV

from nacos_core.common.addresses import strip_brackets
from nacos_core.common.names import Key
from nacos_core.features.dns.limits import DNS_TCP_BYTES_MAX
from nacos_core.features.dns.names import (
    ZONE,
    Address,
    Ambiguous,
    FoundInstance,
    FoundPorts,
    FoundService,
    Lookup,
    ParentZone,
    Unknown,
    address_label,
    resolve,
)

DNS_HEADER_BYTES: Final = 12
DNS_PLAIN_UDP_BYTES_MAX: Final = 512
"""Maximum response for clients that do not announce a larger size (RFC 1035 section 4.2.1)."""
DNS_UDP_BYTES_MAX: Final = 1232
"""Fits into one packet on all networks, as DNS flag day 2020 recommends."""
DNS_ADDRESSES_COUNT_MAX: Final = 16
"""Number of addresses selected for a response if a service has more. This many fit into 512 bytes."""
DNS_TTL_SECONDS: Final = 3
DNS_NEGATIVE_TTL_SECONDS: Final = 1
DNS_TOLD_COUNT_MAX: Final = 100
"""Ambiguous names that are logged."""


_logger = logging.getLogger(__name__)

_ZONE_NAME = dns.name.from_text(f"{ZONE}.")
_IN = dns.rdataclass.IN
_SERVER_NAME = dns.name.from_text(f"ns.{ZONE}.")
_VERSIONS: Final = {dns.rdatatype.A: 4, dns.rdatatype.AAAA: 6}
_SRV_WEIGHT_MAX = 65_535
_SEEDS_COUNT = 2**53
_SRV_WEIGHT_STEPS = 100
"""Scale for weights: instances have fractional ones, SRV records only integers."""
_ADDRESS_CHARACTERS: Final = frozenset(":%[]")
"""Characters of IP addresses that no host name contains."""


Instance: TypeAlias = tuple[str, int, float]
"""Address, port and weight."""
type Draw = Callable[[str, str, str, int | None, int, int], Sequence[Instance]]
"""Selects random instances by weight. Arguments: service, IP version (4, 6 or None for both), maximum count, seed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DnsAnswers:
    """Responses from the same lists of instances that other clients of this node get.

    The core selects only the few instances that fit into a response. A query therefore costs about the same for
    services of any size.

    Args:
        lookup: finds services by dotted names.
        draw: selects instances that clients may call.
        has_address: returns whether a service has a healthy instance with an address.
        own_address: address of this name server, if known.
        is_serving: returns whether all instances are loaded. Until then the response is SERVFAIL, never an incomplete
            list.
        rng: returns a random number in [0, 1), used to select instances.
    """

    lookup: Lookup
    draw: Draw
    has_address: Callable[[str, str, str, Address], bool]
    own_address: Address | None = None
    is_serving: Callable[[], bool]
    rng: Callable[[], float]
    is_enforced: Callable[[str], bool] = lambda namespace: False
    _logged: set[tuple[Key, ...]] = field(default_factory=set)
    """Ambiguous services that are logged already."""

    def answer(self, query: bytes, *, over_udp: bool) -> bytes | None:
        """Return the response. None: no answer is allowed, because it is a response itself or no DNS message."""
        try:
            message = dns.message.from_wire(query, ignore_trailing=True)
        except dns.exception.DNSException:
            return _malformed(query)
        if message.flags & dns.flags.QR:
            return None  # otherwise two servers could answer each other endlessly
        response = dns.message.make_response(message, our_payload=DNS_UDP_BYTES_MAX)
        response.set_rcode(self._fill(message, response))
        if not over_udp:
            return _to_wire(response, DNS_TCP_BYTES_MAX)
        asked = message.payload if message.edns >= 0 else DNS_PLAIN_UDP_BYTES_MAX
        return _fit(response, min(max(asked, DNS_PLAIN_UDP_BYTES_MAX), DNS_UDP_BYTES_MAX))

    def _fill(self, query: dns.message.Message, response: dns.message.Message) -> dns.rcode.Rcode:
        """Fill the response and return its code."""
        if query.edns > 0:
            return dns.rcode.BADVERS
        if query.opcode() != dns.opcode.QUERY:
            return dns.rcode.NOTIMP
        if len(query.question) != 1:
            return dns.rcode.FORMERR
        question = query.question[0]
        name = question.name
        if question.rdclass != _IN or not name.is_subdomain(_ZONE_NAME):
            return dns.rcode.REFUSED
        if not self.is_serving():
            return dns.rcode.SERVFAIL
        response.flags |= dns.flags.AA
        code = self._fill_found(name, question.rdtype, response)
        if not response.answer:
            response.authority.append(_start_of_authority())
        return code

    def _fill_found(
        self, name: dns.name.Name, kind: dns.rdatatype.RdataType, response: dns.message.Message
    ) -> dns.rcode.Rcode:
        if name == _SERVER_NAME:
            _add_addresses(response.answer, name, self._own_addresses(), kind)
            return dns.rcode.NOERROR
        # Labels may contain UTF-8, because names of services may.
        labels = [label.decode("utf-8", "replace") for label in name.relativize(_ZONE_NAME).labels]
        match resolve(labels, self.lookup, self.is_enforced):
            case FoundService(key):
                self._fill_service(name, key, kind, response)
            case FoundPorts(key):
                if kind in (dns.rdatatype.SRV, dns.rdatatype.ANY):
                    _add_targets(response, name, dns.name.Name(name.labels[2:]), self._draw(key))
            case FoundInstance(key, address):
                if not self.has_address(*key, address):
                    return dns.rcode.NXDOMAIN
                _add_addresses(response.answer, name, [address], kind)
            case ParentZone():
                if name == _ZONE_NAME:
                    self._fill_zone(kind, response)
            case Ambiguous(keys):
                self._log_once(keys)
                return dns.rcode.NXDOMAIN
            case Unknown():
                return dns.rcode.NXDOMAIN
        return dns.rcode.NOERROR

    def _fill_service(
        self, name: dns.name.Name, key: Key, kind: dns.rdatatype.RdataType, response: dns.message.Message
    ) -> None:
        # A query for ANY gets the records of one type (RFC 8482 section 4.1).
        kinds = (*_VERSIONS, dns.rdatatype.SRV) if kind == dns.rdatatype.ANY else (kind,)
        for each in kinds:
            if each == dns.rdatatype.SRV:
                _add_targets(response, name, name, self._draw(key))
            elif each in _VERSIONS:
                drawn = [_address(ip) for ip, *_ in self._draw(key, _VERSIONS[each])]
                _add_addresses(response.answer, name, [address for address in drawn if address is not None], each)
            if response.answer:
                return

    def _fill_zone(self, kind: dns.rdatatype.RdataType, response: dns.message.Message) -> None:
        if kind in (dns.rdatatype.SOA, dns.rdatatype.ANY):
            response.answer.append(_start_of_authority())
        elif kind == dns.rdatatype.NS:
            server = str(_SERVER_NAME)
            response.answer.append(dns.rrset.from_text(_ZONE_NAME, DNS_TTL_SECONDS, _IN, kind, server))
            _add_addresses(response.additional, _SERVER_NAME, self._own_addresses(), dns.rdatatype.ANY)

    def _own_addresses(self) -> list[Address]:
        return [] if self.own_address is None else [self.own_address]

    def _draw(self, key: Key, version: int | None = None) -> Sequence[Instance]:
        return self.draw(*key, version, DNS_ADDRESSES_COUNT_MAX, int(self.rng() * _SEEDS_COUNT))

    def _log_once(self, keys: tuple[Key, ...]) -> None:
        # Log each case once: clients must not be able to fill the log.
        if keys not in self._logged and len(self._logged) < DNS_TOLD_COUNT_MAX:
            self._logged.add(keys)
            alike = ", ".join("{2} in group {1} of namespace {0}".format(*key) for key in keys)
            _logger.warning("DNS cannot distinguish services that differ only in case: services=%s", alike)


def _add_addresses(
    section: list[dns.rrset.RRset], name: dns.name.Name, addresses: Iterable[Address], kind: dns.rdatatype.RdataType
) -> None:
    """Add the addresses of one record type. For ANY, use the type of the first address."""
    if kind == dns.rdatatype.ANY:
        kind = next((_kind_of(address) for address in addresses), kind)
    record = A if kind == dns.rdatatype.A else AAAA
    records = [record(_IN, kind, str(address)) for address in addresses if _kind_of(address) == kind]
    if records:
        section.append(dns.rrset.from_rdata_list(name, DNS_TTL_SECONDS, records))


def _kind_of(address: Address) -> dns.rdatatype.RdataType:
    return dns.rdatatype.A if address.version == 4 else dns.rdatatype.AAAA


def _add_targets(
    response: dns.message.Message, name: dns.name.Name, service: dns.name.Name, instances: Sequence[Instance]
) -> None:
    records = []
    steps = min(_SRV_WEIGHT_STEPS, _SRV_WEIGHT_MAX / max((weight for *_, weight in instances), default=1.0))
    for ip, port, weight in instances:
        target = _target(ip, service)
        if target is None:
            continue
        share = max(1, round(weight * steps))
        records.append(SRV(rdclass=_IN, rdtype=dns.rdatatype.SRV, priority=0, weight=share, port=port, target=target))  # type: ignore[no-untyped-call]
        if (address := _address(ip)) is not None:
            _add_addresses(response.additional, target, [address], dns.rdatatype.ANY)
    response.additional[:] = {rrset.name: rrset for rrset in response.additional}.values()
    if records:
        response.answer.append(dns.rrset.from_rdata_list(name, DNS_TTL_SECONDS, records))


def _target(ip: str, service: dns.name.Name) -> dns.name.Name | None:
    """Return the target of an SRV record. It must be a name, so an address gets one below the service."""
    address = _address(ip)
    try:
        if address is not None:
            return dns.name.Name((address_label(address).encode(), *service.labels))
        if not _ADDRESS_CHARACTERS.isdisjoint(ip):
            return None
        return dns.name.from_text(ip)  # instances may be registered with a host name instead of an address
    except dns.exception.DNSException:
        return None  # too long for a DNS name


def _address(ip: str) -> Address | None:
    """Parse an address. None for host names, and for ``fe80::1%eth0``: a zone is valid on one host only (RFC 4007)."""
    try:
        return None if "%" in ip else ipaddress.ip_address(strip_brackets(ip))
    except ValueError:
        return None


def _start_of_authority() -> dns.rrset.RRset:
    """Return the SOA record. Its last number limits how long clients cache that a name does not exist (RFC 2308)."""
    negative = DNS_NEGATIVE_TTL_SECONDS
    record = f"{_SERVER_NAME} hostmaster.{ZONE}. 1 60 60 60 {negative}"
    return dns.rrset.from_text(_ZONE_NAME, negative, _IN, dns.rdatatype.SOA, record)


def _fit(response: dns.message.Message, bytes_max: int) -> bytes:
    """Encode the response. If it is too long, drop optional records, then all: the client retries over TCP."""
    for _ in _shrink(response):
        try:
            return _to_wire(response, bytes_max)
        except dns.exception.TooBig:
            continue
    raise AssertionError("a question alone always fits")


def _to_wire(response: dns.message.Message, bytes_max: int) -> bytes:
    # Keep the order, which is random by weight. dnspython would shuffle it without weights.
    return response.to_wire(max_size=bytes_max, want_shuffle=False)


def _shrink(response: dns.message.Message) -> Iterator[None]:
    yield
    response.additional.clear()
    yield
    response.answer.clear()
    response.authority.clear()
    response.flags |= dns.flags.TC
    yield


def _malformed(query: bytes) -> bytes | None:
    """Return FORMERR with the id of the query, or None if it has no id or is a response."""
    if len(query) < DNS_HEADER_BYTES or query[2] & 0x80:
        return None
    return query[:2] + bytes([0x80, dns.rcode.FORMERR]) + bytes(8)
