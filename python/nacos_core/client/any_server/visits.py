"""What a benchmark asks of a server that others may use: whether they do, and that its own data goes again."""

from contextlib import suppress
from typing import Final

import anyio
import msgspec

from nacos_core.client.any_server import configs, services
from nacos_core.client.any_server.server import AnyServer, run_all
from nacos_core.client.errors import NotFound, ServerRefused
from nacos_core.results.naming import Attention

_REMOVAL_ROUNDS_COUNT: Final = 20
_REMOVAL_PAUSE_SECONDS: Final = 0.25
_ATTENTION: Final = "/nacos/v3/admin/ns/attention"
_METRICS: Final = {3: "/nacos/v3/admin/ns/ops/metrics", 1: "/nacos/v1/ns/operator/metrics"}
_CONNECTIONS: Final = {3: "/nacos/v3/admin/core/loader/current", 1: "/nacos/v2/core/loader/current"}


async def count_clients(server: AnyServer) -> int:
    """Raise ``ServerRefused``, ``KeyError`` or ``TypeError`` if the server does not tell."""
    admin = server.admin
    if server.is_own:  # of all members, and also those that only poll
        return int((await admin.request("GET", "/nacos/v3/console/ns/client/list", {}))["totalCount"])
    metrics = await admin.request("GET", _METRICS[server.version], {"onlyStatus": "false"})
    # The metrics lack the clients that use only configurations.
    return max(int(metrics["clientCount"]), len(await admin.request("GET", _CONNECTIONS[server.version], {})))


async def remove_with_data(server: AnyServer, id: str) -> None:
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
