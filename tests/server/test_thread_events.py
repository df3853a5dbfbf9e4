"""The main thread beside threads that answer clients at any moment. `schedule_tests.rs` tries many orders."""

import select
import socket

from nacos_core import _core
from nacos_core.features.config.commands import DescribeConfig, PublishConfig
from nacos_core.node.features import make_state_machine
from nacos_core.replication import commands
from nacos_core.server.push.driver import Pushes
from support.patience import PATIENCE_S

LISTEN = b"POST /nacos/v1/cs/configs/listener?Listening-Configs=a%02G%02%01 HTTP/1.1\r\nHost: h\r\n\r\n"


def ready_hub(threads_count: int = 2) -> _core.Hub:
    hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False, threads_count=threads_count)
    hub.set_ready(True)
    return hub


def test_only_a_turn_returns_events_of_other_threads() -> None:
    """The node repeats `take_events` until it is empty, so busy clients could otherwise hold up timers and Raft."""
    hub = ready_hub()
    reactor = _core.Reactor(hub)
    with socket.create_server(("127.0.0.1", 0)) as listener, socket.create_connection(listener.getsockname()) as client:
        reactor.listen(listener.fileno(), grpc=False)
        while not reactor.connection_count:
            reactor.turn(1, 1000)
        client.sendall(b"GET /delegated HTTP/1.1\r\nHost: h\r\n\r\n")
        wake_up = select.poll()
        wake_up.register(reactor, select.POLLIN)  # on Windows it is a socket, which is always writable
        assert wake_up.poll(1000 * PATIENCE_S)
        assert hub.connections.take_events() == []
        assert [event.path for event in reactor.turn(1, 1000)] == ["/delegated"]
        reactor.close(1)


async def test_member_hides_a_change_from_the_moment_it_is_applied() -> None:
    hub, visible_index = ready_hub(), 0
    machine = make_state_machine(hub, lambda: 1)
    pushes = Pushes(
        hub=hub,
        state_machine=machine,
        wall_clock=lambda: 1,
        merge_seconds=0.1,
        udp_port=None,
        is_serving=lambda: True,
        applied_index=lambda: 1,
        visible_index=lambda: visible_index,
        is_threaded_member=True,
    )
    connection = hub.connections.open("10.0.0.1", 1, grpc=False, now_ms=1)

    def is_shown() -> bool:
        hub.connections.feed(connection, LISTEN, 1)
        return hub.connections.take_output(connection).endswith(b"a%02G%01\n")

    machine.apply([(1, 1, commands.encode(PublishConfig("public", "G", "a", b"new", "text")))])
    assert not is_shown()
    pushes.process_events()
    assert not is_shown()
    visible_index = 1
    pushes.process_events()
    assert is_shown()
    machine.apply([(2, 2, commands.encode(DescribeConfig("public", "G", "a", "text", None)))])
    assert is_shown(), "no notification follows a new description"


def test_turn_reports_registrations_but_not_heartbeats() -> None:
    hub = ready_hub(threads_count=1)
    reactor = _core.Reactor(hub)
    with socket.create_server(("127.0.0.1", 0)) as listener, socket.create_connection(listener.getsockname()) as client:
        reactor.listen(listener.fileno(), grpc=False)
        response = select.poll()
        response.register(client, select.POLLIN)
        beat = b"PUT /nacos/v1/ns/instance/beat"
        # The first heartbeat after a registration counts the workers of the address.
        for route, expected in ((b"POST /nacos/v1/ns/instance", True), (beat, True), (beat, False)):
            client.sendall(route + b"?serviceName=s&ip=10.0.0.1&port=1 HTTP/1.1\r\nHost: h\r\n\r\n")
            has_changed = False
            while not response.poll(1):
                reactor.turn(1, 1000)
                has_changed |= reactor.has_changed
            assert client.recv(4096).startswith(b"HTTP/1.1 200")
            assert has_changed == expected
        reactor.close(1)
