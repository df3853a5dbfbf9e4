"""Registration of a process that has no web server, such as a gRPC service (docs/reference/python.md)."""

import os
import signal
import threading
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from types import TracebackType
from typing import Any, Final, Self

import anyio
import anyio.from_thread
import anyio.lowlevel
import anyio.to_thread

from nacos_core.client.blocking import BlockingClient
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.domain.naming.model import DEFAULT_CLUSTER
from nacos_core.errors import SettingsError
from nacos_core.integrations.listeners import list_listeners
from nacos_core.integrations.presence import DRAIN_SECONDS, Presence
from nacos_core.integrations.readiness import Ready
from nacos_core.system.platforms import PLATFORM

_STOP_SIGNAL: Final = PLATFORM.termination_signal
_WAKE_SECONDS: Final = 0.2


class _Drained(BaseException):
    """Ends the block of one registration."""


class Registered:
    """A block for ``with`` or ``async with`` in which this process is an instance. Enter it once the server listens.

    SIGTERM removes the instance, and ends the block without an error after ``drain_seconds``. If the program has a
    handler for SIGTERM, that handler is called instead. Stop the server after the block. The arguments are those of
    ``Registration``. With ``grpc.aio``, wait in ``asyncio.Event().wait()``: a server whose ``wait_for_termination``
    was cancelled cannot stop.
    """

    def __init__(
        self,
        service: str,
        *,
        client: BlockingClient | None = None,
        ip: str | None = None,
        port: int | None = None,
        group: str = DEFAULT_GROUP,
        cluster: str = DEFAULT_CLUSTER,
        weight: float = 1.0,
        metadata: Mapping[str, str] | None = None,
        drain_seconds: float = DRAIN_SECONDS,
        secure: bool = False,
        ready: Ready | None = None,
    ) -> None:
        self._presence = Presence(
            service, client, ip, port, group, cluster, weight, metadata, drain_seconds, secure, ready
        )
        self._is_used = self._is_signalled = self._has_drained = self._is_finished = False
        self._leaving = threading.Lock()
        """Held during the drain, so that the end of the block waits for one that a signal has begun."""
        self._signalling = threading.RLock()
        self._previous: Any = None
        """The handler of SIGTERM that this block has replaced."""
        self._interrupt: Callable[[], None] = _do_nothing
        """Ends the block."""
        self._process_id = 0

    def __enter__(self) -> Self:
        self._catch_signal(self._wake_block)
        try:
            self._join()
        except BaseException:
            self._restore_signal()
            self._leave(drain=False)
            raise
        self._interrupt = self._raise
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> bool:
        self._interrupt = _do_nothing
        try:
            self._leave(drain=not isinstance(error, KeyboardInterrupt))
        finally:
            self._restore_signal()
        if self._is_signalled and not self._is_finished:  # an outer block or the program must still get the signal
            self._finish()
        return isinstance(error, _Drained) and error.args == (self,)

    async def __aenter__(self) -> Self:
        token, self._scope = anyio.lowlevel.current_token(), anyio.CancelScope()
        self._catch_signal(partial(anyio.from_thread.run_sync, self._finish, token=token))
        self._interrupt = self._scope.cancel
        try:
            await anyio.to_thread.run_sync(self._join, token)
        except BaseException:
            await self._leave_async(drain=False)
            raise
        self._scope.__enter__()
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> bool:
        try:
            return bool(self._scope.__exit__(kind, error, trace))
        finally:  # Ctrl-C cancels the task
            await self._leave_async(drain=not isinstance(error, KeyboardInterrupt | anyio.get_cancelled_exc_class()))

    def _join(self, loop: anyio.lowlevel.EventLoopToken | None = None) -> None:
        listeners = [name[:2] for name in list_listeners() if isinstance(name, tuple)]
        if self._presence.port is None and len(ports := sorted({port for _, port in listeners})) != 1:
            found = ", ".join(map(str, ports)) or "none"
            service = self._presence.service
            raise SettingsError(f"cannot register with service {service}: give port= (TCP ports found: {found})")
        self._presence.open()
        self._presence.serve(listeners, loop)

    def _leave(self, *, drain: bool) -> None:
        if self._process_id == os.getpid():  # a forked worker does not own the instance
            with self._leaving:
                self._presence.leave(drain=drain)

    async def _leave_async(self, *, drain: bool) -> None:
        try:
            with anyio.CancelScope(shield=True):
                await anyio.to_thread.run_sync(partial(self._leave, drain=drain))
        finally:
            self._restore_signal()

    def _catch_signal(self, wake: Callable[[], object]) -> None:
        """Drain in a thread after SIGTERM, because the block may be what serves. Then ``wake`` the main thread."""
        if self._is_used:
            raise SettingsError("a registration is for one block: create another Registered")
        self._is_used, self._process_id = True, os.getpid()

        def drain() -> None:
            try:
                self._leave(drain=True)
            finally:
                self._has_drained = True
                with suppress(RuntimeError):  # the event loop has ended
                    wake()

        def handle(number: int, frame: object) -> None:
            if self._process_id != os.getpid():
                signal.signal(number, self._previous)
                signal.raise_signal(number)
            elif not self._is_signalled:
                self._is_signalled = True
                threading.Thread(target=drain, name="nacos-core leave", daemon=True).start()
            elif self._has_drained:
                self._finish()

        self._handle = handle
        if threading.current_thread() is threading.main_thread():
            self._previous = signal.signal(_STOP_SIGNAL, handle) or signal.SIG_DFL

    def _wake_block(self) -> None:
        """Repeat the signal until the block has taken it. A ``Lock.acquire`` that just begins may miss one."""
        while not self._is_finished:
            with self._signalling:
                if signal.getsignal(_STOP_SIGNAL) is self._previous:
                    return
                PLATFORM.signal_main_thread(_STOP_SIGNAL)
            threading.Event().wait(_WAKE_SECONDS)

    def _finish(self) -> None:
        self._is_finished = callable(self._previous) or self._interrupt is not _do_nothing
        if callable(self._previous):
            self._previous(_STOP_SIGNAL, None)
        else:
            self._interrupt()

    def _raise(self) -> None:
        raise _Drained(self)

    def _restore_signal(self) -> None:
        if self._previous is not None and signal.getsignal(_STOP_SIGNAL) is self._handle:
            with self._signalling:
                signal.signal(_STOP_SIGNAL, self._previous)


def _do_nothing() -> None:
    pass
