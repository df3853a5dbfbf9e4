"""Builds the tree of YAML from the events of any parser.

Nodes import this module at their start, but PyYAML only when they first mask YAML: it takes long to import.
"""

import re
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Final

import msgspec

from nacos_core.formats.parse_errors import TOO_DEEP, Malformed, explain_yaml
from nacos_core.formats.tree import Node, Spend, Tolerance

type Parser = Callable[[str, Spend], Iterator[Any]]
"""Returns the events of a text. They raise ``yaml.YAMLError`` or ``Malformed``."""

VALUES_COUNT_MAX: Final = 1_000_000
"""Spring expands all aliases without a limit, until its memory ends."""

_MAVEN_PLACEHOLDER: Final = re.compile(r"@(?<=[:-] @)(?=[\w.-]++@)")
_STAND_IN: Final = "\ue000"
"""The parsers get it for the ``@`` of ``version: @project.version@``, with which no value may begin."""
_WHITE_SPACE: Final = " \t\r\n\x85\u2028\u2029"
_NO_ANCHOR: Final = "there is no anchor for the alias; put a value that begins with * in quotes"


def build(parse: Parser, text: str, tolerance: Tolerance, spend: Spend) -> list[Node]:
    """Return the root of each document. No node contains itself.

    Raises:
        Malformed: the parser refuses the text, it is too deep, or its aliases expand too far.
    """
    from yaml import MarkedYAMLError
    from yaml.reader import ReaderError

    readable = _MAVEN_PLACEHOLDER.sub(_STAND_IN, text) if tolerance >= Tolerance.SOURCE_FILES else text
    try:
        roots = _Builder(text, tolerance).read_documents(parse(readable, spend))
    except ReaderError as error:
        raise Malformed.within(text, error.position, "a control character is not allowed") from None
    except MarkedYAMLError as error:
        raise explain_yaml(error) from None
    except UnicodeError:  # libyaml reads UTF-8
        raise Malformed("it has a surrogate, which is no character") from None
    if readable != text:
        _restore_placeholders(roots)
    return roots


def _restore_placeholders(nodes: Iterable[Node]) -> None:
    for node in nodes:
        node.text = node.text.replace(_STAND_IN, "@")
        if not node.is_alias:
            _restore_placeholders(node.children)


class _Builder:
    """Builds the nodes of one text."""

    def __init__(self, text: str, tolerance: Tolerance) -> None:
        from yaml import events as kinds

        self._kinds = kinds
        self._text, self._depth_max = text, tolerance.depth_max
        self._is_lenient = tolerance is Tolerance.ANY
        self._anchors: dict[str, Node] = {}
        self._values_count = 0
        """The values so far, with aliases expanded."""
        self._expanded_counts: dict[Node, int] = {}
        """The number of values in each node that has an anchor, once that node is complete."""

    def read_documents(self, events: Iterator[Any]) -> list[Node]:
        roots = []
        for event in events:
            if type(event) is self._kinds.DocumentStartEvent:
                if not self._is_lenient:
                    self._anchors.clear()
                roots.append(self._read_node(next(events), events, 0))
        return roots

    def _read_node(self, event: Any, events: Iterator[Any], depth: int) -> Node:
        kind = type(event)
        if kind is self._kinds.AliasEvent:
            return self._read_alias(event)
        if depth > self._depth_max:
            raise Malformed.at(event.start_mark, f"{TOO_DEEP}, in more than {self._depth_max} levels")
        count_before = self._values_count
        node = self._read_scalar(event) if kind is self._kinds.ScalarEvent else self._open_collection(event)
        if event.anchor:
            node.has_anchor = True
            self._anchors[event.anchor] = node  # unlike PyYAML, SnakeYAML allows a name to be used again
        if kind is not self._kinds.ScalarEvent:
            self._read_children(node, events, depth)
        self._values_count += 1
        if node.has_anchor:
            self._expanded_counts[node] = self._values_count - count_before
        return node

    def _read_scalar(self, event: Any) -> Node:
        start, end, style = event.start_mark.index, event.end_mark.index, event.style or ""
        if style in ("|", ">"):  # the parser includes the line breaks behind a block, but an edit must keep them
            written = self._text[start:end]
            end -= len(written[len(written.rstrip(_WHITE_SPACE)) :].lstrip(" \t"))
        return Node("scalar", start, end, event.value, style, event.tag or "")

    def _open_collection(self, event: Any) -> Node:
        start, tag = event.start_mark.index, event.tag or ""
        if type(event) is self._kinds.MappingStartEvent:
            return Node("mapping", start, start, "", "{" if event.flow_style else "", tag)
        return Node("list", start, start, "", "[" if event.flow_style else "", tag)

    def _read_children(self, node: Node, events: Iterator[Any], depth: int) -> None:
        children = []
        for event in events:
            if isinstance(event, self._kinds.CollectionEndEvent):
                break
            children.append(self._read_node(event, events, depth + 1))
        node.children = children
        # Without brackets, the parser ends a collection only at the next key, behind any comments.
        node.end = children[-1].end if children and not node.is_flow else event.end_mark.index

    def _read_alias(self, event: Any) -> Node:
        mark, target = event.start_mark, self._anchors.get(event.anchor)
        if target is None:
            raise Malformed.at(mark, _NO_ANCHOR)
        if target not in self._expanded_counts:
            raise Malformed.at(mark, f"{TOO_DEEP}: an alias is within its own anchor")
        if not self._is_lenient:  # masking expands no alias
            self._values_count += self._expanded_counts[target]
            if self._values_count > VALUES_COUNT_MAX:
                raise Malformed.at(mark, f"it has more than {VALUES_COUNT_MAX:,} values once its aliases are expanded")
        end = event.end_mark.index
        return msgspec.structs.replace(target, start=mark.index, end=end, has_anchor=False, target=target)
