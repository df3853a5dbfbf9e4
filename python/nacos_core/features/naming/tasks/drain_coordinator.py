"""Coordinates a drain: the member that received the request asks all members until they confirm it."""

from collections import Counter
from collections.abc import Iterable, Mapping
from math import inf
from typing import Final

import msgspec
import trio

from nacos_core.common.names import Key
from nacos_core.common.wording import Parameter
from nacos_core.domain.naming.drain_limits import JAVA_CACHE_SECONDS, NAMED_COUNT_MAX
from nacos_core.features.naming.commands import RegisterPersistent
from nacos_core.features.naming.tasks.drain_files import add_files
from nacos_core.features.naming.tasks.drain_member import DRAIN, Answer, Question, drains_of, identify
from nacos_core.results.naming import DrainReport, WaitingSubscriber
from nacos_core.server.authorization import author_of
from nacos_core.server.call import Call
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import CONFLICT, NOT_FOUND

_STEP_SECONDS: Final = 0.1
_STEP_SECONDS_MAX: Final = 1.0
"""Questions become rarer while a drain waits, because each one scans all subscribers of the service."""
_UNDO_SECONDS: Final = 5.0

_EMPTY_LIST: Final = (
    "some subscribers now have no instance to call; clients with push-empty protection ignore such a list and keep "
    "calling this one"
)
_POLLS: Final = (
    t"a client without a subscription has lately read the list: wait for its next poll with "
    t"{Parameter('cache_seconds', option='--wait-for-caches')}"
)
_CLOCKS: Final = (
    "the clocks of the members differ by {:.1f} s, so a client that changes its member may ignore new lists"
)
_UNKNOWN_FILES: Final = (
    "if a `sync` has stopped, its file may still have the address: this drain cannot know, because the server at {} is "
    "down or has restarted within ten minutes"
)
_PROTECTED: Final = "the service has reached its protection threshold, so clients also get its unhealthy instances"


class Drain:
    """The work for one request to drain an address, or to undo that."""

    def __init__(self, call: Call, service: Key, ip: str, port: int) -> None:
        self._call, self._context = call, call.context
        self.service = service
        self._place = service, (ip, port)
        self._name = f"{ip}:{port}"
        user = author_of(call.context, call.request, call.request.parameters.get("srcUser")) or ""
        self._question = Question("drain", *self._place, user, call.context.name_action())
        self._answers: dict[str, Answer] = {}
        """By the address of the member, like ``_missing``."""
        self._missing: dict[str, str] = {}
        self._vacated: list[str] = []
        self._has_java = False

    async def run(self, timeout_seconds: float, cache_seconds: float | None) -> DrainReport:
        """Take the instance offline, wait until all subscribers have acknowledged that, then wait for their caches.

        Args:
            cache_seconds: None: the time of Spring's cache if a Java client subscribes, otherwise 0.
        """
        drains = drains_of(self._context)
        drains.coordinated[self._question.drain] = self._question
        try:
            report = await self._wait(timeout_seconds, cache_seconds)
        finally:
            drains.coordinated.pop(self._question.drain, None)
        if cache_seconds is None and not self._has_java and any(each.has_polls for each in self._answers.values()):
            report.warn(_POLLS)
        return report

    async def _wait(self, timeout_seconds: float, given_seconds: float | None) -> DrainReport:
        """After a timeout this still waits for the caches: a hook stops the process whatever the answer is."""
        question, started_at = self._question, trio.current_time()
        await self._begin("instance.drain")
        report, safe_at = self._summarize(), inf
        while True:
            now = trio.current_time()
            cache_seconds = JAVA_CACHE_SECONDS * self._has_java if given_seconds is None else given_seconds
            safe_at = inf if report.problems else min(safe_at, now + cache_seconds)
            if now >= safe_at:
                return report
            if now >= started_at + timeout_seconds + cache_seconds:
                report.problems = report.problems or ["the acknowledgements came too late to wait for the caches"]
                return report
            pause = min(max(_STEP_SECONDS, (now - started_at) / 10), _STEP_SECONDS_MAX)
            await trio.sleep(pause if report.problems else _STEP_SECONDS)
            if reason := self._find_end():
                return DrainReport(problems=[reason])
            clusters, is_listed, _ = self._context.hub.naming.drain_state(*self._place)
            if report.problems or is_listed:
                await self._ask()
                report = self._summarize()
            # Up to now, a new registration came from the process that waits for this drain. After a gap it may not.
            if not clusters and not (report.problems and any(each.is_registered for each in self._answers.values())):
                question.action = "watch"

    def _find_end(self) -> str:
        """Return why the drain must end early; empty if it goes on."""
        context, request = self._context, self._call.request
        if not context.hub.connections.is_awaited(request.connection, request.call):
            return "the client has closed its side of the connection"
        if self._question.drain not in drains_of(context).coordinated:
            return "the drain was undone"
        if self._question.action == "watch" and context.hub.naming.drain_state(*self._place)[1]:
            return "it left and was registered again, perhaps by a new process, and that registration is online"
        return ""

    async def undo(self) -> str:
        """End the drain of the instance, also one that is still running. Return the state of the instance."""
        self._question.action = "undo"
        await self._begin("instance.undrain")
        with trio.move_on_after(_UNDO_SECONDS):
            while any(each.is_drained or each.has_changed for each in self._answers.values()):
                await trio.sleep(_STEP_SECONDS)
                await self._ask()
        _, is_listed, is_drained = self._context.hub.naming.drain_state(*self._place)
        if is_drained:
            text = "; ".join([f"{self._name} is still drained", *self._describe_missing()])
            raise RequestError(409, CONFLICT, text)
        return f"{self._name} is online" if is_listed else f"{self._name} is not drained, but it is disabled"

    async def _begin(self, action: str) -> None:
        """Ask for the first time, and write the audit log. Raise an error if no member knows the address."""
        context, (namespace, group, name) = self._context, self._place[0]
        await self._ask()
        if not any(each.is_registered for each in self._answers.values()):
            text = f"{self._name} is not registered in service {group}@@{name} of namespace {namespace}"
            raise RequestError(404, NOT_FOUND, "; ".join([text, *self._describe_missing()]))
        if context.auditor is not None and context.authenticator is not None:  # also for a hook without a login
            context.auditor.note(self._call.request, action, f"{namespace}:{group}:naming/{name}", self._name)
        if any(each.has_changed for each in self._answers.values()):
            await self._ask()

    async def _ask(self) -> None:
        """Send the question to all members. A persistent instance is changed through the log before."""
        context, question = self._context, self._question
        if question.action != "watch":
            instance = context.hub.naming.plan_drained(*self._place, question.action == "drain", question.user)
            if instance is not None:
                await context.writes.apply(RegisterPersistent(*question.service, instance), self._call.request)
                question.round += 1
        answers = await context.cluster_query.ask_all(DRAIN, question)
        self._answers, self._missing, self._vacated = answers.by_address, {}, []
        self._has_java |= any(each.has_java for each in self._answers.values())
        for node_id, address in answers.addresses.items():
            if node_id in answers.by_id:
                continue
            if not answers.is_silent(node_id):
                self._missing[address] = "cannot answer"
            elif context.cluster.is_vacated(node_id):
                self._vacated.append(address)
            else:
                self._missing[address] = "does not answer"
        if any(each.has_changed for each in self._answers.values()):
            question.round += 1

    def _summarize(self) -> DrainReport:
        """Return the state of the drain after the last answers."""
        report = DrainReport(problems=self._describe_missing(), missing_members=list(self._missing))
        for member, answer in self._answers.items():
            if answer.obstacle:
                report.problems.append(f"member {member} {answer.obstacle}")
            elif answer.is_listed or answer.has_changed:
                report.problems.append(f"member {member} still lists it")
        _add_subscribers(report, self._answers)
        add_files(report, {member: each.files for member, each in self._answers.items()})
        del report.waiting[NAMED_COUNT_MAX:]
        report.warn(*self._list_warnings())
        return report

    def _list_warnings(self) -> list[str]:
        answers = self._answers.values()
        warnings = [f"member {each} is down: its clients are taken to have moved" for each in self._vacated]
        if unaware := [*self._vacated, *(member for member, each in self._answers.items() if each.may_lack_files)]:
            warnings.append(_UNKNOWN_FILES.format(", ".join(sorted(unaware))))
        lead_ms = max((each.lead_ms for each in answers), default=0)
        if lead_ms:
            warnings.append(_CLOCKS.format(lead_ms / 1000))
        if any(each.has_empty_list for each in answers):
            warnings.append(_EMPTY_LIST)
        if any(each.is_protected for each in answers):
            warnings.append(_PROTECTED)
        return warnings

    def _describe_missing(self) -> list[str]:
        return [f"member {address} {why}" for address, why in self._missing.items()]


