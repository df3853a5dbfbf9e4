"""HTTP requests to URLs that users name. They reach only the networks that an option lists, and follow no redirect."""

import ssl
from base64 import b64encode
from collections.abc import Awaitable, Callable, Mapping
from importlib import import_module
from typing import TYPE_CHECKING, Any, Final, NamedTuple, Self

import trio

from nacos_core.system.authorities import trusting
from nacos_core.system.networks import Address, NotAllowed, parse_networks

if TYPE_CHECKING:
    import httpx2

BODY_BYTES_MAX: Final = 64 * 1024
"""A longer body of a response is cut."""
_CONNECT_SECONDS: Final = 5.0

CAUSES: Final = {
    "no-networks": "{option} lists no network: give every member the networks of the receivers",
    "unknown-host": "the host {host} is not found",
    "forbidden-host": "{option} does not allow {host} ({detail})",
    "connection-refused": "no connection: it is refused",
    "connection-timeout": "no connection: it is not accepted in time",
    "unreachable": "no connection: the address cannot be reached",
    "tls": "no connection: TLS has failed: {detail}",
    "timeout": "it does not answer within {seconds} s",
    "request-failed": "the request has failed: {detail}",
}
"""The message for each cause of ``NotReached``."""


class NotReached(Exception):
    """A request has no response. The message contains neither the path of the URL nor its credentials.

    Attributes:
        cause: one of ``CAUSES``.
        arguments: the variable parts of its message.
    """

    def __init__(self, cause: str, **arguments: str) -> None:
        super().__init__(CAUSES[cause].format(**arguments))
        self.cause, self.arguments = cause, arguments


class NoAnswer(NotReached):
    """The receiver has accepted the connection, but has not answered in time."""


class Allowed(NamedTuple):
    """The networks that requests may reach."""

    option: str
    networks_text: str


class Response(NamedTuple):
    """An HTTP response."""

    status: int
    body: bytes
    headers: Mapping[str, str]


async def resolve(allowed: Allowed, host: str) -> list[Address]:
    """Return the allowed addresses of a host. Raise ``NotReached`` if there is none."""
    networks = parse_networks(allowed.networks_text)
    if not networks:  # do not even resolve the name
        raise NotReached("no-networks", option=allowed.option)
    try:
        with trio.fail_after(_CONNECT_SECONDS):
            found = await trio.socket.getaddrinfo(host, None, type=trio.socket.SOCK_STREAM)
    except OSError, UnicodeError, trio.TooSlowError:
        raise NotReached("unknown-host", host=host) from None
    checked = {str(address[0]): networks.find(str(address[0])) for *_, address in found}
    if addresses := [each for each in checked.values() if not isinstance(each, NotAllowed)]:
        return addresses
    reasons = "; ".join(f"{ip}: {each.reason}" for ip, each in checked.items() if isinstance(each, NotAllowed))
    raise NotReached("forbidden-host", option=allowed.option, host=host, detail=reasons)


class Caller:
    """Keeps connections open between requests. Use it as a context manager.

    Args:
        is_encrypted: it calls an ``https`` URL. It must then call no other host: connections are kept by address.
    """

    def __init__(
        self, allowed: Allowed, run_in_thread: Callable[..., Awaitable[Any]], version: str, *, is_encrypted: bool
    ) -> None:
        self._allowed = allowed
        self._run_in_thread = run_in_thread
        self._version = version
        self._is_encrypted = is_encrypted

    async def __aenter__(self) -> Self:
        for name in ("httpx2", "httpcore2"):  # these steps take longer than heartbeats may wait
            await self._run_in_thread(import_module, name)
        import httpx2

        trusted = await self._run_in_thread(trusting, None) if self._is_encrypted else False
        # Not a client: that would log the URL, keep cookies and use proxies.
        self._transport = httpx2.AsyncHTTPTransport(verify=trusted, trust_env=False)
        return self

    async def __aexit__(self, *error: object) -> None:
        await self._transport.aclose()

    async def call(self, method: str, url: str, headers: Mapping[str, str], body: bytes, seconds: float) -> Response:
        """Return the response to one request. Raise ``NotReached`` if none arrives within ``seconds``."""
        import httpx2

        failure = NotReached

        async def trace(event: str, details: object) -> None:
            nonlocal failure
            if event == "http11.send_request_headers.started":
                failure = NoAnswer

        try:
            with trio.fail_after(seconds):
                return await self._call(method, httpx2.URL(url), dict(headers), body, trace)
        except trio.TooSlowError:
            raise failure("timeout", seconds=f"{seconds:g}") from None
        except (httpx2.ConnectError, httpx2.ConnectTimeout, ssl.SSLError) as error:
            raise _explain(error) from None
        except (httpx2.HTTPError, httpx2.InvalidURL, UnicodeError) as error:
            raise NotReached("request-failed", detail=type(error).__name__) from None

    async def _call(
        self, method: str, url: httpx2.URL, headers: dict[str, str], body: bytes, trace: object
    ) -> Response:
        import httpx2

        host = url.raw_host.decode()
        headers |= {"host": url.netloc.decode(), "user-agent": f"nacos-core/{self._version}"}
        if url.userinfo:
            headers["authorization"] = "Basic " + b64encode(f"{url.username}:{url.password}".encode()).decode()
        extensions = {"sni_hostname": host, "timeout": {"connect": _CONNECT_SECONDS}, "trace": trace}
        addresses = await resolve(self._allowed, host)  # for each request: names can move
        while True:
            checked = url.copy_with(host=str(addresses.pop(0)))
            built = httpx2.Request(method, checked, headers=headers, content=body, extensions=extensions)
            try:
                return await _read(await self._transport.handle_async_request(built))
            except httpx2.ConnectError, httpx2.ConnectTimeout:
                if not addresses:
                    raise


async def _read(response: httpx2.Response) -> Response:
    body = b""
    try:
        async for chunk in response.aiter_raw():
            body += chunk
            if len(body) > BODY_BYTES_MAX:
                break
    finally:
        await response.aclose()
    return Response(response.status_code, body, response.headers)


def _explain(error: BaseException) -> NotReached:
    """Return the reason that the system gives for a failed connection."""
    cause: BaseException | None = error
    reason = "connection-timeout"
    while cause is not None:
        if isinstance(cause, ssl.SSLError):
            return NotReached("tls", detail=str(getattr(cause, "verify_message", None) or cause.reason))
        if isinstance(cause, OSError):
            reason = "connection-refused" if isinstance(cause, ConnectionRefusedError) else "unreachable"
        cause = cause.exceptions[0] if isinstance(cause, BaseExceptionGroup) else cause.__cause__ or cause.__context__
    return NotReached(reason)
