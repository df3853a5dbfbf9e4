"""The keys of YAML and JSON."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cache
from itertools import groupby, pairwise
from typing import Final, NamedTuple

from nacos_core.formats.keys.outline import LINE_END, Edit, Outline, Setting, Uncertain
from nacos_core.formats.tree import EXPANDED_CHARACTERS_MAX, JsonReader, Node, read_yaml

_COMMENT: Final = re.compile(r"(?:#|//|/\*)[^\r\n]*+")
_LINE_REST: Final = re.compile(r"[ \t]*+(?P<comma>,?)[ \t]*+(?:(?:#|//)[^\r\n]*+)?(?=[\r\n])")
_MAVEN_PLACEHOLDER: Final = re.compile(r"(?<=[:-] )@(?=[\w.-]++@)")


@dataclass(kw_only=True)
class _Leaf(Setting):
    path: tuple[Node, ...]
    """The keys that lead to it."""


class _Place(NamedTuple):
    """The innermost section that a new key finds in the target."""

    depth: int
    section: Node
    key: Node | None


class YamlOutline(Outline):
    """A new key goes to the end of its section, with the nesting that it has in the source."""

    def _parse(self) -> list[Node]:
        return read_yaml(_MAVEN_PLACEHOLDER.sub("\ue000", self.readable))

    def _read(self) -> Iterator[Sequence[Setting]]:
        self._roots = [each for each in self._parse() if each.type != "null"]
        self._names_count = 0
        self._index = cache(lambda section: {key.text: (key, value) for key, value in section.pairs})
        for root in self._roots:
            if root.kind != "mapping":
                raise Uncertain("it is a list or a single value, which has no keys")
            yield list(self._flatten(root, (), is_shared=False))

    def _flatten(self, section: Node, path: tuple[Node, ...], *, is_shared: bool) -> Iterator[_Leaf]:
        for key, value, is_merged in _list_pairs(section):
            own, shares = (*path, key), is_shared or is_merged or value.is_alias or key.is_alias
            if key.kind != "scalar":
                raise Uncertain("one of its keys is no text")
            if value.pairs:
                yield from self._flatten(value, own, is_shared=shares)
                continue
            name = ".".join(map(self._name, own)).replace(".[", "[")
            self._names_count += len(name)
            if self._names_count > EXPANDED_CHARACTERS_MAX:
                raise Uncertain("its keys are too many or too long")
            yield _Leaf(
                name,
                value.to_value(),
                value.start,
                value.end,
                obstacle="it comes from an alias" if shares else "",
                is_vacant=value.kind == "mapping" or value.start == value.end,
                comments=() if shares else self._list_comments(key, value),
                path=own,
            )

    def _name(self, key: Node) -> str:
        has_reference = self._spell(key) != self.readable[key.start : key.end]
        return self._spell(key) if has_reference else key.text

    def _spell(self, node: Node) -> str:
        return self.text[node.start : node.end]

    def _list_comments(self, key: Node, value: Node) -> list[str]:
        parts = [key, *_list_scalars(value), Node("scalar", value.end, value.end)]
        gaps = [(one.end, other.start) for one, other in pairwise(parts)]
        gaps += [(it.start, self.find_line_end(it.start)) for it in parts if self._spell(it).startswith(("|", ">"))]
        return [comment for gap in gaps for comment in _COMMENT.findall(self.text, *gap)]

    def _find_indent(self, node: Node) -> str:
        """Return the white space at the beginning of the line of a node."""
        start = self.text.rfind("\n", 0, node.start) + 1
        line = self.text[start : node.start].rpartition("\r")[2]
        return line[: len(line) - len(line.lstrip(" \t"))]

    def _move(self, leaf: _Leaf, start: int, indent: str) -> str:
        """Return the text from ``start`` to the end of a value, for a key with another indentation."""
        first, *lines = LINE_END.split(self.text[start : leaf.end])
        own = self._find_indent(leaf.path[-1]) if lines else ""
        return "\n".join([first, *(each and indent + each.removeprefix(own) for each in lines)])

    def take(self, source: Outline, chosen: Sequence[Setting]) -> Iterator[Edit]:
        """Replace values in their places, and add the other keys to their sections."""
        assert isinstance(source, YamlOutline), "both sides have one format"
        added: dict[_Place, list[_Leaf]] = {}
        for new in chosen:
            assert isinstance(new, _Leaf), "both sides have one format"
            if isinstance(old := self.settings.get(new.key), _Leaf):
                yield self._replace(old, source, new)
            else:
                added.setdefault(self._find_place(new), []).append(new)
        for place in sorted(added, key=lambda each: -each.depth):  # several sections may end in one line
            add = self._add_in_brackets if place.section.is_flow else self._add_lines
            yield from add(place, source, added[place])

    def _replace(self, old: _Leaf, source: "YamlOutline", new: _Leaf) -> Edit:
        indent = self._find_indent(old.path[-1])
        if self._is_beside_key(old) and source._is_beside_key(new):
            return Edit(old.start, old.end, source._move(new, new.start, indent))
        return Edit(old.path[-1].end, old.end, source._move(new, new.path[-1].end, indent))

    def _is_beside_key(self, leaf: _Leaf) -> bool:
        return leaf.start < leaf.end and not LINE_END.search(self.text, leaf.path[-1].end, leaf.start)

    def _find_place(self, new: _Leaf) -> _Place:
        places = []
        for root in (each for each, scope in zip(self._roots, self.scopes, strict=True) if scope == new.scope):
            place = _Place(0, root, None)
            while found := self._index(place.section).get(new.path[place.depth].text):
                key, value = found
                if place.depth + 1 == len(new.path):
                    raise Uncertain(f"{new.key}: the target has a section with this name")
                if value.is_alias or (value.kind != "mapping" and value.start < value.end):
                    raise Uncertain(f"{new.key}: in the target, {key.text} is a value or an alias, and no section")
                place = _Place(place.depth + 1, value, key)
            places.append(place)
        return max(places, key=lambda each: each.depth)

    def _find_step(self) -> str:
        """Return the indentation of one level."""
        for key, value in self._roots[0].pairs:
            if step := self._find_indent(key) or (value.pairs and self._find_indent(value.children[0])):
                return step
        return "  "

    def _add_lines(self, place: _Place, source: "YamlOutline", leaves: list[_Leaf]) -> Iterator[Edit]:
        section, step = place.section, self._find_step()
        indent = self._find_indent(section.children[0]) if section.children else self._find_indent(section) + step
        at = self.find_line_end(section.end)
        yield Edit(at, at, source._write(leaves, place.depth, indent, step, is_flow=False))

    def _add_in_brackets(self, place: _Place, source: "YamlOutline", leaves: list[_Leaf]) -> Iterator[Edit]:
        parts = place.section.children
        at = parts[-1].end if parts else place.section.start + 1
        if not parts or not (rest := _LINE_REST.match(self.text, at)):
            text = source._write(leaves, place.depth, None, "", is_flow=True)
            yield Edit(at, at, f", {text}" if parts else text)
            return
        text = source._write(leaves, place.depth, self._find_indent(parts[-2]), self._find_step(), is_flow=True)
        yield Edit(at, at, "" if rest["comma"] else ",")
        yield Edit(rest.end(), rest.end(), text + rest["comma"])

    def _write(self, leaves: list[_Leaf], depth: int, indent: str | None, step: str, *, is_flow: bool) -> str:
        """Return own leaves with their sections from a depth on: each after a line break, unless ``indent`` is None."""
        order = {name: number for number, name in enumerate(dict.fromkeys(it.path[depth].text for it in leaves))}
        line, items = "" if indent is None else f"\n{indent}", []
        for _, group in groupby(
            sorted(leaves, key=lambda it: order[it.path[depth].text]), lambda it: it.path[depth].text
        ):
            own = list(group)
            key = own[0].path[depth]
            if any(len(each.path) == depth + 1 for each in own):
                items.append(line + self._move(own[0], key.start, indent or ""))
                continue
            inner = self._write(own, depth + 1, None if indent is None else indent + step, step, is_flow=is_flow)
            items.append(f"{line}{self._spell(key)}:" + (f" {{{inner}{line}}}" if is_flow else inner))
        return ("" if not is_flow else "," if line else ", ").join(items)


class JsonOutline(YamlOutline):
    """JSON is edited like YAML in brackets."""

    def _parse(self) -> list[Node]:
        return [JsonReader(self.readable).read()]


def _list_pairs(section: Node) -> Iterator[tuple[Node, Node, bool]]:
    """Yield the keys and values of a mapping, and whether ``<<`` has brought them."""
    own = [(key, value, False) for key, value in section.pairs if key.type != "merge"]
    if len(names := {key.text for key, _, _ in own}) < len(own):
        raise Uncertain("one of its sections has a key twice")
    yield from own
    for merged in (value for key, value in section.pairs if key.type == "merge"):
        sources = merged.children if merged.kind == "list" else [merged]
        for key, value, _ in (pair for each in sources for pair in _list_pairs(each)):
            if key.text not in names:
                names.add(key.text)
                yield key, value, True


def _list_scalars(node: Node) -> Iterator[Node]:
    if node.kind == "scalar" or node.is_alias:
        yield node
    else:
        for each in node.children:
            yield from _list_scalars(each)
