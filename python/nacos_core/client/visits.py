"""What a benchmark asks of a server that others may use: whether they do, and that its own data goes again."""

from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from typing import Final, NamedTuple

import anyio
import msgspec
from anyio.streams.tls import TLSAttribute

from nacos_core.client.administration.notes import count_of
from nacos_core.client.any_server import configs, services
from nacos_core.client.any_server.model import Namespace
from nacos_core.client.any_server.server import AnyServer, open_server, run_all
from nacos_core.client.errors import AccessDenied, NotFound, ServerRefused, Unreachable
from nacos_core.client.http.api import AdminApi
from nacos_core.client.http.location import locate
from nacos_core.client.login import Login
from nacos_core.client.remedies import explain
from nacos_core.client.servers import ServerAddress
from nacos_core.client.tls import Tls
from nacos_core.common.objections import Objection
from nacos_core.results.naming import Attention

_REMOVAL_ROUNDS_COUNT: Final = 20
_REMOVAL_PAUSE_SECONDS: Final = 0.25
_EMPTY_SERVICE_SECONDS: Final = 90.0
"""r-nacos keeps a namespace until its empty services have expired."""
_ATTENTION: Final = "/nacos/v3/admin/ns/attention"
_METRICS: Final = {3: "/nacos/v3/admin/ns/ops/metrics", 1: "/nacos/v1/ns/operator/metrics"}
_CONNECTIONS: Final = {3: "/nacos/v3/admin/core/loader/current", 1: "/nacos/v2/core/loader/current"}


class Endpoint(NamedTuple):
    """The gRPC port of a server, with the token of the login, and with TLS its verified certificate."""

    host: str
    port: int
    token: str
    certificate: bytes = b""


class Visit(NamedTuple):
    """The first server of an address. Each call blocks, and has a connection of its own, so it works after Ctrl-C."""

    prepare: Callable[[], tuple[Sequence[ServerAddress], Tls | None, Login | None]]
    timeout_seconds: float

    def object_to_clients(self) -> list[Objection]:
        """Object unless the server is known to have no clients."""
        return self._run(_object_to_clients)

    def find_endpoint(self) -> Endpoint:
        """Log in, and try the gRPC port."""
        return self._run(_find_endpoint)

    def create_namespace(self, id: str, description: str) -> None:
        """Create a namespace."""
        self._run(lambda server: server.create_namespace(Namespace(id, id, description)))

    def remove_with_data(self, id: str) -> None:
        """Remove a namespace with its configurations and services."""
        self._run(lambda server: _remove_with_data(server, id))

    def _run[Result](self, work: Callable[[AnyServer], Awaitable[Result]]) -> Result:
        async def run() -> Result:
            servers, tls, login = self.prepare()
            async with AdminApi(servers[:1], login, timeout_seconds=self.timeout_seconds, tls=tls) as admin:
                return await work(await open_server(admin))

        return anyio.run(run)


async def _object_to_clients(server: AnyServer) -> list[Objection]:
    try:
        if not (clients_count := await _count_clients(server)):
            return []
        text = f"{server.admin.servers[0]} has {count_of(clients_count, 'client')}"
    except AccessDenied as error:  # nobody else may create a namespace
        raise AccessDenied(f"the benchmark needs an administrator: {error}", error.code) from None
    except ServerRefused, KeyError, TypeError:
        text = f"{server.admin.servers[0]} does not tell whether it has clients"
    return [
        Objection(
            "cuts-off",
            f"{text}, and the benchmark takes its capacity and fills its history",
            "measure a spare server",
        )
    ]


async def _find_endpoint(server: AnyServer) -> Endpoint:
    admin = server.admin
    address = await locate(admin.servers[0], admin.tls)
    headers = await admin.login.headers(address) if admin.login else {}
    target = Endpoint(address.host, address.grpc_port, token=headers.get("accessToken", ""))
    try:
        with anyio.fail_after(admin.timeout_seconds):
            if admin.tls is None:
                await (await anyio.connect_tcp(target.host, target.port)).aclose()
                return target
            tls = {"ssl_context": admin.tls.grpc, "tls_standard_compatible": False}
            async with await anyio.connect_tcp(target.host, target.port, **tls) as stream:  # type: ignore[call-overload]
                return target._replace(certificate=stream.extra(TLSAttribute.peer_certificate_binary))
    except OSError as error:
        raise Unreachable(f"the benchmark needs the gRPC port {target.port}: {explain(error, admin.tls)}") from None


async def _count_clients(server: AnyServer) -> int:
    """Raise ``ServerRefused``, ``KeyError`` or ``TypeError`` if the server does not tell."""
    admin = server.admin
    if server.is_own:  # of all members, and also those that only poll
        return int((await admin.request("GET", "/nacos/v3/console/ns/client/list", {}))["totalCount"])
    metrics = await admin.request("GET", _METRICS[server.version], {"onlyStatus": "false"})
    # The metrics lack the clients that use only configurations.
    return max(int(metrics["clientCount"]), len(await admin.request("GET", _CONNECTIONS[server.version], {})))


async def _remove_with_data(server: AnyServer, id: str) -> None:
    """Remove a namespace once it lists nothing. The last writes may still arrive, and instances leave with a delay."""
    for _ in range(_REMOVAL_ROUNDS_COUNT):
        keys = [key async for page in configs.list_configs(server, id) for key in page]
        await run_all(lambda key: configs.remove_config(server, id, key), keys)
        has_services = await _remove_services(server, id)
        if not keys and not has_services:
            break
        await anyio.sleep(_REMOVAL_PAUSE_SECONDS)
    if server.is_own:
        await _dismiss_services(server, id)
    deadline = anyio.current_time() + _EMPTY_SERVICE_SECONDS
    while True:
        try:
            return await server.remove_namespace(id)
        except NotFound:  # Ctrl-C came before it was created
            return None
        except ServerRefused:
            if not server.is_rnacos or anyio.current_time() > deadline:
                raise
        await anyio.sleep(1)


async def _dismiss_services(server: AnyServer, id: str) -> None:
    """The instances have left with their connections, so ``status`` would report their services as down."""

    async def dismiss(name: str) -> None:
        with suppress(NotFound):
            await server.admin.request("DELETE", _ATTENTION, {"namespaceId": id, "serviceName": name})

    for _ in range(_REMOVAL_ROUNDS_COUNT):
        listed = msgspec.convert(await server.admin.request("GET", _ATTENTION, {}), Attention).services
        if not await run_all(dismiss, [each.service for each in listed if each.namespace == id]):
            return


async def _remove_services(server: AnyServer, id: str) -> bool:
    """Return whether some still have instances. A server that keeps an empty service drops it after a minute."""

    async def has_instances(key: tuple[str, str]) -> bool:
        try:
            await services.remove_service(server, id, key)
        except ServerRefused as error:
            return not isinstance(error, NotFound)
        return False

    keys = [key async for page in services.list_services(server, id) for key in page]
    return any(await run_all(has_instances, keys))
