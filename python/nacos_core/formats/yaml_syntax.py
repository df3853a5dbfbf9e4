"""A parser of YAML that accepts the same texts as SnakeYAML 2.4, the parser of Spring Boot 3.5.

SnakeYAML is a port of the Python code of PyYAML, so the classes here only state where the two have diverged. libyaml
is faster, but differs in far more, so ``yaml_native`` gives it only ordinary texts.
"""

# The stubs of PyYAML have no types for the methods that subclasses use.
# mypy: allow-untyped-calls

import re
from collections.abc import Iterator
from typing import Any, ClassVar, Final

import yaml

from nacos_core.formats.parse_errors import Malformed
from nacos_core.formats.tree import Spend

_BREAKS: Final = "\r\n\x85\u2028\u2029"
_ANCHOR: Final = re.compile(rf"[&*]([^\0 \t{_BREAKS}:,\[\]{{}}/.*&]+)(?=[\0 \t{_BREAKS}:,\]}}])")
_BLANKS: Final = re.compile(r"[ \t]*")
_DOCUMENT_MARK: Final = re.compile(rf"---|\.\.\.[\0 \t{_BREAKS}]")
_TOKEN_STEPS_COUNT: Final = 22


def parse_like_spring(text: str, spend: Spend) -> Iterator[Any]:
    """Return the events of SnakeYAML."""
    return iter(_Parser(text, spend).get_event, None)


def parse_like_python(text: str, spend: Spend) -> Iterator[Any]:
    r"""Return the events of PyYAML. It allows a little more, such as the escape ``\/``."""
    return iter(_Metered(text, spend).get_event, None)


class _Metered(yaml.BaseLoader):
    """PyYAML with a budget."""

    def __init__(self, text: str, spend: Spend) -> None:
        super().__init__(text)
        self._spend = spend

    def fetch_more_tokens(self) -> None:
        """Pay for a token, and for each open bracket, because PyYAML checks them all with every token."""
        self._spend(_TOKEN_STEPS_COUNT + len(self.possible_simple_keys))
        super().fetch_more_tokens()

    def scan_flow_scalar(self, style: str) -> yaml.ScalarToken:
        """Refuse an escape beyond Unicode like any other mistake."""
        try:
            token: yaml.ScalarToken = super().scan_flow_scalar(style)
        except ValueError, OverflowError:
            raise Malformed.at(self.get_mark(), "the escape is no character") from None
        return token


class _Scanner(_Metered):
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
        token = super().scan_flow_scalar(style)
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
