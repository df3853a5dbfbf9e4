"""Calls by service name with httpx (docs/reference/python.md)."""

import ssl
from collections.abc import AsyncIterator, Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import Final

import httpx

from nacos_core.client import Client
from nacos_core.client.blocking import BlockingClient
from nacos_core.client.errors import reason_of
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.errors import SettingsError
from nacos_core.integrations import balancing
from nacos_core.integrations.balancing import Balancer, Call, Failure

_LIMITS: Final = httpx.Limits(max_connections=100, max_keepalive_connections=20, keepalive_expiry=1.5)
"""gunicorn closes an idle connection after 2 s and uvicorn after 5 s. A POST that is sent at that moment would fail."""


class NoInstance(balancing.NoInstance, httpx.ConnectError):
    """A service has no usable instance, or its instances are not known. Nothing was sent."""


class InvalidCall(SettingsError, httpx.TransportError):
    """The host may be a service or a web site, or the transport does not fit the call. Nothing was sent."""


class _TlsError(httpx.ReadError, ssl.SSLError):
    """An error of TLS after the handshake, which the asynchronous transport of httpx does not translate."""

    __str__ = Exception.__str__


class _TranslatedBody(httpx.AsyncByteStream):
    """The body of a response, whose errors of TLS are those of httpx."""

    def __init__(self, stream: httpx.AsyncByteStream) -> None:
        self._stream = stream

    async def __aiter__(self) -> AsyncIterator[bytes]:
        with _translate_errors():
            async for part in self._stream:
                yield part

    async def aclose(self) -> None:
        await self._stream.aclose()


class _NamedHost(bytes):
    """The host of an instance, with the name for which its certificate is checked.

    httpcore checks a certificate only when it connects, and reuses a connection if scheme, host and port are equal.
    These hosts are equal only if the names are, so each name has its own connections, also in the user's transport.
    """

    name: str

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _NamedHost) and self.name == other.name and super().__eq__(other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = bytes.__hash__


class _NamedUrl(httpx.URL):
    def __init__(self, url: httpx.URL, name: str) -> None:
        super().__init__(url)
        self._named_host = _NamedHost(url.raw_host)
        self._named_host.name = name

    @property
    def raw_host(self) -> bytes:
        return self._named_host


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
            raise InvalidCall("httpx.Client needs a blocking transport, such as httpx.HTTPTransport")
        self._balancer.notice_fork(self.close)
        with _translate_errors():
            if (call := self._start_call(request)) is None:
                return self._blocking.handle_request(request)
            call.find()
        while True:
            try:
                with _translate_errors():
                    response = self._blocking.handle_request(_direct(request, call))
            except httpx.TransportError as error:
                if not _retry_after(error, call):
                    call.explain(error)
                    raise
            else:
                if not call.retry_after_status(response.status_code):
                    return _restore(response, call)
                response.close()

    async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
        """Send a request of ``httpx.AsyncClient``."""
        if not isinstance(self._asynchronous, httpx.AsyncBaseTransport):
            raise InvalidCall("httpx.AsyncClient needs an asynchronous transport, such as httpx.AsyncHTTPTransport")
        with _translate_errors():
            if (call := self._start_call(request)) is None:
                return await self._asynchronous.handle_async_request(request)
            await call.find_async()
        while True:
            try:
                with _translate_errors():
                    response = await self._asynchronous.handle_async_request(_direct(request, call))
            except httpx.TransportError as error:
                if not _retry_after(error, call):
                    call.explain(error)
                    raise
            else:
                if not call.retry_after_status(response.status_code):
                    if isinstance(response.stream, httpx.AsyncByteStream):
                        response.stream = _TranslatedBody(response.stream)
                    return _restore(response, call)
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
        url, can_resend = request.url, isinstance(request.stream, httpx.ByteStream)
        return self._balancer.start_call(url.scheme, url.host, url.port, request.method, can_resend=can_resend)


@contextmanager
def _translate_errors() -> Iterator[None]:
    try:
        yield
    except SettingsError as error:
        raise InvalidCall(str(error)) from None
    except ssl.SSLError as error:
        raise _TlsError(str(error)) from error
    except httpx.NetworkError as error:
        error.args = (reason_of(error),)  # on trio, an error of TLS has no text
        raise


def _direct(request: httpx.Request, call: Call) -> httpx.Request:
    """Return a copy for the chosen instance."""
    target = call.target
    if not target.is_valid:
        raise call.refuse_address()
    try:
        url = request.url.copy_with(scheme=target.scheme, host=target.address[0], port=target.address[1])
    except httpx.InvalidURL as error:
        raise call.refuse_address() from error
    extensions = {"sni_hostname": target.name, **request.extensions}
    copy = httpx.Request(request.method, url, headers=request.headers, stream=request.stream, extensions=extensions)
    if target.is_addressed and copy.headers.get("Host") == request.url.netloc.decode():
        copy.headers["Host"] = url.netloc.decode()
    if target.scheme in ("https", "wss"):
        copy.url = _NamedUrl(url, extensions["sni_hostname"])
    return copy


def _restore(response: httpx.Response, call: Call) -> httpx.Response:
    if response.has_redirect_location:
        location = response.headers["Location"]
        if (restored := call.restore_location(location)) != location:
            response.headers["Location"] = restored
    return response


def _is_about_certificate(error: BaseException | None) -> bool:
    while error is not None and not isinstance(error, ssl.SSLCertVerificationError):
        error = error.__cause__ or error.__context__
    return error is not None


def _retry_after(error: httpx.TransportError, call: Call) -> bool:
    match error:
        case httpx.ConnectError() if _is_about_certificate(error):
            return call.retry_after(Failure.CERTIFICATE)
        case httpx.ConnectError() | httpx.ConnectTimeout():
            return call.retry_after(Failure.NOT_SENT)
        case httpx.NetworkError() | httpx.RemoteProtocolError():
            return call.retry_after(Failure.BROKEN)
        case httpx.ReadTimeout() | httpx.WriteTimeout():
            return call.retry_after(Failure.SLOW)
        case _:
            return False  # not the fault of the instance
