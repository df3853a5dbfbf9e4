"""Endpoints of the history of configurations (protocol/http.md sections 3, 5 and 6), and our own to roll back."""

from functools import partial
from typing import Final

from nacos_core import _core, limits
from nacos_core._core import ConfigView, HistoryEvent
from nacos_core.common.names import Key, namespace_of
from nacos_core.domain.config.attributes import ATTRIBUTES
from nacos_core.domain.config.gray_terms import rule_text
from nacos_core.domain.config.rules import check_key
from nacos_core.errors import CommandRefused, NacosCoreError
from nacos_core.features.config.api.parameters import AUTHOR, KEY, MESSAGE, check_same_namespace
from nacos_core.features.config.api.permitted import propose_stored
from nacos_core.features.config.api.viewing import SECRETS, Secrets, find_known_secrets, show
from nacos_core.features.config.history import build_rollback
from nacos_core.features.config.templates.extractions import find_suspect
from nacos_core.formats.difference import content_name, unified
from nacos_core.formats.masking.prose import hide_prose
from nacos_core.server import responses
from nacos_core.server.authorization import ANY, check, is_withheld, may
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import CONSOLE, GET, POST, Variant, endpoint
from nacos_core.server.numbers import PAGE_NO, PAGE_SIZE, integer
from nacos_core.server.parameters import ALWAYS, Input, Parameters, composed, flag, optional_flag
from nacos_core.server.response_styles import MissingParameter, RequestError
from nacos_core.server.responses import Page, page
from nacos_core.server.streaming import Parts
from nacos_core.system import clock

CONFIG_LIST_PART_COUNT: Final = 256
"""Configurations in one part of a complete list."""


_OTHER_KEY: Final = "Please check dataId, group or namespaceId."
_INFO_ORDER: Final = ("type", "config_tags", "effect", "src_user", "c_desc", "c_use", "c_schema", "gray_rule")
"""Order of the further attributes in Nacos. Those that Nacos lacks follow."""
_OF_GRAY: Final = "The event happened to a gray release: publish or remove that instead."


class ListEvents(Parameters):
    key: Key = KEY
    page_no: int = PAGE_NO
    page_size: int = PAGE_SIZE
    has_messages: bool = flag("withMessages", "Add `changeMessage` to each event. Nacos lists no messages.")


@endpoint(
    GET("/nacos/v1/cs/history", audience=CONSOLE, variant=Variant.SEARCH_ACCURATE),
    GET("/nacos/v2/cs/history/list", audience=CONSOLE),
    GET("/nacos/v3/admin/cs/history/list", "/nacos/v3/console/cs/history/list"),
    access="permission",
    response=Page,
)
def list_events(call: Call, asked: ListEvents) -> Page:
    """Return a page of the events of a configuration, the latest first."""
    size = min(asked.page_size, limits.HISTORY_PAGE_SIZE_MAX)
    count, events = call.context.hub.configs.history(*asked.key, (asked.page_no - 1) * size, size)
    if is_withheld(call.context, call.request, asked.key):
        count, events = 0, []
    items = [_describe(call, each) | (_message(call, each) if asked.has_messages else {}) for each in events]
    return page(items, count, asked.page_no, size)


class OneEvent(Parameters):
    key: Key = KEY
    id: int = integer("nid", "Id of the event.", required=ALWAYS)


@endpoint(
    GET("/nacos/v1/cs/history", "/nacos/v2/cs/history", audience=CONSOLE),
    GET("/nacos/v3/admin/cs/history", "/nacos/v3/console/cs/history"),
    access="permission",
    response=dict[str, object],
    statuses=(403, 404),
)
def get_event(call: Call, asked: OneEvent) -> dict[str, object]:
    """Return an event of a configuration with the content."""
    return _describe_whole(call, require_event(call, asked.key, asked.id))


class PreviousEvent(Parameters):
    key: Key = KEY
    id: int = integer("id", "Id of an event, or of the configuration for its latest event.", required=ALWAYS)


@endpoint(
    GET("/nacos/v1/cs/history/previous", "/nacos/v2/cs/history/previous", audience=CONSOLE),
    GET("/nacos/v3/admin/cs/history/previous", "/nacos/v3/console/cs/history/previous"),
    access="permission",
    response=dict[str, object],
    statuses=(404,),
)
def get_previous_event(call: Call, asked: PreviousEvent) -> dict[str, object]:
    """Return the event of the same version before another one, or the latest event of the formal version."""
    found = call.context.hub.configs.history_event_before(*asked.key, asked.id)
    if found is None or is_withheld(call.context, call.request, asked.key):
        text = f"previous config history for id = {asked.id} not exist"
        raise RequestError(404, responses.NOT_FOUND, text)
    return _describe_whole(call, found)


