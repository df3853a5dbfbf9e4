"""Endpoints of the console for connected clients and everything that they use."""

from typing import TYPE_CHECKING, Any

import pytest
import trio

import nacos_core
from nacos_core.consensus.membership.topics import JsonAnswer, NoWords, Topic
from nacos_core.limits import GRPC_PORT_OFFSET
from nacos_core.server.samples import SAMPLE_SECONDS
from support import stopped
from support.cluster_process import wait_until
from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

CONSOLE = "/nacos/v3/console/ns"


def get(port: int, path: str, /, **fields: Any) -> Any:
    answer = call_http(port, "GET", f"{CONSOLE}/{path}", fields)
    assert (answer.status, answer.json["code"]) == (200, 0), answer.text
    return answer.json["data"]


def use_everything(client: GrpcConnection, name: str) -> None:
    client.call("InstanceRequest", phrases.register(name, 81))
    client.call("SubscribeServiceRequest", phrases.subscribe(name))
    client.call("ConfigBatchListenRequest", phrases.listen((name, "")))


def test_connected_clients_are_found(node: NodeThread) -> None:
    application = phrases.unique("shop")
    with GrpcConnection(node.grpc_port) as idle, GrpcConnection(node.grpc_port) as busy:
        idle.set_up(labels={"AppName": application}, version="Nacos-Go-Client:v2")
        client_id = busy.set_up(labels={"AppName": application}, version="Nacos-Java-Client:v3")
        use_everything(busy, phrases.unique("used"))
        found = get(node.port, "client/list", search=application.upper(), orderBy="instances", descending="true")
        assert found["totalCount"] == 2
        first, second = found["pageItems"]
        assert (first["clientId"], first["version"]) == (client_id, "Nacos-Java-Client:v3")
        assert (first["instances"], first["subscriptions"], first["listeners"]) == (1, 1, 1)
        assert (second["instances"], second["nodeAddress"]) == (0, node.address)
        assert get(node.port, "client/list", search=application, pageNo=2, pageSize=1)["totalCount"] == 2
    wait_until(
        lambda: get(node.port, "client/list", search=application)["pageItems"] == [],
        PATIENCE_S,
        lambda: "closed connections are still listed",
    )
    assert call_http(node.port, "GET", f"{CONSOLE}/client/list", {"orderBy": "x"}).status == 400


async def test_client_is_described_by_any_member() -> None:
    def converse(here: int, there: int) -> None:
        name = phrases.unique("used")
        with GrpcConnection(there + GRPC_PORT_OFFSET) as client:
            client_id = client.set_up(version="Nacos-Java-Client:v3")
            use_everything(client, name)
            (listed,) = get(here, "client/list", search=client_id)["pageItems"]
            found = get(here, "client", clientId=client_id)
            assert found["client"] == listed | {"heardTime": found["client"]["heardTime"]}
            assert listed["nodeAddress"].endswith(f":{there}")
            assert [(each["serviceName"], each["port"]) for each in found["instances"]] == [(name, 81)]
            assert [each["serviceName"] for each in found["subscriptions"]] == [name]
            assert [each["dataId"] for each in found["listeners"]] == [name]
            query = {"serviceName": name, "ip": "10.3.0.1", "port": 81}
            (registration,) = get(here, "instance/registrations", **query)
            assert (registration["clientId"], registration["state"]) == (client_id, "present")
            assert registration["nodeAddress"] == listed["nodeAddress"]
        assert call_http(here, "GET", f"{CONSOLE}/client", {"clientId": client_id}).status == 404

    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_cluster(3) as cluster:
            ports = [node.http_port or 0 for node in cluster.nodes]
            await trio.to_thread.run_sync(converse, *ports[:2])


@pytest.mark.thorough
def test_any_member_lists_the_load_of_all(nacos_cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    here, there = nacos_cluster[0].port, nacos_cluster[1].port
    with GrpcConnection(there + GRPC_PORT_OFFSET) as client:
        client.set_up(labels={"AppName": "shop"})
        for _ in range(2):  # a rate needs two samples
            client.call("SubscribeServiceRequest", phrases.subscribe("used"))
            nacos_cluster.advance(seconds=SAMPLE_SECONDS)
        members = {int(each["nodeAddress"].split(":")[-1]): each for each in get(here, "client/load")}
    (load,) = members[there]["clients"]
    assert (load["appName"], load["ip"], load["connections"]) == ("shop", "127.0.0.1", 1)
    assert load["sentBytes"] > load["requests"] > 0
    assert [each["isReporting"] for each in members.values()] == [True] * 3, "idle members report, too"
    assert [port for port, each in members.items() if "shop" in str(each["clients"])] == [there]

    # Members of 0.1.0 return no rows for a subject that they do not know.
    unknown = Topic(NoWords("clients", "unknown"), JsonAnswer(list))
    monkeypatch.setattr("nacos_core.features.naming.api.connected.HEAVIEST_CLIENTS", unknown)
    assert [(each["isReporting"], each["clients"]) for each in get(here, "client/load")] == [(False, [])] * 3


@pytest.mark.thorough
def test_list_of_clients_names_a_silent_member() -> None:
    with stopped.cluster() as cluster:
        address = cluster[2].address
        cluster.kill(2)
        answer = call_http(cluster[0].port, "GET", f"{CONSOLE}/client/list", {})
        assert answer.headers["x-missing-members"] == address
