"""The keys of YAML and JSON."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Final, NamedTuple, Self

from nacos_core.formats.bracket_reader import read_json
from nacos_core.formats.keys import names
from nacos_core.formats.keys.outline import Edit, Outline, Setting, Single, Uncertain, Value
from nacos_core.formats.keys.spelling import quote, spell_json, spell_yaml
from nacos_core.formats.keys.tree_edits import Step, TreeEditor, TreePart, remove_parts
from nacos_core.formats.tree import Node, Tolerance
from nacos_core.formats.yaml_types import type_of
from nacos_core.results.keys import KeyType

EXPANDED_CHARACTERS_MAX: Final = 8 * 1024 * 1024
"""Aliases repeat values, and nesting repeats names."""
_NODE_CHARACTERS: Final = 40
"""Stands for the memory of a value, even of an empty one."""
_TYPES: Final[dict[str, KeyType]] = {
    "str": "text",
    "int": "number",
    "float": "number",
    "bool": "boolean",
    "null": "null",
}
_JSON_TYPES: Final[dict[str, KeyType]] = {"true": "boolean", "false": "boolean", "null": "null"}
_EMPTY: Final = {"list": Single("list", "[]"), "mapping": Single("section", "{}")}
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
    path: tuple[Step, ...] = ()
    is_shared: bool = False
    """It is written elsewhere, so an edit would change other keys too."""


class YamlOutline(Outline[TreePart]):
    """Keys are the dotted names of the nested mappings."""

    def take(self, source: Self, chosen: Sequence[Setting[TreePart]]) -> Iterator[Edit]:
        """Replace values in their places, and add the other keys to their sections."""
        if chosen and not self._roots:  # only ``draft`` gets here, because a copy needs a document for its profiles
            return iter([self.append_lines(source.text)])
        return TreeEditor(self, self._roots, source).take(chosen)

    def draft(self, name: str, scope: str, value: Value) -> tuple[Self, Setting[TreePart]]:
        """Keep the quotes of the old value. Nest a new key like the keys beside it."""
        old = self.settings.get(f"{name}@{scope}" if scope else name)
        if old is not None and any(each.node.has_anchor for each in old.parts):
            raise Uncertain(f"{old.key}: its value has an anchor, through which other keys may share it")
        path = [name] if old is not None else self._choose_path(name, scope)
        return self._read_draft(self._spell_draft(path, value, old.parts[0].node.style if old else ""), scope)

    def remove(self, setting: Setting[TreePart]) -> Iterator[Edit]:
        """See ``Outline``."""
        return remove_parts(self, setting.parts)

    def list_name_spans(self, setting: Setting[TreePart]) -> Iterator[tuple[int, int]]:
        """See ``Outline``. A key that is an alias is spelled at its anchor."""
        for part in setting.parts:
            yield from ((step.key.original.start, step.key.original.end) for step in part.path)

    def strip_quotes(self, written: str) -> str:
        """See ``Outline``."""
        is_quoted = len(written) > 1 and written[0] == written[-1] and written[0] in "\"'"
        return written[1:-1] if is_quoted else written

    def _choose_path(self, name: str, scope: str) -> list[str]:
        """Return the keys that lead to a new name: those of the deepest section that it has, and then new ones."""
        best, rest, section = list[str](), name, None
        for root in (each for each, own in zip(self._roots, self.scopes, strict=True) if own == scope):
            for path, left, found in _follow(root, name):
                if section is None or len(left) < len(rest):
                    best, rest, section = path, left, found
        if any(each.startswith(f"{name}.") for each in (it.name for it in self.settings.values() if it.scope == scope)):
            raise Uncertain(f"{name} is a section: set the keys in it")
        has_dotted_keys = section is not None and any("." in key.text for key, _ in section.pairs)
        return [*best, rest] if has_dotted_keys else [*best, *names.split_outside_brackets(rest)]

    def _spell_draft(self, path: list[str], value: Value, style: str) -> str:
        lines = [f"{'  ' * depth}{spell_yaml(Single('text', key))}:" for depth, key in enumerate(path)]
        return "\n".join(lines) + f" {spell_yaml(value, style)}"

    def _parse(self) -> list[Node]:
        from nacos_core.formats.yaml_reader import read_yaml  # PyYAML takes long to import

        return read_yaml(self.readable, Tolerance.SOURCE_FILES)

    def _identify(self, scalar: Node) -> Single:
        type = type_of(scalar)
        return Single(_TYPES[type], scalar.text) if type in _TYPES else Single("text", scalar.text, tag=type)

    def _read(self) -> Iterator[Sequence[TreePart]]:
        self._roots = [each for each in self._parse() if type_of(each) != "null"]
        self._expanded_count = 0
        for root in self._roots:
            if root.kind != "mapping":
                raise Uncertain("it is a list or a single value, which has no keys")
            yield list(self._list_parts(root, _Section()))

    def _list_parts(self, mapping: Node, section: _Section) -> Iterator[TreePart]:
        for key, value, is_merged in self._list_pairs(mapping):
            name, path = names.join(section.name, self._name(key)), (*section.path, Step(mapping, key, value))
            is_shared = section.is_shared or is_merged or value.is_alias or key.is_alias
            item = names.split_item(name).item
            if not item and self._has_settings(value):
                yield from self._list_parts(value, _Section(name, path, is_shared))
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
            )

    def _has_settings(self, node: Node) -> bool:
        """Return False for a value, and for a mapping that spells a list with keys such as ``"[0]"``."""
        return not all(names.is_item(key.text) for key, _ in node.pairs)

    def _list_values(self, node: Node, name: str) -> Iterator[tuple[str, Single]]:
        """Yield the single values with the names that Spring gives them, so that all spellings of a list agree."""
        self._count(_NODE_CHARACTERS + len(name) + len(node.text))
        if node.kind == "scalar":
            yield name, self._identify(node)
        elif not node.children:
            yield name, _EMPTY[node.kind]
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

    def _identify(self, scalar: Node) -> Single:
        return Single("text" if scalar.style else _JSON_TYPES.get(scalar.text, "number"), scalar.text)

    def _spell_draft(self, path: list[str], value: Value, style: str) -> str:
        return "".join(f"{{{quote(key)}: " for key in path) + spell_json(value) + "}" * len(path)


def _follow(section: Node, name: str) -> Iterator[tuple[list[str], str, Node]]:
    """Yield the keys of each section whose name begins this one, with the rest of the name and that section."""
    yield [], name, section
    for key, value in section.pairs:
        is_inside = name.startswith((f"{key.text}.", f"{key.text}[")) and not value.is_alias
        if is_inside and (value.kind == "mapping" or value.is_omitted):
            for path, rest, found in _follow(value, name.removeprefix(key.text).removeprefix(".")):
                yield [key.text, *path], rest, found


def _list_scalars(node: Node) -> Iterator[Node]:
    if node.kind == "scalar" or node.is_alias:
        yield node
    else:
        for each in node.children:
            yield from _list_scalars(each)
