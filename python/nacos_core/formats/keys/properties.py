"""The keys of a properties file."""

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from itertools import groupby, pairwise
from typing import Self

from nacos_core.formats.keys.names import join, list_sections, split_item
from nacos_core.formats.keys.outline import LINE_END, REPEATED, Edit, Outline, Part, Setting, Single, Uncertain, Value
from nacos_core.formats.keys.spelling import spell_property
from nacos_core.formats.properties import Entry, read_entries


class PropertiesOutline(Outline[Part]):
    """Lines of a list that follow each other are one part."""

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
        """Follow the separator of the last line, and escape other alphabets unless a line has them as they are."""
        last = self._entries[-1] if self._entries else None
        separator = self.text[last.name_end : last.value_start] if last and last.separator else "="
        separator = separator if separator in (" = ", ": ") else "="
        is_ascii = all(self.text[each.start : each.end].isascii() for each in self._entries)
        lines = [
            spell_property(own, is_name=True, is_ascii=is_ascii)
            + separator
            + spell_property(text, is_name=False, is_ascii=is_ascii)
            for own, text in _flatten(name, value)
        ]
        return self._read_draft("\n".join(lines), scope)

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
