"""The leaves of YAML."""

import re

import msgspec

from nacos_core.formats.masking.effort import spend
from nacos_core.formats.masking.leaf import Leaf, read_comment, read_key, require
from nacos_core.formats.masking.secret_names import Path
from nacos_core.formats.tree import Node
from nacos_core.formats.yaml_native import read_leniently

_comments = re.compile(r"#[^\r\n]*+(?>\s++#[^\r\n]*+)*+")
_anchor_and_tag = re.compile(r"(?>(?:&|!!)\S*+\s++(?>#.*+\s++)*+)*+")
_block_header = re.compile(r"(?:[|>].*+\s*+)?")
_is_number = re.compile(r"[-+.]?\d[\d_.:]*+|0x[\da-fA-F_]++").fullmatch


def read_yaml_leaves(text: str, root: Path) -> list[Leaf]:
    """Return the leaves of all documents."""
    spend(40)
    walk = _Walk(text, root)
    for number, document in enumerate(read_leniently(text, spend)):
        require(document.kind != "scalar" or document.is_omitted or document.is_alias)  # any prose is one scalar
        walk.add(document, root.item(number) if number else root, root)
    walk.skip_to(len(text), len(text))
    return walk.leaves


class _Walk:
    """Turns nodes into leaves. The parser drops comments, so they are taken from the gaps."""

    def __init__(self, text: str, root: Path) -> None:
        self.leaves: list[Leaf] = []
        self._text, self._at = text, 0
        self._anchored: dict[Node, range] = {}
        """The positions of the leaves of each node that has an anchor."""
        self._section = root
        """The path that a key in the next comment would be below."""

    def skip_to(self, start: int, end: int) -> None:
        """Add the comments before a place, and go on behind it."""
        if self._text.find("#", self._at, start) >= 0:
            for found in _comments.finditer(self._text, self._at, start):
                self.leaves.append(read_comment(self._text, self._section, *found.span()))
        if end > self._at:
            self._at = end

    def add(self, node: Node, path: Path, parent: Path) -> None:
        if node.target is not None:
            self.skip_to(node.start, node.end)
            self.leaves.append(Leaf(path, node.start, node.end, "", "alias", self._anchored[node.target]))
            return
        if node.kind == "scalar":
            leaf = self._pass_scalar(node, path)
            first = len(self.leaves)
            self.leaves.append(leaf)
            self._section = path if node.is_omitted else parent  # its keys may all be commented out
        else:
            first, self._section = len(self.leaves), path
            self._add_children(node, path)
        if node.has_anchor:
            self._anchored[node] = range(first, len(self.leaves))

    def _add_children(self, node: Node, path: Path) -> None:
        for number, item in enumerate(node.items):
            self.add(item, path.item(number), path)
        for key, value in node.pairs:
            # A key that is more than a text may be a password that lacks its quotes.
            require(key.kind == "scalar" and key.target is None and not key.has_anchor)
            name = self._pass_scalar(key, path)
            self.leaves += read_key(path, name.start, name.end, name.value)
            if node.style and value.is_omitted:  # in `password: {abc}` the key is the password
                self.skip_to(value.start, value.end)
                self.leaves.append(msgspec.structs.replace(name))
            self.add(value, path.child(name.value), path)

    def _pass_scalar(self, node: Node, path: Path) -> Leaf:
        spend(2)
        leaf = self._place_scalar(node, path)
        self.skip_to(leaf.start, node.end)
        return leaf

    def _place_scalar(self, node: Node, path: Path) -> Leaf:
        text, start, end = self._text, node.start, node.end
        if node.has_anchor or node.tag:
            start = _skip(_anchor_and_tag, text, start, end)
            if text.startswith(("!", "&"), start, end):  # rather a password that lacks its quotes than a tag
                return Leaf(path, start, end, text[start:end])
        if not node.style:
            return Leaf(path, start, end, node.text, "number" if _is_number(node.text) else "text")
        if node.style in "|>":
            start = _skip(_block_header, text, start, end)
            return Leaf(path, start, start + len(text[start:end].rstrip()), node.text)
        return Leaf(path, start + 1, end - 1, node.text)


def _skip(pattern: re.Pattern[str], text: str, start: int, end: int) -> int:
    found = pattern.match(text, start, end)
    assert found, "the pattern matches every text"
    return found.end()
