"""With a stopped clock, only the test moves time, and all that is not about time still works."""

import os
import time
from contextlib import closing
from http.client import HTTPConnection

import pytest

import nacos_core.testing
from nacos_core.server.streaming import ANSWER_AHEAD_BYTES
from support import stopped
from support.patience import PATIENCE_S, wait_until
from support.wire import phrases
from support.wire.client import GrpcConnection


def hold_for_a_millisecond(node: nacos_core.testing.ServerNode) -> None:
    assert node.locks.acquire("job", expires_after_ms=1)
    time.sleep(0.01)  # real time, which must not count


@pytest.mark.parametrize(("options", "is_held"), [({}, False), ({"stopped_clock": True}, True)])
def test_real_time_counts_only_by_default(options: dict[str, bool], is_held: bool) -> None:
    with nacos_core.testing.server(**options) as server:
        hold_for_a_millisecond(server)
        assert (server.locks.acquire("job") is None) == is_held


def test_option_of_pytest_stops_the_clocks_of_the_fixtures(nacos_server, nacos_cluster) -> None:
    """This project sets `nacos_stopped_clock`."""
    for owner, node in ((nacos_server, nacos_server), (nacos_cluster, nacos_cluster[0])):
        hold_for_a_millisecond(node)
        assert node.locks.acquire("job") is None
        owner.advance(seconds=0.002)
        assert node.locks.acquire("job")


def test_delayed_request_is_answered_exactly_at_its_time() -> None:
    """As floats, 0.7 + 0.1 is less than 0.8."""
    with stopped.server() as server, closing(HTTPConnection(server.address, timeout=PATIENCE_S)) as connection:
        server.faults.delay("config.get", seconds=0.8)
        connection.request("GET", f"{phrases.V1_CONFIG}?dataId=a&group=g")
        server.wait_for("config.get", timeout_seconds=PATIENCE_S)
        server.advance(seconds=0.7)
        server.config.publish("a", "published meanwhile", group="g")
        server.advance(seconds=0.1)
        assert connection.getresponse().read() == b"published meanwhile"


def test_each_change_of_a_service_reaches_subscribers_of_all_members(nacos_cluster) -> None:
    with GrpcConnection(nacos_cluster[1].grpc_port) as subscriber:
        subscriber.set_up()
        subscriber.call("SubscribeServiceRequest", phrases.subscribe("orders"))
        for port in (1, 2, 3):
            nacos_cluster[0].naming.register("orders", "10.0.0.1", port)
            subscriber.wait_push(
                "NotifySubscriberRequest", where=lambda body, count=port: len(body["serviceInfo"]["hosts"]) == count
            )


@pytest.mark.thorough
def test_cluster_takes_writes_after_the_loss_of_each_member(nacos_cluster) -> None:
    for number in range(3):
        nacos_cluster.kill(number)
        leader = nacos_cluster[nacos_cluster.leader()]
        leader.config.publish("a", str(number))
        nacos_cluster.restart(number)
        assert nacos_cluster[number].config.get("a").text == str(number)


@pytest.mark.thorough
def test_long_response_waits_for_a_slow_client(nacos_server, monkeypatch: pytest.MonkeyPatch) -> None:
    count, pauses = 12, []
    for number in range(count):
        nacos_server.config.publish(f"c{number}", os.urandom(ANSWER_AHEAD_BYTES).hex(), namespace="public")
    background = nacos_server._running.node._context.background
    pause = background.pause
    monkeypatch.setattr(background, "pause", lambda seconds: pauses.append(seconds) or pause(seconds))
    with closing(HTTPConnection(nacos_server.address, timeout=PATIENCE_S)) as connection:
        connection.request("GET", f"{phrases.V1_CONFIG}?export=true&tenant=")
        wait_until(lambda: pauses)
        assert len(connection.getresponse().read()) > count * ANSWER_AHEAD_BYTES
