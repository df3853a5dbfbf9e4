"""The keys of one configuration, their changes and their history (docs/reference/keys.md)."""

from typing import Literal, TypeAlias

import msgspec

from nacos_core.common.meetings import Meeting
from nacos_core.common.rollout_defaults import RolloutPlan
from nacos_core.results.aliases import Time

KeyType: TypeAlias = Literal["text", "number", "boolean", "null", "list", "section"]
Spelling: TypeAlias = Literal["auto", "kept", "text", "json"]


class KeyEdit(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A key to set or to remove."""

    key: str
    """As the list of keys has it."""
    value: str | None
    """None removes the key. It must be given, so that a forgotten field removes nothing."""
    spelling: Spelling = "auto"
    """`auto`: a key keeps its type if the value fits it, and a new one is a number or a boolean if it looks like one.
    `kept`: the same, but a new key is a text. `text`: always a text. `json`: a scalar or a list in JSON."""


class ConfigKey(msgspec.Struct, rename="camel"):
    """A key with its value."""

    key: str
    """A dotted name. In a document for some profiles, `@` and their names follow."""
    value: str
    """Without quotes and escapes. A list, a reference and a partly masked text are as they are written."""
    type: KeyType
    """`section` is one without keys. Properties have only texts and lists."""
    is_hidden: bool = False
    """The value has masks."""
    obstacle: str = ""
    """Why it cannot be set, as far as that is known beforehand."""


class KeyChange(msgspec.Struct, rename="camel"):
    """The effect of a change on one key."""

    key: str
    before: ConfigKey | None
    """None if the key is new."""
    after: ConfigKey | None
    """None if the key is removed."""


class KeyEvent(msgspec.Struct, rename="camel"):
    """A change of one key in the past."""

    change_id: str
    time: int
    """In milliseconds since 1970."""
    user: str
    message: str
    before: ConfigKey | None
    """None if the change added the key."""
    after: ConfigKey | None
    """None if it removed the key, or the whole configuration."""

    changed_at = Time("time")


class KeyReach(msgspec.Struct, rename="camel"):
    """How far back an answer about the past of keys reaches."""

    since: int
    """No change after this time is missing. In milliseconds since 1970."""
    is_complete: bool
    """No earlier change could add anything to the answer."""
    reason: str
    """Why it reaches no further, as a sentence for people."""

    begins_at = Time("since")


class KeyList(msgspec.Struct, rename="camel"):
    """The keys of a configuration, in their order."""

    format: str
    keys: list[ConfigKey]
    last_changes: dict[str, KeyEvent] = {}
    """By key, if they were asked for. A key that is missing here has not changed within ``reach``."""
    reach: KeyReach | None = None


class KeyHistory(msgspec.Struct, rename="camel"):
    """The changes of one key, newest first."""

    key: str
    events: list[KeyEvent]
    reach: KeyReach


class KeysRequest(msgspec.Struct, rename="camel", forbid_unknown_fields=True):
    """The body of a request that changes keys."""

    edits: list[KeyEdit]
    plan: RolloutPlan | None = None
    """Makes the change in steps."""
    expected: dict[str, ConfigKey | None] = {}
    """Keys as the caller saw them; None for a missing one. The change is refused if one differs now.
    Masked values are not compared."""


class KeysChanged(msgspec.Struct, rename="camel"):
    """The result of a change of keys."""

    change_id: str
    """Empty if nothing was written."""
    state: Literal["done", "running", "unchanged", "checked"]
    """`running` is a change in steps, and `checked` a dry run that would change something."""
    changes: list[KeyChange]
    """With masks."""
    difference: str
    """A unified difference of the content, with masks."""
    warnings: list[str]
    meetings: list[Meeting] = []
    """The open changes that it meets, if nothing was written. Otherwise the receipt has them."""
