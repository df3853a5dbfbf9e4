"""After a restart of a node, the console shows that instances are only kept until their clients return."""

import json
from pathlib import Path
from typing import TYPE_CHECKING, Any

import trio
import trio.testing

from consensus.distro.test_saved_instances import (
    ADOPTED_SECONDS,
    Client,
    connect,
    open_node,
    run_in_virtual_time,
    wall_clock,
)

if TYPE_CHECKING:
    import nacos_core


async def explain(node: nacos_core.Node, ip: str) -> Any:
    client = Client(node)
    query = f"serviceName=orders&ip={ip}&port=80"
    request = f"GET /nacos/v3/console/ns/instance/registrations?{query} HTTP/1.1\r\nHost: a\r\n\r\n"
    node._dispatch(node._hub.connections.feed(client.connection, request.encode(), wall_clock()))
    await trio.testing.wait_all_tasks_blocked()  # the first request loads the endpoint
    node._process_events()
    (found,) = json.loads(node._hub.connections.take_output(client.connection).partition(b"\r\n\r\n")[2])["data"]
    return found


def test_instance_is_kept_after_a_restart_until_its_client_returns(tmp_path: Path) -> None:
    async def main() -> None:
        async with open_node(tmp_path) as node:
            Client(node).register("10.0.0.1")
            connect(node, "10.0.1.1")
            assert (await explain(node, "10.0.1.1"))["kind"] == "process"
        async with open_node(tmp_path) as node:
            found = await explain(node, "10.0.1.1")
            assert (found["state"], found["departure"]) == ("departed", "superseded")
            assert 0 < found["removedInMs"] <= 30_000
            await trio.sleep(ADOPTED_SECONDS)
            found = await explain(node, "10.0.0.1")
            assert found["state"] == "adopted"
            assert 0 < found["removedInMs"] <= 30_000
            Client(node).beat("10.0.0.1")
            assert (await explain(node, "10.0.0.1"))["state"] == "present"

    run_in_virtual_time(main)
