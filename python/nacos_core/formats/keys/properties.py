"""The keys of a properties file."""

from collections.abc import Iterator, Sequence
from itertools import groupby, pairwise
from typing import Self

from nacos_core.formats.keys.names import list_sections, split_item
from nacos_core.formats.keys.outline import LINE_END, REPEATED, Edit, Outline, Part, Setting
from nacos_core.formats.properties import Entry, read_entries


class PropertiesOutline(Outline[Part]):
    """Lines of a list that follow each other are one part."""

    def _read(self) -> Iterator[Sequence[Part]]:
        for entries in read_entries(self.readable):
            groups = groupby(entries, lambda each: split_item(each.name).list_name)
            yield [self._join(list(lines)) for _, lines in groups]

    def _join(self, lines: list[Entry]) -> Part:
        items = [item for line in lines for item in line.expand()]
        values: dict[str, object] = {split_item(each.name).item: each.value for each in items}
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
                at = self._find_place(new, section_ends)
                yield Edit(at, at, f"\n{lines}")
            elif self._is_one_value(old) and source._is_one_value(new) and self._has_separator(old.parts[0]):
                yield Edit(old.parts[0].start, old.parts[0].end, source.spell(new))
            else:
                first, *others = old.parts
                yield Edit(first.key_start, first.end, lines)
                yield from (self.remove_lines(each.key_start, each.end) for each in others)

    def _find_section_ends(self) -> dict[tuple[str, str], int]:
        """Return the end of the last key, by scope and section. The section ``""`` has all keys."""
        ends: dict[tuple[str, str], int] = {}
        for each in self.settings.values():
            for section in (*list_sections(each.name), ""):
                ends[each.scope, section] = max(each.parts[-1].end, ends.get((each.scope, section), 0))
        return ends

    def _find_place(self, new: Setting[Part], section_ends: dict[tuple[str, str], int]) -> int:
        for section in (*list_sections(new.name), ""):
            if (new.scope, section) in section_ends:
                return section_ends[new.scope, section]
        return len(self.text.rstrip("\r\n"))

    def _is_one_value(self, setting: Setting[Part]) -> bool:
        first = setting.parts[0]
        return len(setting.parts) == 1 and not first.has_items and first.key_start < first.start

    def _has_separator(self, part: Part) -> bool:
        """Return False for a line that is only a name, to which a value would be glued."""
        return self.text[part.start - 1] in "=: \t"
