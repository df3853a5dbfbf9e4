"""Collects the facts for the states of services from all members. The leader also stores the results."""

from collections import defaultdict
from collections.abc import Callable
from contextlib import suppress
from itertools import batched
from typing import Final

import msgspec
import trio

from nacos_core.common.names import Key
from nacos_core.consensus.membership.topics import Topic
from nacos_core.domain.naming.model import NOT_READY_KEY, Instance
from nacos_core.errors import NacosCoreError
from nacos_core.features.naming import conditions, history
from nacos_core.features.naming.conditions import Condition, Conditions, Facts, NoteConditions
from nacos_core.features.naming.shares import Shares
from nacos_core.features.naming.topics import ACTIVITIES, EVENTS_OF_SERVICES, SUBSCRIBED_SERVICES
from nacos_core.results.naming import State
from nacos_core.server.context import Context
from nacos_core.server.feature import Host
from nacos_core.server.scans import find_idle_services

LOOK_SECONDS: Final = 5.0
_PAUSE_FACTOR: Final = 20
"""The pause after a look is this multiple of its duration, within ``_PAUSE_SECONDS_MAX``."""
_PAUSE_SECONDS_MAX: Final = 15.0
_NOTED_COUNT: Final = 500
"""Services in one command."""
_DRAINED_KEY: Final = "preserved.drained"

_read_instances: Final = msgspec.json.Decoder(list[Instance]).decode


