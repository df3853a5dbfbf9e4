"""Preview of an import: which configurations of an archive are new, changed, equal or refused."""

from functools import partial
from typing import Final, Literal

import msgspec
import trio

from nacos_core.common.diagnostics import Diagnostic, to_diagnostic
from nacos_core.domain.config import archive
from nacos_core.domain.config.archive import ArchiveRefused
from nacos_core.domain.config.metadata_yaml import MetadataIllegal
from nacos_core.errors import CommandRefused, InvalidParameter, NacosCoreError
from nacos_core.features.config import copies
from nacos_core.features.config.api.archives import Import, build_import, describe_refusal, read_upload, unpack_upload
from nacos_core.features.config.api.copies import NotCopied, check_write
from nacos_core.features.config.api.viewing import find_known_secrets
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.edits import check_fillings
from nacos_core.features.config.protections import check_protections
from nacos_core.features.config.templates.value_uses import explain_forbidden, find_forbidden
from nacos_core.features.config.versions import list_differences
from nacos_core.formats.masking import hiding
from nacos_core.server import responses
from nacos_core.server.authorization import check, may
from nacos_core.server.call import Call
from nacos_core.server.endpoint import POST, endpoint
from nacos_core.server.response_styles import RequestError

_CONTENT_BYTES_MAX: Final = 4 * 1024 * 1024
_SEARCH_SECONDS: Final = 10.0
"""Time for finding out which configurations fail the checks of their contents."""

State = Literal["new", "changed", "equal", "refused"]


class ImportedConfig(msgspec.Struct, rename="camel"):
    """A configuration of an archive."""

    group_name: str
    data_id: str
    state: State
    reason: str = ""
    """Why it is refused."""
    content: str | None = None
    """The new content of a changed configuration; null for the last ones if they are large."""
    hidden: tuple[str, str] | None = None
    """The current and the new content with masks, if they have secrets."""
    diagnostic: Diagnostic | None = None
    """The reason as data."""
    differences: list[str] = []
    """What changes: `content`, `type`, and the names of attributes."""


class ImportPreview(msgspec.Struct, rename="camel"):
    """Everything in an archive."""

    configs: list[ImportedConfig]
    unrecognized: list[str]
    """Files that are not configurations."""
    refusal: str = ""
    """Why an import that overwrites would be refused as a whole, and write nothing."""


@endpoint(
    POST("/nacos/v3/console/cs/config/import/preview"), access="permission", response=ImportPreview, statuses=(400,)
)
async def preview_import(call: Call, asked: Import) -> ImportPreview:
    """Compare the configurations of an archive with the current ones. Nothing is written."""
    try:
        packed, _ = read_upload(call, asked)
        async with call.context.background.archive:
            return await _compare(call, asked, packed)
    except NotCopied as error:
        code, text = error.code
        raise RequestError(400, (code, text), str(error) or text) from None
    except ArchiveRefused as error:
        raise RequestError(400, responses.PARSING_FAILED, str(error)) from None
    except MetadataIllegal as error:
        raise RequestError(400, responses.METADATA_ILLEGAL, str(error)) from None


async def _compare(call: Call, asked: Import, packed: bytes) -> ImportPreview:
    background, configs = call.context.background, call.context.hub.configs
    unpacked = await unpack_upload(call, packed)
    found = [
        ImportedConfig(each.group, each.data_id, "refused", each.why) for each in unpacked.refused + unpacked.absent
    ]
    rest_bytes = _CONTENT_BYTES_MAX
    compared: list[tuple[ImportedConfig, str, str, str]] = []
    accepted: list[tuple[ImportedConfig, PublishConfig]] = []
    refusals: list[str] = []

    def add(each: archive.ArchivedConfig) -> None:
        nonlocal rest_bytes
        try:
            command = build_import(call, asked, each)
        except InvalidParameter as error:
            found.append(ImportedConfig(each.group, each.data_id, "refused", describe_refusal(error)))
            return
        check_write(call, command)
        key = command.namespace, command.group, command.data_id
        check(call.context, call.request, "r", "config", key)  # "equal" would confirm a guess of the content
        command = msgspec.structs.replace(command, create_only=False)
        if lost := check_protections(call.context.hub, command):
            found.append(ImportedConfig(each.group, each.data_id, "refused", str(lost)))
            refusals.append(str(lost))
            return
        if why := _check_values(call, command):
            found.append(
                ImportedConfig(each.group, each.data_id, "refused", str(why), diagnostic=to_diagnostic(why, "error"))
            )
            refusals.append(str(why))
            return
        current = configs.get(*key)
        differences = [] if current is None else list_differences(current, command)
        state: State = "new" if current is None else "changed" if differences else "equal"
        shown = None
        if "content" in differences and rest_bytes > 0:
            shown, rest_bytes = each.content, rest_bytes - len(each.content)
        found.append(ImportedConfig(each.group, each.data_id, state, "", shown, differences=differences))
        accepted.append((found[-1], command))
        if current is not None and shown is not None:
            compared.append((found[-1], current.text, current.type, command.type))
            rest_bytes -= len(current.content)

    await background.for_each(copies.taken_from(unpacked.configs), add)
    known = find_known_secrets(call, asked.namespace)
    for each, old, old_type, type in compared:
        new = each.content or ""
        hidden = await call.compute(
            len(old) + len(new), hiding.hide_pair, old, new, type, each.data_id, old_type, known
        )
        each.hidden = None if hidden == (old, new) else hidden
    refusals.append(await _check_contents(call, accepted))
    return ImportPreview(found, unpacked.unrecognized, refusals[0])


def _check_values(call: Call, command: PublishConfig) -> CommandRefused | None:
    """Return the refusal of a publication for its references, or for lacking them."""
    context, request = call.context, call.request
    try:
        if secret := next(find_forbidden(context.state, command, partial(may, context, request))):
            return CommandRefused(f"user {explain_forbidden(request.user, secret)}")
        check_fillings([command], context.state)
    except CommandRefused as error:
        return error.with_traceback(None)
    return None


async def _check_contents(call: Call, accepted: list[tuple[ImportedConfig, PublishConfig]]) -> str:
    """Return the refusal that the import would get, and mark its causes. Its dialog shows the objections."""

    async def find_refusal(commands: list[PublishConfig]) -> NacosCoreError | None:
        return (await call.context.writes.dry_run(commands, call.request)).obstacle

    if refusal := await find_refusal([command for _, command in accepted]):
        with trio.move_on_after(_SEARCH_SECONDS):
            for shown, command in accepted:
                if why := await find_refusal([command]):
                    shown.state, shown.reason, shown.diagnostic = "refused", str(why), to_diagnostic(why, "error")
    return str(refusal or "")
