"""Chooses the check that an edit of a configuration needs (docs/reference/schemas.md)."""

from typing import TYPE_CHECKING

from nacos_core.common.names import Key
from nacos_core.errors import CommandRefused
from nacos_core.features.config.edits import ConfigEdit
from nacos_core.features.values.filling import Filler
from nacos_core.formats.validation.schema import DOCUMENT_TYPES, TYPES, Subject, is_schema

if TYPE_CHECKING:
    from nacos_core._core import Configs, Hub


def plan_check(hub: Hub, edit: ConfigEdit, filler: Filler) -> Subject | None:
    """Return the check that an edit needs before it goes into the log, or None. A template is filled in for it."""
    new = edit.new_version(hub.configs)
    if new is None:
        return None
    key, type, content = edit.key, new.type, new.content
    if new.is_template:
        try:
            content = filler.fill(key, content, type).content
        except CommandRefused:
            return None  # so it is when it is applied
    schema = new.schema if new.schema and not new.schema.isspace() else ""
    sets_schema = new.schema_source == "command" and new.schema is not None
    formal = hub.configs.get(*key) if schema and new.schema_source == "formal version" else None
    is_evading = formal is not None and formal.type in DOCUMENT_TYPES and type not in DOCUMENT_TYPES
    evading_type = type if is_evading else ""
    type = type if type in TYPES else ""
    if not type and not schema:
        return None
    return Subject(*key, type=type, schema=schema, content=content, sets_schema=sets_schema, evading_type=evading_type)


def plan_stored_check(configs: Configs, key: Key, release: str, schema: str) -> Subject | None:
    """Return the check of the formal version or a gray release as clients get it, or None if no schema applies."""
    config = configs.served(*key, release)
    if config is None or config.type not in DOCUMENT_TYPES or config.encrypted_data_key or not is_schema(schema):
        return None
    return Subject(*key, type=config.type, schema=schema, content=config.content, sets_schema=False, release=release)
