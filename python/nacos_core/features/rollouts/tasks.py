"""Drives the rollouts: every member reports its clients, and the leader surveys them and proposes its decisions."""

import logging
from collections import Counter
from typing import Final

import msgspec
import trio

from nacos_core.common.names import Key
from nacos_core.consensus.membership.observations import ClientQuery, Row
from nacos_core.errors import NacosCoreError
from nacos_core.features.rollouts.broken_polls import BrokenPolls
from nacos_core.features.rollouts.commands import Decision, NoteRollout, name_of
from nacos_core.features.rollouts.judge import Judge
from nacos_core.features.rollouts.state import Rollout, Rollouts, find_interference
from nacos_core.features.rollouts.survey import Report, Survey, group_listeners, merge
from nacos_core.server.feature import Host

_TOPIC: Final = "rollout"
SURVEY_SECONDS: Final = 1.0
"""Pause between surveys."""
_SECONDS_PER_CLIENT: Final = 1 / 20_000
"""The pause grows with each listener and instance, so that surveys take a small share of the time."""
_SCANNED_SERVICES_COUNT: Final = 16

_logger = logging.getLogger(__name__)


class _Instance(msgspec.Struct, gc=False):
    ip: str
    healthy: bool
    enabled: bool


class RolloutDriver:
    """The work of one node for all rollouts."""

    def __init__(self, host: Host) -> None:
        self._host, self._context = host, host.context
        self._rollouts = host.context.state[Rollouts]
        self._broken_polls = host.context.own(BrokenPolls)
        self._judges: dict[tuple[int, int], Judge] = {}
        """By the id of the rollout and its round, so that each round starts without memories."""
        self._aliases: set[tuple[str, str]] = set()
        self._aliases_lock = trio.Lock()

    async def report(self, text: str) -> list[Row]:
        """Return the clients of this node for the configuration with this key in JSON."""
        context, key = self._context, msgspec.json.decode(text, type=Key)
        rollout, polls = self._rollouts.active.get(key), context.pushes.long_polls
        if rollout is None or not context.is_ready():
            return []
        deliveries = context.hub.configs.deliveries(*key, polls=polls.find_requests(*key))
        addresses = await context.background.run_in_thread(
            group_listeners, key[1], key[2], deliveries, self._broken_polls.find(rollout.id, rollout.round)
        )
        if any(each.current_count < each.listeners_count for each in addresses):
            context.cluster_query.remind_listeners(key)
        report = Report(rollout.round, context.cluster.incarnation, addresses, await self._find_aliases())
        return [(msgspec.json.encode(report).decode(),)]

    async def _find_aliases(self) -> set[tuple[str, str]]:
        """Return ``Report.aliases``. The reports of all rollouts are due together, and share one scan."""
        naming, found = self._context.hub.naming, set[tuple[str, str]]()
        place: int | None = 0

        def scan() -> bool:
            nonlocal place
            clients, place = naming.connected_clients(place or 0)
            for client_id, ip, *_, instances_count, _, _ in clients:
                published = instances_count and naming.client_published(client_id)
                found.update((ip, alias) for _, _, _, alias, _, _ in published or () if alias != ip)
            return place is None

        is_shared = self._aliases_lock.locked()
        async with self._aliases_lock:
            if not is_shared:
                await self._context.background.run_in_slices(scan)
                self._aliases = found
        return self._aliases

    async def run(self) -> None:
        """Report the clients of this node, and as the leader decide, until no rollout is active."""
        self._context.cluster_query.answer(_TOPIC, self.report)
        await self._context.cluster.wait_resumed()
        while self._rollouts.active:
            self._broken_polls.forget_ended()
            clients_count = 0
            if self._host.raft.replica.is_leader and self._context.is_ready():
                healthy_counts = await self._count_healthy()
                clients_count = healthy_counts.total()
                rounds = [(each.id, each.round) for each in self._rollouts.active.values()]
                self._judges = {round: self._judges.get(round) or Judge() for round in rounds}
                async with trio.open_nursery() as nursery:
                    for rollout in self._rollouts.active.values():
                        clients_count += rollout.baseline.listeners_count
                        # Judges count in stamps, which no correction of the time moves.
                        round_ms = rollout.round_ms - self._context.log_clock.time.shift_ms
                        stamped = msgspec.structs.replace(rollout, round_ms=round_ms)
                        judge = self._judges[rollout.id, rollout.round]
                        nursery.start_soon(self._drive, stamped, judge, healthy_counts)
            else:
                self._judges = {}
            await trio.sleep(SURVEY_SECONDS + clients_count * _SECONDS_PER_CLIENT)

    async def _drive(self, rollout: Rollout, judge: Judge, healthy_counts: Counter[str]) -> None:
        context = self._context
        decision: Decision | None
        if find_interference(context.hub, rollout):  # any command ends the rollout
            decision = NoteRollout(rollout.key, rollout.id, rollout.revision, rollout.selected, rollout.others)
        else:
            survey = await self._survey(rollout, healthy_counts)
            stamp_ms = context.log_clock.read_stamp()
            decision = await context.background.run_in_thread(judge.decide, rollout, survey, stamp_ms)
        if decision is None:
            return
        try:
            await self._host.proposer.apply(decision)
        except NacosCoreError as error:
            _logger.debug("cannot record a decision about a rollout: %s", error)
            return
        after = next((each for each in self._rollouts if each.id == rollout.id), rollout)
        if (after.phase, after.round) != (rollout.phase, rollout.round):
            action = "step" if after.round != rollout.round else after.phase
            text = f"rollout {after.id}, step {after.step} of {len(after.steps)}"
            text += f" ({after.reason})" if after.reason else ""
            _logger.info("%s: state=%s config=%s/%s/%s", text, after.phase, *after.key)
            if context.auditor is not None and context.authenticator is not None:
                context.auditor.note(None, f"rollout.{action}", name_of(after.key), text)

    async def _survey(self, rollout: Rollout, healthy_counts: Counter[str]) -> Survey:
        cluster, text = self._context.cluster, msgspec.json.encode(rollout.key).decode()
        answers = await self._context.cluster_query.remote_by_member(ClientQuery("clients", (_TOPIC, text)))
        answers[cluster.node_id] = await self.report(text)
        members = {each.node_id: each.address for each in cluster.members()}
        down = {each for each in members if cluster.state_of(each) != "UP"}

        def build() -> Survey:
            found = {each: msgspec.json.decode(rows[0][0], type=Report) for each, rows in answers.items() if rows}
            reports = {each: found[each] for each in sorted(found) if found[each].round == rollout.round}
            silent = {each: address for each, address in members.items() if each not in reports}
            incarnations = {each: report.incarnation for each, report in reports.items()}
            return Survey(incarnations, merge(reports.values(), healthy_counts), silent, frozenset(down & set(silent)))

        return await self._context.background.run_in_thread(build)

    async def _count_healthy(self) -> Counter[str]:
        """Return the number of healthy and enabled instances by address. Every member knows all instances."""
        naming, counts = self._context.hub.naming, Counter[str]()
        services: list[Key] = []
        place: int | None = 0

        def scan() -> bool:
            nonlocal place, services
            if services:
                instances = msgspec.json.decode(naming.all_instances(*services.pop()), type=list[_Instance])
                counts.update(each.ip for each in instances if each.healthy and each.enabled)
            elif place is not None:
                services, place = naming.service_keys(place, _SCANNED_SERVICES_COUNT)
            return place is None and not services

        await self._context.background.run_in_slices(scan)
        return counts
