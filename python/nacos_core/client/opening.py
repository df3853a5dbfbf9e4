"""Open a client: a session with the servers, and the clients for configurations and services that use it."""

import logging
import os
import random
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import AbstractAsyncContextManager, aclosing, asynccontextmanager
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple, Self

import anyio
from anyio.abc import TaskGroup

from nacos_core import limits
from nacos_core.client import catching_up, contexts, environment
from nacos_core.client.administration.config import Configurations
from nacos_core.client.administration.naming import Services
from nacos_core.client.cache import Cache
from nacos_core.client.counters import Counters, Tally
from nacos_core.client.labels import connection_labels
from nacos_core.client.locks import LockClient
from nacos_core.client.login import Login, SavedLogin
from nacos_core.client.own_task import in_own_task
from nacos_core.client.parts import LazyPart
from nacos_core.client.processes import Unpicklable
from nacos_core.client.servers import ServerAddress, parse_servers
from nacos_core.client.session import Session
from nacos_core.client.tls import Tls, tls_for
from nacos_core.common.names import namespace_of
from nacos_core.common.wording import action
from nacos_core.errors import SettingsError

if TYPE_CHECKING:
    from nacos_core.client.administration.access import Access
    from nacos_core.client.administration.accounts import Permissions, Roles, Tokens, Users
    from nacos_core.client.administration.ai import AiRegistry
    from nacos_core.client.administration.backups import Backups
    from nacos_core.client.administration.changes import Changes
    from nacos_core.client.administration.cluster import Cluster
    from nacos_core.client.administration.gray import GrayReleases
    from nacos_core.client.administration.keys import Keys
    from nacos_core.client.administration.matches import Matches
    from nacos_core.client.administration.namespaces import Namespaces
    from nacos_core.client.administration.places import Places
    from nacos_core.client.administration.values import Values
    from nacos_core.client.administration.webhooks import Webhooks

_logger = logging.getLogger(__name__)


class Client(Unpicklable):
    """Client for the servers of one cluster. Create it with ``open_client``."""

    namespace: str
    config: Configurations
    """The configurations of the namespace."""
    naming: Services
    """The services of the namespace."""
    locks: LockClient
    """The locks of the namespace."""
    keys: LazyPart[Keys] = LazyPart("keys", "Keys")
    values: LazyPart[Values] = LazyPart("values", "Values")
    gray: LazyPart[GrayReleases] = LazyPart("gray", "GrayReleases")
    ai: LazyPart[AiRegistry] = LazyPart("ai", "AiRegistry")
    changes: LazyPart[Changes] = LazyPart("changes", "Changes")
    namespaces: LazyPart[Namespaces] = LazyPart("namespaces", "Namespaces")
    users: LazyPart[Users] = LazyPart("accounts", "Users")
    roles: LazyPart[Roles] = LazyPart("accounts", "Roles")
    permissions: LazyPart[Permissions] = LazyPart("accounts", "Permissions")
    tokens: LazyPart[Tokens] = LazyPart("accounts", "Tokens")
    access: LazyPart[Access] = LazyPart("access", "Access")
    webhooks: LazyPart[Webhooks] = LazyPart("webhooks", "Webhooks")
    cluster: LazyPart[Cluster] = LazyPart("cluster", "Cluster")
    backups: LazyPart[Backups] = LazyPart("backups", "Backups")
    places: LazyPart[Places] = LazyPart("places", "Places")
    matches: LazyPart[Matches] = LazyPart("matches", "Matches")

    def __new__(cls, *arguments: object, **named: object) -> Self:
        if len(arguments) == 1 or "servers" in named or not (arguments or named):
            raise TypeError("create a client with nacos_core.connect(ADDRESS), or with nacos_core.open_client(ADDRESS)")
        return super().__new__(cls)

    def __init__(self, config: Configurations, naming: Services, session: Session, namespace: str) -> None:
        self.config = config
        self.naming = naming
        self.namespace = namespace
        self._session = session
        self._tally = Tally()

    def __repr__(self) -> str:
        return f"<nacos_core.Client namespace={self.namespace!r} server={self.server!r}>"

    @property
    def server(self) -> str | None:
        """Return the URL of the connected server; None if there is no connection."""
        server = self._session.server
        return None if server is None else server.url

    @property
    def counters(self) -> Counters:
        """Return the numbers of reconnections, retries and bans so far."""
        return self._tally.read(self._session.connections_count)

    def _open_part(self, module: Any, name: str) -> Any:
        if name == "Keys":  # it publishes whole contents to servers that know no keys
            return module.Keys(self._session.remote, self.config)
        if name == "Places":
            return module.Places(self._session.remote, self._session)
        return getattr(module, name)(self._session.remote)


