"""Reads YAML, JSON, TOML, XML and properties into their single values, each with its path and its place.

Only the parser of YAML reports places, so the other formats have small readers here. They accept a little more than
their standards, such as comments in JSON. All take linear time, and expand neither aliases nor entities.
"""

import html
import re
from collections import Counter
from contextlib import suppress
from typing import TYPE_CHECKING, Final, Literal

import msgspec

from nacos_core.formats.masking.effort import spend
from nacos_core.formats.masking.known_texts import BACKSLASH_ESCAPE, read_escape
from nacos_core.formats.masking.secret_names import ROOT, Path

if TYPE_CHECKING:
    from collections.abc import Callable

DEPTH_MAX: Final = 64
"""A content that is nested more deeply counts as unreadable."""


class Leaf(msgspec.Struct, gc=False):
    """A value, a comment or a key. Its place is without quotes and comment marks."""

    path: Path
    start: int
    end: int
    value: str
    """The text that the place spells."""
    kind: Literal["text", "number", "bare", "quoted", "comment", "key", "alias"] = "text"
    """A ``number`` is one of YAML, ``bare`` is any other value of JSON or TOML than a text. The quotes of a ``quoted``
    property are a part of its value."""
    target: range = range(0)
    """The positions of the leaves that an alias repeats."""


class _Unreadable(Exception):
    """The content does not have this format."""


