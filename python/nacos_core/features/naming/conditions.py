"""The one state of a service (docs/reference/discovery.md#the-state-of-a-service).

Any member computes it from the stored condition, the later events and the present instances. The leader stores the
result, so that a loss outlasts the history of instances, and reaches metrics and webhooks.
"""

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Final

import msgspec
from msgspec.structs import replace

from nacos_core.common.names import Key
from nacos_core.features.naming.losses import FLAPPING_MS, PLANNED_REASONS, Losses
from nacos_core.replication.commands import Command, Parts, RawOutcome, ResourceKey
from nacos_core.results.naming import Event, State

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

RECENT_MS: Final = 3_600_000
"""Older events matter only through the stored condition."""
RESTART_MS: Final = 120_000
"""After a planned stop of all its instances, a service with subscribers has this time to return. So have
instances that are not ready while others serve, as during a reload."""
SMALL_LOSS_MS: Final = 86_400_000
"""A loss that is too small for a state adds to the further ones within this time."""

TROUBLES: Final[tuple[State, ...]] = ("down", "degraded", "flapping")
"""The worst first."""


class Condition(msgspec.Struct, frozen=True, array_like=True):
    """The state of a service, and what it rests on."""

    state: State = "well"
    counted_ms: int = 0
    """``lost_count`` includes the events up to this time."""
    lost_count: int = 0
    expected_count: int = 0
    """Serving instances if none had been lost."""
    departed_ms: int = 0
    reason: str = ""
    """These two describe the last departure."""
    departures_count: int = 0
    flapping_end_ms: int = 0
    dismissed_ms: int = 0


class Facts(msgspec.Struct):
    """What the members know about a service now."""

    last_event_ms: int = 0
    departures_ms: dict[str, int] = {}
    """The time of the last recent departure for each reason."""
    events: Sequence[Event] = ()
    """The oldest first. They are needed only if ``has_new_failure``."""
    serving_count: int = 0
    """An address counts once, however many workers have registered it."""
    listed_count: int = 0
    unhealthy_count: int = 0
    """Of the enabled instances."""
    unready_count: int = 0
    """Addresses whose processes run but cannot serve, unless they are drained or an operator has disabled them."""
    idle_reason: str = ""
    """Why healthy, enabled instances get no calls, if there are any: ``weight-0`` or ``share-0``."""
    has_subscribers: bool = False
    """Needed only if no instance serves."""

    def has_new_failure(self, stored: Condition) -> bool:
        """Return whether an instance may have failed since a condition was computed."""
        return any(ms > stored.counted_ms for reason, ms in self.departures_ms.items() if reason not in PLANNED_REASONS)


def assess(stored: Condition, facts: Facts, now_ms: int) -> Condition:
    """Return the present condition of a service."""
    found = _count_losses(stored, facts, now_ms) if facts.has_new_failure(stored) else stored
    lost_count = min(found.lost_count, max(0, found.expected_count - facts.serving_count))
    if lost_count != found.lost_count:
        found = replace(found, lost_count=lost_count, counted_ms=max(found.counted_ms, facts.last_event_ms))
    if facts.idle_reason and not facts.serving_count and found.departed_ms >= found.dismissed_ms:
        return replace(found, state="down", reason=facts.idle_reason)
    if found.reason in ("weight-0", "share-0", "not-ready"):
        found = replace(found, reason="")
    if facts.unready_count * 3 > facts.unready_count + facts.serving_count:
        since_ms = facts.departures_ms.get("registered", found.departed_ms)
        has_lasted = now_ms - since_ms >= RESTART_MS or stored.state != "well"
        if since_ms >= found.dismissed_ms and (has_lasted or not facts.serving_count):
            state: State = "degraded" if facts.serving_count else "down"
            return replace(found, state=state, departed_ms=since_ms, reason="not-ready")
    if found.lost_count * 3 > found.expected_count:
        return replace(found, state="degraded" if facts.serving_count else "down")
    if not facts.serving_count:
        times = [(found.departed_ms, found.reason), *((ms, reason) for reason, ms in facts.departures_ms.items())]
        departed_ms, reason = max(times)
        has_served = departed_ms or facts.listed_count or stored.state == "down"
        is_missed = facts.has_subscribers and has_served and now_ms - departed_ms >= RESTART_MS
        if (facts.unhealthy_count or is_missed) and departed_ms >= found.dismissed_ms:
            return replace(found, state="down", departed_ms=departed_ms, reason=reason)
    return replace(found, state="flapping" if now_ms < found.flapping_end_ms else "well")


