"""Endpoints that export and import configurations as archives (protocol/semantics.md section 4.4)."""

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from nacos_core import _core, limits
from nacos_core._core import ConfigView
from nacos_core.common.names import Key
from nacos_core.domain.config import archive
from nacos_core.domain.config.archive import Archive, ArchivedConfig, ArchiveRefused, Found
from nacos_core.domain.config.metadata_yaml import MetadataIllegal
from nacos_core.domain.config.objections import object_to_omissions
from nacos_core.domain.config.rules import check_key
from nacos_core.errors import ConfigRefused, InvalidParameter, ParameterRefused
from nacos_core.features.config import copies
from nacos_core.features.config.api.copies import CopyTarget, NotCopied, check_target, check_write, refuse, write_copies
from nacos_core.features.config.api.parameters import (
    NAMESPACE_INPUT,
    OPTIONAL_GROUP_INPUT,
    check_same_namespace,
    read_ids,
    read_namespace,
    read_scope,
)
from nacos_core.features.config.api.permitted import find_by_ids
from nacos_core.features.config.api.viewing import note_reveal
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.copies import Policy
from nacos_core.features.config.service import ConfigCommands
from nacos_core.replication.proposals import Unapplied
from nacos_core.results.config import BulkResult, Name
from nacos_core.server import responses
from nacos_core.server.authorization import ANY, check
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import CONSOLE, GET, POST, Variant, endpoint
from nacos_core.server.objections import Doubted, is_own_writer
from nacos_core.server.parameters import Body, Input, Parameters, composed, flag
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import Reply, RestResult, rest_result
from nacos_core.server.streaming import Parts, each_found
from nacos_core.system import clock
from nacos_core.system.resources import memory_bytes_max

_ZIP_SIGNATURE: Final = b"PK"


class Selection(NamedTuple):
    """The configurations of an export: those with ``ids`` if there are any, else those that match the patterns."""

    namespace: str | None
    """None: all namespaces."""
    ids: set[int] | None = None
    """Their permission can only be checked once they are found."""
    data_id: str = ""
    group: str = ""
    application: str = ""


def _read_selection(
    call: Call, ids: str | None, data_id: str | None, group: str | None, namespace: str | None, application: str | None
) -> Selection:
    if ids:
        # Callers of version 1 send all parameters, and leave those empty that they do not use.
        scope = read_scope(namespace or None if call.version == 1 else namespace)
        check_same_namespace(call, scope)
        return Selection(scope, read_ids("ids", ids))
    namespace, group, data_id = read_namespace(call, namespace), group or "", data_id or ""
    check_key(namespace, group, "")
    check(call.context, call.request, "r", "config", (namespace, group or ANY, data_id or ANY))
    return Selection(namespace, None, data_id, group, application or "")


class Export(Parameters):
    selection: Selection = composed(
        _read_selection,
        Input(
            "ids", "Ids of configurations, separated by commas. With them, only the namespace counts (default: all)."
        ),
        Input("dataId", "Data id, or a pattern with `*`."),
        OPTIONAL_GROUP_INPUT,
        NAMESPACE_INPUT,
        Input("appName", "Name of the application."),
    )
    is_finished: bool = flag("finished", "Export templates with their values filled in, secrets too. This is audited.")


@endpoint(
    GET("/nacos/v1/cs/configs", audience=CONSOLE, variant=Variant.EXPORT),
    access="permission",
    content="archive",
)
async def export_configs_v1(call: Call, asked: Export) -> Deferred:
    """Return an archive of configurations in the first layout of Nacos."""
    return await _export(call, asked, with_v2=False)


@endpoint(
    GET("/nacos/v1/cs/configs", audience=CONSOLE, variant=Variant.EXPORT_V2),
    GET("/nacos/v3/admin/cs/config/export", "/nacos/v3/console/cs/config/export"),
    GET("/nacos/v3/console/cs/config/export2"),
    access="permission",
    content="archive",
)
async def export_configs(call: Call, asked: Export) -> Deferred:
    """Return an archive of the configurations of a namespace, or of those with the given ids."""
    return await _export(call, asked, with_v2=True)


