"""Versions of configurations in a form that can be compared, also before they are stored."""

from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.domain.config.attributes import ATTRIBUTES, Omitted, by_api_name
from nacos_core.features.config.commands import PublishConfig
from nacos_core.formats.content_types import DEFAULT_TYPE
from nacos_core.formats.keys.messages import Stored

if TYPE_CHECKING:
    from nacos_core._core import ConfigView

DATA_KEY: Final = "encryptedDataKey"


class Version(msgspec.Struct, frozen=True, array_like=True):
    """All that is stored of a configuration, except its times and authors."""

    content: bytes
    fields: dict[str, str]
    """Type, attributes, and the rule of a gray release, by their names in the API. None of them is empty."""


def predict_publication(old: Version | None, command: PublishConfig) -> Version:
    """Return the version that a publication leaves."""
    fields: dict[str, str | None] = {DATA_KEY: command.encrypted_data_key}
    for field, attribute in ATTRIBUTES.items():
        value = getattr(command, field)
        if old is None or not (command.omitted & attribute.omitted if attribute.omitted else value is None):
            fields[attribute.name] = value
    keeps_schema = old is not None and "schema" in old.fields and command.schema is None
    keeps_type = command.omitted & Omitted.TYPE and command.values is None
    if old is None or not (keeps_type or (keeps_schema and command.type == DEFAULT_TYPE)):
        fields["type"] = command.type
    return build_version(command.content, old, fields)


def list_differences(view: ConfigView, command: PublishConfig) -> list[str]:
    """Return what a publication changes in a stored configuration: ``content``, and the names of fields."""
    old = read_version(view)
    assert old is not None, "it is stored"
    new = predict_publication(old, command)
    names = sorted({name for name, _ in old.fields.items() ^ new.fields.items()})
    return names if old.content == new.content else ["content", *names]


def read_version(view: ConfigView | None) -> Version | None:
    """Return a stored configuration as a version."""
    if view is None:
        return None
    fields = {"type": view.type, DATA_KEY: view.encrypted_data_key, **by_api_name(view.attributes())}
    return build_version(view.content, None, fields)


def to_stored(version: Version | ConfigView) -> Stored:
    """Return a version for the process that reads keys."""
    if isinstance(version, Version):
        fields = version.fields
        return Stored(version.content, fields.get("type", ""), "values" in fields, DATA_KEY in fields)
    return Stored(version.content, version.type, bool(version.values), bool(version.encrypted_data_key))


def build_version(content: bytes, old: Version | None, fields: dict[str, str | None]) -> Version:
    """Return a version with the fields of ``old``, as far as ``fields`` does not replace or empty them."""
    merged = fields if old is None else {**old.fields, **fields}
    return Version(content, {name: text for name, text in sorted(merged.items()) if text})
