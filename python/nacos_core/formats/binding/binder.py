"""Collects the properties that a class asks for, in the dicts and lists that its library then validates.

The class drives the work, as in Spring: only it knows whether ``a.b`` is a field within ``a`` or one key of a mapping.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Iterable
from functools import partial
from typing import Any, Final, NamedTuple

from nacos_core.common.suggestions import most_similar
from nacos_core.formats.binding.budget import Budget
from nacos_core.formats.binding.conversions import Converter, is_exact, is_text
from nacos_core.formats.binding.model import (
    BrokenStructure,
    Property,
    Scalar,
    Step,
    Unbindable,
    is_similar,
    relax,
    show_steps,
)
from nacos_core.formats.binding.notes import Note
from nacos_core.formats.binding.placeholders import Placeholders, has_placeholder
from nacos_core.formats.binding.shapes import (
    FREE,
    Choice,
    Entries,
    Field,
    Free,
    Items,
    Parsed,
    Record,
    Shape,
    Single,
    Spelling,
    unite,
)

_UNSET: Final = object()
"""The field keeps its default."""
_DROPPED_BY_SPRING: Final = re.compile(r"^-|[^A-Za-z0-9_-]")
_IPV6: Final = re.compile(r"\[[0-9a-fA-F]*:[0-9a-fA-F]*:[0-9a-fA-F:.]*(?:%\w+)?]")
_ITEM_WORK: Final = 15
"""For each item of a single value that becomes a list. Placeholders and aliases can multiply them."""
_SUGGESTIONS_COUNT_MAX: Final = 200
"""After this many remarks, unknown names are no longer compared with the fields."""


class Entry(NamedTuple):
    """A property on its way to its field."""

    source: Property
    document: int
    """Later documents override earlier ones."""
    position: int = 0
    """The number of steps that are behind it."""
    is_preferred: bool = True
    """It has the spelling that wins if a document has several."""

    @property
    def rest(self) -> tuple[Step, ...]:
        """Return the steps before it."""
        return self.source.steps[self.position :]

    @property
    def step(self) -> Step:
        """Return its next step."""
        return self.source.steps[self.position]

    @property
    def is_leaf(self) -> bool:
        """Return whether it has arrived."""
        return self.position == len(self.source.steps)

    def advance(self, count: int = 1, is_preferred: bool = True) -> Entry:
        """Return the entry after some steps."""
        return Entry(self.source, self.document, self.position + count, self.is_preferred and is_preferred)


class Remark(NamedTuple):
    """A warning about one name."""

    note: Note
    document: int
    name: str
    suggestion: str = ""


class Binder:
    """One binding. Lists of entries are in the order of their documents, and never empty.

    Args:
        keeps_types: convert no value whose format has given it a type.
    """

    def __init__(self, placeholders: Placeholders, is_spring: bool, budget: Budget, keeps_types: bool = False) -> None:
        self._placeholders, self._is_spring, self._keeps_types = placeholders, is_spring, keeps_types
        self._converter = Converter(is_spring)
        self._budget = budget
        self.remarks: list[Remark] = []
        self.unread: list[Entry] = []
        """The entries with names that are no fields."""
        self.repeated: list[Entry] = []
        """The entries that have lost against another one of their document."""

    def select(self, entries: list[Entry], section: str) -> list[Entry]:
        """Return the entries below a dotted name; none if there is no such section."""
        name = Spelling.of(section)
        found = [each for entry in entries if (each := self._follow(entry, name)) is not None]
        values = [each.source.value for each in found if each.is_leaf]
        is_empty = any(each.is_empty if self._is_spring else each.plain == {} for each in values)
        return found if is_empty or len(values) < len(found) else []

    def bind_root(self, entries: list[Entry], shape: Shape) -> Any:
        """Return the input for the class of the settings."""
        value = self._bind(entries, shape) if entries else _UNSET
        return {} if value is _UNSET else value

    def _bind(self, entries: list[Entry], shape: Shape) -> object:
        if self._keeps_types and all(each.is_leaf and each.source.is_typed for each in entries):
            return self._converter.keep(self._choose(entries).source.value)
        if _has_parts(shape):
            entries = self._decode_json(entries)
        match shape:
            case Free():
                return self._bind_free(entries)
            case Single():
                return self._bind_single(entries, [shape])
            case Items():
                return self._bind_items(entries, shape)
            case Choice():
                return self._bind_choice(entries, shape)
            case Parsed():
                return self._bind_parsed(entries, shape.shape)
        return self._bind_nested(entries, shape)

    def _decode_json(self, entries: list[Entry]) -> list[Entry]:
        """Replace each variable that has arrived, and holds JSON, by the properties in it."""
        decoded = []
        for entry in entries:
            if not (entry.source.as_json and entry.is_leaf):
                decoded.append(entry)
            else:
                decoded += [entry._replace(source=each) for each in entry.source.as_json]
        return decoded

    def _bind_nested(self, entries: list[Entry], shape: Record | Entries) -> object:
        """Bind a class or a mapping."""
        children = [each for each in entries if not each.is_leaf]
        if not children:
            return self._bind_childless(entries)
        if not self._is_spring and all(map(_is_nested_item, _last_document(children))):
            return self._bind_free(children)  # a list, for the refusal of the class
        if len(children) < len(entries):
            self._ignore(Note.MISFIT, (each for each in entries if each.is_leaf))
        if isinstance(shape, Record):
            return self._bind_record(children, shape)
        values = self._bind_entries(children, shape)
        return values if values or not self._is_spring else _UNSET

    def _bind_childless(self, leaves: list[Entry]) -> object:
        """Bind single values in the place of a class or a mapping. The class accepts or refuses them."""
        if filled := [each for each in leaves if not each.source.value.is_empty]:
            return self._converter.keep(self._read(self._choose(filled)))
        return {} if any(each.source.value.plain == {} for each in leaves) else _UNSET

    def _bind_single(self, entries: list[Entry], shapes: list[Single], is_nullable: bool = False) -> object:
        if len(entries) == 1 and entries[0].is_leaf and not entries[0].source.value.is_empty:  # the usual case
            return self._convert(entries[0], shapes, is_nullable)
        leaves = [each for each in entries if each.is_leaf and each.source.value.plain != {}]
        if self._is_misfit(entries, leaves):
            return self._bind_free(entries)
        self._ignore(Note.MISFIT, (each for each in entries if not each.is_leaf))
        return self._convert(self._choose(leaves), shapes, is_nullable) if leaves else _UNSET

    def _convert(self, entry: Entry, shapes: list[Single], is_nullable: bool) -> object:
        value = self._read(entry)
        if value.plain == [] and not self._is_spring:
            return []  # for the refusal of the class
        if value.is_empty and _has_no_empty_value(shapes, is_nullable):
            self._remark(Note.EMPTY, entry)
            return _UNSET
        return self._converter.convert_to_any(value, shapes, partial(self._remark, entry=entry))

    def _is_misfit(self, entries: list[Entry], fitting: list[Entry]) -> bool:
        """Return whether the last document nests a structure that the field cannot take. Spring ignores that."""
        if self._is_spring or (fitting and fitting[-1].document == entries[-1].document):
            return False
        return any(each.is_leaf or not each.step.is_joined for each in _last_document(entries))

    def _bind_items(self, entries: list[Entry], shape: Items) -> object:
        fitting = list(filter(_fits_list, entries))
        if self._is_misfit(entries, fitting):
            return self._bind_free(entries)
        if len(fitting) < len(entries):
            self._ignore(Note.MISFIT, (each for each in entries if not _fits_list(each)))
        if not fitting:
            return _UNSET
        items = self._list_items(_last_document(fitting))  # a list is replaced as a whole
        shapes = shape.shapes
        values = [self._bind(each, shapes[min(index, len(shapes) - 1)]) for index, each in enumerate(items)]
        return [None if each is _UNSET else each for each in values]

    def _list_items(self, entries: list[Entry]) -> list[list[Entry]]:
        """Return the entries of each item, from one document. A value such as ``a,b`` wins over numbered items."""
        if preferred := [each for each in entries if each.is_preferred]:
            self._ignore(Note.REPEATED, (each for each in entries if not each.is_preferred))
            entries = preferred
        leaves, children = _separate_leaves(entries)
        if leaves:
            self._ignore(Note.REPEATED, children)
            return self._split_commas(self._choose(leaves))
        items = _group_items(children)
        if items is None:
            name = show_steps(children[0].source.steps[: children[0].position])
            raise BrokenStructure(f"the items of the list {name} must be numbered from [0] without a gap")
        return items

    def _split_commas(self, entry: Entry) -> list[list[Entry]]:
        value = self._read(entry)
        if isinstance(value.plain, set | list):  # with a tag of YAML
            self._budget.spend(_ITEM_WORK * len(value.plain))
            values: list[Scalar] = [Scalar(str(each), each, each) for each in value.plain]
        elif isinstance(value.spring, str):
            self._budget.spend(_ITEM_WORK * value.spring.count(","))
            values = [_Resolved.of(each.strip()) for each in value.spring.split(",")] if value.text else []
            if (entry.source.variable or not self._is_spring) and _is_broken_list([each.text for each in values]):
                form = 'JSON, as in ["a", "b"]' if entry.source.variable else "a list of its format"
                raise Unbindable(f"the list {show_steps(entry.source.steps)} is malformed: write a,b or {form}")
        else:
            values = [value]
        return [] if value.is_empty else [[entry._replace(source=entry.source._replace(value=each))] for each in values]

    def _bind_choice(self, entries: list[Entry], choice: Choice) -> object:
        """Bind a union."""
        last = _last_document(entries)
        if choice.is_nullable and not self._is_spring and _is_null(last):
            # Spring takes an empty value for an empty text or list. The word ``null`` leaves no doubt.
            if not last[-1].source.value.text and any(map(_has_empty_form, choice.shapes)):
                self._remark(Note.NULL, last[-1])
            return None
        singles = [each for each in choice.shapes if isinstance(each, Single)]
        if len(singles) == len(choice.shapes):
            return self._bind_single(entries, singles, choice.is_nullable)
        if len(choice.shapes) == 1:
            return self._bind(entries, choice.shapes[0])
        return self._bind_mixed(entries, choice, singles)

    def _bind_mixed(self, entries: list[Entry], choice: Choice, singles: list[Single]) -> object:
        """Bind a union of different structures, by the structure that the last document has."""
        if any(isinstance(each, Free | Parsed) for each in choice.shapes):
            return self._bind_free(entries)
        last = _last_document(entries)
        leaves, children = _separate_leaves(last)
        is_value = not children and leaves[-1].source.value.plain != {}
        if is_value and singles and leaves[-1].source.value.plain != []:
            return self._bind_single(last, singles, choice.is_nullable)
        if is_value or any(each.step.is_item for each in children):
            return self._bind(entries, _choose_list(choice))
        return self._bind(entries, _merge(choice))

    def _bind_parsed(self, entries: list[Entry], shape: Shape) -> object:
        inner = shape.shapes[0] if isinstance(shape, Choice) and len(shape.shapes) == 1 else shape
        last = _last_document(entries)
        if all(each.is_leaf for each in last):
            source = last[-1].source
            wants_text = isinstance(inner, Single) and (is_text(inner) or is_exact(inner)) and not source.value.is_empty
            is_kept = not wants_text and (source.is_typed or not isinstance(inner, Items))
        else:
            is_kept = isinstance(inner, Single) or isinstance(inner, Items) != all(map(_fits_list, last))
        return self._bind(entries, FREE if is_kept else shape)

    def _bind_record(self, entries: list[Entry], record: Record) -> object:
        self._budget.spend(2 * len(record.fields))
        names = _NameIndex(entries, record)
        values: dict[Any, object] = {}
        taken: set[int] = set()
        for field in record.fields:
            found = self._find_entries(field, names)
            if found:
                taken.update(found)
                value = self._bind([found[number] for number in sorted(found)], field.shape)
                if value is not _UNSET:
                    values[field.names[0]] = value
        if len(taken) < len(entries):
            others = [each for number, each in enumerate(entries) if number not in taken]
            values = self._bind_others(others, record, names.declared - values.keys()) | values
        return values if values or self._is_written_out(entries) else _UNSET

    def _find_entries(self, field: Field, names: _NameIndex) -> dict[int, Entry]:
        """Return the entries of a field behind its name, by their numbers in the index."""
        found: dict[int, Entry] = {}
        for name in field.spellings:
            for number in names.numbers.get(name.relaxed[0], ()):
                entry = names.entries[number]
                is_foreign = len(name.written) == 1 and not names.is_owner(name.written[0], entry)
                if not is_foreign and (inner := self._follow(entry, name, name is field.spellings[0])):
                    found.setdefault(number, inner)
        return found

    def _is_written_out(self, entries: list[Entry]) -> bool:
        """Return whether a class without values is created: its mapping is in the content, not only in dotted names."""
        return not self._is_spring and any(each.step.key is not None for each in entries)

    def _bind_others(self, entries: list[Entry], record: Record, unset: set[str]) -> dict[Any, object]:
        """Deal with the names that are no fields."""
        self.unread += entries
        if record.others == "kept":
            return self._bind_entries(entries, Entries(FREE, record.other_values))
        groups, fields = defaultdict(list), {relax(each): each for each in unset}
        for entry in entries:
            if not entry.source.value.is_empty:
                groups[entry.document, entry.step.name].append(entry)
        for (document, name), group in groups.items():
            first = group[0]
            shown = self._show(first.source.steps[: None if len(group) == 1 else first.position + 1])
            is_compared = len(self.remarks) < _SUGGESTIONS_COUNT_MAX
            similar = _suggest(relax(name[:100]), fields) if is_compared else ""
            self.remarks.append(Remark(Note.MISSPELLED if similar else Note.UNREAD, document, shown, similar))
        if record.others == "dropped":
            return {}
        # This binder refuses no value, and its remarks do not matter.
        unread = Binder(self._placeholders, is_spring=False, budget=self._budget)
        return unread._bind_entries(entries, Entries(FREE, FREE))

    def _follow(self, entry: Entry, name: Spelling, is_first_name: bool = True) -> Entry | None:
        """Return the entry behind a name in any spelling; None if it leads elsewhere."""
        written = [each.name for each in entry.rest[: len(name.written)]]
        if written != name.written and list(map(relax, written)) != name.relaxed:
            return None
        if entry.source.variable:
            is_preferred = list(map(str.lower, written)) == list(map(str.lower, name.written))
        elif self._is_spring:
            is_preferred = written == name.kebab
        else:  # a nested key wins over a dotted one
            is_preferred = written == name.written and (entry.step.key is not None or entry.step.is_item)
        return entry.advance(len(written), is_preferred and is_first_name)

    def _bind_entries(self, entries: list[Entry], shape: Entries) -> dict[Any, object]:
        value_shape = _simplify(shape.value)
        groups: dict[object, list[Entry]] = defaultdict(list)
        for entry in entries:
            count = self._count_key_steps(entry, value_shape)
            if isinstance(value_shape, Single) and entry.source.value.plain == {}:
                continue
            groups[self._make_key(entry, count, shape.key)].append(entry.advance(count))
        if isinstance(value_shape, Free):
            self._separate_overlaps(groups)
        values = {key: self._bind(group, shape.value) for key, group in groups.items()}
        return {key: value for key, value in values.items() if value is not _UNSET}

    def _count_key_steps(self, entry: Entry, value: Shape) -> int:
        """Return how many steps make the key of a mapping."""
        rest = entry.rest
        written = rest[0].key_steps_count
        if isinstance(value, Single):
            return len(rest)
        if isinstance(value, Items):
            return _count_steps_before_item(rest)
        # A dotted key of the content, such as ``a.b`` in YAML. Spring always splits it.
        if written == 1 or self._is_spring or not _is_whole_key(entry, value):
            return 1
        self._remark(Note.KEY, entry.advance(written))
        return written

    def _make_key(self, entry: Entry, count: int, shape: Shape) -> object:
        steps = entry.rest[:count]
        written = steps[0].key if count == steps[0].key_steps_count else None
        if written is None or isinstance(written.spring, str):
            names = [each.name if each.is_bracketed else _shorten(each.name) for each in steps]
            if written is None or self._is_spring:
                is_same = names == [each.name for each in steps]
                written = Scalar.of(".".join(names if self._is_spring else (each.name for each in steps)))
            else:
                is_same = ".".join(names) == written.text
            if not is_same:
                self._remark(Note.KEY, entry.advance(count))
        if isinstance(shape := _simplify(shape), Single):
            return self._converter.convert(written, shape, partial(self._remark, entry=entry.advance(count)))
        return written.spring_text if self._is_spring else written.plain

    def _separate_overlaps(self, groups: dict[object, list[Entry]]) -> None:
        """Give ``a.b`` a key of its own if ``a`` has a value, too."""
        for key, group in list(groups.items()):
            documents = {each.document for each in group if each.is_leaf and not each.source.value.is_empty}
            if not documents:
                continue
            groups[key] = []
            for entry in group:
                step = None if entry.is_leaf else entry.step
                if step is not None and (entry.document in documents or (step.is_joined and not step.is_item)):
                    longer = ".".join([str(key), *(each.name for each in entry.rest)])
                    groups[longer].append(entry.advance(len(entry.rest)))
                else:
                    groups[key].append(entry)
        for group in groups.values():
            group.sort(key=lambda each: each.document)

    def _bind_free(self, entries: list[Entry]) -> object:
        """Bind without a type: mappings are merged, and any other value replaces those of earlier documents."""
        if len(entries) == 1 and entries[0].is_leaf:  # the usual case
            return self._converter.keep(self._read(entries[0]))
        if self._is_spring:
            entries = _drop_nulls_beside_children(entries)
        last = _last_document(entries)
        if not any(map(_is_in_mapping, last)):
            leaves, children = _separate_leaves(last)
            if not children:
                return self._converter.keep(self._read(self._choose(leaves)))
            items = _group_items(children)
            if items is not None:  # numbers with a gap are keys of a mapping
                self._ignore(Note.REPEATED, leaves)
                return [self._bind_free(each) for each in items]
        leaves, children = _separate_leaves(_drop_replaced(entries))
        self._ignore(Note.MISFIT, leaves)
        return self._bind_entries(children, Entries(FREE, FREE))

    def _choose(self, leaves: list[Entry]) -> Entry:
        """Return the value that counts. As in Spring, that is the last one with the best or else the first spelling."""
        last = _last_document(leaves)
        if len(last) == 1:
            return last[0]
        best = [each for each in last if each.is_preferred] or last
        name = best[0].source.name
        chosen = next(each for each in reversed(best) if each.source.name == name)
        self._ignore(Note.REPEATED, (each for each in last if each.source.value != chosen.source.value))
        return chosen

    def _read(self, entry: Entry) -> Scalar:
        value = entry.source.value
        if isinstance(value, _Resolved) or not has_placeholder(value):
            return value
        has_reference = "${{" in value.spring_text  # of a template, which only a server fills in
        if not self._is_spring:
            self._remark(Note.REFERENCE if has_reference else Note.PLACEHOLDER, entry)
            return value
        try:
            text, is_complete = self._placeholders.resolve(value.spring_text)
        except Unbindable as error:
            raise Unbindable(f"cannot resolve {show_steps(entry.source.steps)}: {error}") from None
        if not is_complete:
            self._remark(Note.REFERENCE if has_reference else Note.UNRESOLVED, entry)
        return Scalar.of(text)

    def _ignore(self, note: Note, entries: Iterable[Entry]) -> None:
        for each in entries:
            if not each.source.value.is_empty:
                self.remarks.append(Remark(note, each.document, self._show(each.source.steps)))
                if note is Note.REPEATED:
                    self.repeated.append(each)

    def _remark(self, note: Note, entry: Entry) -> None:
        self.remarks.append(Remark(note, entry.document, self._show(entry.source.steps[: entry.position])))

    def _show(self, steps: tuple[Step, ...]) -> str:
        """Return the name for a remark. A property can get one on each of its levels."""
        self._budget.spend(sum([4 + len(each.name) / 100 for each in steps]))
        return show_steps(steps)


class _Resolved(Scalar):
    """An item of a text whose placeholders are already resolved."""


class _NameIndex:
    """The entries of a class, with their next steps."""

    __slots__ = ("_spellings", "declared", "entries", "numbers")

    def __init__(self, entries: list[Entry], record: Record) -> None:
        self.entries = entries
        self.numbers: dict[str, list[int]] = defaultdict(list)
        """The places in ``entries`` for each relaxed name."""
        for number, entry in enumerate(entries):
            self.numbers[relax(entry.step.name)].append(number)
        self.declared = {name for field in record.fields for name in field.names}
        self._spellings: dict[str, list[str]] = defaultdict(list)
        for name in self.declared:
            self._spellings[relax(name)].append(name)

    def is_owner(self, name: str, entry: Entry) -> bool:
        """Return whether an entry is meant for a declared name. A class may have ``host_name`` and ``hostname``."""
        written, rivals = entry.step.name, self._spellings[relax(name)]
        matching = entry.source.variable or "any spelling"
        if written == name or (len(rivals) < 2 and matching == "any spelling"):
            return True
        forms: list[Callable[[str], str]] = [str, str.lower, _to_words]
        for form in forms[: {"exact": 1, "any case": 2, "any spelling": 3}[matching]]:
            if owners := [each for each in rivals if form(each) == form(written)]:
                return name in owners
        return False


def _to_words(name: str) -> str:
    return Spelling.of(name).kebab[0]


def _suggest(name: str, fields: dict[str, str]) -> str:
    """Return the field that a relaxed name may mean. ``fields`` are by their relaxed names."""
    near = most_similar(name, fields, 0.6)
    return fields[near] if near and is_similar(name, near) else ""


def _is_broken_list(items: list[str]) -> bool:
    """Return whether the parts between commas are those of a list in brackets. ``[::1]:80,[::2]:80`` is none."""
    first, last = (items[0], items[-1]) if items else ("", "")
    closer = {"[": "]", "{": "}", "(": ")"}.get(first[:1])
    if closer is None:
        return last.endswith("]") and not any("[" in each for each in items)
    is_enclosed = len(items) == 1 and first.endswith(closer) and closer == "]" and not _IPV6.fullmatch(first)
    return is_enclosed or first.count(first[0]) > first.count(closer) or first[1:].lstrip().startswith(("'", '"'))


def _last_document(entries: list[Entry]) -> list[Entry]:
    last = entries[-1].document
    return entries if entries[0].document == last else [each for each in entries if each.document == last]


def _separate_leaves(entries: list[Entry]) -> tuple[list[Entry], list[Entry]]:
    """Return the entries that have arrived, and those with further steps."""
    leaves, children = [], []
    for each in entries:
        if each.is_leaf:
            leaves.append(each)
        else:
            children.append(each)
    return leaves, children


def _drop_nulls_beside_children(entries: list[Entry]) -> list[Entry]:
    """Leave out the empty values if there are names below them. In Spring, those do not replace a structure."""
    if all(each.is_leaf for each in entries):
        return entries
    return [each for each in entries if not each.is_leaf or each.source.value.plain is not None]


def _drop_replaced(entries: list[Entry]) -> list[Entry]:
    """Return the entries of the last documents that are merged. One with a single value or a list ends the merging."""
    mappings = {each.document for each in entries if _is_in_mapping(each)} | {entries[-1].document}
    replaced = max((each.document for each in entries if each.document not in mappings), default=-1)
    return [each for each in entries if each.document > replaced]


def _count_steps_before_item(steps: tuple[Step, ...]) -> int:
    """Return the number of steps before the first ``[number]`` that follows a name."""
    for count, each in enumerate(steps):
        if count and each.is_bracketed and each.number is not None:
            return count
    return len(steps)


def _is_whole_key(entry: Entry, value: Shape) -> bool:
    """Return whether the dotted key of an entry is one key of a mapping, and does not reach into its value."""
    rest, count = entry.rest, entry.step.key_steps_count
    has_more_steps = len(rest) > count
    if isinstance(value, Entries):
        return has_more_steps or entry.source.value.is_empty
    if not isinstance(value, Record):
        return True
    names = {relax(name) for field in value.fields for name in field.names}
    if relax(rest[1].name) not in names:  # split at its first dot, it would name no field
        return True
    return relax(rest[count].name) in names if has_more_steps else entry.source.value.plain == {}


def _is_null(entries: list[Entry]) -> bool:
    return entries[-1].source.value.plain is None and all(each.is_leaf for each in entries)


def _has_parts(shape: Shape) -> bool:
    if isinstance(shape, Choice):
        return any(map(_has_parts, shape.shapes))
    return _has_parts(shape.shape) if isinstance(shape, Parsed) else isinstance(shape, Items | Entries | Record)


def _has_empty_form(shape: Shape) -> bool:
    return isinstance(shape, Items) or (isinstance(shape, Single) and is_text(shape))


def _fits_list(entry: Entry) -> bool:
    return entry.source.value.plain != {} if entry.is_leaf else entry.step.number is not None


def _is_in_mapping(entry: Entry) -> bool:
    return entry.source.value.plain == {} if entry.is_leaf else not entry.step.is_item


def _is_nested_item(entry: Entry) -> bool:
    return entry.step.is_item and not entry.step.is_joined


def _has_no_empty_value(shapes: list[Single], is_nullable: bool) -> bool:
    """Return whether Spring skips an empty value. It refuses one only for a primitive type."""
    is_primitive = not is_nullable and all(each.kind in (bool, int, float) for each in shapes)
    return not is_primitive and not any(map(_takes_empty_text, shapes))


def _takes_empty_text(shape: Single) -> bool:
    values = [each.value for each in getattr(shape.kind, "__members__", {}).values()]
    return is_text(shape) or issubclass(shape.kind, bytes | bytearray) or "" in (*shape.choices, *values)


def _group_items(entries: list[Entry]) -> list[list[Entry]] | None:
    """Return the entries of each item of a list; None if their numbers have a gap."""
    items = defaultdict(list)
    for entry in entries:
        items[entry.step.number].append(entry.advance())
    return [items[index] for index in range(len(items))] if items.keys() == set(range(len(items))) else None


def _simplify(shape: Shape) -> Shape:
    """Return the shape that decides where a key ends."""
    if isinstance(shape, Choice) and (len(shape.shapes) == 1 or all(isinstance(each, Single) for each in shape.shapes)):
        return _simplify(shape.shapes[0]) if len(shape.shapes) == 1 else Single(object)
    return shape


def _choose_list(choice: Choice) -> Shape:
    """Return the shape for the lists in a union. Among several, their library chooses."""
    lists = [each for each in choice.shapes if isinstance(each, Items)]
    return lists[0] if len(lists) == 1 else FREE


def _merge(choice: Choice) -> Shape:
    """Return one shape for the classes and mappings in a union: their library chooses among them."""
    shapes = [each for each in choice.shapes if isinstance(each, Record | Entries)]
    if len(shapes) == 1:
        return shapes[0]
    records = [each for each in shapes if isinstance(each, Record)]
    return _merge_records(records) if records and len(records) == len(shapes) else FREE


def _merge_records(records: list[Record]) -> Record:
    fields = defaultdict(list)
    for record in records:
        for field in record.fields:
            fields[tuple(field.names)].append(field.shape)
    merged = Record([Field(list(names), unite(each)) for names, each in fields.items()])
    merged.others = "dropped" if all(each.others == "dropped" for each in records) else "shown"
    return merged


def _shorten(name: str) -> str:
    """Return the part of a key that Spring keeps. A key of which it keeps nothing stays whole."""
    return _DROPPED_BY_SPRING.sub("", name) or name
