"""Some seeds of `python -m simulation --level full --seeds`: no violations, and reproducible runs."""

import os
import random
import subprocess
import sys
import threading
from dataclasses import replace
from typing import TYPE_CHECKING

import pytest
import trio
from trio._core import _run

from nacos_core.consensus.raft.driver import RaftDriver
from simulation import nodes_mutants
from simulation.faults import FaultProfile
from simulation.links import LinkProfile
from simulation.nodes import NodesSimulation, healing, scheduling, world
from simulation.nodes.grays import GrayClients
from simulation.nodes.ledger import Ledger
from simulation.timeline import Trace
from simulation.world import Profile, Report
from support.paths import ROOT
from support.patience import PATIENCE_S
from support.slow import slow_after

if TYPE_CHECKING:
    from simulation.nodes.cluster import NodesCluster
    from support.porcupine import Judge

SEEDS = range(1, 5)
LEADER_FAULTS = (
    "kill",
    "power cut",
    "clean stop",
    "transfer",
    "isolation",
    "split",
    "one-way cut",
    "stall",
    "lossy links",
)
MEMBER_FAULTS = ("new node", "removed node", "returned node", "lost disk", "failed sync", "slow disk")


@pytest.mark.thorough
@pytest.mark.parametrize("seed", slow_after(1, SEEDS))
def test_seed_has_no_violation(seed: int) -> None:
    report = NodesSimulation(seed).run()
    assert not report.failure, f"python -m simulation --level full --seed {seed}\n{report.details}"
    assert sum(report.faults.values()) >= 3
    assert report.calls_count >= 100
    assert report.answered_count > report.calls_count / 2
    assert report.elections_count >= 1


@pytest.mark.thorough
def test_same_seed_gives_same_trace_in_any_process() -> None:
    """Use different hash seeds, which change the order of sets. The trace has a checksum of all sent bytes."""
    outputs = set()
    for hash_seed in ("1", "424242"):
        command = [sys.executable, "-m", "simulation", "--level", "full", "--seed", "7", "--minutes", "0.1"]
        environment = {**os.environ, "PYTHONHASHSEED": hash_seed}
        played = subprocess.run(
            [*command, "--trace"],
            cwd=ROOT / "tests",
            env=environment,
            capture_output=True,
            timeout=5 * PATIENCE_S,
            check=True,
        )
        outputs.add(played.stdout)
    (output,) = outputs
    assert output.count(b"\n") > 1000
    assert b"RequestVote" in output


def run_with_equal_clocks(seed: int) -> Report:
    """Run without clock jumps. The checker can only determine the expiry of locks if all clocks are equal."""
    simulation = NodesSimulation(seed, seconds=10.0)
    simulation.profile = replace(simulation.profile, faults=FaultProfile(kinds=LEADER_FAULTS + MEMBER_FAULTS))
    return simulation.run()


@pytest.mark.external
def test_histories_are_linearizable(judge: Judge) -> None:
    histories = [run_with_equal_clocks(seed).history for seed in (1, 2)]
    assert judge(histories) == ["linearizable"] * len(histories)
    assert all(len(history.calls) > 30 for history in histories)
    assert all(sum(call.kind == "acquire" for call in history.calls) > 15 for history in histories)


async def return_true(*_: object) -> bool:
    await trio.lowlevel.checkpoint()
    return True


@pytest.mark.external
@pytest.mark.parametrize("mutant", ["acquire_what_is_held", "count_tokens_by_lock", "release_nothing"])
def test_judge_detects_wrong_locks(mutant: str, judge: Judge, monkeypatch: pytest.MonkeyPatch) -> None:
    """Disable the checks inside the simulation, which use the log."""
    monkeypatch.setattr(Ledger, "on_stepped", lambda self, process, lock_keys: None)
    monkeypatch.setattr(healing, "check_history", lambda history, ledger: None)
    monkeypatch.setattr(healing, "check_locks", lambda history, ledger: None)
    monkeypatch.setattr(GrayClients, "read_all", return_true)
    monkeypatch.setattr(GrayClients, "run", return_true)
    getattr(nodes_mutants, mutant)(monkeypatch)
    verdicts = (judge([run_with_equal_clocks(seed).history])[0] for seed in (3, 5))  # one run may not reveal the error
    assert any(verdict.startswith("not linearizable: ") for verdict in verdicts)


