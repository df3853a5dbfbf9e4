"""The keys of a properties file."""

import re
from bisect import bisect_left
from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import cached_property
from itertools import groupby, pairwise
from typing import Self

from nacos_core.formats.keys.names import join, list_sections, split_item
from nacos_core.formats.keys.outline import (
    LINE_END,
    REPEATED,
    Edit,
    ItemEditor,
    Outline,
    Part,
    Setting,
    Single,
    Uncertain,
    Value,
)
from nacos_core.formats.keys.spelling import spell_property
from nacos_core.formats.properties import Entry, read_entries

_written_index = re.compile(r"\[([0-9]{1,9})]")


class PropertiesOutline(Outline[Part]):
    """Lines of a list that follow each other are one part."""

    has_types = False
    has_relaxed_names = True
    comment_signs = ("#", "!")
    empty_list = Single("text", "")  # Spring binds it to a list without items

    def _read(self) -> Iterator[Sequence[Part]]:
        self._entries: list[Entry] = []
        for entries in read_entries(self.readable):
            self._entries += entries
            groups = groupby(entries, lambda each: split_item(each.name).list_name)
            yield [self._join(list(lines)) for _, lines in groups]

    def _join(self, lines: list[Entry]) -> Part:
        items = [item for line in lines for item in line.expand()]
        values = {split_item(each.name).item: Single("text", each.value) for each in items}
        first = lines[0]
        start = first.value_start if len(lines) == 1 else first.start
        part = Part(first.name, values, first.start, start, lines[-1].end)
        part.places = {split_item(each.name).item: (each.value_start, each.end) for each in lines}
        part.obstacle = REPEATED if len(values) < len(items) else ""
        gaps = (self.text[one.end : other.start] for one, other in pairwise(lines))
        part.comments = [line.strip() for gap in gaps for line in LINE_END.split(gap) if line.strip()]
        return part

    def take(self, source: Self, chosen: Sequence[Setting[Part]]) -> Iterator[Edit]:
        """Replace a value in its place, and put a new key behind the last one of its section."""
        section_ends = self._find_section_ends()
        # A new key may go to the position at which a replaced value begins and ends, so values come first.
        for new in sorted(chosen, key=lambda each: each.key not in self.settings):
            lines = "\n".join(source.text[each.key_start : each.end] for each in new.parts)
            old = self.settings.get(new.key)
            if old is None:
                yield self._add(new, lines, section_ends)
            elif self._is_one_value(old) and source._is_one_value(new) and self._has_separator(old.parts[0]):
                yield Edit(old.parts[0].start, old.parts[0].end, source.spell(new))
            else:
                first, *others = old.parts
                yield Edit(first.key_start, first.end, lines)
                yield from (self.remove_lines(each.key_start, each.end) for each in others)

    def draft(self, name: str, scope: str, value: Value) -> tuple[Self, Setting[Part]]:
        """See ``Outline``."""
        return self._read_draft(self.spell_lines(name, value), scope)

    def open_list(self, setting: Setting[Part]) -> ItemEditor | None:
        """Return None unless each line has an index."""
        items: dict[int, list[Entry]] = {}
        for each in self._list_entries(setting):
            index = _written_index.search(self.text, each.start, each.name_end)
            if index is None or not split_item(each.name).item.startswith(index[0]):
                return None
            items.setdefault(int(index[1]), []).append(each)
        return _Lines(self, setting.name, [items[each] for each in sorted(items)])

    def spell_lines(self, name: str, value: Value) -> str:
        """Follow the separator of the last line, and escape other alphabets unless a line has them as they are."""
        last = self._all_entries[-1] if self._all_entries else None
        separator = self.text[last.name_end : last.value_start] if last and last.separator else "="
        separator = separator if separator in (" = ", ": ") else "="
        return "\n".join(
            spell_property(own, is_name=True, is_ascii=self.is_ascii)
            + separator
            + spell_property(text, is_name=False, is_ascii=self.is_ascii)
            for own, text in _flatten(name, value)
        )

    @cached_property
    def is_ascii(self) -> bool:
        """Whether no key or value has another alphabet as it is."""
        return all(self.text[each.start : each.end].isascii() for each in self._all_entries)

    @cached_property
    def _all_entries(self) -> list[Entry]:
        """Skipped lines count for the style."""
        whole = self._replace_references(self.text)
        return self._entries if whole == self.readable else [it for each in read_entries(whole) for it in each]

    def remove(self, setting: Setting[Part]) -> Iterator[Edit]:
        """Remove the lines of a setting. Comments between its items stay."""
        return (self.remove_lines(each.start, each.end) for each in self._list_entries(setting))

    def list_name_spans(self, setting: Setting[Part]) -> Iterator[tuple[int, int]]:
        """See ``Outline``."""
        return ((each.start, each.name_end) for each in self._list_entries(setting))

    def _list_entries(self, setting: Setting[Part]) -> Iterator[Entry]:
        for part in setting.parts:
            first = bisect_left(self._entries, part.key_start, key=lambda each: each.start)
            last = bisect_left(self._entries, part.end, key=lambda each: each.start)
            yield from self._entries[first:last]

    def _find_section_ends(self) -> dict[tuple[str, str], int]:
        """Return the end of the last key, by scope and section. The section ``""`` has all keys."""
        ends: dict[tuple[str, str], int] = {}
        for each in self.settings.values():
            for section in (*list_sections(each.name), ""):
                ends[each.scope, section] = max(each.parts[-1].end, ends.get((each.scope, section), 0))
        return ends

    def _add(self, new: Setting[Part], lines: str, section_ends: dict[tuple[str, str], int]) -> Edit:
        for section in (*list_sections(new.name), ""):
            if (new.scope, section) in section_ends:
                at = section_ends[new.scope, section]
                return Edit(at, at, f"\n{lines}")
        return self.append_lines(lines)

    def _is_one_value(self, setting: Setting[Part]) -> bool:
        first = setting.parts[0]
        return len(setting.parts) == 1 and not first.has_items and first.key_start < first.start

    def _has_separator(self, part: Part) -> bool:
        """Return False for a line that is only a name, to which a value would be glued."""
        return self.text[part.start - 1] in "=: \t"


