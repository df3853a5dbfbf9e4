"""The client for programs without an event loop. Its methods are those of the asynchronous client, but they block.

The asynchronous client runs in a thread of its own. The methods here pass their calls to it and wait for the result.
"""

import asyncio
import logging
import os
import random
import sys
import threading
from collections.abc import Callable, Coroutine, Iterable, Mapping, Sequence
from contextlib import AbstractAsyncContextManager, closing, suppress
from contextvars import Context
from functools import partial
from types import TracebackType
from typing import TYPE_CHECKING, Any, Final, Self

from nacos_core import limits
from nacos_core.client import hooks, threads
from nacos_core.client.administration.config import Configurations
from nacos_core.client.administration.naming import Services
from nacos_core.client.counters import Counters, Tally
from nacos_core.client.errors import ClientClosed
from nacos_core.client.live import LiveSettings, Owner
from nacos_core.client.locks import LockClient
from nacos_core.client.opening import Client, import_all, open_client
from nacos_core.client.parts import LazyPart
from nacos_core.client.processes import Unpicklable
from nacos_core.client.threads import Outcome
from nacos_core.common.blocking_methods import Changes as Changes
from nacos_core.common.blocking_methods import Part, blocking, blocking_block, blocking_items, blocking_iterator
from nacos_core.errors import NacosCoreError

if TYPE_CHECKING:
    from nacos_core.client.administration.access import BlockingAccess
    from nacos_core.client.administration.accounts import (
        BlockingPermissions,
        BlockingRoles,
        BlockingTokens,
        BlockingUsers,
    )
    from nacos_core.client.administration.ai import BlockingAiRegistry
    from nacos_core.client.administration.backups import BlockingBackups
    from nacos_core.client.administration.changes import BlockingChanges
    from nacos_core.client.administration.cluster import BlockingCluster
    from nacos_core.client.administration.gray import BlockingGrayReleases
    from nacos_core.client.administration.keys import BlockingKeys
    from nacos_core.client.administration.matches import BlockingMatches
    from nacos_core.client.administration.namespaces import BlockingNamespaces
    from nacos_core.client.administration.places import BlockingPlaces
    from nacos_core.client.administration.values import BlockingValues
    from nacos_core.client.administration.webhooks import BlockingWebhooks


_logger = logging.getLogger(__name__)


_EXIT_SECONDS: Final = 5.0
"""Maximum time that open clients delay the end of the program. A leader also gets the time to stop."""
_PATCH_SECONDS: Final = 1.0
"""Time that a forked process gets to patch with gevent, which disturbs running threads. A call ends it."""
_CLOSED: Final = "this client is closed"
_STOPPED: Final = "this client has stopped after an error"


