"""Texts for the errors of parsers. They name the place and never quote the content, because they reach logs.

The usual cause of such an error is a password without quotes, and the parsers' own texts would repeat it.
"""

import re
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    import yaml

    from nacos_core.formats.tree import Node

TOO_DEEP: Final = "it is nested too deeply"
_YAML_PROBLEMS: Final = {
    "found character '\\t'": "a tab cannot stand here: use spaces",
    "found character": "a value cannot begin with this character: put the value in quotes",
    "found unknown escape": "unknown escape in double quotes: use single quotes, or double the backslash",
    "expected escape sequence": "incomplete escape in double quotes: use single quotes, or double the backslash",
    "found unexpected": "a quote is not closed",
    "could not find expected ':'": "a key needs a colon and a space after it",
    "mapping values are not allowed": "a colon cannot stand here: check the indentation, or put the value in quotes",
    "expected <block end>": "unexpected text: check the indentation and the quotes",
    "expected ','": "a comma or a closing bracket is missing",
    "exceeded maximum nesting depth": TOO_DEEP,
}
"""Our texts, by the beginning of those of PyYAML."""
_TOML_KEY_PARTS_MAX: Final = 100
_TOML_NAME: Final = r"""(?:[\w\-]++|"[^"\n]*+"|'[^'\n]*+')"""
_LONG_TOML_KEY: Final = rf"""(?<![\w\-.'"])(?:{_TOML_NAME}[ \t]*+\.[ \t]*+){{{_TOML_KEY_PARTS_MAX}}}"""
_TOML_ERROR: Final = re.compile(
    r"(Expected .*|[A-Za-z ]*).*? \(at (?:(line (\d+), column \d+)|end of document)\)", re.S
)
"""Only texts that begin with ``Expected`` quote nothing of the content."""


class Malformed(ValueError):
    """A content is not of its type. The message quotes nothing of it. ``line`` counts from 1, and is 0 if unknown."""

    def __init__(self, message: str, line: int = 0, problem: str = "") -> None:
        super().__init__(message)
        self.line = line
        self.problem = problem or message
        """The message without its place."""

    @classmethod
    def at(cls, mark: yaml.Mark | yaml._yaml.Mark, problem: str) -> Malformed:
        """Return the error for a problem at a place in YAML."""
        return cls(f"{problem}, at line {mark.line + 1}, column {mark.column + 1}", mark.line + 1, problem)

    @classmethod
    def within(cls, text: str, at: int, problem: str) -> Malformed:
        """Return the error for a problem at a position of a text."""
        return cls(f"{problem}, at {describe_place(text[:at])}", _find_last_line(text[:at]), problem)


def describe_place(before: str) -> str:
    """Return the line and column that follow this beginning of a content."""
    line_start = max(before.rfind("\n"), before.rfind("\r")) + 1
    return f"line {_find_last_line(before)}, column {len(before) - line_start + 1}"


def _find_last_line(before: str) -> int:
    return 1 + before.count("\n") + before.count("\r") - before.count("\r\n")


def explain_yaml(error: yaml.MarkedYAMLError) -> Malformed:
    """Return the replacement for an error of PyYAML's scanner or parser."""
    found = (text for start, text in _YAML_PROBLEMS.items() if (error.problem or "").startswith(start))
    problem = next(found, "unexpected text")
    if error.context_mark is not None:  # the contexts are constant, such as "while scanning a quoted scalar"
        problem += f" ({error.context} from line {error.context_mark.line + 1})"
    return Malformed(problem) if error.problem_mark is None else Malformed.at(error.problem_mark, problem)


def explain_repeated(text: str, key: Node, first: Node) -> Malformed:
    """Return the error for a key that its YAML mapping already has."""
    return Malformed.within(text, key.start, f"the key of line {_find_last_line(text[: first.start])} is repeated")


def check_toml_keys(text: str) -> None:
    """Raise ``Malformed`` for a long dotted key. The time of ``tomllib`` grows faster than the square of its names."""
    if re.search(_LONG_TOML_KEY, text):
        raise Malformed(f"{TOO_DEEP}: more than {_TOML_KEY_PARTS_MAX} names in a dotted key")


def explain_toml(error: ValueError, text: str) -> Malformed:
    """Return the replacement for an error of ``tomllib``."""
    found = _TOML_ERROR.fullmatch(str(error))
    if found is None:
        return Malformed("a value is out of range")
    problem = found[1].strip().replace("Cannot declare", "A table is there twice")
    return Malformed(
        f"{problem}, at {found[2] or describe_place(text)}", int(found[3] or _find_last_line(text)), problem
    )
