"""The YAML that Spring Boot 3.5 loads, beyond its syntax: keys, merges and tags (docs/reference/schemas.md).

Spring first builds maps and lists from the nodes, and then flattens them into properties. Both steps can fail.
"""

import base64
import re
from collections.abc import Callable, Hashable, Iterator
from contextlib import suppress
from typing import Final, NamedTuple

import yaml
from yaml.constructor import SafeConstructor

from nacos_core.formats import yaml_native
from nacos_core.formats.parse_errors import Malformed, explain_repeated
from nacos_core.formats.yaml_syntax import TAG_PREFIX, compose

_UNKNOWN_TAG: Final = "unknown tag; put a value that begins with ! in quotes"
_OTHER_TYPE: Final = "the value does not fit its type; put a text in quotes"
_COLLECTION_TYPES: Final = {
    "map": yaml.MappingNode,
    "set": yaml.MappingNode,
    "seq": yaml.SequenceNode,
    "omap": yaml.SequenceNode,
    "pairs": yaml.SequenceNode,
}


def _read_binary(node: yaml.ScalarNode) -> object:
    text = re.sub(r"\s", "", node.value)
    base64.b64decode(text if "=" in text else text + "=" * (-len(text) % 4), validate=True)
    return node  # Java compares arrays by identity


def _read_timestamp(node: yaml.ScalarNode) -> object:
    if not SafeConstructor.timestamp_regexp.match(node.value):
        raise ValueError
    return node.value


_SCALAR_TYPES: Final[dict[str, Callable[[yaml.ScalarNode], object]]] = {
    "str": lambda node: node.value,
    "null": lambda node: None,
    "bool": lambda node: SafeConstructor.bool_values.get(node.value.lower()),
    "int": SafeConstructor().construct_yaml_int,
    "float": lambda node: repr(SafeConstructor().construct_yaml_float(node)),  # in Java, NaN equals itself
    "binary": _read_binary,
    "timestamp": _read_timestamp,
}


class _Entry(NamedTuple):
    """A key with its value."""

    key: yaml.Node
    value: yaml.Node
    is_inline: bool = False
    """It comes from ``<<`` without an alias, or from an ordered map. Spring wraps such keys, so they are no texts."""


def read(text: str) -> list[yaml.Node]:
    """Return the root of each document.

    Raises:
        Malformed: Spring Boot does not load the text.
    """
    if (roots := yaml_native.compose(text)) is not None:
        with suppress(Malformed):  # libyaml gives empty values other places
            return _check(roots)
    return _check(compose(text))


def _check(roots: list[yaml.Node]) -> list[yaml.Node]:
    for root in roots:
        document = _Document()
        document.build(root)
        document.flatten(root, is_in_list=False)
    return roots


def _type_of(node: yaml.Node) -> str:
    return node.tag.removeprefix(TAG_PREFIX) if node.tag.startswith(TAG_PREFIX) else ""


class _Document:
    """The checks of one document. Each node is visited once, however many aliases it has."""

    def __init__(self) -> None:
        self._numbers: dict[Hashable, int] = {}
        self._built: dict[yaml.Node, int] = {}
        self._entries: dict[yaml.Node, list[_Entry]] = {}
        self._flattened: set[tuple[yaml.Node, bool]] = set()

    def build(self, node: yaml.Node) -> int:
        """Check a node with all that it contains. Return a number that is the same for equal values."""
        if node not in self._built:
            self._built[node] = self._numbers.setdefault(self._read(node), len(self._numbers))
        return self._built[node]

    def _read(self, node: yaml.Node) -> Hashable:
        type = _type_of(node)
        if type in _SCALAR_TYPES and isinstance(node, yaml.ScalarNode):
            try:
                return type, _SCALAR_TYPES[type](node)
            except (ValueError, IndexError):
                raise Malformed.at(node.start_mark, _OTHER_TYPE) from None
        is_known = type in _SCALAR_TYPES or type in _COLLECTION_TYPES or type == "merge"
        if isinstance(node, yaml.SequenceNode) and not node.value and (is_known or not type):
            return ()  # Spring takes it for an empty text, and ignores its tag
        if not isinstance(node, _COLLECTION_TYPES.get(type, ())):
            raise Malformed.at(node.start_mark, _OTHER_TYPE if is_known else _UNKNOWN_TAG)
        if type == "seq":
            return tuple(map(self.build, node.value))
        entries = self._entries[node] = self._read_mapping(node) if type in ("map", "set") else _read_pairs(node)
        return type, frozenset((self.build(key), type == "set" or self.build(value)) for key, value, _ in entries)

    def _read_mapping(self, node: yaml.Node) -> list[_Entry]:
        own: dict[int, _Entry] = {}
        merged: dict[tuple[int, bool], _Entry] = {}
        for key, value in node.value:
            if _type_of(key) == "merge":
                for entry in self._merge(value):
                    merged.setdefault((self.build(entry.key), entry.is_inline), entry)
            elif (number := self.build(key)) in own:
                raise explain_repeated(key, own[number].key)
            else:
                own[number] = _Entry(key, value)
                if _type_of(node) == "map":
                    self.build(value)  # before later merges refer to it
        return [*own.values(), *(each for (number, _), each in merged.items() if each.is_inline or number not in own)]

    def _merge(self, value: yaml.Node) -> Iterator[_Entry]:
        sources = value.value if isinstance(value, yaml.SequenceNode) else [value]
        for source in sources:
            if not isinstance(source, yaml.MappingNode):
                raise Malformed.at(value.start_mark, "<< needs a mapping or a list of mappings")
            if source in self._entries:
                yield from self._entries[source]
                continue
            for key, each in source.value:
                yield from self._merge(each) if _type_of(key) == "merge" else [_Entry(key, each, is_inline=True)]

    def flatten(self, node: yaml.Node, *, is_in_list: bool) -> None:
        """Check that the keys of a built node can become the names of properties."""
        if isinstance(node, yaml.ScalarNode) or not node.value or (node, is_in_list) in self._flattened:
            return
        self._flattened.add((node, is_in_list))
        match _type_of(node):
            case "seq":
                for item in node.value:
                    self.flatten(item, is_in_list=True)
            case "map" | "omap":
                for entry in self._entries[node]:
                    _check_key(entry, is_in_list=is_in_list)
                    self.flatten(entry.value, is_in_list=is_in_list)


def _read_pairs(node: yaml.Node) -> list[_Entry]:
    for item in node.value:
        if not isinstance(item, yaml.MappingNode) or len(item.value) != 1:
            raise Malformed.at(item.start_mark, "each item needs one key with its value")
    return [_Entry(key, value, is_inline=True) for item in node.value for key, value in item.value]


def _check_key(entry: _Entry, *, is_in_list: bool) -> None:
    type, mark = _type_of(entry.key), entry.key.start_mark
    if is_in_list and entry.is_inline:
        raise Malformed.at(mark, "within a list, Spring Boot takes keys only from a plain mapping or an alias")
    if is_in_list and (type != "str" or not isinstance(entry.key, yaml.ScalarNode)):
        raise Malformed.at(mark, "within a list, Spring Boot needs keys that are texts: put the key in quotes")
    if type == "null" and not entry.is_inline:
        raise Malformed.at(mark, "the key is empty or null: put it in quotes")
