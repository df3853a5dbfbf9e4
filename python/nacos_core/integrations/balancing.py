"""Calls by service name, for any HTTP library: which hosts are services, which instance is next, when to retry."""

import os
import random
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from enum import Enum, auto
from typing import Final

import anyio.to_thread

from nacos_core.client import Client, ClientError, Instance, ServiceName, threads
from nacos_core.client.blocking import BlockingClient
from nacos_core.errors import SettingsError
from nacos_core.integrations.targets import Address, Target, address_of, is_ip, list_targets
from nacos_core.system.clock import monotonic_seconds

_AVOID_SECONDS: Final = 10.0
"""Time for which an instance that has failed gets calls only if there is no other."""
_REMEMBERED_COUNT_MAX: Final = 1000
_IDEMPOTENT: Final = frozenset({"GET", "HEAD", "OPTIONS", "TRACE", "PUT", "DELETE"})
_UNAVAILABLE: Final = frozenset({502, 503, 504})


class NoInstance(ClientError):
    """A service has no usable instance, or its instances are not known. Nothing was sent."""


class Failure(Enum):
    """The ways in which an attempt fails."""

    NOT_SENT = auto()
    CERTIFICATE = auto()
    """The certificate of the instance was refused, so nothing was sent."""
    BROKEN = auto()
    """The connection ended without a response."""
    UNAVAILABLE = auto()
    SLOW = auto()


class Balancer:
    """The state that the calls of one transport share. Any thread may use it."""

    def __init__(
        self,
        client: BlockingClient | Client,
        group: str,
        services: Iterable[str] | Mapping[str, str],
        prefer_cluster: str | None,
        attempts: int,
        error_type: type[NoInstance],
    ) -> None:
        if not isinstance(client, BlockingClient | Client):
            raise SettingsError(
                f"client must come from connect, open_client or node.client(), got {type(client).__name__}"
            )
        if attempts < 1:
            raise SettingsError(f"attempts must be at least 1, got {attempts}")
        self.client, self.attempts, self.error_type = client, attempts, error_type
        self._group, self._cluster = group, prefer_cluster
        self._services: dict[str, ServiceName] = {}
        if isinstance(services, Mapping):
            pairs = list(services.items())
        else:
            names = [services] if isinstance(services, str) else services
            pairs = [(name.rpartition("@@")[2], name) for name in names]
        for host, text in pairs:
            named_group, _, name = text.rpartition("@@")
            service = ServiceName(named_group or group, name)
            if not name or not re.fullmatch(r"[\w.-]+", host, re.ASCII):
                raise SettingsError(f"{host!r} cannot be the host of a service: use services={{'HOST': {text!r}}}")
            if self._services.setdefault(host.lower(), service) != service:
                raise SettingsError(f"two services have the host {host.lower()!r}: use services={{'HOST': {text!r}}}")
        self._avoided: dict[Address, float] = {}
        self._misnamed: dict[Target, None] = {}
        """Targets whose certificate was refused. The other name of their instance is tried first."""
        self._lock = threads.new_lock()
        self._rng = random.Random()
        self._process_id = os.getpid()

    def notice_fork(self, drop_connections: Callable[[], None]) -> None:
        """Drop the parent's connections in a forked process, or both would read each other's responses."""
        if self._process_id != os.getpid():
            with self._lock:
                if self._process_id != os.getpid():
                    drop_connections()
                    self._rng.seed()  # or all workers would choose the same instances
                    self._process_id = os.getpid()

    def start_call(self, scheme: str, host: str, port: int | None, method: str, *, can_resend: bool) -> Call | None:
        """Return a call of the service that a host names; None if the host is an address.

        Raises:
            SettingsError: the host may be a service as well as a name in DNS.
        """
        service = self._services.get(host)
        if service is None and (host == "localhost" or is_ip(host)):
            return None
        if service is None and "." in host:
            raise SettingsError(
                f"cannot tell whether {host} is a service: list it in services=[...], or mount a plain transport for it"
            )
        if port is not None:
            raise SettingsError(f"a service has no port, got {host}:{port}: remove it, or mount a plain transport")
        is_repeatable = can_resend and method.upper() in _IDEMPOTENT
        return Call(self, service or ServiceName(self._group, host), scheme, host, is_repeatable)

    def choose(self, instances: Sequence[Instance]) -> Instance:
        """Choose by weight: among instances that have not just failed, and of these among the preferred cluster."""
        if self._avoided:
            now = monotonic_seconds()
            instances = [each for each in instances if self._avoided.get(address_of(each), 0) <= now] or instances
        if self._cluster is not None:
            instances = [each for each in instances if each.cluster == self._cluster] or instances
        return self._rng.choices(instances, [each.weight for each in instances])[0]

    def report(self, address: Address, *, has_failed: bool) -> None:
        """Note the result of an attempt."""
        with self._lock:
            self._avoided.pop(address, None)
            if has_failed:
                self._avoided[address] = monotonic_seconds() + _AVOID_SECONDS
                if len(self._avoided) > _REMEMBERED_COUNT_MAX:
                    del self._avoided[next(iter(self._avoided))]

    def report_name(self, refused: Target, other: Target) -> None:
        """Note that the certificate of an instance may have its other name. That saves later calls a handshake."""
        with self._lock:
            self._misnamed.pop(other, None)
            self._misnamed[refused] = None
            if len(self._misnamed) > _REMEMBERED_COUNT_MAX:
                del self._misnamed[next(iter(self._misnamed))]


