"""Drives the rollouts: every member reports its clients, and the leader surveys them and proposes its decisions."""

import logging
from typing import Final

import msgspec
import trio

from nacos_core.consensus.membership.topics import KEY_TYPE, JsonAnswer, JsonQuestion, Topic
from nacos_core.errors import NacosCoreError
from nacos_core.features.changes.rollouts.commands import BeginRound, DecideWithEvidence, NoteRollout, name_of
from nacos_core.features.changes.rollouts.evidence import Evidence
from nacos_core.features.changes.rollouts.gathering import gather
from nacos_core.features.changes.rollouts.judge import Judge
from nacos_core.features.changes.rollouts.state import Rollout, Rollouts, find_interference
from nacos_core.features.changes.rollouts.survey import Report, Survey, combine
from nacos_core.features.changes.rollouts.tasks.instances import Instances, scan_instances
from nacos_core.features.changes.rollouts.tasks.probes import Prober
from nacos_core.features.changes.rollouts.tasks.reports import Reporter
from nacos_core.features.changes.rollouts.verdicts import Readings, Sample, choose_sample
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.replication.commands import Command
from nacos_core.server.context import Context
from nacos_core.server.feature import Host

# Simulations compare the bytes of messages, so sets are sorted.
TOPIC: Final = Topic(JsonQuestion("rollout", KEY_TYPE), JsonAnswer(Report, order="deterministic"))
SURVEY_SECONDS: Final = 1.0
"""Pause between surveys."""
_SECONDS_PER_CLIENT: Final = 1 / 20_000
"""The pause grows with each listener and instance, so that surveys take a small share of the time."""
_REREADINGS_COUNT_MAX: Final = 3
"""A service whose instances change all the time must still get its first step."""

_logger = logging.getLogger(__name__)


class _Watch(msgspec.Struct):
    """The leader's objects for one round, so that each round starts without memories."""

    judge: Judge
    prober: Prober | None = None
    rereadings_count: int = 0

    def discard_incomplete_reading(self, sample: Sample) -> None:
        """Stop a prober whose reading lacks an instance: only one that was read before a step can fail it."""
        if self.prober is None or self.prober.latest is None or self.rereadings_count >= _REREADINGS_COUNT_MAX:
            return
        if not self.prober.latest.by_target.keys() >= set(sample.others):
            self.prober.stop()
            self.prober = None
            self.rereadings_count += 1


