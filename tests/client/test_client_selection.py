"""``select_one`` and lists of instances: they follow changes, and survive an outage of the servers."""

import json
import urllib.parse
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import anyio
import msgspec
import pytest

import nacos_core
import nacos_core.testing
from nacos_core.client import AccessDenied, Instance, Unreachable, naming, open_client
from nacos_core.errors import SettingsError
from nacos_core.testing import Server
from support import stopped
from support.client_runs import addresses, eventually, run
from support.cluster_process import wait_until
from support.patience import PATIENCE_S
from support.ports import closed_address, cut_off, free_ports

if TYPE_CHECKING:
    from nacos_core.client.blocking import BlockingClient
    from support.node_thread import NodeThread

SEEDS = {
    "services": {
        "payments": [
            {"ip": "10.0.0.1", "port": 1, "cluster": "a"},
            {"ip": "10.0.0.2", "port": 2, "cluster": "b", "healthy": False},
        ]
    }
}


@pytest.fixture
def server() -> Iterator[Server]:
    with stopped.server(seeds=SEEDS) as started:
        yield started


@pytest.fixture
def client(server: Server) -> Iterator[BlockingClient]:
    with nacos_core.connect(server.url, request_timeout_seconds=PATIENCE_S) as opened:
        opened.config.get("a")  # a subscription that is made before the connection is sent twice
        yield opened


def selected_port(client: BlockingClient, service: str = "payments", clusters: str = "") -> int | None:
    one = client.naming.select_one(service, clusters=clusters)
    return None if one is None else one.port


def wait_for_port(client: BlockingClient, port: int) -> None:
    wait_until(lambda: selected_port(client) == port, PATIENCE_S, lambda: f"port {port} is never selected")


def call(server: Server, method: str, path: str, **parameters: object) -> bytes:
    url = f"{server.url}{path}?{urllib.parse.urlencode(parameters)}"
    with urllib.request.urlopen(urllib.request.Request(url, method=method), timeout=PATIENCE_S) as response:
        return response.read()


def naming_requests(server: Server) -> list[tuple[str, str]]:
    return [(each.kind, each.name) for each in server.requests if each.kind.startswith("naming.")]


@pytest.mark.usefixtures("skipped_waits")
def test_select_one_survives_an_outage_without_a_cache(backend: str, node: NodeThread) -> None:
    async def work() -> None:
        async with open_client(node.url, request_timeout_seconds=PATIENCE_S) as client:

            async def selects(port: int) -> bool:
                one = await client.naming.select_one("s")
                return one is not None and one.port == port

            await client.naming.register("s", "10.0.0.1", 1, ephemeral=False)
            assert await selects(1)
            await anyio.to_thread.run_sync(node.stop)
            assert await selects(1)
            assert await client.naming.select_one("s", clusters="DEFAULT") is not None
            assert (await client.naming.list("s", healthy_only=True)).is_stale
            with pytest.raises(Unreachable):
                await client.naming.select_one("never asked for")
            await anyio.to_thread.run_sync(node.start)
            async with open_client(node.url, request_timeout_seconds=PATIENCE_S) as other:
                await other.naming.register("s", "10.0.0.1", 2, ephemeral=False)
            await eventually(lambda: selects(2))

    run(backend, work)


@pytest.mark.parametrize(
    "first_call",
    [
        lambda naming: naming.select_one("payments"),
        lambda naming: naming.select_one("payments", clusters="b"),
        lambda naming: naming.list("payments", healthy_only=True),
        lambda naming: naming.list("payments", clusters="b"),
    ],
    ids=["select_one", "select_one of a cluster", "healthy list", "list of a cluster"],
)
@pytest.mark.thorough
def test_any_call_fills_the_cache_for_all_others(server: Server, tmp_path: Path, first_call: Callable) -> None:
    with nacos_core.connect(server.url, cache=tmp_path, request_timeout_seconds=PATIENCE_S) as client:
        first_call(client.naming)
    with nacos_core.connect(**cut_off(server.url), cache=tmp_path) as restarted:
        assert addresses(restarted.naming.list("payments")) == ["10.0.0.1:1", "10.0.0.2:2"]
        assert [selected_port(restarted, clusters=each) for each in ("", "a", "b")] == [1, 1, None]


def test_later_selections_need_no_request(server: Server, client: BlockingClient) -> None:
    assert {selected_port(client) for _ in range(20)} == {1}
    assert naming_requests(server) == [("naming.subscribe", "payments")]
    server.naming.register("payments", "10.0.0.3", 3)
    wait_for_port(client, 3)
    assert len(naming_requests(server)) == 1


@pytest.mark.parametrize("ephemeral", [True, False])
@pytest.mark.parametrize("clusters", ["", "DEFAULT"])
def test_own_changes_are_seen_without_a_push(server: Server, client: BlockingClient, ephemeral, clusters) -> None:
    server.faults.drop_pushes()
    client.naming.register("s", "10.0.0.1", 1, ephemeral=ephemeral)
    assert selected_port(client, "s", clusters) == 1
    client.naming.register("s", "10.0.0.1", 2, ephemeral=ephemeral)
    client.naming.deregister("s", "10.0.0.1", 1, ephemeral=ephemeral)
    assert selected_port(client, "s", clusters) == 2
    client.naming.deregister("s", "10.0.0.1", 2, ephemeral=ephemeral)
    assert selected_port(client, "s", clusters) is None