class _Background(Owner):
    """An asynchronous client in a thread of its own."""

    end_error: type[Exception] = ClientClosed
    calls_in_thread = True
    _loop: threads.Loop
    _native_id = 0

    def __init__(
        self, open: Callable[[], AbstractAsyncContextManager[Client]], inherited: Sequence[LiveSettings[Any]] = ()
    ) -> None:
        """Start the thread without waiting. ``inherited`` are settings that the parent process has loaded."""
        self._open = open
        self._inherited = inherited
        self._stop = asyncio.Event()
        self._lock = threads.new_lock()  # reentrant: signal handlers may use the client, too
        self._end: ClientClosed | None = None
        """Error for new calls; None: the client is open."""
        self.was_closed = False
        """The program has closed the client."""
        self._is_needed: Outcome[None] = Outcome()
        self._started: Outcome[Client] = Outcome()
        self._calls: set[asyncio.Task[Any]] = set()
        self.loops: list[threads.Loop] = []
        """The event loop, once it exists."""
        hooks.note_program(is_forked=bool(inherited))
        self._thread = threads.Thread(self._run, "nacos-core client")

    @property
    def client(self) -> Client:
        """Return the asynchronous client. It opens without waiting for a server."""
        self._is_needed.set()
        return self._started.get()

    @property
    def opened(self) -> Client | None:
        """Return the asynchronous client without waiting; None if it is not open."""
        return self._started.get() if self._started.is_set and self._end is None else None

    def wait_for[Result](self, work: Coroutine[Any, Any, Result]) -> Result:
        """Run a coroutine of the client and return its result. An exception in this thread, as by Ctrl-C, cancels it.

        Raises:
            ClientClosed: the client was closed before the result.
        """
        outcome: Outcome[Result] = Outcome()
        tasks: list[asyncio.Task[Result]] = []

        def start() -> None:
            tasks.append(self._loop.create_task(work))
            self._calls.add(tasks[0])
            tasks[0].add_done_callback(finish)

        def finish(task: asyncio.Task[Result]) -> None:
            self._calls.discard(task)
            error = (self._end or ClientClosed(_CLOSED)) if task.cancelled() else task.exception()
            outcome.set(None if error else task.result(), error)

        hooks.notice_fork()
        if threading.get_native_id() == self._native_id:
            work.close()
            raise RuntimeError("a callback for progress runs in the thread of the client, so it cannot call the client")
        with self._lock:
            if self._end is not None:
                work.close()
                raise self._end
            # In an empty context, because anyio takes the event loop of the caller from it.
            self._loop.call_soon_threadsafe(start, context=Context())
        try:
            return outcome.get()
        finally:
            if not outcome.is_set:
                with suppress(RuntimeError):  # the loop is closed
                    self._loop.call_soon_threadsafe(lambda: tasks[0].cancel())

    def notice_fork(self) -> None:
        """Handle a fork that was made in C."""
        hooks.notice_fork()

    def call_in_loop(self, call: Callable[[], object]) -> None:
        """Pass a call of any thread to the event loop, unless that has ended."""
        with suppress(RuntimeError):
            self._loop.call_soon_threadsafe(call)

    def stop(self, timeout_seconds: float | None = None) -> None:
        """Close the client and wait for the end of its thread."""
        self.was_closed = True
        self._is_needed.set()
        self._started.wait(timeout_seconds)
        for loop in self.loops:
            with suppress(RuntimeError):  # the loop is closed
                loop.call_soon_threadsafe(self._stop.set)
        self._thread.join(timeout_seconds)

    def abandon_after_fork(self) -> None:
        """Refuse calls in a forked process, because the thread does not exist there."""
        self._lock = threads.new_lock()  # another thread may have held it
        self._end = ClientClosed("this watch belongs to the parent process: open a new one after the fork")
        for loop in self.loops:
            loop.release_files()
        _abandoned.append(self)

    def _run(self) -> None:
        self._native_id = threading.get_native_id()
        try:
            if self._inherited and hooks.may_be_patched():
                self._is_needed.wait(_PATCH_SECONDS)
            self._loop = threads.Loop()
            self.loops.append(self._loop)
            with closing(self._loop):
                self._loop.run_until_complete(self._serve())
        except BaseException as error:
            self._end = self._end or ClientClosed(_STOPPED)
            if self._started.is_set or self._inherited:
                _logger.exception("the client has stopped after an unexpected error")
            for settings in self._inherited:
                settings.close()  # so they are stale
            self._started.set(error=error)

    async def _serve(self) -> None:
        try:
            async with self._open() as client:
                client.config._owner, client.locks._calls_in_thread = self, True
                for settings in self._inherited:
                    client.config._reload(settings)
                self._started.set(client)
                await self._stop.wait()
        finally:
            with self._lock:
                self._end = ClientClosed(_CLOSED if self.was_closed else _STOPPED)
            await asyncio.sleep(0)  # starts the last calls
            calls = asyncio.all_tasks() - {asyncio.current_task()}
            for call in calls:
                call.cancel()
            await asyncio.gather(*calls, return_exceptions=True)
            await self._loop.shutdown_asyncgens()


