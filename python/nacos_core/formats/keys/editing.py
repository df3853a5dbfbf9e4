"""Sets and removes keys and items. All other bytes of the content stay (docs/reference/keys.md)."""

import re
from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

from msgspec.structs import replace

from nacos_core.common.diagnostics import Diagnostic
from nacos_core.common.wording import Parameter
from nacos_core.formats.keys.admission import check_edits
from nacos_core.formats.keys.checks import check_result
from nacos_core.formats.keys.content import HAS_REFERENCE, OPENING, KeyedContent
from nacos_core.formats.keys.given import Given, read_json, warn_of_type
from nacos_core.formats.keys.lists import ListChange, compare_lists
from nacos_core.formats.keys.names import is_condition, split_item, split_key, split_logger
from nacos_core.formats.keys.objections import warn_of_key
from nacos_core.formats.keys.outline import Edit, ItemEditor, Setting, Single, Uncertain, Value
from nacos_core.formats.keys.reading import BOM
from nacos_core.formats.keys.typed import find_meaning, to_json
from nacos_core.formats.keys.warnings import warn_of_place, warn_of_uses
from nacos_core.formats.masking.hiding import MASK
from nacos_core.results.keys import ItemEdit, KeyEdit

_is_new_name = re.compile(r"[^\s.\[\]]++(?>\.[^\s.\[\]]++|\[[^\[\]]++])*+").fullmatch


class Edited(NamedTuple):
    """The result of edits."""

    content: KeyedContent
    changed: list[str]
    """The keys whose values differ now. Without any, the content has the same bytes."""
    warnings: list[Diagnostic]
    edits: list[KeyEdit]
    """The same change in the form that the log stores, and that members of 0.6.0 can read: with the names of the
    content, with whole lists in the place of items, and without the spellings ``boolean`` and ``number``."""


def edit_keys(
    content: KeyedContent, edits: Sequence[KeyEdit], items: Sequence[ItemEdit] = (), *, is_exact: bool = False
) -> Edited:
    """Return a content with all of these edits. Errors and warnings name keys, but quote no value.

    Args:
        is_exact: add a key even beside another spelling of it.

    Raises:
        Uncertain: an edit is invalid, or its place is uncertain.
    """
    check_edits(edits, items)
    editor = _Editor(content, is_exact)
    # Removals come first, so that one change can turn a value into a section, or respell a name.
    removed = [editor.remove(each.key) for each in edits if each.value is None]
    editor.put_all([(each, each.value) for each in edits if each.value is not None])
    for each in items:
        editor.edit_item(each)
    for setting in removed:
        editor.warnings += warn_of_uses(editor.content, setting)
    changed = [key for key in editor.list_keys([*edits, *items]) if editor.content.differs(content, key)]
    if changed and _is_empty(editor.content):
        raise Uncertain("no value would be left: remove the configuration instead")
    made = [editor.made[key] for key in editor.list_keys([*edits, *items])]
    return Edited(editor.content if changed else content, changed, editor.warnings, made)


def _is_empty(content: KeyedContent) -> bool:
    """Servers take no blank content, and Spring Cloud Alibaba fails on JSON that has only empty collections."""
    if content.format != "json":
        return not content.settings
    singles = (single for each in content.settings.values() for single in each.values.values())
    return all(each.type in ("list", "section") for each in singles)


