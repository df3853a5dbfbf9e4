"""An instance whose process runs but cannot serve: in lists, under a drain, in the status and in the history."""

from contextlib import ExitStack

import pytest

import nacos_core
from nacos_core.client.session import Session
from nacos_core.integrations.presence import Presence
from nacos_core.results.naming import CHECK_ENDED, Event
from support import stopped
from support.commands import Commands
from support.patience import wait_until
from support.wire.client import call_http

IP = "10.0.0.1"


class Process:
    """An application with a connection of its own."""

    def __init__(self, client, port):
        self.client, self.port = client, port
        self.presence = Presence("shop", client, IP, port, "DEFAULT_GROUP", "DEFAULT", 1.0, None, 0)
        self.set_ready(True)

    def set_ready(self, is_ready):
        self.presence.join([(IP, self.port)]) if is_ready else self.presence.withdraw("")


@pytest.fixture
def server():
    with stopped.server() as started:
        yield started


@pytest.fixture
def start():
    with ExitStack() as stack:
        yield lambda at, port=80: Process(stack.enter_context(nacos_core.connect(at.url)), port)


def list_ports(server):
    """As Dubbo asks: with unhealthy instances."""
    answer = call_http(server.port, "GET", "/nacos/v1/ns/instance/list", {"serviceName": "shop"})
    return [each["port"] for each in answer.json["hosts"]]


def list_troubles(server):
    with nacos_core.connect(server.url) as client:
        return [(each.state, each.reason) for each in client.cluster.overview().services]


def tell(server):
    with nacos_core.connect(server.url) as client:
        return [f"{each.kind} {each.explain()}" for each in reversed(client.naming.history("shop").events)]


def test_only_instance_that_is_not_ready_is_down_at_once(server, start):
    process = start(server)
    for _ in range(3):
        process.set_ready(False)
        assert (list_ports(server), list_troubles(server)) == ([], [("down", "not-ready")])
        assert "not ready" in Commands(server.url).refused("status")
        assert Commands(server.url).ok("naming", "list", "shop").split()[-1] == "not-ready"
        process.set_ready(True)
        assert (list_ports(server), list_troubles(server)) == ([80], [])
    assert tell(server) == ["arrived registered", *["unhealthy not ready", "healthy ready"] * 3]


@pytest.mark.parametrize("failure", [None, OSError()], ids=["planned", "failed"])
def test_end_of_an_unready_instance_counts_as_usual(server, start, failure):
    process = start(server)
    process.set_ready(False)
    process.presence.leave(drain=False, failure=failure)
    process.client.close()
    wait_until(lambda: tell(server)[-1].startswith("left"))
    assert list_troubles(server) == ([("down", "connection-closed")] if failure else [])


def test_unready_part_degrades_a_service_only_if_it_lasts(server, start):
    start(server, 81)
    start(server).set_ready(False)
    assert list_troubles(server) == []
    for _ in range(13):
        server.advance(seconds=10)
    assert list_troubles(server) == [("degraded", "not-ready")]
    Commands(server.url).ok("naming", "dismiss", "shop")
    assert list_troubles(server) == []


@pytest.mark.parametrize("is_ready_at_drain", [True, False])
def test_drain_outlasts_a_flap(server, start, is_ready_at_drain):
    process = start(server)
    process.set_ready(is_ready_at_drain)
    Commands(server.url).ok("naming", "drain", f"{IP}:80")
    for is_ready in (False, True):
        process.set_ready(is_ready)
        assert (list_ports(server), list_troubles(server)) == ([], [])
    Commands(server.url).ok("naming", "drain", f"{IP}:80", "--undo")
    assert list_ports(server) == [80]


@pytest.mark.parametrize("enabled", [True, False])
def test_operator_cannot_list_an_unready_instance(server, start, enabled):
    process = start(server)
    form = {"serviceName": "shop", "ip": IP, "port": 80, "enabled": str(enabled).lower(), "weight": 2}
    assert call_http(server.port, "PUT", "/nacos/v1/ns/instance", form=form).text == "ok"
    process.set_ready(False)
    assert (list_ports(server), list_troubles(server)) == ([], [("down", "not-ready")] * enabled)


def test_unready_worker_hides_no_other_one(start):
    with stopped.cluster() as cluster:
        start(cluster[0])
        start(cluster[1]).set_ready(False)
        start(cluster[1], 81)  # marks the time at which a member has the change
        for number in range(3):
            wait_until(lambda: cluster.advance(seconds=0.1) or 81 in list_ports(cluster[number]))  # noqa: B023
            assert (sorted(list_ports(cluster[number])), list_troubles(cluster[number])) == ([80, 81], [])


def test_other_servers_get_a_deregistration(server, start, monkeypatch):
    process = start(server)
    monkeypatch.setattr(Session, "find_connection", lambda *_: None)
    process.set_ready(False)
    process.set_ready(True)
    assert tell(server) == ["arrived registered", "left deregistered", "arrived registered"]


def test_new_connection_is_an_arrival_only_if_it_changes_something(server, start):
    start(server), start(server)
    assert tell(server) == ["arrived registered"]
    Commands(server.url).ok("naming", "drain", f"{IP}:80")
    start(server)
    assert tell(server)[-1] == "arrived registered" != tell(server)[-2]


def test_end_of_a_check_names_no_operator():
    event = Event(time=1, ip=IP, port=80, cluster="DEFAULT", kind="healthy", reason="operator", detail=CHECK_ENDED)
    assert event.explain() == "check turned off"
