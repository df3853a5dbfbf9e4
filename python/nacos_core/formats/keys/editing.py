"""Sets and removes keys. All other bytes of the content stay (docs/reference/keys.md)."""

import re
from collections.abc import Sequence
from typing import Any, Final, NamedTuple

from nacos_core.common.suggestions import most_similar
from nacos_core.formats.keys.admission import check_edits
from nacos_core.formats.keys.checks import check_result
from nacos_core.formats.keys.content import HAS_REFERENCE, OPENING, KeyedContent
from nacos_core.formats.keys.given import read_given
from nacos_core.formats.keys.names import relax, split_item
from nacos_core.formats.keys.outline import Edit, Setting, Uncertain
from nacos_core.formats.keys.reading import BOM
from nacos_core.formats.keys.spelling import spell_json
from nacos_core.formats.masking.hiding import MASK
from nacos_core.results.keys import KeyEdit

_SIMILARITY_MIN: Final = 0.8
_COMPARED_COUNT_MAX: Final = 5000
_is_new_name = re.compile(r"[^\s.\[\]]++(?>\.[^\s.\[\]]++|\[[^\[\]]++])*+").fullmatch
_digits = re.compile(r"\d++")


class Edited(NamedTuple):
    """The result of edits."""

    content: KeyedContent
    changed: list[str]
    """The keys whose values differ now. Without any, the content has the same bytes."""
    warnings: list[str]


def edit_keys(content: KeyedContent, edits: Sequence[KeyEdit]) -> Edited:
    """Return a content with all of these edits. Errors and warnings name keys, but quote no value.

    Raises:
        Uncertain: an edit is invalid, or its place is uncertain.
    """
    check_edits(edits)
    editor = _Editor(content)
    # Removals come first, so that one change can turn a value into a section, or respell a name.
    for each in edits:
        if each.value is None:
            editor.remove(each.key)
    given = [(each, each.value) for each in edits if each.value is not None]
    present = editor.content.settings
    editor.put([(each, text) for each, text in given if each.key in present])
    for each, text in given:
        if each.key not in present:
            editor.put([(each, text)])
    if _is_empty(editor.content):
        raise Uncertain("no value would be left: remove the configuration instead")
    changed = [each.key for each in edits if editor.content.differs(content, each.key)]
    return Edited(editor.content, changed, editor.warnings)


def _is_empty(content: KeyedContent) -> bool:
    """Servers take no blank content, and Spring Cloud Alibaba fails on JSON that has only empty collections."""
    if content.format != "json":
        return not content.settings
    singles = (single for each in content.settings.values() for single in each.values.values())
    return all(each.type in ("list", "section") for each in singles)