class _Subscribers:
    """Recognizes the subscribers that appear in the answers of several members, so that each counts once."""

    def __init__(self, answers: Iterable[Answer]) -> None:
        self._arrived: Counter[tuple[str, str, str]] = Counter()
        self.udp_addresses: set[tuple[str, int]] = set()
        """Of the subscribers over UDP that are counted already. They poll any member, so several know them."""
        for answer in answers:
            self._arrived.update(answer.arrived)
            self.udp_addresses.update(answer.acknowledged_by_udp)

    def take_waiting(self, answer: Answer) -> list[WaitingSubscriber]:
        """Return the waiting subscribers of a member, except those over UDP that are counted already."""
        waiting = [it for it in answer.waiting if it.state != "udp" or (it.ip, it.port) not in self.udp_addresses]
        self.udp_addresses.update((each.ip, each.port) for each in waiting if each.state == "udp")
        return waiting

    def take_left(self, answer: Answer) -> list[WaitingSubscriber]:
        """Return the subscribers that have left a member, unless they have connected again and acknowledged."""
        left = []
        for subscriber in answer.left:
            if self._arrived[identify(subscriber)] > 0:
                self._arrived[identify(subscriber)] -= 1
            else:
                left.append(subscriber)
        return left


def _add_subscribers(report: DrainReport, by_member: Mapping[str, Answer]) -> None:
    """Count the subscribers of all members, and name those that have not acknowledged."""
    subscribers = _Subscribers(by_member.values())
    report.acknowledged_count = len(subscribers.udp_addresses)
    for member, answer in by_member.items():
        report.acknowledged_count += answer.acknowledged_count - len(answer.acknowledged_by_udp)
        named = subscribers.take_waiting(answer) + subscribers.take_left(answer)
        unnamed_count = answer.waiting_count - len(answer.waiting)
        report.waiting_count += len(named) + unnamed_count
        report.waiting += (msgspec.structs.replace(each, member=member) for each in named)
    if report.waiting_count:
        report.problems.append(f"subscribers that have not acknowledged: {report.waiting_count}")
