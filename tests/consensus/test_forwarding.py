"""Forwarding of requests to the responsible member, with the local node as a fallback."""

from collections.abc import Awaitable, Callable

import pytest
import trio
import trio.testing

from nacos_core import _core, limits
from nacos_core.consensus.distro.forwarding import Forward, Forwarded
from nacos_core.consensus.distro.forwarding_driver import Forwarding
from nacos_core.consensus.distro.machine import FORWARD_AGE_MS_MAX
from nacos_core.consensus.peers.handshake import Identity
from nacos_core.consensus.peers.protocol import PROTOCOL
from nacos_core.errors import (
    CallRefused,
    InvalidParameter,
    NacosCoreError,
    NotReady,
    OutcomeUnknown,
    Overloaded,
    PeerUnreachable,
)

REGISTER = b"POST /nacos/v1/ns/instance?serviceName=orders&ip=10.0.0.1&port=%d HTTP/1.1\r\nHost: h\r\n\r\n"
PEER = Identity("b", "b:1", "c")


class Questions:
    """A double of ``DistroDriver`` that knows all clocks; requests with a time below 0 have expired."""

    def __init__(self) -> None:
        self.is_known = True

    def forward(self, to: str, request: bytes, remote_ip: str) -> Forward | None:
        return Forward(request, remote_ip, 1, 0) if self.is_known else None

    def is_late(self, request: Forward) -> bool:
        return request.forwarded_ms < 0


class Side:
    """Member a with a client. The test plays member b."""

    def __init__(self, nursery: trio.Nursery, ask: Callable[[str, Forward, float], Awaitable[object]]) -> None:
        self.hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
        self.hub.set_ready(True)
        self.hub.distro.set_members(["a", "b"], own_id="a")
        self.is_serving = True
        self.process_events_count = 0
        self.questions = Questions()
        self.forwarding = Forwarding(
            hub=self.hub,
            nursery=nursery,
            ask=ask,
            questions=self.questions,
            wall_clock=lambda: 1,
            is_serving=lambda: self.is_serving,
            process_events=self._process_events,
        )
        self.port = next(port for port in range(100) if self.hub.distro.responsible("10.0.0.1", port) == "b")

    def _process_events(self) -> None:
        self.process_events_count += 1

    def register(self) -> int:
        """Register an instance as a client and return the connection."""
        connection = self.hub.connections.open("10.0.0.9", 1, grpc=False, now_ms=1)
        for event in self.hub.connections.feed(connection, REGISTER % self.port, 1):
            assert isinstance(event, _core.ForwardRequired)
            self.forwarding.forward_to_owner(event)
        return connection

    def body(self, connection: int) -> bytes:
        return self.hub.connections.take_output(connection).rpartition(b"\r\n\r\n")[2]

    @property
    def instances_count(self) -> int:
        return self.hub.counts()["instances"]


async def test_response_of_the_responsible_member_is_returned() -> None:
    asked: list[tuple[str, Forward, float]] = []

    async def ask(node_id: str, request: Forward, seconds: float) -> Forwarded:
        asked.append((node_id, request, seconds))
        await trio.lowlevel.checkpoint()
        return there.forwarding.answer(PEER, request)

    async with trio.open_nursery() as nursery:
        here, there = Side(nursery, ask), Side(nursery, ask)
        connection = here.register()
        assert here.forwarding.in_flight_count == 1
        await trio.testing.wait_all_tasks_blocked()
        assert here.body(connection) == b"ok"
        assert (here.instances_count, there.instances_count) == (0, 1)
        assert here.process_events_count == 1, "the response is sent"
        assert here.forwarding.in_flight_count == 0
    ((node_id, request, seconds),) = asked
    assert (node_id, request.remote_ip, seconds) == ("b", "10.0.0.9", limits.FORWARD_SECONDS)
    assert {Forward}.issubset(PROTOCOL.requests)
    assert {Forwarded}.issubset(PROTOCOL.responses)


@pytest.mark.parametrize("error", [PeerUnreachable, Overloaded, CallRefused, None])
async def test_failed_forward_is_handled_locally(error: type[NacosCoreError] | None) -> None:
    async def ask(node_id: str, request: Forward, seconds: float) -> Forwarded:
        await trio.lowlevel.checkpoint()
        if error is not None:
            raise error("no")
        return Forwarded(b"nonsense")

    async with trio.open_nursery() as nursery:
        side = Side(nursery, ask)
        connection = side.register()
        await trio.testing.wait_all_tasks_blocked()
        assert side.body(connection) == b"ok"
        assert (side.instances_count, side.process_events_count, side.forwarding.in_flight_count) == (1, 1, 0)


