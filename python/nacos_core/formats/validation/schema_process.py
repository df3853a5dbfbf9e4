"""Process that validates contents for a node. The node starts this file as a program.

It checks contents against their type and a JSON Schema. No library limits the cost of that: recursive schemas can take
exponential time, and deep nesting can overflow the stack. Here the kernel limits processor time and memory, and ends
only this process. The node then starts a new one (``features/config/tasks/verdicts.py``).

Messages on stdin and stdout are msgpack with a length prefix of four bytes. A request has its time and a content.
With an empty type only the schema is checked, with an empty schema only the type. A response has a verdict
(``validation/schema.py``) and the reason. Reasons reach logs, so they quote nothing of the content. The process
never loads anything from the network.
"""

import json
import re
import sys
from collections import Counter
from collections.abc import Callable, Iterable
from functools import lru_cache
from typing import TYPE_CHECKING, Any, BinaryIO, Final

import msgspec

from nacos_core.formats.binding.model import BrokenStructure
from nacos_core.formats.binding.schema_shapes import SchemaShapes
from nacos_core.formats.documents import blank_rule_comments, decode_json, explain_offset, load_toml
from nacos_core.formats.parse_errors import TOO_DEEP, Malformed
from nacos_core.formats.spaces import add_hint
from nacos_core.formats.validation.conformance import Conformance, as_json
from nacos_core.formats.validation.property_rules import find_malformed_escape
from nacos_core.formats.validation.text_formats import list_checks
from nacos_core.system.platforms import PLATFORM

if TYPE_CHECKING:
    import jsonschema_rs

_LENGTH_BYTES: Final = 4
_REASON_CHARACTERS_MAX: Final = 300
"""Maximum length of a reason."""
_PATTERN_HINT: Final = ": patterns must be small, without look-around and backreferences"
_SCHEMAS_COUNT: Final = 8
"""Number of compiled schemas to cache. An import often has many contents with the same schema."""
_PLACES_COUNT_MAX: Final = 3
"""Lines that an error lists for a name that it withholds."""


class _CheckFailed(Exception):
    """A check failed. The arguments are verdict and reason."""


@lru_cache(_SCHEMAS_COUNT)
def _validator(text: str) -> jsonschema_rs.Validator:
    """Compile a schema. Raise ``_CheckFailed`` if it is invalid."""
    try:
        import jsonschema_rs
    except ImportError as error:
        raise _CheckFailed("unable", _cut(f"the library jsonschema-rs cannot be imported ({error})")) from None
    try:
        schema = msgspec.json.decode(text)
    except (msgspec.DecodeError, RecursionError) as error:
        raise _CheckFailed("schema", f"it is not JSON: {add_hint(error, text)}") from None

    def compile(mask: str | None) -> jsonschema_rs.Validator:
        # This engine matches in linear time. It does not support patterns with look-around, which are refused.
        patterns = jsonschema_rs.RegexOptions()
        return jsonschema_rs.validator_for(
            schema,
            retriever=_fetch_nothing,
            mask=mask,
            pattern_options=patterns,
            formats=list_checks(text),
            validate_formats=True,
        )

    try:
        return compile("value")  # mask values in errors: contents may be secret, and errors are logged
    except ValueError:
        pass
    try:
        compile(None)  # schemas are not secret: get the error again, without masked values
    except jsonschema_rs.ValidationError as error:
        raise _CheckFailed("schema", _describe_schema_error(error)) from None
    except ValueError as error:
        raise _CheckFailed("schema", _cut(str(error))) from None
    raise AssertionError("an invalid schema fails every time")


def _fetch_nothing(uri: str) -> Any:
    raise ValueError(f"{uri} is not part of the schema: external references are not supported")


def _describe(path: Iterable[object], message: str) -> str:
    at = "/".join(["", *map(str, path)])
    return _cut(f"at {at}: {message}" if at else message)