@endpoint(
    GET("/nacos/v2/cs/history/detail", audience=CONSOLE),
    access="permission",
    response=dict[str, object],
    statuses=(403, 404),
)
def get_change(call: Call, asked: OneEvent) -> dict[str, object]:
    """Return an event of a configuration with the content before and after it."""
    event = require_event(call, asked.key, asked.id)
    described = _describe(call, event)
    for name in ("md5", "content", "encryptedDataKey", "extInfo"):
        del described[name]
    original = None if event.operation == "I" else event.config
    return described | {
        "id": event.id,
        **_side("original", "original", original),
        **_side("updated", "update", event.updated),
    }


def _read_namespace(call: Call, text: str | None) -> str:
    if text is None:
        raise MissingParameter(_NAMESPACE_INPUT.name_in(call.version))
    namespace = namespace_of(text)
    check_key(namespace, "", "")
    check_same_namespace(call, namespace)
    check(call.context, call.request, "r", "config", (namespace, ANY, ANY))
    return namespace


_NAMESPACE_INPUT: Final = Input("namespaceId", "Namespace id; may be empty for public.", v1="tenant", required=ALWAYS)


class ConfigsOfNamespace(Parameters):
    namespace: str = composed(_read_namespace, _NAMESPACE_INPUT)


@endpoint(
    GET("/nacos/v1/cs/history/configs", "/nacos/v2/cs/history/configs", audience=CONSOLE),
    GET("/nacos/v3/admin/cs/history/configs", "/nacos/v3/console/cs/history/configs"),
    access="permission",
    response=list[dict[str, object]],
)
async def list_configs_of_namespace(call: Call, asked: ConfigsOfNamespace) -> Deferred:
    """Return all configurations of a namespace without their contents."""
    context, search = call.context, _core.ConfigSearch(asked.namespace)

    async def parts() -> Parts:
        shown = "basic" if call.version == 3 else "without content"
        for first in range(0, search.found_count, CONFIG_LIST_PART_COUNT):
            yield search.to_json(shown, first, CONFIG_LIST_PART_COUNT)
        await context.background.run_in_thread(search.release)

    await context.background.run_in_slices(lambda: context.hub.configs.search(search))
    return await call.stream_list(parts())


class RollBack(OneEvent):
    author: str | None = AUTHOR
    message: str = MESSAGE
    keeps_values: bool | None = optional_flag(
        "values", "False restores also a version from before values were extracted, with the passwords of its time."
    )


@endpoint(
    POST("/nacos/v3/admin/cs/history/rollback", "/nacos/v3/console/cs/history/rollback"),
    access="permission",
    response=dict[str, str],
    statuses=(403, 404),
    has_forecast=True,
)
async def roll_back(call: Call, asked: RollBack) -> Deferred:
    """Restore the content and the attributes that an event shows, and return the MD5.

    An event shows the version before it; the event that created the configuration shows its first version.
    """
    await call.context.writes.confirm()  # another member may have answered the extraction
    event = require_event(call, asked.key, asked.id)
    if event.gray is not None:
        raise RequestError(400, responses.VALIDATION, _OF_GRAY)
    if asked.keeps_values is not False:
        may_read = may(call.context, call.request, "r", "config", asked.key)
        if suspect := find_suspect(call.context.state, event, may_read=may_read):
            await call.compute(len(event.config.content), suspect.check)

    def explain(error: NacosCoreError) -> Exception:
        has_expired = call.context.hub.configs.history_event(asked.id) is None  # since it was found above
        if has_expired and type(error) is CommandRefused:
            return RequestError(404, responses.NOT_FOUND, str(error))
        return error

    current = call.context.hub.configs.get(*asked.key)
    command = build_rollback(event, asked.author, call.request.client_ip, current, asked.message)
    return propose_stored(call, command, explain)


class Difference(Parameters):
    key: Key = KEY
    old_id: int = integer("from", "Id of the event to compare.", required=ALWAYS)
    new_id: int | None = integer("to", "Id of the event to compare with (default: the current content).", default=None)
    secrets: Secrets = SECRETS


