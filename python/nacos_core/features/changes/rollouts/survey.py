"""The clients of a configuration at one moment, by address. Gray releases select addresses, so they are the unit."""

import hashlib
import zlib
from bisect import bisect_left
from collections import Counter
from collections.abc import Container, Iterable, Mapping, Sequence, Set
from typing import Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.domain.rollouts.plan import RELEASE
from nacos_core.features.changes.rollouts.cohorts import Cohort, Listener, Ports, find_cohorts

POSITIONS_COUNT: Final = 10_000
"""Positions of addresses for percentages (docs/reference/rollouts.md)."""
ADDRESS_CHARACTERS_MAX: Final = 64
"""Clients report their address themselves. Those with a longer one are ignored."""


class Share(msgspec.Struct, frozen=True):
    """The positions that get the new version."""

    threshold: int = 0
    exceptions: tuple[int, ...] = ()
    """Sorted positions that belong to the other side of the threshold."""

    def selects(self, position: int) -> bool:
        """Return whether the addresses at a position get it."""
        at = bisect_left(self.exceptions, position)
        return (position < self.threshold) != (position in self.exceptions[at : at + 1])

    def __str__(self) -> str:
        """Return it as the rule of a gray release has it."""
        return "~".join((f"{self.threshold / 100:g}", *map(str, self.exceptions)))


class Address(msgspec.Struct, array_like=True, gc=False):
    """The listeners of a configuration at one IP address. Those of other gray releases do not count."""

    ip: str
    position: int
    listeners_count: int = 0
    current_count: int = 0
    """Listeners with the version that they should have."""
    connections: list[int] = []
    """Checksums of the ids of their gRPC connections. A client that has reconnected has another id."""
    members: int = 0
    """The members that the listeners are connected to: one bit per place in the list of members."""
    healthy_count: int = 0
    """Healthy and enabled instances of all services: at this address, and at those where its clients register."""
    has_broken_poll: bool = False
    """A client has closed its connection during a long poll in this round. Such clients have no id."""
    unjudged_count: int = 0
    """Listeners of other gray releases."""


class Report(msgspec.Struct, array_like=True):
    """The clients of one member."""

    round: int
    """The round of the rollout that the member has applied."""
    incarnation: int
    addresses: list[Address]
    aliases: set[tuple[str, str]] = set()
    """Addresses of gRPC clients, each with another address at which such a client has registered an instance."""
    was_disturbed: bool = False
    """It has given its clients a reason to reconnect in this round: it was paused, refused them or sent them away."""
    is_unsettled: bool = False
    """That was so recent that they may still reconnect."""
    readers: set[str] = set()
    """Addresses outside the baseline that have read the new version here, and do not listen here."""
    deaths: dict[str, int] = {}
    """Clients outside the baseline that have got the new version and then closed their connection, by address."""
    applied: set[str] = set()
    """Addresses that have reported that they have applied the new version."""
    rejections: dict[str, str] = {}
    """The reasons of those that have rejected it."""
    listeners: list[list[Listener]] = []
    """For each configuration of the rollout."""
    trying: set[str] = set()
    """Addresses whose ``sync`` gets the new version, and has neither applied nor rejected it yet."""
    departures: set[tuple[str, str, int]] = set()
    """Clients of this round that have applied their version and ended in order: address, application, connection."""
    finished: set[tuple[str, int]] = set()
    """Clients of all rounds that have applied the new version and ended in order: address, connection."""


class Survey(msgspec.Struct, frozen=True):
    """The clients of all members."""

    members: dict[str, int]
    """Incarnations of the members that have answered, by their ids."""
    addresses: dict[str, Address]
    silent: dict[str, str] = {}
    """Addresses of the members that have not answered, by their ids."""
    down: frozenset[str] = frozenset()
    """Ids of members that have not answered and have also missed their heartbeats."""
    disturbed: frozenset[str] = frozenset()
    """Ids of the members with ``Report.was_disturbed``."""
    unsettled: tuple[str, ...] = ()
    """Addresses of the members with ``Report.is_unsettled``."""
    aliases: set[tuple[str, str]] = set()
    readers: set[str] = set()
    deaths: dict[str, int] = {}
    applied: set[str] = set()
    rejections: dict[str, str] = {}
    trying: set[str] = set()
    """These six unite the fields of all reports."""
    vacated: frozenset[str] = frozenset()
    """Ids of the members that have been down for longer than their clients need to move."""
    cohorts: list[Cohort] = []
    departed: dict[int, str] = {}
    """The addresses of ``Report.departures``, by their connections."""
    finished: set[tuple[str, int]] = set()

    def with_cohorts(self, keys: Sequence[Key], reports: Mapping[str, Report], ports: Ports) -> Survey:
        """Return the survey with the cohorts of the configurations that its reports are about."""
        listeners: dict[Key, list[Listener]] = {key: [] for key in keys}
        for report in reports.values():
            for key, found in zip(keys, report.listeners, strict=False):
                listeners[key] += (each for each in found if each[0] in self.addresses)
        return msgspec.structs.replace(self, cohorts=find_cohorts(listeners, ports, self.aliases))

    def find_usable(self) -> list[Address]:
        """Return the addresses with a client that follows changes, by position."""
        return sorted((each for each in self.addresses.values() if each.current_count), key=lambda each: each.position)

    @property
    def listeners_count(self) -> int:
        """Number of listeners."""
        return sum(each.listeners_count for each in self.addresses.values())


