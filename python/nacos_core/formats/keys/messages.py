"""Messages between a node and its process for keys. An answer is a refusal or an empty text, and a struct."""

from typing import Final, NamedTuple

import msgspec

from nacos_core.common.diagnostics import Diagnostic
from nacos_core.results.keys import ConfigKey, ItemEdit, KeyChange, KeyEdit

LENGTH_BYTES: Final = 4


class Stored(NamedTuple):
    """A version of a configuration."""

    content: bytes
    type: str
    is_template: bool
    is_encrypted: bool


class Question(msgspec.Struct, tag=True):
    """A question about one configuration."""

    data_id: str
    known: frozenset[str]
    """Texts that are secrets wherever they stand."""


class ListKeys(Question):
    """Asks for ``Listed``."""

    version: Stored
    key: str
    """Empty: all keys."""
    reveals: bool
    is_viewer: bool
    """The user may not read the content, and so does not learn why it has no keys."""


class Listed(msgspec.Struct):
    """The keys of a version."""

    format: str
    keys: list[ConfigKey]
    missing: str
    """Why the key that was asked for is not there."""
    has_revealed: bool


class TraceKeys(Question):
    """Asks for ``Traced``."""

    versions: list[Stored]
    steps: list[tuple[int | None, int | None]]
    """The positions of the versions before and after each change, newest first. None: there was none."""
    key: str
    """Empty: the latest change of each key."""
    reveals: bool


class Traced(msgspec.Struct):
    """The changes of keys in the past."""

    changes: list[list[KeyChange] | None]
    """For each step. None if one of its versions cannot be read."""
    has_revealed: bool


class NameChanges(Question):
    """Asks for ``Named``."""

    old: Stored
    new: Stored
    count_max: int


class Named(msgspec.Struct):
    """The keys that differ between two versions."""

    keys: list[str]
    """The first ones, with masks."""
    count: int


class EditKeys(Question):
    """Asks for ``EditedKeys``."""

    version: Stored
    earlier: tuple[KeyEdit, ...]
    """Edits of the same request that come first. The answer does not describe them."""
    edits: list[KeyEdit]
    expected: dict[str, ConfigKey | None]
    items: list[ItemEdit] = []
    is_exact: bool = False
    earlier_base: Stored | None = None
    """The version for which ``earlier`` was made."""


class EditedKeys(msgspec.Struct):
    """A content after edits."""

    content: str
    changes: list[KeyChange] = []
    difference: str = ""
    warnings: list[Diagnostic] = []
    unexpected: list[str] = []
    """Keys that are not as the caller saw them. If there are any, nothing was edited."""
    edits: list[KeyEdit] = []
    """The earlier and the new edits, as a request stores them."""


class RepeatEdits(Question):
    """Asks for ``EditedKeys`` with only a content, in which the same keys go from and to the same values as before."""

    before: Stored
    after: Stored
    edits: tuple[KeyEdit, ...]
    base: Stored
    """Takes the place of ``before``."""


class RevertKeys(Question):
    """Asks for ``Reverted``."""

    before: Stored
    after: Stored
    """The versions around the change that is taken back."""
    present: Stored


class Reverted(msgspec.Struct):
    """The present content without an earlier change."""

    content: str
    changed_again: list[str] = []
    """Keys of that change that have changed since, with masks. If there are any, the content is empty."""


class CompareKeys(Question):
    """Asks for ``Differing``."""

    one: Stored
    other: Stored
    keys: list[str]


class Differing(msgspec.Struct):
    """Those of some keys that differ between two versions."""

    keys: list[str]
