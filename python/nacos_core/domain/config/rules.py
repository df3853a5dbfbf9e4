"""Rules for the names and attributes of configurations, with the error texts of Nacos.

The rules are in protocol/semantics.md section 4, the texts in protocol/answers. There are two errors, because clients
get them in different formats: ``ParameterRefused`` from the parameter filter, and ``ConfigRefused`` from the handler.
"""

import re
from collections.abc import Mapping
from typing import Final

import msgspec

from nacos_core import limits
from nacos_core.common.optional_core import find_key_error, read_flag
from nacos_core.domain.config.attributes import ATTRIBUTES, CONFIG_TAGS_COUNT_MAX, IS_TEMPLATE
from nacos_core.errors import ConfigRefused, ParameterRefused
from nacos_core.formats.content_types import ALL_TYPES, DEFAULT_TYPE, TYPE_ALIASES

ENCRYPTED_DATA_KEY_CHARACTERS_MAX: Final = 1024
TYPE_CHARACTERS_MAX: Final = 32


CONTENT_JSON_BYTES_MAX: Final = 10 * 1024 * 1024 - 8 * 1024
"""Size of a content as a JSON string. Clients accept gRPC messages of 10 MiB; the rest is for the other fields."""
_ESCAPE_BYTES_MAX: Final = len(r"\u0001")


def group_key(data_id: str, group: str, namespace: str) -> str:
    """Join data id, group and namespace into one text (section 4, "Key")."""
    return "+".join(part.replace("%", "%25").replace("+", "%2B") for part in (data_id, group, namespace))


def check_key(namespace: str, group: str, data_id: str) -> None:
    """Check names like the parameter filter, which accepts empty ones.

    Raises:
        ParameterRefused: a name is too long or has illegal characters.
    """
    if refusal := find_key_error(namespace, group, data_id):
        raise ParameterRefused(*refusal)


_is_path = re.compile(r"\.\.?|[a-zA-Z]:").fullmatch


def is_path(group: str, data_id: str) -> bool:
    """Return whether ``group/data_id`` is unsafe as a file name: a parent folder, or another drive."""
    return (len(group) <= 2 and _is_path(group) is not None) or data_id in (".", "..")


def check_new_key(group: str, data_id: str) -> None:
    """Check the names of a publication. Existing configurations with such names can still be read and removed.

    Raises:
        ParameterRefused: the names are unsafe as a file name, so no archive could contain the configuration.
    """
    if is_path(group, data_id):
        name = "dataId" if data_id in (".", "..") else "group"
        text = "'.', '..' and a letter with a colon are not allowed: no archive could hold them."
        raise ParameterRefused(f"Param '{name}' is illegal, {text}")


def check_key_present(group: str, data_id: str) -> None:
    """Check names like the handler.

    Raises:
        ConfigRefused: a name is blank.
    """
    if not data_id.strip():
        raise ConfigRefused(f"invalid dataId : {data_id}")
    if not group.strip():
        raise ConfigRefused(f"invalid group : {group}")


def check_content(content: str) -> None:
    """Raise ``ConfigRefused`` for blank content, or one that is too long for clients to read."""
    if not content or content.isspace():
        raise ConfigRefused("content is blank : ")
    if len(content) > limits.CONTENT_CHARACTERS_MAX:
        raise ConfigRefused(f"invalid content, over {limits.CONTENT_CHARACTERS_MAX}")
    if len(content) * _ESCAPE_BYTES_MAX > CONTENT_JSON_BYTES_MAX:
        bytes_count = len(msgspec.json.encode(content)) - len('""')
        if bytes_count > CONTENT_JSON_BYTES_MAX:
            raise ConfigRefused(
                f"invalid content, over {CONTENT_JSON_BYTES_MAX} bytes: it takes {bytes_count} bytes in UTF-8 with the "
                "escapes of JSON, so clients could not read it over gRPC"
            )


def known_type(name: str | None) -> str:
    """Return the type with this name. Unknown types are stored as text (section 4).

    Raises:
        ConfigRefused: the name is too long.
    """
    if not name:
        return DEFAULT_TYPE
    if name in ALL_TYPES:
        return name
    _check_length("type", name, TYPE_CHARACTERS_MAX)
    lowered = name.lower()
    lowered = TYPE_ALIASES.get(lowered, lowered)
    return lowered if lowered in ALL_TYPES else DEFAULT_TYPE


_LENGTHS: Final = [(field, each.name, each.characters_max) for field, each in ATTRIBUTES.items()]
# The first text that is too long decides the error, so the order must stay.
_LENGTHS.insert(2, ("encrypted_data_key", "encryptedDataKey", ENCRYPTED_DATA_KEY_CHARACTERS_MAX))


def check_attributes(attributes: Mapping[str, str | None]) -> None:
    """Check the lengths of optional attributes and of the encrypted data key, given by their names in commands.

    Raises:
        ConfigRefused: an attribute or a tag is too long, or there are too many tags.
    """
    if tags := attributes.get("tags"):
        each_tag = tags.split(",", CONFIG_TAGS_COUNT_MAX)
        if len(each_tag) > CONFIG_TAGS_COUNT_MAX:
            raise ConfigRefused(f"too much config_tags, over {CONFIG_TAGS_COUNT_MAX}")
        for tag in each_tag:
            _check_length("tag", tag, limits.CONFIG_TAG_CHARACTERS_MAX)
    for field, name, characters_max in _LENGTHS:
        if value := attributes.get(field):
            _check_length(name, value, characters_max)


def read_values(text: str) -> str:
    """Return the attribute ``values`` as it is stored. Raise ``ConfigRefused`` unless it is a flag or empty."""
    is_template = read_flag(text) if text else False
    if is_template is None:
        raise ConfigRefused(f"values is {text[:40]!r}: use true for a template, or false for a plain content")
    return IS_TEMPLATE if is_template else ""


def read_message(text: str | None) -> str:
    """Return the message of a change as it was given; empty if it is blank.

    Raises:
        ConfigRefused: it is too long.
    """
    if not text or text.isspace():
        return ""
    _check_length("changeMessage", text, limits.CHANGE_MESSAGE_CHARACTERS_MAX)
    return text


def _check_length(name: str, value: str, characters_max: int) -> None:
    if len(value) > characters_max:
        raise ConfigRefused(f"too long {name}, over {characters_max}")