class _Editor:
    """Applies edits in steps, and reads the result of each step again."""

    def __init__(self, content: KeyedContent, is_exact: bool) -> None:
        self.content, self._is_exact = content, is_exact
        self.warnings: list[Diagnostic] = []
        self.made: dict[str, KeyEdit] = {}
        """As in ``Edited.edits``, by key."""
        self._keys: dict[str, str] = {}
        """The keys of the content, by the names that the edits use."""

    def list_keys(self, edits: Iterable[KeyEdit | ItemEdit]) -> list[str]:
        return list(dict.fromkeys(self._keys[each.key] for each in edits))

    def remove(self, key: str) -> Setting[Any]:
        old = self.content.settings.get(key)
        if old is None:
            raise self.content.explain_missing(key)
        _check_free(old)
        self._keys[key], self.made[key] = key, KeyEdit(key, None)
        self._apply(self.content.outline.remove(old), [], removed=[key])
        return old

    # --- names

    def _resolve(self, given: str) -> str:
        """Return the key that Spring reads for a name."""
        if given not in self._keys:
            key = given if self._is_exact or given in self.content.settings else self._respell(given)
            if key in self._keys.values():
                raise Uncertain(f"the change names {self.content.hide_key(key)} more than once, also as {given}")
            self._keys[given] = key
        return self._keys[given]

    def _respell(self, given: str) -> str:
        name, scope = self._split_new(given)
        twin = self.content.twins.find(name, scope)
        if twin is None:
            return given
        other = self.content.hide_key(twin.key)
        if self.content.twins.find_same(name, scope):
            text = f"{given} is written as {other}, which is the same key for Spring"
            remedy = t"{Parameter('exact', True)} adds a second key"
            self.warnings.append(warn_of_key("other-spelling", given, text, remedy, is_objection=True, other=other))
            return twin.key
        return "{}[{}]".format(*split_logger(name)) + given.removeprefix(name)  # brackets keep two loggers apart

    def _split_new(self, key: str) -> tuple[str, str]:
        """Return the name and the profiles of a key that the content does not have."""
        name, scope = split_key(key)
        if not scope and name != key:  # as from an empty variable of a script: it must not change the key of all
            raise Uncertain(f"{key}: name a profile after the @, or leave the @ out")
        _check_name(key)
        if scope not in (self.content.outline.scopes or [""]):
            raise Uncertain(f"{key}: the content has no document for {scope or 'all profiles'}")
        if split_item(name).item:
            how = f"add or remove an item, or set {split_item(name).list_name} to all its items, as JSON"
            raise Uncertain(f"{key}: a list is one key: {how}")
        if not _is_new_name(name) or OPENING in name:
            raise Uncertain(f"{key!r} is no name for a new key: join names without blanks by single dots")
        return name, scope

    # --- whole values

    def put_all(self, given: list[tuple[KeyEdit, str]]) -> None:
        """Set keys. Single values that the content has do not depend on each other's places, and take one step."""
        settings = self.content.settings
        together = {each.key for each, _ in given if each.key in settings and settings[each.key].type != "list"}
        self._write([(each, self._read(each, text)) for each, text in given if each.key in together])
        for each, text in given:
            if each.key not in together:
                self._put(each, self._read(each, text))

    def _read(self, edit: KeyEdit, text: str) -> Value | None:
        """Return the new value of a key, or None if it has that value already."""
        key = self._resolve(edit.key)
        old = self._find_value(key)
        given = Given(self.content.outline, edit.key, text, edit.spelling)
        is_guessed = edit.spelling in ("auto", "kept")
        value = old if is_guessed and old == {} and text == "{}" else given.read(old)
        self.warnings += given.warnings
        is_older = edit.spelling not in ("boolean", "number")
        self.made[key] = replace(edit, key=key) if is_older else KeyEdit(key, to_json(value), "json")
        if old is None or find_meaning(value) != find_meaning(old):
            return value
        # A person who types a number may mean its digits, but a program that has read it knows only its value.
        return value if is_guessed and isinstance(value, Single) and value.type == "number" and value != old else None

    def _find_value(self, key: str) -> Value | None:
        setting = self.content.settings.get(key)
        return None if setting is None else self.content.read_value(setting)

    def _put(self, edit: KeyEdit, value: Value | None) -> None:
        old = self._find_value(self._keys[edit.key])
        if isinstance(old, list) and isinstance(value, list):
            change = compare_lists(old, value)
            if old and (len(change.removed) < len(old) or not value):
                self._change_list(edit.key, old, change)
                return
        self._write([(edit, value)])

    def _write(self, given: list[tuple[KeyEdit, Value | None]]) -> None:
        outline, edits, written = self.content.outline, list[Edit](), list[Setting[Any]]()
        for edit, value in given:
            if value is None:
                continue
            key = self._keys[edit.key]
            old = self.content.settings.get(key)
            name, scope = (old.name, old.scope) if old else self._split_new(key)
            self._check_text(key, value, old)
            source, new = outline.draft(name, scope, value)
            if new.key != key:  # a name with a reference is listed as it is written, with its quotes
                raise Uncertain(f"{key}: its name cannot be written in the same way again: edit the text instead")
            if old is not None:
                self._check_replaced(edit, old, new)
            self.warnings += warn_of_place(self.content, edit.key, new)
            edits += outline.take(source, [new])
            written.append(new)
        if written:
            self._apply(edits, written)

    def _check_text(self, key: str, value: Value, old: Setting[Any] | None) -> None:
        spelled = to_json(value)
        # The guard of whole contents compares places, and so misses the mask of an item that has moved in its list.
        if MASK in spelled and old is not None and self.content.describe(old).is_hidden:
            raise Uncertain(f"{key}: its new value has {MASK} in the place of a stored secret: put the real text there")
        if self.content.stored.is_template and OPENING in spelled:
            raise Uncertain(f"{key}: the content is a template, so {OPENING} would begin a reference: edit its text")
        try:
            spelled.encode()
        except UnicodeEncodeError:
            raise Uncertain(f"the value of {key} is not valid Unicode") from None

    def _check_replaced(self, edit: KeyEdit, old: Setting[Any], new: Setting[Any]) -> None:
        _check_free(old)
        if old.comments:
            remedy = "add and remove single items, or edit the text" if old.type == "list" else "edit the text instead"
            raise Uncertain(f"{old.key}: its value contains a comment, which would be lost: {remedy}")
        if self.content.has_reference(old):
            raise Uncertain(f"{old.key}: {HAS_REFERENCE}")
        is_level = old.type == "boolean" and bool(split_logger(old.name)[1])  # `OFF`
        if old.type not in (new.type, "null", "section") and not (is_level or self.content.has_opening(old)):
            self.warnings.append(warn_of_type(edit.key, old.type, new.type, edit.spelling, edit.value or ""))

    # --- items

    def edit_item(self, edit: ItemEdit) -> None:
        key = self._resolve(edit.key)
        old = self._list_items(key, edit)
        change = self._plan_addition(edit, old) if edit.action == "add" else self._plan_removal(edit, old)
        warnings_count = len(self.warnings)
        if old and not self.content.outline.has_json_lists:
            self._change_list(edit.key, old, change)
        elif change != ListChange():
            self._write([(KeyEdit(edit.key, ""), change.apply(old))])
        # An empty text of properties is an empty list, so its type does not change.
        self.warnings[warnings_count:] = [it for it in self.warnings[warnings_count:] if it.code != "type-changes"]
        result = self._find_value(key)
        assert result is not None, "an edit of items removes no key"
        self.made[key] = KeyEdit(key, to_json(result), "json")

    def _list_items(self, key: str, edit: ItemEdit) -> list[Value]:
        old = self._find_value(key)
        if isinstance(old, list):
            return old
        if self.content.outline.has_json_lists and isinstance(old, Single) and old.text.startswith("["):
            items = read_json(edit.key, old.text)
            assert isinstance(items, list), "it begins with a bracket"
            return items
        if old is None and edit.action == "remove":
            raise self.content.explain_missing(key)
        if old in (None, self.content.outline.empty_list) or (isinstance(old, Single) and old.type == "null"):
            return []
        raise Uncertain(f"{edit.key} is no list: set its whole value instead")

    def _plan_addition(self, edit: ItemEdit, old: list[Value]) -> ListChange:
        given = Given(self.content.outline, edit.key, edit.value or "", edit.spelling)
        value = read_json(edit.key, to_json(given.read_item(old)))  # as a request for later will write it again
        self.warnings += given.warnings
        if edit.index is None and find_meaning(value) in map(find_meaning, old):
            self.warnings.append(warn_of_key("item-exists", edit.key, f"{edit.key} has this item already"))
            return ListChange()
        if (edit.index or 0) > len(old):
            raise Uncertain(f"{edit.key}: the index of a new item is 0 to {len(old)}, not {edit.index}")
        return ListChange(added={len(old) if edit.index is None else edit.index: [value]})

    def _plan_removal(self, edit: ItemEdit, old: list[Value]) -> ListChange:
        if edit.index is not None:
            if edit.index >= len(old):
                raise Uncertain(f"{edit.key} has no item {edit.index}: it has {len(old)}, counted from 0")
            return ListChange(removed={edit.index})
        text = edit.value or ""
        wanted = find_meaning(Given(self.content.outline, edit.key, text, edit.spelling).read_item(old))
        written = text if edit.spelling in ("auto", "kept") else None  # in a list of mixed types, no guess is safe
        equal = {at for at, each in enumerate(old) if find_meaning(each) == wanted}
        literal = {at for at, each in enumerate(old) if isinstance(each, Single) and each.text == written}
        found = equal & literal or equal or literal
        if not found:
            raise Uncertain(f"{edit.key} has no such item")
        return ListChange(removed=found)

    def _change_list(self, given: str, old: list[Value], change: ListChange) -> None:
        """Edit only the items that differ, if the layout of the list allows that."""
        if change == ListChange():
            return
        key, new = self._keys[given], change.apply(old)
        setting, outline = self.content.settings[key], self.content.outline
        if "" in setting.values:  # Spring reads the single value, and ignores the items
            raise Uncertain(f"{key}: it has both items and a single value: edit the text instead")
        wanted = new or outline.empty_list
        if outline.open_list(setting) is None or (not new and wanted != []):
            if any(each.tag for each in setting.values.values()):
                raise Uncertain(f"{key}: one of its items has a tag, which would be lost")
            self._write([(KeyEdit(given, ""), wanted)])
            return
        _check_free(setting)
        self._check_text(key, change.list_new(), setting)
        self._check_references(setting, old, change)
        self.warnings += warn_of_place(self.content, given, setting)
        self._edit_items(key, change)
        result = self.content.settings[key]
        if find_meaning(self.content.read_value(result)) != find_meaning(wanted):
            raise Uncertain(f"{key} would get a wrong value, through an anchor or its layout: edit the text instead")
        # A removed item takes its comments with it. One that has only moved or changed must not lose them.
        if change.list_new() and outline.list_comments(setting) - self.content.outline.list_comments(result):
            raise Uncertain(f"{key}: a changed item has a comment, which would be lost: remove that item first")

    def _check_references(self, setting: Setting[Any], old: list[Value], change: ListChange) -> None:
        lost = to_json([old[index] for index in (*change.replaced, *change.removed)])
        if self.content.stored.is_template and change.list_new() and OPENING in lost:
            raise Uncertain(f"{setting.key}: {HAS_REFERENCE}")

    def _edit_items(self, key: str, change: ListChange) -> None:
        if change.replaced:
            items = self._open_list(key)
            self._apply_within(key, [items.replace(*each) for each in change.replaced.items()])
        if change.added:
            self._apply_within(key, self._open_list(key).insert(change.added))
        if change.removed:
            self._apply_within(key, self._open_list(key).remove(change.shift_removed()))

    def _open_list(self, key: str) -> ItemEditor:
        items = self.content.outline.open_list(self.content.settings[key])
        if items is None:
            raise Uncertain(f"{key}: its items have an unusual layout: edit the text instead")
        return items

    # --- steps

    def _apply(self, edits: Iterable[Edit], written: list[Setting[Any]], removed: Sequence[str] = ()) -> None:
        before = self._advance(edits)
        check_result(before.outline, self.content.outline, written, removed)

    def _apply_within(self, key: str, edits: Iterable[Edit]) -> None:
        """Apply edits that may give one key any value."""
        before = self._advance(edits)
        result = self.content.settings.get(key)
        check_result(before.outline, self.content.outline, [result] if result else [])

    def _advance(self, edits: Iterable[Edit]) -> KeyedContent:
        """Read the edited content, and return the one before it."""
        before = self.content
        text = before.outline.apply(edits)
        stored = before.stored._replace(content=BOM + text if before.stored.content.startswith(BOM) else text)
        try:
            self.content = KeyedContent(stored, before.format, before.known, stems=before.stems)
        except Uncertain:  # the advice of the parser would be about a text that the user never sees
            why = "it would be too long, or lack an anchor that is in use, or not fit its layout"
            raise Uncertain(
                f"the content cannot be read with this change, because {why}: edit the text instead"
            ) from None
        return before


def _check_free(old: Setting[Any]) -> None:
    _check_name(old.key)
    if old.obstacle:
        raise Uncertain(f"{old.key}: {old.obstacle}")


def _check_name(key: str) -> None:
    if is_condition(key.partition("@")[0]):
        raise Uncertain(f"{key} selects the profiles for all keys of its document: edit the text instead")
