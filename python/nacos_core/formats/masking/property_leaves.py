"""The leaves of properties.

Java accepts every text as properties, and ends each value with its line. In YAML or in a script a value may go on, and
its rest would be shown. So a text that looks like such a format counts as unreadable.
"""

import re
from collections.abc import Iterator
from typing import NamedTuple

from nacos_core.formats import properties
from nacos_core.formats.masking.effort import spend
from nacos_core.formats.masking.leaf import Leaf, read_comment, read_key, require
from nacos_core.formats.masking.secret_names import Path, Role
from nacos_core.formats.properties import Entry
from nacos_core.formats.tree import Tolerance

_is_ordinary_key = re.compile(r"(?![\[-])(?>[\w.\-\[\]/*@$]++|\\[^\r\n])++").fullmatch
_is_unfinished = re.compile(r"(\"\"\"|'''|[\"'`])(?!.*\1)|\"\"\"(?!.*\"\"\")|\[[^\]]*+\Z|\{[^}]*+\Z|<<", re.S).match
_is_url_or_alias = re.compile(r"//|\*\w").match
_is_block_start = re.compile(r"(?:[&!]\S*+\s*+)?(?:[|>][-+\d]*+\s*+)?(?:#.*+)?").fullmatch


class _Line(NamedTuple):
    """The layout of a property."""

    separator: str
    raw: str
    """The value as it stands in the text."""
    indent: int

    @property
    def may_be_section(self) -> bool:
        """Whether YAML would take indented lines below it for its value."""
        return self.separator == ":" and bool(_is_block_start(self.raw))


def read_property_leaves(text: str, root: Path) -> list[Leaf]:
    """Return the leaves of a content that has the type properties."""
    return list(_read(text, root, is_guess=False))


def guess_property_leaves(text: str, root: Path) -> list[Leaf]:
    """Return the leaves of a content without a type, if each of its lines is an assignment."""
    return list(_read(text, root, is_guess=True))


def _read(text: str, root: Path, *, is_guess: bool) -> Iterator[Leaf]:
    previous, at, lacks_password = _Line("=", "", 0), 0, False
    for each in properties.scan(text, Tolerance.ANY):
        if isinstance(each, properties.Comments):
            spend(2)
            yield read_comment(text, root, each.start, each.end)
        else:
            spend(8 + text.count("\\", each.start, each.end))
            line_start = max(text.rfind("\n", at, each.start) + 1, at)
            line = _Line(each.separator, text[each.value_start : each.end], each.start - line_start)
            require(_is_ordinary_key(text, each.start, each.name_end))
            require(_ends_with_its_line(line, previous) and (not is_guess or _is_assignment(line)))
            path = root.child(each.name)
            if not (line.separator or line.raw) and (lacks_password or path.role is Role.DOUBTFUL):
                # A password that has slipped into the next line, or has lost its separator.
                yield Leaf(root.child("password"), each.start, each.name_end, each.name)
            else:
                yield from _read_entry(each, line.raw, root, path)
            previous, lacks_password = line, path.role is Role.SECRET and not line.raw
        at = each.end


def _ends_with_its_line(line: _Line, previous: _Line) -> bool:
    """Return whether other formats would neither continue this line, nor take it for a part of the previous one."""
    if previous.may_be_section and (line.indent > previous.indent or not line.separator):
        return False
    if not line.separator and line.raw.startswith("{"):  # a block, as in HOCON or nginx
        return False
    return not _is_unfinished(line.raw) and not (line.separator == ":" and _is_url_or_alias(line.raw))


def _is_assignment(line: _Line) -> bool:
    if line.separator == ":":
        return not line.may_be_section and not line.raw.startswith(("{", "["))
    return line.separator == "="


def _read_entry(entry: Entry, raw: str, root: Path, path: Path) -> Iterator[Leaf]:
    yield from read_key(root, entry.start, entry.name_end, entry.name)
    is_quoted = len(raw) > 1 and raw[0] in "\"'" and raw.find(raw[0], 1) == len(raw) - 1
    if is_quoted:
        inside = entry._replace(written=entry.written[1:-1])
        yield Leaf(path, entry.value_start + 1, entry.end - 1, inside.value, "quoted")
    else:
        yield Leaf(path, entry.value_start, entry.end, entry.value)
