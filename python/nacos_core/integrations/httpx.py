"""Calls by service name with httpx, and with its fork httpx2 (docs/reference/python.md).

The two have the same names, but share no class. So a request decides which library sends it, and the errors of this
module belong to both.
"""

import ssl
from collections.abc import AsyncIterator, Iterable, Iterator, Mapping
from contextlib import contextmanager
from functools import cache
from typing import TYPE_CHECKING, Any, Final, TypeAlias, overload

import httpx2

from nacos_core.client import Client
from nacos_core.client.blocking import BlockingClient
from nacos_core.client.errors import reason_of
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.errors import SettingsError
from nacos_core.integrations import balancing
from nacos_core.integrations.balancing import Failure
from nacos_core.integrations.http_calls import HttpBalancer, HttpCall

try:
    import httpx
except ModuleNotFoundError:  # only httpx2 is a dependency of this package
    if not TYPE_CHECKING:
        httpx = httpx2

type Library = Any
"""One of the two modules."""
Request: TypeAlias = httpx.Request | httpx2.Request
Response: TypeAlias = httpx.Response | httpx2.Response
Transport: TypeAlias = httpx.BaseTransport | httpx.AsyncBaseTransport | httpx2.BaseTransport | httpx2.AsyncBaseTransport

_LIBRARIES: Final[tuple[Library, ...]] = tuple(dict.fromkeys((httpx, httpx2)))
"""Without httpx, and after ``httpx2.alias_httpx``, they are one module."""
_LIMITS: Final = {"max_connections": 100, "max_keepalive_connections": 20, "keepalive_expiry": 1.5}
"""gunicorn closes an idle connection after 2 s and uvicorn after 5 s. A POST that is sent at that moment would fail."""

if TYPE_CHECKING:
    from httpx import AsyncByteStream as _ByteStream
    from httpx import ConnectError as _ConnectError
    from httpx import ReadError as _ReadError
    from httpx import TransportError as _TransportError

    class _Transport(  # type: ignore[misc]  # the overloads below fit both
        httpx.BaseTransport, httpx.AsyncBaseTransport, httpx2.BaseTransport, httpx2.AsyncBaseTransport
    ): ...

else:

    def _unite(*names: str) -> type:
        bases = tuple(getattr(library, name) for library in _LIBRARIES for name in names)
        return type(names[0], bases, {"__module__": httpx.__name__})

    _Transport, _ByteStream = _unite("BaseTransport", "AsyncBaseTransport"), _unite("AsyncByteStream")
    _TransportError, _ConnectError, _ReadError = map(_unite, ("TransportError", "ConnectError", "ReadError"))


class NoInstance(balancing.NoInstance, _ConnectError):
    """A service has no usable instance, or its instances are not known. Nothing was sent."""


class InvalidCall(SettingsError, _TransportError):
    """The host may be a service or a web site, or the transport does not fit the call. Nothing was sent."""


class _TlsError(_ReadError, ssl.SSLError):
    """An error of TLS after the handshake, which the asynchronous transport of httpx does not translate."""

    __str__ = Exception.__str__


class _TranslatedBody(_ByteStream):
    """The body of a response, whose errors of TLS are those of httpx."""

    def __init__(self, stream: httpx.AsyncByteStream | httpx2.AsyncByteStream) -> None:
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


class _NamedUrl:
    """Goes in front of the class for URLs of a library."""

    raw_host = _NamedHost()


@cache
def _find_named_url(library: Library) -> type[Any]:
    return type("URL", (_NamedUrl, library.URL), {})


