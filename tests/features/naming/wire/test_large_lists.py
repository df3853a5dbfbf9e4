"""A list that clients would not accept is a trouble of its service, and is not sent."""

import json

import pytest

import nacos_core
from support.commands import Commands
from support.node_thread import NodeThread
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

METADATA = {"methods": "m" * 60_000}


def provide(provider, count):
    """Register instances of a little over 10,000 bytes, half of which are escapes."""
    instances = [phrases.instance(at + 1, clusterName=f"c{at}", metadata={"m": '"' * 5000}) for at in range(count)]
    assert provider.call("BatchInstanceRequest", phrases.batch("big", instances)).body["success"]


def list_kinds(node):
    node.advance(seconds=2)
    return [each["kind"] for each in call_http(node.port, "GET", "/nacos/v3/console/health/troubles").json["data"]]


def take_sizes(node, connection):
    node.deliver_pushes(connection)
    sizes = [len(each.body["serviceInfo"]["hosts"]) for each in connection.pushes if "serviceInfo" in each.body]
    connection.pushes.clear()
    return sizes


@pytest.mark.parametrize("encodings", ["", "gzip"])
def test_subscribers_get_no_list_until_it_fits_again(tmp_path, encodings):
    with (
        NodeThread(tmp_path, "--list-max-bytes", "100000") as node,
        GrpcConnection(node.grpc_port) as provider,
        GrpcConnection(node.grpc_port, encodings=encodings) as early,
        GrpcConnection(node.grpc_port, encodings=encodings) as late,
    ):
        for each in (provider, early, late):
            each.set_up()
        provide(provider, 9)
        assert list_kinds(node) == ["list_large"]
        early.call("SubscribeServiceRequest", phrases.subscribe("big"))
        assert take_sizes(node, early) == [9]

        provide(provider, 10)
        for _ in ("before it is measured", "afterwards"):
            assert late.call("SubscribeServiceRequest", phrases.subscribe("big", subscribe=False)).body["success"]
            assert late.call("SubscribeServiceRequest", phrases.subscribe("big")).body["errorCode"] == 413
            assert "@@big is larger" in late.call("ServiceQueryRequest", phrases.query("big")).body["message"]
            assert len(late.call("ServiceQueryRequest", phrases.query("big", "c1")).body["serviceInfo"]["hosts"]) == 1
            assert list_kinds(node) == ["list_too_large"]
        assert (take_sizes(node, early), take_sizes(node, late)) == ([], [])
        assert len(call_http(node.port, "GET", phrases.V1_LIST, {"serviceName": "big"}).json["hosts"]) == 10
        assert "@@big" in call_http(node.port, "GET", "/health").text
        status = Commands(node.url).run("status")
        assert (status.code, status.out.count("@@big")) == (1, 1)

        provide(provider, 7)
        assert (take_sizes(node, early), take_sizes(node, late), list_kinds(node)) == ([7], [7], [])


def test_only_users_who_may_read_the_service_learn_its_name():
    with (
        nacos_core.testing.server(auth=True, stopped_clock=True) as server,
        nacos_core.connect(server.address, username="nacos", password="nacos") as client,
    ):
        login = {"username": "nacos", "password": "nacos"}
        token = call_http(server.port, "POST", "/nacos/v1/auth/login", form=login).json["accessToken"]
        for port in range(1, 180):
            form = {"serviceName": "big", "ip": "10.0.0.1", "port": str(port), "metadata": json.dumps(METADATA)}
            assert (
                call_http(server.port, "POST", "/nacos/v1/ns/instance", {"accessToken": token}, form=form).status == 200
            )
        server.advance(seconds=2)
        health = call_http(server.port, "GET", "/health").text
        assert ("larger than gRPC clients accept" in health, "big" in health) == (True, False)
        assert "@@big in namespace public" in client.cluster.overview().troubles[-1]
        with pytest.raises(nacos_core.ServerRefused, match="--list-max-bytes"):
            client.naming.list("big")
        client.users.create("ann", "password of ann")
        with nacos_core.connect(server.address, username="ann", password="password of ann") as other:
            assert "big" not in str(other.cluster.overview())
