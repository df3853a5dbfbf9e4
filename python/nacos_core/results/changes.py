"""Results about changes."""

from typing import Literal, TypeAlias

import msgspec

from nacos_core.common.diagnostics import Diagnostic
from nacos_core.common.meetings import Meeting
from nacos_core.common.objections import Objection
from nacos_core.common.shares import Share
from nacos_core.results.conversions import OptionalTime, Time
from nacos_core.results.reviews import ReviewedChange
from nacos_core.results.rollouts import ReasonPart

BulkKind: TypeAlias = Literal["import", "clone", "removal"]

Kind: TypeAlias = Literal["config", "gray", "apply", "value", "request", "rollout", BulkKind, "instance"]

State: TypeAlias = Literal[
    "done",
    "draft",
    "open",
    "scheduled",
    "rejected",
    "withdrawn",
    "running",
    "paused",
    "waiting",
    "taken-back",
    "aborted",
]

ItemType: TypeAlias = Literal["config", "value", "instance", "resource"]


class ChangedInstance(msgspec.Struct, rename="camel"):
    """The change of an instance. A field has its old and new value; null in there is the registered one."""

    ip: str
    port: int
    cluster: str = msgspec.field(name="clusterName")
    enabled: list[bool | None] | None
    weight: list[float | None] | None
    metadata_keys: list[str]
    """The keys whose values have changed."""


class ChangedItem(msgspec.Struct, rename="camel"):
    """A configuration, a value, an instance or a resource of the AI registry in a change."""

    type: ItemType
    namespace: str = msgspec.field(name="namespaceId")
    group: str = msgspec.field(name="groupName")
    name: str
    """Data id, or name of the value, the service or the resource."""
    operation: str
    """I (created), U (changed) or D (removed)."""
    gray_name: str
    """Empty for the formal version."""
    event_id: int
    """Its event in the history; 0 if there is none."""
    instance: ChangedInstance | None
    server_name: str = ""
    """The name of the MCP server that the configuration belongs to."""
    keys: list[str] = []
    """The first keys of a changed configuration whose values differ, with secrets masked."""
    keys_count: int | None = None
    """The number of all such keys. Null without the parameter `keys=true`, and if the versions cannot be compared."""
    share: list[Share | None] | None = None
    """The share of a service before and after the change."""


class ChangeClients(msgspec.Struct, rename="camel"):
    """The listeners of the configurations whose current version comes from a change."""

    count: int = 0
    behind_count: int = 0
    applied_count: int = 0
    rejected_count: int = 0
    gray_count: int = 0
    """Gray releases of these configurations. Their clients are counted too, although they lack the change."""
    silent_member_count: int = 0
    """Members that did not respond. Their clients are missing."""
    interactive_rejected_count: int = 0
    """Interactive clients that have rejected it, such as notebooks. They are no trouble."""


class ChangeRow(msgspec.Struct, rename="camel"):
    """A change, as far as the user may view its items."""

    change_id: str
    """Its id, such as `change-812`."""
    kind: Kind
    state: State
    is_open: bool
    """It is a pending request or an active rollout."""
    time: int
    user: str | None
    message: str
    reviewer: str
    reason: str
    """The comment of the reviewer, or why the rollout has its state."""
    percent: int | None
    """The step of an active rollout."""
    due_time: int | None
    """When a pending request is to be applied, if it has a time."""
    is_stale: bool
    """The base of a pending request has changed, so it will not be applied unless its author renews it."""
    request_id: int | None
    rollout_id: int | None
    """Its request and its rollout, while they are kept."""
    is_override: bool
    """It was made without the review that its namespace demands."""
    undoes_id: str | None
    undone_by_id: str | None
    namespaces: list[str]
    items: list[ChangedItem]
    """The first ones."""
    items_count: int
    created_count: int
    changed_count: int
    removed_count: int
    filled: list[ChangedItem]
    """The first of the other templates that its values are filled into."""
    filled_count: int
    clients: ChangeClients | None
    """Null if it is the current version of no configuration that the user may read."""
    reason_parts: list[ReasonPart] = []
    revision: int | None = None
    """That of its pending request."""
    server_name: str = ""
    """The name of an MCP server, if all items are configurations of it."""
    forced: list[str] = []
    """The codes of the objections that its author or its reviewer has overridden."""

    changed_at = Time("time")
    at = OptionalTime("due_time")


class ChangePage(msgspec.Struct, rename="camel"):
    """Pending requests and active rollouts, then the other changes, the newest first."""

    changes: list[ChangeRow]
    next: str | None
    """The cursor of the next page; null after the last. A page can be short or empty before that."""
    complete_since: int | None
    """No later change is missing from these pages. Null: unknown, because the upgrade is not finished."""
    is_shortened: bool
    """`completeSince` is later than the start of the retention time."""

    complete_from = OptionalTime("complete_since")


Code: TypeAlias = Literal["changed", "expired", "undone", "no-effect", "too-large", "unsupported", "denied", "refused"]


class UndoObstacle(msgspec.Struct):
    """The reason why the user cannot take a change back now."""

    code: Code
    text: str
    names: list[str]
    """The first of the items that have changed since, or have expired."""
    diagnostic: Diagnostic | None = None
    """The text as data."""


class ReturnedClients(msgspec.Struct, rename="camel"):
    """The listeners, as they are now, of the configurations that a rollout has left as they were."""

    count: int
    lacking_count: int
    """Those that do not have the old content again."""
    lacking: list[str]
    """The first of their addresses."""
    silent_member_count: int
    gray_count: int = 0
    """Those that have a gray release instead. They are not among the lacking ones."""


class ChangeDetails(msgspec.Struct):
    """A change with its items."""

    change: ChangeRow
    obstacle: UndoObstacle | None
    evidence: str
    """What the state of a rollout rests on; empty for other changes."""
    warnings: list[str] = []
    """Effects of its undo that people may not expect."""
    objections: list[Objection] = []
    """Those that its undo would need to confirm."""
    returned: ReturnedClients | None = None
    """After a rollout without effect. Null once its configurations have changed, or if the user may read none."""

    @property
    def change_id(self) -> str:
        """The id of its change."""
        return self.change.change_id


class ChangeDifferences(msgspec.Struct):
    """The differences of the configurations, values and resources of a change. Secrets are hidden."""

    changes: list[ReviewedChange]
    missing: list[str]
    """The names of the items whose versions are no longer kept."""


class NewChange(msgspec.Struct, rename="camel", omit_defaults=True):
    """The change that has taken another one back. For an active rollout it is that rollout. Null after a dry run."""

    change_id: str | None
    meetings: list[Meeting] = []
    """After a dry run: the open changes that the undo meets."""
    refusal: Diagnostic | None = None
    """Of a dry run: the write would need a review. Any other refusal is an error."""


class PlannedItem(msgspec.Struct, rename="camel"):
    """A configuration or a value as an open change will leave it."""

    namespace: str = msgspec.field(name="namespaceId")
    group: str = msgspec.field(name="groupName")
    """Empty for a value."""
    name: str
    md5: str | None
    """Of the content or the text. Empty after a removal; null if the user may not read it."""
    fields: dict[str, str] = {}
    """Its type and the attributes that are set."""


class PlannedChange(msgspec.Struct, rename="camel"):
    """A pending request or an active rollout."""

    change: ChangeRow
    is_of_folder: bool
    is_own: bool
    """The user has made it, or the server knows no users."""
    has_steps: bool
    has_hidden_items: bool
    items: list[PlannedItem]

    @property
    def change_id(self) -> str:
        """The id of its change."""
        return self.change.change_id
