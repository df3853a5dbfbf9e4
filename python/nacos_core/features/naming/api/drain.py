"""Endpoints that drain an instance before its process stops. The code that does it is imported at its first use."""

from typing import TYPE_CHECKING, Final

from msgspec.structs import replace

from nacos_core.common.names import Key
from nacos_core.errors import Denied
from nacos_core.features.naming.api.parameters import IP, PORT, SERVICE, may_read_services, number
from nacos_core.features.naming.drain_report import TIMEOUT_SECONDS_DEFAULT, WAIT_SECONDS_MAX, DrainReport
from nacos_core.features.naming.tasks.drain_coordinator import Drain
from nacos_core.features.naming.tasks.drain_member import drains_of
from nacos_core.server.authorization import REFUSED
from nacos_core.server.call import Call, Deferred
from nacos_core.server.context import Context
from nacos_core.server.endpoint import DELETE, POST, endpoint
from nacos_core.server.parameters import Parameters
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import CONFLICT, JSON, VALIDATION, Reply, failure

if TYPE_CHECKING:
    from nacos_core.consensus.membership.observations import Row

_PATHS: Final = ("/nacos/v3/admin/ns/instance/drain", "/nacos/v3/client/ns/instance/drain")


class DrainedAddress(Parameters):
    service: Key = SERVICE
    ip: str = IP
    port: int = PORT


class TimedDrain(DrainedAddress):
    timeout_seconds: float | None = number("timeoutSeconds", "Time for the acknowledgements, up to 600 (default: 15).")
    cache_seconds: float | None = number("cacheSeconds", "Further wait for the caches of callers, up to 600.")


@endpoint(POST(*_PATHS), access="permission", response=DrainReport, statuses=(404, 409))
def drain_instance(call: Call, asked: TimedDrain) -> Deferred:
    """Take a registration offline, and answer with 200 once all subscribers have acknowledged a list without it."""
    timeout_seconds = TIMEOUT_SECONDS_DEFAULT if asked.timeout_seconds is None else asked.timeout_seconds
    cache_seconds = asked.cache_seconds or 0
    for name, seconds in (("timeoutSeconds", timeout_seconds), ("cacheSeconds", cache_seconds)):
        if not 0 <= seconds <= WAIT_SECONDS_MAX:
            raise RequestError(
                400, VALIDATION, f"Param '{name}' must be from 0 to {WAIT_SECONDS_MAX}, got {seconds:g}."
            )
    drain = _prepare(call, asked.service, asked.ip, asked.port)

    async def run() -> DrainReport | Reply:
        report = await drain.run(timeout_seconds, cache_seconds)
        if _lacks_login(call) or not may_read_services(call, *asked.service):
            report.waiting = []
        report.waiting = [
            replace(each, service=None) if each.service and not may_read_services(call, *each.service) else each
            for each in report.waiting
        ]
        return Reply(409, JSON, failure(CONFLICT, report)) if report.problems else report

    return call.start(run, is_waiting=True)


@endpoint(DELETE(*_PATHS), access="permission", response=str, statuses=(404, 409))
async def undo_drain(call: Call, asked: DrainedAddress) -> str:
    """Bring a drained instance online again."""
    return await _prepare(call, asked.service, asked.ip, asked.port).undo()


def is_drained(call: Call, service: Key, ip: str, port: int) -> bool:
    """Return whether an address is drained."""
    return call.context.hub.naming.drain_state(service, (ip, port))[2]


async def end_drain(call: Call, service: Key, ip: str, port: int) -> None:
    """Undo the drain of an address that an operator enables, if it has one."""
    if is_drained(call, service, ip, port):
        await _prepare(call, service, ip, port).undo()


async def answer_member(context: Context, question: str) -> "list[Row]":
    """Answer the member that coordinates a drain."""
    return drains_of(context).answer(question)


def _prepare(call: Call, service: Key, ip: str, port: int) -> "Drain":
    if _lacks_login(call) and call.request.remote_ip != ip:
        text = f"On this path, {call.request.remote_ip} may drain only its own address, not {ip}"
        raise Denied(f"{REFUSED} {text}: use {_PATHS[0]} with a login.")
    return Drain(call, service, ip, port)


def _lacks_login(call: Call) -> bool:
    """Return whether an application calls without a user, which ``--auth console`` allows."""
    return call.context.authenticator is not None and call.request.user is None
