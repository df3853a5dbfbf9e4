"""Sends the requests of operators over HTTP if the gRPC port cannot be reached, as behind an HTTP proxy.

It uses the v1 API for clients, which needs the same permissions as gRPC (protocol/http.md sections 2 and 3). Watches
and ephemeral instances need a connection, so they have no HTTP form.
"""

from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING, Any, Final, TypeAlias

import msgspec

from nacos_core.client.errors import NoSuchRoute, NotFound, ServerRefused, Unreachable
from nacos_core.client.http.requests import Request
from nacos_core.client.remedies import PATH_REMEDY
from nacos_core.client.session import NO_HANDLER, Connected, GrpcResponse, Session
from nacos_core.common.names import KEEP_BASE_HEADER
from nacos_core.domain.config.reports import ABILITY
from nacos_core.errors import CasMismatch

if TYPE_CHECKING:
    from nacos_core.client.administration.remote import Remote
    from nacos_core.client.http.api import AdminApi
    from nacos_core.client.http.exchange import Response as HttpResponse

Fields: TypeAlias = dict[str, Any]
"""A gRPC request or response."""
type _Send = Callable[[AdminApi, Fields], Awaitable[Fields]]

_CONFIGS: Final = "/nacos/v1/cs/configs"
_INSTANCE: Final = "/nacos/v1/ns/instance"
_ABSENT: Final = 300
_ADMIN_METHODS: Final = {"ConfigPublishRequest": "POST", "ConfigRemoveRequest": "DELETE"}


class Fallback:
    """Uses HTTP while a session has never had a gRPC connection.

    Args:
        remote: has the terms of a write. One with a review always uses the HTTP API for administrators, because with
            ``--auth console`` only that API knows the user.
    """

    def __init__(self, session: Session, remote: Remote | None = None) -> None:
        self._session, self._remote = session, remote

    async def is_nacos(self) -> bool:
        """Return whether the server lacks the requests that only nacos-core has."""
        return not await self.announces_itself() and await self._session.is_nacos(over=self)

    async def announces_itself(self) -> bool | None:
        """Return whether a gRPC connection shows that the server is nacos-core, or None. This sends no request."""
        if not self._uses_http:
            with self._noting_failure():
                return await self._session.announces(ABILITY)
        return None

    async def has_grpc(self) -> bool:
        """Return whether the session has had a gRPC connection. From then on, no request falls back to HTTP."""
        await self.is_nacos()  # it tries to connect
        return bool(self._session._connection_count)

    @property
    def _uses_http(self) -> bool:
        return self._session.grpc_failure is not None and not self._session._connection_count

    @contextmanager
    def _noting_failure(self) -> Iterator[None]:
        """Turn to HTTP if the block cannot make the first connection."""
        try:
            yield
        except Unreachable as error:
            if self._session._connection_count:
                raise
            self._session.grpc_failure = error

    async def request[Response: GrpcResponse](
        self, type: str, fields: object, response_type: type[Response], **options: Any
    ) -> Response:
        """Send a request as ``Session.request`` does."""
        session, remote = self._session, self._remote
        if remote and remote.review and type in _ADMIN_METHODS:
            return await self._send(partial(_change_as_user, _ADMIN_METHODS[type]), fields, response_type)
        send = _HTTP_FORMS.get(type)
        if send is None:
            return await self._send_grpc(type, fields, response_type, options)
        if not self._uses_http:
            with self._noting_failure():
                return await self._send_grpc(type, fields, response_type, options)
        try:
            return await self._send(send, fields, response_type)
        except (Unreachable, NotFound, msgspec.ValidationError) as error:
            raise Unreachable(f"{session.grpc_failure}; over HTTP: {await self._explain(error)}") from None

    async def _explain(self, error: Exception) -> str:
        """Return why a request has failed over HTTP."""
        from nacos_core.client.http.location import is_before  # a read over gRPC does without it

        if isinstance(error, NoSuchRoute):
            server = await (self._remote or self._session.remote).admin.identify()
            if server.startswith("Nacos 3") and not is_before(server, 3, 2):
                return f"{server} has no v1 API for clients: make its gRPC port reachable"
        return "; ".join(error._reasons) if isinstance(error, Unreachable) and error._reasons else str(error)

    async def _send_grpc[Response: GrpcResponse](
        self, type: str, fields: object, response_type: type[Response], options: Fields
    ) -> Response:
        remote = self._remote
        send = partial(Session.request, self._session, type, fields, response_type)
        if remote is None or type not in _ADMIN_METHODS:
            return await send(**options)
        own_headers = options.pop("more_headers", None) or {}
        response = await remote.insist(lambda: send(**options, more_headers=remote.headers | own_headers))
        if response.change is not None:
            remote.keep_receipt(response.change)
        return response

    async def _send[Response: GrpcResponse](
        self, send: _Send, fields: object, response_type: type[Response]
    ) -> Response:
        admin = (self._remote or self._session.remote).admin
        return msgspec.convert(await send(admin, msgspec.to_builtins(fields)), response_type)


class FallbackSession(Session):
    """The session of a command: it connects at its first request, and all its requests have the fallback."""

    def __init__(self, **options: Any) -> None:
        super().__init__(**options, waits_for_server=False)
        self._answer_seconds = 0.0  # each command has its own default of --timeout

    async def run(self) -> None:
        """Connect once a request needs that."""
        await self._has_requests.wait()
        await super().run()

    def find_connection(self, ability: str) -> Connected | None:
        """Return no connection for reports: a command only shows a version, so its failure is no rejection."""
        return None if ability == ABILITY else super().find_connection(ability)

    async def request[Response: GrpcResponse](
        self, type: str, fields: object, response_type: type[Response], **options: Any
    ) -> Response:
        """Send a request over any port."""
        return await Fallback(self).request(type, fields, response_type, **options)


