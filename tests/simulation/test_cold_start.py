"""Starts at which no member can supply the instances. Complete nodes in simulated time."""

import pytest
import trio

from simulation.nodes.http import send_request
from support.distro_nodes import NAMES, Nodes, play


async def register(nodes: Nodes, name: str, ip: str) -> None:
    await nodes[name].naming.register("orders", ip, 80)
    await trio.sleep(0.5)


@pytest.mark.thorough
def test_member_with_silent_peers_refuses_lists_until_it_has_loaded() -> None:
    async def story(nodes: Nodes) -> None:
        nodes.kill("n1")
        await register(nodes, "n2", "10.0.0.2")
        nodes.isolate("n1")
        nodes.machines["n1"].start()
        await trio.sleep(15)
        process = nodes.machines["n1"].process
        assert process is not None
        response = await send_request(process, "GET", "/nacos/v1/ns/instance/list", {"serviceName": "orders"})
        assert response is not None
        assert response.status == 503
        assert "300 s after its start (--distro-load-timeout-ms)" in nodes["n1"].standing.why_not_ready()
        await nodes["n2"].config.publish("app", "missed")
        nodes.heal()
        while not nodes["n1"].is_serving:  # noqa: ASYNC110
            await trio.sleep(0.001)
        assert nodes.listed("n1") == ["10.0.0.2"]
        assert nodes["n1"].config.get("app") is not None

    play(story)


@pytest.mark.thorough
def test_restart_of_all_members_keeps_the_newest_lists_for_the_grace_period() -> None:
    async def story(nodes: Nodes) -> None:
        await register(nodes, "n3", "10.0.0.1")
        nodes.kill("n1")
        await register(nodes, "n2", "10.0.0.2")
        await nodes["n3"].naming.deregister("orders", "10.0.0.1", 80)
        await register(nodes, "n3", "10.0.0.3")
        for name in ("n2", "n3"):
            nodes.kill(name)
        await nodes.start(*NAMES)
        for pause_seconds in (0, 10):
            await trio.sleep(pause_seconds)
            assert [nodes.listed(name) for name in NAMES] == [["10.0.0.2", "10.0.0.3"]] * 3
        await trio.sleep(10)
        assert [nodes.listed(name) for name in NAMES] == [[]] * 3, "their clients have not returned"

    play(story)


@pytest.mark.thorough
def test_survivor_does_not_wait_for_members_that_have_returned_empty() -> None:
    async def story(nodes: Nodes) -> None:
        await register(nodes, "n3", "10.0.0.3")
        await nodes["n3"].config.publish("app", "kept")
        await trio.sleep(1)
        for name in NAMES:
            nodes.kill(name)
        for name in ("n1", "n2"):
            nodes.replace(name)
        with trio.fail_after(20):
            await nodes.start("n3")
        assert nodes.listed("n3") == ["10.0.0.3"]
        assert nodes["n3"].config.get("app") is not None

    play(story)