class _Part[Target](Part[Target], Unpicklable):
    """Blocking methods of one part of the client."""

    def __init__(
        self, background: Callable[[], _Background], select: Callable[[Client], Target], namespace: str
    ) -> None:
        self._background = background
        self._select = select
        self._namespace = namespace

    def __repr__(self) -> str:
        return f"<nacos_core.client.blocking.{type(self).__name__} namespace={self._namespace!r}>"

    def _find(self) -> tuple[_Background, Target]:
        background = self._background()
        return background, self._select(background.client)


class BlockingConfigClient(_Part[Configurations]):
    """The configurations of a namespace."""

    def __init__(self, background: Callable[[], _Background], namespace: str) -> None:
        super().__init__(background, lambda client: client.config, namespace)
        self._live: list[LiveSettings[Any]] = []

    def _remember(self, settings: LiveSettings[Any]) -> None:
        self._live = [*(each for each in self._live if not each._is_closed), settings]

    get = blocking(Configurations.get)
    live = blocking(Configurations.live, then=_remember)
    publish = blocking(Configurations.publish)
    remove = blocking(Configurations.remove)
    report = blocking(Configurations.report)
    watch = blocking_iterator(Configurations.watch)
    list = blocking_items(Configurations.list)
    stored = blocking(Configurations.stored)
    schema = blocking(Configurations.schema)
    delivery = blocking(Configurations.delivery)
    await_verdicts = blocking(Configurations.await_verdicts)
    history = blocking_items(Configurations.history)
    event = blocking(Configurations.event)
    diff = blocking(Configurations.diff)
    set = blocking(Configurations.set)
    unset = blocking(Configurations.unset)
    roll_back = blocking(Configurations.roll_back)
    export_archive = blocking(Configurations.export_archive)
    import_archive = blocking(Configurations.import_archive)
    export_folder = blocking(Configurations.export_folder)
    compare = blocking_items(Configurations.compare)
    promote = blocking(Configurations.promote)
    plan = blocking(Configurations.plan)
    apply = blocking(Configurations.apply)


class BlockingNamingClient(_Part[Services]):
    """The services of a namespace."""

    register = blocking(Services.register)
    register_batch = blocking(Services.register_batch)
    deregister = blocking(Services.deregister)
    list = blocking(Services.list)
    services = blocking(Services.services)
    select_one = blocking(Services.select_one)
    subscribe = blocking_iterator(Services.subscribe)
    watch = blocking_iterator(Services.watch)
    names = blocking_items(Services.names)
    stored = blocking_items(Services.stored)
    unchecked = blocking(Services.unchecked)
    update = blocking(Services.update)
    weights = blocking(Services.weights)
    shares = blocking_items(Services.shares)
    share = blocking(Services.share)
    reset_weights = blocking(Services.reset_weights)
    remove_unreachable = blocking(Services.remove_unreachable)
    history = blocking(Services.history)
    callers = blocking(Services.callers)
    dismiss = blocking(Services.dismiss)
    drain = blocking(Services.drain)
    served_only_by = blocking_items(Services.served_only_by)
    undrain = blocking(Services.undrain)
    nearest = blocking(Services.nearest)
    set_nearest = blocking(Services.set_nearest)


class BlockingLockClient(_Part[LockClient]):
    """The locks of the namespace."""

    hold = blocking_block(LockClient.hold)
    lead = blocking_block(LockClient.lead)