class ServiceTransport(_Transport):
    """A transport for the clients of httpx and httpx2 that sends ``http://SERVICE/path`` to an instance.

    Args:
        client: a blocking client. With ``AsyncClient``, it may also be an asynchronous one.
        group: the group of the services.
        services: names that a URL cannot express: with capitals or dots, or ``GROUP@@NAME``. A mapping gives each
            name a host of your choice.
        prefer_cluster: use other clusters only if this one has no working instance.
        metadata: use only instances with all these pairs.
        attempts: maximum number of attempts for a request.
        transport: sends the requests, for example ``httpx.HTTPTransport(verify=context)``. None: the library's default.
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
        transport: Transport | None = None,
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
        self._transports: list[Any] = [transport] if transport else list(_open_defaults())

    @overload
    def handle_request(self, request: httpx.Request) -> httpx.Response: ...
    @overload
    def handle_request(self, request: httpx2.Request) -> httpx2.Response: ...
    def handle_request(self, request: Request) -> Any:
        """Send a request of ``Client``."""
        library = _find_library(request)
        need = "{0}.Client needs a blocking transport, such as {0}.HTTPTransport"
        transport = self._choose(library.BaseTransport, need)
        self._balancer._notice_fork(self.close)
        with _translate_errors():
            if (call := self._start_call(request)) is None:
                return transport.handle_request(request)
            call.find()
        while True:
            try:
                with _translate_errors():
                    response = transport.handle_request(_direct(request, call))
            except library.TransportError as error:
                if not _retry_after(library, error, call):
                    call.explain(error)
                    raise
            else:
                if not call.retry_after_status(response.status_code):
                    return _restore(response, call)
                response.close()

    @overload
    async def handle_async_request(self, request: httpx.Request) -> httpx.Response: ...
    @overload
    async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response: ...
    async def handle_async_request(self, request: Request) -> Any:
        """Send a request of ``AsyncClient``."""
        library = _find_library(request)
        need = "{0}.AsyncClient needs an asynchronous transport, such as {0}.AsyncHTTPTransport"
        transport = self._choose(library.AsyncBaseTransport, need)
        with _translate_errors():
            if (call := self._start_call(request)) is None:
                return await transport.handle_async_request(request)
            await call.find_async()
        while True:
            try:
                with _translate_errors():
                    response = await transport.handle_async_request(_direct(request, call))
            except library.TransportError as error:
                if not _retry_after(library, error, call):
                    call.explain(error)
                    raise
            else:
                if not call.retry_after_status(response.status_code):
                    if isinstance(response.stream, library.AsyncByteStream):
                        response.stream = _TranslatedBody(response.stream)
                    return _restore(response, call)
                await response.aclose()

    def close(self) -> None:
        """Close the connections to instances. The Nacos client stays open."""
        for each in self._transports:
            if isinstance(each, httpx.BaseTransport | httpx2.BaseTransport):
                each.close()

    async def aclose(self) -> None:
        """Close the connections to instances. The Nacos client stays open."""
        for each in self._transports:
            if isinstance(each, httpx.AsyncBaseTransport | httpx2.AsyncBaseTransport):
                await each.aclose()

    def _choose(self, kind: type, need: str) -> Any:
        for each in self._transports:
            if isinstance(each, kind):
                return each
        raise InvalidCall(need.format(kind.__module__.partition(".")[0]))

    def _start_call(self, request: Request) -> HttpCall | None:
        url, can_resend = request.url, isinstance(request.stream, httpx.ByteStream | httpx2.ByteStream)
        return self._balancer.start_call(
            url.scheme, url.host, url.port, request.method, url.path, can_resend=can_resend
        )


def _open_defaults() -> Iterator[Transport]:
    """Yield the transports of both libraries now, because loading their certificates would block an event loop."""
    for library in _LIBRARIES:
        options = {"verify": library.create_ssl_context(), "limits": library.Limits(**_LIMITS)}
        yield from (library.HTTPTransport(**options), library.AsyncHTTPTransport(**options))


def _find_library(request: Request) -> Library:
    return httpx2 if isinstance(request, httpx2.Request) else httpx


@contextmanager
def _translate_errors() -> Iterator[None]:
    try:
        yield
    except SettingsError as error:
        raise InvalidCall(str(error)) from None
    except ssl.SSLError as error:
        raise _TlsError(str(error)) from error
    except (httpx.NetworkError, httpx2.NetworkError) as error:
        error.args = (reason_of(error),)  # on trio, an error of TLS has no text
        raise


def _direct(request: Request, call: HttpCall) -> Any:
    """Return a copy for the chosen instance."""
    library, target = _find_library(request), call.target
    if not target.is_valid:
        raise call.refuse_address()
    try:
        url = request.url.copy_with(scheme=target.scheme, host=target.address[0], port=target.address[1])
    except library.InvalidURL as error:
        raise call.refuse_address() from error
    extensions = {"sni_hostname": target.name, **request.extensions}
    timeouts = extensions.get("timeout", {})
    extensions["timeout"] = {**timeouts, "connect": call.limit_connect(timeouts.get("connect"))}
    copy = library.Request(request.method, url, headers=request.headers, stream=request.stream, extensions=extensions)
    if target.is_addressed and copy.headers.get("Host") == request.url.netloc.decode():
        copy.headers["Host"] = url.netloc.decode()
    if target.scheme in ("https", "wss"):
        copy.url = _find_named_url(library)(url)
        copy.url.raw_host = _NamedHost(url.raw_host)
        copy.url.raw_host.name = extensions["sni_hostname"]
    return copy


def _restore(response: Response, call: HttpCall) -> Response:
    if response.has_redirect_location:
        location = response.headers["Location"]
        if (restored := call.restore_location(location)) != location:
            response.headers["Location"] = restored
    return response


def _is_about_certificate(error: BaseException | None) -> bool:
    while error is not None and not isinstance(error, ssl.SSLCertVerificationError):
        error = error.__cause__ or error.__context__
    return error is not None


def _retry_after(library: Library, error: Exception, call: HttpCall) -> bool:
    match error:
        case library.ConnectError() if _is_about_certificate(error):
            return call.retry_after_certificate()
        case library.ConnectError() | library.ConnectTimeout():
            return call.retry_after(Failure.NOT_SENT)
        case library.NetworkError() | library.RemoteProtocolError():
            return call.retry_after(Failure.BROKEN)
        case library.ReadTimeout() | library.WriteTimeout():
            return call.retry_after(Failure.SLOW)
        case _:
            return False  # not the fault of the instance
