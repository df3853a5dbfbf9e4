"""Creates the instance of a class with msgspec or pydantic. Errors never quote a value, which may be a secret."""

import inspect
import re
import sys
from collections.abc import Callable, Mapping
from enum import Enum
from functools import partial
from pathlib import PurePath
from typing import Any, Final, cast

import msgspec

from nacos_core.client.binding.constraints import Constraints, is_of_pydantic
from nacos_core.client.binding.failures import describe_failure
from nacos_core.client.binding.twins import Twins
from nacos_core.client.errors import InvalidSettings
from nacos_core.errors import SettingsError
from nacos_core.formats.binding.model import show_name

_HARMLESS_DETAILS: Final = frozenset(
    {"gt", "ge", "lt", "le", "multiple_of", "min_length", "max_length", "actual_length", "field_type", "pattern"}
    | {"expected", "expected_schemes", "expected_version", "class", "class_name", "discriminator"}
    | {"max_digits", "decimal_places", "whole_digits"}
)
"""The variables in the texts of pydantic that cannot quote a value."""
_PLACE: Final = r"( - at `\$[^`]*`)?"


class _Mismatch(InvalidSettings):
    """An error of ours, which quotes no value. A class may raise ``InvalidSettings`` with any text."""


def make_validator[Value](schema: type[Value]) -> Callable[[object], Value]:
    """Return a function that creates an instance of ``schema``. Texts are converted to numbers and booleans."""
    try:
        constraints = Constraints(getattr(schema, "_settings_class", schema))  # first, because it names the field
        create = _choose_library(schema)
    except (TypeError, NameError) as error:
        raise SettingsError(f"cannot use {schema!r} for settings: {error}") from None

    def validate(document: object) -> Value:
        value: Any = create(document)
        constraints.check(value.settings if hasattr(schema, "_settings_class") else value, document)
        return cast("Value", value)

    return validate


def _choose_library(schema: Any) -> Callable[[object], object]:
    if (check := getattr(schema, "_check_document", None)) is not None:  # of the source for pydantic-settings
        return check  # type: ignore[no-any-return]
    if hasattr(schema, "__pydantic_validator__"):
        return partial(_validate_with_pydantic, schema)
    twins = None
    try:
        kind = msgspec.inspect.type_info(schema)
    except NameError:
        twins = Twins(schema)
        kind = msgspec.inspect.type_info(twins.schema)  # it fails again if the name is that of a field's type
    if not hasattr(kind, "fields") and not isinstance(kind, msgspec.inspect.DictType):
        raise SettingsError(f"settings need a dataclass, a msgspec struct or a pydantic model, got {schema!r}")
    return partial(_validate_with_msgspec, schema, twins)


def remove_options(document: object) -> set[str]:
    """Remove names such as ``_env_file`` at every depth, and return them.

    pydantic-settings would take them for arguments of its constructor, and read the local files that they name.
    """
    parameters = inspect.signature(sys.modules["pydantic_settings"].BaseSettings.__init__).parameters
    options = {each for each in parameters if each.startswith("_")}
    removed, rest = set[str](), [document]
    while rest:
        value = rest.pop()
        if isinstance(value, dict):
            for name in options & value.keys():
                removed.add(name)
                del value[name]
            rest += value.values()
        elif isinstance(value, list | tuple):
            rest += value
    return removed


def _validate_with_msgspec(schema: type, twins: Twins | None, document: object) -> object:
    try:
        document = _number_members(document)
        value = msgspec.convert(document, twins.schema if twins else schema, strict=False, dec_hook=_convert_other)
        return twins.restore(value) if twins else value
    except msgspec.ValidationError as error:
        raise InvalidSettings(_describe_msgspec(error)) from None


def _describe_msgspec(error: msgspec.ValidationError) -> str:
    text, cause = str(error), error.__cause__
    if error.__traceback__ and error.__traceback__.tb_next:  # the program has raised it, and not msgspec
        return f"its class raises {describe_failure(error)}"
    if isinstance(cause, _Mismatch):
        return text
    if cause is not None:  # msgspec has added the place to the text of the program
        place = re.fullmatch(re.escape(str(cause)) + _PLACE, text)
        return f"its class raises {describe_failure(cause)}{(place and place[1]) or ''}"
    text = re.sub(rf"(?s)^Invalid (?:enum )?value .*?{_PLACE}$", r"Invalid value\1", text)
    return re.sub(rf"(?s)(?<=unknown field `).*?(?=`{_PLACE}$)", lambda found: show_name(found[0]), text)


def _number_members(value: object) -> object:
    """Replace the members of enums with numbers by these. msgspec takes only those of an ``IntEnum`` as they are."""
    if type(value) is dict:
        return {_number_members(key): _number_members(each) for key, each in value.items()}
    if type(value) is list:
        return list(map(_number_members, value))
    return value.value if isinstance(value, Enum) and isinstance(value.value, int) else value


def _convert_other(kind: type, value: object) -> object:
    if isinstance(kind, type) and issubclass(kind, PurePath) and isinstance(value, str):
        return kind(value)
    if is_of_pydantic(kind):
        try:
            return _validate_with_pydantic(kind, value)
        except _Mismatch as error:  # msgspec adds the place
            raise _Mismatch(str(error).removeprefix("settings: ")) from None
    raise _Mismatch(f"Cannot create a {getattr(kind, '__name__', kind)}")


def _validate_with_pydantic[Value](schema: type[Value], document: object) -> Value:
    return explain_pydantic(lambda: sys.modules["pydantic"].TypeAdapter(schema).validate_python(document))  # type: ignore[no-any-return]


def explain_pydantic[Value](create: Callable[[], Value]) -> Value:
    """Call a function, and replace an error of pydantic by one without the rejected values."""
    try:
        return create()
    except sys.modules["pydantic"].ValidationError as error:
        raise _Mismatch("; ".join(map(_describe_pydantic, error.errors()))) from None


def _describe_pydantic(error: Mapping[str, Any]) -> str:
    details = error.get("ctx", {})
    if isinstance(cause := details.get("error"), BaseException):
        text = f"its validator raises {describe_failure(cause)}"
    elif "url" in error and details.keys() <= _HARMLESS_DETAILS:  # a custom error has no URL, and may have any text
        text = error["msg"]
    else:
        text = f"Invalid value ({show_name(error['type'])})"
    return f"{'.'.join(map(show_name, error['loc'])) or 'settings'}: {text}"
