"""Endpoints that running MCP servers register. Over HTTP they belong to a client id, which heartbeats keep alive.

Such a client sends each request to any member. The member that got its first registration holds all its endpoints, and
the others pass their requests on. If that member is lost, a heartbeat fails, and the client registers everything again.
"""

import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Final, Literal, NamedTuple

import msgspec
import trio

from nacos_core.common.names import Key
from nacos_core.consensus.membership.topics import JsonQuestion, Table, Topic
from nacos_core.domain.ai.rules import Reason, Refused
from nacos_core.domain.naming.model import Instance, write_instances
from nacos_core.errors import NacosCoreError, Overloaded
from nacos_core.features.ai import lifecycle, servers
from nacos_core.features.ai.api.access import Target
from nacos_core.features.ai.api.parameters import VERSION, named
from nacos_core.features.ai.servers import MCP
from nacos_core.server.authorization import check_not_read_only
from nacos_core.server.call import Call
from nacos_core.server.context import Context
from nacos_core.server.endpoint import DELETE, POST, PUT, endpoint
from nacos_core.server.numbers import integer
from nacos_core.server.parameters import ALWAYS, Input, Parameters, composed, text
from nacos_core.server.response_styles import RequestError

MCP_HEARTBEAT_SECONDS: Final = 5
MCP_UNHEALTHY_SECONDS: Final = 15
MCP_EXPIRY_SECONDS: Final = 30
"""After this time without a heartbeat, the endpoints of an HTTP client are removed."""
MCP_CLIENTS_COUNT_MAX: Final = 10_000
"""HTTP clients with endpoints on one member."""
MCP_ENDPOINTS_COUNT_MAX: Final = 100
"""Endpoints of one HTTP client."""

_PATH: Final = "/nacos/v3/client/ai/mcp/endpoints"
_LIVENESS: Final = {
    "heartbeatIntervalMillis": MCP_HEARTBEAT_SECONDS * 1000,
    "unhealthyTimeoutMillis": MCP_UNHEALTHY_SECONDS * 1000,
    "expireTimeoutMillis": MCP_EXPIRY_SECONDS * 1000,
}
_is_client_id = re.compile(r"[A-Za-z0-9._:-]{1,256}").fullmatch


class Address(msgspec.Struct, frozen=True):
    """An endpoint, with the version that it offers if the client names one."""

    ip: str
    port: int
    version: str = ""


def select_service(target: Target, version: str) -> Key:
    """Return the service at which the user may register an endpoint of a version."""
    server = target.get()
    lifecycle.check_write(MCP, server, target.actor)
    return target.namespace, *servers.find_service(target.context.state, server, version)


def find_registered(target: Target, version: str) -> Iterator[Key]:
    """Yield the services that may have an endpoint. Clients deregister without its version."""
    server = target.get()
    versions = [version] if version else ["", *(each.name for each in server.versions)]
    for name in versions:
        with suppress(Refused):  # this version has no endpoints
            yield target.namespace, *servers.find_service(target.context.state, server, name)


def register(context: Context, publisher: int, key: Key, *addresses: Address, is_healthy: bool = True) -> None:
    """Replace the instances of a publisher in a service."""
    instances = [
        Instance(ip=each.ip, port=each.port, healthy=is_healthy, metadata=_describe(each)) for each in addresses
    ]
    try:
        context.hub.naming.register(publisher, *key, write_instances(instances), context.wall_clock())
    except NacosCoreError:
        raise
    except ValueError as error:  # the registry refuses the address, or the service has instances of the other kind
        raise Refused(Reason.INVALID, str(error)) from None


def _describe(address: Address) -> dict[str, str]:
    return {"_mcp_server_version": address.version} if address.version else {}


class _Order(msgspec.Struct):
    """A request of an HTTP client, for the member that holds its endpoints."""

    action: Literal["register", "deregister", "beat"]
    client: tuple[str, str]
    """User and client id. Another user cannot reach the endpoints by guessing the id."""
    services: list[Key] = []
    address: Address = Address("", 0)


class _Outcome(NamedTuple):
    error: str
    """Empty: the order was carried out."""


TOPIC: Final = Topic(JsonQuestion("mcp-endpoints", _Order), Table(_Outcome), is_own_early=True)
"""Only the holder of the client answers with a row."""


class _Client(msgspec.Struct):
    publisher: int
    heard: float
    is_healthy: bool = True
    addresses: dict[Key, list[Address]] = {}


