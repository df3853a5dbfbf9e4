"""Reads a stored content by key."""

import re
from collections.abc import Sequence
from functools import partial
from hashlib import sha256
from typing import Any, Final, NamedTuple

from nacos_core.formats.content_types import find_keyed_format
from nacos_core.formats.keys.env import EnvOutline
from nacos_core.formats.keys.outline import Outline, Span, Uncertain
from nacos_core.formats.keys.properties import PropertiesOutline
from nacos_core.formats.keys.toml import TomlOutline
from nacos_core.formats.keys.trees import JsonOutline, YamlOutline
from nacos_core.formats.parse_errors import TOO_DEEP, Malformed
from nacos_core.formats.references import REFERENCE

CHARACTERS_MAX: Final = 256 * 1024
BOM: Final = "\ufeff"
_OUTLINES: Final[dict[str, type[Outline[Any]]]] = {
    "yaml": YamlOutline,
    "json": JsonOutline,
    "properties": PropertiesOutline,
    "toml": TomlOutline,
    "env": EnvOutline,
}


class StoredContent(NamedTuple):
    """The content of a configuration, with what decides how it is read."""

    content: str
    type: str
    is_template: bool = False


def choose_format(data_id: str, type: str) -> str:
    """Return the format of a configuration. Raise ``Uncertain`` if it has no keys."""
    format = find_keyed_format(data_id, type)
    if format is None:
        raise Uncertain("only plain YAML, properties, JSON, TOML and env files have keys")
    return format


def read_outline(stored: StoredContent, format: str, name: str, skipped: Sequence[Span] = ()) -> Outline[Any]:
    """Return the keys of a content, without its byte order mark. Raise ``Uncertain``, which calls it ``name``."""

    def to_number(reference: re.Match[str]) -> str:
        # A number is valid wherever a value may stand, and this one is equal only for equal references.
        digest = sha256(f"{stored.is_template}{reference[0]}".encode()).digest()
        return str(int.from_bytes(digest)).ljust(len(reference[0]), "0")[: len(reference[0])]

    text = stored.content.removeprefix(BOM)
    if len(text) > CHARACTERS_MAX:
        raise Uncertain(f"{name} has more than {CHARACTERS_MAX:,} characters")
    try:
        return _OUTLINES[format](text, partial(REFERENCE.sub, to_number), skipped)
    except (Malformed, Uncertain) as error:
        raise Uncertain(f"{name} cannot be read: {error}") from None
    except RecursionError:
        raise Uncertain(f"{name} cannot be read: {TOO_DEEP}") from None
