"""Refuses writes that would remove the encryption or the schema of a configuration as a side effect.

The member that receives a write checks it before it goes into the log, whatever ``--config-validation`` says.
"""

import re
from typing import TYPE_CHECKING, Final

from nacos_core.errors import ConfigRefused
from nacos_core.features.config.commands import PromoteGray, PublishConfig, PublishGray, RollbackConfig, WithGray
from nacos_core.features.config.releases import find_release

if TYPE_CHECKING:
    from nacos_core._core import ConfigView, Hub
    from nacos_core.replication.commands import Command

_ENCRYPTED_PREFIX: Final = "cipher-"
"""Clients with an encryption plugin encrypt the configurations whose data id starts with it."""
_WRITES: Final = (PublishConfig, PublishGray, PromoteGray, RollbackConfig)

_is_encoded = re.compile(rb"[\w+/\r\n-]*+[=\r\n]*+").fullmatch
"""Matches hexadecimal digits and all variants of Base64."""


def find_lost_protection(hub: "Hub", command: "Command") -> ConfigRefused | None:
    """Return the error for a command that would remove a protection, or None."""
    if not isinstance(command, _WRITES):
        return find_lost_protection(hub, command.release) if isinstance(command, WithGray) else None
    if isinstance(command, PublishConfig):
        if command.create_only:
            return None
        if command.schema and command.schema.isspace() and _has_schema(hub, command):
            text = "is blank and would replace the current one: send an empty schema to remove it"
            return ConfigRefused(f"the schema of {command.group}/{command.data_id} {text}")
    return _find_lost_encryption(hub, command) if command.data_id.startswith(_ENCRYPTED_PREFIX) else None


def _has_schema(hub: "Hub", command: PublishConfig) -> bool:
    current = hub.configs.get(command.namespace, command.group, command.data_id)
    return current is not None and bool((current.schema or "").strip())


def _find_lost_encryption(
    hub: "Hub", command: PublishConfig | PublishGray | PromoteGray | RollbackConfig
) -> ConfigRefused | None:
    key = command.namespace, command.group, command.data_id
    replaced = [hub.configs.get(*key)]
    new: PublishConfig | PublishGray | ConfigView | None
    match command:
        case PublishConfig():
            new = command
        case PublishGray():
            new = command
            if release := find_release(hub.configs, key, command.name):
                replaced.append(release.config)
        case PromoteGray():
            release = find_release(hub.configs, key, command.name)
            new = None if release is None else release.config
        case RollbackConfig():
            event = hub.configs.history_event(command.event_id)
            new = None if event is None else event.config
    if new is None:  # the command will be refused
        return None
    for old in replaced:
        if old is None or not old.encrypted_data_key:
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
            f"{command.group}/{command.data_id} is encrypted, and {why}: publish it with a client that has the "
            "encryption plugin, or remove the encrypted version first to store plain text"
        )
    return None
