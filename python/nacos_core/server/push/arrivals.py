"""The new connections of official clients, and how each of these clients loses listeners or subscriptions."""

from typing import TYPE_CHECKING, Final, Literal, NamedTuple

import msgspec

from nacos_core.common.names import Key, namespace_of

if TYPE_CHECKING:
    from nacos_core._core import ConnectionReady

RECENT_SECONDS: Final = 30.0
"""A client may have missed, or still been loading, the changes of this time before its new connection."""
GO_CLIENT: Final = "Nacos-Go-Client"
_OLD_GO_CLIENTS: Final = tuple(f"{GO_CLIENT}:v2.{minor}." for minor in range(3))
_PYTHON_CLIENT: Final = "Nacos-Python-Client:v"


class Habit(NamedTuple):
    """How some official clients treat a new connection."""

    versions: tuple[str, ...]
    module: Literal["config", "naming"]
    repair_seconds: float
    """Their own timer repairs them within this time."""
    always_forgets: bool
    """False: they forget their listeners only in a race."""
    is_always_woken: bool = False
    """They can lose some listeners without a sign: Go those that are added at its start, and Python those whose change
    it is loading while it reconnects."""
    can_cancel: bool = False
    """They can end their own listening for ever (``cancellations.py``)."""


_HABITS: Final = (
    Habit(_OLD_GO_CLIENTS, "config", 310, always_forgets=True, is_always_woken=True),
    Habit(("Nacos-Rust-Client",), "config", 65, always_forgets=True),
    Habit((GO_CLIENT,), "config", 310, always_forgets=False, is_always_woken=True),
    Habit((_PYTHON_CLIENT,), "config", 310, always_forgets=False, is_always_woken=True, can_cancel=True),
    Habit(("Nacos-Java-Client",), "config", 310, always_forgets=False),
    Habit((_PYTHON_CLIENT,), "naming", 35, always_forgets=True),
)
REPAIR_SECONDS_MAX: Final = max(each.repair_seconds for each in _HABITS)


class Arrival(msgspec.Struct):
    """A young connection of such a client."""

    connection: int
    client_id: str
    tenant: str
    origin: tuple[str, ...]
    """What stays the same when its client reconnects. Several processes can share it."""
    is_go: bool
    habit: Habit
    since: float
    sent_change: int = 0
    """Number of the last change that it was woken with."""
    sent_key: Key = ("", "", "")
    """The last configuration of its namespace that it was woken with."""
    needs_namespace: bool = False
    """Whether it has yet to be woken with the rest of them."""
    is_beyond_limit: bool = False
    """Whether it will never be woken with some configurations, because they were too many."""
    may_be_reset: bool = False
    """Whether another connection could bring its listeners back, and it was not asked for one."""
    seems_sound: bool = False
    """It shows no sign of a fault, and is woken only because of ``Habit.is_always_woken``."""
    listened_count: int = 0
    """Its listeners when they were last examined."""
    decoy_id: int | None = None
    """Request id of the notification about a configuration that no client has."""
    acknowledges_all: bool = False
    """It has acknowledged that notification, so its acknowledgements reveal no listener."""

    @property
    def namespace(self) -> str:
        """The only namespace that its client uses."""
        return namespace_of(self.tenant)

    @property
    def missed_since(self) -> float:
        """The time of the oldest change that it may lack."""
        return self.since - RECENT_SECONDS

    def is_repaired(self, now: float) -> bool:
        """Return whether the timer of its client has sent all listeners by now."""
        return now >= self.since + self.habit.repair_seconds


def recognize(event: ConnectionReady, now: float) -> Arrival | None:
    """Return None for a client without such a fault."""
    version, module = event.client_version, event.labels.get("module")
    habit = next((each for each in _HABITS if module == each.module and version.startswith(each.versions)), None)
    if habit is None:
        return None
    origin = (event.client_ip, version, event.namespace, event.labels.get("AppName", ""))
    is_go = version.startswith(GO_CLIENT)
    return Arrival(event.connection, event.connection_id, event.namespace, origin, is_go, habit, now)
