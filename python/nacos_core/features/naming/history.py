"""The history of instances as people read it: the members' parts as one list, and each reason in words."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping
from typing import Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.features.naming.losses import apply_event
from nacos_core.limits import INSTANCE_EVENTS_COUNT_MAX
from nacos_core.results.naming import Event, describe_address

DEPARTURES_COUNT_MAX: Final = 2000
"""Departures in the part of one member. The last one of each service has precedence."""
_SAME_LOSS_MS: Final = 60_000
"""Members that report the loss or the return of an instance within this time mean the same one."""
_TWINS: Final = {"unhealthy": "disabled", "disabled": "unhealthy", "healthy": "enabled", "enabled": "healthy"}


class EventsQuestion(msgspec.Struct, array_like=True):
    """Asks for the newest events of a service."""

    service: Key
    ip: str | None = None
    port: int | None = None
    since_ms: int = 0
    count_max: int = INSTANCE_EVENTS_COUNT_MAX


class DeparturesQuestion(msgspec.Struct, array_like=True):
    """Asks for the newest departures of all services, or of those without a serving instance."""

    since_ms: int
    only_idle: bool


class Recorded(Event, kw_only=True):
    """An event as the core of one member has it."""

    service: Key
    client_ip: str
    client_port: int
    agent: str
    is_replicated: bool

    def show(self) -> Event:
        """Return the fields that users get."""
        return Event(**{name: getattr(self, name) for name in Event.__struct_fields__})


class Part(msgspec.Struct, rename="camel"):
    """The answer of one member."""

    events: list[Recorded]
    """The newest first."""
    total_count: int
    complete_since: int


def merge(parts: Mapping[str, Part]) -> list[Recorded]:
    """Return the events of all members, the newest first. An event that several have recorded appears once."""
    events = []
    for member, part in parts.items():
        for event in part.events:
            event.member = "" if event.is_replicated else member
            event.client = f"{describe_address(event.client_ip, event.client_port)} {event.agent}".strip()
            events.append(event)
    events.sort(key=lambda event: -event.time)
    newer: dict[tuple[object, ...], Recorded] = {}
    merged = []
    for event in events:
        detail = "" if event.reason == "check-failed" else event.detail  # members of 0.7.0 have no cause
        name = event.service, event.ip, event.port, event.cluster, event.kind, event.reason, detail
        if (twin := newer.get(name)) is not None and _is_same(twin, event):
            twin.member, twin.detail = "", twin.detail or event.detail
        else:
            newer[name] = event
            merged.append(event)
    return list(_name_readiness(merged))


def _name_readiness(events: list[Recorded]) -> Iterator[Recorded]:
    """Make one event of the two with which a client says that it cannot serve, or that it can again."""

    def name(event: Recorded, kind: str) -> tuple[object, ...]:
        return event.service, event.ip, event.port, event.cluster, event.member, event.client_port, event.time, kind

    own = {name(each, each.kind) for each in events if each.reason == "registered" and each.kind in _TWINS}
    for event in events:
        if event.reason != "registered" or event.kind not in _TWINS or name(event, _TWINS[event.kind]) not in own:
            yield event
        elif event.kind in ("healthy", "unhealthy"):
            event.reason = "ready" if event.kind == "healthy" else "not-ready"
            yield event


def drop_repeated_arrivals(events: list[Recorded]) -> list[Recorded]:
    """Omit the further registrations of a serving instance: by other workers, or over a new connection."""
    faults: dict[tuple[str, str], set[str]] = {}
    kept = []
    for event in reversed(events):
        before = faults.get(place := (event.address, event.cluster))
        if event.kind != "arrived" or before != set():
            kept.append(event)
        faults[place] = apply_event(before or set(), event)
    return kept[::-1]


def _is_same(newer: Recorded, older: Recorded) -> bool:
    if older.reason in ("member-lost", "member-returned"):
        return newer.member != older.member and newer.time - older.time < _SAME_LOSS_MS
    return newer.is_replicated and older.is_replicated and newer.time == older.time


def group_by_service(events: Iterable[Recorded]) -> dict[Key, list[Recorded]]:
    """Return the events of each service, in their order."""
    groups: defaultdict[Key, list[Recorded]] = defaultdict(list)
    for event in events:
        groups[event.service].append(event)
    return dict(groups)


def summarize(departures: list[Recorded], missing_members: list[str], *, is_cut: bool) -> str:
    """Count the instances by the reason of their last departure. ``departures`` begins with the newest."""
    last = {(event.address, event.cluster): event for event in reversed(departures)}
    counts = Counter(event.explain() for event in last.values())
    words = ", ".join(f"{reason} ({count}{'+' * is_cut})" for reason, count in counts.most_common(5)) or "unknown"
    return f"{words}; no answer from {', '.join(missing_members)}" if missing_members else words
