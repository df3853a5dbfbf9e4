"""A cluster in one process: replication, failures and recovery."""

import contextlib
import logging
from functools import partial
from pathlib import Path
from typing import Any

import pytest
import trio

import nacos_core
from nacos_core.common.strictness import Strictness
from nacos_core.consensus.raft.messages import Heartbeat
from nacos_core.consensus.raft.visibility import Visibility
from nacos_core.errors import ConfigRefused, OverQuota
from nacos_core.features.cluster.replicas.tasks import versions
from nacos_core.features.config.commands import PublishConfig
from nacos_core.node.embedded_cluster import EmbeddedCluster
from nacos_core.settings import Settings
from support.patience import PATIENCE_S
from support.ports import free_ports
from support.wire.client import HttpAnswer, call_http


async def content_at(node: nacos_core.Node, data_id: str, wanted: bytes | None) -> None:
    with trio.fail_after(PATIENCE_S):
        while True:
            view = node.config.get(data_id)
            if (view.content if view is not None else None) == wanted:
                return
            await trio.sleep(0.01)


async def test_changes_at_one_node_reach_all_nodes() -> None:
    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_cluster(3) as cluster:
            for number, node in enumerate(cluster.nodes):
                await node.config.publish(f"a-{number}", f"of {number}")
            for node in cluster.nodes:
                for number in range(3):
                    await content_at(node, f"a-{number}", f"of {number}".encode())
            await cluster.nodes[0].config.remove("a-1")
            for node in cluster.nodes:
                await content_at(node, "a-1", None)


@pytest.mark.thorough
@pytest.mark.parametrize("event", ["acknowledged", "notified"])
async def test_change_is_at_all_members_when_a_client_learns_of_it(event: str) -> None:
    """Members that are late, or follow a new leader, are not awaited. So require an unbroken series of changes.

    Without the wait, each series ends at the leader: it applies a change before the followers know of the commit.
    Each change has its own name, because a listener that hears of an earlier change reads the newest content.
    """

    async def change(node: nacos_core.Node, name: str) -> bool:
        async with node.config.listen(name) as changes, trio.open_nursery() as nursery:
            assert await anext(changes) is None
            if event == "acknowledged":
                await node.config.publish(name, "x")
            else:
                nursery.start_soon(node.config.publish, name, "x")
                await anext(changes)
            return all(each.config.get(name) for each in cluster.nodes)

    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_cluster(3) as cluster:
            series_count = 0
            for number in range(300):
                series_count = series_count + 1 if await change(cluster.nodes[number % 3], str(number)) else 0
                if series_count == 30:
                    break
    assert series_count == 30


