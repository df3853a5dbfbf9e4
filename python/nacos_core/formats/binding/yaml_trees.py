"""Reads YAML into dicts and lists whose keys and values keep their text: only the class knows which type they need."""

# The stubs of PyYAML have no types for its resolvers.
# mypy: allow-untyped-calls

from typing import Final

import yaml
from yaml.resolver import Resolver

from nacos_core.formats import spaces
from nacos_core.formats.binding.budget import Budget
from nacos_core.formats.binding.model import Scalar
from nacos_core.formats.parse_errors import Malformed, explain_repeated
from nacos_core.formats.tree import Node, Tolerance
from nacos_core.formats.yaml_reader import read_yaml
from nacos_core.formats.yaml_types import TAG_PREFIX, is_merge, type_of
from nacos_core.formats.yaml_values import CONSTRUCTION_ERRORS, construct, construct_scalar

_TEXT_TYPES: Final = ("str", "value", "merge")
"""PyYAML gives ``=`` and ``<<`` types of their own, and cannot construct them as values."""


def read(text: str, budget: Budget) -> list[object]:
    """Return the root of each document that is not empty.

    Raises:
        Malformed: the text is no YAML, repeats a key, or its aliases expand too far.
    """
    reader = _Reader(text)
    nodes = read_yaml(text, Tolerance.OTHER_PARSERS, budget.spend)
    budget.spend(3 * sum(map(reader.count, nodes)))
    if found := list(spaces.find_in_yaml(text, nodes)):
        raise spaces.refuse(text, min(found))
    roots = map(reader.read, nodes)
    return [each for each in roots if not (isinstance(each, Scalar) and each.plain is None)]


class _Reader:
    """Visits each node once, however many aliases it has."""

    def __init__(self, text: str) -> None:
        self._text = text
        self._resolver = Resolver()
        self._counts: dict[Node, int] = {}
        self._trees: dict[Node, object] = {}
        self._scalars: dict[tuple[str, str, str], Scalar] = {}
        """By text, style and tag. Most keys and many values occur several times."""

    def count(self, node: Node) -> int:
        """Return the number of values in a node once its aliases are expanded."""
        if not node.children:
            return 1
        node = node.original
        if node not in self._counts:
            self._counts[node] = 1 + sum(map(self.count, node.children))
        return self._counts[node]

    def read(self, node: Node) -> object:
        """Return a dict, a list or a ``Scalar``."""
        node = node.original
        if node not in self._trees:
            if node.kind == "mapping" and type_of(node) == "map":
                self._trees[node] = self._read_mapping(node)
            elif node.kind == "list" and type_of(node) == "seq":
                self._trees[node] = list(map(self.read, node.children))
            else:
                self._trees[node] = self._read_scalar(node)
        return self._trees[node]

    def _read_mapping(self, node: Node) -> dict[Scalar, object]:
        entries: dict[object, tuple[Scalar, object]] = {}
        own: dict[object, Node] = {}
        for written, value in node.pairs:
            key_node = written.original
            if is_merge(key_node):
                for key, tree in self._list_merged(value.original):
                    entries.setdefault(_identify(key), (key, tree))
                continue
            key = self._read_scalar(key_node) if key_node.kind == "scalar" else Scalar.of(self._quote(key_node))
            if (identity := _identify(key)) in own:
                raise explain_repeated(self._text, key_node, own[identity])
            own[identity] = key_node
            entries[identity] = key, self.read(value)
        return dict(entries.values())

    def _list_merged(self, node: Node) -> list[tuple[Scalar, object]]:
        tree = self.read(node)
        merged: list[tuple[Scalar, object]] = []
        sources = tree if isinstance(tree, list) else [tree]
        for source in sources:
            if not isinstance(source, dict):
                raise Malformed.within(self._text, node.start, "<< needs a mapping or a list of mappings")
            merged += source.items()
        return merged

    def _read_scalar(self, node: Node) -> Scalar:
        """Sets and ordered maps are single values, too."""
        if node.kind != "scalar":
            return self._construct(node)
        spelling = node.text, node.style, node.tag
        return self._scalars.get(spelling) or self._scalars.setdefault(spelling, self._construct(node))

    def _construct(self, node: Node) -> Scalar:
        is_scalar, type = node.kind == "scalar", type_of(node)
        try:
            spring = node.text if is_scalar and type in _TEXT_TYPES else construct(node)
        except CONSTRUCTION_ERRORS:
            problem = "the value does not fit its tag; put a text in quotes"
            raise Malformed.within(self._text, node.start, problem) from None
        is_implicit = is_scalar and not node.style and not node.tag
        plain = self._read_like_python(node.text, type, spring) if is_implicit else spring
        return Scalar(node.text if is_scalar else self._quote(node), plain, "" if spring is None else spring)

    def _read_like_python(self, text: str, spring_type: str, spring: object) -> object:
        """Return the value that PyYAML gives a text without quotes. Unlike Spring it knows dates, but no ``1e3``."""
        tag = self._resolver.resolve(yaml.ScalarNode, text, (True, False))
        if tag == TAG_PREFIX + spring_type:
            return spring
        try:
            return construct_scalar(tag, text)
        except CONSTRUCTION_ERRORS:  # such as 2026-13-45, or =
            return text

    def _quote(self, node: Node) -> str:
        return self._text[node.start : node.end]


def _identify(key: Scalar) -> object:
    return type(key.spring), key.spring
