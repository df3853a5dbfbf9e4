"""Calls by service name, for any library: which instance is next, and when to retry (docs/reference/python.md)."""

import os
import random
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from enum import Enum, auto
from types import MappingProxyType
from typing import Final

import anyio.to_thread

from nacos_core.client import Client, ClientError, Instance, ServiceName, threads
from nacos_core.client.blocking import BlockingClient
from nacos_core.client.choice import EMPTY, Address, Pool, address_of, check_metadata
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.errors import SettingsError
from nacos_core.integrations.bans import Bans, remember

_selections: Final[ContextVar[Mapping[str, Mapping[str, str]]]] = ContextVar("selections", default=MappingProxyType({}))


class NoInstance(ClientError):
    """A service has no usable instance, or its instances are not known. Nothing was sent."""


class Failure(Enum):
    """The ways in which an attempt fails."""

    NOT_SENT = auto()
    """No connection was made."""
    BROKEN = auto()
    """The connection ended without a response."""
    UNAVAILABLE = auto()
    """The instance has answered that it cannot serve now."""
    SLOW = auto()
    """The response did not arrive in time."""


@contextmanager
def selecting(service: str, metadata: Mapping[str, str] | None) -> Iterator[None]:
    """Send the calls of a service inside this block only to instances with this metadata, with any library.

    The block concerns the current thread or task. Without a matching instance, a call raises ``NoInstance``.
    Testers reach a version in this way also while its share of the calls is 0.
    """
    token = _selections.set({**_selections.get(), service: check_metadata(metadata)})
    try:
        yield
    finally:
        _selections.reset(token)


class Balancer:
    """Chooses instances from a local list, and bans those that fail. Any thread may use it.

    Args:
        client: a blocking client. For ``start_async``, it may also be an asynchronous one.
        group: the group of the services. A name may have its own, as in ``GROUP@@NAME``.
        prefer_cluster: use other clusters only if this one has no working instance.
        metadata: use only instances with all these pairs. The pairs of ``selecting`` override them.
        attempts: maximum number of attempts for a call.
    """

    _error_type: Callable[[str], NoInstance] = NoInstance

    def __init__(
        self,
        client: BlockingClient | Client,
        *,
        group: str = DEFAULT_GROUP,
        prefer_cluster: str | None = None,
        metadata: Mapping[str, str] | None = None,
        attempts: int = 3,
    ) -> None:
        if not isinstance(client, BlockingClient | Client):
            raise SettingsError(
                f"client must come from connect, open_client or node.client(), got {type(client).__name__}"
            )
        if attempts < 1:
            raise SettingsError(f"attempts must be at least 1, got {attempts}")
        self._client, self._attempts, self._group = client, attempts, group
        self._clusters = frozenset(() if prefer_cluster is None else (prefer_cluster,))
        self._metadata = check_metadata(metadata)
        self._bans: dict[ServiceName, Bans] = {}
        self._lock = threads.new_lock()
        self._rng = random.Random()
        self._process_id = os.getpid()

    def start(self, service: str, *, route: str = "", is_repeatable: bool = False) -> Call:
        """Choose the instance for the first attempt of a call. Only a service without known instances needs a request.

        Args:
            route: names the operation. One that fails at several instances bans none of them.
            is_repeatable: the operation may run twice. Otherwise it is retried only if it was not sent.

        Raises:
            NoInstance: there is none.
        """
        self._notice_fork()
        call = Call(self, self._name(service), route, is_repeatable)
        call.find()
        return call

    async def start_async(self, service: str, *, route: str = "", is_repeatable: bool = False) -> Call:
        """Do the same without blocking the event loop."""
        self._notice_fork()
        call = Call(self, self._name(service), route, is_repeatable)
        await call.find_async()
        return call

    def _notice_fork(self, drop_connections: Callable[[], None] = lambda: None) -> None:
        """Drop the parent's connections in a forked process, or both would read each other's responses."""
        if self._process_id != os.getpid():
            with self._lock:
                if self._process_id != os.getpid():
                    drop_connections()
                    self._rng.seed()  # or all workers would choose the same instances
                    self._process_id = os.getpid()

    def _name(self, text: str) -> ServiceName:
        if not isinstance(text, str) or not text.rpartition("@@")[2]:
            raise SettingsError(f"service must be a name, got {text!r}")
        group, _, name = text.rpartition("@@")
        return ServiceName(group or self._group, name)

    def _find_bans(self, service: ServiceName) -> Bans:
        if (found := self._bans.get(service)) is None:
            with self._lock:
                found = self._bans.get(service) or Bans(lambda: self._client._tally.add(bans=1))
                remember(self._bans, service, found)
        return found

    def _peek(self, service: ServiceName) -> Pool:
        client: BlockingClient | Client | None = self._client
        if isinstance(client, BlockingClient):
            client = client._background.opened if client._background else None
        return EMPTY if client is None else client.naming._peek_usable(service.name, service.group)


