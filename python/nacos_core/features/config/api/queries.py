"""Endpoints that return the content of a configuration (protocol/http.md sections 3, 5 and 6.1).

The core answers most of these requests itself. Here come those for absent configurations, and linearizable reads.
"""

from typing import Final

from nacos_core._core import ConfigView, GrayView
from nacos_core.common.names import Key
from nacos_core.domain.config.rules import check_key, check_new_key
from nacos_core.features.config.api.parameters import (
    CLIENT_TAG,
    DATA_ID_INPUT,
    IS_LINEARIZABLE,
    KEY,
    TAG,
    read_namespace,
)
from nacos_core.server import responses
from nacos_core.server.authorization import check
from nacos_core.server.call import DEFERRED, Call, Deferred
from nacos_core.server.endpoint import ADMIN, CLIENT, GET, endpoint
from nacos_core.server.parameters import Input, Parameters, composed, text
from nacos_core.server.response_styles import MissingParameter, RequestError
from nacos_core.server.responses import Reply

_ABSENT_V1: Final = Reply(404, responses.JSON_UTF8, b"config data not exist\n")
_ABSENT_V3: Final = Reply(200, responses.JSON, responses.failure(responses.NOT_FOUND))
_NOT_MODIFIED: Final = Reply(304, (("Cache-Control", "no-cache,no-store"),), b"")


class ReadConfig(Parameters):
    key: Key = KEY
    is_linearizable: bool = IS_LINEARIZABLE
    tag: str = TAG
    client_tag: str | None = CLIENT_TAG
    local_md5: str = text("localMd5", "MD5 of the content that the client has: if it is current, the status is 304.")


def _read_client_key(call: Call, data_id: str | None, group: str | None, namespace: str | None) -> Key:
    if not data_id:
        raise MissingParameter("dataId")
    if not group:
        raise MissingParameter("groupName")
    key = read_namespace(call, namespace), group, data_id
    check_key(*key)
    check(call.context, call.request, "r", "config", key)
    return key


CLIENT_KEY: Final = composed(
    _read_client_key,
    DATA_ID_INPUT,
    Input("groupName", "Group.", also=("group",)),
    Input("namespaceId", "Namespace id (default: public).", also=("tenant",)),
)
"""A configuration that the client may read."""


class ClientReadConfig(ReadConfig):
    key: Key = CLIENT_KEY


@endpoint(GET("/nacos/v1/cs/configs", audience=CLIENT), access="permission", content="bare", statuses=(304, 404))
def get_config_v1(call: Call, asked: ReadConfig) -> Reply | Deferred:
    """Return the content of a configuration."""
    return _reply_config(call, asked, _ABSENT_V1)


@endpoint(GET("/nacos/v3/client/cs/config"), access="permission", statuses=(304,))
def get_config_for_client(call: Call, asked: ClientReadConfig) -> Reply | Deferred:
    """Return the content of a configuration. If it does not exist, the status is 200 and the code is not 0."""
    if _select(call, asked) is None:  # earlier versions have stored configurations with such names
        check_new_key(*asked.key[1:])
    return _reply_config(call, asked, _ABSENT_V3)


def _select(call: Call, asked: ReadConfig) -> tuple[ConfigView, GrayView | None] | None:
    return call.context.hub.configs.get_for_client(
        *asked.key, client_ip=call.request.client_ip, tag=asked.tag or asked.client_tag, by_tag=bool(asked.tag)
    )


def _reply_config(call: Call, asked: ReadConfig, absent: Reply) -> Reply | Deferred:
    def reply(_: object = None) -> Reply | Deferred:
        if asked.local_md5 and (found := _select(call, asked)) and found[0].md5 == asked.local_md5:
            return _NOT_MODIFIED
        is_sent = call.context.hub.connections.reply_config(
            call.request.connection,
            call.request.call,
            *asked.key,
            call.version == 3,
            client_ip=call.request.client_ip,
            tag=asked.tag or asked.client_tag,
            by_tag=bool(asked.tag),
        )
        return DEFERRED if is_sent else absent

    if not asked.is_linearizable:
        return reply()
    call.context.confirm(call.when_done(reply))
    return DEFERRED


@endpoint(GET("/nacos/v2/cs/config", audience=ADMIN), access="permission", response=str, statuses=(304, 404))
def get_config_v2(call: Call, asked: ReadConfig) -> Reply | Deferred:
    """Return the content of a configuration. The response has the headers of v1."""

    def reply(_: object = None) -> Reply:
        found = _select(call, asked)
        if found is None:
            raise RequestError(404, responses.NOT_FOUND, "config data not exist")
        if found[0].md5 == asked.local_md5:
            return _NOT_MODIFIED
        return Reply(200, _headers(*found), responses.success(found[0].content.decode()))

    if not asked.is_linearizable:
        return reply()
    call.context.confirm(call.when_done(reply))
    return DEFERRED


def _headers(config: ConfigView, release: GrayView | None) -> responses.Headers:
    from email.utils import formatdate  # slow to import, and few clients use this API

    hit: responses.Headers = ()
    if release is not None and release.kind == "beta":
        hit = (("isBeta", "true"),)
    elif release is not None and release.kind == "tag":
        hit = (("tag", release.rule),)
    return (
        *hit,
        ("Config-Type", config.type),
        ("Content-MD5", config.md5),
        ("Last-Modified", formatdate(config.last_modified_ms // 1000, usegmt=True)),
        ("Encrypted-Data-Key", config.encrypted_data_key),
        *responses.NO_CACHE,
        ("Content-Type", "application/json"),
    )