class _Lines(ItemEditor):
    """Items in lines such as ``hosts[0]=a``. They are numbered again, because Spring refuses a gap."""

    def __init__(self, outline: PropertiesOutline, name: str, items: list[list[Entry]]) -> None:
        self._outline, self._name, self._items = outline, name, items

    def replace(self, index: int, value: Single) -> Edit:
        line = self._items[index][0]
        if value.type == "null" or not line.separator:
            return Edit(line.start, line.end, self._outline.spell_lines(line.name, value))
        spelled = spell_property(value.text, is_name=False, is_ascii=self._outline.is_ascii)
        return Edit(line.value_start, line.end, spelled)

    def insert(self, added: Mapping[int, Sequence[Value]]) -> Iterator[Edit]:
        number = 0
        for index in range(len(self._items) + 1):
            for value in added.get(index, ()):
                lines = self._outline.spell_lines(f"{self._name}[{number}]", value)
                at = self._items[index - 1][-1].end if index else self._items[0][0].start
                yield Edit(at, at, f"\n{lines}" if index else f"{lines}\n")
                number += 1
            if index < len(self._items):
                yield from self._renumber(index, number)
                number += 1

    def remove(self, indexes: Collection[int]) -> Iterator[Edit]:
        for index in indexes:
            yield from (self._outline.remove_lines(each.start, each.end) for each in self._items[index])
        for number, index in enumerate(each for each in range(len(self._items)) if each not in indexes):
            yield from self._renumber(index, number)

    def _renumber(self, index: int, number: int) -> Iterator[Edit]:
        for line in self._items[index]:
            found = _written_index.search(self._outline.text, line.start, line.name_end)
            assert found, "only such lists get this editor"
            yield Edit(*found.span(1), str(number))


def _flatten(name: str, value: Value) -> Iterator[tuple[str, str]]:
    """Yield the names and texts of the lines for a value."""
    if isinstance(value, Single) and value.type != "null":
        yield name, value.text
    elif isinstance(value, list) and value:
        for index, item in enumerate(value):
            yield from _flatten(f"{name}[{index}]", item)
    elif isinstance(value, dict) and value:
        for key, item in value.items():
            yield from _flatten(join(name, key), item)
    else:
        raise Uncertain(f"{name}: properties have no null and no empty list: give an empty text, or remove the key")
