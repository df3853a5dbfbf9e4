"""The balancer for any HTTP library: which hosts are services, which requests are repeated, which name TLS checks."""

import re
from collections.abc import Iterable, Mapping
from typing import Final

from nacos_core.client import Client, Instance, ServiceName
from nacos_core.client.blocking import BlockingClient
from nacos_core.errors import SettingsError
from nacos_core.integrations.balancing import Balancer, Call, Failure, NoInstance
from nacos_core.integrations.bans import remember
from nacos_core.integrations.targets import Target, is_ip, list_targets

CONNECT_SECONDS: Final = 3.0
IDEMPOTENT: Final = frozenset({"GET", "HEAD", "OPTIONS", "TRACE", "PUT", "DELETE"})
_UNAVAILABLE: Final = frozenset({502, 503, 504})
_ROUTE_CHARACTERS_MAX: Final = 200
_ID: Final = re.compile(r"/(?!v\d+/)[^/\d]*\d[^/]*")
"""A part of a path with a digit. ``/orders/17`` and ``/orders/18`` are one route."""


class HttpBalancer(Balancer):
    """The state that the requests of one transport share."""

    bypass = "mount a plain transport"
    """How the user of its library sends a request past it."""

    def __init__(
        self,
        client: BlockingClient | Client,
        error_type: type[NoInstance],
        *,
        group: str,
        services: Iterable[str] | Mapping[str, str],
        prefer_cluster: str | None,
        metadata: Mapping[str, str] | None,
        attempts: int,
    ) -> None:
        super().__init__(client, group=group, prefer_cluster=prefer_cluster, metadata=metadata, attempts=attempts)
        self._error_type = error_type
        self._services: dict[str, ServiceName] = {}
        if isinstance(services, Mapping):
            pairs = list(services.items())
        else:
            names = [services] if isinstance(services, str) else services
            pairs = [(name.rpartition("@@")[2], name) for name in names]
        for host, text in pairs:
            if not re.fullmatch(r"[\w.-]+", host, re.ASCII):
                raise SettingsError(f"{host!r} cannot be the host of a service: use services={{'HOST': {text!r}}}")
            service = self._name(text)
            if self._services.setdefault(host.lower(), service) != service:
                raise SettingsError(f"two services have the host {host.lower()!r}: use services={{'HOST': {text!r}}}")
        self._misnamed: dict[Target, None] = {}
        """Targets whose certificate was refused. The other name of their instance is tried first."""

    def start_call(
        self, scheme: str, host: str, port: int | None, method: str, path: str, *, can_resend: bool
    ) -> HttpCall | None:
        """Return a call of the service that a host names; None if the host is an address.

        Raises:
            SettingsError: the host may be a service as well as a name in DNS.
        """
        service = self._services.get(host)
        if service is None and (host == "localhost" or is_ip(host)):
            return None
        if service is None and "." in host:
            raise SettingsError(
                f"cannot tell whether {host} is a service: list it in services=[...], or {self.bypass} for it"
            )
        if port is not None:
            raise SettingsError(f"a service has no port, got {host}:{port}: remove it, or {self.bypass}")
        is_repeatable = can_resend and method.upper() in IDEMPOTENT
        route = f"{method} {_ID.sub('/*', path[:_ROUTE_CHARACTERS_MAX])}"
        return HttpCall(self, service or ServiceName(self._group, host), route, is_repeatable, scheme, host)


class HttpCall(Call):
    """The attempts of one request. ``find`` or ``find_async`` comes first."""

    target: Target
    """The destination of the next attempt."""
    _balancer: HttpBalancer

    def __init__(
        self, balancer: HttpBalancer, service: ServiceName, route: str, is_repeatable: bool, scheme: str, host: str
    ) -> None:
        super().__init__(balancer, service, route, is_repeatable)
        self._scheme, self._host = scheme, host
        self._targets: list[Target] = []
        """The ways to reach the chosen instance."""
        if service not in balancer._services.values():
            self._hint = "; if its name has capitals, list it in services=[...]"

    @property
    def is_last_attempt(self) -> bool:
        """Return whether no other instance would get the call after a failure."""
        count = sum(len(each.having(self._metadata)) for each in (self._pool, self._pool.standby) if each is not None)
        return len(self._tried) + 1 >= min(self._balancer._attempts, count)

    def limit_connect(self, seconds: float | None) -> float | None:
        """Return the time for the next connection, given the caller's. Only the last attempt waits for all of that."""
        if self.is_last_attempt:
            return seconds
        return CONNECT_SECONDS if seconds is None else min(seconds, CONNECT_SECONDS)

    def refuse_address(self) -> NoInstance:
        """Return the error for an instance to which no connection can be made."""
        return self._balancer._error_type(f"{self._describe()} has an invalid address: {self.target.authority!r}")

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
        self.succeed()
        return False

    def retry_after_certificate(self) -> bool:
        """Note a refused certificate, which may have the other name of its instance. That saves later handshakes."""
        if self.target is self._targets[-1]:
            return self.retry_after(Failure.NOT_SENT)
        with self._balancer._lock:
            self._balancer._misnamed.pop(self._targets[-1], None)
            remember(self._balancer._misnamed, self.target, None)
        self.target = self._targets[-1]
        return True

    def _take(self, instance: Instance) -> None:
        super()._take(instance)
        targets = list_targets(instance, self._scheme, self._host)
        self._targets = sorted(targets, key=lambda each: each in self._balancer._misnamed)
        self.target = self._targets[0]
