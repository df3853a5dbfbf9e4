"""Two versions of a configuration, key by key."""

import re
from collections.abc import Collection, Sequence
from typing import Any, TypeAlias

from nacos_core.common.suggestions import guess_of
from nacos_core.formats.content_types import find_keyed_format, format_of
from nacos_core.formats.keys import outline
from nacos_core.formats.keys.checks import check_result
from nacos_core.formats.keys.content import HAS_REFERENCE, OPENING, KeyedContent, check_has_keys
from nacos_core.formats.keys.editing import edit_keys
from nacos_core.formats.keys.names import list_sections, split_item
from nacos_core.formats.keys.outline import Uncertain
from nacos_core.formats.keys.reading import BOM, StoredContent, choose_format, read_outline
from nacos_core.formats.keys.twins import Twins
from nacos_core.results.keys import KeyEdit
from nacos_core.results.promotion import KeyDifference, Presence

Outline: TypeAlias = outline.Outline[Any]
Setting: TypeAlias = outline.Setting[Any]

_dotted_index = re.compile(r"\.([1-9]\d{0,8})(?=\.|\Z)")


class Pair:
    """A source and a target. All methods raise ``Uncertain``.

    Args:
        known: texts that are secrets wherever they stand.
    """

    def __init__(self, data_id: str, source: StoredContent, target: StoredContent, known: Collection[str] = ()) -> None:
        self.format = choose_format(data_id, target.type)
        if (other := find_keyed_format(data_id, source.type) or format_of(data_id, source.type)) != self.format:
            raise Uncertain(f"the source is {other}, and the target is {self.format}")
        check_has_keys(data_id, source)
        check_has_keys(data_id, target)
        self._source = KeyedContent(source, self.format, known, "the source")
        self._target = KeyedContent(target, self.format, known, "the target")
        extra = (each for each in self._target.settings.values() if each.key not in self._source.settings)
        self._twins = Twins(self._target.outline, extra)

    def compare(self) -> list[KeyDifference]:
        """Return the keys that differ, in the order of the source."""
        keys = self._source.settings | self._target.settings
        return [self.describe(key) for key in keys if self._differs(key)]

    def choose(self, names: Sequence[str], *, only_missing: bool = False) -> list[str]:
        """Return the keys with these names or in these sections that differ; without names, all."""
        settings = self._source.settings
        wanted = self._find_keys(names) if names else set(settings)
        if only_missing:
            wanted -= self._target.settings.keys()
        return [key for key in settings if key in wanted and self._differs(key)]

    def describe(self, key: str) -> KeyDifference:
        """Return both values of a key, with their secrets masked."""
        new, old = self._source.settings.get(key), self._target.settings.get(key)
        state: Presence = "extra" if new is None else "missing" if old is None else "different"
        return KeyDifference(
            (self._source if new else self._target).hide_key(key),
            state,
            source=self._source.show(new) if new else None,
            target=self._target.show(old) if old else None,
            obstacle=self._find_obstacle(new, old) if new else "",
        )

    def copy(self, keys: Sequence[str]) -> StoredContent:
        """Return the target with the values that the source has for the keys of ``choose``."""
        chosen = [self._source.settings[key] for key in keys]
        for each in chosen:
            if obstacle := self._find_obstacle(each, self._target.settings.get(each.key)):
                raise Uncertain(f"{each.key}: {obstacle}")
        before, target = self._target.stored, self._target.outline
        text = target.apply(target.take(self._source.outline, chosen))
        is_template = before.is_template or any(map(self._source.has_reference, chosen))
        after = StoredContent(BOM + text if before.content.startswith(BOM) else text, before.type, is_template)

        result = read_outline(after, self.format, "the target with these keys")
        check_result(target, result, chosen)
        added = [each.key for each in chosen if each.key not in self._target.settings]
        self._check_numbered_keys(result, added)
        return after

    def align(self, names: Sequence[str]) -> tuple[list[str], StoredContent]:
        """Return the keys that change, and the result of ``copy``. New keys keep their comments, and extra ones go."""
        extra = [each for each in names if each in self._target.settings and each not in self._source.settings]
        others = [each for each in names if each not in extra]
        copied = self.choose(others) if others else []
        after = self.copy(copied)
        for key in copied:
            if key not in self._target.settings and not self._source.describe(self._source.settings[key]).is_hidden:
                after = self._add_comments(after, key)
        if extra:
            removals = [KeyEdit(each, None) for each in extra]
            after = edit_keys(KeyedContent(after, self.format, (), "the target"), removals).content.stored
        return [*copied, *extra], after

    def _add_comments(self, stored: StoredContent, key: str) -> StoredContent:
        """Return a content in which a key has its comments of the source, if its layout has room for them."""
        source, old = self._source.outline, self._source.settings[key]
        earliest = max(
            (it.end for each in source.settings.values() for it in each.parts if it.end <= old.parts[0].key_start),
            default=0,
        )
        if not (spans := source.list_comment_spans(old, earliest)):
            return stored
        target = read_outline(stored, self.format, "the target")
        start = target.settings[key].parts[0].key_start
        line_start, line_end = target.find_line_start(start), target.find_line_end(start)
        indent, line_break = target.text[line_start:start], "\r\n" if "\r\n" in target.text else "\n"
        if indent.strip():
            return stored
        above = "".join(indent + source.text[at:end] + line_break for at, end in spans if at < old.parts[0].key_start)
        behind = "".join(" " + source.text[at:end] for at, end in spans if at > old.parts[0].key_start)
        behind = "" if target.text[:line_end].endswith(behind.strip()) else behind
        text = target.apply([outline.Edit(line_start, line_start, above), outline.Edit(line_end, line_end, behind)])
        after = stored._replace(content=BOM + text if stored.content.startswith(BOM) else text)
        try:
            check_result(target, read_outline(after, self.format, "the target"), [])
        except Uncertain:
            return stored
        return after

    def _find_keys(self, names: Sequence[str]) -> set[str]:
        settings, sections = self._source.settings, dict[str, list[str]]()
        for each in settings.values():
            profiles = each.key.removeprefix(each.name)
            for section in list_sections(each.name):
                sections.setdefault(section + profiles, []).append(each.key)
        keys = set[str]()
        for name in names:
            list_name, item = split_item(name)
            if item and list_name in settings:
                raise Uncertain(f"{name} is a part of the list {list_name}, and a list is one key")
            if name not in settings and name not in sections:
                raise Uncertain(f"the source has no key {name}{guess_of(name[:200], list(settings)[:1000])}")
            keys.update([name] if name in settings else sections[name])
        return keys

    def _differs(self, key: str) -> bool:
        return self._source.differs(self._target, key)

    def _find_obstacle(self, new: Setting, old: Setting | None) -> str:
        if new.obstacle:
            return f"in the source, {new.obstacle}"
        if old and old.obstacle:
            return f"in the target, {old.obstacle}"
        if old and not old.comments <= new.comments:
            return "its value in the target contains a comment, which would be lost"
        if new.scope not in self._target.outline.scopes:
            return f"the target has no document for {new.scope or 'all profiles'}"
        if twin := self._twins.find(new.name, new.scope):
            return f"the target has {self._target.hide_key(twin.key)}, which may be the same setting"
        return self._find_obstacle_of_references(new, old)

    def _find_obstacle_of_references(self, new: Setting, old: Setting | None) -> str:
        """A reference must stay a reference, and a plain text a plain text."""
        source, target = self._source, self._target
        if source.has_reference(new):
            if not target.stored.is_template and OPENING in target.outline.text:
                return "the target would become a template, but has ${{ as plain text"
        elif target.stored.is_template and source.has_opening(new):
            return "its plain text would become a reference, because the target is a template"
        elif old and target.has_reference(old):
            return HAS_REFERENCE
        return ""

    def _check_numbered_keys(self, result: Outline, added: Sequence[str]) -> None:
        """Spring binds ``hosts.0`` and ``hosts.1`` to a list too, and refuses a gap. A map may have such keys."""
        in_source, in_result = _list_numbered(self._source.outline), _list_numbered(result)
        for key in added:
            setting = result.settings[key]
            for index in _dotted_index.finditer(setting.name):
                section = setting.name[: index.start()]
                first, previous = (f"{section}.0", setting.scope), (f"{section}.{int(index[1]) - 1}", setting.scope)
                if first in in_source and previous in in_source and previous not in in_result:
                    raise Uncertain(f"{key} would leave a gap in a list: copy {previous[0]} too")


def _list_numbered(content: Outline) -> set[tuple[str, str]]:
    """Return the keys and sections whose names end in a digit, each with its scope."""
    found = set[tuple[str, str]]()
    for each in content.settings.values():
        found.update((name, each.scope) for name in (each.name, *list_sections(each.name)) if name[-1:].isdigit())
    return found
