"""Endpoints that drain an instance before its process stops."""

from typing import Final

from msgspec.structs import replace

from nacos_core.common.names import Key
from nacos_core.common.wording import action
from nacos_core.domain.naming.drain_limits import TIMEOUT_SECONDS_DEFAULT, WAIT_SECONDS_MAX
from nacos_core.errors import Denied
from nacos_core.features.naming.api.parameters import (
    GROUP_INPUT,
    IP,
    PORT,
    check_services,
    may_read_services,
    number,
    service_key,
)
from nacos_core.features.naming.tasks.drain_address import join, run_each
from nacos_core.features.naming.tasks.drain_coordinator import Drain
from nacos_core.features.naming.tasks.drain_member import Answer, Question, drains_of
from nacos_core.features.naming.topics import SERVICES_AT, Address
from nacos_core.results.naming import DrainReport
from nacos_core.server.authorization import ANY, REFUSED, passes
from nacos_core.server.call import Call, Deferred
from nacos_core.server.context import Context
from nacos_core.server.endpoint import DELETE, POST, endpoint
from nacos_core.server.parameters import OTHER_NAMESPACE_NAMES, Input, Parameters, composed
from nacos_core.server.response_styles import MissingParameter, RequestError
from nacos_core.server.responses import CONFLICT, JSON, NOT_FOUND, VALIDATION, Reply, failure

_PATHS: Final = ("/nacos/v3/admin/ns/instance/drain", "/nacos/v3/client/ns/instance/drain")
_NAMED_COUNT: Final = 50


def _read_scope(call: Call, name: str | None, namespace: str | None, group: str | None) -> Key:
    if name:
        return service_key(call, namespace or "", group or "", name)
    if name is not None:  # such as an unset variable, which must not mean all services
        raise MissingParameter("serviceName")
    return (namespace or "").strip(), (group or "").strip(), ""


class DrainedAddress(Parameters):
    scope: Key = composed(
        _read_scope,
        Input("serviceName", "Only this service (default: all services of the address)."),
        Input("namespaceId", "Namespace (default: public for one service, otherwise all).", also=OTHER_NAMESPACE_NAMES),
        GROUP_INPUT,
    )
    """An empty part stands for all."""
    ip: str = IP
    port: int = PORT


class TimedDrain(DrainedAddress):
    timeout_seconds: float | None = number("timeoutSeconds", "Time for the acknowledgements, up to 600 (default: 15).")
    cache_seconds: float | None = number(
        "cacheSeconds", "Further wait for the caches of callers, up to 600 (default: 35 if Java subscribes, or 0)."
    )


@endpoint(POST(*_PATHS), access="permission", response=DrainReport, statuses=(404, 409))
def drain_instance(call: Call, asked: TimedDrain) -> Deferred:
    """Take an address offline, and answer with 200 once all subscribers have acknowledged a list without it."""
    timeout_seconds = TIMEOUT_SECONDS_DEFAULT if asked.timeout_seconds is None else asked.timeout_seconds
    for name, seconds in (("timeoutSeconds", timeout_seconds), ("cacheSeconds", asked.cache_seconds or 0)):
        if not 0 <= seconds <= WAIT_SECONDS_MAX:
            raise RequestError(
                400, VALIDATION, f"Param '{name}' must be from 0 to {WAIT_SECONDS_MAX}, got {seconds:g}."
            )

    async def run_one(drain: Drain) -> DrainReport:
        report = await drain.run(timeout_seconds, asked.cache_seconds)
        if _lacks_login(call) or not may_read_services(call, *drain.service):
            report.waiting = []
        return report

    async def run() -> DrainReport | Reply:
        drains = await _prepare_all(call, asked)
        report = join(await run_each(drains, run_one))
        report.services = [each.service for each in drains]
        report.waiting = [
            replace(each, service=None) if each.service and not may_read_services(call, *each.service) else each
            for each in report.waiting
        ]
        _conclude(call, asked, report)
        return Reply(409, JSON, failure(CONFLICT, report)) if report.problems else report

    return call.start(run, is_waiting=True)