class RolloutDriver:
    """The work of one node for all rollouts."""

    def __init__(self, host: Host) -> None:
        self._host, self._context = host, host.context
        self._rollouts = host.context.state[Rollouts]
        self._reporter = Reporter(host.context)
        self._watches: dict[tuple[int, int], _Watch] = {}
        """By the id of the rollout and its round."""

    async def run(self) -> None:
        """Report the clients of this node, and as the leader decide, until no rollout is active."""
        self._context.cluster_query.answer(TOPIC, self._reporter.report)
        await self._context.cluster.wait_resumed()
        async with trio.open_nursery() as self._nursery:
            self._nursery.start_soon(self._reporter.run)
            while self._rollouts.active:
                clients_count = 0
                if self._host.raft.replica.is_leader and self._context.is_serving():
                    clients_count = await self._drive_all()
                else:
                    self._keep_watches([])
                await trio.sleep(SURVEY_SECONDS + clients_count * _SECONDS_PER_CLIENT)
            self._nursery.cancel_scope.cancel()

    def _keep_watches(self, rollouts: list[Rollout]) -> None:
        ended, rounds = self._watches, [(each.id, each.round) for each in rollouts]
        staged = self._rollouts.staged
        self._watches = {round: ended.pop(round, _Watch(Judge(staged.get(round[0])))) for round in rounds}
        for each in ended.values():
            if each.prober is not None:
                each.prober.stop()

    async def _drive_all(self) -> int:
        """Survey each rollout once. Return the number of listeners and instances that this has scanned."""
        instances = await scan_instances(self._context)
        rollouts = list(self._rollouts.active.values())
        self._keep_watches(rollouts)
        async with trio.open_nursery() as nursery:
            for each in rollouts:
                nursery.start_soon(self._drive, each, instances)
        return instances.counts.total() + sum(each.baseline.listeners_count for each in rollouts)

    async def _drive(self, rollout: Rollout, instances: Instances) -> None:
        command = await self._decide(rollout, instances)
        if command is not None:
            await _propose(self._host, rollout, command)

    async def _decide(self, rollout: Rollout, instances: Instances) -> Command | None:
        context, watch = self._context, self._watches[rollout.id, rollout.round]
        unchanged = _build_note(rollout)
        if find_interference(context.state, rollout):  # any command ends the rollout
            return unchanged
        stored = self._rollouts.find_evidence(rollout)
        survey = await self._survey(rollout, instances)
        readings = await self._read_checks(rollout, stored, survey, instances) if stored.checks.kinds else None
        evidence = await context.background.run_in_thread(gather, rollout, stored, survey, readings)
        # Judges count in stamps, which no correction of the time moves.
        stamped = msgspec.structs.replace(rollout, round_ms=rollout.round_ms - context.log_clock.time.shift_ms)
        now_ms, read_ms = context.log_clock.read_stamp(), None if readings is None else readings.began_ms
        decision = await context.background.run_in_thread(
            watch.judge.decide, stamped, survey, now_ms, evidence, read_ms
        )
        if decision is None and evidence.without_codes() == stored.without_codes():
            return None
        good_targets = readings.good_targets if readings and isinstance(decision, BeginRound) else ()
        return DecideWithEvidence(decision or unchanged, evidence, good_targets)

    async def _read_checks(
        self, rollout: Rollout, evidence: Evidence, survey: Survey, instances: Instances
    ) -> Readings | None:
        """Return the latest readings of this round, and choose the instances for the next."""
        checks, watch = evidence.checks, self._watches[rollout.id, rollout.round]

        def choose() -> Sample:
            locations: dict[str, set[str]] = {}
            for ip, services in instances.ports.items():
                for (_, _, name), ports in services.items():
                    if checks.health_path and checks.health_service in ("", name):
                        locations.setdefault(ip, set()).update(checks.locate_instance(ip, each) for each in ports)
            return choose_sample(rollout, survey, locations, set(evidence.good_before))

        sample = await self._context.background.run_in_thread(choose)
        if rollout.step == 0:
            watch.discard_incomplete_reading(sample)
        if watch.prober is None:
            watch.prober = Prober(self._context, checks, rollout.pause_seconds, sample)
            self._nursery.start_soon(watch.prober.run)
        watch.prober.sample = sample
        return watch.prober.latest

    async def _survey(self, rollout: Rollout, instances: Instances) -> Survey:
        cluster = self._context.cluster
        answers = await self._context.cluster_query.ask_all(TOPIC, rollout.key)
        members = {each.node_id: each.address for each in cluster.members()}
        down = {each for each in members if cluster.state_of(each) != "UP"}
        vacated, keys = frozenset(filter(cluster.is_vacated, down)), self._rollouts.find_keys(rollout)

        def build() -> Survey:
            found = answers.by_id  # decoded here, in the thread
            reports = {each: found[each] for each in sorted(found) if found[each].round == rollout.round}
            survey = msgspec.structs.replace(combine(reports, members, down, instances.counts), vacated=vacated)
            return survey.with_cohorts(keys, reports, instances.ports)

        return await self._context.background.run_in_thread(build)


async def end_disturbed(host: Host) -> None:
    """End the rollouts with which a write has interfered, without waiting for the next survey of the leader."""
    if host.context.cluster.is_paused_copy:
        return
    for each in list(host.state[Rollouts].active.values()):
        if find_interference(host.state, each):
            await _propose(host, each, _build_note(each))


def _build_note(rollout: Rollout) -> NoteRollout:
    """Return a command that changes nothing by itself."""
    return NoteRollout(rollout.key, rollout.id, rollout.revision, rollout.selected, rollout.others)


async def _propose(host: Host, rollout: Rollout, command: Command) -> None:
    try:
        await host.proposer.apply(command)
    except NacosCoreError as error:
        _logger.debug("cannot record a decision about a rollout: %s", error)
        return
    after = next((each for each in host.state[Rollouts] if each.id == rollout.id), rollout)
    if (after.phase, after.round) != (rollout.phase, rollout.round):
        _record(host.context, "step" if after.round != rollout.round else after.phase, after)


def _record(context: Context, action: str, rollout: Rollout) -> None:
    """Write a step, a wait or an end to the log of the node and to the audit log."""
    id, text = context.state[ChangeStore].find_id(rollout.name), f"step {rollout.step} of {len(rollout.steps)}"
    text += f" ({rollout.reason})" if rollout.reason else ""
    if action != "step":
        text += f", {context.state[Rollouts].summarize(rollout, context.log_clock())}"
    _logger.info("rollout %s, %s: state=%s config=%s/%s/%s", id, text, rollout.phase, *rollout.key)
    if context.auditor is not None and context.authenticator is not None:
        context.auditor.note(None, f"rollout.{action}", name_of(rollout.key), text, id)
