"""The targets of webhooks, the events that wait for them, and how far each target has got.

Changes of configurations are not queued here: each target has a position in their history.
"""

from collections import deque
from collections.abc import Callable, Mapping
from typing import Final, Literal, TypeAlias

import msgspec

from nacos_core.common.names import Key
from nacos_core.features.values.state import Value
from nacos_core.features.webhooks.events import Event, describe_value

QUEUE_COUNT_MAX: Final = 10_000
"""Events that may wait for a target, and as many changes of configurations. Beyond that, the oldest are dropped."""
DOWN_SERVICES_COUNT_MAX: Final = 100_000

Format: TypeAlias = Literal["standard", "slack", "dingtalk", "feishu", "wecom"]


class Target(msgspec.Struct, frozen=True, array_like=True):
    """A receiver of events."""

    name: str
    url: str
    format: Format
    secret: str
    """Signs the requests: ``whsec_`` and a key in Base64."""
    robot_secret: str = ""
    """DingTalk and Feishu have signatures of their own."""
    types: tuple[str, ...] = ()
    """Empty: all."""
    namespaces: tuple[str, ...] = ()
    """Empty: all. Events of the cluster belong to every namespace."""

    def takes(self, type: str) -> bool:
        """Return whether it gets any events of this type."""
        return not self.types or type in self.types

    def wants(self, type: str, namespace: str) -> bool:
        """Return whether it gets this event."""
        return self.takes(type) and (not namespace or not self.namespaces or namespace in self.namespaces)


class Progress(msgspec.Struct, frozen=True, array_like=True):
    """How far the delivery to a target has got."""

    added_index: int
    """The entry of the log that added the target. It tells targets with the same name apart."""
    event_number: int
    """The last event of the queue that is dealt with."""
    change_id: int
    """The same in the history of configurations."""
    delivered_count: int = 0
    dropped_count: int = 0
    error: str = ""
    """Why the last attempt has failed; empty after a success."""


class SavedWebhooks(msgspec.Struct):
    """The pieces of a snapshot."""

    webhook_targets: list[tuple[Target, Progress]] = []
    webhook_groups: dict[str, tuple[str, ...]] = {}
    webhook_events: list[Event] = []
    webhook_last_number: int = 0
    webhook_down_services: list[tuple[Key, int]] = []
    webhook_differences: list[str] = []


class Webhooks:
    """The replicated state of webhooks."""

    saved_type = SavedWebhooks

    def __init__(self) -> None:
        self.targets: dict[str, Target] = {}
        self.groups: dict[str, tuple[str, ...]] = {}
        """The filters of the targets that have one. ``Target`` must keep the form that 0.4.0 compares."""
        self.with_differences: set[str] = set()
        """The targets that get the changed lines of configurations. Others get only the names of keys."""
        self.progress: dict[str, Progress] = {}
        self.last_number = 0
        """Number of the newest event of the queue."""
        self.down_services: dict[Key, int] = {}
        """The services that were reported as down and have not recovered, with the time of the report."""
        self.on_targets_changed: Callable[[], None] = lambda: None
        self._events: deque[Event] = deque(maxlen=QUEUE_COUNT_MAX)

    @property
    def first_number(self) -> int:
        """Number of the oldest event of the queue."""
        return self.last_number - len(self._events) + 1

    def event(self, number: int) -> Event:
        """Return an event from ``first_number`` to ``last_number``."""
        return self._events[number - self.first_number]

    def is_taken(self, *types: str) -> bool:
        """Return whether any target gets events of one of these types."""
        return any(target.takes(each) for target in self.targets.values() for each in types)

    def wants(self, target: Target, type: str, namespace: str, group: str) -> bool:
        """Return whether a target gets an event. One without a group passes that filter."""
        groups = self.groups.get(target.name, ()) if group else ()
        is_included = group in groups or all(each.startswith("!") for each in groups)
        return is_included and f"!{group}" not in groups and target.wants(type, namespace)

    def set_options(self, name: str, groups: tuple[str, ...], *, gets_differences: bool) -> None:
        """Give a target only the events of these groups, or of all but those with ``!``, and perhaps differences."""
        self.with_differences.discard(name)
        if gets_differences:
            self.with_differences.add(name)
        self.groups.pop(name, None)
        if groups:
            self.groups[name] = groups

    def announce(self, event: Event) -> None:
        """Queue an event, if a target wants it."""
        if any(self.wants(each, event.type, event.namespace, event.group) for each in self.targets.values()):
            self._events.append(event)
            self.last_number += 1

    def announce_value(self, value: Value, users_counts: Mapping[str, int]) -> None:
        """Queue the events of a changed value: see ``values.state.Observer``."""
        for namespace in sorted({value.namespace, *users_counts}):
            self.announce(describe_value(value, namespace, users_counts.get(namespace, 0)))

    def add(self, target: Target, index: int, last_change_id: int) -> None:
        """Add a target. It gets the events from now on."""
        self.targets[target.name] = target
        self.progress[target.name] = Progress(index, self.last_number, last_change_id)
        self.on_targets_changed()

    def replace(self, target: Target, last_change_id: int) -> None:
        """Change a target. Its waiting events stay."""
        if not self.targets[target.name].takes("config.changed"):
            self.progress[target.name] = msgspec.structs.replace(self.progress[target.name], change_id=last_change_id)
        self.targets[target.name] = target
        self.on_targets_changed()

    def remove(self, name: str) -> bool:
        """Remove a target with its waiting events. Return whether it existed."""
        if self.targets.pop(name, None) is None:
            return False
        del self.progress[name]
        self.set_options(name, (), gets_differences=False)
        self._trim()
        if not self.is_taken("service.down", "service.recovered"):
            self.down_services.clear()
        self.on_targets_changed()
        return True

    def advance(self, name: str, new: Progress) -> None:
        """Record the progress of a target. It never goes back: the report of a former leader may arrive late."""
        old = self.progress.get(name)
        if old is not None and old.added_index == new.added_index and is_ahead(new, old):
            self.progress[name] = new
            self._trim()

    def save(self) -> SavedWebhooks:
        """Return the state for a snapshot."""
        targets = [(each, self.progress[name]) for name, each in self.targets.items()]
        return SavedWebhooks(
            targets,
            dict(self.groups),
            list(self._events),
            self.last_number,
            list(self.down_services.items()),
            sorted(self.with_differences),
        )

    def restore(self, saved: SavedWebhooks) -> None:
        """Replace the state by that of a snapshot."""
        self.targets = {target.name: target for target, _ in saved.webhook_targets}
        self.progress = {target.name: progress for target, progress in saved.webhook_targets}
        self.groups = dict(saved.webhook_groups)
        self.with_differences = set(saved.webhook_differences)
        self._events = deque(saved.webhook_events, maxlen=QUEUE_COUNT_MAX)
        self.last_number = saved.webhook_last_number
        self.down_services = dict(saved.webhook_down_services)
        self.on_targets_changed()

    def _trim(self) -> None:
        done_number = min((each.event_number for each in self.progress.values()), default=self.last_number)
        while self._events and self.first_number <= done_number:
            self._events.popleft()


def is_ahead(one: Progress, other: Progress) -> bool:
    """Return whether ``one`` has got at least as far as ``other``, in the queue and in the history."""
    return one.event_number >= other.event_number and one.change_id >= other.change_id
