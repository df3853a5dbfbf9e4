"""Decides whether a content conforms to its JSON Schema (docs/reference/schemas.md).

Applications read a content in one of two ways: as it is written, or as Spring Boot and ``config.live`` bind it. It
conforms if one of these readings does. Only a key in another spelling can make the second one fail alone, because the
first one overlooks its value, or a malformed condition for profiles.
"""

import base64
import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import product
from math import inf
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import msgspec

from nacos_core.formats import spaces
from nacos_core.formats.binding import documents
from nacos_core.formats.binding.binder import Binder, Entry
from nacos_core.formats.binding.budget import Budget
from nacos_core.formats.binding.conversions import Converter
from nacos_core.formats.binding.model import BrokenStructure, Property, Scalar, Unbindable
from nacos_core.formats.binding.notes import Note
from nacos_core.formats.binding.placeholders import Placeholders, has_placeholder
from nacos_core.formats.binding.profiles import Profiles, is_directive
from nacos_core.formats.binding.schema_shapes import SchemaShapes
from nacos_core.formats.binding.shapes import Single

if TYPE_CHECKING:
    from jsonschema_rs import ValidationError, Validator

_UNRESOLVED: Final = re.compile(r"\$\{[^{}]++\}")
"""Only the environment of an application has its value. ``${{ name }}`` is no placeholder."""
_PRIMITIVES: Final = {"boolean": bool, "integer": int, "number": float, "null": type(None)}
_FILLINGS: Final = ("1", "", "0x1", "B")
"""One of these completes each start or end of a number or a size."""


class Violation(NamedTuple):
    """The first error of a reading."""

    error: ValidationError
    document: int = 0
    """The number of the document for whose profile the content was read; 0 if there is none."""


class Conformance:
    """The check of one content.

    Args:
        mask: stands for texts that are unknown here.
    """

    def __init__(self, validator: Validator, shapes: SchemaShapes, mask: str) -> None:
        self._validator, self._shapes, self._mask = validator, shapes, mask
        self._budget = Budget(inf)  # the process has its own limits
        self._wants_directives = any(each.lower().startswith("spring") for each in shapes.declared_names)

    def find_violation(self, type: str, content: bytes, written: list[Any]) -> Violation | None:
        """Return why a content does not conform, or None. ``written`` are its documents.

        Raises:
            Malformed: it does not conform, and a no-break space may be the cause.
            BrokenStructure: no application that binds it can load it.
        """
        if type == "yaml":
            written = [each for each in written if each is not None] or [{}]
        found = next((Violation(it) for each in written for it in self._list_errors(each)), None)
        if not all(isinstance(each, dict) for each in written):
            return found
        keys = _collect_keys(written) if found is None else set[str]()
        is_respelled = any(map(self._shapes.is_respelled, keys))
        if found is None and not is_respelled and not any("profile" in each.lower() for each in keys):
            return None
        try:
            parsed = documents.parse(content.decode(), type, self._budget)
            if found is None and not (is_respelled and any(self._find_error([it], keeps_types=True) for it in parsed)):
                Profiles(parsed, None, {}, self._budget).list_choices()  # to evaluate each condition
                return None
            return self._check_bound(parsed, keeps_types=type != "yaml")
        except BrokenStructure:
            raise
        except Unbindable as error:
            if found is not None and isinstance(error.fault, spaces.OddSpace):
                raise error.fault from None
            return found

    def _check_bound(self, parsed: list[documents.Document], *, keeps_types: bool) -> Violation | None:
        """Check what an application gets with each profile. JSON and TOML state the type of each value."""
        profiles = Profiles(parsed, None, {}, self._budget)
        general = [parsed[each] for each in profiles.general_numbers]
        choices = profiles.list_choices() or {0: profiles.general_numbers}
        if len(parsed) > 1:  # a value that other documents override must fit too
            for each in self._resolve(general):
                if error := self._find_error([each], keeps_types=keeps_types, is_part=True):
                    return Violation(error)
        for number, chosen in choices.items():
            if error := self._find_error(self._resolve([parsed[each] for each in chosen]), keeps_types=keeps_types):
                return Violation(error, number)
        return None

    def _resolve(self, chosen: Sequence[documents.Document]) -> list[documents.Document]:
        """Return the documents with the values that their placeholders have in an empty environment."""
        placeholders = Placeholders(chosen, {}, self._budget)

        def resolve(each: Property) -> Property:
            return each._replace(value=Scalar.of(placeholders.resolve(each.value.spring_text)[0]), is_typed=False)

        return [[resolve(each) if has_placeholder(each.value) else each for each in document] for document in chosen]

    def _find_error(
        self, chosen: Sequence[documents.Document], *, keeps_types: bool, is_part: bool = False
    ) -> ValidationError | None:
        for bound in self._bind(chosen, keeps_types=keeps_types):
            for error in self._list_errors(as_json(bound), is_bound=True, is_part=is_part):
                return error
        return None

    def _bind(self, chosen: Sequence[documents.Document], *, keeps_types: bool) -> Iterator[object]:
        """Yield the merged value. Applications differ in which of two spellings wins, so each wins once."""
        entries = [
            Entry(each, number)
            for number, document in enumerate(chosen)
            for each in document
            if self._wants_directives or not is_directive(each)
        ]
        binder = Binder(Placeholders((), {}, self._budget), False, self._budget, keeps_types=keeps_types)
        yield binder.bind_root(entries, self._shapes.root)
        if any(each.note is Note.MISFIT for each in binder.remarks):
            raise Unbindable("a key has both a value and keys below it")
        rivals = entries
        while 0 < len(lost := {id(each.source) for each in binder.repeated}) < len(rivals):
            rivals = [Entry(each.source, len(chosen)) for each in rivals if id(each.source) in lost]
            binder.repeated.clear()
            yield binder.bind_root(entries + rivals, self._shapes.root)

    def _list_errors(
        self, value: object, *, is_bound: bool = False, is_part: bool = False
    ) -> Iterator[ValidationError]:
        from jsonschema_rs import ValidationError

        try:
            self._validator.validate(value)
        except ValidationError as first:  # all errors may need too much memory, so the first one decides if it can
            if self._counts(first, is_bound, is_part):
                yield first
            else:
                yield from (it for it in self._validator.iter_errors(value) if self._counts(it, is_bound, is_part))

    def _counts(self, error: ValidationError, is_bound: bool, is_part: bool) -> bool:
        """Return False for an error about an unknown text, or about a key that another document may bring."""
        from jsonschema_rs import ValidationErrorKind as Kind

        value = error.instance
        if isinstance(error.kind, Kind.MinItems) and isinstance(value, list) and len(value) == 1:
            value = value[0]  # an unknown text may have commas
        text = value if isinstance(value, str) else ""
        if self._mask and self._mask in text:
            return False
        if isinstance(error.kind, Kind.AnyOf | Kind.OneOfNotValid):
            return all(any(self._counts(it, is_bound, is_part) for it in branch) for branch in error.kind.context)
        if is_bound and _UNRESOLVED.search(text):
            return not _may_fit(text, error)
        return not (is_part and isinstance(error.kind, Kind.Required | Kind.MinProperties | Kind.OneOfMultipleValid))


