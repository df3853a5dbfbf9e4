"""Turns the contents of configurations into typed settings: parse, layer, validate.

All errors are ``InvalidSettings``. Their messages name places, and never quote a content, which may hold secrets.
"""

import json
import re
import sys
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import is_dataclass
from functools import partial
from pathlib import PurePath
from types import NoneType, UnionType
from typing import Annotated, Any, Final, Literal, TypeAlias, TypeVar, Union, get_args, get_origin, get_type_hints

import msgspec

from nacos_core.client.errors import InvalidSettings
from nacos_core.common.properties import parse_properties
from nacos_core.errors import SettingsError
from nacos_core.features.config.parse_errors import explain_repeated, explain_toml

Format: TypeAlias = Literal["yaml", "json", "toml", "properties"]
Document: TypeAlias = dict[Any, Any]
Value = TypeVar("Value")

FORMATS: Final[tuple[str, ...]] = get_args(Format)
_VALUES_COUNT_MAX: Final = 1_000_000
"""Aliases of YAML can multiply the values of a small content."""
_QUOTING_ERRORS: Final = ("union_tag_invalid", "uuid_parsing", "bytes_invalid_encoding", "import_error")
"""The errors of pydantic whose texts quote the value."""
_INDEX: Final = re.compile(r"\[(\d{1,9})\]")


def choose_format(data_id: str, type: str) -> str:
    """Return the format by the extension of the name, or else by the type of the configuration."""
    extension = data_id.rpartition(".")[2].lower().replace("yml", "yaml") if "." in data_id else ""
    for each in (extension, type):
        if each in FORMATS:
            return each
    raise InvalidSettings(
        f"its format is unknown: give it an extension or a type, or pass format= ({'|'.join(FORMATS)})"
    )


def parse(text: str, format: str) -> Document:
    """Return the names and values of a content."""
    text = text.removeprefix("\ufeff")
    try:
        found = {"yaml": _parse_yaml, "json": _parse_json, "toml": _parse_toml, "properties": _nest}[format](text)
    except (ValueError, TypeError, LookupError, AttributeError, OverflowError, RecursionError) as error:
        if isinstance(error, InvalidSettings):
            raise
        raise InvalidSettings(f"it is not valid {format}: a value is too large, too deep or no valid date") from None
    if not isinstance(found, dict):
        raise InvalidSettings(f"it must contain names with values, not a value of the type {type(found).__name__}")
    return found


def merge(lower: Document, upper: Document) -> Document:
    """Return both documents in one. Mappings are merged; any other value of ``upper`` replaces that of ``lower``."""
    merged = dict(lower)
    for name, value in upper.items():
        old = merged.get(name)
        merged[name] = merge(old, value) if isinstance(old, dict) and isinstance(value, dict) else value
    return merged


def select(document: Document, section: str) -> Document:
    """Return the part below a dotted name; the whole document for an empty one."""
    if not section:
        return document
    for name in section.split("."):
        found = document.get(name)
        if not isinstance(found, dict):
            raise InvalidSettings(f"there is no section {section}")
        document = found
    return document


def split_lists(document: Document, section: str, schema: type) -> None:
    """Replace ``a,b`` by a list wherever the class has one, as Spring does for properties."""
    with suppress(InvalidSettings):  # another layer may have the section
        _split(select(document, section), schema)


def _split(value: object, kind: Any) -> object:
    origin, arguments = get_origin(kind) or kind, get_args(kind)
    if origin is Annotated:
        return _split(value, arguments[0])
    if origin in (Union, UnionType):
        kinds = [each for each in arguments if each is not NoneType]
        return _split(value, kinds[0]) if len(kinds) == 1 else value
    if not isinstance(origin, type):
        return value
    if isinstance(value, dict):
        fields = (
            dict.fromkeys(value, arguments[-1]) if arguments and issubclass(origin, Mapping) else list_fields(origin)
        )
        value.update({name: _split(value[name], fields[name]) for name in value.keys() & fields})
    elif isinstance(value, list) and arguments:
        return [_split(each, arguments[0]) for each in value]
    elif isinstance(value, str) and origin in (list, tuple, set, frozenset, Sequence, Collection):
        return [each.strip() for each in value.split(",")] if value else []
    return value


