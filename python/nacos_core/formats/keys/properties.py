"""The keys of a properties file."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby
from typing import Final

from nacos_core.formats.keys.outline import LINE_END, Edit, Outline, Setting, Uncertain, list_sections
from nacos_core.formats.properties import Entry, read_entries

_CONTINUATION: Final = r"\\(?:\r\n|\r|\n)[ \t\f]*+"
_BLANKS: Final = rf"(?:[ \t\f]|{_CONTINUATION})*+"
_LINE: Final = re.compile(
    rf"[#!][^\r\n]*+|(?=\S)(?:{_CONTINUATION}|\\.|[^\\=: \t\f\r\n])*+{_BLANKS}[=:]?[ \t\f]*+"
    rf"(?P<value>(?:{_CONTINUATION}|\\.?|[^\\\r\n]++)*+)"
)
_ITEM: Final = re.compile(r"\[\d*].*")


@dataclass(kw_only=True)
class _Property(Setting):
    line_start: int


class PropertiesOutline(Outline):
    """The lines of a list are one setting, whose value includes their names."""

    def _read(self) -> Iterator[Sequence[Setting]]:
        lines = [each for each in _LINE.finditer(self.readable) if each["value"] is not None and each[0][0] not in "=:"]
        documents = read_entries(LINE_END.split(self.readable))
        if len(lines) != sum(map(len, documents)):
            raise Uncertain("one of its lines is no property")
        places = iter(lines)
        for entries in documents:
            groups = groupby(zip(entries, places, strict=False), lambda pair: _ITEM.sub("", pair[0].name))
            yield [self._join(name, list(own)) for name, own in groups]

    def _join(self, name: str, lines: list[tuple[Entry, re.Match[str]]]) -> _Property:
        values = {entry.name: entry.value for entry, _ in lines}
        first, end = lines[0][1], lines[-1][1].end()
        start = first.start("value") if len(lines) == 1 and name in values else first.start()
        comments = [each[0] for each in _LINE.finditer(self.text, first.start(), end) if each["value"] is None]
        obstacle = "it is set more than once" if len(values) < len(lines) else ""
        return _Property(name, values, start, end, obstacle, comments=comments, line_start=first.start())

    def take(self, source: Outline, chosen: Sequence[Setting]) -> Iterator[Edit]:
        """Put a new key behind the last one of its section."""
        last = {(it.scope, name): it.end for it in self.settings.values() for name in (*list_sections(it.name), "")}
        for new in sorted(chosen, key=lambda each: each.key not in self.settings):
            assert isinstance(new, _Property), "both sides have one format"
            old, line = self.settings.get(new.key), source.text[new.line_start : new.end]
            if not isinstance(old, _Property):
                ends = (last.get((new.scope, name)) for name in (*list_sections(new.name), ""))
                at = next(filter(None, ends), len(self.text.rstrip("\r\n")))
                yield Edit(at, at, f"\n{line}")
            elif old.line_start < old.start and new.line_start < new.start and self.text[old.start - 1] in "=: \t":
                yield Edit(old.start, old.end, source.text[new.start : new.end])
            else:
                yield Edit(old.line_start, old.end, line)
