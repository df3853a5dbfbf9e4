"""``nacos-core migrate --follow``: a node and a server with the routes of Nacos show each other's data."""

from __future__ import annotations

from contextlib import AsyncExitStack, asynccontextmanager
from typing import TYPE_CHECKING

import anyio
import pytest

import nacos_core
from nacos_core.client.admin import Admin
from nacos_core.client.errors import ServerRefused
from nacos_core.client.servers import parse_servers
from nacos_core.migration import follow, registry_bridge
from nacos_core.migration.follow import Event, Follower
from nacos_core.migration.server import open_server
from nacos_core.migration.state import State
from support.nacos_server import NacosServer, Refused
from support.patience import PATIENCE_S

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

SERVICE = ("public", "G", "orders")


class Bridge:
    """Two servers with a follower that compares them when a test says so."""

    def __init__(self, nacos: NacosServer, node: nacos_core.Node) -> None:
        self.nacos, self.node = nacos, node
        self.events: list[Event] = []
        self.stack = AsyncExitStack()
        self.state = self.stack.enter_context(State(None, "a", "b"))

    async def follower(self, *namespaces: str) -> Follower:
        """Return a new follower, like one that starts again with the same state."""
        servers = []
        for url in (self.nacos.url, f"http://{self.node.address}"):
            admin = Admin(parse_servers(url), "public", timeout_seconds=PATIENCE_S)
            servers.append(await open_server(await self.stack.enter_async_context(admin)))
        return Follower(servers[0], servers[1], self.state, namespaces, self.events.append)

    def here(self) -> list[str]:
        return sorted(each.ip for each in self.node.naming.list("orders", group="G").hosts)

    def there(self) -> list[str]:
        return sorted(place[0] for place in self.nacos.instances.get(SERVICE, {}))

    def text(self, data_id: str) -> tuple[str | None, str | None]:
        """Return the contents on both servers."""
        there = self.nacos.configs.get(("public", "G", data_id), {}).get("content")
        here = self.node.config.get(data_id, group="G")
        return there, None if here is None else here.text


@asynccontextmanager
async def open_bridge(version: int = 3) -> AsyncIterator[Bridge]:
    with NacosServer(version) as nacos:
        async with nacos_core.open_node() as node:
            bridge = Bridge(nacos, node)
            async with bridge.stack:
                yield bridge


@pytest.mark.parametrize("version", [2, 3])
async def test_consumers_find_providers_of_both_servers(version: int) -> None:
    async with open_bridge(version) as bridge:
        follower = await bridge.follower()
        bridge.nacos.register(SERVICE, "10.0.0.1", 80, metadata={"v": "1"})
        await bridge.node.naming.register("orders", "10.0.0.2", 80, group="G", weight=3.0)
        await follower.sync()
        both = ["10.0.0.1", "10.0.0.2"]
        assert (bridge.here(), bridge.there()) == (both, both)
        assert bridge.nacos.instances[SERVICE]["10.0.0.2", 80, "DEFAULT"]["weight"] == 3.0
        count = len(bridge.events)
        await follower.sync()
        assert len(bridge.events) == count, "copies are not copied back"
        await bridge.node.naming.deregister("orders", "10.0.0.2", 80, group="G")
        await follower.sync()
        assert (bridge.here(), bridge.there()) == (["10.0.0.1"], ["10.0.0.1"])


async def test_copies_outlive_the_bridge_and_its_successor_removes_them() -> None:
    async with open_bridge() as bridge:
        bridge.nacos.register(SERVICE, "10.0.0.1", 80)
        await bridge.node.naming.register("orders", "10.0.0.2", 80, group="G")
        follower = await bridge.follower()
        await follower.sync()
        copy = bridge.nacos.instances[SERVICE]["10.0.0.2", 80, "DEFAULT"]
        assert int(copy["metadata"]["preserved.ip.delete.timeout"]) >= 60_000
        copy["beat"] = 0.0
        await follower._bridges["public"].beat()
        assert copy["beat"] > 0
        await bridge.node.naming.deregister("orders", "10.0.0.2", 80, group="G")
        assert bridge.there() == ["10.0.0.1", "10.0.0.2"], "nobody follows"
        await (await bridge.follower()).sync()
        assert bridge.there() == ["10.0.0.1"]


async def test_restart_of_a_server_does_not_remove_copies(monkeypatch: pytest.MonkeyPatch) -> None:
    async with open_bridge() as bridge:
        for number in range(5):
            bridge.nacos.register(SERVICE, f"10.0.0.{number}", 80)
        follower = await bridge.follower()
        await follower.sync()
        instances = bridge.nacos.instances.pop(SERVICE)
        await follower.sync()
        assert len(bridge.here()) == 5
        bridge.nacos.instances[SERVICE] = instances
        await follower.sync()
        with monkeypatch.context() as failing:
            failing.setattr(bridge.nacos, "respond", lambda *_: (503, b"starting"))
            with pytest.raises(ServerRefused):
                await follower.sync()
        assert len(bridge.here()) == 5
        del bridge.nacos.instances[SERVICE]
        monkeypatch.setattr(registry_bridge, "_LOSS_SECONDS", 0.0)
        await follower.sync()
        assert bridge.here() == []


