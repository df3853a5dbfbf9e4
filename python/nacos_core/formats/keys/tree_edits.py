"""Edits YAML and JSON in their own layout: writes settings of another content into them, and removes settings."""

import json
import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from functools import cache
from typing import Any, Final, NamedTuple

from nacos_core.formats.keys.outline import LINE_END, Edit, Outline, Part, Setting, Span, Uncertain
from nacos_core.formats.tree import Node

_DEFAULT_STEP: Final = "  "
rest_of_line = re.compile(r"[ \t]*+(?P<comma>,?)[ \t]*+(?:(?:#|//)[^\r\n]*+)?(?=[\r\n])")
_next_comma = re.compile(r"\s*+(?P<comma>,)[ \t]*+")
_is_bare_key = re.compile(r"[^\W\d][\w.\[\]-]*+").fullmatch


class Step(NamedTuple):
    """A key on the way to a value."""

    section: Node
    """The mapping in which it stands."""
    key: Node
    value: Node


@dataclass(kw_only=True, eq=False)
class TreePart(Part):
    """A key of a mapping with its value."""

    path: tuple[Step, ...]
    """The keys that lead to it, and its own."""
    section_name: str

    @property
    def section(self) -> Node:
        """The mapping in which it stands."""
        return self.path[-1].section

    @property
    def key(self) -> Node:
        """Its own key."""
        return self.path[-1].key

    @property
    def node(self) -> Node:
        """Its value."""
        return self.path[-1].value


class _Place(NamedTuple):
    """The innermost section that a new key finds in the target."""

    depth: int
    section: Node


class _Layout(NamedTuple):
    """How new keys are written."""

    indent: str | None
    """None if they continue a line."""
    step: str
    is_flow: bool

    @property
    def line_start(self) -> str:
        return "" if self.indent is None else f"\n{self.indent}"

    @property
    def separator(self) -> str:
        if not self.is_flow:
            return ""
        return ", " if self.indent is None else ","

    def deepen(self) -> _Layout:
        return self if self.indent is None else self._replace(indent=self.indent + self.step)


class TreeEditor:
    """A new key goes to the end of its section, with the nesting that it has in the source."""

    def __init__(self, target: Outline[TreePart], roots: list[Node], source: Outline[TreePart]) -> None:
        self._target, self._roots, self._source = target, roots, source
        self._index = cache(lambda section: {key.text: value for key, value in section.pairs})

    def take(self, chosen: Sequence[Setting[TreePart]]) -> Iterator[Edit]:
        """Yield the edits that give the target these settings of the source."""
        added: dict[_Place, list[TreePart]] = {}
        for new in chosen:
            if old := self._target.settings.get(new.key):
                yield from self._replace(old, new)
                continue
            for part in new.parts:
                added.setdefault(self._find_place(new, part), []).append(part)
        for place in sorted(added, key=lambda each: -each.depth):  # several sections may end in one line
            add = self._add_in_brackets if place.section.is_flow else self._add_lines
            yield from add(place, added[place])

    # --- keys that the target has

    def _replace(self, old: Setting[TreePart], new: Setting[TreePart]) -> Iterator[Edit]:
        first, *others = old.parts
        if len(new.parts) == 1 and new.parts[0].name == first.name:
            yield self._replace_value(first, new.parts[0])
        else:
            yield self._replace_with_items(first, new)
        for each in others:
            if not each.section.is_flow and self._target.text[each.end : self._target.find_line_end(each.end)].strip():
                raise Uncertain(f"{old.key}: one of its items has a comment, which would be lost")
        yield from remove_parts(self._target, others)

    def _replace_value(self, old: TreePart, new: TreePart) -> Edit:
        indent = find_indent(self._target, old.key.start)
        if _is_beside_key(self._target, old) and _is_beside_key(self._source, new):
            return Edit(old.start, old.end, self._move(new, new.start, indent))
        return Edit(old.key.end, old.end, self._move(new, new.key.end, indent))

    def _replace_with_items(self, old: TreePart, new: Setting[TreePart]) -> Edit:
        """Replace a part of a list together with its key, because the source spells that list with other keys."""
        if old.section_name == new.name:
            raise Uncertain(f"{new.key}: its items stand among other keys")
        indent, entries = find_indent(self._target, old.key.start), []
        for part in new.parts:
            name = part.name.removeprefix(old.section_name).removeprefix(".")
            is_bare = _is_bare_key(name) and not old.section.is_flow
            key = name if is_bare else json.dumps(name, ensure_ascii=False)
            entries.append(key + self._move(part, part.key.end, indent))
        return Edit(old.key_start, old.end, (", " if old.section.is_flow else f"\n{indent}").join(entries))

    # --- new keys

    def _find_place(self, new: Setting[TreePart], part: TreePart) -> _Place:
        """Return the deepest of the places in the documents with the profiles of a setting."""
        roots = (root for root, scope in zip(self._roots, self._target.scopes, strict=True) if scope == new.scope)
        return max((self._descend(root, new.key, part.path) for root in roots), key=lambda each: each.depth)

    def _descend(self, root: Node, name: str, path: tuple[Step, ...]) -> _Place:
        section = root
        for depth, (_, key, _) in enumerate(path):
            value = self._index(section).get(key.text)
            if value is None:
                return _Place(depth, section)
            is_section = not value.is_alias and (value.kind == "mapping" or value.is_omitted)
            if not is_section and key is not path[-1].key:
                raise Uncertain(f"{name}: {key.text} is a value or an alias, and no section")
            section = value
        raise Uncertain(f"{name}: the content has a section with this name")

    def _add_lines(self, place: _Place, parts: list[TreePart]) -> Iterator[Edit]:
        section, step = place.section, self._find_step()
        if section.children:
            indent = find_indent(self._target, section.children[0].start)
        else:
            indent = find_indent(self._target, section.start) + step
        at = self._target.find_line_end(section.end)
        yield Edit(at, at, self._write(parts, place.depth, _Layout(indent, step, is_flow=False)))

    def _add_in_brackets(self, place: _Place, parts: list[TreePart]) -> Iterator[Edit]:
        siblings = place.section.children
        at = siblings[-1].end if siblings else place.section.start + 1
        rest = rest_of_line.match(self._target.text, at) if siblings else None
        if rest is None:  # the closing bracket is in the same line
            text = self._write(parts, place.depth, _Layout(None, "", is_flow=True))
            yield Edit(at, at, f", {text}" if siblings else text)
            return
        layout = _Layout(find_indent(self._target, siblings[-2].start), self._find_step(), is_flow=True)
        # The comma goes before a comment in that line, and the new keys go behind it.
        yield Edit(at, at, "" if rest["comma"] else ",")
        yield Edit(rest.end(), rest.end(), self._write(parts, place.depth, layout) + rest["comma"])

    def _find_step(self) -> str:
        """Return the indentation of one level in the target."""
        for key, value in self._roots[0].pairs:
            if step := find_indent(self._target, key.start):
                return step
            if value.pairs and (step := find_indent(self._target, value.children[0].start)):
                return step
        return _DEFAULT_STEP

    # --- texts of the source

    def _write(self, parts: list[TreePart], depth: int, layout: _Layout) -> str:
        """Return parts of the source with their sections, from a depth on."""
        by_key: dict[str, list[TreePart]] = {}
        for each in parts:
            by_key.setdefault(each.path[depth].key.text, []).append(each)
        entries = (layout.line_start + self._write_entry(group, depth, layout) for group in by_key.values())
        return layout.separator.join(entries)

    def _write_entry(self, parts: list[TreePart], depth: int, layout: _Layout) -> str:
        key = parts[0].path[depth].key
        if any(len(each.path) == depth + 1 for each in parts):
            return self._move(parts[0], key.start, layout.indent or "")
        name, inner = self._source.text[key.start : key.end], self._write(parts, depth + 1, layout.deepen())
        return f"{name}: {{{inner}{layout.line_start}}}" if layout.is_flow else f"{name}:{inner}"

    def _move(self, part: TreePart, start: int, indent: str) -> str:
        """Return the source from ``start`` to the end of a value, for a key with another indentation."""
        first, *lines = LINE_END.split(self._source.text[start : part.end])
        own = find_indent(self._source, part.key.start) if lines else ""
        return "\n".join([first, *(indent + each.removeprefix(own) if each else "" for each in lines)])


