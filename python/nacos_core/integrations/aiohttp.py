"""Calls by service name with aiohttp (docs/reference/python.md)."""

from collections.abc import Iterable, Mapping

import aiohttp
from multidict import CIMultiDictProxy
from yarl import URL

from nacos_core.client import Client
from nacos_core.client.blocking import BlockingClient
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.errors import SettingsError
from nacos_core.integrations import balancing
from nacos_core.integrations.balancing import Failure
from nacos_core.integrations.http_calls import HttpBalancer, HttpCall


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
                response = await handler(request)
            except aiohttp.ClientConnectionError as error:
                if not _retry_after(error, call):
                    call.explain(error)
                    raise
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
        response._headers = response._cache["headers"] = CIMultiDictProxy(headers)  # aiohttp has no public way
    return response


def _retry_after(error: aiohttp.ClientConnectionError, call: HttpCall) -> bool:
    match error:
        case aiohttp.ClientConnectorCertificateError():
            return call.retry_after_certificate()
        case aiohttp.ClientConnectorError() | aiohttp.ConnectionTimeoutError() | NoInstance():
            return call.retry_after(Failure.NOT_SENT)
        case _:
            return call.retry_after(Failure.SLOW if isinstance(error, TimeoutError) else Failure.BROKEN)
