"""Endpoint that clones configurations (protocol/semantics.md section 4.4)."""

import msgspec

from nacos_core._core import ConfigView
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.features.config.api.copies import (
    NAMESPACE_INPUT,
    TARGET_INPUT,
    CopyTarget,
    NotCopied,
    check_target,
    check_write,
    refuse,
    write_copies,
)
from nacos_core.features.config.api.parameters import read_scope
from nacos_core.features.config.api.permitted import find_by_ids
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.limits import CONFIG_IDS_COUNT_MAX
from nacos_core.features.config.service import ConfigCommands
from nacos_core.replication.proposals import Unapplied
from nacos_core.results.config import BulkResult
from nacos_core.server import responses
from nacos_core.server.call import Call
from nacos_core.server.endpoint import CONSOLE, POST, Variant, endpoint
from nacos_core.server.parameters import Body, Input, composed
from nacos_core.server.response_styles import MissingParameter, RequestError
from nacos_core.server.responses import Reply, RestResult, rest_result
from nacos_core.server.streaming import each_found


class ChosenConfig(msgspec.Struct):
    """A configuration to clone, by the names of v1 and v3, with the name of its clone."""

    cfg_id: int | str | None = msgspec.field(default=None, name="cfgId")
    config_id: int | str | None = msgspec.field(default=None, name="configId")
    data_id: str | None = msgspec.field(default=None, name="dataId")
    target_data_id: str | None = msgspec.field(default=None, name="targetDataId")
    group: str | None = None
    target_group: str | None = msgspec.field(default=None, name="targetGroupName")


_read_chosen = msgspec.json.Decoder(list[ChosenConfig | None]).decode


def _read_source(call: Call, source: str | None, target: str | None, own: str | None) -> str | None:
    # Beside `targetNamespaceId`, `namespaceId` is the source. Consoles of Nacos may send it empty for any namespace.
    return read_scope(own if source is None and target and own else source)


class Clone(CopyTarget):
    source: str | None = composed(
        _read_source,
        Input("sourceNamespaceId", "Id of the namespace to read from (default: all).", in_query=True),
        TARGET_INPUT,
        NAMESPACE_INPUT,
    )
    chosen: bytes = composed(lambda call: call.request.body, body=Body(list[ChosenConfig], is_bulk=True))


@endpoint(
    POST("/nacos/v1/cs/configs", audience=CONSOLE, variant=Variant.CLONE),
    POST("/nacos/v3/admin/cs/config/clone", "/nacos/v3/console/cs/config/clone"),
    access="permission",
    response=BulkResult,
    statuses=(200,),
    has_forecast=True,
)
async def clone_configs(call: Call, asked: Clone) -> Reply | RestResult[BulkResult] | Unapplied:
    """Copy configurations into a namespace. The body names them by their ids."""
    try:
        result = await _clone(call, asked)
        return result if isinstance(result, Unapplied) else rest_result(result, "Clone Completed Successfully")
    except NotCopied as error:
        name = (TARGET_INPUT if "/console/" in call.request.path else NAMESPACE_INPUT).name
        has_target = not call.request.parameters.keys().isdisjoint((TARGET_INPUT.name, NAMESPACE_INPUT.name, "tenant"))
        if call.version == 3 and error.code == responses.NOTHING_CHOSEN and not has_target:
            raise MissingParameter(name) from None  # Nacos always requires it; here the default is public
        return refuse(call, error)


async def _clone(call: Call, asked: Clone) -> BulkResult | Unapplied:
    background = call.context.background
    policy = check_target(call, asked)
    chosen = await background.run_in_thread(_decode_chosen, asked.chosen)
    search = await find_by_ids(call, "r", asked.source, set(chosen))
    if not search.found_count:
        place = "" if asked.source is None else f" of namespace {asked.source}"
        raise NotCopied(responses.DATA_EMPTY, f"no configuration{place} has one of these ids")
    commands: list[PublishConfig] = []

    def add(each: tuple[str, str, str, ConfigView]) -> None:
        _, group, data_id, config = each
        command = _build_clone(call, asked, chosen.pop(config.id), group, data_id, config)
        check_write(call, command)
        commands.append(command)

    await background.for_each(each_found(search), add)
    await background.run_in_thread(search.release)
    return await write_copies(call, "clone", asked, commands, policy)


def _decode_chosen(body: bytes) -> dict[int, ChosenConfig]:
    try:
        listed = [each for each in _read_chosen(body) if each is not None] if body else []
        chosen = {int(each.config_id or each.cfg_id or ""): each for each in listed}
    except DECODING_ERRORS as error:
        text = f"the body is not a JSON list of configurations: {error}"
        raise RequestError(400, responses.VALIDATION, text) from None
    if not chosen:
        raise NotCopied(responses.NOTHING_CHOSEN)
    if len(chosen) > CONFIG_IDS_COUNT_MAX or not all(0 <= id < 2**64 for id in chosen):
        text = f"the body has {len(chosen)} ids, or a negative one; up to {CONFIG_IDS_COUNT_MAX} ids are allowed"
        raise RequestError(400, responses.VALIDATION, text)
    return chosen


def _build_clone(
    call: Call, asked: Clone, chosen: ChosenConfig, group: str, data_id: str, config: ConfigView
) -> PublishConfig:
    # Attributes that the original lacks are empty texts: they remove those of a configuration that is overwritten.
    # Its schema stays and a template is not flattened, because the request names neither.
    attributes: dict[str, str | None] = {name: value or "" for name, value in config.attributes().items()}
    attributes |= {"schema": config.schema or None, "values": config.values}
    return call.context.own(ConfigCommands).build_publish(
        asked.namespace,
        chosen.target_group or chosen.group or group,
        chosen.target_data_id or chosen.data_id or data_id,
        config.content.decode(),
        config.type,
        attributes,
        create_only=not asked.replaces,
        encrypted_data_key=config.encrypted_data_key,
        source_user=asked.author,
        source_ip=call.request.client_ip,
    )
