"""Reads an export archive of Nacos, r-nacos or nacos-core as the rows of one namespace."""

from collections.abc import Iterator
from pathlib import Path
from typing import Final

from nacos_core import limits
from nacos_core.client.any_server.model import Remark, Row
from nacos_core.common.wording import HTTP
from nacos_core.domain.config import archive
from nacos_core.domain.config.archive_names import is_system_file
from nacos_core.domain.config.attributes import COLUMNS
from nacos_core.domain.config.metadata_yaml import MetadataIllegal
from nacos_core.errors import SettingsError
from nacos_core.formats.content_types import type_of_name
from nacos_core.migration.resource_keys import GATEWAY_GROUPS, UNKNOWN_SCOPE

_COLUMNS: Final = {**COLUMNS, "encrypted_data_key": "encrypted_data_key"}
_KEY: Final = ("tenant_id", "group_id", "data_id")
_DECRYPTED: Final = "Nacos exports it decrypted and without its key: copy it from the database or a dump"
_TEMPLATE: Final = "it is a template: use `config import`, or an archive of `config export --finished`"


def unpack(path: Path, names_encoding: str | None = None) -> archive.Archive:
    """Read an archive.

    Raises:
        SettingsError: it is not readable, or has no configurations.
    """
    try:
        if path.stat().st_size > limits.ARCHIVE_BYTES_MAX:
            raise archive.ArchiveRefused(f"it has over {limits.ARCHIVE_BYTES_MAX} bytes")
        data = path.read_bytes()
        unpacked = archive.unpack(archive.convert_names(data, names_encoding) if names_encoding else data)
    except (archive.ArchiveRefused, MetadataIllegal) as error:
        raise SettingsError(f"cannot read the export archive {path}: {error}") from None
    if not unpacked.configs and not unpacked.refused:
        raise SettingsError(f"{path} has neither a dump nor configurations, whose names would be GROUP/DATA_ID")
    return unpacked


def absent_attributes(unpacked: archive.Archive) -> frozenset[str]:
    """Return the attributes that no configuration has. The program that wrote the archive may not export them."""
    names = ("type", "tags", *_COLUMNS)
    return frozenset(name for name in names if not any(getattr(each, name) or None for each in unpacked.configs))


def read_archive(unpacked: archive.Archive, namespace: str, *, is_public: bool = False) -> Iterator[Row | Remark]:
    """Yield the rows that a database would have for the configurations, and a remark for each other file.

    Args:
        is_public: its MCP servers and prompts may be public. An archive has no scopes.
    """
    for each in unpacked.configs:
        key: list[str | None] = [namespace, each.group, each.data_id]
        if each.data_id.startswith("cipher-") and not each.encrypted_data_key:
            yield Remark("configurations", f"{namespace}/{each.group}/{each.data_id}", _DECRYPTED)
            continue
        if each.values.lower() not in ("", "false"):
            yield Remark("configurations", f"{namespace}/{each.group}/{each.data_id}", _TEMPLATE)
            continue
        if each.group in GATEWAY_GROUPS and not is_public:
            yield Remark("configurations", f"{namespace}/{each.group}/{each.data_id}", UNKNOWN_SCOPE)
            continue
        values = [
            *key,
            each.content,
            each.type or type_of_name(each.data_id),
            *(getattr(each, name) for name in _COLUMNS),
        ]
        yield Row("config_info", (*_KEY, "content", "type", *_COLUMNS.values()), values)
        if each.tags:
            yield Row("config_tags_relation", (*_KEY, "tag_name"), [*key, each.tags])
    for group, data_id, why in unpacked.refused:
        yield Remark("configurations", f"{namespace}/{group}/{data_id}", why)
    if unpacked.remedy:
        yield Remark("", namespace, HTTP.render(unpacked.remedy))
    for entry in unpacked.unrecognized:
        if not is_system_file(entry):
            yield Remark("configurations", entry, "the archive does not have it as GROUP/DATA_ID with its metadata")
    for (group, data_id), note in unpacked.converted.items():
        yield Remark("", f"{namespace}/{group}/{data_id}", note)
