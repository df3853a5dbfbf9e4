"""Sends requests to a target, only to addresses within ``--webhook-networks``, and never follows a redirect."""

import ssl
from base64 import b64encode
from importlib import import_module
from typing import TYPE_CHECKING, Final, Self

import trio

from nacos_core.features.webhooks import answers, formats
from nacos_core.features.webhooks.answers import NotDelivered
from nacos_core.system.authorities import trusting
from nacos_core.system.networks import Address, NotAllowed, parse_networks

if TYPE_CHECKING:
    from collections.abc import Sequence

    import httpx

    from nacos_core.features.webhooks.events import Event
    from nacos_core.features.webhooks.state import Target
    from nacos_core.server.context import Context

ATTEMPT_SECONDS: Final = 15.0
_CONNECT_SECONDS: Final = 5.0
_ANSWER_BYTES_MAX: Final = 64 * 1024


async def resolve(networks_text: str, host: str) -> list[Address]:
    """Return the addresses of a host that webhooks may connect to. Raise ``NotDelivered`` if there is none."""
    networks = parse_networks(networks_text)
    if not networks:  # do not even resolve the name
        raise NotDelivered("--webhook-networks lists no network: give every member the networks of the receivers")
    try:
        with trio.fail_after(_CONNECT_SECONDS):
            found = await trio.socket.getaddrinfo(host, None, type=trio.socket.SOCK_STREAM)
    except (OSError, UnicodeError, trio.TooSlowError):
        raise NotDelivered(f"the host {host} is not found") from None
    checked = {str(address[0]): networks.find(str(address[0])) for *_, address in found}
    if allowed := [each for each in checked.values() if not isinstance(each, NotAllowed)]:
        return allowed
    reasons = "; ".join(f"{ip}: {each.reason}" for ip, each in checked.items() if isinstance(each, NotAllowed))
    raise NotDelivered(f"--webhook-networks does not allow {host} ({reasons})")


class Sender:
    """Keeps the connection to one URL open between requests. Use it as a context manager."""

    def __init__(self, context: "Context", target: "Target") -> None:
        self._context = context
        self._target = target

    async def __aenter__(self) -> Self:
        run_in_thread = self._context.background.run_in_thread  # these steps take longer than heartbeats may wait
        for name in ("httpx", "httpcore"):
            await run_in_thread(import_module, name)
        import httpx

        is_encrypted = self._target.url.lower().startswith("https:")
        trusted = await run_in_thread(trusting, None) if is_encrypted else False
        # Not a client: that would log the URL, keep cookies and use proxies.
        self._transport = httpx.AsyncHTTPTransport(verify=trusted, trust_env=False)
        return self

    async def __aexit__(self, *error: object) -> None:
        await self._transport.aclose()

    async def send(self, id: str, events: "Sequence[Event]") -> None:
        """Make one attempt, and raise ``NotDelivered`` if it fails."""
        import httpx

        now_ms, cluster_id = self._context.wall_clock(), self._context.cluster.cluster_id
        try:
            with trio.fail_after(ATTEMPT_SECONDS):
                answer = await self._post(formats.build(self._target, id, events, now_ms, cluster_id))
        except trio.TooSlowError:
            raise NotDelivered(f"it does not answer within {ATTEMPT_SECONDS:g} s") from None
        except (httpx.ConnectError, httpx.ConnectTimeout, ssl.SSLError) as error:
            raise NotDelivered(f"no connection: {_explain(error)}") from None
        except (httpx.HTTPError, httpx.InvalidURL, UnicodeError) as error:
            raise NotDelivered(f"the request has failed: {type(error).__name__}") from None
        answers.check(self._target.format, answer, self._context.wall_clock())

    async def _post(self, request: formats.Request) -> answers.Answer:
        import httpx

        url = httpx.URL(request.url)
        host = url.raw_host.decode()
        headers = request.headers | {"host": url.netloc.decode(), "user-agent": f"nacos-core/{self._context.version}"}
        if url.userinfo:
            headers["authorization"] = "Basic " + b64encode(f"{url.username}:{url.password}".encode()).decode()
        extensions = {"sni_hostname": host, "timeout": {"connect": _CONNECT_SECONDS}}
        addresses = await resolve(self._context.settings.webhook_networks, host)  # for each request: names can move
        while True:
            checked = url.copy_with(host=str(addresses.pop(0)))
            built = httpx.Request("POST", checked, headers=headers, content=request.body, extensions=extensions)
            try:
                return await _read(await self._transport.handle_async_request(built))
            except (httpx.ConnectError, httpx.ConnectTimeout):
                if not addresses:
                    raise


async def _read(response: "httpx.Response") -> answers.Answer:
    body = b""
    try:
        async for chunk in response.aiter_raw():
            body += chunk
            if len(body) > _ANSWER_BYTES_MAX:
                break
    finally:
        await response.aclose()
    return answers.Answer(response.status_code, body, response.headers.get("retry-after", ""))


def _explain(error: BaseException) -> str:
    """Return the reason that the system gives for a failed connection."""
    cause: BaseException | None = error
    reason = "it is not accepted in time"
    while cause is not None:
        if isinstance(cause, ssl.SSLError):
            return f"TLS has failed: {getattr(cause, 'verify_message', None) or cause.reason}"
        if isinstance(cause, OSError):
            reason = "it is refused" if isinstance(cause, ConnectionRefusedError) else "the address cannot be reached"
        cause = cause.exceptions[0] if isinstance(cause, BaseExceptionGroup) else cause.__cause__ or cause.__context__
    return reason
