"""Edits single items of a list of YAML or JSON, in the layout of that list."""

import re
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import Any

from nacos_core.formats.keys.outline import Edit, ItemEditor, Outline, Single, Uncertain, Value
from nacos_core.formats.keys.tree_edits import TreePart, find_indent, remove_in_brackets, rest_of_line

_until_dash = re.compile(r"(?>#[^\r\n]*+|[&!]\S*+|[^-#])*+-")
_until_colon = re.compile(r"[ \t]*+:(?>[ \t]++[&!]\S*+)*+")


class _TreeItems(ItemEditor):
    """A list with at least one item.

    Args:
        spell: returns a value in one line, with the given kind of quotes.
    """

    def __init__(self, outline: Outline[Any], part: TreePart, spell: Callable[[Value, str], str]) -> None:
        self._outline, self._part, self._spell = outline, part, spell
        self._items = part.node.children

    def replace(self, index: int, value: Single) -> Edit:
        item = self._items[index]
        return Edit(item.start, item.end, self._spell(value, item.style))

    def _spell_beside(self, index: int, value: Value) -> str:
        return self._spell(value, self._items[max(index - 1, 0)].style)


class BlockItems(_TreeItems):
    """Items behind dashes."""

    def insert(self, added: Mapping[int, Sequence[Value]]) -> Iterator[Edit]:
        """Write behind the line of the previous item, so that a comment above the next one stays with it."""
        indent = find_indent(self._outline, self._find_dash(0))
        for index, values in added.items():
            at = self._outline.find_line_end(self._find_gap(index))
            yield Edit(at, at, "".join(f"\n{indent}- {self._spell_item(index, each, indent)}" for each in values))

    def remove(self, indexes: Collection[int]) -> Iterator[Edit]:
        """See ``ItemEditor``."""
        if len(indexes) == len(self._items):  # without any item, the value would be null
            at = self._match(_until_colon, self._part.key.end)
            yield Edit(at, at, " []")
        for index in indexes:
            yield self._outline.remove_lines(self._find_dash(index), self._items[index].end)

    def _spell_item(self, index: int, value: Value, indent: str) -> str:
        if not isinstance(value, dict) or not value:
            return self._spell_beside(index, value)
        pairs = (f"{self._spell(Single('text', name), '')}: {self._spell(each, '')}" for name, each in value.items())
        return f"\n{indent}  ".join(pairs)

    def _find_gap(self, index: int) -> int:
        return self._items[index - 1].end if index else self._part.key.end

    def _find_dash(self, index: int) -> int:
        return self._match(_until_dash, self._find_gap(index)) - 1

    def _match(self, pattern: re.Pattern[str], at: int) -> int:
        found = pattern.match(self._outline.text, at)
        if found is None:
            raise Uncertain(f"{self._part.name}: its items have an unusual layout: edit the text instead")
        return found.end()


class FlowItems(_TreeItems):
    """Items in brackets."""

    def insert(self, added: Mapping[int, Sequence[Value]]) -> Iterator[Edit]:
        """Give an item its own line if the item before it ends a line."""
        text = self._outline.text
        for index, values in added.items():
            spelled = [self._spell_beside(index, each) for each in values]
            at = self._items[index - 1].end if index else text.index("[", self._part.start) + 1
            rest = rest_of_line.match(text, at)
            if rest is not None:
                indent = find_indent(self._outline, self._items[max(index - 1, 0)].start)
                lines = ",".join(f"\n{indent}{each}" for each in spelled)
                yield Edit(at, at, "," if index and not rest["comma"] else "")  # before a comment in that line
                yield Edit(rest.end(), rest.end(), lines + (rest["comma"] if index else ","))
            elif index:
                yield Edit(at, at, "".join(f", {each}" for each in spelled))
            else:
                yield Edit(self._items[0].start, self._items[0].start, "".join(f"{each}, " for each in spelled))

    def remove(self, indexes: Collection[int]) -> Iterator[Edit]:
        """See ``ItemEditor``."""
        return remove_in_brackets(self._outline, [(each.start, each.end) for each in self._items], indexes)
