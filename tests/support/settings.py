"""Builds typed settings from contents, without a server."""

from dataclasses import make_dataclass
from typing import Any

import msgspec
import pydantic

from nacos_core.client.building import Builder
from nacos_core.client.model import Config, Layers, Refusal

LIBRARIES = ("dataclass", "msgspec", "pydantic")


def to_layers(contents: dict[str, str]) -> Layers:
    """Return the versions with these contents, by their data ids."""
    common = {"namespace": "public", "group": "G", "type": "text", "md5": "", "last_modified_ms": 0}
    return tuple(Config(data_id=name, content=content, **common) for name, content in contents.items())


def build(contents: dict[str, str], schema: Any, *, before: dict[str, str] | None = None, **options: Any) -> Any:
    """Return the settings or the refusal. The contents are layers, by their data ids; ``before`` are those in use."""
    built = Builder(list(contents), schema, **options).build(to_layers(contents), to_layers(before or {}))
    return built if isinstance(built, Refusal) else built.value


def refuse(contents: dict[str, str], schema: Any, **options: Any) -> str:
    """Return the text of the refusal."""
    refusal = build(contents, schema, **options)
    assert isinstance(refusal, Refusal), refusal
    return str(refusal.error)


def declare(library: str, fields: dict[str, Any]) -> type:
    """Return a class whose fields are None by default."""
    if library == "pydantic":
        return pydantic.create_model("Model", **{name: (kind | None, None) for name, kind in fields.items()})
    make = make_dataclass if library == "dataclass" else msgspec.defstruct
    return make("Class", [(name, kind | None, None) for name, kind in fields.items()])
