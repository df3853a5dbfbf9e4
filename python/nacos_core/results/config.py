"""Results about configurations."""

from typing import Literal, TypeAlias

import msgspec

from nacos_core.common.diagnostics import Diagnostic
from nacos_core.results.conversions import Names, OptionalTime, Time


class Name(msgspec.Struct, rename="camel", omit_defaults=True, frozen=True, gc=False):
    """A configuration in a result, with a message if the reason is not obvious."""

    data_id: str
    group: str
    message: str = ""


class BulkResult(msgspec.Struct, rename="camel", omit_defaults=True):
    """Result of a bulk write, in the format of the protocol.

    A failed configuration has a message, unless it failed because the configuration exists.
    """

    succ_count: int
    skip_count: int
    fail_data: list[Name] = msgspec.field(default_factory=list)
    skip_data: list[Name] = msgspec.field(default_factory=list)
    unrecognized_count: int = 0
    unrecognized_data: list[dict[str, str]] = msgspec.field(default_factory=list)
    converted_data: list[Name] = msgspec.field(default_factory=list)
    """Files of an archive that had a byte-order mark. Nacos does not have this field."""

    def skip(self, name: Name) -> None:
        """Add a configuration that was not written."""
        self.skip_count += 1
        self.skip_data.append(name)


class GrayRelease(msgspec.Struct, rename="camel"):
    """A gray release without its content."""

    namespace: str = msgspec.field(name="namespaceId")
    group: str = msgspec.field(name="groupName")
    data_id: str
    name: str = msgspec.field(name="grayName")
    kind: str
    """beta, tag, label, percent, tagv2 or tagv2-multi; step for a part of a rollout."""
    rule: str
    priority: int
    md5: str
    """Empty if the user may only view the configuration."""
    time: int
    user: str | None
    step_percent: int | None = None
    """The step of the rollout that it belongs to. Its rule has the positions that select this share of the clients."""

    changed_at = Time("time")


class ConfigVersion(msgspec.Struct, rename="camel"):
    """A version of a configuration, with the parameters that publish it again."""

    content: str
    md5: str
    """Empty for users who may only view it."""
    type: str
    encrypted_data_key: str
    attributes: dict[str, str]
    """By the names of the parameters; empty texts for those that it lacks."""
    revision: str
    """Digest of content and attributes, for an apply. Empty for users who may only view it."""
    is_hidden: bool
    """The content has masks instead of secrets, or the user may only view it. It must not be published."""
    time: int
    user: str | None

    changed_at = OptionalTime("time")


class FormalChange(msgspec.Struct, rename="camel"):
    """The last change of the content of the formal version."""

    time: int
    user: str | None

    changed_at = OptionalTime("time")


class GrayVersion(msgspec.Struct, rename="camel"):
    """A gray release with its content."""

    release: GrayRelease
    version: ConfigVersion
    formal_change: FormalChange | None
    """Set if the formal version has another content than at the start of the release. A promotion replaces it."""


State: TypeAlias = Literal["behind", "received", "applied", "rejected"]


class ListeningClient(msgspec.Struct, rename="camel"):
    """A client that listens to a configuration."""

    client_ip: str
    md5: str
    """Version that the client has; empty for none."""
    current_md5: str
    """Version that it should have."""
    is_selected: bool
    """The planned gray release selects the client."""
    client_id: str | None = None
    """Null for clients that poll over HTTP, like the port, the application and the version."""
    client_port: int | None = None
    application: str | None = msgspec.field(default=None, name="appName")
    version: str | None = None
    gray_name: str | None = None
    """The gray release that the client gets."""
    is_behind: bool = False
    behind_since: int | None = None
    """When the version of the client was replaced."""
    state: State = "received"
    """`received`: it has the version that it should have, and has not reported whether it uses that version."""
    reason: str = ""
    """Why the client has rejected the version."""
    warning: str = ""
    """What the client finds doubtful in the version that it has applied, such as a key that it ignores."""
    is_reporting: bool = False
    """It has reported on this or an earlier version, so its verdict can be awaited."""
    is_interactive: bool = False
    """Its reports come from a person, as in a notebook. They decide nothing."""

    replaced_at = OptionalTime("behind_since")


class HeldVersion(msgspec.Struct, rename="camel"):
    """A version of a configuration that clients have or should have."""

    md5: str
    gray_name: str | None
    """The gray release with this version."""
    is_current: bool
    """Some clients should have it."""
    published: int | None
    """When it was published last; null if the history does not show it any more."""
    client_count: int

    published_at = OptionalTime("published")


class OtherRejection(msgspec.Struct, rename="camel"):
    """The rejection of a current version by a client that does not listen, such as one that failed at its start."""

    client_ip: str
    application: str = msgspec.field(name="appName")
    md5: str
    gray_name: str | None
    reason: str
    reported: int
    is_interactive: bool = False

    reported_at = Time("reported")


class StaleClient(msgspec.Struct, rename="camel"):
    """A connected client that lacks current contents or lists, although the server has done what it can."""

    address: str
    application: str
    version: str
    """Of its library. Empty for a client that polls over HTTP, like the application."""
    namespace: str = msgspec.field(name="namespaceId")
    kind: Literal["config", "naming"]
    names: list[tuple[str, str]]
    """Group and name of each configuration or service that it lacks. Empty if the server cannot know them."""
    cause: str
    """A code of docs/reference/delivery.md."""
    text: str
    """The cause and the remedy."""

    @property
    def is_trouble(self) -> bool:
        """False if it more likely lacks nothing."""
        return self.cause not in ("maybe-not-listening", "not-woken")


