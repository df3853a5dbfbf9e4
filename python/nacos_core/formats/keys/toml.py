"""The keys of TOML. ``tomllib`` decides whether a content is valid, and ``bracket_reader`` finds the places."""

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import pairwise
from typing import Any, Self

from nacos_core.formats.bracket_reader import TABLE, TABLE_ITEM, read_toml
from nacos_core.formats.documents import load_toml
from nacos_core.formats.keys.outline import (
    LINE_END,
    Edit,
    ItemEditor,
    Outline,
    Reveal,
    Setting,
    Single,
    Uncertain,
    Value,
)
from nacos_core.formats.keys.toml_edits import Table, TableItems, TomlEditor, TomlPart, list_names
from nacos_core.formats.keys.toml_spelling import (
    Way,
    add_seconds,
    describe_way,
    find_date_kind,
    keep_date,
    needs_toml_1_1,
    spell_names,
    spell_tables,
    spell_value,
    split_name,
)
from nacos_core.formats.keys.tree_edits import Step, remove_parts
from nacos_core.formats.keys.tree_items import FlowItems
from nacos_core.formats.keys.trees import EXPANDED_CHARACTERS_MAX
from nacos_core.formats.tree import Node

_comment = re.compile(r"#[^\r\n]*+")
_has_radix = re.compile(r"0x[0-9a-fA-F]{1,16}|0o[0-7]{1,21}|0b[01]{1,63}").fullmatch
_until_bracket = re.compile(r"[ \t]*+=[ \t]*+\[")