class BlockingClient(Unpicklable):
    """Client for the servers of one cluster, for any thread. Create it with ``connect``.

    A forked process gets a connection of its own at its first call. Registrations, watches and locks stay with the
    process that made them. Settings of ``config.live`` reload in both.
    """

    namespace: str
    config: BlockingConfigClient
    """The configurations of the namespace."""
    naming: BlockingNamingClient
    """The services of the namespace."""
    locks: BlockingLockClient
    """The locks of the namespace."""
    keys: LazyPart[BlockingKeys] = LazyPart("keys", "Keys")
    values: LazyPart[BlockingValues] = LazyPart("values", "Values")
    gray: LazyPart[BlockingGrayReleases] = LazyPart("gray", "GrayReleases")
    ai: LazyPart[BlockingAiRegistry] = LazyPart("ai", "AiRegistry")
    changes: LazyPart[BlockingChanges] = LazyPart("changes", "Changes")
    namespaces: LazyPart[BlockingNamespaces] = LazyPart("namespaces", "Namespaces")
    users: LazyPart[BlockingUsers] = LazyPart("accounts", "Users")
    roles: LazyPart[BlockingRoles] = LazyPart("accounts", "Roles")
    permissions: LazyPart[BlockingPermissions] = LazyPart("accounts", "Permissions")
    tokens: LazyPart[BlockingTokens] = LazyPart("accounts", "Tokens")
    access: LazyPart[BlockingAccess] = LazyPart("access", "Access")
    webhooks: LazyPart[BlockingWebhooks] = LazyPart("webhooks", "Webhooks")
    cluster: LazyPart[BlockingCluster] = LazyPart("cluster", "Cluster")
    backups: LazyPart[BlockingBackups] = LazyPart("backups", "Backups")
    places: LazyPart[BlockingPlaces] = LazyPart("places", "Places")
    matches: LazyPart[BlockingMatches] = LazyPart("matches", "Matches")

    def __init__(self, open: Callable[[], AbstractAsyncContextManager[Client]]) -> None:
        if not callable(open):
            raise TypeError("create a client with nacos_core.connect(ADDRESS)")
        hooks.notice_fork()
        hooks.install()
        self._open = open
        self._lock = threads.new_lock()
        self._is_closed = False
        self._tally = Tally()
        self._background: _Background | None = _Background(open)
        self.namespace = self._background.client.namespace
        self.config = BlockingConfigClient(self._running, self.namespace)
        self.naming = BlockingNamingClient(self._running, lambda client: client.naming, self.namespace)
        self.locks = BlockingLockClient(self._running, lambda client: client.locks, self.namespace)
        hooks.open_clients.add(self)

    def __repr__(self) -> str:
        state = " closed" if self._is_closed else ""
        return f"<nacos_core.BlockingClient namespace={self.namespace!r} server={self.server!r}{state}>"

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._close(None, error)

    @property
    def server(self) -> str | None:
        """Return the URL of the connected server; None if there is no connection."""
        hooks.notice_fork()
        return None if self._background is None else self._background.client.server

    @property
    def counters(self) -> Counters:
        """Return the numbers of reconnections, retries and bans so far. A forked process begins at 0."""
        hooks.notice_fork()
        return self._tally.read(0 if self._background is None else self._background.client._session.connections_count)

    def close(self) -> None:
        """Deregister the ephemeral instances of this client, and close the connection. Pending calls fail."""
        self._close(None)

    def _close(self, timeout_seconds: float | None, error: BaseException | None = None) -> None:
        hooks.notice_fork()
        with self._lock:
            self._is_closed = True
            hooks.open_clients.discard(self)
        if self._background is not None:
            if client := self._background.opened:
                client.naming._note_end(error)
                timeout_seconds = client.locks._extend_closing(timeout_seconds)
            self._background.stop(timeout_seconds)

    def _open_part(self, module: Any, name: str) -> Any:
        async def open(client: Client) -> object:
            return client._open_part(module, name)

        def find() -> tuple[_Background, object]:
            background = self._running()
            return background, background.wait_for(open(background.client))

        return getattr(module, f"Blocking{name}")(find)

    def _running(self) -> _Background:
        hooks.notice_fork()
        if self._background is not None:
            return self._background
        with self._lock:
            if self._is_closed:
                raise ClientClosed(_CLOSED)
            if self._background is None:
                self._background = _Background(self._open)
            return self._background

    def _list_loops(self) -> list[hooks.Loop]:
        return [] if (background := self._background) is None else list(background.loops)

    def _close_at_exit(self) -> None:
        self._close(_EXIT_SECONDS, getattr(sys, "last_value", None))  # an uncaught exception

    def _abandon_after_fork(self) -> None:
        self._lock, self._tally = threads.new_lock(), Tally()
        if self._background is not None:
            self._background.abandon_after_fork()
            self._background = None
        for each in self.config._live:
            each._leave_parent()
        # Connect at once if there are settings: a worker may only read them, and never call the client.
        if inherited := [each for each in self.config._live if not each._is_closed]:
            self._background = _Background(self._open, inherited)