@asynccontextmanager
async def open_client(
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
) -> AsyncIterator[Client]:
    """Connect to a cluster while the block runs. At its end, the ephemeral instances of this client are removed.

    The function returns immediately, even if no server responds. The client connects in the background and reconnects
    after each failure. It runs under trio and under asyncio.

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
    import_all()
    if folder := offline_folder or environment.read("OFFLINE_FOLDER"):  # an image build has no login and no certificate
        async with _open_offline(folder, namespace, context, chance) as client:
            yield client
        return
    username, password = environment.complete_login(username, password)
    if (username is None) != (password is None):
        raise SettingsError("user name and password must be given together")
    if request_timeout_seconds <= 0:
        raise SettingsError(f"request_timeout_seconds must be positive, got {request_timeout_seconds:g}")
    named = _name_servers(servers)
    saved = _load_context(context, named, is_inherited=servers is None)
    if namespace is None:
        if isinstance(context, str):
            contexts.check_namespace(saved)
        namespace = environment.read("NAMESPACE") or saved.namespace
    addresses = parse_servers(saved.server if named is None else named, grpc_port_offset)
    files = _TlsFiles(ca_file, cert_file, key_file)
    if any(each.is_secure for each in addresses):  # without TLS, a file of the environment would be an error
        files = files.complete(saved)
    tls = tls_for(addresses, *files, option_names=("ca_file", "cert_file"))
    login: Login | None = SavedLogin(saved) if saved.token else None
    if username is not None and password is not None:
        seconds = max(limits.CLIENT_CONNECT_SECONDS, request_timeout_seconds / 2)
        login = Login(username, password, tls, timeout_seconds=seconds)
    async with run_client(
        Session,
        addresses,
        namespace=namespace_of(namespace),
        login=login,
        tls=tls,
        cache=environment.read("CACHE") if cache is None else cache,
        request_timeout_seconds=request_timeout_seconds,
        chance=chance,
        labels=connection_labels(
            application, labels, is_person=isinstance(login, SavedLogin) and bool(saved.expires_ms)
        ),
    ) as client:
        yield client


def _open_offline(
    folder: str | os.PathLike[str], namespace: str | None, context: str | bool, chance: random.Random | None
) -> AbstractAsyncContextManager[Client]:
    from nacos_core.client.offline import OfflineSession

    if namespace is None:
        namespace = environment.read("NAMESPACE") or _load_context(context, None, is_inherited=False).namespace
    return run_client(
        partial(OfflineSession, folder),
        parse_servers(environment.DEFAULT_SERVER),
        namespace=namespace_of(namespace),
        login=None,
        tls=None,
        cache=None,
        request_timeout_seconds=limits.CLIENT_REQUEST_SECONDS,
        chance=chance,
    )


@in_own_task
@asynccontextmanager
async def run_client(
    session_type: Callable[..., Session],
    servers: Sequence[ServerAddress],
    *,
    namespace: str,
    login: Login | None,
    tls: Tls | None,
    cache: str | os.PathLike[str] | None,
    request_timeout_seconds: float,
    chance: random.Random | None = None,
    labels: Mapping[str, str] | None = None,
) -> AsyncIterator[Client]:
    """Run a client with checked arguments while the block runs; see ``open_client``."""
    chance = chance or random.Random()
    namespace = namespace_of(namespace)
    session = session_type(
        servers=servers,
        labels=labels,
        namespace=namespace,
        login=login,
        tls=tls,
        request_timeout_seconds=request_timeout_seconds,
        rng=chance,
        on_push=lambda type, body: _push(client, type, body),
        on_move=lambda target: naming.register_before_move(target),
    )
    disk_cache = Cache(None if cache is None else Path(cache), servers, session.used_servers)
    naming: Services = Services(session, disk_cache, namespace, chance)
    async with aclosing(session), open_tasks() as tasks:
        config = Configurations(session, disk_cache, namespace, tasks)
        client: Client = Client(config, naming, session, namespace)
        client.locks = LockClient(session, tasks, namespace)
        session.outages.finders += (config._list_parts, naming._list_parts, naming.watches._list_parts)
        # Ctrl-C cancels all tasks, but the deregistrations still need the connection.
        tasks.start_soon(_run_within, connected := anyio.CancelScope(shield=True), session.run)
        for run in (config.run, config.run_reconnects, naming.run, naming.run_saving, naming.watches.run):
            tasks.start_soon(run)
        tasks.start_soon(client.locks.run)
        try:
            with catching_up.enlist(session, config, naming, tasks):
                yield client
        except BaseException as error:
            naming._note_end(error)
            raise
        finally:
            session.outages.close()
            try:
                await client.locks._resign_all()
                await naming._deregister_all()
                if not naming._has_crashed:
                    await config._reporter.say_goodbye()
            finally:
                connected.cancel()


def _name_servers(servers: str | Iterable[str] | None) -> str | None:
    """Return the servers of the argument or the environment, separated by commas; None if neither names any."""
    if servers is None:
        return environment.read("SERVER")
    return servers if isinstance(servers, str) else ",".join(servers)


class _TlsFiles(NamedTuple):
    """The files for TLS."""

    ca_file: str | os.PathLike[str] | None
    cert_file: str | os.PathLike[str] | None
    key_file: str | os.PathLike[str] | None

    def complete(self, saved: contexts.Context) -> _TlsFiles:
        """Add the files of the environment, or else of the context. A certificate and its key come from one place."""
        ca_file = self.ca_file or environment.read("CA_FILE") or saved.ca_file
        if self.cert_file is not None or self.key_file is not None:
            return self._replace(ca_file=ca_file)
        cert_file, key_file = environment.read("CERT_FILE"), environment.read("KEY_FILE")
        if cert_file is None and key_file is None:
            cert_file, key_file = saved.cert_file, saved.key_file
        return _TlsFiles(ca_file, cert_file, key_file)


def _load_context(wanted: str | bool, servers: str | None, *, is_inherited: bool) -> contexts.Context:
    """Return the context if it is for these servers, and otherwise one with the defaults.

    Args:
        is_inherited: the servers come from the environment, so the author of the program has not chosen them.
    """
    if wanted:
        if not (name := contexts.find_chosen() if wanted is True else wanted):
            raise SettingsError(t"there is no current context: run {action('login')} or {action('context use')}")
        found = contexts.load(name)
        if servers is None or found.owns(servers):
            return found
        if is_inherited and (wanted is not True or os.environ.get(contexts.VARIABLE)):
            raise SettingsError(contexts.explain_conflict(found, "NACOS_CORE_SERVER", servers))
        _logger.warning("ignoring the context %s, because an argument or a variable names another server", name)
    return contexts.Context("", environment.DEFAULT_SERVER)


def import_all() -> None:
    """Import the parts that most commands do without, so that no call of an application waits for them."""
    for name in ("building", "grpc_engine"):
        import_module(f"nacos_core.client.{name}")
    import_module("hashlib")


async def _run_within(scope: anyio.CancelScope, run: Callable[[], Awaitable[None]]) -> None:
    with scope:
        await run()


@asynccontextmanager
async def open_tasks() -> AsyncIterator[TaskGroup]:
    """Run tasks until the block ends. An exception of the block, an exit and Ctrl-C leave it without a group."""
    failure: BaseException | None = None
    try:
        async with anyio.create_task_group() as tasks:
            try:
                yield tasks
            except anyio.get_cancelled_exc_class():
                raise
            except BaseException as error:
                failure = error
            tasks.cancel_scope.cancel()
    except BaseExceptionGroup as group:  # trio raises KeyboardInterrupt in any task, and a callback may exit
        failure, others = group.split((SystemExit, KeyboardInterrupt))
        if others is not None:
            raise
        while isinstance(failure, BaseExceptionGroup):
            failure = failure.exceptions[0]
    if failure is not None:
        raise failure


def _push(client: Client, type: str, body: bytes) -> None:
    match type:
        case "ConfigChangeNotifyRequest":
            client.config.changed(body)
        case "NotifySubscriberRequest":
            client.naming.pushed(body)
        case "NamingFuzzyWatchSyncRequest":
            client.naming.watches.synced(body)
        case "NamingFuzzyWatchChangeNotifyRequest":
            client.naming.watches.changed(body)
        case "LockNotificationRequest":
            client.locks.notified(body)
        case _:
            pass
