"""Reads the contents of configurations as documents of properties.

All errors are ``Unbindable``. Their messages name places, and never quote a content, which may hold secrets.
"""

from collections.abc import Callable, Iterable, Iterator
from functools import cache, partial
from typing import Final

from nacos_core.formats import spaces
from nacos_core.formats.binding.budget import Budget
from nacos_core.formats.binding.model import STEPS_COUNT_MAX, Property, Scalar, Step, Unbindable, split_name
from nacos_core.formats.binding.shapes import FREE
from nacos_core.formats.binding.variables import VariableNames, read_variables
from nacos_core.formats.content_types import ENV_TYPE
from nacos_core.formats.documents import load_json, load_toml
from nacos_core.formats.parse_errors import Malformed
from nacos_core.formats.properties import Entry, read_entries

type Document = list[Property]

_PARSER_WORK: Final[dict[str, dict[str, float]]] = {
    "env": {"": 0.05, "\r\n": 25, "\\": 2},
    "json": {"": 0.01, ",[{": 2},
    "properties": {"": 0.05, "\r\n": 7, "\\": 2},
    "toml": {"": 0.2, "\n\\": 1, ",=[{.": 8},
    "yaml": {"": 0.4, "\n\\": 4, " \t'": 2},
}
"""By format: the work of its parser for each character (``""``), and in addition for each of certain ones."""


def parse(text: str, format: str, budget: Budget, names: VariableNames | None = None) -> list[Document]:
    """Return the documents of a content that have properties. ``names`` is for an env file; None: they stay whole."""
    text = text.removeprefix("\ufeff")
    _pay_parser(text, format, budget)
    try:
        if format == "properties":
            if (at := next(spaces.find_in_properties(text), None)) is not None:
                raise spaces.refuse(text, at)
            return _collect(map(_list_properties, read_entries(text)), budget)
        if format == ENV_TYPE:
            return _collect([_list_variables(text, names or VariableNames(dict, FREE, "", {}), budget)], budget)
        parsers: dict[str, Callable[[str], list[object]]]
        parsers = {"yaml": partial(_parse_yaml, budget=budget), "json": _parse_json, "toml": _parse_toml}
        roots = parsers[format](text)
        if roots and not any(isinstance(each, dict) for each in roots):
            raise Unbindable("it must contain names with values, not a single value or a list")
        named = [each if isinstance(each, dict) else {"document": each} for each in roots]  # as in Spring
        split = cache(_split_key)  # the items of a long list have the same keys
        return _collect((_flatten((), each, split) for each in named if each), budget)
    except Unbindable:
        raise
    except Malformed as error:
        message = f"it is not valid {format.upper()}: {spaces.add_hint(error, text)}"
        has_odd_space = isinstance(error, spaces.OddSpace) or bool(spaces.find_cause(error, text))
        raise Unbindable(message, error, has_odd_space=has_odd_space) from None
    except ValueError, OverflowError, RecursionError:
        raise Unbindable(f"it is not valid {format}: a value is too large, too deep or no valid date") from None


def _pay_parser(text: str, format: str, budget: Budget) -> None:
    for characters, work in _PARSER_WORK[format].items():
        budget.spend(work * (sum(map(text.count, characters)) if characters else len(text)))


def _collect(found: Iterable[Iterable[Property]], budget: Budget) -> list[Document]:
    """Return the documents that have properties, and pay for binding them."""
    documents: list[Document] = []
    for properties in found:
        documents.append([])
        budget.spend(10)
        for each in properties:
            budget.spend(_estimate_work(each))
            documents[-1].append(each)
    return [each for each in documents if each]


def _estimate_work(property: Property) -> float:
    """Return the work for one property. Aliases and nested keys repeat long texts, so these count each time."""
    steps, value = property.steps, property.value
    for_levels = 7 * len(steps) + len(steps) ** 2 / 4  # each level copies the rest of the name
    for_value = len(value.text) / (50 if isinstance(value.spring, str) else 3)  # Python formats long numbers slowly
    return 18 + for_levels + sum([len(each.name) for each in steps]) / 10 + for_value


def _parse_yaml(text: str, budget: Budget) -> list[object]:
    from nacos_core.formats.binding import yaml_trees  # PyYAML takes long to import

    return yaml_trees.read(text, budget)


def _parse_json(text: str) -> list[object]:
    return [load_json(text, _read_float)]


def _parse_toml(text: str) -> list[object]:
    return [load_toml(text, _read_float)]


def _read_float(text: str) -> Scalar:
    return Scalar(text, float(text), float(text))


def _list_properties(entries: list[Entry]) -> Iterator[Property]:
    for entry in entries:
        for each in entry.expand():
            text = each.trimmed
            yield Property(_split_property(each.name), Scalar(text, text, each.value), is_typed=False)


def _list_variables(text: str, names: VariableNames, budget: Budget) -> Iterator[Property]:
    for name, value in read_variables(text, names.environment, budget).items():
        if steps := _limit(tuple(Step(each, key=Scalar.of(each)) for each in names.split(name, value))):
            if value is None or value == names.none_text:
                yield Property(steps, _to_scalar(None), variable=names.matching)
            else:
                yield Property(
                    steps, Scalar.of(value), as_json=_decode_json(steps, value, budget), variable=names.matching
                )


def _decode_json(steps: tuple[Step, ...], text: str, budget: Budget) -> tuple[Property, ...]:
    """Return the properties of a variable that holds a list, a mapping or null in JSON; none for any other text."""
    if not text.lstrip().startswith(("[", "{")) and text != "null":
        return ()
    _pay_parser(text, "json", budget)
    try:
        tree = load_json(text, _read_float)
    except Malformed:
        return ()
    return tuple(_collect([_flatten(steps, tree, _split_key)], budget)[0])


def _split_property(name: str) -> tuple[Step, ...]:
    steps = [
        each if each.is_item else Step(each.name, each.is_bracketed, each.is_joined, Scalar.of(each.name))
        for each in split_name(name)
    ]
    return _limit(tuple(steps))


def _flatten(steps: tuple[Step, ...], tree: object, split: Callable[[object], list[Step]]) -> Iterator[Property]:
    if isinstance(tree, dict) and tree:
        for key, child in tree.items():
            yield from _flatten(_limit((*steps, *split(key))), child, split)
    elif isinstance(tree, list) and tree:
        for index, child in enumerate(tree):
            yield from _flatten(_limit((*steps, Step(str(index), is_bracketed=True))), child, split)
    else:
        yield Property(steps, _to_scalar(tree))


def _split_key(written: object) -> list[Step]:
    key = _to_scalar(written)
    if not isinstance(key.spring, str):
        return [Step(key.text, is_bracketed=True, key=key)]
    first, *others = split_name(key.text)
    return [Step(first.name, first.is_bracketed, False, key, 1 + len(others)), *others]


def _limit(steps: tuple[Step, ...]) -> tuple[Step, ...]:
    if len(steps) > STEPS_COUNT_MAX:
        raise Unbindable(f"it has a name with more than {STEPS_COUNT_MAX} levels")
    return steps


def _to_scalar(value: object) -> Scalar:
    if isinstance(value, Scalar):
        return value
    if isinstance(value, str):
        return Scalar(value, value, value)
    if value is None or isinstance(value, list | dict):
        return Scalar("null" if value is None else "", value, "")
    return Scalar(str(value).lower() if isinstance(value, bool) else str(value), value, value)
