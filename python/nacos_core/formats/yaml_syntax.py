"""Parses YAML into nodes, and accepts the same texts as SnakeYAML 2.4, the parser of Spring Boot 3.5.

SnakeYAML is a port of the Python code of PyYAML, so the classes here only state where the two have diverged. libyaml
is faster, but differs in far more, so ``yaml_native`` gives it only ordinary texts.
"""

# The stubs of PyYAML have no types for the methods that subclasses use.
# mypy: allow-untyped-calls

import re
from collections.abc import Callable
from typing import Any, ClassVar, Final

import yaml
from yaml.reader import ReaderError

from nacos_core.formats.parse_errors import TOO_DEEP, Malformed, describe_place, explain_yaml

TAG_PREFIX: Final = "tag:yaml.org,2002:"
DEPTH_MAX: Final = 50
"""Collections that may surround a value."""
VALUES_COUNT_MAX: Final = 1_000_000
"""Spring expands all aliases without a limit, until its memory ends."""

_BREAKS: Final = "\r\n\x85\u2028\u2029"
_ANCHOR: Final = re.compile(rf"[&*]([^\0 \t{_BREAKS}:,\[\]{{}}/.*&]+)(?=[\0 \t{_BREAKS}:,\]}}])")
_BLANKS: Final = re.compile(r"[ \t]*")
_DOCUMENT_MARK: Final = re.compile(rf"---|\.\.\.[\0 \t{_BREAKS}]")
_IMPLICIT_TYPES: Final = re.compile(
    r"""(?P<bool> yes|Yes|YES|no|No|NO|true|True|TRUE|false|False|FALSE|on|On|ON|off|Off|OFF )
      | (?P<int> [-+]? (?: 0b_*[01][01_]* | 0_*[0-7][0-7_]* | 0x_*[0-9a-fA-F][0-9a-fA-F_]* | 0
                         | [1-9][0-9_]*(?::[0-5]?[0-9])* ) )
      | (?P<float> [-+]? (?: (?:[0-9][0-9_]*\.[0-9_]* | \.[0-9_]+) (?:[eE][-+]?[0-9]+)? | [0-9][0-9_]*[eE][-+]?[0-9]+
                           | [0-9][0-9_]*(?::[0-5]?[0-9])+\.[0-9_]* | \.(?:inf|Inf|INF) ) | \.(?:nan|NaN|NAN) )
      | (?P<merge> << )
      | (?P<null> ~|null|Null|NULL| )""",
    re.VERBOSE,
)
"""The types of values without quotes. Spring keeps dates as text."""
_IMPLICIT_CHARACTERS_MAX: Final = 1024


def compose(text: str, adapt: Callable[[Any], Any] = lambda loader: loader) -> list[yaml.Node]:
    """Return the root of each document. No node contains itself. ``adapt`` may subclass the loader.

    Raises:
        Malformed: SnakeYAML refuses the text, or its aliases expand too far.
    """
    text = text.removeprefix("\ufeff")
    try:
        return list(yaml.compose_all(text, adapt(_Composer)))
    except ReaderError as error:
        raise Malformed(f"a control character is not allowed, at {describe_place(text[: error.position])}") from None
    except yaml.MarkedYAMLError as error:
        raise explain_yaml(error) from None


def resolve_tag(kind: type, value: str, implicit: Any) -> str:
    """Return the tag of a node that has none."""
    if kind is not yaml.ScalarNode:
        return f"{TAG_PREFIX}{'seq' if kind is yaml.SequenceNode else 'map'}"
    found = _IMPLICIT_TYPES.fullmatch(value) if implicit[0] and len(value) <= _IMPLICIT_CHARACTERS_MAX else None
    return f"{TAG_PREFIX}{found.lastgroup if found else 'str'}"


