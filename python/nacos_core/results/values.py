"""Results about named values and secrets."""

import msgspec

from nacos_core.common.diagnostics import Diagnostic
from nacos_core.common.meetings import Meeting
from nacos_core.common.names import Key
from nacos_core.results.conversions import Time


class NamedValue(msgspec.Struct, rename="camel"):
    """A named value."""

    namespace: str = msgspec.field(name="namespaceId")
    name: str
    secret: bool = msgspec.field(name="isSecret")
    text: str | None = msgspec.field(name="value")
    """Null for a secret."""
    shared_with: list[str]
    revision: int
    """Id of the apply that changed it last."""
    change_id: str
    time: int
    user: str | None
    message: str
    users_count: int
    """Configurations and gray releases that refer to it."""
    configs_count: int
    """The same, but a configuration counts once, whatever gray releases it has."""
    may_use: bool
    """The caller may refer to it."""

    changed_at = Time("time")
    is_hidden: bool = False
    """It is plain, but contains a password, so `text` is a mask."""


class ValueUser(msgspec.Struct, rename="camel"):
    """A configuration or gray release that refers to a value."""

    namespace: str = msgspec.field(name="namespaceId")
    group: str = msgspec.field(name="groupName")
    data_id: str
    release: str
    """Name of the gray release; empty for the formal version."""
    hidden_by: list[str]
    """Gray releases of this formal version that do not refer to the value. Their clients do not get its changes."""

    @property
    def key(self) -> Key:
        """Namespace, group and data id."""
        return self.namespace, self.group, self.data_id

    @property
    def name(self) -> str:
        """Its name in messages."""
        return "/".join(self.key) + (self.release and f", release {self.release}")


class ValueVersion(msgspec.Struct, rename="camel"):
    """A value after one change."""

    revision: int
    """Id of the apply that made the change."""
    change_id: str
    text: str | None = msgspec.field(name="value")
    """Null for a secret, and after a removal."""
    time: int
    user: str | None
    message: str
    is_removal: bool

    changed_at = Time("time")


class ValueDetails(msgspec.Struct, rename="camel"):
    """A value with those of its users that the caller may view, and its earlier versions, the newest first."""

    value: NamedValue
    users: list[ValueUser]
    history: list[ValueVersion]

    @property
    def change_id(self) -> str:
        """The id of its change."""
        return self.value.change_id

    @property
    def versions(self) -> list[ValueVersion]:
        """The current version, and then the earlier ones."""
        now = self.value
        current = ValueVersion(now.revision, now.change_id, now.text, now.time, now.user, now.message, False)
        return [current, *self.history]


class ChangedValue(msgspec.Struct, rename="camel", omit_defaults=True):
    """The result of a change, with those users of the value that the caller may view."""

    apply_id: int | None
    """Null for a dry run, and if nothing has changed."""
    users: list[ValueUser]
    users_count: int
    change_id: str | None = None
    meetings: list[Meeting] = []
    """The open changes that it meets, if nothing was written. Otherwise the receipt has them."""
    is_unchanged: bool = False
    """A dry run has found that the value is like this already."""
    refusal: Diagnostic | None = None
    """Of a dry run: the write would need a review. Any other refusal is an error."""


class Reference(msgspec.Struct, rename="camel"):
    """A value that a template refers to."""

    namespace: str = msgspec.field(name="namespaceId")
    name: str
    secret: bool = msgspec.field(name="isSecret")
    is_missing: bool
    may_use: bool


class Preview(msgspec.Struct, rename="camel"):
    """A finished content with masks instead of secrets."""

    content: str | None
    """Null if it cannot be filled in."""
    error: str
    references: list[Reference]


class SecretPlace(msgspec.Struct, rename="camel"):
    """A line of a configuration that has a secret."""

    namespace: str = msgspec.field(name="namespaceId")
    group: str = msgspec.field(name="groupName")
    data_id: str
    line: int
    setting: str
    note: str | msgspec.UnsetType = msgspec.UNSET
    """About a secret that is moved."""
    reason: str | msgspec.UnsetType = msgspec.UNSET
    """Why a secret is left."""


class ExtractedSecret(msgspec.Struct, rename="camel"):
    """A secret with the places that will refer to it."""

    name: str
    is_new: bool
    places: list[SecretPlace]


class Extraction(msgspec.Struct, rename="camel"):
    """The secrets that move into values, and those that cannot."""

    values: list[ExtractedSecret]
    left: list[SecretPlace]
    skipped_count: int
    apply_id: int | None = None

    @property
    def change_id(self) -> str | None:
        """The id of its change."""
        return None if self.apply_id is None else f"apply-{self.apply_id}"
