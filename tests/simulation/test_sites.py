"""`python -m simulation --level sites`: no violations, and each promise has a mutant that the seeds find."""

from collections.abc import Callable
from typing import NamedTuple

import pytest

from nacos_core.consensus.raft import eras
from nacos_core.consensus.raft.configuration import Configuration
from nacos_core.consensus.raft.driver import RaftDriver
from nacos_core.consensus.raft.elections import Elections
from nacos_core.consensus.raft.leader import Leader
from nacos_core.consensus.raft.machine import Machine
from nacos_core.consensus.raft.server import RaftServer
from nacos_core.consensus.raft.visibility import Visibility
from nacos_core.consensus.sites.guard import EraGuard
from nacos_core.features.cluster.sites import rules
from nacos_core.features.cluster.unmerged import api as unmerged_api
from simulation.mutation import assert_found, rewrite
from simulation.sites import SitesSimulation
from support.sweeps import extent


def assert_promises_hold(seed: int, nodes_count: int, seconds: float) -> dict[str, int]:
    report = SitesSimulation(seed, nodes_count=nodes_count, seconds=seconds).run()
    replay = f"python -m simulation --level sites --seed {seed} --nodes {nodes_count} --minutes {seconds / 60:g}"
    assert not report.failure, f"{replay}\n{report.details}"
    return report.faults


def test_both_promotions_keep_their_promises() -> None:
    counts = assert_promises_hold(1, nodes_count=extent(1, 3), seconds=extent(1, 6))
    assert counts["planned promotion"] > 0
    assert counts["forced promotion"] > 0


@pytest.mark.slow
@pytest.mark.parametrize(("seed", "nodes_count"), [(2, 3), (3, 3), (4, 3), (5, 3), (6, 1), (7, 1), (8, 2)])
def test_other_seeds_keep_the_promises(seed: int, nodes_count: int) -> None:
    assert_promises_hold(seed, nodes_count, 15)


def without_random_faults(seed: int) -> SitesSimulation:
    return SitesSimulation(seed, seconds=0)


def one_member_a_site(seed: int) -> SitesSimulation:
    return SitesSimulation(seed, nodes_count=1, seconds=0)


class Mutant(NamedTuple):
    patch: Callable[[pytest.MonkeyPatch], None]
    rules: tuple[str, ...]
    world: Callable[[int], SitesSimulation] = without_random_faults
    seeds_count: int = 10

    @property
    def name(self) -> str:
        return self.patch.__name__


def wait_for_the_standby(patch):
    rewrite(patch, RaftDriver._update_leader, "machine.peers, machine.far)", "machine.peers)")


def forget_the_other_standbys(patch):
    rewrite(
        patch, Visibility._advance, "if member.is_awaited and", "if self._far is not None and member.is_awaited and"
    )


def move_all_votes_at_once(patch):
    old = 'each if each.part == "voter" else replace(each, part="joining" if'
    rewrite(patch, Configuration._promoted, old, 'replace(each, part="voter" if')


def step_down_instead_of_transferring(patch):
    rewrite(
        patch, Leader._demote_next, 'self.transfer("", now)', "self._transfer_to, self._transfer_ends_at = '-', now + 3"
    )


def force_beside_a_leader(patch):
    rewrite(
        patch,
        rules.choose_successor,
        "    if _leads_already(",
        "    return max(newest.ids_in(site))\n    if _leads_already(",
    )
    patch.setattr(RaftServer, "hears_leader", lambda self, now: False)


def take_the_oldest_data(patch):
    rewrite(patch, rules.choose_successor, "chosen_id = max(", "chosen_id = min(")
    rewrite(
        patch,
        Elections._may_grant,
        "if not server.is_up_to_date(",
        "if request.term % 10**9 and not server.is_up_to_date(",
    )


def continue_the_indexes(patch):
    patch.setattr(eras, "ERA_ENTRIES", 1)


def ignore_the_new_era(patch):
    old = "if server.state.has_other_history:"
    new = "if server.state.node_id in server.voters and getattr(message, 'term', 0) > server.log.term + 10**8:"
    rewrite(patch, Machine._handle_message, old, new)


def keep_nothing(patch):
    patch.setattr(eras, "find_divergence", lambda log, own, theirs: None)


def promote_without_an_order(patch):
    """The rule of 0.4.0: a member that hears of an era of its own site begins the next one."""
    handle_timeout = Elections.handle_election_timeout

    def continue_the_promotion(self, now):
        server, configuration = self._server, self._server.state.configuration
        if server.is_outdated:
            site = configuration.site_of(server.state.node_id)
            if eras.find_owner(server.current_term, configuration.sites) == site:
                server.reset_election_timer(now)
                term = eras.find_first_term(server.current_term, site, configuration.sites)
                return self.take_over(term, configuration.ids_in(site), now)
        return handle_timeout(self, now)

    patch.setattr(Elections, "handle_election_timeout", continue_the_promotion)


def trust_every_era(patch):
    patch.setattr(EraGuard, "admits", lambda self, sender_id, message, theirs: True)


def commit_alone_in_later_eras(patch):
    majority = RaftServer.majority
    patch.setattr(RaftServer, "majority", lambda self: 1 if eras.era_of(self.current_term) else majority(self))


def forget_values(patch):
    keep_latest = unmerged_api.keep_latest
    patch.setattr(
        unmerged_api, "keep_latest", lambda kept: [it for it in keep_latest(kept) if it.action != "value.set"]
    )


def call_every_list_complete(patch):
    patch.setattr(unmerged_api, "_find_gaps", lambda *arguments: [])


MUTANTS = [
    Mutant(promote_without_an_order, ("Only a Person Promotes",), one_member_a_site),
    Mutant(trust_every_era, ("Retired Machines Replace Nothing",), one_member_a_site),
    Mutant(commit_alone_in_later_eras, ("Committed Is Durable",)),
    Mutant(forget_values, ("Unmerged Changes Are Kept",), one_member_a_site),
    Mutant(call_every_list_complete, ("Unmerged Changes Are Kept",), one_member_a_site, 30),
    Mutant(wait_for_the_standby, ("The Link Delays Nothing",)),
    Mutant(forget_the_other_standbys, ("Visible in Its Site",)),
    Mutant(move_all_votes_at_once, ("One Change at a Time",)),
    Mutant(step_down_instead_of_transferring, ("Rehearsals Go Unnoticed",)),
    Mutant(force_beside_a_leader, ("Only Without a Primary",)),
    Mutant(take_the_oldest_data, ("Newest Data Wins",)),
    Mutant(continue_the_indexes, ("Tokens Never Fall",)),
    Mutant(ignore_the_new_era, ("The Old Primary Yields",)),
    Mutant(keep_nothing, ("Unmerged Changes Are Kept",), one_member_a_site),
]


@pytest.mark.thorough
@pytest.mark.parametrize("mutant", MUTANTS, ids=lambda mutant: mutant.name)
def test_mutant_is_detected(mutant: Mutant, monkeypatch: pytest.MonkeyPatch) -> None:
    assert_found(mutant, monkeypatch)
