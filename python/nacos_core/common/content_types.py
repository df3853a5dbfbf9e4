"""The types of contents, and the file extensions that stand for them."""

from typing import Final

DEFAULT_TYPE: Final = "text"
TYPES: Final = frozenset({"text", "json", "xml", "yaml", "html", "properties", "toml"})
TYPE_ALIASES: Final = {"yml": "yaml", "htm": "html", "txt": "text"}


def type_of_name(data_id: str) -> str:
    """Return the type for the file extension of a data id: ``yaml`` for ``app.yml``, text for an unknown extension."""
    ending = data_id.rpartition(".")[2].lower() if "." in data_id else ""
    ending = TYPE_ALIASES.get(ending, ending)
    return ending if ending in TYPES else DEFAULT_TYPE


def format_of(data_id: str, type: str) -> str:
    """Return the format in which applications read a content. The official clients publish all contents as text."""
    return type_of_name(data_id) if type == DEFAULT_TYPE else type
