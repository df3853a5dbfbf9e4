"""The one tree for YAML, JSON and TOML, which knows where each part is written."""

from collections.abc import Callable, Sequence
from enum import IntEnum
from typing import Final, Literal

import msgspec

type Spend = Callable[[int], None]
"""Pays for work before it is done, in steps of about a microsecond. It ends a reading by raising an error."""

DEPTH_MAX: Final = 50
"""Collections that may surround a value, as in SnakeYAML."""
LENIENT_DEPTH_MAX: Final = 64
"""The same for ``Tolerance.ANY``."""


class Tolerance(IntEnum):
    """The doubtful texts that a reading accepts. Each level accepts all texts of the levels before it.

    ``tests/formats/test_doubtful_inputs.py`` has examples for each level.
    """

    NONE = 0
    """Only texts that the parsers of Spring Boot accept. Validation predicts whether an application starts."""
    OTHER_PARSERS = 1
    """Also YAML that only PyYAML accepts. Python programs bind such contents."""
    SOURCE_FILES = 2
    """Also the placeholders of Maven, and JSON with comments and final commas. People compare such contents."""
    ANY = 3
    """Also near misses, such as JSON with single quotes. Masking finds more secrets in a tree than in plain text."""

    @property
    def depth_max(self) -> int:
        """The number of collections that may surround a value."""
        return LENIENT_DEPTH_MAX if self is Tolerance.ANY else DEPTH_MAX


class Node(msgspec.Struct, eq=False):
    """A mapping, a list or a single value.

    An alias has the kind, the children and the text of its target, but its own place.
    """

    kind: Literal["mapping", "list", "scalar"]
    start: int
    end: int
    """Its place includes quotes, brackets, and in YAML its anchor and its tag."""
    text: str = ""
    """The text of a scalar, without quotes and escapes."""
    style: str = ""
    """The opening mark: quotes, a bracket, or ``|`` or ``>`` for a block of YAML. Empty if there is none."""
    tag: str = ""
    """The tag that is written in YAML. ``yaml_types.type_of`` also knows the types of the other values."""
    has_anchor: bool = False
    children: Sequence[Node] = ()
    """A mapping has keys and values in turn."""
    target: Node | None = None
    """The node that an alias repeats."""

    @property
    def pairs(self) -> list[tuple[Node, Node]]:
        """The keys of a mapping with their values."""
        if self.kind != "mapping":
            return []
        return list(zip(self.children[::2], self.children[1::2], strict=True))

    @property
    def items(self) -> Sequence[Node]:
        """The items of a list."""
        return self.children if self.kind == "list" else ()

    @property
    def original(self) -> Node:
        """The target of an alias, or else the node itself. A visit of each original bounds the work for aliases."""
        return self.target or self

    @property
    def is_alias(self) -> bool:
        """Whether its value is written elsewhere."""
        return self.target is not None

    @property
    def is_flow(self) -> bool:
        """Whether it is a collection in brackets."""
        return self.style in ("[", "{")

    @property
    def is_omitted(self) -> bool:
        """Whether nothing is written, as for the value of ``key:``."""
        return self.start == self.end


def spend_nothing(steps_count: int) -> None:
    """Allow any work. The caller has another limit, such as the length of the content."""
