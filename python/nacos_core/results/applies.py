"""Results about applies of folders."""

from typing import Literal, TypeAlias

import msgspec

from nacos_core.common.meetings import Meeting
from nacos_core.common.objections import Objection
from nacos_core.results.changes import ChangeRow
from nacos_core.results.conversions import Time
from nacos_core.results.values import ValueUser


class ApplySummary(msgspec.Struct, rename="camel"):
    """An apply."""

    id: int
    time: int
    user: str | None
    message: str
    namespaces: list[str]
    created_count: int
    changed_count: int
    removed_count: int
    values_count: int
    change_id: str

    changed_at = Time("time")


Standing: TypeAlias = Literal["confirmed", "other-user", "exported", "changed", "unconfirmed"]


class ServerChange(msgspec.Struct, rename="camel"):
    """A change in the history of a configuration or value."""

    time: int
    user: str | None
    message: str

    changed_at = Time("time")


class VersionStanding(msgspec.Struct, rename="camel"):
    """How a version relates to the last apply of a folder."""

    standing: Standing
    """`confirmed`: that apply has made or found it. `changed`: that apply had another version.
    `unconfirmed`: no such apply is known. `exported`: one of the last two, but an export has written the version into
    the folder. `other-user`: from a node of 0.8.0, `confirmed` for the folder of another user."""
    folder_user: str | None
    """The author of that apply, if it is known."""
    changes: list[ServerChange]
    """The latest changes since then that the history still has, the newest first; none if it is confirmed."""
    objection: Objection | None = None
    """To an apply that replaces or removes this version."""


class Standings(msgspec.Struct, rename="camel"):
    """The standings of versions, in the order of the request."""

    versions: list[VersionStanding]
    position: str
    """The latest changes of the cluster. An export that begins now may keep this as `exported`."""


Action: TypeAlias = Literal["create", "change", "remove"]
Effect: TypeAlias = Literal["replaced", "repeated", "earlier", "blocking", "left"]


class ConfigName(msgspec.Struct, rename="camel"):
    """A configuration in a plan."""

    namespace: str = msgspec.field(name="namespaceId")
    group: str = msgspec.field(name="groupName")
    data_id: str


class ValueName(msgspec.Struct, rename="camel"):
    """A value in a plan."""

    namespace: str = msgspec.field(name="namespaceId")
    name: str


class OldAndNew(msgspec.Struct):
    """The texts of an attribute. None stands for a value that does not exist."""

    old: str | None
    new: str | None


class PlannedConfig(msgspec.Struct, rename="camel"):
    """A configuration that differs from the folder."""

    action: Action
    namespace: str = msgspec.field(name="namespaceId")
    group: str = msgspec.field(name="groupName")
    data_id: str
    attributes: dict[str, OldAndNew]
    diff: str


class PlannedValue(msgspec.Struct, rename="camel"):
    """A value that differs from the folder, with the templates that it fills in."""

    action: Action
    namespace: str = msgspec.field(name="namespaceId")
    name: str
    attributes: dict[str, OldAndNew]
    users: list[ValueUser]


class DriftedItem(VersionStanding, kw_only=True):
    """A configuration or value whose change on the server an apply would undo."""

    namespace: str = msgspec.field(name="namespaceId")
    group: str = msgspec.field(name="groupName")
    name: str
    action: str


class FoundDrift(msgspec.Struct, rename="camel"):
    """The changes on the server since the last apply."""

    is_known: bool
    items: list[DriftedItem]
    code: str | None
    """For ``accept_drift``; None if the plan undoes nothing."""


class AffectedChange(ChangeRow, kw_only=True):
    """A pending request or an active rollout, and what an apply does with it."""

    effect: Effect
    explanation: str
    difference: str = ""
    """If the apply overwrites it: the difference that it makes first, with masks."""


class Plan(msgspec.Struct, rename="camel"):
    """What makes a server match a folder."""

    changes: list[PlannedConfig]
    values: list[PlannedValue]
    missing_secrets: list[ValueName]
    new_namespaces: list[str]
    unchanged_count: int
    only_on_server: list[ConfigName]
    values_only_on_server: list[ValueName]
    drift: FoundDrift
    open_changes: list[AffectedChange]
    is_atomic: bool
    prunable_count: int
    """How many more ``prune`` would remove."""
    warnings: list[str] = []
    errors: list[str] = []
    """With any, the plan cannot be applied."""
    meetings: list[Meeting] = []
    """The fate of the open changes and gray releases that the apply meets, except the applies that it replaces."""
    objections: list[Objection] = []
    """With any, the apply needs a confirmation."""
    unchanged: list[ConfigName] = []

    @property
    def has_changes(self) -> bool:
        """Whether the folder differs from the present state of the server."""
        return bool(self.changes or self.values or self.new_namespaces)


class ExportedFolder(msgspec.Struct):
    """What was written into a folder."""

    namespaces: list[str]
    count: int
    is_complete: bool
    """If not, warnings name what is missing."""
