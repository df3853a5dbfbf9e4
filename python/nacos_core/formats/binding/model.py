"""Properties: each value of a content, with the steps that lead to it."""

import re
from itertools import islice
from typing import Final, Literal, NamedTuple

from nacos_core.common.suggestions import most_similar
from nacos_core.formats.parse_errors import Malformed

STEPS_COUNT_MAX: Final = 100
"""The levels of the name of one property."""

_PART: Final = re.compile(r"\[((?>[^\[\]]|\[[^\[\]]*+\])*+)\]|([^.\[]++|\[[^.]*+)")
_NOT_ALPHANUMERIC: Final = re.compile(r"[\W_]+")


type Matching = Literal["exact", "any case", "any spelling"]


class Unbindable(ValueError):
    """A content cannot be read as settings. The message names places, and quotes no value."""

    def __init__(self, message: str, fault: Malformed | None = None, *, has_odd_space: bool = False) -> None:
        super().__init__(message)
        self.fault = fault
        """The error of the parser, if the content does not parse."""
        self.has_odd_space = has_odd_space
        """A no-break or wide space may be the cause."""


class BrokenStructure(Unbindable):
    """A content parses, but no environment or profile can make it load."""


class Scalar(NamedTuple):
    """A value without parts. An empty list or mapping is one, too."""

    text: str
    """As it is written, without quotes and escapes."""
    plain: object
    """With the type that its format gives it."""
    spring: object
    """With the type that Spring's loader gives it."""

    @classmethod
    def of(cls, text: str) -> Scalar:
        """Return a value that is a text for everyone."""
        return cls(text, text, text)

    @property
    def is_empty(self) -> bool:
        """Return whether it is null, or an empty text, list or mapping."""
        return self.spring == ""

    @property
    def spring_text(self) -> str:
        """Return the text that Java makes of it: ``1.10`` without quotes is ``1.1``, and ``NO`` is ``false``."""
        if isinstance(self.spring, bool):
            return str(self.spring).lower()
        if isinstance(self.spring, float):
            return _format_double(self.spring)
        return str(self.spring) if isinstance(self.spring, int | str) else self.text


class Step(NamedTuple):
    """A part of the name of a property."""

    name: str
    is_bracketed: bool = False
    is_joined: bool = False
    """It is written in one key with the step before it."""
    key: Scalar | None = None
    """The key of a mapping that begins with this step. In properties, each step is a key."""
    key_steps_count: int = 1

    @property
    def number(self) -> int | None:
        """Return its number in a list, if it can be one."""
        name = self.name
        return int(name) if name.isdigit() and name.isascii() and len(name) < 10 else None

    @property
    def is_item(self) -> bool:
        """Return whether it is written as an item of a list."""
        return self.is_bracketed and self.key is None and self.number is not None


class Property(NamedTuple):
    """A value with its name."""

    steps: tuple[Step, ...]
    value: Scalar
    is_typed: bool = True
    """Its format has numbers and lists, which properties do not."""
    as_json: tuple[Property, ...] = ()
    """For a field with parts, the text of a variable stands for these."""
    variable: Matching | None = None
    """If it is a variable of an env file: how its name must match that of a field."""

    @property
    def name(self) -> str:
        """Return the name as Spring writes it."""
        return join_steps(self.steps)


def split_name(name: str) -> list[Step]:
    """Return the steps of ``a.b[0][c.d]``. There is at least one, and at most one beyond the limit."""
    steps: list[Step] = []
    for found in islice(_PART.finditer(name), STEPS_COUNT_MAX + 1):
        steps.append(Step(found[2] or found[1], is_bracketed=found[2] is None, is_joined=bool(steps)))
    return steps or [Step(name)]


def join_steps(steps: tuple[Step, ...]) -> str:
    """Return the opposite of ``split_name``."""
    return "".join(f"[{each.name}]" if each.is_bracketed else f".{each.name}" for each in steps).removeprefix(".")


def relax(name: str) -> str:
    """Return the form in which ``max-size``, ``maxSize`` and ``MAX_SIZE`` are equal."""
    return (name if name.isalnum() else _NOT_ALPHANUMERIC.sub("", name)).lower() or name


def is_similar(name: str, other: str) -> bool:
    """Return whether one relaxed name may be a misspelling of another. In a short one, a single slip weighs much."""
    if len(name) == len(other) >= 3:
        differing = [(a, b) for a, b in zip(name, other, strict=True) if a != b]
        if len(differing) == 1 or (len(differing) == 2 and differing[0] == differing[1][::-1]):
            return True
    return bool(most_similar(name, [other], 0.8))


def show_name(name: object) -> str:
    """Return a name for a message. Mask it if it may contain a secret: ``{password:secret}`` is a name in YAML."""
    text = str(name)
    return "*" if re.search(r"[:=]", text) or not text.isprintable() else text[:200]


def show_steps(steps: tuple[Step, ...]) -> str:
    """Do as ``show_name`` for the name of a property."""
    return join_steps(tuple(each._replace(name=show_name(each.name)) for each in steps))


def _format_double(number: float) -> str:
    if number == 0 or 1e-3 <= abs(number) < 1e7:
        return repr(number)
    if special := {"inf": "Infinity", "-inf": "-Infinity", "nan": "NaN"}.get(repr(number)):
        return special
    decimals_count = len(repr(abs(number)).partition("e")[0].replace(".", "").strip("0")) - 1
    shortest = next(
        text for count in range(max(1, decimals_count), 18) if float(text := f"{number:.{count}e}") == number
    )
    digits, exponent = shortest.split("e")
    return f"{digits}E{int(exponent)}"
