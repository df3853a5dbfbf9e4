"""Lets a test wait until the clients of its process have applied the present data of a server (reference/testing.md).

Each client compares all that it watches with the server. So the result does not depend on the delay of a push, and
holds for gray releases and templates, too.
"""

import asyncio
import os
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import Context
from functools import partial
from typing import Final

import anyio
from anyio.abc import TaskGroup

from nacos_core.client.config import ConfigClient
from nacos_core.client.naming import NamingClient
from nacos_core.client.session import Session
from nacos_core.client.threads import Outcome
from nacos_core.errors import NacosCoreError
from nacos_core.system.clock import monotonic_seconds

_POLL_SECONDS: Final = 0.001
_RETRY_SECONDS: Final = 0.1


class OpenClient:
    """A client as other threads see it. Create it in its event loop."""

    def __init__(self, session: Session, config: ConfigClient, naming: NamingClient) -> None:
        self.session, self._config, self._naming = session, config, naming
        self.process_id = os.getpid()
        self._thread_id = threading.get_ident()
        self._call_soon = _find_call_soon()
        self._waits: set[Outcome[None]] = set()
        self._new_waits: list[tuple[Outcome[None], float]] = []
        self._has_new_waits = anyio.Event()
        self._is_closed = False
        self.pending: Sequence[str] = ()
        """The reasons why the latest wait has not ended."""

    @property
    def needs_this_thread(self) -> bool:
        """Return whether the client stands still while the caller waits."""
        return self._thread_id == threading.get_ident()

    def catch_up(self, timeout_seconds: float) -> Outcome[None]:
        """Start to compare the client with its server. The outcome is set when it is up to date or closed."""
        done: Outcome[None] = Outcome()
        self.pending = ["its event loop does not run"]
        try:
            self._call_soon(partial(self._add_wait, done, timeout_seconds))
        except RuntimeError:  # the event loop has ended
            done.set()
        return done

    def close(self) -> None:
        """End all waits."""
        self._is_closed = True
        for done in self._waits:
            done.set()

    async def run(self, tasks: TaskGroup) -> None:
        """Start a task for each wait, forever. Under asyncio, a call from another thread cannot do that."""
        while True:
            await self._has_new_waits.wait()
            self._has_new_waits = anyio.Event()
            while self._new_waits:
                tasks.start_soon(self._finish, *self._new_waits.pop())

    def _add_wait(self, done: Outcome[None], timeout_seconds: float) -> None:
        if self._is_closed:
            done.set()
        else:
            self._waits.add(done)
            self._new_waits.append((done, timeout_seconds))
            self._has_new_waits.set()

    async def _finish(self, done: Outcome[None], timeout_seconds: float) -> None:
        parts = self._config, self._naming, self._naming.watches
        with anyio.move_on_after(timeout_seconds):
            await self._compare()
            while pending := [f"it has not finished with {each}" for part in parts for each in part._list_pending()]:
                self.pending = pending
                await anyio.sleep(_POLL_SECONDS)
            await self._config._reporter.flush()
            done.set()
        self._waits.discard(done)

    async def _compare(self) -> None:
        self.pending = ["the server has not responded"]
        await anyio.lowlevel.checkpoint()  # new settings begin their watch in a task
        while True:
            try:
                self._config._resend_all()
                await self._naming._renew_subscriptions()
                return await self._naming.watches._compare_all()
            except NacosCoreError as error:
                self.pending = [str(error)]
                await anyio.sleep(_RETRY_SECONDS)


_open_clients: Final[set[OpenClient]] = set()


@contextmanager
def enlist(session: Session, config: ConfigClient, naming: NamingClient, tasks: TaskGroup) -> Iterator[None]:
    """Let ``find_clients`` find a client while the block runs."""
    client = OpenClient(session, config, naming)
    tasks.start_soon(client.run, tasks)
    _open_clients.add(client)
    try:
        yield
    finally:
        _open_clients.discard(client)
        client.close()


def find_clients(*addresses: str) -> list[OpenClient]:
    """Return the open clients of this process that use one of these servers, each given as ``127.0.0.1:PORT``."""
    names = {*addresses, *(each.replace("127.0.0.1", "localhost") for each in addresses)}
    return [
        client
        for client in list(_open_clients)
        if client.process_id == os.getpid()
        and any(f"{each.host}:{each.http_port}" in names for each in client.session.servers)
    ]


def wait_for_clients(addresses: Sequence[str], timeout_seconds: float) -> None:
    """Wait until the clients of these servers are up to date. Raise as ``Server.wait_for_clients``."""
    __tracebackhide__ = True
    if not (clients := find_clients(*addresses)):
        raise AssertionError(
            f"no client in this process uses {','.join(addresses)}: for a client that is created at import, "
            "set nacos_environment = true in the configuration of pytest"
        )
    wait_for(clients, timeout_seconds)


def wait_for(clients: Sequence[OpenClient], timeout_seconds: float) -> None:
    """Wait until the clients are up to date. There may be none."""
    __tracebackhide__ = True
    if not 0 < timeout_seconds <= threading.TIMEOUT_MAX:
        raise ValueError(f"timeout_seconds must be positive and finite, got {timeout_seconds:g}")
    if any(each.needs_this_thread for each in clients):
        raise RuntimeError(
            "wait_for_clients would block the event loop of a client: "
            "use `await anyio.to_thread.run_sync(server.wait_for_clients)`"
        )
    end = monotonic_seconds() + timeout_seconds
    for client, done in [(each, each.catch_up(timeout_seconds)) for each in clients]:
        done.wait(max(end - monotonic_seconds(), 0))
        if not done.is_set:
            reasons = "; ".join(dict.fromkeys(filter(None, [*client.pending, client.session.outages.reason])))
            raise AssertionError(f"a client is not up to date after {timeout_seconds:g} s: {reasons}")


def _find_call_soon() -> Callable[[Callable[[], None]], object]:
    """Return the function with which other threads call a function in the running event loop."""
    try:
        # In an empty context, because anyio takes the event loop of the caller from it.
        loop = asyncio.get_running_loop()
        return lambda function: loop.call_soon_threadsafe(function, context=Context())
    except RuntimeError:
        import trio

        return trio.lowlevel.current_trio_token().run_sync_soon
