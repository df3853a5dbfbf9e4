"""A stored content that was read by key, as people may see it."""

from bisect import bisect_right
from collections.abc import Collection
from functools import cached_property
from typing import Any, Final

from msgspec.structs import replace

from nacos_core.common.suggestions import guess_of
from nacos_core.formats.keys.focus import find_index, find_stem
from nacos_core.formats.keys.names import split_item, split_key
from nacos_core.formats.keys.outline import Setting, Single, Span, Uncertain, Value
from nacos_core.formats.keys.reading import StoredContent, read_outline
from nacos_core.formats.keys.twins import Twins
from nacos_core.formats.keys.typed import is_portable, to_json, to_typed
from nacos_core.formats.masking.hiding import MASK, is_named_secret
from nacos_core.formats.masking.secret_values import UNREAD, Secret, read_secrets
from nacos_core.formats.references import REFERENCE
from nacos_core.results.keys import ConfigKey, KeyChange

OPENING: Final = "${{"
HAS_REFERENCE: Final = "a plain text would replace a reference: change the named value instead"
COMMENT_CHARACTERS_MAX: Final = 1000


def check_has_keys(data_id: str, stored: StoredContent) -> None:
    """Raise ``Uncertain`` for a lone secret. As properties, it would be read and shown as a key."""
    if is_named_secret(stored.content, stored.type, data_id):
        raise Uncertain("the content is a single secret, which has no keys")


