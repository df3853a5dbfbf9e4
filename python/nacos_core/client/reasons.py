"""The reasons of rejections that the client sends to the server.

Errors of parsers and validators may quote a value. So no text of an error is passed on: a reason consists only of
constant words, numbers of lines, and names that the program has declared.
"""

import re
from collections.abc import Collection, Iterable
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from nacos_core.formats.binding.model import Unbindable

_NAMED_COUNT: Final = 5
_PLACES: Final = re.compile(r"at `\$(?P<path>[^`]*)`$|(?:^|; )(?P<location>[^\s:]+): ")
"""The place in an error of msgspec, and those in the text that ``validation`` makes of an error of pydantic."""
_MISSING: Final = re.compile(r"^Object missing required field `([^`]*)`")
_EXPECTED: Final = re.compile(
    r"(?:^Expected `|: Input should be a valid )(int|integer|float|number|bool|boolean|str|string|array|list|object)\b"
)


def explain_syntax(error: Unbindable, format: str) -> str:
    """Return the reason for a content that cannot be parsed."""
    line = f", line {error.fault.line}" if error.fault and error.fault.line else ""
    return f"cannot be read as {format}{line}" + (": it has a no-break or wide space" if error.has_odd_space else "")


def explain_mismatch(error: Exception, schema: type, declared: Collection[str]) -> str:
    """Return the reason for a document that the class of the settings does not accept."""
    text = str(error)
    paths = [each["path"] or each["location"] or "" for each in _PLACES.finditer(text)]
    if missing := _MISSING.match(text):
        paths = [f"{paths[-1] if paths else ''}.{missing[1]}"]
    steps = [[step if step in declared else "*" for step in re.findall(r"\[[^]]*]|[^.[]+", path)] for path in paths]
    names = list(dict.fromkeys(".".join(each) for each in steps if set(each) - {"*"}))[:_NAMED_COUNT]
    if not names:
        return f"does not fit {getattr(schema, '__name__', 'the settings')}"
    if missing:
        return f"{names[0]} is missing"
    if len(names) == 1 and (expected := _EXPECTED.search(text)):
        return f"{names[0]}: expected {expected[1]}"
    return f"invalid or missing: {', '.join(names)}"


def explain_loss(steps: Iterable[str], declared: Collection[str]) -> str:
    """Return the reason for a field whose key seems to be misspelled now."""
    from nacos_core.formats.binding.model import relax  # commands do without it

    names = {relax(each): each for each in declared}
    name = ".".join(each if each in declared else names.get(relax(each), "*") for each in steps)
    return f"{name} has lost its value, and a similar key is new: is it misspelled or wrongly indented?"


def explain_failure(part: str, error: BaseException) -> str:
    """Return the reason for an exception in a part of the program."""
    return f"{part} raised {type(error).__name__}"
