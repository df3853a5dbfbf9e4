"""Reports of clients over HTTP and gRPC, and how Delivery, metrics and webhooks show them."""

from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from features.config.wire.test_console_configs import get, md5, new_key, publish
from support.cluster_process import ClusterProcess, wait_until
from support.patience import PATIENCE_S
from support.webhook_receiver import Receiver
from support.wire import phrases
from support.wire.client import GrpcConnection, HttpAnswer, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

REPORT = "/nacos/v3/client/cs/config/report"
IP = "10.7.0.1"


def report(node: NodeThread, key: dict[str, str], content: str, outcome: str, **more: str) -> HttpAnswer:
    return call_http(node.port, "POST", REPORT, form=key | {"md5": md5(content), "outcome": outcome, "ip": IP} | more)


def listen(client: GrpcConnection, key: dict[str, str], content: str) -> None:
    client.call("ConfigBatchListenRequest", phrases.listen((key["dataId"], md5(content))))


def count(node: NodeThread, key: dict[str, str]) -> tuple[int, int, int] | None:
    """Return the numbers of listeners, of applied and of rejected ones; None unless both endpoints agree."""
    items = get(node, "config/delivery/list", **key)["items"]
    shown = get(node, "config/delivery", **key)
    states = [each["state"] for each in shown["clients"]]
    counts = len(states), states.count("applied"), states.count("rejected") + len(shown["otherRejections"])
    listed = [(each["clientCount"], each["appliedCount"], each["rejectedCount"]) for each in items]
    return counts if listed == [counts] else None


def test_report_counts_for_one_listener_at_its_address(node: NodeThread) -> None:
    key = new_key("public")
    publish(node, key, "a")
    with GrpcConnection(node.grpc_port) as first, GrpcConnection(node.grpc_port) as second:
        for client in (first, second):
            client.set_up(client_ip=IP)
            listen(client, key, "a")
        report(node, key, "a", "applied", ip="10.7.0.99")
        report(node, key, "other", "applied")
        assert count(node, key) == (2, 0, 0)
        for _ in range(2):
            report(node, key, "a", "applied", clientName="1")
        assert count(node, key) == (2, 1, 0)
        report(node, key, "a", "rejected", clientName="2")
        assert count(node, key) == (2, 1, 1)
        publish(node, key, "b")
        assert count(node, key) == (2, 0, 0)


def test_rejection_without_a_listener_is_listed_with_a_bounded_reason(node: NodeThread) -> None:
    key = new_key()
    publish(node, key, "a")
    assert report(node, key, "a", "rejected", reason="x\n" * 5000, appName="orders").json["data"] is True
    (rejection,) = get(node, "config/delivery", **key)["otherRejections"]
    assert (rejection["appName"], rejection["reason"]) == ("orders", ("x\\n" * 67)[:199] + "…")
    assert get(node, "config/delivery/list", **key, behind="true")["items"][0]["rejectedCount"] == 1


@pytest.mark.parametrize(
    ("fields", "message"),
    [({"md5": ""}, "md5"), ({"md5": "abc"}, "32 hexadecimal digits"), ({"outcome": "ok"}, "applied or rejected")],
)
def test_invalid_report_is_refused(node: NodeThread, fields: dict[str, str], message: str) -> None:
    answer = call_http(node.port, "POST", REPORT, form=new_key() | {"md5": md5("a"), "outcome": "applied"} | fields)
    assert (answer.status, message in answer.text) == (400, True)


def test_grpc_request_with_too_many_reports_is_refused(node: NodeThread) -> None:
    with GrpcConnection(node.grpc_port) as client:
        client.set_up()
        reports = [{"dataId": "a", "group": "G", "md5": md5("a"), "outcome": "applied"}] * 101
        assert "the limit is 100" in client.call("ConfigReportRequest", {"reports": reports}).body["message"]


@pytest.mark.thorough
def test_rejections_at_several_members_are_one_event(tmp_path: Path) -> None:
    with ClusterProcess(tmp_path, "--webhook-networks", "127.0.0.1/32") as cluster, Receiver() as receiver:
        cluster.start()
        leader, (first, second) = cluster.leader(), cluster.followers()
        key, marker, tried = new_key("public"), new_key("public"), new_key("public")
        for each in (key, marker, tried):
            publish(leader, each, "a")
        publish(leader, tried, "b", grayName="rollout", grayPercent="5")
        with GrpcConnection(first.grpc_port) as client:
            client.set_up(client_ip=IP)
            listen(client, key, "a")
            report(leader, key, "a", "rejected")
            wait_until(lambda: count(second, key) == (1, 0, 1), PATIENCE_S, lambda: "no rejection")

            def is_replaced() -> bool:
                report(second, key, "a", "applied")
                return count(first, key) == (1, 1, 0)

            wait_until(is_replaced, PATIENCE_S, lambda: "the later report at another member does not count")
        report(leader, key, "a", "applied")
        for number in range(20):
            report((first, second)[number % 2], key, "a", "rejected", reason="no number", clientName=str(number))
        assert "\nnacos_core_config_rejections 10\n" in call_http(first.port, "GET", "/metrics").text
        report(first, tried, "b", "rejected")
        hook = {"name": "alarm", "url": receiver.url, "events": "client"}
        assert call_http(leader.port, "POST", "/nacos/v3/admin/core/webhook", form=hook).status == 200
        event = receiver.wait(1)[0].json
        assert (event["type"], event["data"]["clientCount"] >= 10) == ("client.rejected", True)
        assert event["data"]["summary"].endswith(f"{key['dataId']} in public: no number")
        report(first, marker, "a", "rejected")
        assert [each.json["data"]["dataId"] for each in receiver.wait(2)] == [key["dataId"], marker["dataId"]]
