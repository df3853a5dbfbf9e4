"""The YAML that Spring Boot 3.5 loads, beyond its syntax: keys, merges and tags (docs/reference/schemas.md).

Spring first builds maps and lists from the nodes, and then flattens them into properties. Both steps can fail.
"""

import base64
import re
from collections.abc import Callable, Hashable, Iterator
from functools import partial
from typing import Final, NamedTuple

import yaml
from yaml.constructor import SafeConstructor

from nacos_core.formats.memo import Memo
from nacos_core.formats.parse_errors import Malformed, explain_repeated
from nacos_core.formats.pieces import cut
from nacos_core.formats.tree import Node, Tolerance
from nacos_core.formats.yaml_reader import read_yaml
from nacos_core.formats.yaml_types import has_own_tag, is_merge, type_of

_UNKNOWN_TAG: Final = "unknown tag; put a value that begins with ! in quotes"
_OTHER_TYPE: Final = "the value does not fit its type; put a text in quotes"
_COLLECTION_KINDS: Final = {"map": "mapping", "set": "mapping", "seq": "list", "omap": "list", "pairs": "list"}
VERDICTS_BYTES_MAX: Final = 4 * 1024 * 1024
"""Memory for the pieces that were checked (see ``formats/pieces.py``)."""
_verdicts: Final = Memo[bool](VERDICTS_BYTES_MAX)
_constructor = SafeConstructor()


def _read_binary(node: Node) -> object:
    text = re.sub(r"\s", "", node.text)
    base64.b64decode(text if "=" in text else text + "=" * (-len(text) % 4), validate=True)
    return node  # Java compares arrays by identity


def _read_timestamp(node: Node) -> object:
    if not SafeConstructor.timestamp_regexp.match(node.text):
        raise ValueError
    return node.text


def _read_float(node: Node) -> object:
    return repr(_constructor.construct_yaml_float(yaml.ScalarNode("", node.text)))  # in Java, NaN equals itself


_SCALAR_TYPES: Final[dict[str, Callable[[Node], object]]] = {
    "str": lambda node: node.text,
    "null": lambda node: None,
    "bool": lambda node: SafeConstructor.bool_values.get(node.text.lower()),
    "int": lambda node: _constructor.construct_yaml_int(yaml.ScalarNode("", node.text)),
    "float": _read_float,
    "binary": _read_binary,
    "timestamp": _read_timestamp,
}


class _Entry(NamedTuple):
    """A key with its value."""

    key: Node
    value: Node
    is_inline: bool = False
    """It comes from ``<<`` without an alias, or from an ordered map. Spring wraps such keys, so they are no texts."""


def check(text: str) -> None:
    """Raise ``Malformed`` as ``read`` does. Pieces that were valid before are not read again."""
    pieces = [each.text for each in cut(text.removeprefix("\ufeff"), "yaml")]
    if not pieces or not all(_verdicts.find(it, partial(_is_valid, it), partial(_weigh, it)) for it in pieces):
        read(text)


def _is_valid(text: str) -> bool:
    try:
        read(text)
    except Malformed:
        return False
    return True


def _weigh(text: str, is_valid: bool) -> int:
    return 2 * len(text)


def read(text: str) -> list[Node]:
    """Return the root of each document.

    Raises:
        Malformed: Spring Boot does not load the text.
    """
    text = text.removeprefix("\ufeff")  # Spring's decoder drops it, and the parser skips a second one
    roots = read_yaml(text, Tolerance.NONE)
    for root in roots:
        document = _Document(text)
        document.build(root)
        document.flatten(root, is_in_list=False)
    return roots


def _list_items(node: Node) -> list[Node]:
    """Return the children with targets instead of aliases. Spring also names the place of a target in its errors."""
    return [each.original for each in node.children]


def _list_pairs(node: Node) -> list[tuple[Node, Node]]:
    return [(key.original, value.original) for key, value in node.pairs]