class _Clients:
    """The HTTP clients whose endpoints this member holds."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._clients: dict[tuple[str, str], _Client] = {}
        self._spare_publishers: list[int] = []
        self._is_watching = False
        context.cluster_query.answer(TOPIC, self._answer)

    def admit(self, order: _Order) -> None:
        """Become the holder of a client, and register its first endpoint."""
        if order.client not in self._clients:
            self._is_watching = self._is_watching or self._context.background.start(self._watch)
            if len(self._clients) >= MCP_CLIENTS_COUNT_MAX or not self._is_watching:
                raise Overloaded("this member cannot hold the endpoints of more HTTP clients, try another one")
            spare = self._spare_publishers
            publisher = spare.pop() if spare else self._context.hub.naming.open_publisher()
            self._clients[order.client] = _Client(publisher, trio.current_time())
        self._obey(order, self._clients[order.client])

    def _answer(self, order: _Order) -> list[_Outcome]:
        if (client := self._clients.get(order.client)) is None:
            return []
        try:
            self._obey(order, client)
        except NacosCoreError as error:
            return [_Outcome(str(error))]
        self._context.background.process_events()
        return [_Outcome("")]

    def _obey(self, order: _Order, client: _Client) -> None:
        client.heard = trio.current_time()
        self._set_health(client, True)
        for key in order.services:
            known, address = client.addresses.get(key, []), order.address
            rest = [each for each in known if (each.ip, each.port) != (address.ip, address.port)]
            if order.action == "deregister":
                self._store(client, key, rest)
            elif rest == known and sum(map(len, client.addresses.values())) >= MCP_ENDPOINTS_COUNT_MAX:
                raise Refused(Reason.INVALID, f"a client may register {MCP_ENDPOINTS_COUNT_MAX} endpoints")
            else:
                self._store(client, key, [*rest, address])

    def _store(self, client: _Client, key: Key, addresses: list[Address]) -> None:
        if addresses:
            register(self._context, client.publisher, key, *addresses, is_healthy=client.is_healthy)
            client.addresses[key] = addresses
        elif client.addresses.pop(key, None):
            self._context.hub.naming.deregister(client.publisher, *key, self._context.wall_clock())

    def _set_health(self, client: _Client, is_healthy: bool) -> None:
        if client.is_healthy != is_healthy:
            client.is_healthy = is_healthy
            for key, addresses in client.addresses.items():
                with suppress(NacosCoreError):  # the service has become a persistent one
                    self._store(client, key, addresses)

    def _check(self, name: tuple[str, str]) -> None:
        client = self._clients[name]
        silent_seconds = trio.current_time() - client.heard
        if silent_seconds >= MCP_EXPIRY_SECONDS:
            for key in list(client.addresses):
                self._store(client, key, [])
            self._spare_publishers.append(self._clients.pop(name).publisher)
        elif silent_seconds >= MCP_UNHEALTHY_SECONDS:
            self._set_health(client, False)

    async def _watch(self) -> None:
        while self._clients:
            await trio.sleep(MCP_HEARTBEAT_SECONDS)
            await self._context.background.for_each(list(self._clients), self._check)
            self._context.background.process_events()
        self._is_watching = False


async def _send(call: Call, order: _Order) -> bool:
    """Pass an order to the holder of its client. Return False if no member holds it."""
    rows = (await call.context.cluster_query.ask_all(TOPIC, order)).joined()
    for (error,) in rows:
        if error:
            raise Refused(Reason.INVALID, error)
    return bool(rows)


def _read_client(call: Call, client_id: str | None) -> tuple[str, str]:
    if not _is_client_id(client_id or ""):
        raise Refused(Reason.MISSING, "the header X-Nacos-Client-Id needs 1 to 256 letters, digits or . _ : -")
    return call.request.user or "", client_id or ""


_CLIENT_ID: Final = Input("", "Identifies the process of the client.", header="X-Nacos-Client-Id")


class OneEndpoint(Parameters):
    target: Target = named(MCP, "mcpName")
    client: tuple[str, str] = composed(_read_client, _CLIENT_ID)
    ip: str = text("address", "Host of the endpoint.", strip=True, required=ALWAYS)
    port: int = integer("port", "Its port.", maximum=65535, required=ALWAYS)
    version: str = VERSION


@endpoint(POST(_PATH), access="permission", response=dict[str, int], statuses=(404, 500))
async def register_endpoint(call: Call, asked: OneEndpoint) -> dict[str, int]:
    """Register an endpoint of an MCP server for as long as its client sends heartbeats."""
    service = select_service(asked.target, asked.version)
    order = _Order("register", asked.client, [service], Address(asked.ip, asked.port, asked.version))
    if not await _send(call, order):
        if _Clients not in call.context.objects:
            call.context.objects[_Clients] = _Clients(call.context)
        call.context.own(_Clients).admit(order)
    return _LIVENESS


@endpoint(DELETE(_PATH), access="permission", statuses=(404, 500))
async def deregister_endpoint(call: Call, asked: OneEndpoint) -> None:
    """Deregister an endpoint that this client has registered."""
    services = list(find_registered(asked.target, asked.version))
    await _send(call, _Order("deregister", asked.client, services, Address(asked.ip, asked.port)))


def _read_writer(call: Call, client_id: str | None) -> tuple[str, str]:
    check_not_read_only(call.context, call.request)
    return _read_client(call, client_id)


class Heartbeat(Parameters):
    client: tuple[str, str] = composed(_read_writer, _CLIENT_ID)


@endpoint(PUT(f"{_PATH}/heartbeat"), access="identity", response=dict[str, int], statuses=(404,))
async def send_heartbeat(call: Call, asked: Heartbeat) -> dict[str, int]:
    """Keep all endpoints that this user has registered with this client id."""
    if not await _send(call, _Order("beat", asked.client)):
        raise RequestError(
            404, (50404, "HTTP client not found"), "this client is unknown: register its endpoints again"
        )
    return _LIVENESS
