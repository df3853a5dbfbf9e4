"""Registration of ASGI applications (docs/reference/python.md)."""

import logging
import os
import signal
import threading
from collections.abc import Awaitable, Callable, Mapping, MutableMapping
from functools import partial
from itertools import count
from typing import Any, Final

import anyio
import anyio.to_thread
from anyio.abc import TaskGroup

from nacos_core.client.blocking import BlockingClient
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.domain.naming.model import DEFAULT_CLUSTER
from nacos_core.errors import SettingsError
from nacos_core.integrations.listeners import list_listeners
from nacos_core.integrations.presence import DRAIN_SECONDS, Presence, announce_end
from nacos_core.integrations.readiness import Ready, find_loop
from nacos_core.system.platforms import PLATFORM

Message = MutableMapping[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]

_POLL_SECONDS: Final = 0.05
_SEARCH_SECONDS: Final = _POLL_SECONDS if PLATFORM.lists_sockets else 1.0
"""Pause between two searches for the sockets of an unknown server. On Windows, a search reads all objects."""
_SEARCHES_COUNT_MAX: Final = round(30 / _SEARCH_SECONDS)
"""Then an empty search is logged. On Windows it also ends: only the sockets of Python can be found there."""

_LITESTAR_ROUTES: Final = ("litestar.routes", "litestar.middleware._internal")
_STOP_SIGNAL: Final = PLATFORM.termination_signal

_logger = logging.getLogger(__name__)


