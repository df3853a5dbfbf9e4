"""Calls by service name with aiohttp (docs/reference/python.md)."""

import asyncio
from collections.abc import Iterable, Mapping
from functools import cache
from typing import Any, Final

import aiohttp
from multidict import CIMultiDictProxy
from yarl import URL

from nacos_core.client import Client
from nacos_core.client.blocking import BlockingClient
from nacos_core.client.choice import Address
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.errors import SettingsError
from nacos_core.integrations import balancing
from nacos_core.integrations.balancing import Failure
from nacos_core.integrations.bans import remember
from nacos_core.integrations.http_calls import IDEMPOTENT, HttpBalancer, HttpCall

PROBE_AFTER_SECONDS: Final = 0.1
PROBE_SECONDS: Final = 1.0
"""Shorter than the time to connect with other libraries, because all attempts share the total time of a request."""

type _Probes = dict[Address, tuple[float, asyncio.Task[bool]]]
"""The latest probe of each instance, and the time of its start."""


class NoInstance(balancing.NoInstance, aiohttp.ClientConnectionError):
    """A service has no usable instance, or its instances are not known. Nothing was sent."""


class InvalidCall(SettingsError, aiohttp.ClientError):
    """The host may be a service or a web site. Nothing was sent."""


class ServiceMiddleware:
    """A middleware for ``aiohttp.ClientSession`` that sends ``http://SERVICE/path`` to an instance.

    Args:
        client, group, services, prefer_cluster, metadata, attempts: as for ``ServiceTransport``.
    """

    def __init__(
        self,
        client: BlockingClient | Client,
        *,
        group: str = DEFAULT_GROUP,
        services: Iterable[str] | Mapping[str, str] = (),
        prefer_cluster: str | None = None,
        metadata: Mapping[str, str] | None = None,
        attempts: int = 3,
    ) -> None:
        self._balancer = HttpBalancer(
            client,
            NoInstance,
            group=group,
            services=services,
            prefer_cluster=prefer_cluster,
            metadata=metadata,
            attempts=attempts,
        )
        self._balancer.bypass = "pass middlewares=()"
        self._probes: _Probes = {}

    async def __call__(
        self, request: aiohttp.ClientRequest, handler: aiohttp.ClientHandlerType
    ) -> aiohttp.ClientResponse:
        """Send a request of a session."""
        self._balancer._notice_fork()
        if (call := self._start_call(request)) is None:
            return await handler(request)
        await call.find_async()
        url, host, name = request.url, request.headers["Host"], request.server_hostname
        request.proxy = None
        while True:
            try:
                _direct(request, call, url, host, name)
                response = await _Attempt(request, call, self._probes).send(handler)
            except aiohttp.ClientConnectionError as error:
                if not _retry_after(error, call):
                    last = _keep_from_repetition(error) if request.method in IDEMPOTENT else error
                    call.explain(last)
                    raise last from last.__cause__
            except TimeoutError:  # the total time of the request is over
                call.retry_after(Failure.SLOW)
                raise
            else:
                if not call.retry_after_status(response.status):
                    return _restore(response, call)
                response.close()
            finally:  # an outer middleware may send the request again
                request.url, request.headers["Host"], request.server_hostname = url, host, name

    def _start_call(self, request: aiohttp.ClientRequest) -> HttpCall | None:
        url, can_resend = request.url, isinstance(request.body, bytes | aiohttp.BytesPayload)
        port = None if url.is_default_port() else url.port
        try:
            return self._balancer.start_call(
                url.scheme, url.host or "", port, request.method, url.path, can_resend=can_resend
            )
        except SettingsError as error:
            raise InvalidCall(str(error)) from None


