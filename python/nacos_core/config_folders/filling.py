"""Fills in a template of a folder, for a client without a server.

The core does that if it is installed. The wheel for any platform has the simpler rules here. They give an application
the same values, but may write other quotes.
"""

import html
import json
import re
from collections.abc import Callable
from contextlib import suppress
from typing import Final, NamedTuple
from urllib.parse import quote

from nacos_core.common.optional_core import HAS_CORE
from nacos_core.domain.values.references import list_fillable

type Find = Callable[[str, str], tuple[str, bool]]
"""Returns the text of a namespace, or an empty text for its own, and a name; and whether it is a secret."""

_MARKER: Final = re.compile(
    r"\$\{\{ *(?:'\$\{\{'|(?:(?P<namespace>[\w-]+)/)?(?P<name>\w[\w.-]*) *(?:\| *(?P<modifier>\w+))?) *\}\}", re.ASCII
)
_TOKEN: Final = re.compile("\ue000([0-9]+)\ue001")
"""Takes the place of a marker while the places are sought. It has no sign that a format knows."""
_LITERAL: Final = re.compile(r"true|false|0|-?[1-9][0-9]{0,14}|(?!-?0\.000)-?(0|[1-9][0-9]{0,6})\.(0|[0-9]{0,7}[1-9])")
_STRING: Final = r'(?P<string>"(?:\\.|[^"\\])*")'
_PLACES: Final = {
    "json": rf"(?P<comment>//[^\n]*)|{_STRING}|(?P<bare>{_TOKEN.pattern})",
    "toml": rf"(?P<comment>#[^\n]*)|{_STRING}|(?P<raw>'[^']*')|(?P<bare>{_TOKEN.pattern})",
    "env": rf"(?P<comment>(?<!\S)#[^\n]*)|(?<==)(?:{_STRING}|(?P<raw>'[^']*')|(?P<bare>[^\s#]+(?: +[^\s#]+)*))",
    "properties": rf"(?m:(?P<comment>^[ \t]*[#!][^\n]*))|(?P<property>{_TOKEN.pattern})",
    "xml": rf"(?P<comment><!--.*?-->)|(?P<text><!\[CDATA\[.*?]]>)|(?P<markup>{_TOKEN.pattern})",
    "text": rf"(?P<text>{_TOKEN.pattern})",
}
"""The places of each format. The name of a group says how a text is written there."""


def fill(content: str, format: str, find: Find) -> str:
    """Return the finished content. Raise ``ValueError`` for an invalid template."""
    if not HAS_CORE:
        return fill_without_core(content, format, find)
    from nacos_core._core import Template

    template = Template(content.encode(), format)
    return template.fill({each: find(*each) for each in template.references}).decode()


def find_fillable(content: str, format: str) -> str:
    """Return the first reference that a template would fill in; empty if there is none."""
    references = list_fillable(content, format)
    if references and not HAS_CORE:  # the list also has those in comments
        with suppress(ValueError):
            if fill_without_core(content, format, lambda *_: ("", False)) == content:
                return ""
    return f"${{{{ {references[0][3:-2]} }}}}" if references else ""


def fill_without_core(content: str, format: str, find: Find) -> str:
    """Do as ``fill``. References in comments stay as they are."""
    markers = _Markers([], find)
    marked = _MARKER.sub(markers.add, content)
    if format == "yaml":
        filled = _fill_yaml(marked, markers)
    else:
        places = _PLACES.get("xml" if format == "html" else format, _PLACES["text"])
        filled = re.sub(places, lambda place: markers.write(place[0], place.lastgroup), marked, flags=re.DOTALL)
    return _TOKEN.sub(lambda token: markers.found[int(token[1])][0], filled)


class _Markers(NamedTuple):
    found: list[re.Match[str]]
    find: Find

    def add(self, marker: re.Match[str]) -> str:
        self.found.append(marker)
        return f"\ue000{len(self.found) - 1}\ue001"

    def write(self, place: str, kind: str | None) -> str:
        """Return a place with its values. One of the kind ``bare`` or ``scalar`` is a whole value without quotes."""
        if kind == "comment" or not _TOKEN.search(place):
            return place
        if kind == "raw":
            place, kind = place[1:-1], "scalar"
        values = iter(read := [self._read(int(each)) for each in _TOKEN.findall(place)])
        text = _TOKEN.sub(lambda _: _escape(next(values)[0], kind), place)
        is_literal = kind == "bare" and _LITERAL.fullmatch(text) and not any(is_string for _, is_string in read)
        return json.dumps(text, ensure_ascii=False) if kind in ("bare", "scalar") and not is_literal else text

    def _read(self, number: int) -> tuple[str, bool]:
        """Return the text of a marker, and whether it must be a string."""
        namespace, name, modifier = self.found[number].groups("")
        text, is_secret = self.find(namespace, name) if name else ("${{", False)
        return quote(text, safe="") if modifier == "url" else text, is_secret and modifier != "bare"


def _escape(text: str, kind: str | None) -> str:
    match kind:
        case "string":
            return json.dumps(text, ensure_ascii=False)[1:-1]
        case "property":
            return re.sub(r"^[ =:]| $", r"\\\g<0>", json.dumps(text)[1:-1])
        case "markup":
            return html.escape(text)
        case _:
            return text


def _fill_yaml(marked: str, markers: _Markers) -> str:
    import yaml

    try:
        scalars = [each for each in yaml.scan(marked) if isinstance(each, yaml.ScalarToken)]
    except yaml.YAMLError:
        raise ValueError("it is no valid YAML") from None
    for each in reversed(scalars):
        if _TOKEN.search(each.value) and each.start_mark and each.end_mark:
            written = markers.write(each.value, "bare" if each.plain else "scalar")
            line_end = "\n" if each.style in ("|", ">") else ""
            marked = marked[: each.start_mark.index] + written + line_end + marked[each.end_mark.index :]
    return marked