async def _export(call: Call, asked: Export, *, with_v2: bool) -> Deferred:
    context, background = call.context, call.context.background
    namespace, ids, data_id, group, application = asked.selection
    if ids is None:
        search = _core.ConfigSearch(namespace, data_id=data_id, group=group, application=application)
        await background.run_in_slices(lambda: context.hub.configs.search(search))
    else:
        search = await find_by_ids(call, "r", namespace, ids)

    finished = (
        await _find_finished(call, search, is_wanted=asked.is_finished) if asked.is_finished or not with_v2 else {}
    )

    def find() -> Iterator[Found]:
        return ((*each[:3], finished.get(each[:3], each[3])) for each in each_found(search))

    async def parts() -> Parts:
        packing = archive.pack(find, with_v2=with_v2)
        while (part := await background.run_in_thread(next, packing, None)) is not None:
            yield part
        await background.run_in_thread(search.release)

    try:
        archive.check_size(search.content_bytes + sum(len(each.content) for each in finished.values()))
    except archive.ArchiveRefused as error:
        raise RequestError(400, responses.VALIDATION, str(error)) from None
    stamp = "".join(re.findall(r"\d+", clock.timestamp(context.wall_clock()))[:6])
    headers = (
        *responses.BASE,
        ("Content-Type", "application/octet-stream"),
        ("Content-Disposition", f"attachment;filename=nacos_config_export_{stamp}.zip"),
    )
    return await call.stream(headers, parts())


async def _find_finished(call: Call, search: _core.ConfigSearch, *, is_wanted: bool) -> dict[Key, ConfigView]:
    """Return the finished contents of the templates of an export. Refuse templates unless these are wanted."""
    finished = {}

    def add(found: Found) -> None:
        key = found[:3]
        if not found[3].values:
            return
        if not is_wanted:
            text = f"{key[2]} is a template, which this layout cannot mark: add exportV2=true or finished=true"
            raise RequestError(400, responses.VALIDATION, text)
        if (served := call.context.hub.configs.served(*key)) is None:
            raise RequestError(409, responses.CONFLICT, f"{key[2]} was removed during the export: try again")
        finished[key] = served
        note_reveal(call, key, "export")

    await call.context.background.for_each(each_found(search), add)
    return finished


class Import(CopyTarget):
    body: bytes = composed(lambda call: call.request.body, body=Body())


@endpoint(
    POST("/nacos/v1/cs/configs", audience=CONSOLE, variant=Variant.IMPORT),
    POST("/nacos/v3/admin/cs/config/import", "/nacos/v3/console/cs/config/import"),
    access="permission",
    response=BulkResult,
    statuses=(200,),
    has_forecast=True,
)
async def import_configs(call: Call, asked: Import) -> Reply | RestResult[BulkResult] | Unapplied:
    """Publish the configurations of an archive of either layout."""
    try:
        if isinstance(result := await _import(call, asked), Unapplied):
            return result
        has_left_out = any(each.message for each in result.fail_data)  # the others exist, and the policy keeps them
        return rest_result(result, f"Import Completed {'With Failures' if has_left_out else 'Successfully'}")
    except NotCopied as error:
        return refuse(call, error)
    except ArchiveRefused as error:
        return refuse(call, NotCopied(responses.PARSING_FAILED, str(error)))
    except MetadataIllegal as error:
        return refuse(call, NotCopied(responses.METADATA_ILLEGAL, str(error)))