def remove_parts(outline: Outline[Any], parts: Sequence[TreePart]) -> Iterator[Edit]:
    """Yield the edits that remove parts. Sections without other keys go too: Spring reads an empty one as a value."""
    removed: dict[Node, set[Node]] = {}
    """The keys that go, by their mappings."""
    for part in parts:
        for step in reversed(part.path):
            keys = removed.setdefault(step.section, set())
            keys.add(step.key)
            if len(keys) < len(step.section.pairs):
                break
    emptied = {section for section, keys in removed.items() if len(keys) == len(section.pairs)}
    for section, keys in removed.items():
        if section.is_flow:
            spans = [(key.start, value.end) for key, value in section.pairs]
            indexes = {index for index, (key, _) in enumerate(section.pairs) if key in keys}
            yield from remove_in_brackets(outline, spans, indexes)
            continue
        for key, value in section.pairs:
            if key in keys:  # of a section only its own line goes, so that comments above its keys stay
                is_section = value in emptied and not value.is_flow
                yield outline.remove_lines(key.start, key.end if is_section else value.end)


def remove_in_brackets(outline: Outline[Any], spans: Sequence[Span], indexes: Collection[int]) -> Iterator[Edit]:
    """Remove some of the pairs or items at these places, with their commas. Comments on other lines stay."""
    text = outline.text
    for start, value_end in (spans[each] for each in indexes):
        comma = _next_comma.match(text, value_end)
        end = comma.end() if comma else value_end
        is_own_line = not text[outline.find_line_start(start) : start].strip() and rest_of_line.match(text, end)
        yield outline.remove_lines(start, end) if is_own_line else Edit(start, end, "")
    kept = [end for index, (_, end) in enumerate(spans) if index not in indexes]
    if kept and len(spans) - 1 in indexes and not _next_comma.match(text, spans[-1][1]):  # JSON allows no final comma
        comma = _next_comma.match(text, kept[-1])
        if comma is None:
            raise Uncertain("a comment stands between a value and its comma")
        is_before_comment = rest_of_line.match(text, comma.end())
        yield Edit(comma.start("comma"), comma.end("comma" if is_before_comment else 0), "")


def find_indent(outline: Outline[Any], at: int) -> str:
    """Return the white space at the beginning of the line of a position."""
    line = outline.text[outline.find_line_start(at) : at]
    return line[: len(line) - len(line.lstrip(" \t"))]


def _is_beside_key(outline: Outline[TreePart], part: TreePart) -> bool:
    return part.start < part.end and not LINE_END.search(outline.text, part.key.end, part.start)