class _Editor:
    """Applies edits in steps, and reads the result of each step again."""

    def __init__(self, content: KeyedContent) -> None:
        self.content = content
        self.warnings: list[str] = []

    def remove(self, key: str) -> None:
        old = self.content.settings.get(key)
        if old is None:
            raise self.content.explain_missing(key)
        if old.obstacle:
            raise Uncertain(f"{key}: {old.obstacle}")
        self._apply(list(self.content.outline.remove(old)), [], removed=[key])

    def put(self, given: list[tuple[KeyEdit, str]]) -> None:
        """Set keys whose places do not depend on each other."""
        outline, edits, written = self.content.outline, list[Edit](), list[Setting[Any]]()
        for edit, text in given:
            old = self.content.settings.get(edit.key)
            name, scope = (old.name, old.scope) if old else self._split_new(edit.key)
            value = read_given(edit, text, old)
            if old is not None and value == old.single and not self.content.has_opening(old):
                continue
            self._check_text(edit.key, spell_json(value), old)
            source, new = outline.draft(name, scope, value)
            if new.key != edit.key:  # a name with a reference is listed as it is written, with its quotes
                raise Uncertain(f"{edit.key}: its name cannot be written in the same way again: edit the text instead")
            if old is not None and new.values == old.values:
                continue
            self._check_place(new, old)
            edits += outline.take(source, [new])
            written.append(new)
        if written:
            self._apply(edits, written)

    def _split_new(self, key: str) -> tuple[str, str]:
        """Return the name and the profiles of a key that the content does not have."""
        name, at, scope = key.rpartition("@")
        if not at or not name or name.endswith("."):  # `@type` is a usual name in JSON
            name, scope = key, ""
        elif not scope:  # as from an empty variable of a script: it must not change the key of all profiles
            raise Uncertain(f"{key}: name a profile after the @, or leave the @ out")
        if scope not in (self.content.outline.scopes or [""]):
            raise Uncertain(f"{key}: the content has no document for {scope or 'all profiles'}")
        if split_item(name).item:
            raise Uncertain(f"{key}: a list is one key: set {split_item(name).list_name} to all its items, as JSON")
        if not _is_new_name(name) or OPENING in name:
            raise Uncertain(f"{key!r} is no name for a new key: join names without blanks by single dots")
        return name, scope

    def _check_text(self, key: str, spelled: str, old: Setting[Any] | None) -> None:
        # The guard of whole contents compares places, and so misses the mask of an item that has moved in its list.
        if MASK in spelled and old is not None and self.content.show(old) != self.content.outline.spell(old):
            raise Uncertain(f"{key}: its new value has {MASK} in the place of a stored secret: put the real text there")
        if self.content.stored.is_template and OPENING in spelled:
            raise Uncertain(f"{key}: the content is a template, so {OPENING} would begin a reference: edit its text")
        try:
            spelled.encode()
        except UnicodeEncodeError:
            raise Uncertain(f"the value of {key} is not valid Unicode") from None

    def _check_place(self, new: Setting[Any], old: Setting[Any] | None) -> None:
        if old is None:
            self._warn_of_similar(new)
        elif old.obstacle:
            raise Uncertain(f"{old.key}: {old.obstacle}")
        elif old.comments:
            raise Uncertain(f"{old.key}: its value contains a comment, which would be lost")
        elif self.content.has_reference(old):
            raise Uncertain(f"{old.key}: {HAS_REFERENCE}")
        elif old.type not in (new.type, "null", "section") and not self.content.has_opening(old):
            self.warnings.append(f"the type of {old.key} changes from {old.type} to {new.type}")
        if not new.scope:
            self._warn_of_profiles(new)

    def _warn_of_similar(self, new: Setting[Any]) -> None:
        names = {relax(each.name): each.key for each in self.content.settings.values()}
        if new.name in (each.name for each in self.content.settings.values()):  # the same key for other profiles
            return
        if similar := _find_similar(relax(new.name), list(names)):
            self.warnings.append(f"{new.key} is a new key, and resembles {self.content.hide_key(names[similar])}")

    def _warn_of_profiles(self, new: Setting[Any]) -> None:
        if others := [each.key for each in self.content.settings.values() if each.scope and each.name == new.name]:
            self.warnings.append(f"{', '.join(others)} still overrides {new.key}")

    def _apply(self, edits: list[Edit], written: list[Setting[Any]], removed: Sequence[str] = ()) -> None:
        before = self.content
        text = before.outline.apply(edits)
        stored = before.stored._replace(content=BOM + text if before.stored.content.startswith(BOM) else text)
        try:
            self.content = KeyedContent(stored, before.format, before.known)
        except Uncertain:  # the advice of the parser would be about a text that the user never sees
            why = "it would be too long, or lack an anchor that is in use, or not fit its layout"
            raise Uncertain(
                f"the content cannot be read with this change, because {why}: edit the text instead"
            ) from None
        check_result(before.outline, self.content.outline, written, removed)


def _find_similar(name: str, others: list[str]) -> str:
    """Return a name that this one may be a mistake for: the same with other sections, or with one word misspelled."""
    if same := next((each for each in others if each == name or _is_end_of(name, each) or _is_end_of(each, name)), ""):
        return same
    words = name.split(".")
    for other in others[:_COMPARED_COUNT_MAX]:
        other_words = other.split(".")
        if len(other_words) != len(words):
            continue
        differing = [(own, each) for own, each in zip(words, other_words, strict=True) if own != each]
        if len(differing) == 1 and _is_misspelling(*differing[0]):
            return other
    return ""


def _is_end_of(short: str, long: str) -> bool:
    return "." in short and long.endswith(f".{short}")


def _is_misspelling(word: str, other: str) -> bool:
    if _digits.sub("", word) == _digits.sub("", other):  # such as shard1 and shard2
        return False
    is_one_slip = len(word) == len(other) > 3 and (
        sorted(word) == sorted(other) or _count_differences(word, other) == 1
    )
    return is_one_slip or bool(most_similar(word, [other], _SIMILARITY_MIN))


def _count_differences(word: str, other: str) -> int:
    return len([1 for own, each in zip(word, other, strict=True) if own != each])
