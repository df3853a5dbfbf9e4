"""Large lists and configurations are compressed for the clients that take gzip, and only for them."""

import gzip
import json

import pytest

from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

PORTS = list(range(1, 201))


@pytest.fixture
def service(connection: GrpcConnection) -> str:
    name = phrases.unique("large")
    connection.call("BatchInstanceRequest", phrases.batch(name, [phrases.instance(port) for port in PORTS]))
    return name


@pytest.mark.parametrize(("encodings", "count"), [("identity,deflate,gzip", 3), ("identity", 0)])
def test_large_grpc_messages_are_compressed_on_request(node, service: str, encodings: str, count: int) -> None:
    with GrpcConnection(node.grpc_port, encodings=encodings) as client:
        client.set_up()
        lists = [
            client.call("ServiceQueryRequest", phrases.query(service)),
            client.call("SubscribeServiceRequest", phrases.subscribe(service) | {"requestId": "1" * 300}),
            client.wait_push("NotifySubscriberRequest"),
        ]
        assert [phrases.ports(each.body["serviceInfo"]["hosts"]) for each in lists] == [PORTS] * 3
        assert client.call("ServiceQueryRequest", phrases.query("small")).body["success"]
        assert len(client.compressed_sizes) == count
        assert all(size < 4000 for size in client.compressed_sizes)


def test_large_http_answers_are_compressed_on_request(node, service: str) -> None:
    named, content = {"dataId": service, "group": phrases.GROUP}, "key: value\n" * 2000
    call_http(node.port, "POST", phrases.V1_CONFIG, form=named | {"content": content})
    accepts = {"Accept-Encoding": "gzip, br"}
    listed = call_http(node.port, "GET", phrases.V1_LIST, {"serviceName": service}, headers=accepts)
    assert (listed.headers["content-encoding"], listed.headers["vary"]) == ("gzip", "Accept-Encoding")
    assert phrases.ports(json.loads(gzip.decompress(listed.content))["hosts"]) == PORTS
    assert (
        gzip.decompress(call_http(node.port, "GET", phrases.V1_CONFIG, named, headers=accepts).content).decode()
        == content
    )
    for encodings in ("identity", "gzip;q=0", "gzip,deflate,sdch"):
        assert (
            call_http(node.port, "GET", phrases.V1_CONFIG, named, headers={"Accept-Encoding": encodings}).text
            == content
        )
