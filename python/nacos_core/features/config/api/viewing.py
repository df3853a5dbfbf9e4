"""Versions of configurations for people: secrets are hidden on request, and always for viewers (reference/masking.md).

A route opts in to viewers with ``VIEWED_KEY``. It must then send contents only through ``show``, and no MD5.
"""

from typing import Final, Literal, cast

import msgspec

from nacos_core._core import ConfigView
from nacos_core.common.names import Key
from nacos_core.domain.config.attributes import ATTRIBUTES
from nacos_core.domain.config.rules import check_key
from nacos_core.features.config.api.parameters import DATA_ID_INPUT, GROUP_INPUT, NAMESPACE_INPUT, read_namespace
from nacos_core.features.config.change_sets import revision_of
from nacos_core.features.values.state import Values
from nacos_core.formats.masking import hiding
from nacos_core.results.config import ConfigVersion
from nacos_core.server.authorization import check, check_view, may
from nacos_core.server.call import Call
from nacos_core.server.parameters import Input, Parameters, composed, converted
from nacos_core.server.response_styles import MissingParameter, RequestError
from nacos_core.server.responses import VALIDATION

Secrets = Literal["", "hide", "reveal"]


def _read_viewed_key(call: Call, data_id: str | None, group: str | None, namespace: str | None) -> Key:
    if not (group and data_id):
        raise MissingParameter("dataId" if group else "groupName")
    key = read_namespace(call, namespace), group, data_id
    check_key(*key)
    check_view(call.context, call.request, key)
    return key


def _read_secrets(name: str, text: str) -> Secrets:
    if text not in ("hide", "reveal"):
        raise RequestError(400, VALIDATION, f"Parameter '{name}' is {text!r}: use hide or reveal")
    return cast("Secrets", text)


VIEWED_KEY: Final[Key] = composed(_read_viewed_key, DATA_ID_INPUT, GROUP_INPUT, NAMESPACE_INPUT)
"""The configuration that a request is about. The user may read it, or only view it."""
SECRETS: Final[Secrets] = converted(
    Input("secrets", "hide: mask the secrets. reveal: record in the audit log that a person sees them."),
    _read_secrets,
    "",
)


class ViewedConfig(Parameters):
    """The parameters of endpoints that show a configuration."""

    key: Key = VIEWED_KEY
    secrets: Secrets = SECRETS


def may_read(call: Call, key: Key) -> bool:
    """Return whether the user may get the plain content, and its digests."""
    return may(call.context, call.request, "r", "config", key)


def find_known_secrets(call: Call, namespace: str) -> frozenset[str]:
    """Return the texts of the named secrets that are hidden wherever they stand in a namespace."""
    return call.context.state[Values].secret_texts(namespace)


def describe_version(config: ConfigView) -> ConfigVersion:
    """Return a version with its plain content."""
    values = config.attributes()
    attributes = {each.name: values[name] or "" for name, each in ATTRIBUTES.items()}
    return ConfigVersion(
        content=config.text,
        md5=config.md5,
        type=config.type,
        encrypted_data_key=config.encrypted_data_key,
        attributes=attributes,
        revision=revision_of(config),
        is_hidden=False,
        time=config.last_modified_ms,
        user=config.source_user,
    )


def note_reveal(call: Call, key: Key, detail: str = "") -> None:
    """Record that the user sees the secrets of a configuration."""
    call.note("config.reveal", f"{key[0]}:{key[1]}:config/{key[2]}", detail)


async def show(
    call: Call, key: Key, secrets: Secrets, old: ConfigView | None, new: ConfigView | None, detail: str = ""
) -> tuple[ConfigVersion | None, ConfigVersion | None]:
    """Return two versions as the user may see them. The new one marks the hidden secrets that differ.

    Args:
        detail: names the versions in the audit log.
    """
    if secrets == "reveal":
        check(call.context, call.request, "r", "config", key)
    versions = old and describe_version(old), new and describe_version(new)
    is_viewer = not may_read(call, key)
    if not (secrets or is_viewer):
        return versions
    size = sum(len(each.content) for each in versions if each)
    hidden = await call.compute(size, _hide, key[2], is_viewer, find_known_secrets(call, key[0]), *versions)
    if secrets != "reveal":
        return hidden
    if any(each and each.is_hidden for each in hidden):
        note_reveal(call, key, detail)
    return versions


def _hide(
    data_id: str, is_viewer: bool, known: frozenset[str], old: ConfigVersion | None, new: ConfigVersion | None
) -> tuple[ConfigVersion | None, ConfigVersion | None]:
    def mask(version: ConfigVersion, content: str) -> ConfigVersion:
        if not is_viewer and content == version.content:
            return version
        hidden = msgspec.structs.replace(version, content=content, is_hidden=True)
        hidden.encrypted_data_key = version.encrypted_data_key and hiding.MASK
        if is_viewer:
            hidden.md5 = hidden.revision = ""
            hidden.attributes = version.attributes | {"schema": hiding.hide(version.attributes["schema"], "json", "")}
        return hidden

    old_content, old_type = (old.content, old.type) if old else ("", "")
    new_content, new_type = (new.content, new.type) if new else ("", "")
    if old is None:  # one version alone has no marks
        return None, new and mask(new, hiding.hide(new_content, new_type, data_id, known))
    contents = hiding.hide_pair(old_content, new_content, new_type, data_id, old_type, known)
    return mask(old, contents[0]), new and mask(new, contents[1])