@pytest.mark.thorough
def test_tracing_does_not_change_run() -> None:
    traced = {seed: NodesSimulation(seed, seconds=2.0, trace=Trace()).run() for seed in (1, 2)}
    assert traced[1].digest != traced[2].digest
    untraced = NodesSimulation(1, seconds=2.0).run()
    assert traced[1].events_count == untraced.events_count
    assert traced[1].history.lines() == untraced.history.lines()


def test_trio_schedules_deterministically() -> None:
    before = (getattr(_run, scheduling.SWITCH), getattr(_run, scheduling.RNG))
    orders: set[tuple[int, ...]] = set()

    def run_once() -> tuple[int, ...]:
        order: list[int] = []

        async def note(number: int) -> None:
            for _ in range(3):
                await trio.sleep(1)
                order.append(number)

        async def main() -> None:
            async with trio.open_nursery() as nursery:
                for number in range(10):
                    nursery.start_soon(note, number)

        scheduling.run(main, random.Random(1), trio.abc.Instrument())
        return tuple(order)

    orders = {run_once() for _ in range(10)}
    assert len(orders) == 1
    assert (getattr(_run, scheduling.SWITCH), getattr(_run, scheduling.RNG)) == before


def test_trio_in_another_thread_draws_no_seeded_numbers() -> None:
    """The server of the pytest fixtures runs in such a thread until the last test has ended."""
    rng = random.Random(1)

    async def main() -> bool:
        before = rng.getstate()
        other = threading.Thread(target=trio.run, args=(trio.lowlevel.checkpoint,))
        other.start()
        other.join()
        return rng.getstate() == before

    assert scheduling.run(main, rng, trio.abc.Instrument())


class IsolatedLeader:
    """Replaces the faults: a leader adds a node just after it was isolated."""

    def __init__(self, cluster: NodesCluster, profile: FaultProfile) -> None:
        self.counts: dict[str, int] = {}
        self._cluster = cluster
        cluster.timeline.after(2.0, self._add_node)

    def _add_node(self) -> None:
        cluster = self._cluster
        leader = cluster.leader()
        assert leader is not None
        others = [node_id for node_id in cluster.hosts if node_id != leader.node_id]
        for node_id in others:
            cluster.links.cut(leader.node_id, node_id)
            cluster.links.cut(node_id, leader.node_id)
        cluster.grow(is_learner=False)
        cluster.hosts["n4"]._join = leader.host.address
        cluster.timeline.after(2.0, self._end_isolation)

    def _end_isolation(self) -> None:
        cluster = self._cluster
        new, configuration = cluster.hosts["n4"].process, cluster.configuration()
        assert new is not None
        assert configuration is not None
        if new.log.last_index and configuration.find("n4") is None:
            self.counts["added only at the old leader"] = 1
        cluster.links.remove_faults()

    def stop(self) -> float:
        return 0.0


@pytest.mark.thorough
def test_node_added_by_isolated_leader_becomes_member(monkeypatch: pytest.MonkeyPatch) -> None:
    """The node has a part of the log and waits for the leader, but no later leader knows it (found by seed 276)."""
    monkeypatch.setattr(world, "NodesFaults", IsolatedLeader)
    monkeypatch.setattr(RaftDriver, "call_roll", return_true)  # as if the cut came just after the followers' answers
    profile = Profile(links=LinkProfile(0.0002, 0.0005))
    report = NodesSimulation(1, nodes_count=3, seconds=6.0, profile=profile).run()
    assert report.faults == {"added only at the old leader": 1}
    assert not report.failure, report.details


def assert_detected(seeds: int, rules: set[str]) -> None:
    """Check that one of the seeds violates one of the rules."""
    rule = ""
    for seed in range(1, seeds + 1):
        rule = NodesSimulation(seed).run().rule
        if rule:
            break
    assert rule in rules


@pytest.mark.thorough
def test_acknowledgement_before_sync_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    from nacos_core.consensus.raft.replica import Replica

    def send(self: Replica, send: object) -> None:
        self._outbox.append((send.to, send.message))  # type: ignore[attr-defined]

    monkeypatch.setattr(Replica, "_send", send)
    assert_detected(8, {"Durable Term", "Durable Vote", "Durable Entries", "One Vote a Term", "Committed Is Durable"})