def test_first_instance_of_another_client_is_seen_without_a_push(server: Server, client: BlockingClient) -> None:
    server.faults.drop_pushes()
    assert selected_port(client, "s") is None
    server.naming.register("s", "10.0.0.1", 1)
    assert selected_port(client, "s") == 1


def test_protection_threshold_applies_to_the_service_and_to_each_cluster(
    server: Server, client: BlockingClient
) -> None:
    call(server, "PUT", "/nacos/v1/ns/service", serviceName="payments", protectThreshold=0.2)
    server.faults.drop_pushes()
    assert addresses(client.naming.list("payments", healthy_only=True)) == ["10.0.0.1:1"]
    assert {selected_port(client) for _ in range(20)} == {1}
    assert selected_port(client, clusters="b") == 2, "none of this cluster is healthy"
    count = len(naming_requests(server))
    assert (selected_port(client, clusters="b"), len(naming_requests(server))) == (2, count)
    server.faults.clear()
    call(server, "PUT", "/nacos/v1/ns/service", serviceName="payments", protectThreshold=0.5)
    wait_for_port(client, 2)


def test_least_recently_used_subscription_ends(
    server: Server, client: BlockingClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(naming, "_SELECTED_COUNT_MAX", 2)
    with client.naming.subscribe("watched") as changes:
        for service in ("watched", "a", "payments", "a", "b"):
            client.naming.select_one(service)
        assert [name for kind, name in naming_requests(server) if kind == "naming.unsubscribe"] == ["payments"]
        server.naming.register("watched", "10.0.0.1", 1)
        while not changes.next(PATIENCE_S).hosts:
            pass


def test_end_of_a_block_keeps_the_subscription_of_select_one(server: Server, client: BlockingClient) -> None:
    with client.naming.subscribe("payments"):
        assert selected_port(client) == 1
    server.naming.register("payments", "10.0.0.3", 3)
    wait_for_port(client, 3)
    assert naming_requests(server) == [("naming.subscribe", "payments")]


def test_refused_subscription_falls_back_to_a_query(server: Server, client: BlockingClient) -> None:
    with server.faults.refuse("naming.subscribe"):
        assert selected_port(client) == 1


@pytest.mark.thorough
def test_selection_ends_when_the_permission_is_taken_away(client_clock) -> None:
    with stopped.server(seeds=SEEDS, auth=True) as server:
        login = json.loads(call(server, "POST", "/nacos/v1/auth/login", username="nacos", password="nacos"))
        admin = {"accessToken": login["accessToken"]}
        user = {"username": "ann", "password": "a secret of tests"}
        permission = {"role": "reads", "resource": "public:*:*", "action": "r"}
        for kind, fields in (
            ("user", user),
            ("role", {"role": "reads", "username": "ann"}),
            ("permission", permission),
        ):
            call(server, "POST", f"/nacos/v3/auth/{kind}", **fields, **admin)
        with nacos_core.connect(server.url, request_timeout_seconds=PATIENCE_S, **user) as client:
            assert selected_port(client) == 1
            call(server, "DELETE", "/nacos/v3/auth/permission", **permission, **admin)
            with pytest.raises(AccessDenied):
                client_clock.skip_until(lambda: selected_port(client) is None)


def test_next_server_is_believed_although_its_clock_is_behind() -> None:
    async def work() -> None:
        (port,) = free_ports(1)
        async with open_client(f"127.0.0.1:{port}", request_timeout_seconds=PATIENCE_S) as client:
            with stopped.server(port=port, seeds=SEEDS):
                await client.naming.select_one("payments")
                now = await client.naming.list("payments")
                hosts = (Instance(ip="10.0.0.9", port=9),)
                ahead = msgspec.structs.replace(now, hosts=hosts, last_ref_time=now.last_ref_time + 3_600_000)
                client.naming.pushed(msgspec.json.encode({"serviceInfo": ahead}))
                assert await client.naming.select_one("payments") == hosts[0]

            async def is_current() -> bool:
                return await client.naming.select_one("payments") != hosts[0]

            with stopped.server(port=port, seeds=SEEDS):
                await eventually(is_current)

    run("asyncio", work)


def test_labels_select_a_gray_release_and_the_application_is_shown(server: Server, client: BlockingClient) -> None:
    key = {"dataId": "a", "groupName": "DEFAULT_GROUP"}
    client.config.publish("a", "formal")
    call(server, "POST", "/nacos/v3/admin/cs/config", content="gray", grayLabels="zone=east,AppName=shop", **key)
    with nacos_core.connect(server.url, application="shop", labels={"zone": "east", "module": "cart"}) as labelled:
        assert (labelled.config.get("a").text, client.config.get("a").text) == ("gray", "formal")
        labelled.naming.select_one("payments")
        listed = json.loads(call(server, "GET", "/nacos/v1/ns/service/subscribers", serviceName="payments"))
        assert [each["app"] for each in listed["subscribers"]] == ["shop"]


@pytest.mark.parametrize(
    "arguments",
    [
        {"labels": {"zone": 1}},
        {"labels": {"zone": "a b"}},
        {"labels": {"": "a"}},
        {"labels": "zone=a"},
        {"labels": {f"l{number}": "a" for number in range(61)}},
        {"application": ""},
        {"application": "a" * 600},
    ],
)
def test_labels_that_a_server_cannot_use_are_refused(arguments: dict) -> None:
    with pytest.raises(SettingsError, match=r"label|application"):
        nacos_core.connect(closed_address(), **arguments)
