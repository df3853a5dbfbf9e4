"""Reads YAML and JSON into one kind of tree, which knows where each part is written."""

import json
import re
from copy import copy
from dataclasses import dataclass, field
from typing import Any, Final, Literal

import yaml

from nacos_core.formats.parse_errors import TOO_DEEP, Malformed, describe_place
from nacos_core.formats.yaml_syntax import DEPTH_MAX, compose

EXPANDED_CHARACTERS_MAX: Final = 8 * 1024 * 1024
"""Aliases repeat values, and nesting repeats names."""
_NODE_CHARACTERS: Final = 40
_JSON_GAP: Final = re.compile(r"(?:\s++|//[^\r\n]*+|/\*.*?\*/)*+", re.DOTALL)


@dataclass(eq=False)
class Node:
    """A mapping, a list or a single value."""

    kind: Literal["mapping", "list", "scalar"]
    start: int
    end: int
    children: list["Node"] = field(default_factory=list)
    """A mapping has keys and values in turn."""
    text: str = ""
    """That of a scalar, without quotes and escapes."""
    type: str = ""
    is_flow: bool = False
    """It stands in brackets."""
    is_alias: bool = False
    """Its children are written elsewhere."""

    @property
    def pairs(self) -> list[tuple["Node", "Node"]]:
        """The keys of a mapping with their values."""
        return list(zip(self.children[::2], self.children[1::2], strict=True)) if self.kind == "mapping" else []

    def to_value(self) -> object:
        """Return an object that is equal for equal values in any layout."""
        if self.kind == "mapping":
            return {key.text: each.to_value() for key, each in self.pairs}
        return [each.to_value() for each in self.children] if self.kind == "list" else (self.type, self.text)


def read_yaml(text: str) -> list[Node]:
    """Return the root of each document. Raise ``Malformed`` if Spring would refuse the text."""
    aliases: set[yaml.Node] = set()
    expanded_count = 0

    def mark_aliases(loader: Any) -> Any:
        class Marking(loader):  # type: ignore[misc]
            def compose_node(self, parent: yaml.Node | None, index: object) -> yaml.Node:
                event = self.peek_event()
                node: yaml.Node = super().compose_node(parent, index)
                if isinstance(event, yaml.AliasEvent):
                    aliases.add(node := copy(node))
                    node.start_mark, node.end_mark = event.start_mark, event.end_mark
                return node

        return Marking

    def convert(read: yaml.Node) -> Node:
        nonlocal expanded_count
        node = Node("scalar", read.start_mark.index, read.end_mark.index, is_alias=read in aliases)
        expanded_count += _NODE_CHARACTERS + max(len(read.value), node.end - node.start)
        if expanded_count > EXPANDED_CHARACTERS_MAX:
            raise Malformed("it is too large once its aliases are expanded")
        if isinstance(read, yaml.CollectionNode):
            node.kind, node.is_flow = "mapping" if isinstance(read, yaml.MappingNode) else "list", bool(read.flow_style)
            parts = read.value if node.kind == "list" else [each for pair in read.value for each in pair]
            node.children = [convert(each) for each in parts]
            if not node.is_flow and not node.is_alias:  # the parser ends it at the next key
                node.end = node.children[-1].end
        else:
            node.text, node.type = read.value, read.tag.rpartition(":")[2]
            written = text[node.start : node.end]
            blanks = written[len(written.rstrip()) :].lstrip(" \t")  # the line breaks behind a block of text
            node.end -= len(blanks)
        return node

    return [convert(each) for each in compose(text, mark_aliases)]


class JsonReader:
    """Reads JSON, also with comments and final commas."""

    def __init__(self, text: str) -> None:
        self._text, self._at = text, 0
        self._decode = json.JSONDecoder(parse_int=str, parse_float=str).raw_decode

    def read(self) -> Node:
        """Return the root. Raise ``Malformed`` if the text does not parse."""
        root = self._read_value(0)
        self._expect("")
        return root

    def _peek(self) -> str:
        gap = _JSON_GAP.match(self._text, self._at)
        assert gap, "the pattern matches every text"
        self._at = gap.end()
        return self._text[self._at : self._at + 1]

    def _expect(self, mark: str) -> None:
        if self._peek() != mark:
            raise self._refuse(f"expected {mark or 'the end'}")
        self._at += 1

    def _refuse(self, why: str) -> Malformed:
        return Malformed(f"{why}, at {describe_place(self._text[: self._at])}")

    def _read_value(self, depth: int) -> Node:
        first, start = self._peek(), self._at
        if depth > DEPTH_MAX:
            raise self._refuse(TOO_DEEP)
        if first not in ("{", "["):
            try:
                value, self._at = self._decode(self._text, start)
            except ValueError:
                raise self._refuse("expected a value") from None
            return Node("scalar", start, self._at, text=str(value), type="str" if first == '"' else "bare")

        children, closing = [], "}" if first == "{" else "]"
        self._at += 1
        while self._peek() != closing:
            if first == "{":
                children.append(self._read_value(depth + 1))
                self._expect(":")
            children.append(self._read_value(depth + 1))
            if self._peek() != closing:
                self._expect(",")
        self._at += 1
        return Node("mapping" if first == "{" else "list", start, self._at, children, is_flow=True)
