"""Edits TOML in its own layout: writes settings of another content into it, and edits lists of tables."""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from nacos_core.formats.keys.outline import Edit, ItemEditor, Outline, Setting, Single, Uncertain, Value
from nacos_core.formats.keys.toml_spelling import Way, describe_way, spell_names, spell_tables
from nacos_core.formats.keys.tree_edits import TreePart, find_indent
from nacos_core.formats.tree import Node


@dataclass(kw_only=True, eq=False)
class TomlPart(TreePart):
    """A key with its value, or a table that is empty or lies within a list."""

    names: tuple[str, ...]
    """Those of its setting."""
    way: Way
    """From there to a table within a list."""
    is_table: bool
    """It begins with a header."""


class Table(NamedTuple):
    """A place for keys: the top of the content, the lines below a header, or a pair of braces."""

    way: Way
    header: Node | None
    pairs: list[tuple[Node, Node]]
    inline: Node | None = None

    @property
    def end(self) -> int | None:
        """The end of its last value, or of its header."""
        return self.pairs[-1][1].end if self.pairs else None if self.header is None else self.header.end


def list_names(key: Node) -> tuple[str, ...]:
    """Return the names of a key or a header."""
    return tuple(each.text for each in key.children or [key])


class TomlEditor:
    """A new key goes to the end of its table. A new table follows the last one with the same first name."""

    def __init__(self, target: Outline[TomlPart], tables: list[Table], source: Outline[TomlPart]) -> None:
        self._target, self._tables, self._source = target, tables, source
        self._by_way = {each.way: each for each in tables}
        self._values = {each.parts[0].names for each in target.settings.values() if not each.is_vacant}
        self._sections = {names[:count] for names in self._values for count in range(len(names))}

    def take(self, chosen: Sequence[Setting[TomlPart]]) -> Iterator[Edit]:
        """Yield the edits that give the target these settings of the source."""
        added: list[Setting[TomlPart]] = []
        for new in chosen:
            old = self._target.settings.get(new.key)
            if old is None:
                self._check_new(new)
                added.append(new)
            elif old.parts[0].is_table != new.parts[0].is_table:
                yield from (self._target.remove_lines(each.key_start, each.end) for each in old.parts)
                added.append(new)
            else:
                yield from self._replace(old, new)
        yield from self._add(added)

    def _check_new(self, new: Setting[TomlPart]) -> None:
        names = new.parts[0].names
        if names in self._sections:
            raise Uncertain(f"{new.key} is a section: set the keys in it")
        for section in (names[:count] for count in range(len(names))):
            if section in self._values:
                raise Uncertain(f"{new.key}: {describe_way(section)} is a value, and no section")

    def _replace(self, old: Setting[TomlPart], new: Setting[TomlPart]) -> Iterator[Edit]:
        first, *others = old.parts
        yield Edit(first.key_start if first.is_table else first.start, first.end, self._copy(new))
        yield from (self._target.remove_lines(each.key_start, each.end) for each in others)

    def _copy(self, new: Setting[TomlPart]) -> str:
        """Return the value of a setting, or its tables with their headers."""
        return "\n\n".join(self._source.text[it.key_start if it.is_table else it.start : it.end] for it in new.parts)

    def _add(self, added: list[Setting[TomlPart]]) -> Iterator[Edit]:
        """Keys come before new tables, which may begin at the same position."""
        lines: dict[Way, list[str]] = {}
        for new in (each for each in added if not each.parts[0].is_table):
            names = new.parts[0].names
            count = self._count_table_names(names)
            lines.setdefault(names[:count], []).append(f"{spell_names(names[count:])} = {self._copy(new)}")
        for way in sorted(lines.keys() & self._by_way.keys(), key=len, reverse=True):
            yield self._add_keys(self._by_way[way], lines[way])
        for way in (each for each in lines if each not in self._by_way):
            yield self._add_table(way, "\n".join([f"[{spell_names(list(map(str, way)))}]", *lines[way]]))
        for new in (each for each in added if each.parts[0].is_table):
            yield self._add_table(new.parts[0].names, self._copy(new))

    def _count_table_names(self, names: tuple[str, ...]) -> int:
        """Return how many names belong to the table of a new key. TOML allows no header for a table of dotted keys."""
        count = max(count for count in range(len(names)) if names[:count] in self._by_way)
        table = self._by_way[names[:count]]
        is_dotted = any(list_names(key)[0] == names[count] for key, _ in table.pairs)
        return count if table.inline or is_dotted else len(names) - 1

    def _add_keys(self, table: Table, lines: list[str]) -> Edit:
        if table.inline is not None:
            if table.end is None:
                return Edit(table.inline.start, table.inline.end, f"{{ {', '.join(lines)} }}")
            return Edit(table.end, table.end, "".join(f", {each}" for each in lines))
        if table.end is None:
            return self._add_at_top("\n".join(lines))
        indent = find_indent(self._target, table.pairs[-1][0].start if table.pairs else table.end)
        at = self._target.find_line_end(table.end)
        return Edit(at, at, "".join(f"\n{indent}{each}" for each in lines))

    def _add_at_top(self, lines: str) -> Edit:
        first = next((each.header for each in self._tables if each.header), None)
        if first is None:
            return self._target.append_lines(lines)
        at = _find_start_with_comments(self._target, first.start)
        return Edit(at, at, f"{lines}\n\n")

    def _add_table(self, way: Way, lines: str) -> Edit:
        ends = [each.end for each in self._tables if each.header and each.way[0] == way[0] and each.end]
        if not ends:
            return self._target.append_lines(f"\n{lines}" if self._target.text.strip() else lines)
        at = self._target.find_line_end(ends[-1])
        return Edit(at, at, f"\n\n{lines}")