class _Attempt:
    """One attempt, which ends early if its instance has vanished.

    A middleware can neither set the timeout for connecting, nor tell connecting from the wait for a free connection of
    the pool. So if a request is not sent soon, a connection of our own probes the instance.
    """

    def __init__(self, request: aiohttp.ClientRequest, call: HttpCall, probes: _Probes) -> None:
        task = asyncio.current_task()
        assert task is not None, "aiohttp runs in a task"
        self._request, self._call, self._probes, self._task = request, call, probes, task
        self._response_class: Any = request.response_class
        self._probe: asyncio.Task[bool] | None = None
        self._is_waiting, self._has_given_up = True, False

    async def send(self, handler: aiohttp.ClientHandlerType) -> aiohttp.ClientResponse:
        cancels_count = self._task.cancelling()
        timer = self._task.get_loop().call_later(PROBE_AFTER_SECONDS, self._start_probe)
        self._request.response_class = self._create_response  # type: ignore[assignment]
        try:
            return await handler(self._request)
        except asyncio.CancelledError:
            if self._has_given_up and self._task.uncancel() <= cancels_count:
                raise aiohttp.ConnectionTimeoutError(f"Connection timeout to host {self._request.url}") from None
            if self._is_waiting and self._probe is not None and not _has_connected(self._probe):
                self._call._bans.note_unreachable(self._call.address)  # the total time is over
            raise
        finally:
            self._is_waiting, self._request.response_class = False, self._response_class
            timer.cancel()

    def _create_response(self, *arguments: Any, **named: Any) -> Any:
        """aiohttp calls this as it sends the request."""
        self._is_waiting = False
        return _extend(self._response_class)(*arguments, **named)

    def _start_probe(self) -> None:
        if not self._is_waiting:
            return
        loop, address = self._task.get_loop(), self._call.address
        started_at, self._probe = self._probes.get(address, (0.0, None))
        if self._probe is None or self._probe.get_loop() is not loop or loop.time() > started_at + PROBE_SECONDS:
            total_seconds = self._request.session.timeout.total
            seconds = min(PROBE_SECONDS, total_seconds / 3) if total_seconds else PROBE_SECONDS
            self._probe = loop.create_task(_try_connection(address, seconds))
            remember(self._probes, address, (loop.time(), self._probe))
        self._probe.add_done_callback(self._end_probe)

    def _end_probe(self, probe: asyncio.Task[bool]) -> None:
        if self._is_waiting and not _has_connected(probe) and not self._call.is_last_attempt:
            self._has_given_up = self._task.cancel()  # ``asyncio.timeout`` would cancel later, when it may be sent


async def _try_connection(address: Address, timeout_seconds: float) -> bool:
    try:
        async with asyncio.timeout(timeout_seconds):
            transport, _ = await asyncio.get_running_loop().create_connection(asyncio.Protocol, *address)
    except OSError:
        return False
    transport.close()
    return True


def _has_connected(probe: asyncio.Task[bool]) -> bool:
    return probe.done() and not probe.cancelled() and probe.result()


@cache
def _extend(response_class: type) -> type:
    """Return a class of responses whose headers can be replaced."""

    def read_headers(self: Any) -> Any:
        return self.restored_headers or super(extended, self).headers

    extended: Any = type(response_class.__name__, (response_class,), {"restored_headers": None})
    extended.headers = property(read_headers)
    return extended  # type: ignore[no-any-return]


def _keep_from_repetition(error: aiohttp.ClientConnectionError) -> aiohttp.ClientConnectionError:
    """Replace the errors after which aiohttp would call the middleware again, and so double the attempts."""
    is_repeated = isinstance(error, aiohttp.ClientOSError | aiohttp.ServerDisconnectedError)
    if not is_repeated or isinstance(error, aiohttp.ClientConnectorError):
        return error
    reset = aiohttp.ClientConnectionResetError(str(error))
    reset.__cause__ = error
    return reset


def _direct(request: aiohttp.ClientRequest, call: HttpCall, url: URL, host: str, name: str | None) -> None:
    target = call.target
    if not target.is_valid:
        raise call.refuse_address()
    try:
        request.url = url.with_scheme(target.scheme).with_host(target.address[0]).with_port(target.address[1])
    except ValueError as error:
        raise call.refuse_address() from error
    if target.is_addressed and host == url.host_port_subcomponent:
        request.headers["Host"] = target.authority
    if request.is_ssl():
        request.server_hostname = name or target.name


def _restore(response: aiohttp.ClientResponse, call: HttpCall) -> aiohttp.ClientResponse:
    location = response.headers.get("Location", "")
    if 300 <= response.status < 400 and (restored := call.restore_location(location)) != location:
        headers = response.headers.copy()
        headers["Location"] = restored
        response.restored_headers = CIMultiDictProxy(headers)  # type: ignore[attr-defined]
    return response


def _retry_after(error: aiohttp.ClientConnectionError, call: HttpCall) -> bool:
    match error:
        case aiohttp.ClientConnectorCertificateError():
            return call.retry_after_certificate()
        case aiohttp.ClientConnectorError() | aiohttp.ConnectionTimeoutError() | NoInstance():
            return call.retry_after(Failure.NOT_SENT)
        case _:
            return call.retry_after(Failure.SLOW if isinstance(error, TimeoutError) else Failure.BROKEN)
