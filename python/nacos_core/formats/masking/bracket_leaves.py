"""The leaves of JSON and TOML."""

import re
from collections import Counter

from nacos_core.formats import bracket_reader
from nacos_core.formats.masking.effort import spend
from nacos_core.formats.masking.leaf import Leaf, read_comment, read_key, require
from nacos_core.formats.masking.secret_names import Path
from nacos_core.formats.tree import Node, Tolerance

_comments = re.compile(r"((?:#|//).*+(?>\s++(?:#|//).*+)*+)|/\*((?s:.*?))\*/")


def read_json_leaves(text: str, root: Path) -> list[Leaf]:
    """Return the leaves of an object or a list."""
    require(text.startswith(("{", "["), bracket_reader.skip_gap(text, 0)))
    walk = _Walk(text)
    walk.add(bracket_reader.read_json(text, Tolerance.ANY, spend), root)
    walk.skip_to(len(text), root)
    return walk.leaves


def read_toml_leaves(text: str, root: Path) -> list[Leaf]:
    """Return the leaves of all tables."""
    walk, counts, table = _Walk(text), Counter[int](), root
    for key, value in bracket_reader.read_toml(text, spend).pairs:
        if key.tag not in (bracket_reader.TABLE, bracket_reader.TABLE_ITEM):
            walk.add_pair(key, value, root)
            continue
        walk.skip_to(key.start, table)
        table = walk.add_key(key, root)
        if key.tag == bracket_reader.TABLE_ITEM:
            counts[table.identity] += 1
            table = table.item(counts[table.identity] - 1)
        walk.add(value, table)
    walk.skip_to(len(text), table)
    return walk.leaves


class _Walk:
    """Turns nodes into leaves, and takes the comments from the gaps between them."""

    def __init__(self, text: str) -> None:
        self.leaves: list[Leaf] = []
        self._text, self._at = text, 0

    def skip_to(self, end: int, section: Path) -> None:
        """Add the comments up to a position."""
        for found in _comments.finditer(self._text, self._at, end):
            assert found.lastindex, "each kind of comments has a group"
            self.leaves.append(read_comment(self._text, section, *found.span(found.lastindex)))
        self._at = end

    def add(self, node: Node, path: Path) -> None:
        self.skip_to(node.start, path)
        if node.kind == "scalar":
            self.leaves.append(Leaf(path, *self._pass_scalar(node), node.text, "text" if node.style else "bare"))
            return
        for number, item in enumerate(node.items):
            self.skip_to(item.start, path)
            self.add(item, path.item(number))
        for key, value in node.pairs:
            self.add_pair(key, value, path)
        self.skip_to(node.end, path)

    def add_pair(self, key: Node, value: Node, section: Path) -> None:
        path = self.add_key(key, section)
        self.skip_to(bracket_reader.skip_gap(self._text, key.end), section)  # up to the separator
        self.add(value, path)

    def add_key(self, key: Node, section: Path) -> Path:
        """Return the path that a key leads to. A dotted key has its names as children."""
        path = section
        for name in key.children or [key]:
            self.skip_to(name.start, section)
            self.leaves += read_key(path, *self._pass_scalar(name), name.text)
            path = path.child(name.text)
        return path

    def _pass_scalar(self, node: Node) -> tuple[int, int]:
        """Go on behind a scalar, and return its place without quotes."""
        self._at = node.end
        return node.start + len(node.style), node.end - len(node.style)
