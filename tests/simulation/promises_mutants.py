"""Mutants that break a promise to clients: versions of the code without one rule. An episode must detect each."""

from collections.abc import Callable
from dataclasses import dataclass

import pytest

from nacos_core.client.session import Session
from nacos_core.consensus.distro import machine as distro
from nacos_core.consensus.distro.catch_up import CatchUp
from nacos_core.consensus.distro.loading import Loading
from nacos_core.consensus.distro.routes import Routes
from nacos_core.consensus.distro.saved_instances import SavedInstances
from nacos_core.consensus.membership.enrolment_driver import Enrolment
from nacos_core.consensus.membership.lookout_driver import Lookout
from nacos_core.consensus.membership.requests import Introduction
from nacos_core.consensus.raft import driver, snapshots
from nacos_core.consensus.raft.driver import RaftDriver
from nacos_core.consensus.raft.pending_writes import PendingWrites
from nacos_core.consensus.raft.replica import Replica
from nacos_core.consensus.raft.server import RaftServer
from nacos_core.features.cluster.replicas.tasks import comparisons
from nacos_core.features.locks.acquisitions import Acquisitions
from nacos_core.replication.state_machine import StateMachine
from nacos_core.server.readiness import driver as standing
from nacos_core.server.readiness import troubles
from simulation import mutants
from simulation.mutation import rewrite
from simulation.promises import PromisesSimulation

Patch = Callable[["pytest.MonkeyPatch"], None]

# --- lists of instances -----------------------------------------------------------------------------------------------


def take_no_detours(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Routes, "detour", lambda self, node_id: ())


def never_catch_up(patch: pytest.MonkeyPatch) -> None:
    """Go on after a pause or a partition without comparing the instances with the other members."""
    patch.setattr(CatchUp, "fall_behind", lambda self: None)


def expire_without_majority(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, distro.Machine._report_state, "report_state(self.is_current,", "report_state(True,")


def overlook_own_pause(patch: pytest.MonkeyPatch) -> None:
    """Take the connections that were closed during a pause for clients that are gone."""
    rewrite(patch, distro.Machine._report_state, "if self.members.others else", "if False else")


def take_silence_for_a_stop(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, Loading._find_patience, "member.node_id in self.stopped_ids", "True")


