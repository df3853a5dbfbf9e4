"""Finds the places of secrets in one content, and the references that leave its finished content as it is."""

import re
from bisect import bisect_right
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cached_property
from typing import Final
from urllib.parse import unquote

from nacos_core import _core
from nacos_core.client.administration.extraction.fields import find_field, without_comment_marks
from nacos_core.client.administration.extraction.names import Settings
from nacos_core.client.any_server.model import Config
from nacos_core.common.names import Key
from nacos_core.common.wording import Message
from nacos_core.domain.values.misfits import check_places
from nacos_core.domain.values.rules import TEMPLATE_BYTES_MAX, VALUE_BYTES_MAX
from nacos_core.domain.values.syntaxes import URL_QUERY, URL_USER, Site, Trait, find_traits, read_site
from nacos_core.formats.content_types import DEFAULT_TYPE, ENV_TYPE, format_of, type_of_new_template
from nacos_core.formats.masking.hiding import MASK
from nacos_core.formats.masking.known_texts import find_known
from nacos_core.formats.masking.secret_names import Role, is_secret
from nacos_core.formats.masking.secret_patterns import scan_text
from nacos_core.formats.masking.secret_values import UNREAD, read_secrets
from nacos_core.formats.references import REFERENCE

PLACES_COUNT_MAX: Final = 1000
"""Secrets of one content. Each is tried by filling in the whole content."""

Texts = Mapping[tuple[str, str], tuple[str, bool]]
"""Values as ``Template.fill`` takes them."""

IN_COMMENT: Final = "it is in a comment that cannot carry it as a reference: delete it"
IN_KEY: Final = "no reference can stand there, for example in a key: move it by hand"
RESPELLED: Final = "a reference would write it with other quotes or escapes: put it into quotes, or move it by hand"
UNCERTAIN: Final = "it is a part of a longer text, and its end or its quoting is uncertain: move it by hand"
HAS_PLACEHOLDER: Final = "it has a placeholder, which the application replaces: move its parts by hand, or skip it"