def _describe_schema_error(error: jsonschema_rs.ValidationError) -> str:
    import jsonschema_rs

    is_pattern = isinstance(error.kind, jsonschema_rs.ValidationErrorKind.Format) and error.kind.format == "regex"
    return _describe(error.instance_path, error.message) + (_PATTERN_HINT if is_pattern else "")


def _describe_violation(error: jsonschema_rs.ValidationError, schema: str, content: bytes) -> str:
    """Withhold names that the schema lacks: without its space, ``{password:secret}`` is a name."""
    from jsonschema_rs import ValidationErrorKind as Kind

    path, message = list(error.instance_path), error.message
    match error.kind:
        case Kind.AdditionalProperties() | Kind.UnevaluatedProperties():
            path, message = [*path, error.kind.unexpected[0]], "the schema does not allow this property"
        case Kind.PropertyNames():
            path, message = [*path, str(error.kind.error.instance)], "the schema does not allow this name"
        case Kind.AdditionalItems() | Kind.UnevaluatedItems():
            message = "the list has more items than the schema allows"
    known = msgspec.json.encode(msgspec.json.decode(schema))  # without optional escapes
    withheld = [each for each in path if isinstance(each, str) and msgspec.json.encode(each) not in known]
    lines = _find_lines(withheld[-1], content.decode()) if withheld else []
    place = f" (see line {' or '.join(map(str, lines[:_PLACES_COUNT_MAX]))})" if lines else ""
    return _describe(("*" if each in withheld else each for each in path), message) + place


def _find_lines(name: str, text: str) -> list[int]:
    """Return the numbers of the lines in which a name seems to be a key."""
    has_key = re.compile(rf"""(?<![\w-]){re.escape(name)}["']?\s*[:=.,\]}}]""").search
    return [number for number, line in enumerate(text.split("\n"), 1) if has_key(line)]


def _cut(text: str) -> str:
    return text if len(text) <= _REASON_CHARACTERS_MAX else f"{text[:_REASON_CHARACTERS_MAX]}..."


def _check_json(content: bytes) -> None:
    content = blank_rule_comments(content)
    decode_json(content, msgspec.Raw)  # parses everything without creating objects
    _check_names(content)


def _check_names(content: bytes) -> None:
    """Refuse a repeated key in valid JSON. Readers differ in which of its values they take."""

    def check(pairs: list[tuple[str, object]]) -> None:
        if len(dict(pairs)) < len(pairs):
            ((name, _),) = Counter(name for name, _ in pairs).most_common(1)
            lines = _find_lines(name, content.decode())[:_PLACES_COUNT_MAX]
            raise Malformed("a key is repeated" + (f" (see line {' or '.join(map(str, lines))})" if lines else ""))

    json.loads(content, object_pairs_hook=check, parse_int=len, parse_float=len)


def _check_xml(content: bytes) -> None:
    from xml.parsers import expat

    parser = expat.ParserCreate("utf-8")

    def refuse_entity(*_: object) -> None:
        # Nested entities can expand to more than any memory can hold.
        raise Malformed(f"it declares an entity, at line {parser.CurrentLineNumber}", parser.CurrentLineNumber)

    parser.EntityDeclHandler = refuse_entity
    try:
        parser.Parse(content, True)
    except expat.ExpatError as error:
        problem = f"{expat.ErrorString(error.code)}, at line {error.lineno}, column {error.offset + 1}"
        raise Malformed(problem, error.lineno) from None


def _check_properties(content: bytes) -> None:
    if (offset := find_malformed_escape(content)) is not None:
        raise explain_offset(content, offset, "\\u must be followed by four hexadecimal digits")


def _check_yaml(content: bytes) -> None:
    from nacos_core.formats.validation import yaml_rules

    yaml_rules.check(content.decode())


def _parse_json(content: bytes) -> list[Any]:
    content = blank_rule_comments(content)
    value = decode_json(content)
    _check_names(content)
    return [value]


def _parse_toml(content: bytes) -> list[Any]:
    return [as_json(_read_toml(content))]


def _read_toml(content: bytes) -> dict[str, Any]:
    return load_toml(content.decode())