async def test_request_is_not_handled_locally_while_it_may_be_remotely(autojump_clock: trio.testing.MockClock) -> None:
    async def ask(node_id: str, request: Forward, seconds: float) -> Forwarded:
        await trio.sleep(0.2)
        raise OutcomeUnknown("the connection is lost, and the request may still be unread")

    async with trio.open_nursery() as nursery:
        side = Side(nursery, ask)
        connection = side.register()
        await trio.sleep(limits.FORWARD_SECONDS - 0.01)
        assert (side.body(connection), side.instances_count) == (b"", 0)
        assert limits.FORWARD_SECONDS * 1000 > FORWARD_AGE_MS_MAX, "the other member refuses it by now"
        await trio.sleep(0.02)
        assert (side.body(connection), side.instances_count) == (b"ok", 1)


async def test_paused_node_does_not_handle_the_request_late(
    autojump_clock: trio.testing.MockClock,
) -> None:
    """Clients wait 3 s. By now the client has given up and may have registered elsewhere."""

    async def ask(node_id: str, request: Forward, seconds: float) -> Forwarded:
        await trio.sleep(3.0)
        raise OutcomeUnknown("no answer came in time")

    async with trio.open_nursery() as nursery:
        side = Side(nursery, ask)
        connection = side.register()
        await trio.sleep(3.1)
        assert side.hub.connections.take_output(connection).startswith(b"HTTP/1.1 503 Service Unavailable\r\n")
        assert (side.instances_count, side.forwarding.in_flight_count) == (0, 0)


async def test_expired_request_is_refused(autojump_clock: trio.testing.MockClock) -> None:
    """Its sender has already handled it, and later changes by the client must not be undone."""

    async def ask(node_id: str, request: Forward, seconds: float) -> Forwarded:
        raise AssertionError

    async with trio.open_nursery() as nursery:
        side = Side(nursery, ask)
        with pytest.raises(Overloaded, match="expired"):
            side.forwarding.answer(PEER, Forward(REGISTER % 80, "10.0.0.9", 1, -1))
        assert side.instances_count == 0


async def test_request_is_not_forwarded_to_an_unknown_member() -> None:
    async def ask(node_id: str, request: Forward, seconds: float) -> Forwarded:
        raise AssertionError

    async with trio.open_nursery() as nursery:
        side = Side(nursery, ask)
        side.questions.is_known = False
        connection = side.register()
        await trio.testing.wait_all_tasks_blocked()
        assert (side.body(connection), side.instances_count) == (b"ok", 1)


async def test_forwarded_requests_in_flight_are_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nacos_core.consensus.distro.forwarding_driver.FORWARDS_COUNT_MAX", 2)

    async def ask(node_id: str, request: Forward, seconds: float) -> Forwarded:
        await trio.sleep_forever()
        raise AssertionError

    async with trio.open_nursery() as nursery:
        side = Side(nursery, ask)
        connections = [side.register() for _ in range(3)]
        await trio.testing.wait_all_tasks_blocked()
        assert [side.body(connection) for connection in connections] == [b"", b"", b"ok"]
        nursery.cancel_scope.cancel()
    assert side.forwarding.in_flight_count == 0, "a stopping node has no requests in flight"
    assert [side.body(connection) for connection in connections] == [b"", b"", b""]


async def test_response_for_a_disconnected_client_is_dropped() -> None:
    is_released = trio.Event()

    async def ask(node_id: str, request: Forward, seconds: float) -> Forwarded:
        await is_released.wait()
        return Forwarded(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")

    async with trio.open_nursery() as nursery:
        side = Side(nursery, ask)
        connection = side.register()
        await trio.testing.wait_all_tasks_blocked()
        side.hub.connections.closed(connection, 1)
        following = side.hub.connections.open("10.0.0.9", 2, grpc=False, now_ms=1)
        is_released.set()
        await trio.testing.wait_all_tasks_blocked()
        assert side.forwarding.in_flight_count == 0
        assert side.body(following) == b"", "the response was for another connection"
        assert side.hub.counts()["connections"] == 1


async def test_forwarded_request_is_validated() -> None:
    async def ask(node_id: str, request: Forward, seconds: float) -> Forwarded:
        raise AssertionError

    async with trio.open_nursery() as nursery:
        side = Side(nursery, ask)
        with pytest.raises(InvalidParameter, match="forwarded"):
            side.forwarding.answer(PEER, Forward(b"nonsense", "10.0.0.9", 1, 0))
        side.is_serving = False
        with pytest.raises(NotReady):
            side.forwarding.answer(PEER, Forward(REGISTER % 80, "10.0.0.9", 1, 0))
        assert side.instances_count == 0
        side.is_serving = True
        assert side.forwarding.answer(PEER, Forward(REGISTER % 80, "10.0.0.9", 1, 0)).response.endswith(b"ok")