_abandoned: Final[list[_Background]] = []
"""Clients of the parent process. The garbage collector would run their cleanup here."""


def connect(
    servers: str | Iterable[str] | None = None,
    *,
    namespace: str | None = None,
    username: str | None = None,
    password: str | None = None,
    cache: str | os.PathLike[str] | None = None,
    ca_file: str | os.PathLike[str] | None = None,
    cert_file: str | os.PathLike[str] | None = None,
    key_file: str | os.PathLike[str] | None = None,
    request_timeout_seconds: float = limits.CLIENT_REQUEST_SECONDS,
    grpc_port_offset: int = limits.GRPC_PORT_OFFSET,
    chance: random.Random | None = None,
    application: str | None = None,
    labels: Mapping[str, str] | None = None,
    context: str | bool = False,
    offline_folder: str | os.PathLike[str] | None = None,
) -> BlockingClient:
    """Connect to a cluster until the end of the ``with`` block, ``close()``, or the end of the program.

    The function returns immediately, even if no server responds. The client connects in the background and reconnects
    after each failure. All threads may use it at the same time.

    Address, namespace, login, folders and files for TLS that are None come from the environment (client.md). The
    defaults are ``http://127.0.0.1:8848`` and the namespace ``public``.

    Args:
        servers: members of one cluster as ``http://host:port``, in a list or separated by commas. With ``https://``,
            the HTTP and the gRPC port use TLS. A path, as in ``http://host:port/registry``, replaces ``/nacos``.
        username, password: set both or neither.
        cache: folder for the latest known data, which is returned while no server responds. None: no cache.
        ca_file: PEM file with trusted certificates. None: those of the system.
        cert_file, key_file: PEM files with the certificate of this client and its key, for servers that ask for one.
        request_timeout_seconds: maximum time for a request, including the search for a server.
        grpc_port_offset: distance of the gRPC port from the HTTP port.
        chance: random numbers for the choice of the first server and for ``select_one``. None: a new generator.
        application: name of this program, which the server shows in its lists of listeners and subscribers.
        labels: properties of this program, such as ``{"zone": "a"}``, by which gray releases can select it.
        context: the name of a context of ``nacos-core login``; True: the current one. It gives what neither the other
            arguments nor the environment give. A variable must not contradict the server or namespace of a named one.
        offline_folder: read configurations and services from this folder, in the form of ``dev --seed``, and use
            neither a server nor the cache. Writes raise ``Unreachable``, and locks ``NotSupported``.

    Raises:
        SettingsError: an argument is invalid.
    """
    import_all()  # in this thread, which may be the one of gevent
    open = partial(
        open_client,
        servers if servers is None or isinstance(servers, str) else list(servers),
        namespace=namespace,
        username=username,
        password=password,
        cache=None if cache is None else os.path.abspath(cache),  # a forked process may have another folder
        ca_file=ca_file,
        cert_file=cert_file,
        key_file=key_file,
        request_timeout_seconds=request_timeout_seconds,
        grpc_port_offset=grpc_port_offset,
        chance=chance,
        application=application,
        labels=labels,
        context=context,
        offline_folder=offline_folder and os.path.abspath(offline_folder),
    )
    try:
        return BlockingClient(open)
    except NacosCoreError as error:
        raise error.with_traceback(None) from None