def _may_fit(text: str, error: ValidationError) -> bool:
    """Return whether the environment may fill the placeholders of a text so that an error goes away."""
    from jsonschema_rs import ValidationErrorKind as Kind

    first, *rest = parts = _UNRESOLVED.split(text)
    match error.kind if any(parts) else None:
        case Kind.Type(types=types) if all(each in _PRIMITIVES for each in types):
            kinds = tuple(_PRIMITIVES[each] for each in types)
            filled = (Scalar.of(first + one + other.join(rest)) for one, other in product(_FILLINGS, repeat=2))
            converter, shapes = Converter(False), list(map(Single, kinds))
            return any(type(converter.convert_to_any(each, shapes, lambda _: None)) in kinds for each in filled)
        case Kind.Enum(options=list(options)):
            return any(re.fullmatch(".*".join(map(re.escape, parts)), _as_key(each), re.S) for each in options)
    return True


def _collect_keys(values: Iterable[object]) -> set[str]:
    keys, pending = set[str](), list(values)
    while pending:
        match pending.pop():
            case dict() as mapping:
                keys.update(mapping)
                pending += mapping.values()
            case list() as items:
                pending += items
    return keys


def as_json(value: Any) -> Any:
    """Convert values of YAML and TOML that JSON does not have to text."""
    match value:
        case None | bool() | int() | float() | str():
            return value
        case dict():
            return {_as_key(key): as_json(each) for key, each in value.items()}
        case list() | tuple() | set():
            return [as_json(each) for each in value]
        case bytes():
            return base64.b64encode(value).decode()
        case _:
            return value.isoformat() if hasattr(value, "isoformat") else str(value)


def _as_key(key: Any) -> str:
    return key if isinstance(key, str) else msgspec.json.encode(as_json(key)).decode().strip('"')
