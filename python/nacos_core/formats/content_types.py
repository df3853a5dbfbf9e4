"""The types of contents, and the file extensions that stand for them."""

from collections.abc import Collection
from typing import Final

DEFAULT_TYPE: Final = "text"
TYPES: Final = frozenset({"text", "json", "xml", "yaml", "html", "properties", "toml"})
"""The types that a file extension gives to any content."""
ENV_TYPE: Final = "env"
"""Only a new template gets this type by its name. One with the type text keeps it, and so its finished content."""
ALL_TYPES: Final = TYPES | {ENV_TYPE}
KEYED_FORMATS: Final = ("yaml", "properties", "json", "toml", ENV_TYPE)
TYPE_ALIASES: Final = {"yml": "yaml", "htm": "html", "txt": "text"}


def type_of_name(data_id: str) -> str:
    """Return the type for the file extension of a data id: ``yaml`` for ``app.yml``, text for an unknown extension."""
    ending = data_id.rpartition(".")[2].lower() if "." in data_id else ""
    ending = TYPE_ALIASES.get(ending, ending)
    return ending if ending in TYPES else DEFAULT_TYPE


def type_of_new_template(data_id: str, type: str) -> str:
    """Return the type for a content that becomes a template, and would otherwise keep this type."""
    return ENV_TYPE if is_env_name(data_id) and format_of(data_id, type) == DEFAULT_TYPE else type


def is_env_name(data_id: str) -> bool:
    """Return whether a data id is that of an env file, such as ``app.env`` or ``.env.prod``."""
    name = data_id.lower()
    return name.endswith(".env") or name.startswith(".env.")


def format_of(data_id: str, type: str, *, name_decides_for: Collection[str] = ()) -> str:
    """Return the format in which applications read a content. The official clients publish all contents as text.

    Args:
        name_decides_for: the formats whose file extension counts even against another type. Typed settings pass
            theirs, because they follow Spring, which chooses its parser by the extension.
    """
    by_name = type_of_name(data_id)
    return by_name if type == DEFAULT_TYPE or by_name in name_decides_for else type


def find_keyed_format(data_id: str, type: str) -> str | None:
    """Return the format in which a configuration is read by key, or None if it has no keys."""
    format = format_of(data_id, type_of_new_template(data_id, type))  # an env file is usually stored as text
    return format if format in KEYED_FORMATS and not data_id.startswith("cipher-") else None
