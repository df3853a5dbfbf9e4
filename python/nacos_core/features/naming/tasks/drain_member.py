"""The part of each member in a drain: it changes the registrations that it owns, and follows its own subscribers."""

from collections import Counter
from functools import partial
from typing import Final, Literal

import msgspec
import trio

from nacos_core.common.names import Key
from nacos_core.consensus.membership.topics import json_topic
from nacos_core.domain.naming.drain_limits import NAMED_COUNT_MAX
from nacos_core.domain.naming.model import Instance
from nacos_core.features.naming.file_reports import FileReports
from nacos_core.features.naming.switches import ClusterSwitches
from nacos_core.features.naming.tasks.drain_files import FollowedFile, list_files
from nacos_core.results.naming import WaitingSubscriber
from nacos_core.server.clients.own import APPLICATION_UNKNOWN
from nacos_core.server.context import Context

_MISSED_POLLS_COUNT: Final = 3
"""Afterwards a subscriber over UDP has ended, or another member counts it."""
_POLL_MS: Final = 60_000
_FORGET_SECONDS: Final = 10.0
"""A member stops following a drain that has not asked for this long."""


class Question(msgspec.Struct):
    """A request of the member that coordinates a drain. It is repeated until the drain ends."""

    action: Literal["drain", "watch", "undo"]
    service: Key
    address: tuple[str, int]
    user: str
    drain: str = ""
    round: int = 0
    """Grows whenever the instance was taken offline anew. Earlier acknowledgements then prove nothing."""


class Answer(msgspec.Struct):
    """The state of a drain on one member."""

    is_registered: bool
    is_listed: bool
    is_drained: bool
    has_changed: bool
    obstacle: str = ""
    """Why this member cannot confirm the drain, as the end of a sentence about it."""
    is_pushed: bool = False
    acknowledged_count: int = 0
    waiting_count: int = 0
    waiting: list[WaitingSubscriber] = []
    left: list[WaitingSubscriber] = []
    """Subscribers whose connections closed before they acknowledged."""
    arrived: list[tuple[str, str, str]] = []
    """``identify`` of the subscribers that came during the drain and have acknowledged."""
    has_empty_list: bool = False
    is_protected: bool = False
    has_java: bool = False
    """A subscriber is a Java client, whose load balancer probably has a cache."""
    has_polls: bool = False
    """A client without a subscription has lately read the list."""
    acknowledged_by_udp: list[tuple[str, int]] = []
    """These clients poll any member, so several count them."""
    lead_ms: int = 0
    """How far the clock of another member is ahead. Only members before 0.7.0, whose lists have their time, set it."""
    files: list[FollowedFile] = []
    may_lack_files: bool = False


DRAIN: Final = json_topic("drain", Question, Answer, is_own_early=True)


class _Reads(msgspec.Struct, rename="camel"):
    last_read_time: int


class _List(msgspec.Struct, rename="camel"):
    hosts: list[Instance]
    reach_protection_threshold: bool


def identify(subscriber: WaitingSubscriber) -> tuple[str, str, str]:
    """Return the fields of a client that stay the same when it connects again."""
    return subscriber.ip, subscriber.application, subscriber.agent