class Assessment:
    """The conditions of the services that may be in trouble. All others are well."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self.stored = defaultdict(Condition, context.state[Conditions].stored)
        self.facts = defaultdict[Key, Facts](Facts)
        self.found: dict[Key, Condition] = {}
        self.missing_members: list[str] = []

    def find_state(self, key: Key) -> State:
        """Return the state of a service."""
        return self.found.get(key, Condition()).state

    def list_troubled(self) -> list[Key]:
        """Return the services that are not well: the worst first, then the newest."""
        newest = sorted(self.found, key=lambda key: -self.found[key].departed_ms)
        return [key for state in conditions.TROUBLES for key in newest if self.found[key].state == state]

    def list_small_losses(self) -> list[Key]:
        """Return the services that lack too few instances for a trouble, the newest loss first."""
        found = [key for key, each in self.found.items() if each.state == "well" and each.lost_count]
        return sorted(found, key=lambda key: -self.found[key].departed_ms)

    async def collect(self, is_wanted: Callable[[Key], bool]) -> None:
        """Ask the members, and fill ``found``."""
        context, facts, now_ms = self._context, self.facts, self._context.wall_clock()
        since_ms = max(0, now_ms - conditions.RECENT_MS)
        for part in (await self._ask(ACTIVITIES, since_ms)).values():
            await context.background.for_each(part, lambda each: self._add_activity(*each))
        idle = await find_idle_services(context)
        failed = {key for key, each in facts.items() if each.has_new_failure(self.stored.get(key, Condition()))}
        listed = {key for key, each in idle.items() if each.ip_count}
        stopped = {key for key in facts if key in idle or context.hub.naming.service_detail(*key) is None}
        changed = {key for key, each in facts.items() if "registered" in each.departures_ms}  # perhaps not ready
        keys = sorted(filter(is_wanted, failed.union(listed, stopped, changed, self.stored)))

        await self._add_events([key for key in keys if key in failed])
        await context.background.for_each(keys, self._count_instances)
        await self._add_events([key for key in keys if key not in failed and self._has_regained(key)])
        if unserved := [key for key in keys if not facts[key].serving_count]:
            for key in set[Key]().union(*(await self._ask(SUBSCRIBED_SERVICES, unserved)).values()):
                facts[key].has_subscribers = True

        def assess(key: Key) -> None:
            self.found[key] = conditions.assess(self.stored[key], facts[key], now_ms)
            facts[key].events = ()

        await context.background.for_each(keys, assess)

    async def _ask[Q, A](self, topic: Topic[Q, A], question: Q) -> dict[str, A]:
        answers = await self._context.cluster_query.ask_all(topic, question)
        self.missing_members = sorted({*self.missing_members, *answers.missing})
        return answers.by_address

    def _add_activity(self, key: Key, last_event_ms: int, departures_ms: dict[str, int]) -> None:
        facts = self.facts[key]
        facts.last_event_ms = max(facts.last_event_ms, last_event_ms)
        for reason, time_ms in departures_ms.items():
            facts.departures_ms[reason] = max(time_ms, facts.departures_ms.get(reason, 0))

    async def _add_events(self, keys: list[Key]) -> None:
        while keys:  # each member answers for as many services as fit into a message
            answers = await self._ask(EVENTS_OF_SERVICES, keys)
            count = min(map(len, answers.values()))
            for number, key in enumerate(keys[:count]):
                facts = self.facts[key]
                facts.events = history.merge({name: each[number] for name, each in answers.items()})[::-1]
                facts.last_event_ms = max([facts.last_event_ms, *(each.time for each in facts.events[-1:])])
                await trio.lowlevel.checkpoint()
            keys = keys[count:]

    def _has_regained(self, key: Key) -> bool:
        """Return whether lost instances were replaced. Members report no activity that consists only of arrivals."""
        stored = self.stored[key]
        return stored.lost_count > max(0, stored.expected_count - self.facts[key].serving_count)

    def _count_instances(self, key: Key) -> None:
        facts, listed = self.facts[key], _read_instances(self._context.hub.naming.all_instances(*key))
        enabled = [each for each in listed if each.enabled]
        facts.listed_count, facts.unhealthy_count = len(listed), sum(not each.healthy for each in enabled)
        shares = self._context.state[Shares]
        facts.serving_count = len({(it.ip, it.port, it.cluster) for it in enabled if shares.is_serving(key, it)})
        unready = (it for it in listed if NOT_READY_KEY in it.metadata and _DRAINED_KEY not in it.metadata)
        places = {(it.ip, it.port, it.cluster) for it in unready if not it.enabled}
        facts.unready_count = len(places.difference((it.ip, it.port, it.cluster) for it in enabled))
        if idle := [each for each in enabled if each.healthy and not shares.is_serving(key, each)]:
            facts.idle_reason = "share-0" if any(each.weight > 0 for each in idle) else "weight-0"


async def assess_services(context: Context, is_wanted: Callable[[Key], bool]) -> Assessment:
    """Return the present conditions of some services. This needs no leader."""
    assessment = Assessment(context)
    await assessment.collect(is_wanted)
    return assessment


async def watch_conditions(host: Host) -> None:
    """On the leader, store what two looks in a row have found: events and instances arrive by different ways."""
    context, pause_seconds = host.context, LOOK_SECONDS
    before: dict[Key, Condition] = {}
    await context.cluster.wait_resumed()
    while True:
        await trio.sleep(pause_seconds)
        if not (host.raft.replica.is_leader and context.standing.is_current):
            before = {}
            continue
        started_at = trio.current_time()
        now = await assess_services(context, lambda _: True)
        pause_seconds = min(max(LOOK_SECONDS, (trio.current_time() - started_at) * _PAUSE_FACTOR), _PAUSE_SECONDS_MAX)
        changes, before = _list_changes(now, before, context.wall_clock()), now.found
        with suppress(NacosCoreError):  # the next look finds them again
            for batch in batched(changes, _NOTED_COUNT, strict=False):
                await host.proposer.apply(NoteConditions(list(batch)))


def _list_changes(now: Assessment, before: dict[Key, Condition], now_ms: int) -> list[tuple[Key, Condition, Condition]]:
    changes = []
    for key in sorted(now.found.keys() & before.keys()):
        old, new = now.stored[key], now.found[key]
        if new != before[key]:  # its counts still move, as in a crash loop
            has_lasted = old.state not in (new.state, before[key].state)
            new = msgspec.structs.replace(old, state=new.state, reason=new.reason) if has_lasted else old
        elif not conditions.is_needed(new, now.facts[key], now_ms):
            new = Condition()
        if new != old:
            changes.append((key, old, new))
    return changes
