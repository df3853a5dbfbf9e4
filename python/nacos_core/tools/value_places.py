"""Finds the places of secrets in one content, and the references that leave its finished content as it is."""

import re
from bisect import bisect_right
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Final
from urllib.parse import unquote

from nacos_core import _core
from nacos_core.common.content_types import DEFAULT_TYPE, format_of
from nacos_core.common.names import Key
from nacos_core.features.config.hiding import MASK
from nacos_core.features.config.secret_values import REFERENCE, read_secrets
from nacos_core.features.config.spellings import find_known
from nacos_core.features.values.changes import VALUE_BYTES_MAX
from nacos_core.features.values.filling import TEMPLATE_BYTES_MAX
from nacos_core.migration.model import Config
from nacos_core.tools.value_names import Settings

PLACES_COUNT_MAX: Final = 1000
"""Secrets of one content. Each is tried by filling in the whole content."""

Texts = Mapping[tuple[str, str], tuple[str, bool]]
"""Values as ``Template.fill`` takes them."""

IN_COMMENT: Final = "it is in a comment that cannot carry it as a reference: delete it"
IN_KEY: Final = "no reference can stand there, for example in a key: move it by hand"
RESPELLED: Final = "a reference would write it with other quotes or escapes: put it into quotes, or move it by hand"

_OPENING: Final = "${{"
_ESCAPED_OPENING: Final = "${{ '${{' }}"
_TRIAL: Final = ("", "0.trial")
_URL_CHARACTERS_MAX: Final = 2000
_ends_as_url = re.compile(r"://(?:[^\s/@:]*+:|\S*[?&][\w.-]++=)\Z").search
_line_break = re.compile(r"\r\n?|\n")


@dataclass(slots=True)
class Place:
    """A secret in a content."""

    key: Key
    start: int
    end: int
    line: int
    text: str = field(repr=False)
    """As the application reads it."""
    setting: str = ""
    """The last keys that lead to it."""
    modifier: str = ""
    note: str = ""
    """A limit for later texts of its value."""
    obstacle: str = ""
    """Why it cannot become a reference."""
    is_doubtful: bool = False
    """It has the text of a secret, but its key is harmless."""

    @property
    def label(self) -> str:
        """Its name in the plan and in options."""
        return f"{self.key[1]}/{self.key[2]}:{self.line}"