@pytest.mark.thorough
async def test_leader_announces_a_change_at_once_only_to_members_with_listeners(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    announced: list[tuple[str, int]] = []
    take_messages = Visibility.take_messages

    def record(self: Visibility, term: int) -> list:
        messages = take_messages(self, term)
        announced.extend((to, each.visible_index) for to, each in messages if isinstance(each, Heartbeat))
        return messages

    monkeypatch.setattr(Visibility, "take_messages", record)
    # A follower that records the versions after the start waits for that write, as if it had a listener.
    monkeypatch.setattr(versions, "FOLLOWER_DELAY_SECONDS", float("inf"))
    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_cluster(3, election_timeout_ms=3000) as cluster:
            leader = await cluster.leader()
            listening, silent = (node for node in cluster.nodes if node is not leader)
            async with listening.config.listen("a") as changes:
                await anext(changes)
                for content in "xy":
                    await leader.config.publish("a", content)
                    await anext(changes)
            index = listening.raft.last_applied
            assert (listening.identity.node_id, index) in announced
            assert (silent.identity.node_id, index) not in announced


@pytest.mark.thorough
async def test_log_names_the_address_of_the_leader(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level("INFO")
    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_cluster(3) as cluster:
            await cluster.kill(cluster.nodes.index(await cluster.leader()))
            leader = await cluster.leader()
            while f"address={leader.address} term=" not in caplog.text:  # noqa: ASYNC110 - logs have no events
                await trio.sleep(0.01)


@pytest.mark.thorough
async def test_linearizable_read_sees_acknowledged_writes() -> None:
    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_cluster(3) as cluster:
            for turn in range(20):
                writer, reader = cluster.nodes[turn % 3], cluster.nodes[(turn + 1) % 3]
                await writer.config.publish("a", str(turn))
                view = await reader.config.get_linearizable("a")
                assert view is not None
                assert view.content == str(turn).encode()


@pytest.mark.thorough
async def test_compare_and_set_succeeds_at_only_one_node() -> None:
    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_cluster(3) as cluster:
            first = await cluster.nodes[0].config.publish("a", "1")
            won: list[int] = []

            async def set_it(number: int) -> None:
                try:
                    await cluster.nodes[number].config.publish("a", f"by {number}", cas_md5=first)
                except nacos_core.CasMismatch:
                    return
                won.append(number)

            async with trio.open_nursery() as nursery:
                for number in range(3):
                    nursery.start_soon(set_it, number)
            assert len(won) == 1
            for node in cluster.nodes:
                await content_at(node, "a", f"by {won[0]}".encode())


@pytest.mark.thorough
async def test_cluster_survives_the_loss_of_its_leader() -> None:
    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_cluster(3) as cluster:
            await cluster.nodes[0].config.publish("before", "1")
            old = cluster.number_of(await cluster.leader())
            await cluster.kill(old)
            await cluster.nodes[0].config.publish("meanwhile", "2")
            node = await cluster.restart(old)
            await content_at(node, "before", b"1")
            await content_at(node, "meanwhile", b"2")
            await node.config.publish("after", "3")
            for other in cluster.nodes:
                await content_at(other, "after", b"3")


@pytest.mark.thorough
async def test_minority_refuses_writes_and_still_serves_reads() -> None:
    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_cluster(3) as cluster:
            await cluster.nodes[0].config.publish("a", "1")
            left = cluster.nodes[2]
            await content_at(left, "a", b"1")
            await cluster.kill(0)
            await cluster.kill(1)
            with pytest.raises((nacos_core.NotReady, nacos_core.OutcomeUnknown)):
                await left.config.publish("a", "2")
            with pytest.raises(nacos_core.NotReady):
                await left.config.get_linearizable("a")
            await content_at(left, "a", b"1")
            assert left.is_serving, "readiness never waits for a leader"


@pytest.mark.thorough
async def test_data_survives_a_restart_of_all_nodes() -> None:
    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_cluster(3) as cluster:
            await cluster.nodes[1].config.publish("a", "1")
            for number in range(3):
                await cluster.kill(number)
            for number in range(3):
                await cluster.start(number)
            for node in cluster.nodes:
                await content_at(node, "a", b"1")
            await cluster.nodes[2].config.publish("a", "2")


@pytest.mark.thorough
async def test_listener_on_a_follower_receives_changes() -> None:
    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_cluster(3) as cluster:
            leader = await cluster.leader()
            follower = next(node for node in cluster.nodes if node is not leader)
            async with follower.config.listen("a") as states:
                assert await anext(states) is None
                await leader.config.publish("a", "1")
                state = await anext(states)
                assert state is not None
                assert state.content == b"1"


@pytest.mark.thorough
async def test_persistent_instances_are_on_all_nodes() -> None:
    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_cluster(3) as cluster:
            await cluster.nodes[1].naming.register("orders", "10.0.0.1", 80, ephemeral=False)
            with trio.fail_after(PATIENCE_S):
                while any(len(node.naming.list("orders").hosts) != 1 for node in cluster.nodes):  # noqa: ASYNC110
                    await trio.sleep(0.01)


async def call(node: nacos_core.Node, method: str, path: str, form: dict[str, str]) -> HttpAnswer:
    assert node.http_port is not None
    return await trio.to_thread.run_sync(partial(call_http, node.http_port, method, path, form=form))


async def ask(node: nacos_core.Node, path: str, **query: str) -> Any:
    assert node.http_port is not None
    get = partial(call_http, node.http_port, "GET", f"/nacos/v3/admin{path}", query)
    # A node that has just started still loads instances from the others.
    while (response := await trio.to_thread.run_sync(get)).status == 503:  # noqa: ASYNC110
        await trio.sleep(0.05)
    return response.json["data"]


@pytest.mark.thorough
async def test_namespaces_and_history_are_on_all_nodes(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr("nacos_core.consensus.raft.snapshots.SNAPSHOT_LOG_BYTES", 20_000)
    monkeypatch.setattr("nacos_core.consensus.raft.snapshots.TRAILING_ENTRIES_COUNT", 0)
    caplog.set_level(logging.INFO, "nacos_core.consensus.raft.driver")
    key = {"dataId": "a", "groupName": "DEFAULT_GROUP", "namespaceId": "dev"}

    async def load_lists(node: nacos_core.Node) -> Any:
        """Return the node's lists once it has caught up. They must be the same on all nodes."""
        while (view := node.config.get("last")) is None or view.content != b"done":  # noqa: ASYNC110
            await trio.sleep(0.01)
        return await ask(node, "/core/namespace/list"), await ask(node, "/cs/history/list", **key)

    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_cluster(3) as cluster:
            await cluster.leader()
            form = {"namespaceId": "dev", "namespaceName": "Development"}
            while (await call(cluster[0], "POST", "/nacos/v3/admin/core/namespace", form)).status == 503:  # noqa: ASYNC110
                await trio.sleep(0.05)
            await cluster[1].config.publish("a", "1", namespace="dev")
            away = next(number for number in range(3) if not cluster[number].raft.is_leader)
            await cluster.kill(away)
            here = cluster[(away + 1) % 3]
            for number in range(40):
                await here.config.publish("filler", str(number) * 1000)
            await here.config.publish("a", "2", namespace="dev")
            await here.config.remove("a", namespace="dev")
            await here.config.publish("last", "done")
            back = await cluster.restart(away)
            lists = [await load_lists(node) for node in cluster.nodes]
            assert "installed a snapshot of the leader" in caplog.text
            assert lists[0] == lists[1] == lists[2]
            namespaces, history = lists[0]
            assert [(each["namespace"], each["configCount"]) for each in namespaces] == [("public", 2), ("dev", 0)]
            assert [each["opType"] for each in history["pageItems"]] == ["D", "U", "I"]
            whole = await ask(back, "/cs/history", nid=history["pageItems"][1]["id"], **key)
            assert whole["content"] == "1"


@pytest.mark.thorough
async def test_metadata_changes_reach_all_nodes() -> None:
    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_cluster(3) as cluster:
            await cluster.leader()
            await cluster.nodes[0].naming.register("orders", "10.0.0.1", 80, ephemeral=False, metadata={"a": "1"})
            form = {"serviceName": "orders", "ip": "10.0.0.1", "port": "80", "weight": "3", "metadata": "b=2"}
            for number in range(3):
                node, form["weight"] = cluster.nodes[number], str(number + 2)
                while (await call(node, "PUT", "/nacos/v1/ns/instance", form=form)).status != 200:  # noqa: ASYNC110
                    await trio.sleep(0.01)
                with trio.fail_after(PATIENCE_S):
                    for other in cluster.nodes:
                        while [host.weight for host in other.naming.list("orders").hosts] != [number + 2.0]:  # noqa: ASYNC110
                            await trio.sleep(0.01)
            for node in cluster.nodes:
                (host,) = node.naming.list("orders").hosts
                assert host.metadata == {"a": "1", "b": "2"}


@pytest.mark.thorough
async def test_token_of_one_node_is_valid_on_all() -> None:
    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_cluster(3, auth=True, admin_password="over-there") as cluster:
            await cluster.leader()
            login = {"username": "nacos", "password": "over-there"}
            token = ""
            while not token:
                response = await call(cluster[0], "POST", "/nacos/v1/auth/login", form=login)
                assert response.status in (200, 429), "429 until the leader has set the password"
                token = response.json.get("accessToken", "")
                await trio.sleep(0.05)
            for node in cluster.nodes:
                config = {"dataId": "a", "group": "G", "content": "1"}
                assert (await call(node, "POST", "/nacos/v1/cs/configs", form=config)).status == 403
                config["accessToken"] = token
                while (await call(node, "POST", "/nacos/v1/cs/configs", form=config)).status != 200:  # noqa: ASYNC110
                    await trio.sleep(0.01)


async def test_new_cluster_with_authentication_requires_a_password() -> None:
    with pytest.raises(nacos_core.SettingsError, match="same `admin_password`"):
        async with nacos_core.open_cluster(3, auth=True):
            pass


@pytest.mark.thorough
async def test_new_cluster_is_ready_before_it_has_a_leader(tmp_path: Path) -> None:
    ports = free_ports(3)
    listed = ",".join(f"127.0.0.1:{port}" for port in ports)
    settings = [
        Settings(port=port, data=tmp_path / str(port), cluster=listed, election_timeout_ms=60_000) for port in ports
    ]
    with trio.fail_after(PATIENCE_S):
        async with trio.open_nursery() as nursery:
            cluster = EmbeddedCluster(settings, nursery)
            for number in range(3):
                await cluster.start(number)
            with trio.fail_after(PATIENCE_S):
                while not all(node.is_serving for node in cluster.nodes):  # noqa: ASYNC110
                    await trio.sleep(0.01)
            assert not any(node.raft.leader_id for node in cluster.nodes)
            nursery.cancel_scope.cancel()


@pytest.mark.thorough
async def test_syntax_is_checked_only_by_the_receiving_node(tmp_path: Path) -> None:
    """The settings of the leader and of the nodes that apply the entry do not matter."""
    ports = free_ports(3)
    listed = ",".join(f"127.0.0.1:{port}" for port in ports)
    settings = [
        Settings(port=port, data=tmp_path / str(port), cluster=listed, config_validation=strictness)
        for port, strictness in zip(ports, (Strictness.ERROR, Strictness.OFF, Strictness.ERROR), strict=True)
    ]
    unfit = {"content": "{", "type": "json"}
    with trio.fail_after(PATIENCE_S):
        async with trio.open_nursery() as nursery:
            cluster = EmbeddedCluster(settings, nursery)
            await cluster.start_all()
            strict, lax, other = cluster.nodes
            await lax.config.publish("a", **unfit)
            for node in cluster.nodes:
                await content_at(node, "a", b"{")
            for node in (strict, other):
                with pytest.raises(ConfigRefused, match="json"):
                    await node.config.publish("b", **unfit)
                assert lax.config.get("b") is None
            nursery.cancel_scope.cancel()


@pytest.mark.thorough
async def test_quotas_of_the_leader_apply_to_all_nodes(tmp_path: Path) -> None:
    ports = free_ports(3)
    listed = ",".join(f"127.0.0.1:{port}" for port in ports)
    settings = [
        Settings(port=port, data=tmp_path / str(port), cluster=listed, config_quota=True, config_quota_namespace=5)
        for port in ports
    ]
    with trio.fail_after(PATIENCE_S):
        async with trio.open_nursery() as nursery:
            cluster = EmbeddedCluster(settings, nursery)
            await cluster.start_all()
            await is_enforced_at(cluster)
            taken: list[str] = []

            async def publish(node: nacos_core.Node, name: str) -> None:
                with contextlib.suppress(OverQuota):
                    await node.config.publish(name, "1")
                    taken.append(name)

            async with trio.open_nursery() as publishing:
                for number in range(30):
                    publishing.start_soon(publish, cluster.nodes[number % 3], str(number))
            assert len(taken) == 5
            follower = next(node for node in cluster.nodes if not node.raft.is_leader)
            with pytest.raises(OverQuota, match="namespace 'public' has 5 configurations, and its quota is 5"):
                await follower.config.publish("one-more", "1")
            await follower.config.publish(taken[0], "2")
            for name in taken:
                for node in cluster.nodes:
                    await content_at(node, name, b"2" if name == taken[0] else b"1")
            nursery.cancel_scope.cancel()


async def is_enforced_at(cluster: EmbeddedCluster) -> None:
    for node in cluster.nodes:
        ask = partial(call_http, node.http_port or 0, "GET", "/nacos/v3/admin/cs/capacity")
        while not (await trio.to_thread.run_sync(ask)).json["data"]["enforced"]:  # noqa: ASYNC110
            await trio.sleep(0.01)


@pytest.mark.thorough
async def test_change_too_large_for_a_message_is_refused_without_an_election() -> None:
    async with nacos_core.open_cluster(3) as cluster:
        node, results = await cluster.leader(), []
        node._proposer.propose(PublishConfig("public", "G", "large", b"x" * 33 * 1024 * 1024, "text"), results.append)
        assert [type(each) for each in results] == [nacos_core.CommandRefused]
        await node.config.publish("small", "1")
        assert node.raft.is_leader