class Delivery(msgspec.Struct, rename="camel"):
    """The listeners of a configuration on all members of the cluster."""

    exists: bool
    clients: list[ListeningClient]
    versions: list[HeldVersion]
    silent_member_count: int
    """Members that did not respond. Their clients are missing."""
    other_rejections: list[OtherRejection]
    not_listening: list[StaleClient] = []
    """Clients of the namespace that have reconnected without listening. They may have an old version."""

    @property
    def formal_clients(self) -> list[ListeningClient]:
        """The listeners that get no gray release."""
        return [each for each in self.clients if each.gray_name is None]

    @property
    def rejections(self) -> list[ListeningClient | OtherRejection]:
        """The applications that have rejected the formal version. Interactive clients are not among them."""
        others = [each for each in self.other_rejections if each.gray_name is None and not each.is_interactive]
        return [*(it for it in self.formal_clients if it.state == "rejected" and not it.is_interactive), *others]

    @property
    def is_settled(self) -> bool:
        """Whether each application has given its verdict on the formal version, or has it and never gives one."""
        applications = (each for each in self.formal_clients if not each.is_interactive)
        states = {each.state for each in applications if each.is_reporting or each.state == "behind"}
        return not self.silent_member_count and states.isdisjoint({"behind", "received"})


class AttachedSchema(msgspec.Struct, rename="camel"):
    """The JSON Schema of a configuration."""

    schema: str | None
    validation: str
    """The setting `--config-validation` of this server: off, warn or error."""
    why_not_enforced: str | None
    """Null if the server refuses contents that violate the schema, or if there is no schema."""


class SchemaViolations(msgspec.Struct, rename="camel"):
    """The stored contents that violate their schema."""

    items: list[Diagnostic]
    is_complete: bool
    """False while the first search after a start of the member runs."""


class FoundConfig(msgspec.Struct, frozen=True, kw_only=True, rename="camel"):
    """A configuration in a list."""

    data_id: str
    group: str
    type: str
    md5: str
    application: str


class HistoryEvent(msgspec.Struct, frozen=True, kw_only=True, rename="camel"):
    """An event in the history of a configuration."""

    id: str
    data_id: str
    group: str
    operation: str
    """I: created; U: updated; D: removed."""
    time: int | str
    """Milliseconds since 1970, or a text in the format of the server."""
    source_ip: str
    user: str = msgspec.field(name="sourceUser")
    content: str | None = None
    """The content before the event; for I, the new content. Set only in a request for a single event."""
    message: str = ""
    """The reason that the author gave. Nacos reports it only in a request for a single event."""

    changed_at = Time("time")

    @property
    def change_id(self) -> str:
        """An id of its change. If the change has several events, lists show another id for it."""
        return f"change-{self.id}"


class ListedEvent(HistoryEvent, frozen=True, kw_only=True):
    """An event in a list."""

    gray_name: str | None
    """None for the formal version; empty if the server hides the name."""


class StoredConfig(msgspec.Struct):
    """A configuration as it was written."""

    content: str
    type: str | None = None
    md5: str | None = None
    values: bool = False
    """Whether it is a template."""
    description: str | None = msgspec.field(default=None, name="desc")
    application: str | None = msgspec.field(default=None, name="appName")
    tags: str | None = msgspec.field(default=None, name="configTags")
    schema: str | None = None

    tag_list = Names("tags")


class ChangedRelease(msgspec.Struct):
    """A gray release that was started, promoted or stopped."""

    name: str
    md5: str
    is_new: bool = False


class DeliverySummary(msgspec.Struct, rename="camel"):
    """Number of listeners of a configuration."""

    namespace: str = msgspec.field(name="namespaceId")
    group: str = msgspec.field(name="groupName")
    data_id: str
    exists: bool
    modify_time: int
    """0 if the configuration does not exist."""
    client_count: int
    behind_count: int
    gray_count: int = 0
    """Number of gray releases. Their clients are not behind, although they lack the formal version."""
    applied_count: int = 0
    """Listeners that have reported that they use their version."""
    rejected_count: int = 0
    """Applications that have rejected a current version, including those that do not listen."""
    warned_count: int = 0
    """Clients that have applied their version with a warning."""
    warning: str = ""
    """That of one of them."""
    interactive_rejected_count: int = 0
    """Interactive clients that have rejected a current version, such as notebooks. They are no trouble."""

    changed_at = OptionalTime("modify_time")


class FoundDeliveries(msgspec.Struct, rename="camel"):
    """Configurations with listeners: first those with rejections, then those with clients that are behind."""

    total_count: int
    items: list[DeliverySummary]
    silent_member_count: int
    """Members that did not respond. Their clients are missing."""
    stale_clients: list[StaleClient] = []
    """Only on request."""
    unchecked_members: list[str] = []
    """Members that have not named all their stale clients, because they have too many or an old version."""


class Place(msgspec.Struct, frozen=True, rename="camel"):
    """The namespace and the group of a configuration."""

    namespace: str = msgspec.field(name="namespaceId")
    group: str = msgspec.field(name="groupName")

    def describe(self, asked: Place) -> str:
        """Name the namespace, and the group unless it is the one that was asked for."""
        group = "" if self.group == asked.group else f" with group {self.group}"
        return f"namespace {self.namespace}{group}"


class Waiting(Place, frozen=True, rename="camel"):
    """The listeners of a name at a place that lacks it."""

    clients: list[str]
    """Their addresses, with the names of their applications."""


class MatchingLine(msgspec.Struct, frozen=True):
    """A line of a content, which counts from 1. Its text is masked, and a long one is cut around the match."""

    number: int
    text: str
