"""Process that validates contents for a node. The node starts this file as a program.

It checks contents against their type and a JSON Schema. No library limits the cost of that: recursive schemas can take
exponential time, and deep nesting can overflow the stack. Here the kernel limits processor time and memory, and ends
only this process. ``schemas.py`` is the node's side and starts a new process if needed.

Messages on stdin and stdout are msgpack with a length prefix of four bytes. A request has type, schema and content.
With an empty type only the schema is checked, with an empty schema only the type. A response has a verdict
(``features/config/schema.py``) and the reason. The process never loads anything from the network.
"""

import base64
import os
import re
import resource
import signal
import sys
from collections.abc import Callable, Iterable
from functools import lru_cache
from typing import TYPE_CHECKING, Any, BinaryIO, Final

import msgspec

if TYPE_CHECKING:
    import jsonschema_rs

_LENGTH_BYTES: Final = 4
_REASON_CHARACTERS_MAX: Final = 300
"""Maximum length of a reason."""
_PATTERN_HINT: Final = ": patterns must be small, without look-around and backreferences"
_SCHEMAS_COUNT: Final = 8
"""Number of compiled schemas to cache. An import often has many contents with the same schema."""
_DEPTH_MAX: Final = 1000
"""Maximum nesting of YAML collections. For JSON and TOML the recursion limit of Python has a similar effect."""
_TOML_KEY_PARTS_MAX: Final = 100
"""Maximum number of names in a dotted key. Parsing time grows faster than the square of this number."""
_TOO_DEEP: Final = "it is nested too deeply"


class _CheckFailed(Exception):
    """A check failed. The arguments are verdict and reason."""


@lru_cache(_SCHEMAS_COUNT)
def _validator(text: str) -> "jsonschema_rs.Validator":
    """Compile a schema. Raise ``_CheckFailed`` if it is invalid."""
    import jsonschema_rs

    try:
        schema = msgspec.json.decode(text)
    except (msgspec.DecodeError, RecursionError) as error:
        raise _CheckFailed("schema", f"it is not JSON: {error}") from None

    def compile(mask: str | None) -> "jsonschema_rs.Validator":
        # This engine matches in linear time. It does not support patterns with look-around, which are refused.
        patterns = jsonschema_rs.RegexOptions()
        return jsonschema_rs.validator_for(schema, retriever=_fetch_nothing, mask=mask, pattern_options=patterns)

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


def _describe(error: "jsonschema_rs.ValidationError") -> str:
    at = "/".join(["", *map(str, error.instance_path)])
    return _cut(f"at {at}: {error.message}" if at else error.message)


def _describe_schema_error(error: "jsonschema_rs.ValidationError") -> str:
    import jsonschema_rs

    is_pattern = isinstance(error.kind, jsonschema_rs.ValidationErrorKind.Format) and error.kind.format == "regex"
    return _describe(error) + (_PATTERN_HINT if is_pattern else "")


def _cut(text: str) -> str:
    return text if len(text) <= _REASON_CHARACTERS_MAX else f"{text[:_REASON_CHARACTERS_MAX]}..."


def _check_json(content: bytes) -> None:
    msgspec.json.decode(content, type=msgspec.Raw)  # parses everything without creating objects


def _check_toml(content: bytes) -> None:
    _read_toml(content)


def _check_xml(content: bytes) -> None:
    from xml.parsers import expat

    parser = expat.ParserCreate("utf-8")

    def refuse_entity(name: str, *_: object) -> None:
        # Nested entities can expand to more than any memory can hold.
        raise ValueError(f"it declares the entity {name!r}")

    parser.EntityDeclHandler = refuse_entity
    try:
        parser.Parse(content, True)
    except expat.ExpatError as error:
        raise ValueError(str(error)) from None


_no_escape = re.compile(r"(?<!\\)(?:\\\\)*\\u(?![0-9a-fA-F]{4})").search


def _check_properties(content: bytes) -> None:
    for number, line in enumerate(content.decode().splitlines(), 1):
        if not line.lstrip().startswith(("#", "!")) and _no_escape(line):
            raise ValueError(f"line {number}: \\u must be followed by four hexadecimal digits")


def _check_yaml(content: bytes) -> None:
    """Parse event by event: building a document recurses without a limit and could crash the process."""
    import yaml

    anchors: set[str] = set()
    depth = 0
    try:
        for event in yaml.parse(content, getattr(yaml, "CSafeLoader", yaml.SafeLoader)):
            match event:
                case yaml.CollectionEndEvent():
                    depth -= 1
                    continue
                case yaml.AliasEvent(anchor=anchor) if anchor not in anchors:
                    raise ValueError(f"there is no anchor for the alias {anchor!r}")
                case yaml.DocumentStartEvent():
                    anchors.clear()
                case yaml.NodeEvent(anchor=str(anchor)):
                    anchors.add(anchor)
            if isinstance(event, yaml.CollectionStartEvent):
                depth += 1
                if depth > _DEPTH_MAX:
                    raise ValueError(f"{_TOO_DEEP}, in more than {_DEPTH_MAX} levels")
    except yaml.YAMLError as error:
        raise ValueError(" ".join(str(error).split())) from None