class Registration:
    """ASGI middleware that registers the application once it serves, and removes it before it stops.

    Args:
        service: the name of the service.
        client: a client of ``connect``. None: a new one, with the settings of the environment.
        ip, port: the address for callers. None: ``NACOS_CORE_INSTANCE_IP`` and ``NACOS_CORE_INSTANCE_PORT``, or else
            the address at which the server listens.
        group, cluster, weight, metadata: as for ``naming.register``.
        drain_seconds: time between the removal of the instance and the stop of the server, after SIGTERM. On
            Windows, after Ctrl-Break.
        secure: mark the instance as one that uses TLS, so that Python and Spring call it with ``https://``.
        ready: a function or coroutine function without arguments, or its name as ``module:function``. It is called
            every second, and the instance is listed only while it returns true within 5 s.
    """

    def __init__(
        self,
        app: Callable[..., Awaitable[None]],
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
        if getattr(app, "__module__", "").startswith(_LITESTAR_ROUTES):
            remedy = f"wrap the application instead: app = Registration(Litestar(...), {service!r})"
            raise SettingsError(f"Litestar passes no lifespan events to its middleware, so {remedy}")
        self.app = app
        self._presence = partial(
            Presence, service, client, ip, port, group, cluster, weight, metadata, drain_seconds, secure, ready
        )
        self._service = service
        self._expects_lifespan = True

    async def __call__(self, scope: Message, receive: Receive, send: Send) -> None:
        """Handle the lifespan, and pass everything to the application."""
        is_first, self._expects_lifespan = self._expects_lifespan, False
        if scope["type"] == "lifespan":
            return await self._run_lifespan(scope, receive, send)
        if is_first:
            remedy = "wrap the whole application in Registration, and switch on the lifespan of the server"
            _logger.warning("not registering with service %s: got no lifespan events; %s", self._service, remedy)
        return await self.app(scope, receive, send)

    async def _run_lifespan(self, scope: Message, receive: Receive, send: Send) -> None:
        presence = await self._open_presence(receive, send)
        if os.environ.get("SERVER_SOFTWARE", "").startswith("gunicorn/"):
            _logger.warning("service %s loses this instance during SIGHUP: under gunicorn, use register", self._service)
        async with anyio.create_task_group() as tasks:
            lifespan = _Lifespan(presence, receive, send, tasks)
            failure = await lifespan.run(self.app, scope)
            tasks.cancel_scope.cancel()
        await lifespan.leave()
        if failure is not None:
            raise failure  # only here, so that it is in no exception group

    async def _open_presence(self, receive: Receive, send: Send) -> Presence:
        """Connect to the cluster, or fail the start of the server."""
        try:
            presence = self._presence()
            await anyio.to_thread.run_sync(presence.open)
        except Exception as error:  # servers would take it to mean "no lifespan", and serve without a registration
            await receive()
            await send({"type": "lifespan.startup.failed", "message": f"cannot register: {error}"})
            raise
        return presence


class _Lifespan:
    """The events between server and application. The instance joins after the startup, and leaves at the shutdown."""

    def __init__(self, presence: Presence, receive: Receive, send: Send, tasks: TaskGroup) -> None:
        self._presence, self._receive, self._send, self._tasks = presence, receive, send, tasks
        self._has_received = False
        self._has_left = False

    async def run(self, app: Callable[..., Awaitable[None]], scope: Message) -> BaseException | None:
        """Run the lifespan of the application, and return its error."""
        try:
            await app(scope, self._receive_event, self._send_event)
        except (Exception, SystemExit) as error:
            if self._has_received:
                return error
        if not self._has_received:
            await self._answer_events()
        return None

    async def leave(self) -> None:
        """Remove the instance, once. After Ctrl-C, uvicorn cancels a lifespan that still waits, and calls it broken."""
        if not self._has_left:
            await anyio.to_thread.run_sync(partial(self._presence.leave, drain=False))
            self._has_left = True

    async def _answer_events(self) -> None:
        """Stand in for an application without a lifespan, such as Django."""
        for step in ("startup", "shutdown"):
            await self._receive_event()
            await self._send_event({"type": f"lifespan.{step}.complete"})

    async def _receive_event(self) -> Message:
        self._has_received = True
        if (message := await self._receive())["type"] == "lifespan.shutdown":
            await self.leave()
            await anyio.to_thread.run_sync(announce_end)
        return message

    async def _send_event(self, message: Message) -> None:
        if message["type"] == "lifespan.startup.complete":
            self._tasks.start_soon(_join, self._presence, _delay_uvicorn(self._presence))
        await self._send(message)


def _delay_uvicorn(presence: Presence) -> Any:
    """Make SIGTERM reach uvicorn only after the instance has left. Return uvicorn's server; None if there is none.

    The lifespan ends too late for that: after the server has closed its sockets.
    """
    stop: Any = signal.getsignal(_STOP_SIGNAL)
    server: Any = getattr(stop, "__self__", None)
    if threading.current_thread() is not threading.main_thread() or not hasattr(server, "should_exit"):
        return None
    is_leaving = False

    def leave_then_stop() -> None:
        try:
            presence.leave(drain=not server.config.should_reload)  # --reload is for development
        finally:
            stop(_STOP_SIGNAL, None)

    def handle(number: int, frame: object) -> None:
        nonlocal is_leaving
        if not is_leaving:  # a worker may get the signal from its parent and from the system
            is_leaving = True
            threading.Thread(target=leave_then_stop, name="nacos-core leave", daemon=True).start()

    handle.__self__ = server  # type: ignore[attr-defined]  # for the registration with a second service
    signal.signal(_STOP_SIGNAL, handle)  # uvicorn restores the original handler at its end
    return server


async def _join(presence: Presence, uvicorn: Any) -> None:
    """Register when the server listens, which it may do only after the start of the lifespan."""
    if uvicorn is None and presence.port is None and threading.current_thread() is not threading.main_thread():
        # As in a test client. The sockets of this process may belong to anything.
        _logger.warning("not registering with service %s: outside the main thread, give port=", presence.service)
        return
    for attempt in count():
        await anyio.sleep(_SEARCH_SECONDS if uvicorn is None else _POLL_SECONDS)
        if uvicorn is None:
            names = list_listeners()
            if not PLATFORM.lists_sockets and not names and attempt >= _SEARCHES_COUNT_MAX:
                _logger.error("not registering with service %s: found no socket, so use uvicorn", presence.service)
                return
            if not names and attempt == _SEARCHES_COUNT_MAX:
                _logger.warning("not registered with service %s yet: found no listening socket", presence.service)
        else:
            servers = uvicorn.servers if uvicorn.started else ()
            names = [each.getsockname() for server in servers for each in server.sockets or ()]
        if names:
            listeners = [name[:2] for name in names if isinstance(name, tuple)]
            await anyio.to_thread.run_sync(presence.serve, listeners, find_loop(), abandon_on_cancel=True)
            return
