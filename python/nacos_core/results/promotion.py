"""Results of the comparison of two namespaces by key. Their secrets are masked."""

from typing import Literal, TypeAlias

import msgspec

Presence: TypeAlias = Literal["missing", "extra", "different"]


class KeyDifference(msgspec.Struct):
    """A key that the target lacks (``missing``), has alone (``extra``), or has with another value."""

    key: str
    """A dotted name. In a document for some profiles, ``@`` and their names follow."""
    state: Presence
    source: str | None
    """The value as it is written."""
    target: str | None
    obstacle: str
    """Why it cannot be copied, as far as that is known beforehand."""


class ConfigDifference(msgspec.Struct, rename="camel"):
    """A configuration that the target lacks, has alone, or has with other values."""

    group: str = msgspec.field(name="groupName")
    data_id: str
    state: Presence
    keys: list[KeyDifference] = []
    obstacle: str = ""
    """Why two different contents cannot be compared by key."""


class KeyPromotion(msgspec.Struct):
    """The keys that a promotion copies."""

    keys: list[KeyDifference]
    difference: str
    """Of the target, as ``diff -u`` prints it. Empty if it might show a secret."""
