"""A node with little memory, and one with a limit of requests per user."""

import socket
import sys

import pytest

from support.accounts import ADMINISTRATOR_PASSWORD
from support.cluster_process import wait_until
from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

WITH_400_MIB = ("sh", "-c", 'ulimit -d 409600; exec "$0" -m nacos_core "$@"', sys.executable)
METRICS = "/nacos/actuator/prometheus"


@pytest.mark.thorough
def test_node_with_400_mib_survives_unread_answers_and_endless_listeners(start_node) -> None:
    node = start_node("--threads", "2", command=WITH_400_MIB)
    named = {"dataId": "large", "group": phrases.GROUP}
    assert call_http(node.port, "POST", phrases.V1_CONFIG, form=named | {"content": "x" * 9_000_000}).text == "true"
    request = f"GET {phrases.V1_CONFIG}?dataId=large&group={phrases.GROUP} HTTP/1.1\r\nHost: h\r\n\r\n".encode()
    silent = [socket.create_connection(("127.0.0.1", node.port), PATIENCE_S) for _ in range(80)]
    try:
        for each in silent:
            each.sendall(request * 40)
        wait_until(lambda: "reads too slowly" in node.errors, PATIENCE_S, lambda: node.errors)
        with GrpcConnection(node.grpc_port) as greedy:
            greedy.set_up()
            batches = (phrases.listen(*((f"{batch}-{n}", "") for n in range(10_000))) for batch in range(3))
            assert [greedy.call("ConfigBatchListenRequest", each).body["errorCode"] for each in batches] == [0, 0, 503]
        assert 'nacos_core_budget_excesses_total{budget="listeners"} 1\n' in call_http(node.port, "GET", METRICS).text
        instance = {"serviceName": "orders", "ip": "10.0.0.1", "port": 80}
        assert call_http(node.port, "POST", phrases.V1_INSTANCE, instance).text == "ok"
    finally:
        for each in silent:
            each.close()


def test_requests_of_a_user_are_limited(start_node) -> None:
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    node = start_node("--auth", "on", "--request-limit-user", "1", environment=environment)
    login = {"username": "nacos", "password": ADMINISTRATOR_PASSWORD}
    token = {"accessToken": call_http(node.port, "POST", "/nacos/v1/auth/login", form=login).json["accessToken"]}
    answers = (call_http(node.port, "GET", phrases.V1_LIST, token | {"serviceName": "a"}) for _ in range(1000))
    refused = next(answer for answer in answers if answer.status != 200)
    assert (refused.status, refused.headers["retry-after"]) == (429, "1")
    assert refused.json["data"] == "too many requests of user nacos: the limit is 1 per second"
    assert {call_http(node.port, "GET", "/health/ready", token).status for _ in range(5)} == {200}
