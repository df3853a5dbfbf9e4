"""Builds the commands that publish, describe and remove configurations."""

from collections.abc import Callable, Mapping
from operator import attrgetter
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.common.names import namespace_of
from nacos_core.domain.config import rules
from nacos_core.domain.config.attributes import ATTRIBUTES, IS_TEMPLATE, Omitted
from nacos_core.errors import ConfigRefused
from nacos_core.features.config.commands import DescribeConfig, PublishConfig, PublishWithValues, RemoveConfig
from nacos_core.features.values.filling import has_references
from nacos_core.formats.content_types import type_of_name, type_of_new_template

if TYPE_CHECKING:
    from nacos_core._core import ConfigView

_FLAGS: Final = tuple((name, int(each.omitted)) for name, each in ATTRIBUTES.items() if each.omitted)
_ALL_FLAGS: Final = sum(flag for _, flag in _FLAGS)
_NO_ATTRIBUTES: Final = (None,) * len(_FLAGS)
_attributes_of: Final = attrgetter(*(name for name, _ in _FLAGS))
_TYPE_FLAG: Final = int(Omitted.TYPE)

type FindConfig = Callable[[str, str, str], ConfigView | None]
"""Returns the current configuration of a namespace, group and data id."""


class ConfigCommands:
    """Builder of the commands. Every API that publishes or removes configurations uses it."""

    def __init__(self, find: FindConfig = lambda *key: None) -> None:
        self._find = find

    def build_publish(
        self,
        tenant: str | None,
        group: str,
        data_id: str,
        content: str,
        type: str | None,
        attributes: Mapping[str, str | None],
        *,
        cas_md5: str = "",
        create_only: bool = False,
        encrypted_data_key: str = "",
        source_user: str | None = None,
        source_ip: str | None = None,
        message: str = "",
    ) -> PublishConfig:
        """Build the command that publishes a configuration.

        An omitted attribute keeps its value, and an empty text removes it. ``type`` is also omitted if it is empty. A
        new configuration gets the type that matches its file extension. The encrypted data key is never kept, because
        it belongs to the content.

        Args:
            attributes: by their names in ``ATTRIBUTES``.
            message: the reason for the history, from ``rules.read_message``.

        Raises:
            ParameterRefused: a name is invalid.
            ConfigRefused: a name or the content is blank, or something is too long.
        """
        namespace = namespace_of(tenant)
        rules.check_key(namespace, group, data_id)
        rules.check_key_present(group, data_id)
        rules.check_new_key(group, data_id)
        rules.check_content(content)
        current = self._find(namespace, group, data_id)
        fields, omitted = _merge_attributes(attributes, current)
        values = fields.pop("values", None)
        if type:
            type = rules.known_type(type)
        else:
            omitted |= _TYPE_FLAG
            type = type_of_name(data_id) if current is None else current.type
            if values is not None and rules.read_values(values) and not (current and current.values):
                type = type_of_new_template(data_id, type)
        if encrypted_data_key or (attributes and any(attributes.values())):  # stored values were checked before
            rules.check_attributes({**fields, "encrypted_data_key": encrypted_data_key})
        command = PublishConfig(
            namespace,
            group,
            data_id,
            content.encode(),
            type,
            cas_md5=cas_md5,
            create_only=create_only,
            encrypted_data_key=encrypted_data_key,
            source_user=source_user,
            source_ip=source_ip,
            omitted=omitted,
            message=message,
        )
        command = msgspec.structs.replace(command, **fields) if fields else command
        if values and not rules.read_values(values) and "${{" in content:  # its tag says that the text is meant
            return PublishWithValues(**msgspec.structs.asdict(command), values="")
        if values is not None:
            return command.with_values(rules.read_values(values), current)
        if current is not None and current.values and has_references(command.key, command.content, type):
            return command.with_values(IS_TEMPLATE, current)
        return command

    def build_describe(
        self,
        tenant: str | None,
        group: str,
        data_id: str,
        description: str | None,
        tags: str | None,
        *,
        source_user: str | None = None,
        source_ip: str | None = None,
        message: str = "",
    ) -> DescribeConfig:
        """Build the command that changes description and tags. None keeps the value, an empty text removes it.

        Raises:
            ParameterRefused: a name is invalid.
            ConfigRefused: a name is blank, something is too long, or both values are None.
        """
        namespace = namespace_of(tenant)
        rules.check_key(namespace, group, data_id)
        rules.check_key_present(group, data_id)
        rules.check_attributes({"description": description, "tags": tags})
        if description is None and tags is None:
            raise ConfigRefused("neither description nor tags are given: there is nothing to change")
        return DescribeConfig(
            namespace,
            group,
            data_id,
            description=description,
            tags=tags,
            source_user=source_user,
            source_ip=source_ip,
            message=message,
        )

    def build_remove(
        self,
        tenant: str | None,
        group: str,
        data_id: str,
        *,
        source_user: str | None = None,
        source_ip: str | None = None,
        message: str = "",
    ) -> RemoveConfig:
        """Build the command that removes a configuration.

        Raises:
            ParameterRefused: a name is invalid.
            ConfigRefused: a name is blank.
        """
        namespace = namespace_of(tenant)
        rules.check_key(namespace, group, data_id)
        rules.check_key_present(group, data_id)
        return RemoveConfig(namespace, group, data_id, source_user=source_user, source_ip=source_ip, message=message)


def _merge_attributes(
    attributes: Mapping[str, str | None], current: ConfigView | None
) -> tuple[dict[str, str | None], int]:
    """Return the given attributes with the stored values of the omitted ones, and the flags of those."""
    if not attributes and (current is None or _attributes_of(current) == _NO_ATTRIBUTES):  # the frequent case
        return {}, _ALL_FLAGS
    fields, omitted = {**attributes}, 0
    for name, flag in _FLAGS:
        given = fields.pop(name, None)
        if given is None:
            omitted |= flag
            if current is not None and (kept := getattr(current, name)) is not None:
                fields[name] = kept
        elif given:
            fields[name] = given
    return fields, omitted