class _Scanner(yaml.BaseLoader):
    """The tokens of SnakeYAML."""

    ESCAPE_REPLACEMENTS: ClassVar = {  # type: ignore[misc]
        name: value for name, value in yaml.BaseLoader.ESCAPE_REPLACEMENTS.items() if name not in "/\t"
    }

    def scan_anchor(self, TokenClass: Any) -> Any:
        """Allow almost all characters in names."""
        start = self.get_mark()
        found = _ANCHOR.match(self.buffer, self.pointer)
        if found is None:
            raise Malformed.at(start, "invalid anchor or alias; put a value that begins with & or * in quotes")
        self.forward(len(found[0]))
        return TokenClass(found[1], start, self.get_mark())

    def scan_plain_spaces(self, indent: int, start_mark: yaml.Mark) -> list[str]:
        """Allow tabs within and after a value, and end it at any line that begins with ``---``."""
        found = _BLANKS.match(self.buffer, self.pointer)
        assert found is not None, "the pattern matches every text"
        self.forward(len(found[0]))
        if self.peek() not in _BREAKS:
            return [found[0]] if found[0] else []
        self.allow_simple_key = True
        breaks: list[str] = []
        while self.peek() in _BREAKS:
            breaks.append(self.scan_line_break())
            if _DOCUMENT_MARK.match(self.buffer, self.pointer):
                return []
            while self.peek() == " ":
                self.forward()
        return breaks if breaks[0] != "\n" else breaks[1:] or [" "]

    def scan_flow_scalar(self, style: str) -> yaml.ScalarToken:
        """Join escaped surrogates, as Java does."""
        try:
            token: yaml.ScalarToken = super().scan_flow_scalar(style)
        except (ValueError, OverflowError):
            raise Malformed.at(self.get_mark(), "the escape is no character") from None
        token.value = token.value.encode("utf-16-le", "surrogatepass").decode("utf-16-le", "replace")
        return token


class _Parser(_Scanner):
    """The events of SnakeYAML."""

    def parse_document_start(self) -> Any:
        """Allow directives, which begin with ``%``, after the last document."""
        try:
            return super().parse_document_start()
        except yaml.parser.ParserError as error:
            if "<document start>" not in (error.problem or "") or not self.check_token(yaml.StreamEndToken):
                raise
            return super().parse_document_start()

    def parse_block_mapping_value(self) -> Any:
        """Allow a value without a colon after a key with ``?``."""
        if not self.check_token(yaml.ScalarToken):
            return super().parse_block_mapping_value()
        self.states.append(self.parse_block_mapping_key)
        return self.parse_block_node_or_indentless_sequence()


class _Composer(_Parser):
    """The nodes of SnakeYAML."""

    def __init__(self, text: str) -> None:
        super().__init__(text)
        self._depth = 0
        self._values_count = 0
        self._expanded_counts: dict[yaml.Node, int] = {}
        """The number of values in each complete node."""

    def resolve(self, kind: type, value: str, implicit: Any) -> Any:
        """See ``resolve_tag``."""
        return resolve_tag(kind, value, implicit)

    def compose_node(self, parent: yaml.Node | None, index: Any) -> yaml.Node:
        """Limit nesting and aliases, and allow an anchor to be defined again."""
        event = self.peek_event()
        if isinstance(event, yaml.AliasEvent):
            return self._compose_alias()
        if self._depth > DEPTH_MAX:
            raise Malformed.at(event.start_mark, f"{TOO_DEEP}, in more than {DEPTH_MAX} levels")
        self.anchors.pop(event.anchor, None)
        count_before = self._values_count
        self._depth += 1
        node = super().compose_node(parent, index)
        assert node is not None, "every event begins a node"
        self._depth -= 1
        self._values_count += 1
        self._expanded_counts[node] = self._values_count - count_before
        return node

    def _compose_alias(self) -> yaml.Node:
        mark = self.peek_event().start_mark
        node = super().compose_node(None, 0)
        if node not in self._expanded_counts:
            raise Malformed.at(mark, f"{TOO_DEEP}: an alias is within its own anchor")
        self._values_count += self._expanded_counts[node]
        if self._values_count > VALUES_COUNT_MAX:
            raise Malformed.at(mark, f"it has more than {VALUES_COUNT_MAX:,} values once its aliases are expanded")
        return node