_OPENING: Final = "${{"
_ESCAPED_OPENING: Final = "${{ '${{' }}"
_TRIAL: Final = ("", "0.trial")
_UNKNOWN: Final = ("unknown", True)
_FIELD_BYTES_MAX: Final = 8192
"""A secret within a longer text."""
_UNDECODED_URL: Final = re.compile(r"jdbc:(?!mysql|postgresql)")
"""Their drivers may take ``%40`` literally."""
_lead = re.compile(r"(?:\\?[\"']|&quot;|(?<==)\{|(?<=:)//)?(?>\$\{[\w.\[\]-]++:-?)*+")
"""The quote and the placeholders that a span of hiding may have before the secret."""
_has_placeholder = re.compile(r"\$\{[^{}]*+\}|\{\{[^{}]*+\}\}").search
_is_block = re.compile(
    r"\s*+(?:-{4,5} ?BEGIN .*END [A-Z\d ]++-{4,5}|(?>[A-Za-z\d+/]{16,}+\s*+)++[A-Za-z\d+/]*+=*+)\s*+", re.S
).fullmatch
"""A text in PEM or Base64. Hiding finds each of its lines."""
_end_of_word = re.compile(r"\S{0,300}+")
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
    obstacle: Message = ""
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
        type = config.type if config.values else type_of_new_template(key[2], config.type)
        self._content, self._format = config.content, format_of(key[2], type)
        self._traits = find_traits(key[2], self._format, config.content.encode())
        self.places: list[Place] = []
        self.obstacle = ""
        """Why it cannot become a template."""

    def find_secrets(self) -> None:
        """Add the places that keys and patterns give away."""
        if self.config.encrypted_data_key or self.key[2].startswith("cipher-"):
            self.obstacle = "its clients encrypt it, so it cannot be a template"
        elif len(self._content.encode()) > TEMPLATE_BYTES_MAX:
            self.obstacle = f"it is not searched, because a template has at most {TEMPLATE_BYTES_MAX} bytes: split it"
        elif (secrets := read_secrets(self._content, self._format)) and secrets[0].kind == UNREAD:
            self.obstacle = "it is not searched, because it has too many settings: split it"
        if self.obstacle:
            self.places.append(Place(self.key, 0, len(self._content), 1, "", obstacle=self.obstacle))
            return
        waiting = [self._locate(it.start, it.end, it.value) for it in secrets if it.value.strip() != MASK]
        if self._has_too_many(waiting) or (waiting and self._check_content()):
            self.places = waiting  # ``try_places`` names the obstacle
            return
        waiting.reverse()
        while waiting and len(self.places) <= PLACES_COUNT_MAX:
            found = waiting.pop()
            if not self.places or found.start >= self.places[-1].end:
                waiting += reversed(self._add_field(found))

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
        if self._has_too_many(self.places):
            self.obstacle = f"it has more than {PLACES_COUNT_MAX} secrets and `{_OPENING}`: split it"
        self.obstacle = self.obstacle or self._check_content()
        for place in self.places:
            place.setting, is_whole = self._settings.describe(place.start, place.end)
            place.obstacle = self.obstacle or place.obstacle or self._try_place(place) or self._find_misfit(place)
            if self._format == DEFAULT_TYPE:
                place.note = "type text: never quoted, so some texts are refused"
            elif place.modifier == "comment":
                place.note = "in a comment, which gets later texts too"
            elif not is_whole and place.modifier != "url" and self._format != ENV_TYPE:
                place.note = "part of a longer text: texts that would break it are refused"

    def build_template(self, references: Sequence[tuple[Place, tuple[str, str]]]) -> str | None:
        """Return the content with references at these places; None unless clients would get the same bytes."""
        template = self._write(references)
        texts = {name: (it.text, True) for it, name in references}
        # Until its upgrade is finished, a cluster stores a new template of the type env as text.
        formats = (ENV_TYPE, DEFAULT_TYPE) if self._format == ENV_TYPE and not self.config.values else (self._format,)
        try:
            is_same = all(self._fill(template, texts, each) == self._finished for each in formats)
        except ValueError:
            return None
        return template if is_same else None

    def _has_too_many(self, places: list[Place]) -> bool:
        escaped_count = 0 if self.config.values else self._content.count(_OPENING)  # each becomes a reference too
        return len(places) + escaped_count > PLACES_COUNT_MAX

    def _add_field(self, found: Place) -> list[Place]:
        """Add the password or the whole setting in a span of hiding. Return the other secrets in the rest of it."""
        try:
            place = self._find_field(found)
        except ValueError:
            place, found.obstacle = found, IN_KEY
        if place is None:
            place, found.obstacle = found, UNCERTAIN
        if _has_placeholder(place.text):
            place.obstacle = HAS_PLACEHOLDER
        while self.places and self.places[-1].end > place.start:  # a whole setting includes the earlier parts
            self.places.pop()
        if place is found or is_secret(Role.SECRET, place.text):  # the field may be a switch
            self.places.append(place)
        word = _end_of_word.match(self._content, found.end)  # the last password of several URLs needs its host
        rest = f"={self._content[place.end : word.end() if word else found.end]}"  # its first key begins no line
        offset, rest_end = place.end - 1, found.end - place.end + 1
        spans = sorted(scan_text(rest, ""), key=lambda span: (span[0], -span[1]))
        inside = [(first, min(end, rest_end)) for first, end in spans if first < rest_end]
        return [self._locate(offset + first, offset + end, rest[first:end]) for first, end in inside]

    def _find_field(self, found: Place) -> Place | None:
        """Return the place of a secret with its certain ends, or None. Raise ``ValueError`` if it is in no value."""
        content, leaf = self._content, self._settings.find_leaf(found.start)
        if _is_block(content):
            return self._locate(len(content) - len(content.lstrip()), len(content.rstrip()), content.strip())
        if leaf is not None and _is_block(leaf.value):
            return self._locate(leaf.start, leaf.end, leaf.value)
        # Without a format, and in the quotes of a property, the end of a value is only a guess of masking.
        has_certain_ends = self._format not in (DEFAULT_TYPE, ENV_TYPE) and leaf is not None and leaf.kind != "quoted"
        if has_certain_ends and leaf is not None and (leaf.start, leaf.end) == (found.start, found.end):
            return found
        return self._find_part(found)

    def _find_part(self, found: Place) -> Place | None:
        """Return the field that has a secret within a longer text, by the syntax that surrounds it."""
        lead = _lead.match(self._content, found.start)
        start = lead.end() if lead else found.start
        site = self._read_site(start)
        begins_variable = self._format == ENV_TYPE and not site.before
        if begins_variable and _is_block(found.text):
            return found
        field = ("", site.after) if begins_variable and Trait.LINE not in site.traits else find_field(site)
        return None if field is None else self._locate_field(start, *field)

    def _locate_field(self, at: int, head: str, tail: str) -> Place | None:
        """Return the place of a field that has these texts before and behind a position."""
        # ``_read_site`` sees only so far, and a field that comes near that limit may have been cut.
        if not (self._content.endswith(head, 0, at) and 0 < len(tail.encode()) < _FIELD_BYTES_MAX // 2):
            return None
        is_literal = self._content.startswith(tail, at) and "\\" not in tail
        length = len(tail) if is_literal else self._measure(at, tail)
        return self._locate(at - len(head), at + length, head + tail)

    def _insert_trial(self, at: int) -> str:
        """Return the template with a reference before a position."""
        return self._write([(Place(self.key, at, at, 0, "", modifier="comment"), _TRIAL)])

    def _read_site(self, at: int) -> Site:
        marked = self._insert_trial(at).encode()
        start = marked.index(f"{_OPENING} {_TRIAL[1]} ".encode())
        before, after, kind = _core.Template(marked, self._format).surroundings(start, _FIELD_BYTES_MAX)
        site = read_site(before, after, kind, self._traits | Trait.SECRET)
        return without_comment_marks(site) if kind == "comment" else site

    def _measure(self, at: int, text: str) -> int:
        """Return the length of a text with the escapes that it needs at a position."""
        short, long = (self._fill(self._insert_trial(at), {_TRIAL: (f"x{it}", True)}).decode() for it in ("", text))
        return max(len(long) - len(short), 1)

    def _find_misfit(self, place: Place) -> str:
        """Return the obstacle if the server would refuse the present text: an application may read another one."""
        marked = self._write([(place, _TRIAL)]).encode()
        texts = dict.fromkeys(_core.Template(marked, self._format).references, _UNKNOWN) | {_TRIAL: (place.text, True)}
        for each in check_places(self.key[2], self._format, marked, texts):
            if each is not None and each.reference == _TRIAL and not each.is_warning:
                return f"its quoting is uncertain ({each.why}): change it, or move it by hand"
        return ""

    @cached_property
    def _settings(self) -> Settings:
        return Settings(self._content, self._format)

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
        with suppress(ValueError):  # a reference before an anchor or a tag is no reference before a text
            site = self._read_site(place.start)
            is_in_url = any(each in (URL_USER, URL_QUERY) and not head for each, head in site.find_syntaxes())
            if is_in_url and not _UNDECODED_URL.search(site.before):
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

    def _fill(self, content: str, new: Texts, format: str = "") -> bytes:
        template = _core.Template(content.encode(), format or self._format)
        return template.fill({it: new.get(it) or self._stored.get(it, _UNKNOWN) for it in template.references})
