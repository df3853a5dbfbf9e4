"""Endpoints of listeners and of the configurations that clients hold (protocol/http.md sections 3 and 6.2).

Clients that poll are known while they wait, others as long as they are connected. The other members are asked as well.
"""

from collections.abc import Callable
from typing import Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.consensus.membership.client_topics import HELD_CONFIGS, LISTENED_CONFIGS, LISTENERS
from nacos_core.consensus.membership.observations import Row
from nacos_core.consensus.membership.topics import Topic
from nacos_core.domain.config.rules import check_key, group_key
from nacos_core.features.config.api.parameters import CLIENT_TAG, KEY, NAMESPACE_INPUT, TAG, read_namespace
from nacos_core.server.call import DEFERRED, Call, Deferred
from nacos_core.server.endpoint import ADMIN, CLIENT, GET, POST, core_endpoint, endpoint
from nacos_core.server.parameters import ALWAYS, Input, Parameters, composed, lenient_flag, optional_text, text
from nacos_core.server.response_styles import MissingParameter

_COLLECTED: Final = 200


class ListenerStatus(msgspec.Struct, rename="camel"):
    """MD5 of the contents that clients hold, by IP address or by configuration."""

    query_type: str
    listeners_status: dict[str, str]


_AGGREGATION: Final = lenient_flag("aggregation", "Ask the other members as well (default: true).", default=True)


class ListenersOfConfig(Parameters):
    key: Key = KEY
    asks_others: bool = _AGGREGATION


@endpoint(
    GET("/nacos/v1/cs/configs/listener", audience=ADMIN),
    GET("/nacos/v3/admin/cs/config/listener", "/nacos/v3/console/cs/config/listener"),
    access="permission",
    response=ListenerStatus,
)
def list_listeners(call: Call, asked: ListenersOfConfig) -> Deferred:
    """Return the IP addresses of the listeners of a configuration, and the MD5 that each holds."""

    def show(rows: list[Row]) -> object:
        return _status(call, "config", dict(sorted((ip, md5) for ip, md5 in rows)))

    if asked.asks_others and not call.context.cluster.stands_alone:
        return _ask_all(call, LISTENERS, asked.key, show)
    call.answer(show(call.context.clients.list_listeners(asked.key)))
    return DEFERRED


class ConfigsOfClient(Parameters):
    ip: str = text("ip", "IP address of the clients.", required=ALWAYS)
    namespace: str = composed(read_namespace, NAMESPACE_INPUT)
    is_everywhere: bool = lenient_flag("all", "Show the configurations of all namespaces.")
    asks_others: bool = _AGGREGATION


@endpoint(
    GET("/nacos/v1/cs/listener", audience=ADMIN),
    GET("/nacos/v3/admin/cs/listener", "/nacos/v3/console/cs/config/listener/ip"),
    access="reader",
    response=ListenerStatus,
)
def list_configs_of_client(call: Call, asked: ConfigsOfClient) -> Deferred:
    """Return the configurations that the clients at an IP address listen to, and the MD5 of each."""

    def show(rows: list[Row]) -> object:
        held = {
            group_key(data_id, group, namespace): md5
            for namespace, group, data_id, md5 in sorted(rows)
            if asked.is_everywhere or namespace == asked.namespace
        }
        return _status(call, "ip", held)

    if asked.asks_others and not call.context.cluster.stands_alone:
        return _ask_all(call, LISTENED_CONFIGS, asked.ip, show)
    call.answer(show(call.context.clients.list_listened(asked.ip)))
    return DEFERRED


def _ask_all[Q](call: Call, topic: Topic[Q, list[Row]], question: Q, show: Callable[[list[Row]], object]) -> Deferred:
    async def ask() -> object:
        answers = await call.ask_all(topic, question)
        return show(answers.joined())

    return call.start(ask, is_waiting=True)


def _status(call: Call, kind: str, held: dict[str, str]) -> object:
    if call.version == 1:  # Nacos misspells it so
        return {"collectStatus": _COLLECTED, "lisentersGroupkeyStatus": held}
    return ListenerStatus(kind, held)


def _read_query(
    call: Call, ip: str | None, namespace: str | None, group: str | None, data_id: str | None
) -> tuple[str, ...]:
    if not ip:
        raise MissingParameter("ip")
    key = read_namespace(call, namespace), group or "", data_id or ""
    check_key(*key)
    if not data_id:
        return (ip,)
    if not group:
        raise MissingParameter("groupName")
    return ip, group_key(data_id, group, key[0])


class HeldConfigs(Parameters):
    query: tuple[str, ...] = composed(
        _read_query,
        Input("ip", "IP address of the clients.", required=ALWAYS),
        Input("namespaceId", "Namespace id (default: public).", also=("tenant",)),
        Input("groupName", "Group of the configuration."),
        Input("dataId", "Return the content of this configuration as the clients hold it."),
    )


@endpoint(GET("/nacos/v3/admin/cs/metrics/cluster"), access="reader", response=dict[str, str | bool])
async def list_held_configs(call: Call, asked: HeldConfigs) -> dict[str, str | bool]:
    """Return the configurations that the clients at an IP address hold. `complete`: all members have answered."""
    answers = await call.context.cluster_query.ask_all(HELD_CONFIGS, asked.query)
    return {**_by_name(answers.joined()), "complete": not answers.silent}


@endpoint(GET("/nacos/v3/admin/cs/metrics/ip"), access="reader", response=dict[str, str])
async def list_held_configs_here(call: Call, asked: HeldConfigs) -> dict[str, str]:
    """Return the configurations that the clients at an IP address hold, on this node."""
    return _by_name(await call.context.clients.list_held(asked.query))


def _by_name(rows: list[Row]) -> dict[str, str]:
    return {row[0]: row[1] for row in rows}


class LongPoll(Parameters):
    listened: str = text(
        "Listening-Configs",
        "Configurations with their MD5. The character 2 ends a word, the character 1 a configuration.",
        required=ALWAYS,
    )
    tag: str = TAG
    wait_ms: str | None = optional_text(
        Input("", "How many milliseconds the client waits.", "integer", header="Long-Pulling-Timeout")
    )
    answers_at_once: str | None = optional_text(
        Input("", "Do not wait for a change.", "boolean", header="Long-Pulling-Timeout-No-Hangup")
    )
    client_tag: str | None = CLIENT_TAG


listen = core_endpoint(
    "Return the configurations that have changed, at once or when one changes while the client waits.",
    POST("/nacos/v1/cs/configs/listener", audience=CLIENT),
    parameters=LongPoll,
    content="text",
)
