"""Reads the file formats in which Spring takes settings: properties, YAML, JSON and XML."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from nacos_core.common.text_files import NotText, decode
from nacos_core.errors import SettingsError
from nacos_core.formats import spaces
from nacos_core.formats.parse_errors import Malformed
from nacos_core.formats.properties import parse_properties
from nacos_core.formats.tree import Tolerance

type Document = dict[str, str]
"""Values by the dotted names of their properties."""

SUFFIXES: Final = (".properties", ".xml", ".yml", ".yaml")
"""In the order of their precedence."""
_FILE_BYTES_MAX: Final = 1024 * 1024
_VALUES_COUNT_MAX: Final = 100_000
"""Aliases of YAML can multiply the values of a small file."""


def read_lines(path: Path) -> list[str]:
    """Return the lines of a mounted file.

    Raises:
        SettingsError: the file cannot be read.
    """
    try:
        with path.open("rb") as file:
            data = file.read(_FILE_BYTES_MAX + 1)
    except OSError as error:
        raise unreadable(path, error) from None
    if len(data) > _FILE_BYTES_MAX:
        raise SettingsError(f"{path} has more than {_FILE_BYTES_MAX} bytes, which is too much for a file of settings")
    try:
        text = decode(data).text
    except NotText as error:
        if b"\0" in data:
            raise SettingsError(f"{path} is {error}") from None
        text = data.decode("latin-1")  # as Spring does; comments are often in GBK
    return re.split(r"\r\n|\r|\n", text)


def unreadable(path: Path, error: OSError) -> SettingsError:
    """Return the refusal for a file or folder whose settings are unknown."""
    return SettingsError(
        f"cannot read {path}: {error.strerror}. It may turn authentication on or list members: make it readable for "
        "the user of this container, or remove the mount"
    )


def read_documents(path: Path) -> list[Document]:
    """Return the documents of a file. Later ones override earlier ones.

    Raises:
        SettingsError: the file cannot be read or is invalid. The message contains no values: they may be secret.
    """
    text = "\n".join(read_lines(path))
    if path.suffix in (".yml", ".yaml"):
        return _parse_yaml(text, path)
    if path.suffix == ".xml":
        return [_parse_xml(text, path)]
    if (at := next(spaces.find_in_properties(text), None)) is not None:
        raise SettingsError(f"{path}: {spaces.refuse(text, at)}")
    return parse_properties(text)


def parse_json(text: str, place: str) -> Document:
    """Return the properties in the JSON object of ``SPRING_APPLICATION_JSON``.

    Raises:
        SettingsError: the text is no such object.
    """
    import json

    try:
        return _to_document(json.loads(text), place)
    except (ValueError, RecursionError) as error:
        raise SettingsError(f"{place} is not valid JSON: {spaces.add_hint(error, text)}") from None


def _parse_yaml(text: str, path: Path) -> list[Document]:
    from nacos_core.formats.yaml_reader import read_yaml  # PyYAML takes long to import
    from nacos_core.formats.yaml_values import CONSTRUCTION_ERRORS, construct

    try:
        nodes = read_yaml(text, Tolerance.OTHER_PARSERS)
        if found := list(spaces.find_in_yaml(text, nodes)):
            raise spaces.refuse(text, min(found))
        roots = list(map(construct, nodes))
        return [_to_document(each, str(path)) for each in roots if each is not None]
    except SettingsError:
        raise
    except Malformed as error:
        raise SettingsError(f"{path} is not valid YAML: {spaces.add_hint(error, text)}") from None
    except (*CONSTRUCTION_ERRORS, RecursionError):
        raise SettingsError(f"{path} is not valid YAML: a value does not fit its tag, or is too deep") from None


def _parse_xml(text: str, path: Path) -> Document:
    from xml.etree import ElementTree

    try:
        return {entry.get("key", ""): entry.text or "" for entry in ElementTree.fromstring(text).iter("entry")}
    except ElementTree.ParseError as error:
        raise SettingsError(f"{path} is not valid XML: {error}") from None


def _to_document(tree: object, place: str) -> Document:
    if not isinstance(tree, dict):
        raise SettingsError(f"{place} must contain names with values")
    document = {}
    for count, (name, value) in enumerate(_flatten("", tree)):
        if count == _VALUES_COUNT_MAX:
            raise SettingsError(f"{place} has more than {_VALUES_COUNT_MAX} values")
        document[name] = value
    return document


def _flatten(name: str, value: object) -> Iterator[tuple[str, str]]:
    if isinstance(value, dict):
        for key, child in value.items():
            yield from _flatten(f"{name}.{key}" if name else str(key), child)
    elif isinstance(value, list) and any(isinstance(each, dict | list) for each in value):
        for index, child in enumerate(value):
            yield from _flatten(f"{name}[{index}]", child)
    elif isinstance(value, list):
        yield name, ",".join(map(str, value))
    else:
        yield name, "" if value is None else str(value)