@endpoint(DELETE(*_PATHS), access="permission", response=str, statuses=(404, 409))
async def undo_drain(call: Call, asked: DrainedAddress) -> str:
    """Bring a drained instance online again."""
    return "; ".join(dict.fromkeys(await run_each(await _prepare_all(call, asked), Drain.undo)))


def is_drained(call: Call, service: Key, ip: str, port: int) -> bool:
    """Return whether an address is drained."""
    return call.context.hub.naming.drain_state(service, (ip, port))[2]


async def end_drain(call: Call, service: Key, ip: str, port: int) -> None:
    """Undo the drain of an address that an operator enables, if it has one."""
    if is_drained(call, service, ip, port):
        _check_sender(call, ip)
        await Drain(call, service, ip, port).undo()


def answer_member(context: Context, question: Question) -> Answer:
    """Answer the member that coordinates a drain."""
    return drains_of(context).answer(question)


async def _prepare_all(call: Call, asked: DrainedAddress) -> list[Drain]:
    """Return a drain for each wanted service of the address that the user may write."""
    _check_sender(call, asked.ip)
    if asked.scope[2]:
        return [Drain(call, asked.scope, asked.ip, asked.port)]
    answers = await call.context.cluster_query.ask_all(SERVICES_AT, Address(asked.ip, asked.port))
    wanted = sorted({key for key in answers.joined() if _is_within(key, asked.scope)})
    if not (services := [key for key in wanted if passes(call.context, call.request, "w", "naming", key)]):
        check_services(call, asked.scope[0] or ANY, asked.scope[1] or ANY)  # others must not learn whether it exists
        place = f" of {'/'.join(filter(None, asked.scope))}" if any(asked.scope) else ""
        raise RequestError(404, NOT_FOUND, f"{asked.ip}:{asked.port} is not registered in any service{place}")
    return [Drain(call, key, asked.ip, asked.port) for key in services]


def _conclude(call: Call, asked: DrainedAddress, report: DrainReport) -> None:
    """Add the other services that still list the address, and the sentence about the result."""
    naming, address, name = call.context.hub.naming, (asked.ip, asked.port), f"{asked.ip}:{asked.port}"
    others = sorted(set(naming.services_at(address)).difference(report.services))
    others = [key for key in others if naming.drain_state(key, address)[1]]
    if missed := [key for key in others if _is_within(key, asked.scope)]:
        why = "the user may not write them, or it has registered there since"
        report.problems.append(f"it still serves in {_name_services(call, missed)}: {why}")
    elif others:
        remedy = t"{action('naming drain', name)} covers all its services"
        report.warn(t"{name} still serves in {_name_services(call, others)}: {remedy}")
    if report.problems:
        report.detail = f"it is not known to be safe to stop {name}: {'; '.join(report.problems)}"
    else:
        where = f" in {_name_services(call, report.services)}" if others or report.services[1:] else ""
        report.detail = f"{name} is offline{where}; subscribers that acknowledged it: {report.acknowledged_count}"


def _is_within(key: Key, scope: Key) -> bool:
    return all(wanted in ("", own) for wanted, own in zip(scope, key, strict=True))


def _name_services(call: Call, keys: list[Key]) -> str:
    names = [key[2] for key in keys if may_read_services(call, *key)][:_NAMED_COUNT]
    if not names:
        return f"{len(keys)} of the services"
    return ", ".join(names) + (f" and {len(keys) - len(names)} more" if len(keys) > len(names) else "")


def _check_sender(call: Call, ip: str) -> None:
    if _lacks_login(call) and call.request.remote_ip != ip:
        text = f"On this path, {call.request.remote_ip} may drain only its own address, not {ip}"
        raise Denied(f"{REFUSED} {text}: use {_PATHS[0]} with a login.")


def _lacks_login(call: Call) -> bool:
    """Return whether an application calls without a user, which ``--auth console`` allows."""
    return call.context.authenticator is not None and call.request.user is None