def read_leaves(text: str, type: str, root: Path = ROOT) -> list[Leaf] | None:
    """Return the leaves in their order, or None if the text does not parse. Without a type, each format is tried."""
    by_type: dict[str, tuple[Callable[[str, Path], list[Leaf]], ...]] = {
        "yaml": (_read_yaml, _read_json),
        "json": (_read_json,),
        "toml": (_read_json, _read_toml),
        "xml": (_read_xml,),
        "html": (),
        "properties": (_read_json, _read_xml, _read_properties),
    }
    for read in by_type.get(type, (_read_json, _read_xml, _read_assignments, _read_toml, _read_yaml)):
        spend(10 + len(text) // 32)
        with suppress(_Unreadable):
            return read(text, root)
    return None


def _require(condition: object) -> None:
    if not condition:
        raise _Unreadable


_is_simple_key = re.compile(r"[\w.\-\[\]]{0,19}").fullmatch


def _read_key(path: Path, start: int, end: int, key: str) -> list[Leaf]:
    """Return a leaf for a key that is odd enough to contain a secret, such as a URL."""
    return [] if _is_simple_key(key) else [Leaf(path, start, end, key, "key")]


# --- YAML

_hash_comments = re.compile(r"#[^\r\n]*+(?:\s++#[^\r\n]*+)*+")
_hash_mark = re.compile(r"(?<![^\r\n])[ \t]*+(?:[#!]++|//++)")
_node_properties = re.compile(r"(?:(?:&|!!)\S*+\s++(?:#.*+\s++)*+)*+")
_block_header = re.compile(r"[|>].*+\s*+")
_is_number = re.compile(r"[-+.]?\d[\d_.:]*+|0x[\da-fA-F_]++").fullmatch
_maven_placeholder = re.compile(r"(?<=[:-] )@(?=[\w.-]++@)")


def _read_comment(text: str, path: Path, start: int, end: int) -> Leaf:
    """Return lines of comments with spaces instead of their marks, so that they can be read like a content."""
    spend(5 + text.count("\n", start, end) + text.count("\r", start, end))
    while start and text[start - 1] in " \t":  # the indentation of the first line counts like that of the others
        start -= 1
    return Leaf(path, start, end, _hash_mark.sub(lambda mark: " " * len(mark[0]), text[start:end]), "comment")


class _Collection(msgspec.Struct):
    """An open mapping or sequence of YAML."""

    path: Path
    is_mapping: bool
    is_flow: bool = False
    anchor: str | None = None
    first: int = 0
    """The position of its first leaf."""
    count: int = 0
    key: Leaf | None = None
    """The key whose value comes next."""

    def take_path(self) -> Path:
        """Return the path of the next value."""
        key, self.key = self.key, None
        self.count += 1
        _require(key or not self.is_mapping)
        return self.path.child(key.value) if key else self.path.item(self.count - 1)


def _read_yaml(text: str, root: Path) -> list[Leaf]:
    import yaml

    # libyaml is many times faster than the parser of ``yaml_syntax``. What it accepts in addition does no harm here.
    loader = getattr(yaml, "CBaseLoader", yaml.BaseLoader)
    reader = _YamlReader(text, root)
    spend(40)
    try:
        for event in yaml.parse(
            _maven_placeholder.sub("_", text).replace("\ufeff", "\n", text[:1] == "\ufeff"), loader
        ):
            spend(5)
            if isinstance(event, yaml.NodeEvent):
                assert event.start_mark is not None, "a parsed event has a place"
                assert event.end_mark is not None, "a parsed event has a place"
                start, end = event.start_mark.index, event.end_mark.index
            if isinstance(event, yaml.ScalarEvent):
                reader.add_scalar(start, end, event.value, event.style or "", event.anchor)
            elif isinstance(event, yaml.AliasEvent):
                reader.add_alias(start, end, event.anchor)
            elif isinstance(event, yaml.CollectionStartEvent):
                reader.open(isinstance(event, yaml.MappingStartEvent), bool(event.flow_style), event.anchor)
            elif isinstance(event, yaml.CollectionEndEvent):
                reader.close()
    except (yaml.YAMLError, ValueError, OverflowError):
        raise _Unreadable from None
    reader.skip_to(len(text), len(text))
    return reader.leaves


class _YamlReader:
    """Turns the events of the parser into leaves. The parser drops comments, so they are taken from the gaps."""

    def __init__(self, text: str, root: Path) -> None:
        self.leaves: list[Leaf] = []
        self._text, self._at = text, 0
        self._open = [_Collection(root, is_mapping=False)]
        self._anchors: dict[str | None, range] = {}
        self._section = root
        """The path that a key in the next comment would be below."""

    def skip_to(self, start: int, end: int) -> None:
        for found in _hash_comments.finditer(self._text, self._at, start):
            self.leaves.append(_read_comment(self._text, self._section, *found.span()))
        self._at = max(self._at, end)

    def open(self, is_mapping: bool, is_flow: bool, anchor: str | None) -> None:
        _require(len(self._open) <= DEPTH_MAX)
        self._section = self._take_path()
        self._open.append(_Collection(self._section, is_mapping, is_flow, anchor, len(self.leaves)))

    def close(self) -> None:
        closed = self._open.pop()
        if closed.anchor:
            self._anchors[closed.anchor] = range(closed.first, len(self.leaves))

    def add_alias(self, start: int, end: int, anchor: str | None) -> None:
        _require(anchor in self._anchors)
        self.skip_to(start, end)
        self.leaves.append(Leaf(self._take_path(), start, end, "", "alias", self._anchors[anchor]))

    def add_scalar(self, start: int, end: int, value: str, style: str, anchor: str | None) -> None:
        inside, leaf = self._open[-1], self._place_scalar(start, end, value, style)
        _require(len(self._open) > 1 or start == end)  # any prose is a document of one scalar
        self.skip_to(leaf.start, end)
        if inside.is_mapping and inside.key is None:
            _require(not anchor)
            inside.key = leaf
            self.leaves += _read_key(inside.path, leaf.start, leaf.end, leaf.value)
            return
        if start == end and inside.is_flow and inside.key:  # `password: {abc}`
            self.leaves.append(msgspec.structs.replace(inside.key, path=inside.path))
        leaf.path = self._take_path()
        self._section = leaf.path if start == end else inside.path
        if anchor:
            self._anchors[anchor] = range(len(self.leaves), len(self.leaves) + 1)
        self.leaves.append(leaf)

    def _place_scalar(self, start: int, end: int, value: str, style: str) -> Leaf:
        text = self._text
        start = _match(_node_properties, text, start, end).end()
        if text.startswith(("!", "&"), start, end):  # rather a password that lacks its quotes than a tag
            return Leaf(ROOT, start, end, text[start:end])
        if style in ("|", ">"):
            start = _match(_block_header, text, start, end).end()
            return Leaf(ROOT, start, start + len(text[start:end].rstrip()), value)
        if style:
            return Leaf(ROOT, start + 1, end - 1, value)
        if text.startswith("@", start, end):  # a placeholder of Maven, which the parser got without this character
            value = f"@{value[1:]}"
        return Leaf(ROOT, start, end, value, "number" if _is_number(value) else "text")

    def _take_path(self) -> Path:
        documents = self._open[0]
        path = self._open[-1].take_path()
        return documents.path if len(self._open) == 1 and documents.count == 1 else path


def _match(pattern: re.Pattern[str], text: str, start: int, end: int | None = None) -> re.Match[str]:
    spend(2)
    found = pattern.match(text, start, len(text) if end is None else end)
    if found is None:
        raise _Unreadable
    return found


# --- JSON and TOML

_STRING: Final = r"\"(?:[^\"\\\r\n]++|\\.)*+\"|'[^'\r\n]*+'"
_gap = re.compile(r"[\s\ufeff]*+(?:((?:#|//).*+(?:\s++(?:#|//).*+)*+)|/\*((?s:.*?))\*/)?")
_key = re.compile(rf"({_STRING}|[\w$-]++)[ \t]*+(\.[ \t]*+)?")
_string = re.compile(
    rf"(\"\"\"(?:[^\"\\]++|\\[\s\S]|\"(?!\"\"(?!\")))*+\"\"\"|'''(?:[^']++|'(?!''(?!')))*+''')|{_STRING}"
)
_literal = re.compile(r"[+-]?(?:\d[\w.:+-]*+(?: \d\d:[\w.:+-]++)?|inf|nan)|true|false|null")
_escape = re.compile(BACKSLASH_ESCAPE)


def _unquote(quoted: str, quotes_count: int = 1) -> str:
    inside = quoted[quotes_count:-quotes_count]
    spend(inside.count("\\"))
    return _escape.sub(lambda found: read_escape(found[0]), inside) if quoted[0] == '"' else inside


class _BracketReader:
    """Reads the values of JSON and TOML, which differ in little more than ``:`` and ``=``."""

    def __init__(self, text: str) -> None:
        self.leaves: list[Leaf] = []
        self._text, self._at = text, 0

    def peek(self, section: Path) -> str:
        """Skip white space and comments, and return the next character."""
        while (gap := _match(_gap, self._text, self._at)).lastindex:
            self.leaves.append(_read_comment(self._text, section, *gap.span(gap.lastindex)))
            self._at = gap.end()
        self._at = gap.end()
        return self._text[self._at : self._at + 1]

    def take(self, marks: str, section: Path) -> bool:
        """Skip the next character if it is one of the marks."""
        is_next = (next := self.peek(section)) != "" and next in marks
        self._at += is_next
        return is_next

    def read_key(self, path: Path) -> Path:
        self.peek(path)
        while True:
            found = _match(_key, self._text, self._at)
            self._at, is_quoted = found.end(), found[1][0] in "\"'"
            key = _unquote(found[1]) if is_quoted else found[1]
            self.leaves += _read_key(path, found.start(1) + is_quoted, found.end(1) - is_quoted, key)
            path = path.child(key)
            if not found[2]:
                return path

    def read_pair(self, section: Path, separators: str, depth: int) -> None:
        path = self.read_key(section)
        _require(self.take(separators, section))
        self.read_value(path, depth)

    def read_value(self, path: Path, depth: int) -> None:
        _require(depth <= DEPTH_MAX)
        if (first := self.peek(path)) not in ("{", "["):
            self._read_scalar(path)
            return
        self._at += 1
        closing, count = "}" if first == "{" else "]", 0
        while not self.take(closing, path):
            if first == "{":
                self.read_pair(path, ":=", depth + 1)
            else:
                self.read_value(path.item(count), depth + 1)
            count += 1
            _require(self.take(",", path) or self.peek(path) == closing)

    def _read_scalar(self, path: Path) -> None:
        if found := _string.match(self._text, self._at):
            count = 3 if found[1] else 1
            self.leaves.append(Leaf(path, found.start() + count, found.end() - count, _unquote(found[0], count)))
        else:
            found = _match(_literal, self._text, self._at)
            self.leaves.append(Leaf(path, *found.span(), found[0], "bare"))
        self._at = found.end()


def _read_json(text: str, root: Path) -> list[Leaf]:
    reader = _BracketReader(text)
    _require(reader.peek(root) in ("{", "["))
    reader.read_value(root, 0)
    _require(not reader.peek(root))
    return reader.leaves


def _read_toml(text: str, root: Path) -> list[Leaf]:
    reader, table, counts = _BracketReader(text), root, Counter[int]()
    while reader.peek(table):
        if not reader.take("[", table):
            reader.read_pair(table, "=", 0)
            continue
        is_list = reader.take("[", table)
        table = reader.read_key(root)
        _require(reader.take("]", table) and (not is_list or reader.take("]", table)))
        if is_list:
            counts[table.identity] += 1
            table = table.item(counts[table.identity] - 1)
    return reader.leaves


# --- XML

_markup = re.compile(
    r"(?P<text>[^<]++)|<!\[CDATA\[(?P<data>.*?)\]\]>|<!--(?P<comment>.*?)-->"
    r"|<[?!](?P<declaration>[A-Za-z](?:[^>\[]++|\[[^\]]*+\])*+)>|</(?P<closed>[\w:.-]++)\s*+>"
    r"|<(?P<name>[\w:.-]++)(?P<attributes>(?:\s++[\w:.-]++\s*+=\s*+(?:\"[^\"<]*+\"|'[^'<]*+'))*+)\s*+(?P<empty>/?)>",
    re.S,
)
_attribute = re.compile(r"([\w:.-]++)\s*+=\s*+(\"[^\"]*+\"|'[^']*+')")
_entity = re.compile(r"&#?\w{1,8};")
_xml_start = re.compile(r"[\s\ufeff]*+(?=<)")


def _read_xml(text: str, root: Path) -> list[Leaf]:
    def read_text(path: Path, start: int, end: int) -> Leaf:
        spend(3 + 2 * text.count("&", start, end))
        return Leaf(path, start, end, _entity.sub(lambda found: html.unescape(found[0]), text[start:end]))

    leaves: list[Leaf] = []
    at, elements, counts = _match(_xml_start, text, 0).end(), [("", root)], Counter[int]()
    while at < len(text):
        found = _match(_markup, text, at)
        at, kind, (name, path) = found.end(), found.lastgroup, elements[-1]
        if kind == "closed":
            _require(found[kind] == name)
            elements.pop()
        elif kind == "data":
            leaves.append(Leaf(path, *found.span(kind), found[kind]))
        elif kind in ("comment", "declaration"):
            leaves.append(Leaf(path, *found.span(kind), found[kind], "comment"))
        elif kind == "text":
            if stripped := found[0].strip():
                _require(name)
                start = at - len(found[0].lstrip())
                leaves.append(read_text(path, start, start + len(stripped)))
        else:
            path = path.child(found["name"].rpartition(":")[2])
            counts[path.identity] += 1
            path = path.item(counts[path.identity] - 1)
            for each in _attribute.finditer(text, *found.span("attributes")):
                leaves.append(read_text(path.child(each[1].rpartition(":")[2]), each.start(2) + 1, each.end(2) - 1))
            if not found["empty"]:
                elements.append((found["name"], path))
                _require(len(elements) <= DEPTH_MAX)
    _require(len(elements) == 1)
    return leaves


# --- properties

_property = re.compile(
    r"[\s\ufeff]*+(?:(?P<comment>[#!][^\r\n]*+(?:\s++[#!][^\r\n]*+)*+)|\Z"
    r"|(?P<key>(?![\[-])(?:[\w.\-\[\]/*@$]++|\\[^\r\n])++)(?P<separator>[ \t]*+[=:][ \t]*+|[ \t]++|(?![^\r\n]))"
    r"(?P<value>(?:[^\\\r\n]++|\\(?:\r\n|[\s\S])?)*+))"
)
_property_escape = re.compile(r"\\(?:(\r\n|[\r\n])[ \t\f]*+|(u[0-9a-fA-F]{4}|[tnrf])|(.?))")
_is_unfinished = re.compile(r"(\"\"\"|'''|[\"'`])(?!.*\1)|\"\"\"(?!.*\"\"\")|\[[^\]]*+\Z|\{[^}]*+\Z|<<", re.S).match
_is_url_or_alias = re.compile(r"//|\*\w").match
_is_block_start = re.compile(r"(?:[&!]\S*+\s*+)?(?:[|>][-+\d]*+\s*+)?(?:#.*+)?").fullmatch


def _unescape_property(text: str) -> str:
    spend(3 + text.count("\\"))
    return _property_escape.sub(lambda found: read_escape(found[0]) if found[2] else found[3] or "", text)


def _read_properties(text: str, root: Path, *, is_guess: bool = False) -> list[Leaf]:
    """Java accepts every text. This function refuses those that look like another format, whose values end later."""
    leaves: list[Leaf] = []
    at, last_indent, may_be_section = 0, 0, False
    while (found := _match(_property, text, at)).lastgroup:
        indent = found.start("key") - 1 - max(text.rfind("\n", at, max(found.start("key"), 0)), at - 1)
        at = found.end()
        if found["comment"]:
            leaves.append(_read_comment(text, root, *found.span("comment")))
            continue
        separator, raw, (start, end) = found["separator"].strip(), found["value"], found.span("value")
        _require(separator or not (is_guess or may_be_section or raw.startswith("{")))
        _require(not _is_unfinished(raw) and not (may_be_section and indent > last_indent))
        _require(not (separator == ":" and _is_url_or_alias(raw)))
        last_indent, may_be_section = indent, separator == ":" and bool(_is_block_start(raw))
        _require(not (is_guess and (may_be_section or (separator == ":" and raw.startswith(("{", "["))))))
        key = _unescape_property(found["key"])
        leaves += _read_key(root, *found.span("key"), key)
        if len(raw) > 1 and raw[0] in "\"'" and raw.find(raw[0], 1) == len(raw) - 1:
            leaves.append(Leaf(root.child(key), start + 1, end - 1, _unescape_property(raw[1:-1]), "quoted"))
        else:
            leaves.append(Leaf(root.child(key), start, end, _unescape_property(raw)))
    return leaves


def _read_assignments(text: str, root: Path) -> list[Leaf]:
    return _read_properties(text, root, is_guess=True)