class Source:
    """A configuration with its secrets.

    Args:
        stored: the values that it may refer to already, as far as their texts are known.
    """

    def __init__(self, key: Key, config: Config, stored: Texts) -> None:
        self.key, self.config, self._stored = key, config, stored
        self._content, self._format = config.content, format_of(key[2], config.type)
        self.places: list[Place] = []
        self.obstacle = ""
        """Why it cannot become a template."""

    def find_secrets(self) -> None:
        """Add the places that keys and patterns give away."""
        if self.config.encrypted_data_key or self.key[2].startswith("cipher-"):
            self.obstacle = "its clients encrypt it, so it cannot be a template"
        elif len(self._content.encode()) > TEMPLATE_BYTES_MAX:
            self.obstacle = f"it is not searched, because a template has at most {TEMPLATE_BYTES_MAX} bytes: split it"
        if self.obstacle:
            self.places.append(Place(self.key, 0, len(self._content), 1, "", obstacle=self.obstacle))
            return
        secrets = read_secrets(self._content, self._format)
        self.places += [self._locate(it.start, it.end, it.value) for it in secrets if it.value.strip() != MASK]

    def find_copies(self, texts: Collection[str]) -> None:
        """Add the other places that have one of these texts."""
        if not (spans := find_known(self._content, texts)):
            return
        is_taken = bytearray(len(self._content))
        taken = [(it.start, it.end) for it in self.places] + [it.span() for it in REFERENCE.finditer(self._content)]
        for start, end in taken:
            is_taken[start:end] = b"\1" * (end - start)
        for start, end in sorted(spans, key=lambda span: span[0] - span[1]):
            if is_taken.find(1, start, end) < 0:
                is_taken[start:end] = b"\1" * (end - start)
                source = self._content[start:end]
                spelled = (each for each in sorted(texts, key=len, reverse=True) if find_known(source, [each]))
                self.places.append(self._locate(start, end, source if source in texts else next(spelled, source)))
                self.places[-1].is_doubtful = True
        self.places.sort(key=lambda each: each.start)

    def try_places(self) -> None:
        """Give each place its setting, and either a modifier that keeps the bytes or an obstacle."""
        if not self.places or not self.places[0].text:
            return
        if len(self.places) + self._content.count(_OPENING) * (not self.config.values) > PLACES_COUNT_MAX:
            self.obstacle = f"it has more than {PLACES_COUNT_MAX} secrets and `{_OPENING}`: split it"
        self.obstacle = self.obstacle or self._check_content()
        settings = Settings(self._content, self._format)
        for place in self.places:
            place.setting, is_whole = settings.describe(place.start, place.end)
            place.obstacle = self.obstacle or self._try_place(place)
            if self._format == DEFAULT_TYPE:
                place.note = "type text: never quoted"
            elif place.modifier == "comment":
                place.note = "in a comment, which gets later texts too"
            elif not is_whole and place.modifier != "url":
                place.note = "part of a longer text"

    def build_template(self, references: Sequence[tuple[Place, tuple[str, str]]]) -> str | None:
        """Return the content with references at these places; None unless clients would get the same bytes."""
        template = self._write(references)
        try:
            is_same = self._fill(template, {name: (it.text, True) for it, name in references}) == self._finished
        except ValueError:
            return None
        return template if is_same else None

    def _locate(self, start: int, end: int, text: str) -> Place:
        return Place(self.key, start, end, bisect_right(self._line_starts, start) + 1, text)

    @cached_property
    def _line_starts(self) -> list[int]:
        return [each.end() for each in _line_break.finditer(self._content)]

    @cached_property
    def _finished(self) -> bytes:
        return self._fill(self._content, {}) if self.config.values else self._content.encode()

    @cached_property
    def _openings(self) -> list[int]:
        """The positions of the texts that a template would take for references. It ignores those in comments."""
        if self.config.values:
            return []
        starts = [each.start() for each in re.finditer(re.escape(_OPENING), self._content)]
        numbered = self._replace([(at, at + len(_OPENING), f"${{{{ {at} }}}}") for at in starts])
        return [int(name) for _, name in _core.Template(numbered.encode(), self._format).references]

    def _check_content(self) -> str:
        try:
            is_same = self._fill(self._write([]), {}) == self._finished
        except ValueError as error:
            return f"it cannot be a template ({error})"
        return "" if is_same else f"as a template, its `{_OPENING}` would get other quotes or escapes: move it by hand"

    def _try_place(self, place: Place) -> str:
        """Set the text and the modifier that keep the bytes, or return the obstacle."""
        if len(place.text.encode(errors="surrogatepass")) > VALUE_BYTES_MAX:
            return f"a value has at most {VALUE_BYTES_MAX} bytes"
        try:
            if _TRIAL not in _core.Template(self._write([(place, _TRIAL)]).encode(), self._format).references:
                place.modifier = "comment"
                return IN_COMMENT if self.build_template([(place, _TRIAL)]) is None else ""
        except ValueError:
            return IN_KEY
        found = place.text
        for spelling in list(self._list_spellings(place)):
            place.text, place.modifier = spelling
            if self.build_template([(place, _TRIAL)]) is not None:
                return ""
        place.text, place.modifier = found, ""
        return RESPELLED

    def _list_spellings(self, place: Place) -> Iterator[tuple[str, str]]:
        text, source = place.text, self._content[place.start : place.end]
        if _ends_as_url(self._content[max(place.start - _URL_CHARACTERS_MAX, 0) : place.start]):
            yield unquote(text), "url"
        yield from ((text, ""), (text, "bare"), (text.strip(), ""), (source, ""))

    def _write(self, references: Sequence[tuple[Place, tuple[str, str]]]) -> str:
        edits = []
        for place, name in references:
            words = "/".join(filter(None, name)) + (place.modifier and f" | {place.modifier}")
            edits.append((place.start, place.end, f"${{{{ {words} }}}}"))
        return self._replace(edits + [(at, at + len(_OPENING), _ESCAPED_OPENING) for at in self._openings])

    def _replace(self, edits: list[tuple[int, int, str]]) -> str:
        """Return the content with these edits, except those that begin within an earlier or a longer one."""
        parts, at = list[str](), 0
        for start, end, text in sorted(edits, key=lambda each: (each[0], -each[1])):
            if start >= at:
                parts += (self._content[at:start], text)
                at = end
        return "".join((*parts, self._content[at:]))

    def _fill(self, content: str, new: Texts) -> bytes:
        template = _core.Template(content.encode(), self._format)
        unknown = ("unknown", True)
        return template.fill({it: new.get(it) or self._stored.get(it, unknown) for it in template.references})
