"""The keys of a content with their places, whatever its format."""

import re
from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

from nacos_core.errors import ConfigRefused

LINE_END: Final = re.compile(r"\r\n|\r|\n")
_REST_OF_LINE: Final = re.compile(r"[^\r\n]*+")
_SCOPE_CHARACTERS_MAX: Final = 256
_CONDITIONS: Final = ("spring.profiles", "spring.config.activate.onprofile", "spring.config.activate.oncloudplatform")


class Uncertain(ConfigRefused):
    """A content cannot be read by key, or a key has no certain place. The text quotes no value."""


@dataclass
class Setting:
    """A key with its value. A list is one value, because applications replace it as a whole."""

    name: str
    value: object
    """Equal for values that applications read alike."""
    start: int
    end: int
    """The place of the value, with its quotes."""
    obstacle: str = ""
    """Why it can be neither copied nor replaced."""
    is_vacant: bool = False
    """It is an empty section, which may get keys."""
    comments: Sequence[str] = ()
    """Those within the value."""
    scope: str = ""
    """The profiles of its document."""
    document: int = 0

    @property
    def key(self) -> str:
        """Its name for people."""
        return f"{self.name}@{self.scope}" if self.scope else self.name


class Edit(NamedTuple):
    """A new text for a place."""

    start: int
    end: int
    text: str


class Outline(ABC):
    """A content that was read. Raises ``Uncertain`` if it does not parse."""

    def __init__(self, text: str, readable: str) -> None:
        """Read ``readable``, in which numbers of the same length stand for the references of ``text``."""
        self.text, self.readable = text, readable
        self.settings: dict[str, Setting] = {}
        self.scopes: list[str] = []
        """That of each document."""
        for document in self._read():
            self._add_document(document)

    @abstractmethod
    def _read(self) -> Iterator[Sequence[Setting]]:
        """Yield the settings of each document."""

    @abstractmethod
    def take(self, source: "Outline", chosen: Sequence[Setting]) -> Iterable[Edit]:
        """Return the edits that give this content some settings of another one in the same format."""

    def _add_document(self, settings: Sequence[Setting]) -> None:
        conditions = [self.text[each.start : each.end] for each in settings if relax(each.name) in _CONDITIONS]
        scope = re.sub(r"""[\s"'\[\]]""", "", "&".join(conditions))
        if len(scope) > _SCOPE_CHARACTERS_MAX:
            raise Uncertain("one of its documents names too many profiles")
        for each in settings:
            each.scope, each.document = scope, len(self.scopes)
            if each.key in self.settings:
                each.obstacle = "it is set more than once"
            self.settings[each.key] = each
        self.scopes.append(scope)

    def find_line_end(self, at: int) -> int:
        """Return the position of the next line break, or the end."""
        rest = _REST_OF_LINE.match(self.text, at)
        assert rest, "the pattern matches every text"
        return rest.end()

    def apply(self, edits: Iterable[Edit]) -> str:
        """Return the edited content, with its own line ends. Edits of one position keep their order."""
        line_end = found[0] if (found := LINE_END.search(self.text)) else "\n"
        parts, at = [], 0
        for each in sorted(edits, key=lambda each: each.start):
            parts += [self.text[at : each.start], LINE_END.sub(line_end, each.text)]
            at = each.end
        return "".join([*parts, self.text[at:]])


def relax(name: str) -> str:
    """Return the form in which Spring takes ``max-size`` for ``maxSize``, and an item for a part of its list."""
    return re.sub(r"[-_]|\[\d*].*", "", name).lower()


def list_sections(name: str) -> list[str]:
    """Return ``a.b`` and ``a`` for ``a.b.c``. Only the first levels count, which bounds the work."""
    parts = name.split(".", 32)
    return [".".join(parts[:count]) for count in range(len(parts) - 1, 0, -1)]
