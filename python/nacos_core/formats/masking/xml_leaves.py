"""The leaves of XML. Only masking needs its places, and no library reports those of attributes."""

import html
import re
from collections import Counter
from typing import NamedTuple

from nacos_core.formats.masking.effort import spend
from nacos_core.formats.masking.leaf import Leaf, Unreadable, require
from nacos_core.formats.masking.secret_names import Path
from nacos_core.formats.tree import LENIENT_DEPTH_MAX

_markup = re.compile(
    r"(?P<text>[^<]++)|<!\[CDATA\[(?P<data>.*?)\]\]>|<!--(?P<comment>.*?)-->"
    r"|<[?!](?P<declaration>[A-Za-z](?>[^>\[]++|\[[^\]]*+\])*+)>|</(?P<closed>[\w:.-]++)\s*+>"
    r"|<(?P<name>[\w:.-]++)(?P<attributes>(?>\s++[\w:.-]++\s*+=\s*+(?:\"[^\"<]*+\"|'[^'<]*+'))*+)\s*+(?P<empty>/?)>",
    re.S,
)
_attribute = re.compile(r"([\w:.-]++)\s*+=\s*+(\"[^\"]*+\"|'[^']*+')")
_entity = re.compile(r"&#?\w{1,8};")
_xml_start = re.compile(r"[\s\ufeff]*+(?=<)")


class _Element(NamedTuple):
    """An element that is not closed yet."""

    name: str
    path: Path


def read_xml_leaves(text: str, root: Path) -> list[Leaf]:
    """Return the texts, attributes and comments."""
    reader = _Reader(text, root)
    at = _match(_xml_start, text, 0).end()
    while at < len(text):
        found = _match(_markup, text, at)
        reader.add(found)
        at = found.end()
    require(len(reader.elements) == 1)
    return reader.leaves


def _match(pattern: re.Pattern[str], text: str, start: int) -> re.Match[str]:
    spend(2)
    found = pattern.match(text, start)
    if found is None:
        raise Unreadable
    return found


class _Reader:
    """Turns the matches of ``_markup`` into leaves."""

    def __init__(self, text: str, root: Path) -> None:
        self.leaves: list[Leaf] = []
        self.elements = [_Element("", root)]
        self._text = text
        self._counts = Counter[int]()
        """Elements with one name form a list."""

    def add(self, found: re.Match[str]) -> None:
        kind, element = found.lastgroup, self.elements[-1]
        if kind == "closed":
            require(found[kind] == element.name)
            self.elements.pop()
        elif kind == "data":
            self.leaves.append(Leaf(element.path, *found.span(kind), found[kind]))
        elif kind in ("comment", "declaration"):
            self.leaves.append(Leaf(element.path, *found.span(kind), found[kind], "comment"))
        elif kind != "text":
            self._open(found, element.path)
        elif not found[0].isspace():
            require(element.name)
            start = found.end() - len(found[0].lstrip())
            self._add_text(element.path, start, start + len(found[0].strip()))

    def _open(self, tag: re.Match[str], parent: Path) -> None:
        path = parent.child(_without_namespace(tag["name"]))
        self._counts[path.identity] += 1
        path = path.item(self._counts[path.identity] - 1)
        for each in _attribute.finditer(self._text, *tag.span("attributes")):
            self._add_text(path.child(_without_namespace(each[1])), each.start(2) + 1, each.end(2) - 1)
        if not tag["empty"]:
            self.elements.append(_Element(tag["name"], path))
            require(len(self.elements) <= LENIENT_DEPTH_MAX)

    def _add_text(self, path: Path, start: int, end: int) -> None:
        spend(3 + 2 * self._text.count("&", start, end))
        value = _entity.sub(lambda found: html.unescape(found[0]), self._text[start:end])
        self.leaves.append(Leaf(path, start, end, value))


def _without_namespace(name: str) -> str:
    return name.rpartition(":")[2]