def _config_names(fields: Fields) -> dict[str, str]:
    return {name: fields[name] for name in ("dataId", "group", "tenant")}


async def _get_config(admin: AdminApi, fields: Fields) -> Fields:
    try:
        response: Fields = await admin.send(Request("GET", _CONFIGS, _config_names(fields)), _read_config)
    except NotFound as error:
        if "config data not exist" in str(error):
            raise ServerRefused(str(error), _ABSENT) from None
        raise
    return response


async def _read_config(response: HttpResponse) -> Fields:
    from email.utils import parsedate_to_datetime

    headers = response.headers
    if "content-md5" not in headers:
        raise Unreachable(f"the response is not one of a Nacos server: {PATH_REMEDY}")
    try:
        modified_ms = round(parsedate_to_datetime(headers.get("last-modified", "")).timestamp() * 1000)
    except ValueError:
        modified_ms = 0
    return {
        "content": (await response.read()).decode(errors="replace"),
        "contentType": headers.get("config-type", "text"),
        "md5": headers["content-md5"],
        "lastModified": modified_ms,
        "encryptedDataKey": headers.get("encrypted-data-key"),
    }


async def _publish_config(admin: AdminApi, fields: Fields) -> Fields:
    form = _config_names(fields) | {"content": fields["content"]} | fields["additionMap"]
    headers = {"casMd5": fields["casMd5"], KEEP_BASE_HEADER: "true"} if fields["casMd5"] else {}
    if headers:
        await _check_ignored_condition(admin, fields)
    try:
        is_done = await admin.request("POST", _CONFIGS, form, headers)
    except ServerRefused as error:
        if headers and str(error) in ("false", "config already exist"):
            raise CasMismatch from None
        raise
    if is_done is not True:
        raise ServerRefused("the server did not publish the configuration")
    return {}


async def _check_ignored_condition(admin: AdminApi, fields: Fields) -> None:
    """Compare the MD5 in place of a Nacos before 2.3, which ignores ``casMd5`` over HTTP."""
    from nacos_core.client.http.location import is_before  # a read over gRPC does without it

    if is_before(await admin.identify(), 2, 3):
        current = await admin.request("GET", _CONFIGS, _config_names(fields) | {"show": "all"})
        if current and current["md5"] != fields["casMd5"]:
            raise CasMismatch


async def _remove_config(admin: AdminApi, fields: Fields) -> Fields:
    form = _config_names(fields) | ({"changeMessage": fields["changeMessage"]} if "changeMessage" in fields else {})
    if await admin.request("DELETE", _CONFIGS, form) is not True:
        raise ServerRefused("the server did not remove the configuration")
    return {}


async def _change_as_user(method: str, admin: AdminApi, fields: Fields) -> Fields:
    attributes = fields.pop("additionMap", {})
    form = {name: text for name, text in fields.items() if text} | attributes  # version 3 also takes the names of gRPC
    await admin.request(method, "/nacos/v3/admin/cs/config", form)
    return {}


def _service_names(fields: Fields) -> dict[str, str]:
    return {"namespaceId": fields["namespace"], "groupName": fields["groupName"], "serviceName": fields["serviceName"]}


async def _list_instances(admin: AdminApi, fields: Fields) -> Fields:
    query = _service_names(fields) | {"clusters": fields["cluster"], "healthyOnly": _to_text(fields["healthyOnly"])}
    found = await admin.request("GET", f"{_INSTANCE}/list", query)
    names = {"name": fields["serviceName"], "groupName": fields["groupName"]}
    return {"serviceInfo": {"lastRefTime": 0} | (found or {}) | names}  # Nacos 1 has no time for an unknown service


async def _list_services(admin: AdminApi, fields: Fields) -> Fields:
    query = _service_names(fields) | {name: str(fields[name]) for name in ("pageNo", "pageSize")}
    found = await admin.request("GET", "/nacos/v1/ns/service/list", query) or {}
    return {"count": found.get("count"), "serviceNames": found.get("doms")}


async def change_instance(admin: AdminApi, fields: Fields) -> Fields:
    """Register or remove a persistent instance."""
    instance = {name: _to_text(value) for name, value in fields["instance"].items() if value is not None}
    method = "POST" if fields["type"] == "registerInstance" else "DELETE"
    await admin.request(method, _INSTANCE, _service_names(fields) | instance)
    return {}


async def _get_standing(admin: AdminApi, fields: Fields) -> Fields:
    if (await admin.identify()).startswith("Nacos"):
        raise ServerRefused("Nacos has no such request", NO_HANDLER)
    return {}


def _to_text(value: object) -> str:
    return value if isinstance(value, str) else msgspec.json.encode(value).decode()


_HTTP_FORMS: Final[dict[str, _Send]] = {
    "ConfigQueryRequest": _get_config,
    "ConfigPublishRequest": _publish_config,
    "ConfigRemoveRequest": _remove_config,
    "ServiceQueryRequest": _list_instances,
    "ServiceListRequest": _list_services,
    "PersistentInstanceRequest": change_instance,
    "MemberStandingRequest": _get_standing,
}