async def test_configurations_follow_in_both_directions(monkeypatch: pytest.MonkeyPatch) -> None:
    async with open_bridge() as bridge:
        nacos, node = bridge.nacos, bridge.node
        nacos.publish("public", "G", "a", "1")
        await node.config.publish("b", "1", group="G")
        follower = await bridge.follower()
        await follower.sync()
        assert (bridge.text("a"), bridge.text("b")) == (("1", "1"), ("1", "1"))
        await node.config.publish("a", "2", group="G")
        nacos.publish("public", "G", "b", "2")
        await follower.sync()
        assert (bridge.text("a"), bridge.text("b")) == (("2", "2"), ("2", "2"))

        await follower.sync()
        await node.config.publish("a", "here", group="G")
        nacos.publish("public", "G", "a", "there")
        del nacos.configs["public", "G", "b"]
        await follower.sync()
        assert bridge.text("a") == ("there", "here"), "nobody knows which one is right"
        assert "refused" in {each.change for each in bridge.events if each.name == "public/G/a"}
        assert bridge.text("b") == (None, None)

        nacos.publish("public", "G", "c", "1")
        await follower.sync()
        monkeypatch.setattr(nacos, "_list", lambda *_: {"pageItems": [], "pagesAvailable": 0})
        await follower.sync()
        assert bridge.text("c") == ("1", "1"), "the list was incomplete"


async def test_many_lost_configurations_stay_on_the_other_server(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(follow, "_LOSS_COUNT_MIN", 3)
    async with open_bridge() as bridge:
        for name in "abcd":
            bridge.nacos.publish("public", "G", name, "1")
        follower = await bridge.follower()
        await follower.sync()
        bridge.nacos.configs.clear()
        await follower.sync()
        await follower.sync()
        assert [bridge.text(name) for name in "abcd"] == [(None, "1")] * 4
        assert "disappeared at once" in bridge.events[-1].reason


async def test_refusals_do_not_stop_the_bridge() -> None:
    async with open_bridge() as bridge:
        bridge.nacos.namespaces["not valid!"] = "invalid", ""
        bridge.nacos.register(SERVICE, "10.0.0.1", 80, clusterName="not valid!")
        bridge.nacos.register(SERVICE, "10.0.0.2", 80)
        bridge.nacos.publish("public", "G", "a", "1")
        follower = await bridge.follower()
        await follower.sync()
        await follower.sync()
        assert (bridge.here(), bridge.text("a")) == (["10.0.0.2"], ("1", "1"))
        assert [each.kind for each in bridge.events if each.change == "refused"] == ["namespace", "instance"]


async def test_unhealthy_persistent_instance_loses_its_copy() -> None:
    async with open_bridge() as bridge:
        follower = await bridge.follower()
        for is_healthy in (True, False, True):
            bridge.nacos.register(SERVICE, "10.0.0.1", 80, ephemeral=False, healthy=is_healthy)
            await follower.sync()
            assert bridge.here() == ["10.0.0.1"] * is_healthy


async def test_removed_namespace_is_not_created_again() -> None:
    async with open_bridge() as bridge:
        bridge.nacos.namespaces["dev"] = "dev", ""
        follower = await bridge.follower()
        await follower.sync()
        bridge.nacos.namespaces.clear()
        await follower.sync()
        assert not bridge.nacos.namespaces


async def test_unchanged_registry_of_nacos_2_takes_one_request() -> None:
    async with open_bridge(2) as bridge:
        for name in "ab":
            bridge.nacos.register(("public", "G", name), "10.0.0.1", 80, ephemeral=name == "a")
        follower = await bridge.follower()
        await follower.sync()
        bridge.nacos.requests.clear()
        await follower.sync()
        assert [path for _, path in bridge.nacos.requests if "/ns/" in path] == ["/nacos/v1/ns/catalog/services"]
        assert [each.change for each in bridge.events] == ["copied", "copied"]


async def test_cluster_that_disappears_while_listed_is_empty(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(*_: object) -> None:
        raise Refused(404, "cluster DEFAULT is not found!")

    async with open_bridge(2) as bridge:
        bridge.nacos.register(SERVICE, "10.0.0.1", 80)
        monkeypatch.setattr(bridge.nacos, "_instances_of_cluster", refuse)
        await (await bridge.follower()).sync()
        assert bridge.here() == []


async def test_slow_configurations_do_not_delay_instances(monkeypatch: pytest.MonkeyPatch) -> None:
    listing = anyio.Event()

    async def list_forever(*_: object) -> None:
        listing.set()
        await anyio.sleep_forever()

    monkeypatch.setattr("nacos_core.migration.copying.ConfigCopier.list_target", list_forever)
    async with open_bridge() as bridge, anyio.create_task_group() as tasks:
        tasks.start_soon((await bridge.follower()).run)
        with anyio.fail_after(PATIENCE_S):
            await listing.wait()
            bridge.nacos.register(SERVICE, "10.0.0.1", 80)
            while not bridge.here():  # noqa: ASYNC110 - the bridge itself polls
                await anyio.sleep(0.01)
        tasks.cancel_scope.cancel()


async def test_follower_copies_a_namespace_that_no_server_lists() -> None:
    async with open_bridge() as bridge:
        bridge.nacos.register(("dev", "G", "orders"), "10.0.0.1", 80)
        bridge.nacos.publish("dev", "G", "a", "text")
        await (await bridge.follower("dev")).sync()
        assert [each.name for each in bridge.events] == ["dev/G/orders 10.0.0.1:80", "dev/G/a"]


async def test_empty_server_at_an_old_address_removes_nothing() -> None:
    async with open_bridge() as bridge:
        bridge.nacos.publish("public", "G", "a", "text")
        await (await bridge.follower()).sync()
        bridge.nacos.configs.clear()
        await (await bridge.follower()).sync()
        assert (bridge.text("a"), bridge.events[-1].change) == ((None, "text"), "refused")
