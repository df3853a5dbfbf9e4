"""Handlers of readable descriptors, called by their own task or by one that lingers."""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from functools import partial
from types import SimpleNamespace

import pytest
import trio
import trio.testing

from nacos_core.system import descriptors
from nacos_core.system.descriptors import allow_lingering, serve_readable
from support.patience import PATIENCE_S

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="tasks linger only on Linux")


class Pipe:
    """Notes the name of the task that reads each byte, and then calls `then`."""

    def __init__(self):
        self.reading, self.writing = os.pipe()
        os.set_blocking(self.reading, False)
        self.readers = []
        self.then = lambda: None
        self.errors = []

    def send(self):
        os.write(self.writing, b"x")

    def handle(self):
        with suppress(BlockingIOError):
            os.read(self.reading, 1)
            self.readers.append(trio.lowlevel.current_task().name)
            self.then()

    async def serve(self, then_lingers):
        try:
            await serve_readable(self.reading, self.handle, then_lingers=then_lingers)
        except ValueError as error:
            self.errors.append(error)


@pytest.fixture
def pipes():
    both = Pipe(), Pipe()
    yield both
    for each in both:
        os.close(each.reading)
        os.close(each.writing)


async def play(log, peer, *others):
    """Make the pipe of the log readable, and return when all tasks wait or have ended."""
    with trio.fail_after(PATIENCE_S):
        async with trio.open_nursery() as nursery:
            nursery.start_soon(log.serve, True, name="log")
            nursery.start_soon(peer.serve, False, name="peer")
            for each in others:
                nursery.start_soon(each)
            await trio.testing.wait_all_tasks_blocked()
            log.send()
            await trio.testing.wait_all_tasks_blocked(0.01)
            nursery.cancel_scope.cancel()


def fail():
    raise ValueError("broken")


@pytest.mark.parametrize(("is_allowed", "reader"), [(True, "log"), (False, "peer")])
async def test_only_a_loop_that_allows_it_lingers(pipes, is_allowed, reader):
    log, peer = pipes
    if is_allowed:
        allow_lingering()
    log.then = peer.send
    await play(log, peer)
    assert peer.readers == [reader]


async def test_error_ends_the_task_of_its_handler_only(pipes):
    log, peer = pipes
    allow_lingering()
    log.then, peer.then = peer.send, fail
    await play(log, peer)
    assert (peer.readers, len(peer.errors), log.errors) == (["log"], 1, [])


async def test_own_error_while_lingering_is_raised(pipes):
    log, peer = pipes
    allow_lingering()

    def send_and_fail_next():
        log.send()
        log.then = fail

    log.then = send_and_fail_next
    await play(log, peer)
    assert (log.readers, len(log.errors), peer.errors) == (["log", "log"], 1, [])


async def test_task_that_can_run_comes_before_further_events(pipes, monkeypatch):
    log, peer = pipes
    monkeypatch.setattr(descriptors, "_TURN_SECONDS", PATIENCE_S)
    allow_lingering()
    woken, counts = trio.Event(), []

    def wake_and_go_on():
        woken.set()
        if len(peer.readers) < 50:
            peer.send()

    async def wait():
        await woken.wait()
        counts.append(len(peer.readers))

    log.then, peer.then = peer.send, wake_and_go_on
    await play(log, peer, wait)
    assert len(peer.readers) == 50
    assert counts[0] < 10


async def test_timers_run_during_endless_events(pipes):
    log, _ = pipes
    allow_lingering()
    log.then = log.send
    log.send()
    with trio.move_on_after(0.01) as timer:
        await log.serve(True)
    assert timer.cancelled_caught


async def stay(clients, peer, main):
    """Run `main` beside a task that stays after its first event."""
    allow_lingering()
    with trio.fail_after(PATIENCE_S):
        async with trio.open_nursery() as nursery:
            nursery.start_soon(partial(serve_readable, clients.reading, clients.handle, then_stays=True), name="pump")
            nursery.start_soon(peer.serve, False, name="peer")
            await trio.testing.wait_all_tasks_blocked()
            clients.send()
            await main()
            nursery.cancel_scope.cancel()


async def test_task_that_stays_calls_handlers_until_another_can_run(pipes):
    """This also fails if a new version of trio hides the signs of its work."""
    clients, peer = pipes
    done = trio.Event()
    clients.then, peer.then = peer.send, done.set
    await stay(clients, peer, done.wait)
    assert peer.readers == ["pump"]


@pytest.mark.parametrize("is_busy", [False, True])
async def test_task_that_stays_gives_way_to_descriptors_and_deadlines(pipes, is_busy):
    clients, peer = pipes
    other = Pipe()

    def then():
        if len(clients.readers) == 1:
            other.send()
        if is_busy:
            clients.send()

    async def main():
        await trio.lowlevel.wait_readable(other.reading)
        clients.send()
        await trio.sleep(0.01)

    clients.then = then
    await stay(clients, peer, main)
    os.close(other.reading)
    os.close(other.writing)


@pytest.fixture
def always_busy(monkeypatch):
    monkeypatch.setattr(descriptors, "_BUSY_SECONDS", PATIENCE_S)


async def test_busy_task_stays_again_and_through_events_of_other_readers(pipes, always_busy):
    clients, peer = pipes
    woken, done = trio.Event(), trio.Event()

    def then():
        (done if len(peer.readers) == 4 else woken).set()

    async def main():
        await woken.wait()
        lingering = descriptors._lingering.get()
        real = lingering._stay_poll

        def poll(timeout_ms):
            if timeout_ms and not done.is_set():
                peer.send()  # while the task waits
            return real.poll(timeout_ms)

        lingering._stay_poll = SimpleNamespace(poll=poll)
        await done.wait()

    clients.then, peer.then = peer.send, then
    await stay(clients, peer, main)
    assert peer.readers == ["pump"] * 4


async def test_busy_task_serves_clients_while_another_task_never_waits(pipes, always_busy):
    clients, peer = pipes
    woken = trio.Event()

    async def main():
        await woken.wait()
        clients.send()
        for _ in range(10):
            await trio.lowlevel.checkpoint()
        assert len(clients.readers) == 2

    clients.then, peer.then = peer.send, woken.set
    await stay(clients, peer, main)


async def test_busy_task_lets_another_linger(pipes, always_busy, monkeypatch):
    monkeypatch.setattr(descriptors, "_TURN_SECONDS", PATIENCE_S)
    clients, peer = pipes
    log, done = Pipe(), trio.Event()

    def then():
        if len(peer.readers) == 1:
            log.send()
        else:
            done.set()

    async def main():
        async with trio.open_nursery() as nursery:
            nursery.start_soon(log.serve, True, name="log")
            await done.wait()
            nursery.cancel_scope.cancel()

    clients.then, peer.then, log.then = peer.send, then, peer.send
    await stay(clients, peer, main)
    os.close(log.reading)
    os.close(log.writing)
    assert peer.readers[1] == "log"
