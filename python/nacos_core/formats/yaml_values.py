"""Turns the nodes of YAML into Python values, with the constructors of PyYAML."""

# The stubs of PyYAML have no types for its constructors.
# mypy: allow-untyped-calls

from typing import Final

import yaml
from yaml.constructor import SafeConstructor

from nacos_core.formats.tree import Node
from nacos_core.formats.yaml_types import TAG_PREFIX, type_of

CONSTRUCTION_ERRORS: Final = (yaml.YAMLError, ValueError, LookupError, AttributeError, TypeError, OverflowError)
"""The errors for a value that does not fit its tag. Their texts may quote the content."""
_DIGITS_MAX: Final = 1024
"""As in Spring. The time for a number such as ``1:2:3`` grows with the square of its length."""


def construct(node: Node) -> object:
    """Return the value of a node, with the types of Spring. Raise one of ``CONSTRUCTION_ERRORS``."""
    return _Constructor().construct_document(_convert(node, {}))


def construct_scalar(tag: str, text: str) -> object:
    """Return the value that a text has under a whole tag. Raise one of ``CONSTRUCTION_ERRORS``."""
    return _Constructor().construct_document(yaml.ScalarNode(tag, text))


class _Constructor(SafeConstructor):
    def construct_object(self, node: yaml.Node, deep: bool = False) -> object:
        if node.tag == f"{TAG_PREFIX}int" and len(node.value) > _DIGITS_MAX:
            raise OverflowError
        return super().construct_object(node, deep)


def _convert(node: Node, converted: dict[Node, yaml.Node]) -> yaml.Node:
    """Return the node of PyYAML. All aliases of a node share one."""
    node = node.original
    if node not in converted:
        tag = TAG_PREFIX + type_of(node)
        children = [_convert(each, converted) for each in node.children]
        if node.kind == "scalar":
            converted[node] = yaml.ScalarNode(tag, node.text)
        elif node.kind == "list":
            converted[node] = yaml.SequenceNode(tag, children)
        else:
            converted[node] = yaml.MappingNode(tag, list(zip(children[::2], children[1::2], strict=True)))
    return converted[node]
