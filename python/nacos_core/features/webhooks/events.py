"""Events that commands announce while they are applied. Webhooks pass them on."""

from typing import Literal, TypeAlias

import msgspec

from nacos_core.common.names import Key
from nacos_core.features.naming.conditions import Condition
from nacos_core.features.values.state import Value

EventType: TypeAlias = Literal[
    "config.changed",
    "value.changed",
    "review.requested",
    "review.decided",
    "review.unprotected",
    "rollout.waiting",
    "rollout.ended",
    "client.rejected",
    "service.down",
    "service.recovered",
    "service.state",
    "cluster.trouble",
    "cluster.recovered",
    "webhook.test",
]


class Event(msgspec.Struct, frozen=True, array_like=True):
    """Something that people or programs outside may want to know. It contains no secret."""

    type: EventType
    time_ms: int
    namespace: str
    """Empty: it concerns the cluster."""
    summary: str
    """One sentence for people."""
    details: dict[str, str | int] = {}
    """The same for programs, by names in camel case."""

    @property
    def group(self) -> str:
        """The group of its configuration or its service; empty if it has none."""
        return str(self.details.get("groupName", ""))


class ConfigEvent(Event, frozen=True):
    """The change of a configuration. It comes from the history, and is never in the log."""

    keys: tuple[str, ...] = ()
    """The names of the first keys that have changed. The detail ``keysCount`` counts all."""


def describe_state(key: Key, old: Condition, new: Condition, now_ms: int) -> Event:
    """Return the event of a service whose state has changed."""
    namespace, group, name = key
    state = "dismissed" if new.dismissed_ms > old.dismissed_ms else new.state
    summary = f"Service {group}/{name} in {namespace} is {state}"
    details: dict[str, str | int] = {"groupName": group, "serviceName": name, "state": state, "previous": old.state}
    if new.state != "well" and new.lost_count:
        summary += f": it has lost {new.lost_count} of {new.expected_count} instances ({new.reason})"
        details |= {"lostCount": new.lost_count, "expectedCount": new.expected_count}
    return Event("service.state", now_ms, namespace, f"{summary}.", details)


def describe_value(value: Value, namespace: str, users_count: int) -> Event:
    """Return the event of a changed value for a namespace that has or uses it. It has no text, not even a plain one."""
    version = value.current
    existed = len(value.versions) > 1 and value.versions[1].text is not None
    operation = "removed" if value.is_removed else "changed" if existed else "created"
    summary = f"Value {value.reference} was {operation}" + (f" by {version.user}" if version.user else "")
    if users_count:
        summary += f", which fills in {users_count} of the configurations in {namespace}"
    summary += f": {version.message}" if version.message else "."
    details: dict[str, str | int] = {
        "name": value.reference,
        "operation": operation,
        "usersCount": users_count,
        "user": version.user or "",
        "message": version.message,
        "applyId": version.revision,
    }
    return Event("value.changed", version.changed_ms, namespace, summary, details)