class Call:
    """The attempts of one call. Report the end of each with ``succeed`` or ``retry_after``."""

    instance: Instance
    """The instance for the next attempt."""
    address: tuple[str, int]
    """Its host and port."""
    _hint = ""

    def __init__(self, balancer: Balancer, service: ServiceName, route: str, is_repeatable: bool) -> None:
        self._balancer, self._service, self._route, self._is_repeatable = balancer, service, route, is_repeatable
        self._bans, self._metadata = balancer._find_bans(service), balancer._metadata
        if selections := _selections.get():
            selected = selections.get("@@".join(service)) or selections.get(service.name) or {}
            self._metadata = {**self._metadata, **selected}
        self._pool = EMPTY
        self._tried: list[Address] = []

    def find(self) -> None:
        """Choose the first instance."""
        client = self._balancer._client
        if not isinstance(client, BlockingClient):
            raise SettingsError("blocking calls need a client of nacos_core.connect")
        if not (found := self._balancer._peek(self._service)):
            with self._explain_lookup():
                loop, naming = client.naming._find()
                found = loop.wait_for(naming._find_usable(self._service.name, self._service.group))
        self._start(found)

    async def find_async(self) -> None:
        """Do the same without blocking the event loop."""
        client = self._balancer._client
        if found := self._balancer._peek(self._service):
            self._start(found)
        elif isinstance(client, BlockingClient):
            await anyio.to_thread.run_sync(self.find, abandon_on_cancel=True)
        else:
            with self._explain_lookup():
                found = await client.naming._find_usable(self._service.name, self._service.group)
            self._start(found)

    def succeed(self) -> None:
        """Note that the instance has answered. An error of the application is an answer too."""
        self._bans.note_success(self.address, self._route)

    def retry_after(self, failure: Failure) -> bool:
        """Note a failure. Return whether to send the call again, to the new ``address``."""
        self._pool = self._balancer._peek(self._service) or self._pool
        if failure is Failure.NOT_SENT:
            self._bans.note_unreachable(self.address)
        else:
            self._bans.note_failure(self.address, self._route, self._pool)
        self._tried.append(self.address)
        is_safe = failure is Failure.NOT_SENT or (self._is_repeatable and failure is not Failure.SLOW)
        if not is_safe or len(self._tried) >= self._balancer._attempts:
            return False
        if not self._choose() and failure is not Failure.BROKEN:  # the instance may only have closed an idle connection
            return False
        self._balancer._client._tally.add(retries=1)
        return True

    def _start(self, found: Pool) -> None:
        self._pool = found or self._balancer._peek(self._service)
        if not self._choose():
            lack = f" and the metadata {self._metadata}" if self._pool else ""
            lack += self._pool.explain_withheld() or ("" if self._pool else self._hint)
            raise self._balancer._error_type(f"{self._describe()} has no healthy, enabled instance with a weight{lack}")

    def _choose(self) -> bool:
        """Choose by weight: among instances that are not banned, and of these among the preferred cluster."""
        wanted, banned = self._pool.having(self._metadata), self._bans.current()
        pools = [wanted.without(banned), wanted]
        if standby := self._pool.standby:
            pools.insert(1, standby.having(self._metadata).without(banned))
        for pool in pools:
            for part in (pool.in_clusters(self._balancer._clusters), pool):
                if (chosen := part.choose(self._balancer._rng, self._tried)) is not None:
                    self._take(chosen)
                    return True
        return False

    def _take(self, instance: Instance) -> None:
        self.instance, self.address = instance, address_of(instance)

    @contextmanager
    def _explain_lookup(self) -> Iterator[None]:
        try:
            yield
        except ClientError as error:
            raise self._balancer._error_type(f"cannot find the instances of {self._describe()}: {error}") from error

    def _describe(self) -> str:
        group, name = self._service
        return f"service {name} (group {group}, namespace {self._balancer._client.namespace})"
