"""Asks an application whether it can serve: the argument ``ready`` of all registrations, and the URL of ``run``."""

import inspect
import logging
import pkgutil
import threading
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Final

import anyio
import anyio.from_thread
import anyio.lowlevel
from msgspec.structs import replace

from nacos_core.client import NamingClient, ServerRefused
from nacos_core.domain.naming.model import NOT_READY_ABILITY, NOT_READY_KEY
from nacos_core.errors import SettingsError

ASK_SECONDS: Final = 1.0
"""Pause between two questions."""
ANSWER_SECONDS: Final = 5.0
"""An application that needs longer for its answer is not ready."""
VALID_SECONDS: Final = ASK_SECONDS + ANSWER_SECONDS
NO_ANSWER: Final = f"ready has not answered within {ANSWER_SECONDS:g} s"
_BODY_SECONDS: Final = 1.0

type Ready = Callable[[], bool | Awaitable[bool]] | str
"""A function, or its name as ``module:function``."""

_logger = logging.getLogger(__name__)


def check_ready(ready: object) -> None:
    """Raise ``SettingsError`` unless this is a ``Ready`` or None."""
    if not (ready is None or callable(ready) or (isinstance(ready, str) and ":" in ready.strip(":"))):
        raise SettingsError(f"ready must be a function, or a name such as 'shop:is_ready', got {ready!r}")


def find_loop() -> anyio.lowlevel.EventLoopToken | None:
    """Return the event loop that runs in this thread."""
    with suppress(RuntimeError):
        return anyio.lowlevel.current_token()
    return None


class Readiness:
    """The questions to one process. Ask from one thread, because libraries such as Django connect once in each.

    Args:
        loop: runs a coroutine, which may use the connections of the application. None: a loop of its own does.
    """

    def __init__(self, service: str, ready: Ready, loop: anyio.lowlevel.EventLoopToken | None) -> None:
        self._service, self._ready, self._loop = service, ready, loop
        self._reason = ""

    def ask(self, ended: threading.Event) -> bool:
        """Return whether the application is ready. An error counts as a no. Log each new reason until ``ended``."""
        try:
            answer = self._call()
            reason = "" if answer else f"ready returned {answer!r}"
        except Exception as error:
            reason = f"ready raised {type(error).__name__}: {error}".removesuffix(": ")
        if reason and reason != self._reason and not ended.is_set():
            _logger.warning("this process is not ready for service %s: %s", self._service, reason)
        self._reason = reason
        return not reason

    def _call(self) -> object:
        answer = (pkgutil.resolve_name(self._ready) if isinstance(self._ready, str) else self._ready)()
        if not inspect.isawaitable(answer):
            return answer

        async def wait() -> object:
            with anyio.fail_after(ANSWER_SECONDS):
                return await answer

        return anyio.run(wait) if self._loop is None else anyio.from_thread.run(wait, token=self._loop)


async def withdraw(naming: NamingClient, service: str, ip: str, port: int, group: str, cluster: str) -> None:
    """Take an instance that cannot serve out of the lists, until it is registered again.

    It stays registered, so that a drain lasts and the server can tell this from a planned stop. Unhealthy is not
    enough: Dubbo and the protection threshold call such instances. At Nacos, disabled is not enough either, because
    any edit by an operator overrides it. There the instance is removed.
    """
    key = naming._namespace, group, service
    own = [each for each in naming._registered.of(key) if (each.ip, each.port, each.cluster) == (ip, port, cluster)]
    if own and naming._session.find_connection(NOT_READY_ABILITY):
        marked = replace(own[0], healthy=False, enabled=False, metadata=own[0].metadata | {NOT_READY_KEY: "true"})
        with suppress(ServerRefused):  # a removal passes all limits
            await naming._add(key, [marked], or_later=True)
            return
    await naming.deregister(service, ip, port, group=group, cluster=cluster)


async def ask_health_url(url: str) -> str:
    """Return how a health URL has failed; empty for a status of 2xx."""
    import httpx2

    with anyio.move_on_after(ANSWER_SECONDS):
        try:
            # As in the probes of Kubernetes: a certificate rarely names the address at which its process is asked.
            async with (
                httpx2.AsyncClient(trust_env=False, verify=False, timeout=None) as http,
                http.stream("GET", url) as response,
            ):
                with anyio.move_on_after(_BODY_SECONDS):  # a server logs an error if its reader hangs up
                    async for _ in response.aiter_raw():
                        pass
                return "" if response.is_success else f"answers with status {response.status_code}"
        except (httpx2.HTTPError, httpx2.InvalidURL) as error:
            return f"cannot be read: {str(error) or type(error).__name__}"
    return f"does not answer within {ANSWER_SECONDS:g} s"
