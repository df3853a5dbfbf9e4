"""A server that the benchmark has not started: who uses it, and the namespace that the benchmark borrows."""

import os
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager

import anyio
from anyio.streams.tls import TLSAttribute

from nacos_core.cli.bench.loads import Target
from nacos_core.cli.shared.printer import Printer
from nacos_core.cli.shared.questions import settle_objections
from nacos_core.cli.shared.remote import ServerOptions
from nacos_core.client.administration.notes import count_of
from nacos_core.client.any_server import visits
from nacos_core.client.any_server.model import Namespace
from nacos_core.client.any_server.server import AnyServer, open_server
from nacos_core.client.errors import AccessDenied, ServerRefused, Unreachable
from nacos_core.client.http.api import AdminApi
from nacos_core.client.http.location import locate
from nacos_core.client.remedies import explain
from nacos_core.common.objections import Objection
from nacos_core.errors import NacosCoreError, SettingsError


@contextmanager
def borrow_namespace(out: Printer, options: ServerOptions, *, is_forced: bool) -> Iterator[Target]:
    """Create a namespace for the loads, and remove it with its data however the block ends."""
    if options.cert_file:
        raise SettingsError("the load generator cannot present a certificate: use a server that asks for none")
    if not is_forced:
        settle_objections(out, _run(options, _object_to_clients))
    id = f"bench-{os.urandom(4).hex()}"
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
            out.hint(f"removing the namespace {id}")
            try:
                _run(options, lambda server: visits.remove_with_data(server, id))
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
        if not (clients_count := await visits.count_clients(server)):
            return []
        text = f"{server.admin.servers[0]} has {count_of(clients_count, 'client')}"
    except AccessDenied as error:  # nobody else may create a namespace
        raise AccessDenied(f"the benchmark needs an administrator: {error}", error.code) from None
    except ServerRefused, KeyError, TypeError:
        text = f"{server.admin.servers[0]} does not tell whether it has clients"
    return [
        Objection(
            "has-clients",
            f"{text}, and the benchmark takes its capacity and fills its history",
            "measure a spare server",
        )
    ]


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