def start_without_saved_instances(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(SavedInstances, "load", lambda self, now_ms: 0)


def restore_any_saved_instances(patch: pytest.MonkeyPatch) -> None:
    """Let each member restore its own file, however old it is."""
    patch.setattr(SavedInstances, "find_saved_ms", lambda self: 0)


def expect_no_moves_after_refusals(patch: pytest.MonkeyPatch) -> None:
    call = "self._hub.distro.expect_move(connection, self._wall_clock())"
    rewrite(patch, standing.MemberHealth._set_refusal, call, "pass")


# --- clients and readiness --------------------------------------------------------------------------------------------


def keep_clients_for_ever(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(standing, "_PATIENCE_SECONDS", 300.0)


def move_to_any_member(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, Session._move_to_current_member, "if await self._is_current(new):", "if True:")


def serve_after_removal(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, troubles.find_troubles, "return [_REMOVED, ", "return [")


def be_unready_without_majority(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, standing.MemberHealth._judge, 'cause if prospects is Prospects.CERTAIN else ""', "cause")


def serve_before_catching_up(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(RaftDriver, "catch_up", lambda self: self.wait_applied(self.replica.is_caught_up))
    patch.setattr(standing, "why_unsettled", lambda facts, missing_count: "")  # it also waits for the changes


def store_commit_index_only_with_entries(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(driver, "COMMIT_IDLE_SECONDS", 300.0)


def hide_troubles_of_members(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(troubles, "_troubles_of_members", lambda facts, is_cut_off: ())


# --- members ----------------------------------------------------------------------------------------------------------


def trust_last_heartbeats(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, RaftDriver.call_roll, "if leading is None:", "if True:")


def leave_listed_members_without_vote(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, Introduction.as_member, '"joining")  #', '"learner")  #')
    rewrite(patch, Enrolment._next_own_change, 'member.part == "learner"', "False")


def be_ready_without_vote(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, Enrolment.wait_for_vote, "while self._is_joining or", "while False and")


def dial_only_stored_addresses(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, Lookout.address_of, "real if before == stored else stored", "stored")


# --- disks and links --------------------------------------------------------------------------------------------------


def repeat_incarnations(patch: pytest.MonkeyPatch) -> None:
    patch.setattr("nacos_core.system.identity.CLOCK_INCARNATION_MAX", 0)


def vote_with_old_folder(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(RaftServer, "remember_loss", lambda self, leader_id, index: None)


def forward_with_full_disk(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, Replica._refuse_while_full, "if is_patient and", "if not self.is_leader or is_patient and")


def heal_without_majority(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, Enrolment.wait_for_majority, "rivals.has_majority(configuration, found)", "True")


def never_heal(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, Enrolment.wait_for_majority, "rivals.has_majority(configuration, found)", "False")


def keep_damaged_snapshot(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Replica, "snapshot_unreadable", lambda self: None)


def trim_log_by_count_only(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, snapshots.Schedule.compact_index, "self._log_bytes_min // 4", "1 << 40")


def count_only_whole_messages(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Replica, "receiving", lambda self, sender_id, now: None)


def give_long_writes_no_time(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(PendingWrites, "extend", lambda self, now: None)


# --- replicas and locks -----------------------------------------------------------------------------------------------


def never_repair(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(RaftDriver, "repair", lambda self: False)


def forget_failed_commands(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, StateMachine.fail, "self.failed_indexes.append(index)", "pass")


def compare_only_after_errors(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(comparisons, "INTERVAL_SECONDS", 3000.0)


def stop_after_any_failed_command(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, StateMachine.fail, "if self.hub.damage is not None:", "if True:")


def release_any_acquisition(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Acquisitions, "find", lambda self, connection, key, found: found(None))


# --- the list ---------------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Mutant:
    """A patch, the episode that reveals it, and the invariants that may detect it."""

    patch: Patch
    episode: str
    rules: tuple[str, ...]
    seeds_count: int = 20
    """One of this number of seeds must detect the error. Some errors show only with some details of an episode."""

    @property
    def name(self) -> str:
        return f"{self.patch.__name__}-{self.episode}"

    def world(self, seed: int) -> PromisesSimulation:
        return PromisesSimulation(seed, episode=self.episode)


LISTS = "Live Instances Stay"
CURRENT = "Clients Stay Current"
READY = "Ready Means Current"
MEMBERS = "Members Follow the List"

MUTANTS = [
    # Lists of instances
    Mutant(take_no_detours, "broken-link", (LISTS,)),
    Mutant(never_catch_up, "isolation", (LISTS,)),
    Mutant(expire_without_majority, "isolation", (LISTS,)),
    Mutant(overlook_own_pause, "pause", (LISTS,)),
    Mutant(expect_no_moves_after_refusals, "failed-command", (LISTS,)),
    Mutant(take_silence_for_a_stop, "silent-peers", (LISTS, READY)),
    Mutant(start_without_saved_instances, "full-restart", (LISTS,)),
    Mutant(restore_any_saved_instances, "full-restart", (LISTS,)),
    # Clients and readiness
    Mutant(keep_clients_for_ever, "isolation", (LISTS, CURRENT)),
    Mutant(keep_clients_for_ever, "broken-link", (CURRENT,)),
    Mutant(move_to_any_member, "lost-majority", ("No Circles",)),
    Mutant(serve_after_removal, "removal", ("Removed Is Not Ready",)),
    Mutant(be_unready_without_majority, "lost-majority", ("Service Without a Majority",)),
    Mutant(serve_before_catching_up, "return-behind", (READY,)),
    Mutant(store_commit_index_only_with_entries, "return-alone", (READY,)),
    Mutant(hide_troubles_of_members, "return-behind", ("Trouble Is Visible",)),
    # Members
    Mutant(mutants.ignore_who_is_alive, "wrong-removal", ("Majority Survives",)),
    Mutant(trust_last_heartbeats, "hasty-removal", ("Majority Survives",)),
    Mutant(leave_listed_members_without_vote, "longer-list", (MEMBERS,)),
    Mutant(be_ready_without_vote, "empty-folders", (MEMBERS,), seeds_count=60),
    Mutant(dial_only_stored_addresses, "new-addresses", (MEMBERS,)),
    # Disks and links
    Mutant(mutants.trust_old_acknowledgements, "old-folder", ("Heals", READY)),
    Mutant(repeat_incarnations, "old-folder", ("Heals", "Acknowledged Stays", LISTS)),
    Mutant(vote_with_old_folder, "old-folder-election", ("Leader Completeness",)),
    Mutant(forward_with_full_disk, "full-disk", ("Honest Refusals",)),
    Mutant(keep_damaged_snapshot, "damaged-snapshot", ("Heals",)),
    Mutant(mutants.open_without_witness, "damaged-folder", (*mutants.FORGETFUL, "Committed Entries Stay")),
    Mutant(heal_without_majority, "damaged-folder", ("Heals Itself",)),
    Mutant(never_heal, "damaged-folder", ("Heals Itself", CURRENT)),
    Mutant(trim_log_by_count_only, "many-writes", ("Disk Follows Data",)),
    Mutant(count_only_whole_messages, "slow-write", ("No Election While Bytes Flow",)),
    Mutant(give_long_writes_no_time, "slow-write", ("Writes Go On",)),
    # Replicas and locks
    Mutant(never_repair, "failed-command", ("Replicas Agree",)),
    Mutant(forget_failed_commands, "failed-command", ("Replicas Agree",)),
    Mutant(compare_only_after_errors, "skipped-command", ("Replicas Agree",)),
    Mutant(stop_after_any_failed_command, "poison-command", ("Members Keep Running", "Writes Go On")),
    Mutant(release_any_acquisition, "late-release", ("Leases Hold",)),
]