class _Listener(msgspec.Struct, rename="camel", gc=False):
    client_ip: str
    md5: str
    current_md5: str
    client_id: str | None = None
    gray_name: str | None = None
    app_name: str | None = None


def position_of(group: str, data_id: str, ip: str) -> int:
    """Return the position that the core compares with a percentage."""
    digest = hashlib.md5(f"{data_id}\x02{group}\x02{ip}".encode(), usedforsecurity=False).digest()
    return int.from_bytes(digest[:8], "big") % POSITIONS_COUNT


def checksum_of(connection_id: str) -> int:
    """Return the form in which ``Address.connections`` has a connection."""
    return zlib.crc32(connection_id.encode())


def name_application(name: str | None) -> str:
    """Return the name that a client has given, or an empty text for a placeholder."""
    return "" if name in ("unknown", "-") else name or ""


def group_listeners(
    group: str, data_id: str, deliveries: list[bytes], broken_polls: Iterable[str], people: Container[str] = ()
) -> tuple[list[Address], list[list[Listener]]]:
    """Return the addresses in ``Configs.deliveries`` of all configurations of a rollout, and the listeners of each.

    A client counts once, however many of them it listens to. It is current if it has all its versions. The
    connections of ``people`` do not count.
    """
    found: dict[str, Address] = {}

    def find(ip: str) -> Address:
        if ip not in found:
            found[ip] = Address(ip, position_of(group, data_id, ip))
        return found[ip]

    # By address and client. None: it gets other gray releases of all its configurations.
    are_current: dict[tuple[str, str | int], bool | None] = {}
    listeners: list[list[Listener]] = []
    for each in deliveries:
        listeners.append([])
        polls_counts = Counter[str]()  # long polls have no id, so those of one address are numbered
        for it in msgspec.json.decode(each, type=list[_Listener]):
            if it.client_id in people:
                continue
            polls_counts[it.client_ip] += it.client_id is None
            client = it.client_ip, it.client_id or polls_counts[it.client_ip]
            if it.gray_name in (None, RELEASE):
                are_current[client] = are_current.get(client) is not False and it.md5 == it.current_md5
                listeners[-1].append((it.client_ip, name_application(it.app_name)))
            else:
                are_current.setdefault(client, None)
    for (ip, client_id), is_current in are_current.items():
        address = find(ip)
        if is_current is None:
            address.unjudged_count += 1
            continue
        address.listeners_count += 1
        address.current_count += is_current
        if isinstance(client_id, str):
            address.connections.append(checksum_of(client_id))
    for ip in broken_polls:
        find(ip).has_broken_poll = True
    return [each for each in found.values() if len(each.ip) <= ADDRESS_CHARACTERS_MAX], listeners


def combine(
    reports: Mapping[str, Report], members: Mapping[str, str], down: Set[str], healthy_counts: Mapping[str, int]
) -> Survey:
    """Return the survey of these reports. ``members`` has the addresses of all members; both are by member id."""
    silent = {each: address for each, address in members.items() if each not in reports}
    united = _unite(reports.values())
    addresses = _merge(reports.values(), united.aliases, healthy_counts)
    return Survey(
        members={each: report.incarnation for each, report in reports.items()},
        addresses=addresses,
        silent=silent,
        down=frozenset(down & silent.keys()),
        disturbed=frozenset(each for each, report in reports.items() if report.was_disturbed),
        unsettled=tuple(members.get(each, each) for each, report in reports.items() if report.is_unsettled),
        aliases=united.aliases,
        readers=united.readers,
        deaths=united.deaths,
        trying=united.trying,
        applied=united.applied,
        rejections=united.rejections,
        departed={connection: ip for ip, _, connection in united.departures},
        finished=united.finished,
    )


def _unite(reports: Iterable[Report]) -> Report:
    """Return one report with the events that all members have seen."""
    deaths = Counter[str]()
    united = Report(round=0, incarnation=0, addresses=[], deaths=deaths)
    for each in reports:
        deaths.update(each.deaths)
        united.aliases |= each.aliases
        united.readers |= each.readers
        united.trying |= each.trying
        united.departures |= each.departures
        united.finished |= each.finished
        united.applied |= each.applied
        united.rejections |= each.rejections
    return united


def _merge(
    reports: Iterable[Report], aliases: Iterable[tuple[str, str]], healthy_counts: Mapping[str, int]
) -> dict[str, Address]:
    """Return the addresses of all members. ``reports`` has the order of ``Survey.members``."""
    merged: dict[str, Address] = {}
    for place, report in enumerate(reports):
        for each in report.addresses:
            whole = merged.setdefault(each.ip, Address(each.ip, each.position))
            whole.listeners_count += each.listeners_count
            whole.current_count += each.current_count
            whole.connections += each.connections
            if each.listeners_count:
                whole.members |= 1 << place
            whole.healthy_count = healthy_counts.get(each.ip, 0)
            whole.has_broken_poll |= each.has_broken_poll
            whole.unjudged_count += each.unjudged_count
    for ip, alias in aliases:
        if ip in merged:
            merged[ip].healthy_count += healthy_counts.get(alias, 0)
    return merged
