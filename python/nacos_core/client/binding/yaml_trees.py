"""Reads YAML into dicts and lists whose keys and values keep their text: only the class knows which type they need."""

# The stubs of PyYAML have no types for its constructors and resolvers.
# mypy: allow-untyped-calls

import re
from functools import partial
from typing import Any, Final

import yaml
from yaml.constructor import SafeConstructor
from yaml.resolver import Resolver

from nacos_core.client.binding.budget import Budget
from nacos_core.client.binding.model import Scalar
from nacos_core.formats.parse_errors import Malformed, explain_repeated
from nacos_core.formats.yaml_syntax import TAG_PREFIX, VALUES_COUNT_MAX, compose

_TAGGED: Final = re.compile(r"(?:&\S+\s+)?!")
_TEXT_TAGS: Final = {f"{TAG_PREFIX}{each}" for each in ("str", "value", "merge")}
_DIGITS_MAX: Final = 1024
"""As in Spring. The time for a number such as ``1:2:3`` grows with the square of its length."""
_TOKEN_WORK: Final = 22
_UNREADABLE: Final = (yaml.YAMLError, ValueError, LookupError, AttributeError, TypeError, OverflowError)


def read(text: str, budget: Budget) -> list[object]:
    """Return the root of each document that is not empty.

    Raises:
        Malformed: the text is no YAML, repeats a key, or its aliases expand too far.
    """
    reader = _Reader(text)
    nodes = _compose(text, budget)
    if (count := sum(map(reader.count, nodes))) > VALUES_COUNT_MAX:
        raise Malformed(f"it has more than {VALUES_COUNT_MAX:,} values once its aliases are expanded")
    budget.spend(3 * count)
    roots = map(reader.read, nodes)
    return [each for each in roots if not (isinstance(each, Scalar) and each.plain is None)]


def _compose(text: str, budget: Budget) -> list[yaml.Node]:
    try:
        return compose(text, partial(_meter, budget))
    except Malformed as error:
        try:
            budget.spend(budget.spent)  # a second pass
            loader = _meter(budget, yaml.SafeLoader)  # it allows a little more, such as the escape \/
            return list(yaml.compose_all(text, loader))
        except (*_UNREADABLE, RecursionError):
            raise error from None


def _meter(budget: Budget, loader: Any) -> Any:
    """Return a loader that pays for each token, and for each open bracket that PyYAML checks with it."""

    class Metered(loader):  # type: ignore[misc]
        def fetch_more_tokens(self) -> None:
            budget.spend(_TOKEN_WORK + len(self.possible_simple_keys))
            super().fetch_more_tokens()

    return Metered


class _Reader:
    """Visits each node once, however many aliases it has."""

    def __init__(self, text: str) -> None:
        self._text = text
        self._resolver = Resolver()
        self._counts: dict[yaml.Node, int] = {}
        self._trees: dict[yaml.Node, object] = {}

    def count(self, node: yaml.Node) -> int:
        """Return the number of values in a node once its aliases are expanded."""
        if isinstance(node, yaml.ScalarNode):
            return 1
        if node not in self._counts:
            self._counts[node] = VALUES_COUNT_MAX  # for a node that contains itself
            is_list = isinstance(node, yaml.SequenceNode)
            children = node.value if is_list else [each for pair in node.value for each in pair]
            self._counts[node] = 1 + sum(map(self.count, children))
        return self._counts[node]

    def read(self, node: yaml.Node) -> object:
        """Return a dict, a list or a ``Scalar``."""
        if node not in self._trees:
            if isinstance(node, yaml.MappingNode) and node.tag == f"{TAG_PREFIX}map":
                self._trees[node] = self._read_mapping(node)
            elif isinstance(node, yaml.SequenceNode) and node.tag == f"{TAG_PREFIX}seq":
                self._trees[node] = list(map(self.read, node.value))
            else:
                self._trees[node] = self._read_scalar(node)
        return self._trees[node]

    def _read_mapping(self, node: yaml.Node) -> dict[Scalar, object]:
        entries: dict[object, tuple[Scalar, object]] = {}
        own: dict[object, yaml.Node] = {}
        for key_node, value in node.value:
            if key_node.tag == f"{TAG_PREFIX}merge":
                for key, tree in self._list_merged(value):
                    entries.setdefault(_identify(key), (key, tree))
                continue
            is_scalar = isinstance(key_node, yaml.ScalarNode)
            key = self._read_scalar(key_node) if is_scalar else Scalar.of(self._quote(key_node))
            if (first := own.get(_identify(key))) is not None:
                raise explain_repeated(key_node, first)
            own[_identify(key)] = key_node
            entries[_identify(key)] = key, self.read(value)
        return dict(entries.values())

    def _list_merged(self, node: yaml.Node) -> list[tuple[Scalar, object]]:
        tree = self.read(node)
        sources = tree if isinstance(tree, list) else [tree]
        if not all(isinstance(each, dict) for each in sources):
            raise Malformed.at(node.start_mark, "<< needs a mapping or a list of mappings")
        return [entry for each in sources if isinstance(each, dict) for entry in each.items()]

    def _read_scalar(self, node: yaml.Node) -> Scalar:
        """Sets and ordered maps are single values, too."""
        is_scalar = isinstance(node, yaml.ScalarNode)
        text = node.value if is_scalar else self._quote(node)
        try:
            spring = plain = _construct(node)
        except _UNREADABLE:
            raise Malformed.at(node.start_mark, "the value does not fit its tag; put a text in quotes") from None
        is_unquoted = isinstance(node, yaml.ScalarNode) and not node.style
        if is_unquoted and not _TAGGED.match(self._text, node.start_mark.index):  # PyYAML has other rules than Spring
            tag = self._resolver.resolve(yaml.ScalarNode, text, (True, False))
            try:
                plain = spring if tag == node.tag else _construct(yaml.ScalarNode(tag, text))
            except _UNREADABLE:  # such as 2026-13-45
                plain = text
        return Scalar(text, plain, "" if spring is None else spring)

    def _quote(self, node: yaml.Node) -> str:
        return self._text[node.start_mark.index : node.end_mark.index]


class _Constructor(SafeConstructor):
    def construct_object(self, node: yaml.Node, deep: bool = False) -> object:
        if node.tag == f"{TAG_PREFIX}int" and len(node.value) > _DIGITS_MAX:
            raise OverflowError
        return super().construct_object(node, deep)


def _construct(node: yaml.Node) -> object:
    if isinstance(node, yaml.ScalarNode) and node.tag in _TEXT_TAGS:
        return node.value
    return _Constructor().construct_document(node)


def _identify(key: Scalar) -> object:
    return type(key.spring), key.spring