class Call:
    """The attempts of one request. ``find`` or ``find_async`` comes first."""

    target: Target
    """The destination of the next attempt."""

    def __init__(self, balancer: Balancer, service: ServiceName, scheme: str, host: str, is_repeatable: bool) -> None:
        self._balancer, self._service, self._is_repeatable = balancer, service, is_repeatable
        self._scheme, self._host = scheme, host
        self._targets: list[Target] = []
        """The ways to reach the chosen instance."""
        self._instances: Sequence[Instance] = ()
        self._tried: list[Address] = []

    def find(self) -> None:
        """Choose the first instance. Only a service without known instances needs a request to the server."""
        client = self._balancer.client
        if not isinstance(client, BlockingClient):
            raise SettingsError("blocking calls need a client of nacos_core.connect")
        if not (found := self._peek()):
            with self._explain_lookup():
                loop, naming = client.naming._find()
                found = loop.wait_for(naming._find_usable(self._service.name, self._service.group))
        self._start(found)

    async def find_async(self) -> None:
        """Do the same without blocking the event loop."""
        client = self._balancer.client
        if found := self._peek():
            self._start(found)
        elif isinstance(client, BlockingClient):
            await anyio.to_thread.run_sync(self.find, abandon_on_cancel=True)
        else:
            with self._explain_lookup():
                found = await client.naming._find_usable(self._service.name, self._service.group)
            self._start(found)

    def refuse_address(self) -> NoInstance:
        """Return the error for an instance to which no connection can be made."""
        return self._balancer.error_type(f"{self._describe()} has an invalid address: {self.target.authority!r}")

    def restore_location(self, location: str) -> str:
        """Return the target of a redirect as the caller would name it."""
        if not self.target.is_addressed:
            return location
        return self.target.restore_location(location, f"{self._scheme}://{self._host}")

    def explain(self, error: Exception) -> None:
        """Add a note to the last error if the call used TLS although its URL does not say so."""
        if self.target.scheme != self._scheme:
            error.add_note(
                f"The instance {self.target.authority} of {self._describe()} is marked secure. It must use TLS, with a"
                f" trusted certificate for {self._host} or {self.target.address[0]}."
            )

    def retry_after_status(self, status: int) -> bool:
        """Note a response. Return whether to send the request again, to the new ``target``."""
        if status in _UNAVAILABLE:
            return self.retry_after(Failure.UNAVAILABLE)
        self._balancer.report(self.target.address, has_failed=False)
        return False

    def retry_after(self, failure: Failure) -> bool:
        """Note a failure. Return whether to send the request again, to the new ``target``."""
        if failure is Failure.CERTIFICATE and self.target is not self._targets[-1]:
            self._balancer.report_name(self.target, self._targets[-1])
            self.target = self._targets[-1]
            return True
        self._balancer.report(self.target.address, has_failed=True)
        self._tried.append(self.target.address)
        is_unsent = failure in (Failure.NOT_SENT, Failure.CERTIFICATE)
        is_safe = is_unsent or (self._is_repeatable and failure is not Failure.SLOW)
        if not is_safe or len(self._tried) >= self._balancer.attempts:
            return False
        if others := [each for each in self._peek() or self._instances if address_of(each) not in self._tried]:
            self._choose(others)
            return True
        return failure is Failure.BROKEN  # the instance may only have closed an idle connection

    def _peek(self) -> Sequence[Instance]:
        client: BlockingClient | Client | None = self._balancer.client
        if isinstance(client, BlockingClient):
            client = client._background.opened if client._background else None
        return () if client is None else client.naming._peek_usable(self._service.name, self._service.group)

    def _start(self, found: Sequence[Instance]) -> None:
        self._instances = found or self._peek()
        if not self._instances:
            hint = "" if self._service in self._balancer._services.values() else _HINT
            raise self._balancer.error_type(f"{self._describe()} has no healthy, enabled instance with a weight{hint}")
        self._choose(self._instances)

    def _choose(self, instances: Sequence[Instance]) -> None:
        targets = list_targets(self._balancer.choose(instances), self._scheme, self._host)
        self._targets = sorted(targets, key=lambda each: each in self._balancer._misnamed)
        self.target = self._targets[0]

    @contextmanager
    def _explain_lookup(self) -> Iterator[None]:
        try:
            yield
        except ClientError as error:
            raise self._balancer.error_type(f"cannot find the instances of {self._describe()}: {error}") from error

    def _describe(self) -> str:
        group, name = self._service
        return f"service {name} (group {group}, namespace {self._balancer.client.namespace})"


_HINT: Final = "; if its name has capitals, list it in services=[...]"
