"""Probes of real ports on loopback."""

import errno
import socket
import sys
from contextlib import ExitStack
from ipaddress import ip_address

import pytest
import trio
import trio.testing

from nacos_core.system import ports

LOOPBACK = ip_address("127.0.0.1")
pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux refuses and stalls connections like this")


def probe(*numbers: int) -> list[type | None]:
    found = []

    def report(index: int, error: OSError | None) -> None:
        found.append((index, error and type(error)))

    places = [(LOOPBACK, each) for each in numbers]
    trio.run(ports.probe_ports, places, 0.5, report, clock=trio.testing.MockClock(autojump_threshold=0.02))
    assert sorted(index for index, _ in found) == list(range(len(numbers)))
    return [error for _, error in sorted(found)]


def test_probe_tells_open_closed_and_silent_ports_apart() -> None:
    with ExitStack() as stack:
        listening, full = (stack.enter_context(socket.create_server(("127.0.0.1", 0), backlog=n)) for n in (100, 0))
        stack.enter_context(socket.create_connection(full.getsockname()))
        closed = stack.enter_context(socket.socket())
        closed.bind(("127.0.0.1", 0))
        numbers = [each.getsockname()[1] for each in (full, closed, *[listening] * 40)]
        assert probe(*numbers) == [TimeoutError, ConnectionRefusedError, *[None] * 40]
        assert stack.enter_context(listening.accept()[0]).recv(1) == b"", "the probe has closed its connection"


@pytest.mark.parametrize("name", ["socket.socket", "selectors.DefaultSelector"])
def test_probe_without_descriptors_reports_each_place(monkeypatch: pytest.MonkeyPatch, name: str) -> None:
    def refuse(*_):
        raise OSError(errno.EMFILE, "Too many open files")

    async def main() -> None:
        with monkeypatch.context() as patch:
            patch.setattr(name, refuse)
            await ports.probe_ports([(LOOPBACK, 1)] * 2, 0.5, lambda index, error: found.append((index, error.errno)))

    found = []
    trio.run(main)
    assert found == [(0, errno.EMFILE), (1, errno.EMFILE)]
