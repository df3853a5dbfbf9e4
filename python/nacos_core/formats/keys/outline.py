"""The keys of a content with their places, whatever its format."""

import re
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import ClassVar, Final, NamedTuple, Self, TypeAlias

from nacos_core.errors import ConfigRefused
from nacos_core.formats.keys.names import is_condition, split_item, split_levels
from nacos_core.formats.parse_errors import Malformed
from nacos_core.results.keys import KeyType

LINE_END: Final = re.compile(r"\r\n|\r|\n")
REPEATED: Final = "it is set more than once"
_REST_OF_LINE: Final = re.compile(r"[^\r\n]*+")
_BEFORE_COMMENT: Final = re.compile(r"[ \t,]*+")
_SCOPE_CHARACTERS_MAX: Final = 256


class Uncertain(ConfigRefused):
    """A content cannot be read by key, or a key has no certain place. The text quotes no value."""


class Single(NamedTuple):
    """A value that is no list. It is equal for values that applications read alike, in any quotes."""

    type: KeyType
    text: str
    tag: str = ""
    """A type of YAML that ``type`` does not tell, such as ``binary``."""


Value: TypeAlias = Single | list["Value"] | dict[str, "Value"]
"""A mapping stands only within a list, or is empty."""
Span: TypeAlias = tuple[int, int]
type Reveal = Callable[[Single, Span | None], Single]
"""Returns a single value as people get it. The span is the place that spells it alone, if there is one."""


@dataclass(eq=False)
class Part:
    """One stretch of a content that gives a key its value, or some items of its list."""

    name: str
    """The whole dotted name. For items of a list it is that of the first, such as ``hosts[0]``."""
    values: dict[str, Single]
    """The single values, by their names behind that of the setting: ``""``, or such as ``[0].port``."""
    key_start: int
    start: int
    end: int
    """The place of the value, with its quotes."""
    obstacle: str = ""
    """Why it can be neither copied nor replaced."""
    is_vacant: bool = False
    """It is an empty section, which may get keys."""
    comments: Sequence[str] = ()
    """The comments within the value."""
    places: Mapping[str, Span] = field(default_factory=dict)
    """The places of ``values``, as far as they are known. Without one, a secret masks all items of a list."""

    @property
    def has_items(self) -> bool:
        """Whether its key names an item. Its value then makes sense only together with that key."""
        return bool(split_item(self.name).item)


@dataclass
class Setting[P: Part]:
    """A key with its value. A list is one value, however it is spelled, because applications replace it as a whole."""

    name: str
    scope: str
    """The profiles of its document."""
    document: int
    parts: list[P] = field(default_factory=list)
    """Only a list can have several."""
    values: dict[str, Single] = field(default_factory=dict)
    """Those of all parts. They are equal for values that applications read alike."""
    obstacle: str = ""

    @property
    def key(self) -> str:
        """Its name for people."""
        return f"{self.name}@{self.scope}" if self.scope else self.name

    @property
    def single(self) -> Single | None:
        """Its value, unless that is a list."""
        single = self.values.get("") if len(self.values) == 1 else None
        return None if single is None or single.type == "list" else single

    @property
    def type(self) -> KeyType:
        """The type of its value."""
        return "list" if self.single is None else self.single.type

    @property
    def is_vacant(self) -> bool:
        """Whether it is an empty section, which may get keys."""
        return all(each.is_vacant for each in self.parts)

    @property
    def comments(self) -> set[str]:
        """The comments within its value."""
        return set().union(*(each.comments for each in self.parts))

    @property
    def spans(self) -> list[tuple[int, int]]:
        """The places that spell its value. Items are spelled with their keys."""
        is_plain = len(self.parts) == 1 and not self.parts[0].has_items
        return [(each.start if is_plain else each.key_start, each.end) for each in self.parts]

    def add(self, part: P) -> None:
        """Add a part. If it repeats a key, its value counts, as in Spring."""
        is_repeated = not self.values.keys().isdisjoint(part.values)
        self.obstacle = REPEATED if is_repeated else self.obstacle or part.obstacle
        if is_repeated and not part.has_items:
            self.parts.clear()
            self.values.clear()
        self.parts.append(part)
        self.values |= part.values


class Edit(NamedTuple):
    """A new text for a place."""

    start: int
    end: int
    text: str


class ItemEditor(ABC):
    """Edits single items of one list. The other items and their comments stay."""

    @abstractmethod
    def replace(self, index: int, value: Single) -> Edit:
        """Return the edit that gives an item, which is a single value, another one."""

    @abstractmethod
    def insert(self, added: Mapping[int, Sequence[Value]]) -> Iterable[Edit]:
        """Return the edits that add items before those with these indexes."""

    @abstractmethod
    def remove(self, indexes: Collection[int]) -> Iterable[Edit]:
        """Return the edits that remove items, with the comments in their lines."""