def _parse_yaml(content: bytes) -> list[Any]:
    from nacos_core.formats.validation import yaml_rules
    from nacos_core.formats.yaml_values import CONSTRUCTION_ERRORS, construct

    roots = yaml_rules.read(content.decode())
    try:
        return [as_json(construct(root)) for root in roots]
    except CONSTRUCTION_ERRORS:
        raise _CheckFailed("content", "it has a key or a value that JSON cannot express") from None


_CHECKERS: Final[dict[str, Callable[[bytes], object]]] = {
    "json": _check_json,
    "properties": _check_properties,
    "toml": _read_toml,
    "xml": _check_xml,
    "yaml": _check_yaml,
}
_PARSERS: Final[dict[str, Callable[[bytes], list[Any]]]] = {
    "json": _parse_json,
    "yaml": _parse_yaml,
    "toml": _parse_toml,
}


def _check(type: str, schema: str, content: bytes, mask: str, replaced: bytes | None) -> tuple[str, str]:
    validator = _validator(schema) if schema else None
    try:
        if validator is not None and type in _PARSERS:
            _validate(validator, type, schema, content, mask)
        elif type:
            _CHECKERS[type](content)
    except RecursionError:
        raise _CheckFailed("type", TOO_DEEP) from None
    except UnicodeDecodeError:
        raise _CheckFailed("type", "it is not UTF-8") from None
    except BrokenStructure as error:
        raise _CheckFailed("content", _cut(str(error))) from None
    except Malformed as error:
        raise _CheckFailed("type", add_hint(error, content)) from None
    if replaced is not None:
        from nacos_core.formats.validation.slips import find_slip

        if slip := find_slip(type, replaced.decode(errors="replace"), content.decode()):
            return "slip", slip
    return "fits", ""


def _validate(validator: jsonschema_rs.Validator, type: str, schema: str, content: bytes, mask: str) -> None:
    documents = _PARSERS[type](content)
    if found := Conformance(validator, _describe_schema(schema), mask).find_violation(type, content, documents):
        profile = f", with the profile of document {found.document}" if found.document else ""
        raise _CheckFailed("content", _describe_violation(found.error, schema, content) + profile)


@lru_cache(_SCHEMAS_COUNT)
def _describe_schema(text: str) -> SchemaShapes:
    return SchemaShapes(msgspec.json.decode(text))


def find_verdict(
    type: str, schema: str, content: bytes, mask: str = "", replaced: bytes | None = None
) -> tuple[str, str]:
    """Return a ``ValidationResult`` and its reason."""
    try:
        return _check(type, schema, content, mask, replaced)
    except _CheckFailed as error:
        verdict, text = error.args
        return verdict, text
    except MemoryError:
        return "unknown", "it takes too much memory"
    except ValueError:  # its text may quote the content
        return "content", "it has a number or a nesting that the validation does not support"


def find_faulty_line(type: str, content: bytes) -> int | None:
    """Return the line at which a content stops parsing: 0 if that is unknown, and None if it parses."""
    try:
        _CHECKERS[type](content)
    except Malformed as error:
        return error.line
    except RecursionError, ValueError:
        return 0
    return None


def _read(stream: BinaryIO) -> bytes | None:
    head = stream.read(_LENGTH_BYTES)
    return stream.read(int.from_bytes(head, "big")) if len(head) == _LENGTH_BYTES else None


def main(cpu_seconds: float) -> None:
    """Answer requests until stdin is closed. The kernel ends the process if a check exceeds its processor time."""
    requests, answers = sys.stdin.buffer, sys.stdout.buffer
    while (request := _read(requests)) is not None:
        PLATFORM.set_work_timer(cpu_seconds)
        allowed_seconds, *arguments = msgspec.msgpack.decode(request)
        PLATFORM.set_work_timer(allowed_seconds)
        answer = msgspec.msgpack.encode(find_verdict(*arguments))
        PLATFORM.set_work_timer(0)
        answers.write(len(answer).to_bytes(_LENGTH_BYTES, "big") + answer)
        answers.flush()
