"""The keys of one configuration, their changes and their history (docs/reference/keys.md)."""

from typing import Literal, TypeAlias

import msgspec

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