class Outline[P: Part](ABC):
    """A content that was read. Raises ``Uncertain`` or ``Malformed`` if it does not parse.

    Args:
        skipped: places whose keys it leaves out, from ``focus.Index``. It can then add and remove no key.
    """

    has_types: ClassVar[bool] = True
    """False if all single values are texts."""
    has_relaxed_names: ClassVar[bool] = False
    """Spring reads this format, and so takes ``max-size`` and ``maxSize`` for one key."""
    has_json_lists: ClassVar[bool] = False
    """It has no lists of its own, so applications take a text in JSON for one."""
    comment_signs: ClassVar[tuple[str, ...]] = ("#",)
    empty_list: ClassVar[Value] = []
    """The value of a list whose last item was removed."""

    def __init__(self, text: str, replace_references: Callable[[str], str], skipped: Sequence[Span] = ()) -> None:
        self.text, self._replace_references = text, replace_references
        self.readable = replace_references(self._blank(skipped))
        """The text that is parsed. Numbers of the same length stand for its references."""
        self.expanded_count = 0
        """Its size with expanded aliases and whole names, if its format has those."""
        self.settings: dict[str, Setting[P]] = {}
        """By their keys, in the order of the content."""
        self.scopes: list[str] = []
        """The profiles of each document."""
        self.conditions: list[list[P]] = []
        """The parts that name those profiles."""
        for document in self._read():
            self._add_document(document)

    @abstractmethod
    def _read(self) -> Iterator[Sequence[P]]:
        """Yield the parts of each document."""

    @abstractmethod
    def take(self, source: Self, chosen: Sequence[Setting[P]]) -> Iterable[Edit]:
        """Return the edits that give this content some settings of another one in the same format."""

    @abstractmethod
    def draft(self, name: str, scope: str, value: Value) -> tuple[Self, Setting[P]]:
        """Return a source for ``take`` with its only setting, which is spelled in the style of this content."""

    @abstractmethod
    def remove(self, setting: Setting[P]) -> Iterable[Edit]:
        """Return the edits that remove a setting, and the sections that have no other keys."""

    @abstractmethod
    def list_name_spans(self, setting: Setting[P]) -> Iterable[tuple[int, int]]:
        """Return the places that spell the name of a setting."""

    def strip_quotes(self, written: str) -> str:
        """Return a single value without the quotes of its format."""
        return written

    def spell_boolean(self, is_on: bool, given: str, old: str) -> str:
        """Return the text of a switch that a person has typed as ``given``, in the place of ``old``."""
        return "true" if is_on else "false"

    def has_same_radix(self, given: str, old: str) -> bool:
        """Return whether a text is a number like the old one, which is not decimal. It is then written as it is."""
        return False

    def adapt(self, value: Value) -> Value:
        """Return a value as this format would read it back."""
        if isinstance(value, list):
            return [self.adapt(each) for each in value]
        if isinstance(value, dict):
            return {name: self.adapt(each) for name, each in value.items()}
        return value if self.has_types or value.type == "null" else Single("text", value.text)

    def open_list(self, setting: Setting[P]) -> ItemEditor | None:
        """Return an editor for the items of a list that has some. With None, the list is written as a whole."""
        return None

    def complete(self, text: str, other: Single) -> str:
        """Return the text of an item as it is written beside another one."""
        return text

    def check_older_readers(self, before: Self, written: Collection[str]) -> None:
        """Raise ``Uncertain`` if older readers of the format misread a written key, or what they could read before."""
        return

    def read_value(self, setting: Setting[P], reveal: Reveal) -> Value:
        """Return the value of a setting, with each single value as ``reveal`` returns it."""
        places = {name: place for part in setting.parts for name, place in part.places.items()}
        if setting.single is not None:
            return _nest([([], reveal(setting.single, places.get("", setting.spans[0])))])
        return _nest([(split_levels(name), reveal(each, places.get(name))) for name, each in setting.values.items()])

    def list_comments(self, setting: Setting[P]) -> set[str]:
        """Return the comments within a value, and the one in its last line."""
        span = self._find_trailer(setting.parts[-1].end)
        return setting.comments | ({self.text[span[0] : span[1]]} if span else set())

    def list_comment_spans(self, setting: Setting[P], earliest: int) -> list[Span]:
        """Return the comments directly above a key and in its line, with their signs. All begin after ``earliest``."""
        part, spans = setting.parts[0], list[Span]()
        at = part.key_start
        while at and self.text[at - 1] in " \t":
            at -= 1
        if at and self.text[at - 1] not in "\r\n":  # the line belongs to another key
            return []
        while at > earliest:
            end = at - (2 if self.text.endswith("\r\n", 0, at) else 1)
            at = max(self.text.rfind(each, max(earliest - 1, 0), end) for each in "\r\n") + 1
            line = self.text[at:end].lstrip(" \t") if at >= earliest else ""
            if not line.startswith(self.comment_signs) or line.rstrip()[1:] == "---":  # that separates documents
                break
            spans.append((end - len(line), end))
        trailer = self._find_trailer(self._find_head_end(part))
        return [*reversed(spans), *([trailer] if trailer else [])]

    def _find_head_end(self, part: P) -> int:
        """Return the position behind which the line of a key may have a comment."""
        return part.end

    def _find_trailer(self, at: int) -> Span | None:
        found = _BEFORE_COMMENT.match(self.text, at)
        assert found, "the pattern matches every text"
        has_comment = self.text.startswith(self.comment_signs, found.end())
        return (found.end(), self.find_line_end(found.end())) if has_comment else None

    def _read_draft(self, text: str, scope: str) -> tuple[Self, Setting[P]]:
        try:
            source = type(self)(text, self._replace_references)
        except Malformed as error:  # its place is in a text that the user never sees
            raise Uncertain(f"the key cannot be written: {error.problem}") from None
        (setting,) = source.settings.values()
        setting.scope = scope
        return source, setting

    def spell(self, setting: Setting[P]) -> str:
        """Return the value of a setting as it is written."""
        return "\n".join(self.text[start:end] for start, end in setting.spans)

    def find_line_end(self, at: int) -> int:
        """Return the position of the next line break, or the end."""
        rest = _REST_OF_LINE.match(self.text, at)
        assert rest, "the pattern matches every text"
        return rest.end()

    def find_line_start(self, at: int) -> int:
        """Return the position behind the last line break, or 0."""
        start = self.text.rfind("\n", 0, at) + 1
        return self.text.rfind("\r", start, at) + 1 or start

    def remove_lines(self, start: int, end: int) -> Edit:
        """Return the edit that removes the lines of a place, with one line break."""
        start, end = self.find_line_start(start), self.find_line_end(end)
        if line_break := LINE_END.match(self.text, end):
            return Edit(start, line_break.end(), "")
        # The last line has no line break, so the one that becomes the last loses its own.
        return Edit(len(self.text[:start].removesuffix("\n").removesuffix("\r")), end, "")

    def append_lines(self, lines: str) -> Edit:
        """Return the edit that adds lines to a content without keys."""
        end = len(self.text.rstrip("\r\n"))
        return Edit(end, end, f"\n{lines}") if end else Edit(0, 0, f"{lines}\n")

    def apply(self, edits: Iterable[Edit]) -> str:
        """Return the edited content, with its own line ends. Edits of one position keep their order."""
        first_end = LINE_END.search(self.text)
        line_end = first_end[0] if first_end else "\n"
        pieces, at = [], 0
        for each in sorted(edits, key=lambda each: each.start):
            pieces += [self.text[at : each.start], LINE_END.sub(line_end, each.text)]
            at = max(at, each.end)
        return "".join([*pieces, self.text[at:]])

    def _blank(self, spans: Sequence[Span]) -> str:
        """Return the text with comments of the same length at some places; for JSON, with spaces."""
        parts, at, sign = list[str](), 0, "#" if "#" in self.comment_signs else ""
        for start, end in spans:
            parts += self.text[at:start], sign.ljust(end - start - 1), "\n"
            at = end
        return "".join([*parts, self.text[at:]])

    def _add_document(self, parts: Sequence[P]) -> None:
        self.conditions.append([each for each in parts if is_condition(each.name)])
        scope, own = self._spell_scope(self.conditions[-1]), dict[str, Setting[P]]()
        for part in parts:
            name = split_item(part.name).list_name
            if name not in own:
                own[name] = Setting(name, scope, len(self.scopes))
            own[name].add(part)
        for each in own.values():
            if each.key in self.settings:  # documents with the same profiles count as one
                each.obstacle = REPEATED
            self.settings[each.key] = each
        self.scopes.append(scope)

    def _spell_scope(self, parts: Sequence[P]) -> str:
        conditions = [self.text[each.start : each.end] for each in parts]
        scope = re.sub(r"""[\s"'\[\]]""", "", "&".join(conditions))
        if len(scope) > _SCOPE_CHARACTERS_MAX:
            raise Uncertain("one of its documents names too many profiles")
        return scope


def _nest(singles: list[tuple[list[int | str], Single]]) -> Value:
    """Return the value that has these single values at these ways. Items follow their indexes, without gaps."""
    groups: dict[int | str, list[tuple[list[int | str], Single]]] = {}
    for way, single in singles:
        if way:
            groups.setdefault(way[0], []).append((way[1:], single))
    if not groups:
        single = singles[-1][1]
        return [] if single.type == "list" else {} if single.type == "section" else single
    if all(isinstance(each, int) for each in groups):
        return [_nest(groups[each]) for each in sorted(groups)]
    return {str(name): _nest(group) for name, group in groups.items()}