class KeyedContent:
    """The keys of one content. Raises ``Uncertain`` if it cannot be read.

    Args:
        format: from ``reading.choose_format``.
        known: texts that are secrets wherever they stand.
        name: stands for the content in errors.
        stems: only the keys with these stems are needed (``focus.find_stem``). Others may then be missing or wrong.
    """

    def __init__(
        self,
        stored: StoredContent,
        format: str,
        known: Collection[str] = (),
        name: str = "the content",
        stems: frozenset[str] | None = None,
    ) -> None:
        self.stored, self.format, self.known, self.stems = stored, format, known, stems
        self.skipped = () if stems is None else find_index(stored, format).list_skipped(stems)
        self.outline = read_outline(stored, format, name, self.skipped)
        self.settings = self.outline.settings

    @cached_property
    def secrets(self) -> list[Secret]:
        """The secrets in their order. The search costs more than the reading, so it waits for its first use."""
        return read_secrets(self.outline.text, self.format, self.known)

    @cached_property
    def twins(self) -> Twins:
        """The other spellings of its keys."""
        return Twins(self.outline)

    def list_skipped_texts(self) -> list[str]:
        """Return the parts of the content that were not read."""
        return [self.outline.text[start:end] for start, end in self.skipped]

    def list_keys(self, *, reveals: bool = False) -> list[ConfigKey]:
        """Return all keys in their order."""
        return [self.describe(each, reveals=reveals) for each in self.settings.values()]

    def find(self, key: str, *, reveals: bool = False) -> ConfigKey | None:
        """Return a key, or None. Unless it ``reveals``, a name with a secret is not found: that would confirm it."""
        setting = self.settings.get(key)
        found = None if setting is None else self.describe(setting, reveals=reveals)
        return found if found is not None and found.key == key else None

    def look_up(self, key: str, *, reveals: bool = False) -> ConfigKey | None:
        """Do as ``find``, but also return the key that Spring reads for this name, under its own spelling."""
        twin = None if key in self.settings else self.twins.find_same(*split_key(key))
        return self.find(twin.key if twin else key, reveals=reveals)

    def read_value(self, setting: Setting[Any]) -> Value:
        """Return a value with its secrets, and with its references as they are written."""
        return self.outline.read_value(setting, self._restore)

    def explain_missing(self, key: str) -> Uncertain:
        """Return the error for a key that the content does not have. It suggests no name that has a secret."""
        names = [] if self._is_unread else [self.hide_key(each) for each in self.settings]
        list_name = split_item(key).list_name
        if list_name != key and list_name in names:
            return Uncertain(f"{key} is a part of the list {list_name}, and a list is one key")
        if (twin := self.twins.find_same(*split_key(key))) and twin.key in names:
            return Uncertain(f"there is no key {key}: the content spells it {twin.key}")
        if inner := [each for each in names if each.startswith(f"{key}.")]:
            return Uncertain(f"{key} is no key, but a section with keys such as {inner[0]}")
        return Uncertain(f"there is no key {key}{guess_of(key[:200], names[:1000])}")

    def list_changed(self, earlier: KeyedContent) -> list[str]:
        """Return the keys that were set, added or removed since an earlier version. The names are not masked."""
        return [key for key in self.settings | earlier.settings if self.differs(earlier, key) and self._is_needed(key)]

    def _is_needed(self, key: str) -> bool:
        return self.stems is None or find_stem(key) in self.stems

    def differs(self, other: KeyedContent, key: str) -> bool:
        """Return whether applications read a key in another way here than in another content."""
        own, others = self.settings.get(key), other.settings.get(key)
        return (own and own.values) != (others and others.values)

    def describe_change(self, earlier: KeyedContent, key: str, *, reveals: bool = False) -> KeyChange:
        """Return a key with its values in an earlier version and in this one."""
        old, new = earlier.settings.get(key), self.settings.get(key)
        before = None if old is None else earlier.describe(old, reveals=reveals)
        after = None if new is None else self.describe(new, reveals=reveals)
        if not reveals and after and not before and self._may_be_password(after, earlier):
            after = replace(after, key=MASK)
        if not reveals and before and not after and earlier._may_be_password(before, self):
            before = replace(before, key=MASK)
        masked_names = (each.key for each in (after, before) if each is not None and each.key != key)
        return KeyChange(next(masked_names, key), before, after)

    def _may_be_password(self, own: ConfigKey, other: KeyedContent) -> bool:
        """Return whether a key that another version lacks may be one of its passwords, after a typo."""
        return self.format == "properties" and not own.value.strip("=") and len(self.secrets) < len(other.secrets)

    def show(self, setting: Setting[Any]) -> str:
        """Return a value as it is written, with its secrets masked."""
        return "\n".join(self._hide(start, end) for start, end in setting.spans)

    def hide_key(self, key: str) -> str:
        """Return a key of this content with its secrets masked, as in a URL or in ``{password:text}``."""
        setting = self.settings.get(key)
        if setting is None or not self.secrets or self._is_unread:
            return key
        conditions = ((each.start, each.end) for each in self.outline.conditions[setting.document])
        for start, end in (*self.outline.list_name_spans(setting), *conditions):
            for secret in self._within(start, end):
                hidden = self.outline.text[max(secret.start, start) : min(secret.end, end)]
                key = key.replace(hidden, MASK) if hidden in setting.key else MASK  # it has escapes or quotes
        return key

    def has_opening(self, setting: Setting[Any]) -> bool:
        """Return whether a value has a reference, or a plain text that a template would take for one."""
        return OPENING in self.outline.spell(setting)

    def has_reference(self, setting: Setting[Any]) -> bool:
        """Return whether a value is filled in."""
        return self.stored.is_template and self.has_opening(setting)

    @property
    def _is_unread(self) -> bool:
        return bool(self.secrets) and self.secrets[0].kind == UNREAD

    def describe(self, setting: Setting[Any], *, reveals: bool = False) -> ConfigKey:
        """Return a key with its value and its comment."""
        if not reveals and self._is_unread:  # its masked text shows no name either
            raise Uncertain("the search for its secrets takes too long, so its keys are shown only with its secrets")
        value = whole = self.read_value(setting)
        if not reveals and self.secrets:
            has_secret = any(self._within(*each) for each in setting.spans)
            masked = self.outline.read_value(
                setting,
                lambda single, span: self._mask(single, span) if span or has_secret else self._restore(single, None),
            )
            value = _mask_names(masked, self._list_stray_secrets(setting))
        key = setting.key if reveals else self.hide_key(setting.key)
        obstacle = setting.obstacle or (HAS_REFERENCE if self.has_reference(setting) else "")
        text, type = (value.text, value.type) if isinstance(value, Single) else (to_json(value), setting.type)
        typed, comment = to_typed(value), self._read_comment(setting, reveals=reveals)
        return ConfigKey(key, text, type, value != whole, obstacle, typed if is_portable(typed) else None, comment)

    def _restore(self, single: Single, span: Span | None) -> Single:
        """Put references in the place of the numbers that stood for them. Their type is not known."""
        text = single.text
        for number, reference in (self._find_references(*span) if span else self._references).items():
            text = text.replace(number, reference)
        return single if text == single.text else Single("text", text)

    def _find_references(self, start: int, end: int) -> dict[str, str]:
        """Return the references of a place, by the numbers that stand for them."""
        found = REFERENCE.finditer(self.outline.text, start, end)
        return {self.outline.readable[each.start() : each.end()]: each[0] for each in found}

    @cached_property
    def _references(self) -> dict[str, str]:
        return self._find_references(0, len(self.outline.text))

    def _mask(self, single: Single, span: Span | None) -> Single:
        """A masked value is a text, because its type would tell more than a mask does."""
        if span and not self._within(*span):
            return self._restore(single, span)
        return Single("text", self.outline.strip_quotes(self._hide(*span)) if span else MASK)

    def _list_stray_secrets(self, setting: Setting[Any]) -> set[str]:
        """Return the secrets of a list that stand in none of its single values, but perhaps in a name."""
        if setting.single is not None:
            return set()
        placed = {it.start for part in setting.parts for span in part.places.values() for it in self._within(*span)}
        stray = [it for span in setting.spans for it in self._within(*span) if it.start not in placed]
        return {text for it in stray for text in (it.value, self.outline.text[it.start : it.end]) if text}

    def _read_comment(self, setting: Setting[Any], *, reveals: bool) -> str:
        before_count = bisect_right(self._value_ends, setting.parts[0].key_start)
        spans = self.outline.list_comment_spans(setting, self._value_ends[before_count - 1] if before_count else 0)
        lines = (self.outline.text[start:end] if reveals else self._hide(start, end) for start, end in spans)
        return "\n".join(filter(None, map(_strip_signs, lines)))[:COMMENT_CHARACTERS_MAX]

    @cached_property
    def _value_ends(self) -> list[int]:
        """A line within a value may look like a comment."""
        return sorted(part.end for each in self.settings.values() for part in each.parts)

    def _within(self, start: int, end: int) -> list[Secret]:
        """Return the secrets that overlap a place."""
        first = last = bisect_right(self.secrets, start, key=lambda each: each.end)
        while last < len(self.secrets) and self.secrets[last].start < end:
            last += 1
        return self.secrets[first:last]

    def _hide(self, start: int, end: int) -> str:
        text, pieces, at = self.outline.text, list[str](), start
        for secret in self._within(start, end):
            pieces += [text[at : secret.start], MASK]
            at = secret.end
        return "".join([*pieces, text[at:end]])


def _mask_names(value: Value, secrets: set[str]) -> Value:
    if isinstance(value, Single) or not secrets:
        return value
    if isinstance(value, list):
        return [_mask_names(each, secrets) for each in value]
    return {
        MASK if any(it in name for it in secrets) else name: _mask_names(each, secrets) for name, each in value.items()
    }


def _strip_signs(comment: str) -> str:
    if comment.startswith("/*"):
        return comment[2:].partition("*/")[0].strip()
    return comment.strip(comment[0]).strip() if comment[0] == "#" else comment.lstrip("!/").strip()