def _count_losses(stored: Condition, facts: Facts, now_ms: int) -> Condition:
    losses, after_ms = Losses(), max(stored.counted_ms, now_ms - RECENT_MS)
    losses.add(each for each in facts.events if each.time <= after_ms)
    losses.lost_count = stored.lost_count
    losses.add(each for each in facts.events if each.time > after_ms)
    counted = replace(stored, counted_ms=max([facts.last_event_ms, *(each.time for each in facts.events[-1:])]))
    if not losses.failures or (last := losses.failures[-1]).time <= after_ms:  # such as the end of a drained instance
        return counted
    lost_count = max(losses.lost_count, int(losses.has_failed_last and not facts.serving_count))
    within_ms = FLAPPING_MS if facts.serving_count else RECENT_MS
    return replace(
        counted,
        lost_count=lost_count,
        expected_count=facts.serving_count + lost_count,
        departed_ms=last.time,
        reason=last.reason,
        departures_count=sum(each.time > last.time - within_ms for each in losses.failures),
        flapping_end_ms=losses.find_flapping_end(stored.dismissed_ms),
    )


def is_needed(condition: Condition, facts: Facts, now_ms: int) -> bool:
    """Return whether a later assessment could differ without this condition."""
    is_hidden = condition.dismissed_ms > 0 and facts.listed_count > 0 and not facts.serving_count
    is_hidden |= condition.dismissed_ms > 0 and facts.unready_count > 0
    kept_ms = SMALL_LOSS_MS if condition.lost_count else RECENT_MS
    return condition.state != "well" or is_hidden or now_ms - condition.counted_ms <= kept_ms


class SavedConditions(msgspec.Struct):
    """The pieces of a snapshot."""

    service_conditions: list[tuple[Key, Condition]] = []


class Conditions:
    """The stored conditions: of services that are in trouble, or have lately had a failure."""

    saved_type = SavedConditions

    def __init__(self) -> None:
        self.stored: dict[Key, Condition] = {}
        self.observers: list[Callable[[Key, Condition, Condition, int], None]] = []
        """Each gets a service whose state changes, its old and new condition, and the time."""

    def get(self, key: Key) -> Condition:
        """Return the stored condition of a service, or an empty one."""
        return self.stored.get(key, Condition())

    def put(self, key: Key, new: Condition, now_ms: int) -> None:
        """Store a condition. An empty one takes no room."""
        old = self.stored.pop(key, Condition())
        if new != Condition():
            self.stored[key] = new
        if new.state != old.state:
            for observer in self.observers:
                observer(key, old, new, now_ms)

    def save(self) -> SavedConditions:
        """See ``snapshot.Stored``."""
        return SavedConditions(list(self.stored.items()))

    def restore(self, saved: SavedConditions) -> None:
        """See ``snapshot.Stored``."""
        self.stored = dict(saved.service_conditions)


class NoteConditions(Command, frozen=True, tag="services.note"):
    """Store the conditions that the leader has found, unless a person has dismissed the old ones meanwhile."""

    need = "reserve"

    changes: list[tuple[Key, Condition, Condition]]
    """Each service with its old and its new condition."""

    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey("condition"),)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        for key, old, new in self.changes:
            if state[Conditions].get(key) == old:
                state[Conditions].put(key, new, now_ms)
        return None


class DismissService(Command, frozen=True, tag="service.dismiss"):
    """Accept a service as it is. Only departures after ``until_ms`` count from now on."""

    need = "reserve"

    key: Key
    until_ms: int

    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey("condition"),)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        state[Conditions].put(self.key, Condition(counted_ms=self.until_ms, dismissed_ms=self.until_ms + 1), now_ms)
        return None

    def describe(self) -> tuple[str, str]:
        return "{}:{}:naming/{}".format(*self.key), ""


COMMANDS: Final = (NoteConditions, DismissService)
