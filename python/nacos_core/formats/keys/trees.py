"""The keys of YAML and JSON."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Final, NamedTuple, Self

from nacos_core.formats.bracket_reader import read_json
from nacos_core.formats.keys import names
from nacos_core.formats.keys.outline import Edit, Outline, Setting, Uncertain
from nacos_core.formats.keys.tree_edits import TreeEditor, TreePart
from nacos_core.formats.tree import Node, Tolerance
from nacos_core.formats.yaml_types import type_of

EXPANDED_CHARACTERS_MAX: Final = 8 * 1024 * 1024
"""Aliases repeat values, and nesting repeats names."""
_NODE_CHARACTERS: Final = 40
"""Stands for the memory of a value, even of an empty one."""
_comment = re.compile(r"(?:#|//|/\*)[^\r\n]*+")


class _Pair(NamedTuple):
    """A key of a mapping with its value."""

    key: Node
    value: Node
    is_merged: bool = False
    """``<<`` has brought it."""


@dataclass(frozen=True)
class _Section:
    """The way to a mapping."""

    name: str = ""
    path: tuple[Node, ...] = ()
    is_shared: bool = False
    """It is written elsewhere, so an edit would change other keys too."""
    outermost_key: Node | None = None
    """See ``TreePart``."""


class YamlOutline(Outline[TreePart]):
    """Keys are the dotted names of the nested mappings."""

    def take(self, source: Self, chosen: Sequence[Setting[TreePart]]) -> Iterator[Edit]:
        """Replace values in their places, and add the other keys to their sections."""
        return TreeEditor(self, self._roots, source).take(chosen)

    def _parse(self) -> list[Node]:
        from nacos_core.formats.yaml_reader import read_yaml  # PyYAML takes long to import

        return read_yaml(self.readable, Tolerance.SOURCE_FILES)

    def _identify(self, scalar: Node) -> object:
        """Return an object that is equal for equal values in any quotes."""
        return type_of(scalar), scalar.text

    def _read(self) -> Iterator[Sequence[TreePart]]:
        self._roots = [each for each in self._parse() if type_of(each) != "null"]
        self._expanded_count = 0
        for root in self._roots:
            if root.kind != "mapping":
                raise Uncertain("it is a list or a single value, which has no keys")
            yield list(self._list_parts(root, _Section()))

    def _list_parts(self, mapping: Node, section: _Section) -> Iterator[TreePart]:
        for key, value, is_merged in self._list_pairs(mapping):
            name, path = names.join(section.name, self._name(key)), (*section.path, key)
            is_shared = section.is_shared or is_merged or value.is_alias or key.is_alias
            outermost_key = (section.outermost_key or key) if len(mapping.children) == 2 else key
            item = names.split_item(name).item
            if not item and self._has_settings(value):
                yield from self._list_parts(value, _Section(name, path, is_shared, outermost_key))
                continue
            self._count(len(name))
            yield TreePart(
                name,
                dict(self._list_values(value, item)),
                key.start,
                value.start,
                value.end,
                obstacle="it comes from an alias" if is_shared else "",
                is_vacant=not value.children and (value.kind == "mapping" or value.is_omitted),
                comments=() if is_shared else self._list_comments(key, value),
                path=path,
                section_name=section.name,
                section=mapping,
                outermost_key=outermost_key,
            )

    def _has_settings(self, node: Node) -> bool:
        """Return False for a value, and for a mapping that spells a list with keys such as ``"[0]"``."""
        return not all(names.is_item(key.text) for key, _ in node.pairs)

    def _list_values(self, node: Node, name: str) -> Iterator[tuple[str, object]]:
        """Yield the single values with the names that Spring gives them, so that all spellings of a list agree."""
        self._count(_NODE_CHARACTERS + len(name) + len(node.text))
        if node.kind == "scalar":
            yield name, self._identify(node)
        elif not node.children:
            yield name, node.kind
        elif node.kind == "list":
            for index, item in enumerate(node.children):
                yield from self._list_values(item, f"{name}[{index}]")
        else:
            for key, value, _ in self._list_pairs(node):
                yield from self._list_values(value, names.join(name, key.text))

    def _list_pairs(self, mapping: Node) -> list[_Pair]:
        """Return the own pairs of a mapping, and then those that ``<<`` adds."""
        self._count(_NODE_CHARACTERS * len(mapping.children) // 2)
        pairs: dict[str, _Pair] = {}
        merged: list[Node] = []
        for key, value in mapping.pairs:
            if key.kind != "scalar":
                raise Uncertain("one of its keys is no text")
            if type_of(key) == "merge":
                merged += value.children if value.kind == "list" else [value]
            elif key.text in pairs:
                raise Uncertain("one of its sections has a key twice")
            else:
                pairs[key.text] = _Pair(key, value)
        for each in merged:
            for key, value, _ in self._list_pairs(each):
                pairs.setdefault(key.text, _Pair(key, value, is_merged=True))
        return list(pairs.values())

    def _count(self, characters_count: int) -> None:
        self._expanded_count += characters_count
        if self._expanded_count > EXPANDED_CHARACTERS_MAX:
            raise Uncertain("it is too large once its aliases are expanded and its keys have their whole names")

    def _name(self, key: Node) -> str:
        written = self.text[key.start : key.end]
        has_reference = written != self.readable[key.start : key.end]
        return written if has_reference else key.text

    def _list_comments(self, key: Node, value: Node) -> list[str]:
        """Return the comments between a key and the end of its value, and those on the first lines of its blocks."""
        scalars = [key, *_list_scalars(value)]
        gaps = [(one.end, other.start) for one, other in pairwise(scalars)]
        gaps.append((scalars[-1].end, value.end))
        gaps += [(each.start, self.find_line_end(each.start)) for each in scalars if each.style in ("|", ">")]
        return [comment for start, end in gaps for comment in _comment.findall(self.text, start, end)]


class JsonOutline(YamlOutline):
    """JSON is edited like YAML in brackets."""

    def _parse(self) -> list[Node]:
        return [read_json(self.readable, Tolerance.SOURCE_FILES)]

    def _identify(self, scalar: Node) -> object:
        return bool(scalar.style), scalar.text


def _list_scalars(node: Node) -> Iterator[Node]:
    if node.kind == "scalar" or node.is_alias:
        yield node
    else:
        for each in node.children:
            yield from _list_scalars(each)