class _Document:
    """The checks of one document. Each node is visited once, however many aliases it has."""

    def __init__(self, text: str) -> None:
        self._text = text
        self._numbers: dict[Hashable, int] = {}
        self._built: dict[Node, int] = {}
        self._entries: dict[Node, list[_Entry]] = {}
        self._flattened: set[tuple[Node, bool]] = set()

    def build(self, node: Node) -> int:
        """Check a node with all that it contains. Return a number that is the same for equal values."""
        if node not in self._built:
            self._built[node] = self._numbers.setdefault(self._read(node), len(self._numbers))
        return self._built[node]

    def flatten(self, node: Node, *, is_in_list: bool) -> None:
        """Check that the keys of a built node can become the names of properties."""
        if not node.children or (node, is_in_list) in self._flattened or has_own_tag(node):  # that is not for Spring
            return
        self._flattened.add((node, is_in_list))
        match type_of(node):
            case "seq":
                for item in _list_items(node):
                    self.flatten(item, is_in_list=True)
            case "map" | "omap":
                for entry in self._entries[node]:
                    self._check_key(entry, is_in_list=is_in_list)
                    self.flatten(entry.value, is_in_list=is_in_list)

    def _read(self, node: Node) -> Hashable:
        type = type_of(node)
        if node.kind == "scalar" and type in _SCALAR_TYPES:
            try:
                return type, _SCALAR_TYPES[type](node)
            except ValueError, IndexError:
                raise self._refuse(node, _OTHER_TYPE) from None
        is_known = type in _SCALAR_TYPES or type in _COLLECTION_KINDS or type == "merge"
        if node.kind == "list" and not node.children and (is_known or type.startswith("!")):
            return ()  # Spring takes it for an empty text, and ignores its tag
        if node.kind != _COLLECTION_KINDS.get(type):
            raise self._refuse(node, _OTHER_TYPE if is_known else _UNKNOWN_TAG)
        return self._read_collection(node, type)

    def _read_collection(self, node: Node, type: str) -> Hashable:
        if type == "seq":
            return tuple(map(self.build, _list_items(node)))
        entries = self._read_mapping(node) if node.kind == "mapping" else self._read_pairs(node)
        self._entries[node] = entries
        if type == "set":  # Spring never looks at its values
            return type, frozenset(self.build(each.key) for each in entries)
        return type, frozenset((self.build(each.key), self.build(each.value)) for each in entries)

    def _read_mapping(self, node: Node) -> list[_Entry]:
        own: dict[int, _Entry] = {}
        merged: dict[tuple[int, bool], _Entry] = {}
        has_values = type_of(node) == "map"
        for key, value in _list_pairs(node):
            if is_merge(key):
                for entry in self._merge(value):
                    merged.setdefault((self.build(entry.key), entry.is_inline), entry)
                continue
            number = self.build(key)
            if number in own:
                raise explain_repeated(self._text, key, own[number].key)
            own[number] = _Entry(key, value)
            if has_values:
                self.build(value)  # before later merges refer to it
        inherited = [each for (number, _), each in merged.items() if each.is_inline or number not in own]
        return [*own.values(), *inherited]

    def _merge(self, value: Node) -> Iterator[_Entry]:
        sources = _list_items(value) if value.kind == "list" else [value]
        for source in sources:
            if source.kind != "mapping":
                raise self._refuse(value, "<< needs a mapping or a list of mappings")
            if source in self._entries:
                yield from self._entries[source]
                continue
            for key, each in _list_pairs(source):
                yield from self._merge(each) if is_merge(key) else [_Entry(key, each, is_inline=True)]

    def _read_pairs(self, node: Node) -> list[_Entry]:
        entries = []
        for item in _list_items(node):
            if len(item.pairs) != 1:
                raise self._refuse(item, "each item needs one key with its value")
            entries.append(_Entry(*_list_pairs(item)[0], is_inline=True))
        return entries

    def _check_key(self, entry: _Entry, *, is_in_list: bool) -> None:
        key, type = entry.key, type_of(entry.key)
        if is_in_list and entry.is_inline:
            raise self._refuse(key, "within a list, Spring Boot takes keys only from a plain mapping or an alias")
        if is_in_list and (type != "str" or key.kind != "scalar"):
            raise self._refuse(key, "within a list, Spring Boot needs keys that are texts: put the key in quotes")
        if type == "null" and not entry.is_inline:
            raise self._refuse(key, "the key is empty or null: put it in quotes")

    def _refuse(self, node: Node, problem: str) -> Malformed:
        return Malformed.within(self._text, node.start, problem)
