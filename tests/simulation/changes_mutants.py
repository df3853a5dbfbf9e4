"""Mutants of reviews, applies, rollouts and webhooks: versions of the code that break one promise of the manual."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import pytest
import trio
from msgspec.structs import replace

from nacos_core.features.changes.review.commands import decisions
from nacos_core.features.changes.review.commands.decisions import RejectRequest
from nacos_core.features.changes.review.commands.shared import check_revision
from nacos_core.features.changes.review.state import Reviews
from nacos_core.features.changes.rollouts import commands as rollouts
from nacos_core.features.changes.rollouts.findings import Findings
from nacos_core.features.changes.rollouts.judge import Judge
from nacos_core.features.changes.rollouts.state import find_interference
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.change_sets import ApplyChanges
from nacos_core.features.webhooks.state import Webhooks
from nacos_core.features.webhooks.tasks.delivery import Delivery
from nacos_core.replication.commands import Refusal
from simulation.changes import ChangesSimulation
from simulation.disks import DiskProfile
from simulation.faults import FaultProfile
from simulation.links import LinkProfile
from simulation.mutation import rewrite
from simulation.node import NodeProfile
from simulation.world import Profile

Patch = Callable[[pytest.MonkeyPatch], None]

# --- simulations that reveal errors quickly ---------------------------------------------------------------------------


def races(seed: int) -> ChangesSimulation:
    """Faults that hardly interrupt the users, so that they make many changes at the same time."""
    return _world(seed, FaultProfile(kinds=("slow link", "transfer")), seconds=25.0)


def restarts(seed: int) -> ChangesSimulation:
    """Short crashes, after which members restore snapshots and another leader delivers the events."""
    faults = FaultProfile(pause_seconds=0.8, lasting_seconds=0.5, kinds=("kill", "power cut", "transfer"))
    return _world(seed, faults, seconds=12.0)


def _world(seed: int, faults: FaultProfile, *, seconds: float) -> ChangesSimulation:
    node = NodeProfile(disk=DiskProfile(0.0002, 0.005), snapshot_log_bytes=1024, trailing_entries_count=0)
    profile = Profile(links=LinkProfile(0.001, 0.01), node=node, faults=faults)
    return ChangesSimulation(seed, seconds=seconds, profile=profile)


# --- reviews ----------------------------------------------------------------------------------------------------------


def protect_nothing(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Reviews, "protect", lambda self, protection: None)


def approve_any_revision(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, check_revision, "seen != request.revision", "False")


def let_authors_approve(patch: pytest.MonkeyPatch) -> None:
    patch.setattr("nacos_core.features.changes.review.api.requests._find_why_not_reviewer", lambda call, request: "")


def ignore_changed_bases(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Reviews, "is_stale", lambda self, request, **_: False)


def reject_closed_requests(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, RejectRequest.apply, '"scheduled")', '"scheduled", "applied", "withdrawn")')


def apply_a_part_of_a_request(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, decisions._carry_out, "for each in commands:", "for each in commands[1:]:")


def run_no_scheduled_request(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Reviews, "next_due", lambda self, *delay: None)
    patch.setattr("simulation.changes.reviews.SCHEDULE_SECONDS", 10.0)


def requests_missing_in_snapshots(patch: pytest.MonkeyPatch) -> None:
    original = Reviews.restore
    patch.setattr(Reviews, "restore", lambda self, saved: original(self, replace(saved, review_requests=[])))


# --- applies ----------------------------------------------------------------------------------------------------------


def compare_only_before_the_log(patch: pytest.MonkeyPatch) -> None:
    """Rely on the comparison of the member that has received the apply."""
    patch.setattr(ApplyChanges, "find_refusal", lambda self, hub: None)


def skip_the_removals_of_an_apply(patch: pytest.MonkeyPatch) -> None:
    original = ApplyChanges.apply

    def apply(self: ApplyChanges, *arguments: Any) -> Any:
        publications = [each for each in self.changes if hasattr(each.command, "content")]
        return original(replace(self, changes=publications), *arguments)

    patch.setattr(ApplyChanges, "apply", apply)


def acknowledge_refused_applies(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, ApplyChanges.apply, "return refusal", 'return state[ChangeStore].take_number("apply")')


def refuse_after_applying(patch: pytest.MonkeyPatch) -> None:
    original = ApplyChanges.apply

    def apply(self: ApplyChanges, *arguments: Any) -> Any:
        outcome = original(self, *arguments)
        return outcome if outcome == 1 else Refusal("cas")

    patch.setattr(ApplyChanges, "apply", apply)


def applies_missing_in_snapshots(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(ChangeStore, "restore", lambda self, saved: None)


# --- rollouts ---------------------------------------------------------------------------------------------------------


def never_judge(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Judge, "decide", lambda self, *arguments: None)
    patch.setattr("simulation.changes.rollouts.END_SECONDS", 20.0)


def keep_the_release_of_an_ended_rollout(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, rollouts._end, "== rollout.release_digest", "is None")


def finish_without_promotion(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, rollouts.EndRollout._decide, 'self.ending == "finished"', "False")


def overwrite_other_publications(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, find_interference, "digest_formal(formal) != rollout.formal_digest", "False")


def ignore_pauses(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, rollouts.PauseRollout._change, 'phase="paused", ', "")


def overlook_troubles(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Findings, "is_worse", lambda self, is_due: False)


# --- webhooks ---------------------------------------------------------------------------------------------------------


def give_up_after_one_failure(patch: pytest.MonkeyPatch) -> None:
    original = Delivery._try

    async def attempt(self: Delivery, *arguments: Any) -> bool:
        await original(self, *arguments)
        return True

    patch.setattr(Delivery, "_try", attempt)


def announce_no_rollouts(patch: pytest.MonkeyPatch) -> None:
    original = Webhooks.announce

    def announce(self: Webhooks, event: Any) -> None:
        if event.type != "rollout.ended":
            original(self, event)

    patch.setattr(Webhooks, "announce", announce)
    patch.setattr("simulation.changes.webhooks.ARRIVAL_SECONDS", 20.0)


def give_repeats_new_ids(patch: pytest.MonkeyPatch) -> None:
    original = Delivery._post

    async def post(self: Delivery, id: str, events: Any) -> Any:
        return await original(self, f"{id}_{trio.current_time()}" if id.startswith("msg_c") else id, events)

    patch.setattr(Delivery, "_post", post)


# --- the list ---------------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Mutant:
    """A patch, the simulation that reveals it, and the invariants that may detect it."""

    patch: Patch
    world: Callable[[int], ChangesSimulation]
    rules: tuple[str, ...]
    seeds_count: int = 10
    """One of this number of seeds must detect the error. Most of them do."""

    @property
    def name(self) -> str:
        return self.patch.__name__


MUTANTS = [
    Mutant(protect_nothing, races, ("Only Approved Changes",)),
    Mutant(approve_any_revision, races, ("Only Approved Changes", "Bases Hold", "Decided Once")),
    Mutant(let_authors_approve, races, ("Only Approved Changes", "Bases Hold")),
    Mutant(ignore_changed_bases, races, ("Bases Hold",)),
    Mutant(reject_closed_requests, races, ("Decided Once", "Requests Are Atomic")),
    Mutant(apply_a_part_of_a_request, restarts, ("Requests Are Atomic",)),
    Mutant(run_no_scheduled_request, races, ("Scheduled Requests Run",)),
    Mutant(requests_missing_in_snapshots, restarts, ("Replicas Agree",)),
    Mutant(compare_only_before_the_log, races, ("Applies Are Atomic",)),
    Mutant(skip_the_removals_of_an_apply, races, ("Applies Are Atomic",)),
    Mutant(acknowledge_refused_applies, races, ("Acknowledged Stays",)),
    Mutant(refuse_after_applying, restarts, ("Refused Is Not Done",)),
    Mutant(applies_missing_in_snapshots, restarts, ("Replicas Agree",)),
    Mutant(never_judge, restarts, ("Rollouts End",)),
    Mutant(keep_the_release_of_an_ended_rollout, races, ("One Version Remains",)),
    Mutant(finish_without_promotion, restarts, ("Only Finished Rollouts Publish",)),
    Mutant(overwrite_other_publications, races, ("Other Changes Win",)),
    Mutant(ignore_pauses, races, ("Pauses Hold",)),
    Mutant(overlook_troubles, restarts, ("Harm Is Taken Back",)),
    Mutant(give_up_after_one_failure, races, ("Events Keep Their Order",)),
    Mutant(announce_no_rollouts, restarts, ("Every Event Arrives",)),
    Mutant(give_repeats_new_ids, restarts, ("Ids Identify Events",)),
]