@endpoint(
    GET("/nacos/v3/admin/cs/history/diff", "/nacos/v3/console/cs/history/diff"),
    access="permission",
    response=str,
    statuses=(403, 404),
)
async def compare_events(call: Call, asked: Difference) -> str:
    """Return the lines in which the contents of two events differ. Secrets are masked unless they are revealed."""

    def read(id: int) -> tuple[ConfigView | None, str]:
        event = require_event(call, asked.key, id)
        return event.config, content_name(event.data_id, event.id, event.operation)

    old, old_name = read(asked.old_id)
    now = call.context.hub.configs.get(*asked.key), f"{asked.key[2]} now"
    new, new_name = now if asked.new_id is None else read(asked.new_id)
    shown = await show(call, asked.key, asked.secrets or "hide", old, new, f"{old_name} and {new_name}")
    before, after = (each.content if each else "" for each in shown)
    compare = partial(unified, reveals=asked.secrets == "reveal")
    return await call.compute(len(before) + len(after), compare, before, after, old_name, new_name)


def require_event(call: Call, key: Key, id: int) -> HistoryEvent:
    """Return an event of a configuration. Raise ``RequestError`` if there is none, or if it is one of another.

    An event that the user may not read is reported like one that does not exist.
    """
    event = call.context.hub.configs.history_event(id)
    if event is not None:
        own_key = event.namespace, event.group, event.data_id
        if own_key == key and not is_withheld(call.context, call.request, key):
            return event
        if may(call.context, call.request, "r", "config", own_key):
            raise RequestError(403, responses.ACCESS_DENIED, _OTHER_KEY)
    raise RequestError(404, responses.NOT_FOUND, f"certain config history for nid = {id} not exist")


def _describe(call: Call, event: HistoryEvent) -> dict[str, object]:
    config = event.config
    common = {
        "id": str(event.id),
        "dataId": event.data_id,
        "appName": config.application,
        "md5": config.md5,
        "srcIp": event.source_ip,
        "srcUser": event.source_user,
        "opType": event.operation,
        "publishType": "formal" if event.gray is None else "gray",
    }
    if call.version == 3:
        return common | {
            "namespaceId": event.namespace,
            "groupName": event.group,
            "type": config.type,
            "createTime": event.stamped_ms,
            "modifyTime": event.stamped_ms,
        }
    stamp = clock.timestamp(event.stamped_ms)
    return common | {
        "lastId": -1,
        "group": event.group,
        "tenant": event.namespace,
        "content": None,
        "grayName": _gray_name(event),
        "extInfo": _further_attributes(config, event),
        "createdTime": stamp,
        "lastModifiedTime": stamp,
        "encryptedDataKey": None,
    }


def _message(call: Call, event: HistoryEvent) -> dict[str, object]:
    """The answers in the forms of Nacos have no types by which ``server/masking.py`` could find it."""
    return {"changeMessage": hide_prose(event.message, find_known_secrets(call, event.namespace)) or None}


def _describe_whole(call: Call, event: HistoryEvent) -> dict[str, object]:
    newer = {"schema": event.config.schema, **_message(call, event)} if call.version == 3 else {}
    return _describe(call, event) | {
        **newer,
        "content": event.config.content.decode(),
        "encryptedDataKey": event.config.encrypted_data_key,
        "grayName": _gray_name(event),
        "extInfo": _further_attributes(event.config, event, _message(call, event)["changeMessage"]),
    }


def _side(name: str, info_name: str, config: ConfigView | None) -> dict[str, object]:
    return {
        f"{name}Md5": config.md5 if config is not None else "",
        f"{name}Content": config.content.decode() if config is not None else "",
        f"{name}EncryptedDataKey": config.encrypted_data_key if config is not None else "",
        f"{info_name}ExtInfo": _further_attributes(config) if config is not None else "",
    }


def _gray_name(event: HistoryEvent) -> str:
    return "" if event.gray is None else event.gray[0]


def _further_attributes(config: ConfigView, event: HistoryEvent | None = None, message: object = None) -> str:
    """Return further attributes as a JSON text."""
    attributes = config.attributes()
    info = dict.fromkeys(_INFO_ORDER) | {
        "type": config.type,
        "src_user": config.source_user,
        "gray_name": event and _gray_name(event),
        "gray_rule": rule_text(event.gray) if event is not None and event.gray is not None else None,
        **{each.event_name: attributes[name] for name, each in ATTRIBUTES.items() if each.event_name},
        "change_message": message,
    }
    return responses.to_json({name: value for name, value in info.items() if value}).decode()