_CHECKERS: Final[dict[str, Callable[[bytes], None]]] = {
    "json": _check_json,
    "properties": _check_properties,
    "toml": _check_toml,
    "xml": _check_xml,
    "yaml": _check_yaml,
}


def _parse_json(content: bytes) -> Iterable[Any]:
    return [msgspec.json.decode(content)]


def _parse_toml(content: bytes) -> Iterable[Any]:
    return [_as_json(_read_toml(content))]


_TOML_NAME: Final = r"""(?:[\w\-]++|"[^"\n]*+"|'[^'\n]*+')"""
_has_long_key = re.compile(rf"""(?<![\w\-.'"])(?:{_TOML_NAME}[ \t]*+\.[ \t]*+){{{_TOML_KEY_PARTS_MAX}}}""").search


def _read_toml(content: bytes) -> dict[str, Any]:
    import tomllib

    text = content.decode()
    if _has_long_key(text):
        raise ValueError(f"{_TOO_DEEP}: more than {_TOML_KEY_PARTS_MAX} names in a dotted key")
    return tomllib.loads(text)


def _parse_yaml(content: bytes) -> Iterable[Any]:
    import yaml

    class Loader(getattr(yaml, "CSafeLoader", yaml.SafeLoader)):  # type: ignore[misc]
        """Loader that keeps dates as text, as in JSON."""

        yaml_implicit_resolvers = {  # noqa: RUF012 - as in the base class
            first: [(tag, pattern) for tag, pattern in resolvers if tag != "tag:yaml.org,2002:timestamp"]
            for first, resolvers in yaml.SafeLoader.yaml_implicit_resolvers.items()
        }

    _check_yaml(content)
    try:
        return [_as_json(document) for document in yaml.load_all(content, Loader)]
    except yaml.YAMLError as error:
        raise ValueError(" ".join(str(error).split())) from None


def _as_json(value: Any) -> Any:
    """Convert values of YAML and TOML that JSON does not have to text."""
    match value:
        case None | bool() | int() | float() | str():
            return value
        case dict():
            return {_as_key(key): _as_json(each) for key, each in value.items()}
        case list() | tuple() | set():
            return [_as_json(each) for each in value]
        case bytes():
            return base64.b64encode(value).decode()
        case _:
            return value.isoformat() if hasattr(value, "isoformat") else str(value)


def _as_key(key: Any) -> str:
    return key if isinstance(key, str) else msgspec.json.encode(_as_json(key)).decode().strip('"')


_PARSERS: Final[dict[str, Callable[[bytes], Iterable[Any]]]] = {
    "json": _parse_json,
    "yaml": _parse_yaml,
    "toml": _parse_toml,
}


def _check(type: str, schema: str, content: bytes) -> tuple[str, str]:
    validator = _validator(schema) if schema else None
    documents: Iterable[Any] = ()
    try:
        if validator is not None and type in _PARSERS:
            documents = _PARSERS[type](content)
        elif type:
            _CHECKERS[type](content)
    except RecursionError:
        raise _CheckFailed("type", _TOO_DEEP) from None
    except ValueError as error:  # includes the errors of msgspec
        raise _CheckFailed("type", _cut(str(error))) from None
    if validator is not None:
        _validate(documents, validator)
    return "fits", ""


def _validate(documents: Iterable[Any], validator: "jsonschema_rs.Validator") -> None:
    """Validate all documents. Raise ``_CheckFailed`` for the first one that does not match."""
    import jsonschema_rs

    for document in documents:
        try:
            validator.validate(document)
        except jsonschema_rs.ValidationError as error:  # only the first error: all of them may need too much memory
            raise _CheckFailed("content", _describe(error)) from None


def _verdict(type: str, schema: str, content: bytes) -> tuple[str, str]:
    try:
        return _check(type, schema, content)
    except _CheckFailed as error:
        verdict, text = error.args
        return verdict, text
    except MemoryError:
        return "unknown", "it takes too much memory"
    except ValueError as error:  # numbers or nesting that the library does not support
        return "content", _cut(str(error))


def _limit(memory_bytes: int) -> None:
    os.nice(5)  # the node has priority
    signal.signal(signal.SIGPROF, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGPROF])
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    if sys.platform == "linux":  # other systems ignore or refuse this limit
        resource.setrlimit(resource.RLIMIT_AS, (memory_bytes, memory_bytes))


def _read(stream: BinaryIO) -> bytes | None:
    head = stream.read(_LENGTH_BYTES)
    return stream.read(int.from_bytes(head, "big")) if len(head) == _LENGTH_BYTES else None


def main(cpu_seconds: float, memory_bytes: int) -> None:
    """Answer requests until stdin is closed. The kernel ends the process if a check exceeds ``cpu_seconds``."""
    _limit(memory_bytes)
    requests, answers = sys.stdin.buffer, sys.stdout.buffer
    while (request := _read(requests)) is not None:
        signal.setitimer(signal.ITIMER_PROF, cpu_seconds)
        answer = msgspec.msgpack.encode(_verdict(*msgspec.msgpack.decode(request)))
        signal.setitimer(signal.ITIMER_PROF, 0)
        answers.write(len(answer).to_bytes(_LENGTH_BYTES, "big") + answer)
        answers.flush()


if __name__ == "__main__":
    main(float(sys.argv[1]), int(sys.argv[2]))