class TableItems(ItemEditor):
    """Items under headers such as ``[[servers]]``.

    Args:
        empty: returns the edits that leave an empty list, for which TOML has no header.
    """

    def __init__(
        self, outline: Outline[TomlPart], setting: Setting[TomlPart], empty: Callable[[], Iterable[Edit]]
    ) -> None:
        self._outline, self._setting, self._empty = outline, setting, empty
        self._items: dict[str | int, list[TomlPart]] = {}
        for part in setting.parts:
            self._items.setdefault(part.way[0], []).append(part)

    def replace(self, index: int, value: Single) -> Edit:
        """Refuse, because none of these items is a single value."""
        raise self._refuse()

    def insert(self, added: Mapping[int, Sequence[Value]]) -> Iterator[Edit]:
        """See ``ItemEditor``."""
        for index, values in added.items():
            tables = spell_tables(self._setting.parts[0].names, values)
            if tables is None:
                raise self._refuse()
            if index:
                at = self._outline.find_line_end(self._items[index - 1][-1].end)
            else:
                at = _find_start_with_comments(self._outline, self._items[0][0].key_start)
            yield Edit(at, at, f"\n\n{tables}" if index else f"{tables}\n\n")

    def remove(self, indexes: Collection[int]) -> Iterable[Edit]:
        """See ``ItemEditor``."""
        if len(indexes) == len(self._items):
            return self._empty()
        return (self._outline.remove_lines(it.key_start, it.end) for index in indexes for it in self._items[index])

    def _refuse(self) -> Uncertain:
        return Uncertain(f"the items of {self._setting.key} are tables: give each as an object of JSON")


def _find_start_with_comments(outline: Outline[TomlPart], at: int) -> int:
    """Return the start of the line of a header, or of the comments directly above it."""
    start = outline.find_line_start(at)
    while start:
        above = outline.text.rfind("\n", 0, start - 1) + 1
        if not outline.text[above:start].lstrip(" \t").startswith("#"):
            break
        start = above
    return start