class _Survey:
    """The subscribers of this member during one drain."""

    def __init__(self, context: Context, service: Key, clusters: list[str]) -> None:
        self._context, self._service, self._clusters = context, service, clusters
        self.asked_at = trio.current_time()
        self._round: int | None = None
        """The round whose list was pushed. None: there is no such list yet."""
        self._pushed_at = 0.0
        self._request_id = 0
        reads = msgspec.json.decode(context.hub.history.neighbours(service, 0), type=_Reads)
        self._has_polls = context.wall_clock() - reads.last_read_time < _POLL_MS
        self._first = {row[0] for row in context.hub.naming.subscriptions(service)}
        self._waiting: dict[int, tuple[str, WaitingSubscriber]] = {}
        self._left: list[WaitingSubscriber] = []
        self._arrived: dict[int, tuple[str, str, str]] = {}

    def fill(self, answer: Answer, round: int) -> None:
        """Push the list once it lacks the instance, and add the state of the subscribers to an answer."""
        hub, pushes = self._context.hub, self._context.pushes
        self.asked_at = trio.current_time()
        if answer.is_listed or answer.has_changed or self._round != round:
            self._round = None
        if self._round is None and not answer.is_listed and not answer.has_changed:
            self._request_id, self._pushed_at = hub.connections.watch_receipts(self._service), self.asked_at
            if pushes.push_again(self._service):
                self._round = round
        answer.is_pushed = self._round is not None
        filters = self._follow_connections(answer) | self._follow_datagrams(answer)
        answer.waiting_count, answer.waiting = len(answer.waiting), answer.waiting[:NAMED_COUNT_MAX]
        answer.left, answer.arrived = self._left, list(self._arrived.values())
        if answer.waiting_count and not pushes.is_enabled:
            answer.obstacle = "sends no lists, because the switch pushEnabled is off"
        elif answer.waiting_count and any(
            key == self._service and not fits for key, _, fits in hub.naming.large_lists()
        ):
            answer.obstacle = "cannot send the list, because it is larger than gRPC clients accept"
        if not answer.is_listed:
            self._inspect_lists(answer, filters)

    def _inspect_lists(self, answer: Answer, filters: set[str]) -> None:
        """Note what the subscribers with these cluster filters have left to call."""
        naming = self._context.hub.naming
        for clusters in filters:
            encoded = naming.service_info(*self._service, clusters, False, self._context.wall_clock())
            shown = msgspec.json.decode(encoded, type=_List)
            answer.has_empty_list |= not any(each.healthy and each.weight > 0 for each in shown.hosts)
            answer.is_protected |= shown.reach_protection_threshold

    def _follow_connections(self, answer: Answer) -> set[str]:
        """Count the subscribers over gRPC. Return their cluster filters."""
        hub, filters, waiting = self._context.hub, set(), {}
        subscriptions = [row for row in hub.naming.subscriptions(self._service) if self._concerns(row[-1])]
        acknowledged = set(hub.connections.receipts_after(self._service, self._request_id) if answer.is_pushed else ())
        services = dict(hub.history.registering_subscribers(self._service))
        for connection, client_id, ip, port, agent, application, clusters in subscriptions:
            filters.add(clusters)
            answer.has_java |= agent.startswith("Nacos-Java-Client")
            if connection not in acknowledged:
                subscriber = WaitingSubscriber(ip, port, application, agent, "", "connected", services.get(client_id))
                waiting[connection] = client_id, subscriber
            elif connection not in self._first:
                self._arrived[connection] = ip, application, agent
        for connection in self._waiting.keys() - waiting.keys() - acknowledged:
            client_id, subscriber = self._waiting[connection]
            if hub.naming.client_summary(client_id) is None:  # otherwise it has unsubscribed
                self._left.append(msgspec.structs.replace(subscriber, state="disconnected"))
        self._waiting = waiting
        answer.acknowledged_count += len(subscriptions) - len(waiting)
        answer.waiting += (subscriber for _, subscriber in waiting.values())
        return filters

    def _follow_datagrams(self, answer: Answer) -> set[str]:
        """Count the subscribers over UDP. Return their cluster filters."""
        pushes = self._context.pushes
        subscribers = [each for each in pushes.udp_subscribers(self._service) if self._concerns(each.clusters)]
        interval_seconds = self._context.state[ClusterSwitches].current.default_push_cache_millis / 1000
        ended_at = self.asked_at - _MISSED_POLLS_COUNT * interval_seconds
        subscribers = [each for each in subscribers if pushes.udp_list_time(self._service, each) >= ended_at]
        answer.has_polls = self._has_polls and not subscribers  # these poll too
        for each in subscribers:
            answer.has_java |= each.agent.startswith("Nacos-Java-Client")
            if answer.is_pushed and pushes.udp_list_time(self._service, each) >= self._pushed_at:
                answer.acknowledged_count += 1
                answer.acknowledged_by_udp.append(each.address)
            else:
                answer.waiting.append(WaitingSubscriber(*each.address, APPLICATION_UNKNOWN, each.agent, "", "udp"))
        return {each.clusters for each in subscribers}

    def _concerns(self, clusters: str) -> bool:
        """Return whether a subscriber with this filter may have the instance."""
        passes = self._context.hub.naming.in_clusters
        return not clusters or not self._clusters or any(passes(each, clusters) for each in self._clusters)


class Drains:
    """The drains that this member takes part in."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._surveys: dict[str, _Survey] = {}
        self._watched: Counter[Key] = Counter()
        self.coordinated: dict[str, Question] = {}
        """The running drains that this member coordinates. One that is undone is removed, and so ends."""

    def answer(self, asked: Question) -> Answer:
        """Carry out a question, and return the state of its drain on this member."""
        context = self._context
        naming, place = context.hub.naming, (asked.service, asked.address)
        has_changed = False
        if asked.action != "watch":
            has_changed = naming.set_drained(*place, asked.action == "drain", asked.user, context.wall_clock())
        clusters, is_listed, is_drained = naming.drain_state(*place)
        answer = Answer(bool(clusters), is_listed, is_drained, has_changed)
        if asked.action == "undo":
            self.coordinated = {
                name: each for name, each in self.coordinated.items() if (each.service, each.address) != place
            }
        elif not context.is_serving():
            answer.obstacle = "does not serve clients"
        elif survey := self._surveys.get(asked.drain) or self._begin(asked, clusters):
            survey.fill(answer, asked.round)
            answer.files = list_files(context, *place)
            answer.may_lack_files = context.own(FileReports).may_lack_some(trio.current_time())
        else:
            answer.obstacle = "follows too many drains"
        context.background.process_events()
        return answer

    def _begin(self, asked: Question, clusters: list[str]) -> _Survey | None:
        survey = _Survey(self._context, asked.service, clusters)
        if not self._context.background.start(partial(self._forget_later, asked, survey), is_waiting=True):
            return None
        self._surveys[asked.drain] = survey
        self._watched[asked.service] += 1
        return survey

    async def _forget_later(self, asked: Question, survey: _Survey) -> None:
        while trio.current_time() < (end := survey.asked_at + _FORGET_SECONDS):  # noqa: ASYNC110 - the end moves
            await trio.sleep_until(end)
        del self._surveys[asked.drain]
        self._watched -= Counter([asked.service])
        if asked.service not in self._watched:
            self._context.hub.connections.unwatch_receipts(asked.service)


def drains_of(context: Context) -> Drains:
    """Return the drains of a node. Most nodes never have one, so the first use creates the object."""
    if Drains not in context.objects:
        context.objects[Drains] = Drains(context)
    return context.own(Drains)