def list_fields(kind: type) -> dict[str, Any]:
    """Return the types of the fields of a class, by their names in a document."""
    if (fields := getattr(kind, "__pydantic_fields__", None)) is not None:
        return {each.alias or name: each.annotation for name, each in fields.items()}
    if issubclass(kind, msgspec.Struct):
        return {each.encode_name: each.type for each in msgspec.structs.fields(kind)}
    with suppress(NameError):  # pydantic also resolves local names
        return get_type_hints(kind) if is_dataclass(kind) else {}
    return {}


def make_validator(schema: type[Value]) -> Callable[[Document], Value]:
    """Return a function that creates an instance of ``schema``. Texts are converted to numbers and booleans."""
    if (check := getattr(schema, "_check_document", None)) is not None:  # of the source for pydantic-settings
        return check  # type: ignore[no-any-return]
    if hasattr(schema, "__pydantic_validator__"):
        return partial(_validate_with_pydantic, schema)
    try:
        kind = msgspec.inspect.type_info(schema)
    except (TypeError, NameError) as error:
        raise SettingsError(f"cannot use {schema!r} for settings: {error}") from None
    if not hasattr(kind, "fields") and not isinstance(kind, msgspec.inspect.DictType):
        raise SettingsError(f"settings need a dataclass, a msgspec struct or a pydantic model, got {schema!r}")
    return partial(_validate_with_msgspec, schema)


def list_names(schema: type) -> list[str]:
    """Return the names that a class takes from the top of a document."""
    if (fields := getattr(schema, "__pydantic_fields__", None)) is not None:
        return [each.alias or name for name, each in fields.items()]
    return [each.encode_name for each in getattr(msgspec.inspect.type_info(schema), "fields", ())]


def _validate_with_msgspec(schema: type[Value], document: Document) -> Value:
    try:
        return msgspec.convert(document, schema, strict=False, dec_hook=_convert_other)
    except msgspec.ValidationError as error:
        text = re.sub(r"^Invalid (enum )?value .*?( - at `\$.*)?$", r"Invalid value\2", str(error))
        text = re.sub(r"(?s)(?<=unknown field `).*?(?=`(?: - at `\$.*)?$)", lambda found: _show_name(found[0]), text)
        raise InvalidSettings(text) from None


def _show_name(name: object) -> str:
    """Mask a name that may contain a secret: without its space, ``{password:secret}`` is a name."""
    return "*" if re.search(r"[:=]", str(name)) else str(name)


def _convert_other(kind: type, value: object) -> object:
    if isinstance(kind, type) and issubclass(kind, PurePath) and isinstance(value, str):
        return kind(value)
    if hasattr(kind, "__pydantic_validator__"):
        return _validate_with_pydantic(kind, value)
    raise TypeError(f"Cannot create a {getattr(kind, '__name__', kind)}")


def _validate_with_pydantic(schema: type[Value], document: object) -> Value:
    return explain_pydantic(lambda: sys.modules["pydantic"].TypeAdapter(schema).validate_python(document))  # type: ignore[no-any-return]


def explain_pydantic(create: Callable[[], Value]) -> Value:
    """Call a function, and replace an error of pydantic by one without the rejected values."""
    try:
        return create()
    except sys.modules["pydantic"].ValidationError as error:
        raise InvalidSettings("; ".join(map(_describe_pydantic, error.errors()))) from None


def _describe_pydantic(error: Mapping[str, Any]) -> str:
    text = "Invalid value" if error["type"] in _QUOTING_ERRORS else error["msg"]
    return f"{'.'.join(map(_show_name, error['loc'])) or 'settings'}: {text}"


