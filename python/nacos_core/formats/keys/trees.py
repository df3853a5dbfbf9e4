"""The keys of YAML and JSON."""

import re
from calendar import monthrange
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Final, NamedTuple, Self

from nacos_core.formats.bracket_reader import read_json
from nacos_core.formats.keys import names
from nacos_core.formats.keys.outline import (
    LINE_END,
    Edit,
    ItemEditor,
    Outline,
    Reveal,
    Setting,
    Single,
    Span,
    Uncertain,
    Value,
)
from nacos_core.formats.keys.spelling import quote, spell_json, spell_yaml
from nacos_core.formats.keys.tree_edits import Step, TreeEditor, TreePart, remove_parts
from nacos_core.formats.keys.tree_items import BlockItems, FlowItems
from nacos_core.formats.keys.typed import FALSE_WORDS, TRUE_WORDS
from nacos_core.formats.tree import Node, Spend, Tolerance, spend_nothing
from nacos_core.formats.yaml_types import is_merge, type_of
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
_anchor = re.compile(r"\A&\S++\s++")
_until_comment = re.compile(r"""[ \t]*+:(?>[ \t]*+(?>[&!|>]\S*+|[\[{]))*+""")
"""The rest of the line of a key whose value goes on in further lines."""
_RADIXES: Final = (re.compile(r"0x[0-9a-fA-F]{1,64}"), re.compile(r"0b[01]{1,64}"), re.compile(r"0[0-7]{3,4}"))
"""The last are file modes. Other numbers with a leading zero are rarely meant as octal."""
_is_date = re.compile(
    r"((?!0000)[0-9]{4})-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])"
    r"(?:[T ](?:[01][0-9]|2[0-3])(?::[0-5][0-9]){2}(?:\.[0-9]++)?(?:Z|[-+][01][0-9]:[0-5][0-9])?)?"
).fullmatch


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

    has_relaxed_names = True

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
        spelled = self._respell(old.parts[0].node, value) if old else self._spell_value(value, "")
        return self._read_draft(self._spell_draft(path, spelled), scope)

    def remove(self, setting: Setting[TreePart]) -> Iterator[Edit]:
        """See ``Outline``."""
        return remove_parts(self, setting.parts)

    def list_name_spans(self, setting: Setting[TreePart]) -> Iterator[tuple[int, int]]:
        """See ``Outline``. A key that is an alias is spelled at its anchor."""
        for part in setting.parts:
            yield from ((step.key.original.start, step.key.original.end) for step in part.path)

    def strip_quotes(self, written: str) -> str:
        """See ``Outline``."""
        written = _anchor.sub("", written)
        is_quoted = len(written) > 1 and written[0] == written[-1] and written[0] in "\"'"
        return written[1:-1] if is_quoted else written

    def spell_boolean(self, is_on: bool, given: str, old: str) -> str:
        """Write ``no`` or ``off`` only in the place of such a word, because YAML 1.2 reads them as texts."""
        words = TRUE_WORDS if is_on else FALSE_WORDS
        allowed = words[:1] if old.lower() in ("true", "false") else words
        is_valid = given.lower() in allowed and given in (given.lower(), given.title(), given.upper())
        return given if is_valid else words[0]

    def has_same_radix(self, given: str, old: str) -> bool:
        """See ``Outline``."""
        return any(each.fullmatch(given) and each.fullmatch(old) for each in _RADIXES)

    def open_list(self, setting: Setting[TreePart]) -> ItemEditor | None:
        """Return None for a list that is spelled with keys such as ``hosts[0]``."""
        part = setting.parts[0]
        if len(setting.parts) > 1 or part.has_items or not part.node.items:
            return None
        return (FlowItems if part.node.is_flow else BlockItems)(self, part, self._spell_value)

    def read_value(self, setting: Setting[TreePart], reveal: Reveal) -> Value:
        """Follow the nesting of the content, in which a key of an item may have dots."""
        part = setting.parts[0]
        if len(setting.parts) > 1 or part.has_items or part.node.pairs:
            return super().read_value(setting, reveal)
        return self._read_node(part.node, reveal)

    def _read_node(self, node: Node, reveal: Reveal) -> Value:
        if node.kind == "scalar":
            return self._read_scalar(node, self._identify(node), reveal)
        if node.kind == "list":
            return [self._read_node(each, reveal) for each in node.children]
        return {
            self._read_scalar(key, Single("text", key.text), reveal).text: self._read_node(value, reveal)
            for key, value, _ in self._merge_pairs(node)
        }

    def _read_scalar(self, node: Node, single: Single, reveal: Reveal) -> Single:
        return reveal(single, (node.original.start, node.original.end))  # an alias is masked at its anchor

    def _find_head_end(self, part: TreePart) -> int:
        is_one_line = not LINE_END.search(self.text, part.key_start, part.end)
        head = None if is_one_line else _until_comment.match(self.text, part.key.end)
        return head.end() if head else part.end

    def _choose_path(self, name: str, scope: str) -> list[str]:
        """Return the keys that lead to a new name: those of the deepest section that it has, and then new ones."""
        roots = (each for each, own in zip(self._roots, self.scopes, strict=True) if own == scope)
        ways = sorted((way for root in roots for way in _follow(root, name)), key=lambda way: len(way[1]))
        if logger := names.split_logger(name)[1]:
            return _choose_logger_path(name, logger, ways)
        if any(each.startswith(f"{name}.") for each in (it.name for it in self.settings.values() if it.scope == scope)):
            raise Uncertain(f"{name} is a section: set the keys in it")
        best, rest, section = ways[0] if ways else ([], name, None)
        has_dotted_keys = section is not None and any("." in key.text for key, _ in section.pairs)
        return [*best, rest] if has_dotted_keys else [*best, *names.split_outside_brackets(rest)]

    def _respell(self, old: Node, value: Value) -> str:
        """Return a value for the place of another. PyYAML reads a date only without quotes."""
        if isinstance(value, Single) and not old.style and _is_date(old.text) and _is_valid_date(value.text):
            return value.text
        return self._spell_value(value, old.style)

    def _spell_value(self, value: Value, style: str) -> str:
        return spell_yaml(value, style)

    def _spell_draft(self, path: list[str], spelled: str) -> str:
        lines = [f"{'  ' * depth}{spell_yaml(Single('text', key))}:" for depth, key in enumerate(path)]
        return "\n".join(lines) + f" {spelled}"

    def _parse(self) -> list[Node]:
        from nacos_core.formats.yaml_reader import read_yaml  # PyYAML takes long to import

        return read_yaml(self.readable, Tolerance.SOURCE_FILES)

    def _identify(self, scalar: Node) -> Single:
        type = type_of(scalar)
        return Single(_TYPES[type], scalar.text) if type in _TYPES else Single("text", scalar.text, tag=type)

    def _read(self) -> Iterator[Sequence[TreePart]]:
        self._roots = [each for each in self._parse() if type_of(each) != "null"]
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
                places=dict(self._list_places(value, item)) if item or value.children else {},
                comments=() if is_shared else self._list_comments(key, value),
                path=path,
                section_name=section.name,
            )

    def _has_settings(self, node: Node) -> bool:
        """Return False for a value, and for a mapping that spells a list with keys such as ``"[0]"``."""
        return node.kind == "mapping" and not all(names.is_item(key.text) for key in node.children[::2])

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

    def _list_places(self, node: Node, name: str) -> Iterator[tuple[str, Span]]:
        """Yield the places for ``_list_values``, which may be at an anchor."""
        if node.kind == "scalar":
            yield name, (node.original.start, node.original.end)
        for index, item in enumerate(node.items):
            yield from self._list_places(item, f"{name}[{index}]")
        for key, value, _ in self._merge_pairs(node):
            yield from self._list_places(value, names.join(name, key.text))

    def _list_pairs(self, mapping: Node) -> list[_Pair]:
        return self._merge_pairs(mapping, self._count)

    def _merge_pairs(self, mapping: Node, count: Spend = spend_nothing) -> list[_Pair]:
        """Return the own pairs of a mapping, and then those that ``<<`` adds."""
        count(_NODE_CHARACTERS * len(mapping.children) // 2)
        pairs: dict[str, _Pair] = {}
        merged: list[Node] = []
        for key, value in mapping.pairs:
            if key.kind != "scalar":
                raise Uncertain("one of its keys is no text")
            if is_merge(key):
                merged += value.children if value.kind == "list" else [value]
            elif key.text in pairs:
                raise Uncertain("one of its sections has a key twice")
            else:
                pairs[key.text] = _Pair(key, value)
        for each in merged:
            for key, value, _ in self._merge_pairs(each, count):
                pairs.setdefault(key.text, _Pair(key, value, is_merged=True))
        return list(pairs.values())

    def _count(self, characters_count: int) -> None:
        self.expanded_count += characters_count
        if self.expanded_count > EXPANDED_CHARACTERS_MAX:
            raise Uncertain("it is too large once its aliases are expanded and its keys have their whole names")

    def _name(self, key: Node) -> str:
        written = self.text[key.start : key.end]
        has_reference = written != self.readable[key.start : key.end]
        return written if has_reference else key.text

    def _list_comments(self, key: Node, value: Node) -> list[str]:
        """Return the comments between a key and the end of its value, and those on the first lines of its blocks."""
        if value.kind == "scalar" and not value.style:  # the frequent case
            return _comment.findall(self.text, key.end, value.start)
        scalars = [key, *_list_scalars(value)]
        gaps = [(one.end, other.start) for one, other in pairwise(scalars)]
        gaps.append((scalars[-1].end, value.end))
        gaps += [(each.start, self.find_line_end(each.start)) for each in scalars if each.style in ("|", ">")]
        return [comment for start, end in gaps for comment in _comment.findall(self.text, start, end)]


class JsonOutline(YamlOutline):
    """JSON is edited like YAML in brackets."""

    comment_signs = ("//", "/*")

    def spell_boolean(self, is_on: bool, given: str, old: str) -> str:
        """See ``Outline``."""
        return "true" if is_on else "false"

    def _parse(self) -> list[Node]:
        return [read_json(self.readable, Tolerance.SOURCE_FILES)]

    def _identify(self, scalar: Node) -> Single:
        return Single("text" if scalar.style else _JSON_TYPES.get(scalar.text, "number"), scalar.text)

    def _spell_value(self, value: Value, style: str) -> str:
        return spell_json(value)

    def _spell_draft(self, path: list[str], spelled: str) -> str:
        return "".join(f"{{{quote(key)}: " for key in path) + spelled + "}" * len(path)


def _choose_logger_path(name: str, logger: str, ways: list[tuple[list[str], str, Node]]) -> list[str]:
    """Write a logger as one key with dots. Nested, a package and its parent could not both have a level."""
    for path, rest, section in ways:
        taken = {key.text for key, _ in section.pairs}
        if rest in taken:  # the section of its children
            continue
        head = rest.removesuffix(f".{logger}")
        if head == rest or any("." in each for each in taken) or head.partition(".")[0] in taken:
            return [*path, rest]
        return [*path, *head.split("."), logger]
    return [name]


def _is_valid_date(text: str) -> bool:
    """PyYAML fails at a day that its month does not have."""
    found = _is_date(text)
    return found is not None and int(found[3]) <= monthrange(int(found[1]), int(found[2]))[1]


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
