"""A server that the benchmark has not started: who uses it, and the namespace that the benchmark borrows."""

import secrets
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Final

import anyio
import msgspec
from anyio.streams.tls import TLSAttribute

from nacos_core.cli.bench.loads import Target
from nacos_core.cli.shared.printer import Printer
from nacos_core.cli.shared.questions import settle_objections
from nacos_core.cli.shared.remote import ServerOptions
from nacos_core.client.administration.notes import count_of
from nacos_core.client.any_server import configs, services
from nacos_core.client.any_server.model import Namespace
from nacos_core.client.any_server.server import AnyServer, open_server, run_all
from nacos_core.client.errors import NotFound, ServerRefused, Unreachable
from nacos_core.client.http.api import AdminApi
from nacos_core.client.http.location import locate
from nacos_core.client.remedies import explain
from nacos_core.common.objections import Objection
from nacos_core.errors import NacosCoreError, SettingsError
from nacos_core.results.naming import Attention

_REMOVAL_ROUNDS_COUNT: Final = 20
_REMOVAL_PAUSE_SECONDS: Final = 0.25
_ATTENTION: Final = "/nacos/v3/admin/ns/attention"
_METRICS: Final = {3: "/nacos/v3/admin/ns/ops/metrics", 1: "/nacos/v1/ns/operator/metrics"}
_CONNECTIONS: Final = {3: "/nacos/v3/admin/core/loader/current", 1: "/nacos/v2/core/loader/current"}


@contextmanager
def borrow_namespace(out: Printer, options: ServerOptions, *, is_forced: bool) -> Iterator[Target]:
    """Create a namespace for the loads, and remove it with its data however the block ends."""
    if options.cert_file:
        raise SettingsError("the load generator cannot present a certificate: use a server that asks for none")
    if not is_forced:
        settle_objections(out, _run(options, _object_to_clients))
    id = f"bench-{secrets.token_hex(4)}"
    target = _run(options, _find_target)._replace(namespace=id)
    description = "Of a running benchmark. Remove it if none runs."
    is_created = True  # also if Ctrl-C hides the answer
    try:
        try:
            _run(options, lambda server: server.create_namespace(Namespace(id, id, description)))
        except ServerRefused:
            is_created = False
            raise
        yield target
    finally:
        if is_created:
            try:
                _run(options, lambda server: _remove_namespace(server, id))
            except NacosCoreError, KeyboardInterrupt:
                out.note(f"the namespace {id} is left on the server: remove it with its configurations")
                raise


def _run[Result](options: ServerOptions, work: Callable[[AnyServer], Awaitable[Result]]) -> Result:
    async def run() -> Result:
        servers, tls, login = options.prepare()
        async with AdminApi(servers[:1], login, timeout_seconds=options.timeout, tls=tls) as admin:
            return await work(await open_server(admin))

    return anyio.run(run)


async def _object_to_clients(server: AnyServer) -> list[Objection]:
    try:
        if not (clients_count := await _count_clients(server)):
            return []
        text = f"{server.admin.servers[0]} has {count_of(clients_count, 'client')}"
    except ServerRefused, KeyError, TypeError:
        text = f"{server.admin.servers[0]} does not tell this user whether it has clients"
    return [Objection("has-clients", f"{text}, and the benchmark uses all of its capacity", "measure a spare server")]


async def _count_clients(server: AnyServer) -> int:
    admin = server.admin
    if server.is_own:  # of all members, and also those that only poll
        return int((await admin.request("GET", "/nacos/v3/console/ns/client/list", {}))["totalCount"])
    metrics = await admin.request("GET", _METRICS[server.version], {"onlyStatus": "false"})
    # The metrics lack the clients that use only configurations.
    return max(int(metrics["clientCount"]), len(await admin.request("GET", _CONNECTIONS[server.version], {})))


async def _find_target(server: AnyServer) -> Target:
    admin = server.admin
    address = await locate(admin.servers[0], admin.tls)
    headers = await admin.login.headers(address) if admin.login else {}
    target = Target(address.host, address.grpc_port, token=headers.get("accessToken", ""))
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


async def _remove_namespace(server: AnyServer, id: str) -> None:
    """Repeat until nothing is listed: the last writes may still arrive, and instances leave with a delay."""
    for _ in range(_REMOVAL_ROUNDS_COUNT):
        keys = [key async for page in configs.list_configs(server, id) for key in page]
        await run_all(lambda key: configs.remove_config(server, id, key), keys)
        has_services = await _remove_services(server, id)
        if not keys and not has_services:
            break
        await anyio.sleep(_REMOVAL_PAUSE_SECONDS)
    if server.is_own:
        await _dismiss_services(server, id)
    with suppress(NotFound):  # Ctrl-C came before it was created
        await server.remove_namespace(id)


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
