"""Results about reviews."""

from typing import Literal, TypeAlias

import msgspec

from nacos_core.results.conversions import OptionalTime, Time

Action: TypeAlias = Literal[
    "publish",
    "remove",
    "describe",
    "rollback",
    "gray.publish",
    "gray.remove",
    "gray.promote",
    "ai.change",
    "value.set",
    "value.remove",
    "value.fill",
]


class ChangedField(msgspec.Struct):
    """An attribute that a request changes. Empty: it is not set."""

    name: str
    before: str
    after: str


class ReviewedValue(msgspec.Struct, rename="camel"):
    """A value that the new version of a configuration uses."""

    namespace: str = msgspec.field(name="namespaceId")
    name: str
    secret: bool = msgspec.field(name="isSecret")
    text: str | None = msgspec.field(name="value")
    """Its text when the request was made or renewed. Null for a secret, for users who may not edit the configuration,
    if the request or an earlier scheduled change sets it, and if that text is no longer kept."""
    has_changed: bool
    """It has changed since, which outdates a pending request."""


class ReviewedChange(msgspec.Struct, rename="camel"):
    """The difference that a request makes to one configuration, or to one resource of the AI registry."""

    namespace: str = msgspec.field(name="namespaceId")
    group: str = msgspec.field(name="groupName")
    """For a resource: ``ai-`` and its kind."""
    data_id: str
    """For a resource: its name."""
    action: Action
    gray_name: str
    existed: bool
    remains: bool
    fields: list[ChangedField]
    difference: str
    """Of the content or the files, as ``diff -u`` prints it."""
    kind: str = msgspec.field(name="resourceType")
    """The kind of a resource; empty for a configuration."""
    running_releases: list[str] = []
    """While the request is pending: gray releases whose clients will not get this change. A removal ends them."""
    used_values: list[ReviewedValue] = []
    """The values that the new version refers to. If one changes, the request is outdated."""


Stage: TypeAlias = Literal["draft", "open", "scheduled", "applied", "rejected", "withdrawn"]


class ReviewRequest(msgspec.Struct, rename="camel"):
    """A request for review."""

    id: int
    """The number of the request. `change_id` names its change."""
    revision: int
    state: Stage
    is_stale: bool
    """Its base or a value that it uses has changed, so its author must renew it."""
    user: str = msgspec.field(name="author")
    message: str
    namespaces: list[str]
    first_data_id: str
    changes_count: int
    create_time: int
    modify_time: int
    scheduled_time: int
    """0: it is applied when it is approved."""
    reviewer: str
    """Empty for a scheduled or applied request that needed no review."""
    comment: str
    change_id: str

    created_at = Time("create_time")
    changed_at = Time("modify_time")
    at = OptionalTime("scheduled_time")


class RequestedSteps(msgspec.Struct, rename="camel"):
    """The rollout that a request will start."""

    steps: list[int]
    pause_seconds: int
    tolerance_percent: int
    checks: list[str]
    """The targets of its outside checks."""


class ShownRequest(msgspec.Struct, rename="camel"):
    """A request with its exact difference."""

    request: ReviewRequest
    changes: list[ReviewedChange]
    notes: list[str]
    """Its effects beyond these changes, such as the steps of a rollout."""
    why_not_reviewer: str
    """Why the user cannot approve it; empty for a user who can."""
    plan: RequestedSteps | None = None
    """Null without steps, and once the request is closed."""

    @property
    def change_id(self) -> str:
        """The id of its change."""
        return self.request.change_id
