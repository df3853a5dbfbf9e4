"""Parses ordinary YAML with libyaml, which is many times faster than ``yaml_syntax``.

libyaml accepts more than SnakeYAML, so it gets only texts without the features in which they differ. It never decides
that a text is invalid. tests/formats/test_native_yaml.py compares both parsers.
"""

import re
from typing import Any, Final

import yaml

from nacos_core.formats.yaml_syntax import DEPTH_MAX, resolve_tag

_DISPUTED: Final = re.compile(
    r"""[\t\x85\u2028\u2029\ufeff] | \r(?!\n)
      | \\[/uU]                         # escapes
      | \n(?:%|---\S|\.\.\.)            # directives and ends of documents
      | [\n:,\[{-]\ *+[&*!?]            # anchors, aliases, tags and explicit keys
      | [|>][-+\d]*+\#                  # a comment directly after the head of a block""",
    re.VERBOSE,
)


def compose(text: str) -> list[yaml.Node] | None:
    """Return the same nodes as ``yaml_syntax.compose``, or None if that must decide."""
    if not yaml.__with_libyaml__ or _DISPUTED.search(f"\n{text}"):
        return None
    try:
        roots = list(yaml.compose_all(text, _Composer))
    except (yaml.YAMLError, RecursionError):
        return None
    return None if any(_has_disputed_flow(each) for each in roots) else roots


def _has_disputed_flow(node: yaml.Node, *, is_in_flow: bool = False) -> bool:
    """Return whether a value without quotes has a ``?`` or a ``:`` within brackets."""
    if isinstance(node, yaml.ScalarNode):
        return is_in_flow and not node.style and ("?" in node.value or ":" in node.value)
    assert isinstance(node, yaml.CollectionNode), "there is no third kind"
    items = node.value if isinstance(node, yaml.SequenceNode) else [each for pair in node.value for each in pair]
    return any(_has_disputed_flow(each, is_in_flow=bool(node.flow_style)) for each in items)


class _Composer(getattr(yaml, "CBaseLoader", object)):  # type: ignore[misc]
    """Gives nodes the tags of SnakeYAML, and limits their depth: the recursion in C has no limit."""

    _depth = 0
    resolve = staticmethod(resolve_tag)

    def descend_resolver(self, parent: yaml.Node | None, index: Any) -> None:
        """Begin a node."""
        self._depth += 1
        if self._depth > DEPTH_MAX:
            raise RecursionError

    def ascend_resolver(self) -> None:
        """End a node."""
        self._depth -= 1
