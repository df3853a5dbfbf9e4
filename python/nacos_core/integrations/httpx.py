"""Calls by service name with httpx (docs/python.md)."""

from collections.abc import Iterable, Mapping
from typing import Final

import httpx

from nacos_core.client import Client
from nacos_core.client.blocking import BlockingClient
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.errors import SettingsError
from nacos_core.integrations import balancing
from nacos_core.integrations.balancing import Balancer, Call, Failure

_LIMITS: Final = httpx.Limits(max_connections=100, max_keepalive_connections=20, keepalive_expiry=1.5)
"""gunicorn closes an idle connection after 2 s and uvicorn after 5 s. A POST that is sent at that moment would fail."""


class NoInstance(balancing.NoInstance, httpx.ConnectError):
    """A service has no usable instance, or its instances are not known. Nothing was sent."""


class ServiceTransport(httpx.BaseTransport, httpx.AsyncBaseTransport):
    """A transport for ``httpx.Client`` and ``httpx.AsyncClient`` that sends ``http://SERVICE/path`` to an instance.

    Args:
        client: a client of ``connect``. With ``httpx.AsyncClient``, it may also be one of ``open_client``.
        group: the group of the services.
        services: names that a URL cannot express: with capitals or dots, or ``GROUP@@NAME``. A mapping gives each
            name a host of your choice.
        prefer_cluster: use other clusters only if this one has no working instance.
        attempts: maximum number of attempts for a request.
        transport: sends the requests, for example ``httpx.HTTPTransport(verify=context)``. None: httpx's default.
    """

    def __init__(
        self,
        client: BlockingClient | Client,
        *,
        group: str = DEFAULT_GROUP,
        services: Iterable[str] | Mapping[str, str] = (),
        prefer_cluster: str | None = None,
        attempts: int = 3,
        transport: httpx.BaseTransport | httpx.AsyncBaseTransport | None = None,
    ) -> None:
        self._balancer = Balancer(
            client, group, services, prefer_cluster=prefer_cluster, attempts=attempts, error_type=NoInstance
        )
        self._blocking = self._asynchronous = transport
        if transport is None:
            context = httpx.create_ssl_context()
            self._blocking = httpx.HTTPTransport(verify=context, limits=_LIMITS)
            self._asynchronous = httpx.AsyncHTTPTransport(verify=context, limits=_LIMITS)

    def handle_request(self, request: httpx.Request) -> httpx.Response:
        """Send a request of ``httpx.Client``."""
        if not isinstance(self._blocking, httpx.BaseTransport):
            raise SettingsError("httpx.Client needs a blocking transport, such as httpx.HTTPTransport")
        self._balancer.notice_fork(self.close)
        if (call := self._start_call(request)) is None:
            return self._blocking.handle_request(request)
        call.find()
        while True:
            try:
                response = self._blocking.handle_request(_direct(request, call))
            except httpx.TransportError as error:
                if not _retry_after(error, call):
                    raise
            else:
                if not call.retry_after_status(response.status_code):
                    return response
                response.close()

    async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
        """Send a request of ``httpx.AsyncClient``."""
        if not isinstance(self._asynchronous, httpx.AsyncBaseTransport):
            raise SettingsError("httpx.AsyncClient needs an asynchronous transport, such as httpx.AsyncHTTPTransport")
        if (call := self._start_call(request)) is None:
            return await self._asynchronous.handle_async_request(request)
        await call.find_async()
        while True:
            try:
                response = await self._asynchronous.handle_async_request(_direct(request, call))
            except httpx.TransportError as error:
                if not _retry_after(error, call):
                    raise
            else:
                if not call.retry_after_status(response.status_code):
                    return response
                await response.aclose()

    def close(self) -> None:
        """Close the connections to instances. The Nacos client stays open."""
        if isinstance(self._blocking, httpx.BaseTransport):
            self._blocking.close()

    async def aclose(self) -> None:
        """Close the connections to instances. The Nacos client stays open."""
        if isinstance(self._asynchronous, httpx.AsyncBaseTransport):
            await self._asynchronous.aclose()

    def _start_call(self, request: httpx.Request) -> Call | None:
        can_resend = isinstance(request.stream, httpx.ByteStream)
        return self._balancer.start_call(request.url.host, request.url.port, request.method, can_resend=can_resend)


def _direct(request: httpx.Request, call: Call) -> httpx.Request:
    """Return a copy for the chosen instance. The Host header and the name for TLS remain those of the service."""
    host, port = call.address
    return httpx.Request(
        request.method,
        request.url.copy_with(host=host, port=port),
        headers=request.headers,
        stream=request.stream,
        extensions={"sni_hostname": request.url.host, **request.extensions},
    )


def _retry_after(error: httpx.TransportError, call: Call) -> bool:
    match error:
        case httpx.ConnectError() | httpx.ConnectTimeout():
            return call.retry_after(Failure.NOT_SENT)
        case httpx.NetworkError() | httpx.RemoteProtocolError():
            return call.retry_after(Failure.BROKEN)
        case httpx.ReadTimeout() | httpx.WriteTimeout():
            return call.retry_after(Failure.SLOW)
        case _:
            return False  # not the fault of the instance
