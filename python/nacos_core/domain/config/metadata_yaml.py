"""Metadata of archives: a list of flat maps in YAML, one for each configuration.

The writer quotes all values but simple words. The reader accepts all forms of YAML. It works event by event, so
neither deep nesting nor many values make it expensive, and other threads can run in between.
"""

import base64
import json
import re
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Final

from nacos_core import limits
from nacos_core.formats import spaces
from nacos_core.formats.parse_errors import Malformed

if TYPE_CHECKING:
    import yaml

ARCHIVE_FIELDS_COUNT_MAX: Final = 64
"""Fields that the metadata of an archive may have per configuration."""


class MetadataIllegal(Malformed):
    """The text is not a valid list of metadata. The message names the line."""


def write(items: Iterable[dict[str, str | None]], *, quotes_words: bool = False) -> Iterator[str]:
    """Yield the text, one item at a time. Values that are None are omitted."""
    before = "metadata:\n"
    for item in items:
        given = [f"{name}: {quote(value, quotes_words)}\n" for name, value in item.items() if value is not None]
        if given:
            yield f"{before}- {'  '.join(given)}"
            before = ""
    if before:
        yield "metadata: []\n"


_unprintable = re.compile("[\x7f-\x9f\ud800-\udfff\u2028\u2029\ufeff\ufffe\uffff]")
_is_word = re.compile(r"(?!(?:y|n|yes|no|on|off|true|false|null)\Z)[a-z][\w.-]*", re.ASCII | re.IGNORECASE).fullmatch
"""A text that no version of YAML reads as something else."""


def quote(value: str, quotes_words: bool = False) -> str:
    """Return a text as a scalar of YAML, on one line."""
    if not quotes_words and _is_word(value):
        return value
    # All escapes of JSON are valid in YAML.
    return _unprintable.sub(lambda found: f"\\u{ord(found[0]):04x}", json.dumps(value, ensure_ascii=False))


_TAG: Final = "tag:yaml.org,2002:"
_FREE_TEXTS: Final = ("desc", "content")
"""Nacos writes them without quotes, whichever spaces they begin with."""
_NULLS: Final = frozenset({"", "~", "null", "Null", "NULL"})


_surrogates = re.compile(r"(?<!\\)((?:\\\\)*)\\u(d[89ab][0-9a-f]{2})\\u(d[c-f][0-9a-f]{2})", re.IGNORECASE)
"""A surrogate pair, as JSON escapes characters outside the basic plane. YAML does not allow surrogates."""


def read(text: str, items_count_max: int = limits.ARCHIVE_ENTRIES_COUNT_MAX) -> list[dict[str, str]]:
    """Return the items. Values that are null are omitted.

    Raises:
        MetadataIllegal: the text is not a valid list, or it has more than ``items_count_max`` items.
    """
    # Importing the library would make the start of a node noticeably slower.
    import yaml

    events = yaml.parse(_Chunks(text), getattr(yaml, "CSafeLoader", yaml.SafeLoader))
    try:
        return _read_items(events, items_count_max)
    except yaml.MarkedYAMLError as error:
        joined = _surrogates.sub(_join_surrogates, text) if "Unicode character escape" in str(error.problem) else text
        if joined != text:
            return read(joined, items_count_max)
        number = error.problem_mark.line + 1 if error.problem_mark else 1
        raise MetadataIllegal(spaces.add_hint(Malformed(f"line {number}: {error.problem}", number), text)) from None
    except (MetadataIllegal, spaces.OddSpace) as error:
        raise MetadataIllegal(spaces.add_hint(error, text)) from None
    except yaml.YAMLError as error:
        raise MetadataIllegal(" ".join(str(error).split())) from None


def _join_surrogates(found: re.Match[str]) -> str:
    character = chr(int(found[2], 16)) + chr(int(found[3], 16))
    return found[1] + character.encode("utf-16", "surrogatepass").decode("utf-16")


class _Chunks:
    """File over a text. Reading goes through a Python function, so that other threads can run between two chunks."""

    def __init__(self, text: str) -> None:
        self._text = text
        self._at = 0

    def read(self, count: int = 0, /) -> str:
        self._at += count
        return self._text[self._at - count : self._at]


def _read_items(events: Iterator[yaml.Event], count_max: int) -> list[dict[str, str]]:
    import yaml

    scalar_in = _Scalars()
    next(events)
    if not isinstance(event := next(events), yaml.DocumentStartEvent):
        raise _unexpected(event, "'metadata:'")
    if not isinstance(event := next(events), yaml.MappingStartEvent) or scalar_in(event := next(events)) != "metadata":
        raise _unexpected(event, "'metadata:'")
    if isinstance(event := next(events), yaml.ScalarEvent) and scalar_in(event) is None:
        _check_spaces(next(events), is_key=True)
        return []
    if not isinstance(event, yaml.SequenceStartEvent):
        raise _unexpected(event, "a list of items")
    items: list[dict[str, str]] = []
    while isinstance(event := next(events), yaml.MappingStartEvent):
        if len(items) == count_max:
            raise MetadataIllegal(f"more than {count_max} configurations are listed, far more than there are files")
        item: dict[str, str] = {}
        names: set[str] = set()
        while not isinstance(event := next(events), yaml.MappingEndEvent):
            name = scalar_in(_check_spaces(event, is_key=True))
            if not name or name in names or len(names) == ARCHIVE_FIELDS_COUNT_MAX:
                raise _unexpected(event, "another name" if name in names else "the end of the item")
            names.add(name)
            event = next(events) if name in _FREE_TEXTS else _check_spaces(next(events), is_key=False)
            if (value := scalar_in(event)) is not None:
                item[name] = value
        items.append(item)
    if not isinstance(event, yaml.SequenceEndEvent):
        raise _unexpected(event, "an item with names and values")
    _check_spaces(next(events), is_key=True)  # such an indentation ends the list
    return items


def _check_spaces(event: yaml.Event, *, is_key: bool) -> yaml.Event:
    """Return the event, unless a no-break space changes its meaning."""
    is_plain = not getattr(event, "style", '"')
    if is_plain and spaces.changes_plain_text(getattr(event, "value", ""), is_key=is_key):
        number = event.start_mark.line + 1 if event.start_mark else 1
        raise spaces.OddSpace(f"line {number}: {spaces.PROBLEM}", number)
    return event


class _Scalars:
    """Reads scalars and resolves aliases."""

    def __init__(self) -> None:
        self._anchors: dict[str, str | None] = {}

    def __call__(self, event: yaml.Event) -> str | None:
        """Return the value, or None for null. Raise ``MetadataIllegal`` for a list, a map or an unknown alias."""
        import yaml

        if isinstance(event, yaml.AliasEvent) and event.anchor in self._anchors:
            return self._anchors[event.anchor]
        if not isinstance(event, yaml.ScalarEvent):
            raise _unexpected(event, "a text")
        value: str | None = event.value
        if event.implicit[0]:  # plain
            value = None if value in _NULLS else value
        elif event.tag == f"{_TAG}null":
            value = None
        elif event.tag == f"{_TAG}binary":  # SnakeYAML writes texts with control characters like this
            try:
                value = base64.b64decode(event.value).decode()
            except ValueError:
                raise _unexpected(event, "a text in base64") from None
        if event.anchor:
            self._anchors[event.anchor] = value
        return value


def _unexpected(event: yaml.Event, expected: str) -> MetadataIllegal:
    line = event.start_mark.line + 1 if event.start_mark else 1
    return MetadataIllegal(f"line {line}: {expected} expected", line)
