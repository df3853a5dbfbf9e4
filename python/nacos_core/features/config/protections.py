"""Refuses writes that would remove the encryption or the schema of a configuration as a side effect.

The member that receives a write checks it before it goes into the log, whatever ``--config-validation`` says.
"""

import re
from typing import TYPE_CHECKING

from nacos_core.domain.config.objections import ENCRYPTED_PREFIX
from nacos_core.errors import ConfigRefused
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.edits import ConfigEdit

if TYPE_CHECKING:
    from nacos_core._core import Hub

_is_encoded = re.compile(rb"[\w+/\r\n-]*+[=\r\n]*+").fullmatch
"""Matches hexadecimal digits and all variants of Base64."""


def check_protections(hub: Hub, edit: ConfigEdit) -> ConfigRefused | None:
    """Return the error for an edit that would remove a protection, or None."""
    if isinstance(edit, PublishConfig) and edit.schema and edit.schema.isspace() and _replaces_schema(hub, edit):
        text = "is blank and would replace the current one: send an empty schema to remove it"
        return ConfigRefused(f"the schema of {edit.group}/{edit.data_id} {text}")
    return _check_encryption(hub, edit) if edit.data_id.startswith(ENCRYPTED_PREFIX) else None


def _replaces_schema(hub: Hub, edit: ConfigEdit) -> bool:
    return any((old.schema or "").strip() for old in edit.replaced_versions(hub.configs))


def _check_encryption(hub: Hub, edit: ConfigEdit) -> ConfigRefused | None:
    new = edit.new_version(hub.configs)
    if new is None:
        return None
    for old in edit.replaced_versions(hub.configs):
        if not old.encrypted_data_key:
            continue
        if not new.encrypted_data_key.strip():
            why = "the new version has no encryptedDataKey"
        # Editors send the stored key back with a content that a person has typed. Some plugins never change their key,
        # so only the shape of the content shows the difference.
        elif (
            new.encrypted_data_key == old.encrypted_data_key
            and _is_encoded(old.content)
            and not _is_encoded(new.content)
        ):
            why = "the new version has the old encryptedDataKey with a content that is not encrypted"
        else:
            continue
        return ConfigRefused(
            f"{edit.group}/{edit.data_id} is encrypted, and {why}: publish it with a client that has the "
            "encryption plugin, or remove the encrypted version first to store plain text"
        )
    return None
