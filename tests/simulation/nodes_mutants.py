"""Mutants of complete nodes: versions of the code without one of the rules of sessions, locks, quotas or releases."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from types import SimpleNamespace
from typing import Any

import msgspec
import pytest
import trio

from nacos_core import limits
from nacos_core.consensus.raft.pending_writes import PendingWrites
from nacos_core.consensus.raft.replica import Replica
from nacos_core.consensus.raft.sessions import Sessions
from nacos_core.features.config.gray_commands import PromoteGray, PublishGray, RemoveGray
from nacos_core.features.config.quotas import Quotas
from nacos_core.features.locks.commands import AcquireLock
from nacos_core.features.locks.model import MUTEX
from nacos_core.features.locks.state import Locks
from nacos_core.features.locks.tasks import LOCKS_EXPIRED_COUNT, Claimants, run_lock_expiry
from nacos_core.node.features import decode_command
from nacos_core.replication.commands import read_outcome
from nacos_core.replication.state_machine import StateMachine
from simulation import mutants
from simulation.clients import ClientProfile
from simulation.disks import DiskProfile
from simulation.faults import FaultProfile
from simulation.links import LinkProfile
from simulation.mutation import rewrite
from simulation.node import NodeProfile
from simulation.nodes import NodesSimulation
from simulation.nodes.machine import current_process
from simulation.world import Profile

Patch = Callable[["pytest.MonkeyPatch"], None]

# --- simulations that reveal errors quickly ---------------------------------------------------------------------------


def usual(seed: int) -> NodesSimulation:
    """Use the profile that the seed chooses."""
    return NodesSimulation(seed, seconds=12.0)


def leader_changes(seed: int) -> NodesSimulation:
    """Frequent leader changes, so that writes are sent again. Short logs, so that many nodes need snapshots."""
    kinds = ("transfer", "kill", "isolation", "one-way cut", "power cut", "clean stop", "lossy links")
    return _world(seed, kinds, snapshot_log_bytes=512)


def returning_members(seed: int) -> NodesSimulation:
    """Members that are removed and added again, over slow links."""
    kinds = ("returned node", "slow link", "transfer")
    return _world(seed, kinds, snapshot_log_bytes=1 << 20)


def clocks(seed: int) -> NodesSimulation:
    """Different wall clocks, and frequent leader changes."""
    return _world(seed, ("clock jump", "transfer", "kill"), snapshot_log_bytes=1 << 20)


def _world(seed: int, kinds: tuple[str, ...], *, snapshot_log_bytes: int) -> NodesSimulation:
    profile = Profile(
        links=LinkProfile(0.001, 0.01),
        node=NodeProfile(
            disk=DiskProfile(0.0002, 0.005), snapshot_log_bytes=snapshot_log_bytes, trailing_entries_count=0
        ),
        clients=ClientProfile(clients_count=8, pause_seconds=0.1),
        faults=FaultProfile(pause_seconds=0.25, lasting_seconds=2.0, kinds=kinds),
    )
    return NodesSimulation(seed, seconds=8.0, profile=profile)


# --- sessions ---------------------------------------------------------------------------------------------------------


def remember_one_result(patch: pytest.MonkeyPatch) -> None:
    """Remember only the last request of each origin."""
    original = Sessions.remember

    def forgetful(self: Sessions, request: Any, outcome: Any) -> None:
        original(self, request, outcome)
        results = self.results(request.origin_id, request.incarnation)
        for sequence in [known for known in results if known != request.sequence]:
            del results[sequence]

    patch.setattr(Sessions, "remember", forgetful)


def forget_removed_members(patch: pytest.MonkeyPatch) -> None:
    patch.setattr("nacos_core.consensus.raft.sessions.REMOVED_MEMBERS_SESSIONS_COUNT_MAX", 0)


def forget_all_at_a_change_of_members(patch: pytest.MonkeyPatch) -> None:
    original = Sessions.members_are

    def forgetful(self: Sessions, member_ids: tuple[str, ...]) -> None:
        self._by_origin.clear()
        original(self, member_ids)

    patch.setattr(Sessions, "members_are", forgetful)


def count_all_origins_as_one(patch: pytest.MonkeyPatch) -> None:
    original = Sessions.begin

    def mixing(self: Sessions, request: Any) -> Any:
        verdict = original(self, request)
        for session in self._by_origin.values():
            if session.incarnation == request.incarnation:
                session.results.setdefault(request.sequence, None)
        return verdict

    patch.setattr(Sessions, "begin", mixing)


def renumber_resent_writes(patch: pytest.MonkeyPatch) -> None:
    """Give resent writes new numbers, so that a write may be in the log twice."""
    original = PendingWrites.send_all_again

    def renumber(self: PendingWrites) -> None:
        writes, self.open = list(self.open.values()), {}
        for write in writes:
            self.open[self._next_sequence] = write
            self._next_sequence += 1
        original(self)

    patch.setattr(PendingWrites, "send_all_again", renumber)


def report_refused_writes_as_done(patch: pytest.MonkeyPatch) -> None:
    original = read_outcome
    patch.setattr(
        "nacos_core.consensus.raft.outcomes.read_outcome", lambda raw: "" if isinstance(raw, list) else original(raw)
    )


# --- locks ------------------------------------------------------------------------------------------------------------


def acquire_what_is_held(patch: pytest.MonkeyPatch) -> None:
    original = Locks.acquire

    def generous(self: Locks, key: str, token: int, now_ms: int, held_ms: int, owner: str = "") -> int:
        self.release(key, now_ms)
        return original(self, key, token, now_ms, held_ms, owner)

    patch.setattr(Locks, "acquire", generous)


def count_tokens_by_lock(patch: pytest.MonkeyPatch) -> None:
    """Start with token 1 again after a lock was removed."""
    original = Locks.acquire

    def acquire(self: Locks, key: str, token: int, now_ms: int, held_ms: int, owner: str = "") -> int:
        before = self._by_name.get((MUTEX, key))
        return original(self, key, 1 if before is None else before.token + 1, now_ms, held_ms, owner)

    patch.setattr(Locks, "acquire", acquire)


def release_nothing(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Locks, "release", lambda self, key, now_ms, *others: self.holder(key, now_ms) is not None)


def expire_locks_too_early(patch: pytest.MonkeyPatch) -> None:
    """Expire locks one second early, as with a clock that is ahead."""
    original = Locks.expire
    patch.setattr(Locks, "expire", lambda self, now_ms, count_max: original(self, now_ms + 1000, count_max))


def expire_by_the_own_clock(patch: pytest.MonkeyPatch) -> None:
    """Expire locks by the clock of each node as well, not only through the log."""

    async def run(*, locks: Locks, wall_clock: Callable[[], int], **others: Any) -> None:
        async with trio.open_nursery() as nursery:
            nursery.start_soon(partial(run_lock_expiry, locks=locks, wall_clock=wall_clock, **others))
            while True:
                await trio.sleep(limits.LOCK_EXPIRY_SECONDS)
                locks.expire(current_process.get().host.wall_ms(), LOCKS_EXPIRED_COUNT)

    # With owners, the members notice by their digests that they differ, before any client does.
    patch.setattr("simulation.nodes.locking.OWNERS_COUNT", 0)
    patch.setattr("nacos_core.features.locks.feature.run_lock_expiry", run)


def hold_by_the_own_clock(patch: pytest.MonkeyPatch) -> None:
    """Check whether a lock is free by the clock of each node, not by the time in the log."""
    original = StateMachine.apply_command

    def apply(self: StateMachine, command: Any, index: int, stamped_ms: int) -> Any:
        now_ms = self._wall_clock() if isinstance(command, AcquireLock) else stamped_ms
        return original(self, command, index, now_ms)

    patch.setattr(StateMachine, "apply_command", apply)


def never_expire(patch: pytest.MonkeyPatch) -> None:
    async def run(**_: Any) -> None:
        await trio.sleep_forever()

    patch.setattr("nacos_core.features.locks.feature.run_lock_expiry", run)


def locks_missing_in_snapshots(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Locks, "__iter__", lambda self: iter(()))


def acknowledge_locks_before_they_are_committed(patch: pytest.MonkeyPatch) -> None:
    """Acknowledge locks when the leader has appended the request, if the lock is free in its own state."""
    original = Replica._append

    def hasty(self: Replica, now: float) -> None:
        unsent, index = list(self._writes.unsent), self._log.last_index
        original(self, now)
        locks = self._state_machine._state_machine[Locks]  # type: ignore[attr-defined]
        for position, sequence in enumerate(unsent, start=1):
            write = self._writes.open.get(sequence)
            try:
                command = None if write is None else decode_command(write.command)
            except msgspec.ValidationError:
                continue  # a record of versions
            if isinstance(command, AcquireLock) and locks.holder(command.key, self.wall_clock()) is None:
                self._writes.applied(sequence, index + position)

    patch.setattr(Replica, "_append", hasty)


def overtake_waiters(patch: pytest.MonkeyPatch) -> None:
    """Give a free lock to the first client that asks."""
    rewrite(patch, Locks.claim, "if lock is None and ticket == self._turns.get(name):", "if lock is None:")


def enter_locks_of_other_owners(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, Locks.claim, " and lock.claimant.identity == claimant.identity", "")


def use_tickets_as_tokens(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, Locks.claim, 'LockResult("done", index, 1)', 'LockResult("done", ticket or index, 1)')


def count_repeated_acquisitions(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, Locks.claim, "lock.count if is_copy else lock.count + 1", "lock.count + 1")


def keep_locks_of_closed_connections(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Claimants, "close", lambda self, connection: None)


# --- gray releases ----------------------------------------------------------------------------------------------------


def keep_promoted_release(patch: pytest.MonkeyPatch) -> None:
    """Publish the promoted content for all clients, but keep the gray release."""
    original = PromoteGray.apply

    def apply(self: PromoteGray, state: StateMachine, index: int, now_ms: int) -> Any:
        kept = state.hub.configs.grays(*self.key)
        outcome = original(self, state, index, now_ms)
        for view in kept:
            terms = (view.name, view.priority, view.kind, view.rule)
            PublishGray(*self.key, *terms, view.config.content, view.config.type).apply(state, index, now_ms)
        return outcome

    patch.setattr(PromoteGray, "apply", apply)


def remove_no_release(patch: pytest.MonkeyPatch) -> None:
    def apply(self: RemoveGray, state: StateMachine, index: int, now_ms: int) -> bool:
        return any(view.name == self.name for view in state.hub.configs.grays(*self.key))

    patch.setattr(RemoveGray, "apply", apply)


def release_to_all(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, PublishGray.store, "self.rule,", '"100" if self.kind == "percent" else self.rule,')


# --- quotas -----------------------------------------------------------------------------------------------------------


def quotas_missing_in_snapshots(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, Quotas.save, "list(self)", "[]")


def keep_the_first_quota(patch: pytest.MonkeyPatch) -> None:
    original = Quotas.set

    def stubborn(self: Quotas, *quota: Any) -> None:
        if not list(self):
            original(self, *quota)

    patch.setattr(Quotas, "set", stubborn)


# --- comparisons of replicas ------------------------------------------------------------------------------------------


def compare_local_state(patch: pytest.MonkeyPatch) -> None:
    """Include something in the digests that is no replicated state, and differs on one member."""
    original = StateMachine.freeze
    seen: list[StateMachine] = []

    def digest_local(machine: StateMachine) -> dict[str, bytes]:
        seen.append(machine)
        return {"local": bytes([machine is seen[0]])}

    def freeze(self: StateMachine) -> Any:
        frozen = original(self)
        return SimpleNamespace(
            encode=frozen.encode,
            stores=frozen.stores,
            stream=frozen.stream,
            measure=frozen.measure,
            digests=lambda: frozen.digests() | digest_local(self),
        )

    patch.setattr(StateMachine, "freeze", freeze)


# --- the list ---------------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Mutant:
    """A patch, the simulation that reveals it, and the invariants that may detect it."""

    patch: Patch
    world: Callable[[int], NodesSimulation]
    rules: tuple[str, ...]
    seeds_count: int = 20
    """One of this number of seeds must detect the error. Any change of the code may change which one does."""

    @property
    def name(self) -> str:
        return self.patch.__name__


LOCKS = "Locks Are As The Log Says"
RELEASES = ("Releases Are As The Log Says", "State Machine Safety")

MUTANTS = [
    # Sessions
    Mutant(mutants.apply_what_was_applied, leader_changes, ("Applied Once",)),
    Mutant(mutants.sessions_missing_in_snapshots, leader_changes, ("Applied Once",)),
    Mutant(mutants.sessions_of_earlier_incarnations, leader_changes, ("Nothing Is Left Out", "Applied Once")),
    Mutant(mutants.forget_open_writes, leader_changes, ("Heals", "Claims End With Connections")),
    Mutant(remember_one_result, leader_changes, ("Applied Once",)),
    Mutant(forget_removed_members, returning_members, ("Applied Once",)),
    Mutant(forget_all_at_a_change_of_members, returning_members, ("Applied Once",)),
    Mutant(count_all_origins_as_one, leader_changes, ("Nothing Is Left Out", "Applied Once")),
    Mutant(renumber_resent_writes, leader_changes, ("Asked For Once",)),
    Mutant(report_refused_writes_as_done, leader_changes, ("Acknowledged Stays",)),
    # Locks
    Mutant(acquire_what_is_held, usual, ("Mutual Exclusion",)),
    Mutant(count_tokens_by_lock, usual, ("Tokens Are Indexes",)),
    Mutant(release_nothing, usual, ("Free Locks Are Given", "Only What Is Over Expires", LOCKS)),
    Mutant(expire_locks_too_early, usual, ("Only What Is Over Expires", LOCKS)),
    Mutant(expire_by_the_own_clock, clocks, ("Mutual Exclusion", "Releases Free", "Only What Is Over Expires", LOCKS)),
    Mutant(hold_by_the_own_clock, clocks, ("Mutual Exclusion", "Releases Free", LOCKS)),
    Mutant(never_expire, usual, ("Heals",)),
    Mutant(locks_missing_in_snapshots, leader_changes, ("Mutual Exclusion", LOCKS)),
    Mutant(acknowledge_locks_before_they_are_committed, leader_changes, ("Acknowledged Stays",)),
    Mutant(overtake_waiters, clocks, ("Fair Queue",)),
    Mutant(enter_locks_of_other_owners, clocks, ("Mutual Exclusion",)),
    Mutant(use_tickets_as_tokens, clocks, ("Tokens Rise", "Tokens Are Indexes")),
    Mutant(count_repeated_acquisitions, clocks, ("Counts Are Right",)),
    Mutant(keep_locks_of_closed_connections, clocks, ("Claims End With Connections",), seeds_count=3),
    # Comparisons of replicas
    Mutant(compare_local_state, returning_members, ("No False Alarms",)),
    # Quotas
    Mutant(quotas_missing_in_snapshots, leader_changes, ("State Machine Safety",)),
    Mutant(keep_the_first_quota, clocks, ("State Machine Safety",)),
    # Gray releases
    Mutant(keep_promoted_release, clocks, RELEASES),
    Mutant(remove_no_release, clocks, RELEASES),
    Mutant(release_to_all, clocks, RELEASES),
]
