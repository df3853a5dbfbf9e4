"""Responsibility for addresses that send beats over HTTP: the core forwards requests and serves forwarded ones."""

import re

import pytest

from nacos_core import _core

REGISTER = b"POST /nacos/v1/ns/instance?serviceName=orders&ip=10.0.0.1&port=%d HTTP/1.1\r\nHost: h\r\n\r\n"


def make_hub(own_id: str, *node_ids: str) -> _core.Hub:
    hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
    hub.set_ready(True)
    if node_ids:
        hub.distro.set_members(node_ids, own_id=own_id)
    return hub


def ask(hub: _core.Hub, connection: int, port: int) -> tuple[bytes, list[_core.Event]]:
    """Return the immediate output and the events for Python."""
    events = hub.connections.feed(connection, REGISTER % port, 1)
    return hub.connections.take_output(connection), events


def test_members_agree_on_the_responsible_node() -> None:
    alone = make_hub("a")
    assert alone.distro.responsible("10.0.0.1", 80) == ""
    alone.distro.set_members([], own_id="a")
    assert alone.distro.responsible("10.0.0.1", 80) == "a"
    hubs = [make_hub(own_id, "a", "b", "c") for own_id in "abc"]
    owners = [[hub.distro.responsible("10.0.0.1", port) for port in range(100)] for hub in hubs]
    assert owners[0] == owners[1] == owners[2]
    assert set(owners[0]) == {"a", "b", "c"}


def test_own_id_is_required_only_once() -> None:
    hub = make_hub("")
    hub.distro.set_members([])
    with pytest.raises(ValueError, match="own_id"):
        hub.distro.set_members(["a", "b"])
    hub.distro.set_members([], own_id="a")
    hub.distro.set_members(["a", "b"])
    assert {hub.distro.responsible("10.0.0.1", port) for port in range(100)} == {"a", "b"}
    assert hub.distro.responsible("10.0.0.1", 1) == make_hub("b", "a", "b").distro.responsible("10.0.0.1", 1)


def without_date(response: bytes) -> bytes:
    """Remove the date, which only the forwarding node adds."""
    return re.sub(rb"\r\nDate: [^\r]+", b"", response)


def test_request_is_forwarded_and_its_response_returned() -> None:
    here, there = make_hub("a", "a", "b"), make_hub("b", "a", "b")
    connection = here.connections.open("10.0.0.9", 1, grpc=False, now_ms=1)
    port = next(port for port in range(1, 100) if here.distro.responsible("10.0.0.1", port) == "b")
    output, events = ask(here, connection, port)
    assert output == b""
    (event,) = events
    assert isinstance(event, _core.ForwardRequired)
    assert (event.connection, event.node_id, event.remote_ip) == (connection, "b", "10.0.0.9")
    response = there.connections.serve_forwarded(event.request, event.remote_ip, 1)
    here.connections.reply_raw(event.connection, event.call, response)
    assert without_date(here.connections.take_output(connection)) == without_date(response)
    assert response.endswith(b"\r\n\r\nok")
    assert (here.counts()["instances"], there.counts()["instances"]) == (0, 1)
    (event,) = ask(here, connection, port)[1]
    assert isinstance(event, _core.ForwardRequired)
    here.connections.handle_locally(event.connection, event.call, 1)
    assert without_date(here.connections.take_output(connection)) == without_date(response)
    assert here.counts()["instances"] == 1


@pytest.mark.parametrize("request_", [b"", b"nonsense", REGISTER % 80 + b"x", b"GET / HTTP/1.1\r\nHost: h\r\n\r\n"])
def test_invalid_requests_and_responses_are_refused(request_: bytes) -> None:
    hub = make_hub("a", "a", "b")
    with pytest.raises(ValueError, match="forwarded"):
        hub.connections.serve_forwarded(request_, "10.0.0.9", 1)
    with pytest.raises(ValueError, match="response"):
        hub.connections.reply_raw(1, 1, request_)
    assert hub.counts()["instances"] == 0
