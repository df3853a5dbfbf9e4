"""Reads the outside checks of a rollout on the leader, beside its surveys: a slow answer delays no decision."""

from contextlib import AsyncExitStack
from typing import Final
from urllib.parse import urlsplit

import trio

from nacos_core.domain.rollouts.checks import NAMES, Checks
from nacos_core.errors import InvalidParameter
from nacos_core.features.changes.rollouts.checks import Reading, read_query, read_status
from nacos_core.features.changes.rollouts.reasons import say, verbatim, with_cause
from nacos_core.features.changes.rollouts.verdicts import Readings, Sample
from nacos_core.features.changes.store.reasons import Reason
from nacos_core.results.rollouts import Kind
from nacos_core.server.context import Context
from nacos_core.system.networks import NotAllowed, parse_networks
from nacos_core.system.outbound import Allowed, Caller, NoAnswer, NotReached, resolve

ANSWER_SECONDS: Final = 5.0
REQUESTS_COUNT_MAX: Final = 32
"""Requests of one rollout that run in parallel."""
INTERVAL_SECONDS_MAX: Final = 5.0
"""Time between two readings, or a quarter of the pause if that is shorter."""


def _find_allowed(context: Context, kind: Kind) -> Allowed:
    if kind == "health":
        return Allowed("--health-check-networks", context.settings.health_check_networks)
    return Allowed("--webhook-networks", context.settings.webhook_networks)


def _find_urls(checks: Checks) -> dict[Kind, str]:
    return {
        kind: checks.url if kind == "url" else checks.build_query_url() for kind in checks.kinds if kind != "health"
    }


async def check_reach(context: Context, checks: Checks) -> None:
    """Raise ``InvalidParameter`` if this member may not call a check."""
    if checks.health_path and not parse_networks(context.settings.health_check_networks):
        remedy = "give every member the networks of the instances"
        raise InvalidParameter(f"the health path cannot be read: --health-check-networks lists no network: {remedy}")
    for kind, url in _find_urls(checks).items():
        try:
            await resolve(_find_allowed(context, kind), urlsplit(url).hostname or "")
        except NotReached as error:
            raise InvalidParameter(f"{NAMES[kind]} cannot be read: {error}") from None


def explain_failure(error: NotReached) -> Reason:
    """Return why a request has no response. Each cause is also the code of a phrase."""
    if error.cause in ("tls", "request-failed"):
        reason = with_cause(say(error.cause), verbatim(error.arguments["detail"]))
    else:
        reason = say(error.cause, **error.arguments)
    is_of_connection = error.cause in ("tls", "connection-refused", "connection-timeout", "unreachable")
    return with_cause(say("no-connection"), reason) if is_of_connection else reason


class Prober:
    """Reads the checks of one round of a rollout again and again.

    Attributes:
        sample: the instances for the next reading.
        latest: None until the first reading has ended.
    """

    def __init__(self, context: Context, checks: Checks, pause_seconds: int, sample: Sample) -> None:
        self.sample = sample
        self.latest: Readings | None = None
        self._context = context
        self._checks = checks
        self._urls = _find_urls(checks)
        self._networks = parse_networks(context.settings.health_check_networks)
        self._interval_seconds = min(INTERVAL_SECONDS_MAX, max(1, pause_seconds / 4))
        self._callers: dict[Kind, Caller] = {}
        self._slots = trio.Semaphore(REQUESTS_COUNT_MAX)
        self._life = trio.CancelScope()

    def stop(self) -> None:
        """End ``run``."""
        self._life.cancel()

    async def run(self) -> None:
        """Read until ``stop`` is called."""
        context = self._context
        with self._life:
            async with AsyncExitStack() as stack:
                for kind in self._checks.kinds:
                    allowed, is_encrypted = (
                        _find_allowed(context, kind),
                        self._urls.get(kind, "")[:6].lower() == "https:",
                    )
                    caller = Caller(
                        allowed, context.background.run_in_thread, context.version, is_encrypted=is_encrypted
                    )
                    self._callers[kind] = await stack.enter_async_context(caller)
                while True:
                    self.latest = await self._read_all()
                    await trio.sleep(self._interval_seconds)

    async def _read_all(self) -> Readings:
        readings = Readings(self._context.log_clock.read_stamp(), self.sample, {})

        async def read(target: str, kind: Kind, url: str) -> None:
            readings.by_target[target] = await self._read(kind, url)

        async with trio.open_nursery() as nursery:
            for kind, url in self._urls.items():
                nursery.start_soon(read, kind, kind, url)
            for location in (*readings.sample.selected, *readings.sample.others):
                # Clients choose this host, so it must be an allowed address before it becomes part of a URL.
                if isinstance(self._networks.find(location.rpartition(":")[0]), NotAllowed):
                    readings.by_target[location] = Reading(
                        "unknown", say("forbidden", option="--health-check-networks")
                    )
                else:
                    nursery.start_soon(read, location, "health", self._checks.build_health_url(location))
        return readings

    async def _read(self, kind: Kind, url: str) -> Reading:
        try:
            async with self._slots:
                response = await self._callers[kind].call("GET", url, {"connection": "close"}, b"", ANSWER_SECONDS)
        except NotReached as error:
            return Reading("unknown", explain_failure(error), "hanging" if isinstance(error, NoAnswer) else "unreached")
        return read_query(response.status, response.body) if kind == "prometheus" else read_status(response.status)