class TomlOutline(Outline[TomlPart]):
    """Keys are the dotted names of the tables. All tables under ``[[servers]]`` are one list."""

    def take(self, source: Self, chosen: Sequence[Setting[TomlPart]]) -> Iterator[Edit]:
        """Replace values in their places, and add the other keys to their tables."""
        return TomlEditor(self, self._tables, source).take(chosen)

    def draft(self, name: str, scope: str, value: Value) -> tuple[Self, Setting[TomlPart]]:
        """Keep the quotes of the old value, and the headers of a list of tables."""
        old = self.settings.get(f"{name}@{scope}" if scope else name)
        if old is None:
            return self._read_draft(f"{spell_names(self._split_new(name))} = {spell_value(value)}", scope)
        part = old.parts[0]
        if part.is_table and isinstance(value, list) and (tables := spell_tables(part.names, value)):
            return self._read_draft(tables, scope)
        value = value if old.single is None else keep_date(old.key, old.single, value)
        return self._read_draft(f"{spell_names(part.names)} = {spell_value(value, part.node.style)}", scope)

    def remove(self, setting: Setting[TomlPart]) -> Iterator[Edit]:
        """Also remove the empty headers above it, such as ``[a]`` above ``[a.b]``, unless they keep other keys."""
        yield from remove_parts(self, setting.parts)
        own, others = setting.parts[0].names, [it.parts[0].names for it in self.settings.values() if it is not setting]
        for way, header, pairs, _ in self._tables:
            is_above = len(way) < len(own) and own[: len(way)] == way
            if header and not pairs and is_above and all(each[: len(way)] != way for each in others):
                yield self.remove_lines(header.start, header.end)

    def check_older_readers(self, before: Self, written: Collection[str]) -> None:
        """See ``Outline``."""
        if needs_toml_1_1(self.readable) and not needs_toml_1_1(before.readable):
            raise Uncertain(
                "the change needs TOML 1.1, so readers of 1.0 would refuse the content: edit the text instead"
            )

    def complete(self, text: str, other: Single) -> str:
        """Add the seconds to a time."""
        return add_seconds(text) if other.tag and find_date_kind(text) == other.tag else text

    def list_name_spans(self, setting: Setting[TomlPart]) -> Iterator[tuple[int, int]]:
        """See ``Outline``."""
        return ((step.key.start, step.key.end) for part in setting.parts for step in part.path)

    def strip_quotes(self, written: str) -> str:
        """See ``Outline``."""
        marks = (each for each in ('"""', "'''", '"', "'") if written.startswith(each) and written.endswith(each))
        mark = next(marks, "")
        return written.removeprefix(mark).removesuffix(mark).removeprefix("\r").removeprefix("\n")

    def has_same_radix(self, given: str, old: str) -> bool:
        """Take any radix, because TOML marks each."""
        return bool(_has_radix(given))

    def open_list(self, setting: Setting[TomlPart]) -> ItemEditor | None:
        """See ``Outline``."""
        part = setting.parts[0]
        if part.is_table:
            return TableItems(self, setting, lambda: self._empty(setting))
        first, *others = setting.values.values()
        like = first if all(each.tag == first.tag for each in others) else Single("text", "")

        def spell(value: Value, style: str) -> str:
            return spell_value(keep_date(f"each item of {setting.key}", like, value), style)

        return FlowItems(self, part, spell) if part.node.items else None

    def read_value(self, setting: Setting[TomlPart], reveal: Reveal) -> Value:
        """Follow the tables of the content, in which a name may have dots."""
        holder: dict[str | int, Any] = {}
        for part in setting.parts:
            for way, node in self._walk(part.node, (0, *part.way)):
                inner = holder
                for level in way[:-1]:
                    inner = inner.setdefault(level, {})
                is_scalar = node.kind == "scalar"
                leaf = reveal(self._identify(node), (node.start, node.end)) if is_scalar else None
                inner.setdefault(way[-1], leaf or ([] if node.kind == "list" else {}))
        return _to_value(holder[0])

    def _empty(self, setting: Setting[TomlPart]) -> Iterator[Edit]:
        source, empty = self.draft(setting.name, setting.scope, [])
        return self.take(source, [empty])

    def _split_new(self, name: str) -> tuple[str, ...]:
        names = split_name(name)
        if (usual := describe_way(names)) != name:
            raise Uncertain(f"{name}: give this key as {usual}")
        for other in {each.parts[0].names for each in self.settings.values()}:
            for count in (at for at, level in enumerate(other, 1) if "." in level):
                dotted = ".".join(other[:count])
                if f"{name}.".startswith(f"{dotted}."):  # readers would find it in a new table, and not in that one
                    raise Uncertain(f"{name}: a name in it has quotes, so give the key as `key list` prints it")
        return names

    def _find_head_end(self, part: TomlPart) -> int:
        if part.is_table:
            return part.key.end
        head = _until_bracket.match(self.text, part.key.end)
        return head.end() if head and LINE_END.search(self.text, part.start, part.end) else part.end

    # --- reading

    def _read(self) -> Iterator[Sequence[TomlPart]]:
        load_toml(self.readable)
        root = read_toml(self.readable)
        own = [(key, value) for key, value in root.pairs if key.tag not in (TABLE, TABLE_ITEM)]
        self._tables = [Table((), None, own)]
        parts = [part for key, value in own for part in self._list_parts((), (Step(root, key, value),))]
        counts: dict[Way, int] = {}
        for header, table in root.pairs[len(own) :]:
            table.end = table.children[-1].end if table.children else header.end
            way = _follow_header(header, counts)
            self._tables.append(Table(way, header, table.pairs))
            parts += self._list_table(way, Step(root, header, table))
        sections = {each.names[:count] for each in parts for count in range(len(each.names))}
        yield [each for each in parts if not (each.is_vacant and each.names in sections)]

    def _list_table(self, way: Way, step: Step) -> Iterator[TomlPart]:
        count = next((at for at, level in enumerate(way) if isinstance(level, int)), len(way))
        names = tuple(map(str, way[:count]))
        if count < len(way) or not step.value.children:
            yield self._build_part(names, way[count:], (step,), is_table=True)
            return
        for key, value in step.value.pairs:
            yield from self._list_parts(names, (step, Step(step.value, key, value)))

    def _list_parts(self, section: tuple[str, ...], path: tuple[Step, ...]) -> Iterator[TomlPart]:
        names, node = (*section, *list_names(path[-1].key)), path[-1].value
        if node.kind == "mapping":
            self._tables.append(Table(names, None, node.pairs, inline=node))
        if not node.pairs:
            yield self._build_part(names, (), path, is_table=False)
        for key, value in node.pairs:
            yield from self._list_parts(names, (*path, Step(node, key, value)))

    def _build_part(self, names: tuple[str, ...], way: Way, path: tuple[Step, ...], *, is_table: bool) -> TomlPart:
        _, key, node = path[-1]
        name, leaves = describe_way((*names, *way[:1])), dict[str, Node]()
        for inner, leaf in self._walk(node, way):
            leaves[item := describe_way(inner, is_item=True)] = leaf
            self.expanded_count += len(name) + len(item)
            if self.expanded_count > EXPANDED_CHARACTERS_MAX:
                raise Uncertain("it is too large once its keys have their whole names")
        return TomlPart(
            name,
            {item: self._identify(each) for item, each in leaves.items()},
            key.start,
            node.start,
            node.end,
            is_vacant=not way and node.kind == "mapping",
            comments=self._list_comments(key, node),
            places={item: (each.start, each.end) for item, each in leaves.items() if each.kind == "scalar"},
            path=path,
            section_name=describe_way(names[:-1]),
            names=names,
            way=way,
            is_table=is_table,
        )

    def _walk(self, node: Node, way: Way) -> Iterator[tuple[Way, Node]]:
        """Yield the single values and the empty collections."""
        if not node.children:
            yield way, node
        for index, item in enumerate(node.items):
            yield from self._walk(item, (*way, index))
        for key, value in node.pairs:
            yield from self._walk(value, (*way, *list_names(key)))

    def _identify(self, node: Node) -> Single:
        if node.kind != "scalar":
            return Single("list", "[]") if node.kind == "list" else Single("section", "{}")
        if len(node.style) == 3:  # such a text loses some line breaks
            return Single("text", load_toml(f"text = {self.readable[node.start : node.end]}")["text"])
        if node.style:
            return Single("text", node.text)
        if node.text in ("true", "false"):
            return Single("boolean", node.text)
        kind = find_date_kind(node.text) if ":" in node.text or node.text.count("-") > 1 else ""
        return Single("text", node.text, kind) if kind else Single("number", node.text)

    def _list_comments(self, key: Node, value: Node) -> list[str]:
        tokens = [key, *_list_tokens(value)]
        gaps = [*((one.end, other.start) for one, other in pairwise(tokens)), (tokens[-1].end, value.end)]
        return [comment for start, end in gaps for comment in _comment.findall(self.text, start, end)]


def _follow_header(header: Node, counts: dict[Way, int]) -> Way:
    """Return the way to a table. Below a list of tables, a header means the last item."""
    way: Way = ()
    names = list_names(header)
    for number, name in enumerate(names, 1):
        way = (*way, name)
        if number == len(names) and header.tag == TABLE_ITEM:
            counts[way] = counts.get(way, 0) + 1
        if way in counts:
            way = (*way, counts[way] - 1)
    return way


def _list_tokens(node: Node) -> Iterable[Node]:
    return [node] if node.kind == "scalar" else (token for each in node.children for token in _list_tokens(each))


def _to_value(nested: Single | list[Value] | dict[Any, Any]) -> Value:
    """Turn the mappings whose keys are indexes into lists."""
    if not isinstance(nested, dict):
        return nested
    if 0 in nested:
        return [_to_value(each) for each in nested.values()]
    return {name: _to_value(each) for name, each in nested.items()}