def _parse_json(text: str) -> object:
    def refuse(name: str) -> object:
        raise InvalidSettings(f"it is not valid JSON: {name} is no number")

    try:
        return json.loads(text, parse_constant=refuse)
    except json.JSONDecodeError as error:
        raise InvalidSettings(f"it is not valid JSON: {error}") from None


def _parse_toml(text: str) -> object:
    import tomllib

    try:
        return tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        raise InvalidSettings(f"it is not valid TOML: {explain_toml(error, text)}") from None


def _parse_yaml(text: str) -> object:
    import yaml

    try:
        loader = yaml.SafeLoader(text)
        nodes = list(iter(lambda: loader.get_node() if loader.check_node() else None, None))
        for mapping in _list_mappings(nodes):
            _check_keys(mapping, loader.construct_object)
        documents = [each for each in map(loader.construct_document, nodes) if each is not None]
    except yaml.YAMLError as error:
        mark = getattr(error, "problem_mark", None)
        place = "" if mark is None else f" in line {mark.line + 1}, column {mark.column + 1}"
        raise InvalidSettings(f"it is not valid YAML{place}") from None
    return _only(documents)


def _list_mappings(nodes: Iterable[Any]) -> list[Any]:
    """Return each mapping once, in the order of the content. Raise ``InvalidSettings`` if aliases expand too far."""
    rest, mappings = list(nodes), set[Any]()
    for _ in range(_VALUES_COUNT_MAX):
        if not rest:
            return sorted(mappings, key=lambda each: each.start_mark.index)
        node = rest.pop()
        if not isinstance(node, tuple) and node.id == "mapping":
            mappings.add(node)
        children = node if isinstance(node, tuple) else node.value
        if not isinstance(children, str):
            rest += children
        if len(rest) > _VALUES_COUNT_MAX:
            break
    raise InvalidSettings(f"it has more than {_VALUES_COUNT_MAX:,} values once its aliases are expanded")


def _check_keys(mapping: Any, construct: Callable[[Any], object]) -> None:
    """Refuse a key that would replace an earlier one. Only ``<<`` is meant to be overridden."""
    keys: dict[object, Any] = {}
    for key, _ in mapping.value:
        if key.id == "scalar" and not key.tag.endswith(":merge"):
            name = key.value if key.tag.endswith(":value") else construct(key)  # PyYAML has that tag for "="
            if name in keys:
                raise InvalidSettings(f"it is not valid YAML: {explain_repeated(key, keys[name])}")
            keys[name] = key


def _only(documents: list[Any]) -> Any:
    if len(documents) > 1:  # Spring chooses among them by profile; merging all would mix the environments
        raise InvalidSettings("it has several documents: use one configuration for each, and layer them")
    return documents[0] if documents else {}


def _nest(text: str) -> object:
    """Parse properties. ``a.b`` is a name within ``a``, and ``a[0]`` an item of a list."""
    root: Document = {}
    for name, value in _only([each for each in parse_properties(re.split(r"\r\n|\r|\n", text)) if each]).items():
        steps: list[str | int] = []
        for part in name.split("."):
            word, *indexes = _INDEX.split(part)
            steps += [word, *(int(each) if number % 2 == 0 else each for number, each in enumerate(indexes) if each)]
        place: Any = root
        for step in steps[:-1]:
            place = place.setdefault(step, {}) if isinstance(place, dict) else None
        if not isinstance(place, dict) or steps[-1] in place:
            raise InvalidSettings("a property has both a value and properties below it")
        place[steps[-1]] = value.rstrip(" \t")  # invisible, and never meant
    return _make_lists(root)


def _make_lists(value: object) -> object:
    if not isinstance(value, dict):
        return value
    if not any(isinstance(name, int) for name in value):
        return {name: _make_lists(each) for name, each in value.items()}
    if value.keys() != set(range(len(value))):
        raise InvalidSettings("the items of a list must be numbered from [0] without a gap")
    return [_make_lists(value[index]) for index in range(len(value))]