def read_upload(call: Call, asked: Import) -> tuple[bytes, Policy]:
    """Return the uploaded archive and the policy.

    Raises:
        NotCopied: there is no archive, or the namespace does not exist.
    """
    policy = check_target(call, asked)
    # The body is the part "file" of a form, or the archive alone, as `curl --data-binary @x.zip` sends it.
    is_form = call.request.headers.get("content-type", "").lower().startswith("multipart/form-data")
    if not asked.body or not (is_form or asked.body.startswith(_ZIP_SIGNATURE)):
        text = "send an archive as the part 'file' of a multipart/form-data body (curl -F file=@x.zip), or alone"
        raise NotCopied(responses.DATA_EMPTY, text)
    return asked.body, policy


async def unpack_upload(call: Call, packed: bytes) -> Archive:
    """Read an archive in a worker thread. It may take an eighth of the memory, because its commands are copies."""
    bytes_max = min(limits.ARCHIVE_BYTES_MAX, memory_bytes_max() // 8)
    return await call.context.background.compute(bytes_max, archive.unpack, packed, bytes_max)


async def _import(call: Call, asked: Import) -> BulkResult | Unapplied:
    packed, policy = read_upload(call, asked)
    async with call.context.background.archive:
        return await _unpack(call, asked, packed, policy)


def build_import(call: Call, asked: Import, each: ArchivedConfig) -> PublishConfig:
    """Return the command that publishes a configuration of an archive.

    Raises:
        InvalidParameter: the configuration is not valid.
    """
    return call.context.own(ConfigCommands).build_publish(
        asked.namespace,
        each.group,
        each.data_id,
        each.content,
        each.type,
        each.attributes(),
        create_only=not asked.replaces,
        encrypted_data_key=each.encrypted_data_key or "",
        source_user=asked.author,
        source_ip=call.request.client_ip,
    )


def describe_refusal(error: InvalidParameter) -> str:
    """Say why a configuration is not valid, with the wrong value."""
    detail = f" {error.detail}" if isinstance(error, ParameterRefused) and error.detail else ""
    return f"{error}{detail}"


async def _unpack(call: Call, asked: Import, packed: bytes, policy: Policy) -> BulkResult | Unapplied:
    """Publish the configurations in the archive. Only one archive is in memory at a time."""
    background = call.context.background
    unpacked = await unpack_upload(call, packed)
    refused = [Name(each.data_id, each.group, each.why) for each in unpacked.refused]
    if not unpacked.configs and not refused:
        others = f", but {unpacked.unrecognized[0]}" if unpacked.unrecognized else ""
        raise NotCopied(responses.DATA_EMPTY, f"the archive has no file named group/dataId{others}")
    commands: list[PublishConfig] = []

    def add(each: ArchivedConfig) -> None:
        try:
            command = build_import(call, asked, each)
        except InvalidParameter as error:
            refused.append(Name(each.data_id, each.group, describe_refusal(error)))
            return
        check_write(call, command)
        commands.append(command)

    await background.for_each(copies.taken_from(unpacked.configs), add)
    if refused and (policy is Policy.ABORT or not commands):
        first = refused[0]
        name = f"{first.group}/{first.data_id}" if first.group else first.data_id
        rest = ". Nothing was imported; with policy SKIP or OVERWRITE all others are imported" if commands else ""
        raise NotCopied(responses.PARSING_FAILED, f"{name}: {first.message}{rest}")
    objections = object_to_omissions(unpacked, refused)
    try:
        copied = await write_copies(call, "import", asked, commands, policy, objections)
    except ConfigRefused as error:
        if isinstance(error, Doubted) or is_own_writer(
            call.request
        ):  # the code of Nacos would say that the archive is broken
            raise
        raise NotCopied(responses.PARSING_FAILED, str(error)) from None
    if isinstance(copied, Unapplied):
        return copied
    copied.fail_data += refused + [Name(each.data_id, each.group, each.why) for each in unpacked.absent]
    copied.unrecognized_count = len(unpacked.unrecognized)
    copied.unrecognized_data = [{"itemName": name} for name in unpacked.unrecognized]
    copied.converted_data = [Name(data_id, group, why) for (group, data_id), why in unpacked.converted.items()]
    return copied
