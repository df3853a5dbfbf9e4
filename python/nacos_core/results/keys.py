"""The keys of one configuration, their changes and their history (docs/reference/keys.md)."""

from typing import Any, Literal, TypeAlias, cast

import msgspec

from nacos_core.common.diagnostics import Diagnostic
from nacos_core.common.meetings import Meeting
from nacos_core.common.objections import Objection
from nacos_core.common.rollout_defaults import RolloutPlan
from nacos_core.common.wording import Parameter
from nacos_core.results.conversions import Time

KeyType: TypeAlias = Literal["text", "number", "boolean", "null", "list", "section"]
Spelling: TypeAlias = Literal["auto", "kept", "text", "json", "boolean", "number"]
WarningCode: TypeAlias = Literal[
    "type-changes",
    "stays-text",
    "loses-digits",
    "unlike-before",
    "line-break-kept",
    "other-spelling",
    "two-spellings",
    "similar-key",
    "overridden",
    "still-used",
    "filled-in",
    "empties",
    "item-exists",
    "meeting",
    "other",
]


class KeyEdit(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A key to set or to remove."""

    key: str
    """As the list of keys has it."""
    value: str | None
    """None removes the key. It must be given, so that a forgotten field removes nothing."""
    spelling: Spelling = "auto"
    """`auto`: a key keeps its type if the value fits it, and a new one is a number or a boolean if it looks like one.
    `kept`: the same, but a new key is a text. `text`: always a text. `json`: a scalar or a list in JSON.
    `boolean` and `number`: that type, in any usual spelling, such as `off` or `1e-4`."""


class ItemEdit(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """An item to add to a list, or to remove from it. The other items and their comments stay."""

    key: str
    """Of the list."""
    action: Literal["add", "remove"]
    value: str | None = None
    """The item. A removal names either this or ``index``, and takes all equal items."""
    index: int | None = None
    """Counted from 0, in the list as the earlier edits have left it. Without it, a new item goes to the end,
    unless the list has it already."""
    spelling: Spelling = "auto"
    """As for a key. With `auto` and `kept`, the item gets the type of the other items if it fits that."""


class ConfigKey(msgspec.Struct, rename="camel"):
    """A key with its value."""

    key: str
    """A dotted name. In a document for some profiles, `@` and their names follow."""
    value: str
    """Without quotes and escapes. A list is JSON. A reference and a partly masked text are as they are written."""
    type: KeyType
    """`section` is one without keys. Properties have only texts and lists."""
    is_hidden: bool = False
    """The value has masks."""
    obstacle: str = ""
    """Why it cannot be set, as far as that is known beforehand."""
    typed: Any = None
    """The value as applications read it: a text, a number, a boolean, a list, or None for null. It has the same masks.
    HTTP also has null if JSON or 64 bits cannot hold one of its numbers."""
    comment: str = ""
    """The comments directly above the key and in its line, with masks and without their signs."""


class KeyWarning(msgspec.Struct, rename="camel"):
    """A warning about a change of keys, for programs that translate it or ask before the write. These are the codes:

    - ``type-changes``: the type of the key changes from the argument ``before`` to ``after``.
    - ``stays-text``: the value is stored as a text, although it ``resembles`` a boolean, a number or a list.
    - ``loses-digits``: as a float, the number has other digits, as ``1.1`` for ``1.10``.
    - ``unlike-before``: in a format without types, the text was a boolean or a number ``before``, and now is not.
    - ``line-break-kept``: the value lacks only the last line breaks, which stay.
    - ``other-spelling``: Spring takes this name and ``other`` for one key, so ``other`` is changed.
    - ``two-spellings``: the content has this name and ``other``, and Spring reads only one.
    - ``similar-key``: the key is new, and resembles ``other``.
    - ``overridden``: the keys of profiles in ``others`` still override it.
    - ``still-used``: the key is removed, but ``others`` use it as ``${name}``.
    - ``filled-in``: python-dotenv replaces a ``${NAME}`` of the value, and the file lacks that variable.
    - ``empties``: the text of the key is replaced by nothing.
    - ``item-exists``: the list has that item already.
    - ``meeting``: the write has an ``effect`` on the open change ``id``.
    - ``other``: any other warning about a write; show its ``text``.
    """

    code: WarningCode
    text: str
    """In English, as in ``warnings``."""
    key: str = ""
    """As the edit names it. Empty if the warning is about the whole change."""
    arguments: dict[str, str] = {}
    """They depend on the code, and never quote a value."""
    needs_consent: bool = False
    """The application may not get what the author means, so it is also an objection to the write."""
    instead: Spelling | None = None
    """The spelling that gives the other meaning of the same value, if there is one."""

    @classmethod
    def of(cls, diagnostic: Diagnostic) -> KeyWarning:
        """Return this view of a diagnostic."""
        arguments = dict(diagnostic.arguments)
        code, key = cast("WarningCode", diagnostic.code), arguments.pop("key", "")
        if not key and code != "meeting":
            return cls("other", str(diagnostic))
        named = (
            each.value for each in diagnostic.remedy_parts if isinstance(each, Parameter) and each.name == "spelling"
        )
        instead = next((cast("Spelling", each) for each in named if isinstance(each, str)), None)
        return cls(code, str(diagnostic), key, arguments, diagnostic.severity == "objection", instead)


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

    edits: list[KeyEdit] = []
    plan: RolloutPlan | None = None
    """Makes the change in steps."""
    expected: dict[str, ConfigKey | None] = {}
    """Keys as the caller saw them; None for a missing one. The change is refused if one differs now.
    Masked values are not compared."""
    items: list[ItemEdit] = []
    """Made in their order, after ``edits``. A key is in only one of the two."""
    exact: bool = False
    """Add a new key as it is spelled, even if Spring takes it for an existing one."""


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
    coded_warnings: list[KeyWarning] = []
    """The same as ``warnings``, in the same order."""
    objections: list[Objection] = []
    """Of a dry run: those that the write would need to confirm."""
    diagnostics: list[Diagnostic] = []
    """The same as ``warnings``, as data."""
    refusal: Diagnostic | None = None
    """Of a dry run: the write would need a review. Any other refusal is an error."""

    def set_diagnostics(self, diagnostics: list[Diagnostic]) -> None:
        """Replace its warnings in all three forms."""
        self.diagnostics, self.warnings = diagnostics, list(map(str, diagnostics))
        self.coded_warnings = list(map(KeyWarning.of, diagnostics))
