"""The pump of a node with one thread runs Python only for requests that need it."""

from collections.abc import Callable

import httpx
import pytest

import nacos_core
from nacos_core.server.connections.pump import run_pump
from support.patience import PATIENCE_S

INSTANCE = {"serviceName": "orders", "ip": "10.0.0.1", "port": "80"}


@pytest.mark.sweep(1)
@pytest.mark.parametrize(
    ("method", "path", "is_change"),
    [("GET", "instance/list", False), ("PUT", "instance/beat", False), ("DELETE", "instance", True)],
)
async def test_events_are_processed_only_after_changes(
    monkeypatch: pytest.MonkeyPatch, method: str, path: str, is_change: bool
) -> None:
    calls = []

    async def run_counting_pump(*, process_events: Callable[[], None], **others: object) -> None:
        await run_pump(process_events=lambda: calls.append(process_events()), **others)

    monkeypatch.setattr("nacos_core.node.node.run_pump", run_counting_pump)
    client = httpx.AsyncClient(params=INSTANCE, timeout=PATIENCE_S, trust_env=False)
    async with nacos_core.open_node() as node, client:
        client.base_url = f"http://{node.address}/nacos/v1/ns"
        (await client.post("instance")).raise_for_status()
        (await client.get("instance/list")).raise_for_status()  # caches the list
        calls.clear()
        (await client.request(method, path)).raise_for_status()
        assert bool(calls) == is_change
