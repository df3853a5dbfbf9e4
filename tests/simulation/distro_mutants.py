"""Mutants of Distro: versions of the code without one of its rules. The simulation must detect each of them.

A mutant patches a part of ``distro/``, or the interface between it and the registry, while a test runs.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from math import inf
from typing import TYPE_CHECKING, Any

import pytest

from nacos_core.consensus.distro.catch_up import CatchUp
from nacos_core.consensus.distro.departures import DepartedOwners
from nacos_core.consensus.distro.effects import Send
from nacos_core.consensus.distro.loading import Loading
from nacos_core.consensus.distro.machine import Machine
from nacos_core.consensus.distro.members import Members
from nacos_core.consensus.distro.messages import Changes, Leaving, Verify
from nacos_core.consensus.distro.repairs import Repairs
from nacos_core.consensus.distro.routes import Routes
from simulation.distro import DistroSimulation, node
from simulation.distro.clients import ClientProfile
from simulation.distro.faults import FaultProfile
from simulation.distro.http_workers import WORKERS_COUNT_MAX
from simulation.distro.world import DistroProfile
from simulation.links import LinkProfile
from simulation.mutation import rewrite

if TYPE_CHECKING:
    from nacos_core._core import Hub

Patch = Callable[["pytest.MonkeyPatch"], None]

# --- simulations that reveal errors quickly ---------------------------------------------------------------------------

BUSY = ClientProfile(connections_count=8, addresses_count=6, pause_seconds=1.0)
CALM = ClientProfile(connections_count=8, addresses_count=8, pause_seconds=12.0)


def default(seed: int) -> DistroSimulation:
    """Use the profile that the seed chooses."""
    return DistroSimulation(seed)


def splits(seed: int) -> DistroSimulation:
    """Separate nodes for longer than any grace period, while clients use the nodes that they can reach."""
    kinds = ("isolation", "split", "cut link", "crash")
    faults = FaultProfile(pause_seconds=6.0, lasting_seconds=40.0, kinds=kinds)
    return DistroSimulation(seed, profile=DistroProfile(clients=BUSY, faults=faults))


def isolations(seed: int) -> DistroSimulation:
    """Isolate one node after another for a long time. Clients act rarely."""
    faults = FaultProfile(pause_seconds=8.0, lasting_seconds=80.0, kinds=("isolation", "split"))
    clients = ClientProfile(connections_count=10, addresses_count=4, pause_seconds=15.0)
    return DistroSimulation(seed, profile=DistroProfile(clients=clients, faults=faults))


def restarts(seed: int) -> DistroSimulation:
    """Crash, stop and restart nodes frequently."""
    faults = FaultProfile(pause_seconds=4.0, lasting_seconds=20.0, kinds=("crash", "leave"))
    return DistroSimulation(seed, profile=DistroProfile(clients=BUSY, faults=faults))


def bad_links(seed: int) -> DistroSimulation:
    """Use links that lose, duplicate, delay and reorder messages."""
    links = LinkProfile(0.0005, 0.05, loss=0.05, duplication=0.1, is_ordered=False)
    faults = FaultProfile(pause_seconds=4.0, kinds=("slow links", "lossy links", "lost connection"))
    return DistroSimulation(seed, profile=DistroProfile(links=links, clients=BUSY, faults=faults))


def many_addresses(seed: int) -> DistroSimulation:
    """Add and remove many addresses, and crash nodes that have informed only one other node."""
    faults = FaultProfile(pause_seconds=3.0, lasting_seconds=20.0, kinds=("cut link", "one-way cut", "crash"))
    clients = ClientProfile(connections_count=1, addresses_count=20, pause_seconds=3.0)
    return DistroSimulation(seed, profile=DistroProfile(clients=clients, faults=faults))


def broken_links(seed: int) -> DistroSimulation:
    """Break single links for longer than the grace period. Clients act rarely."""
    faults = FaultProfile(pause_seconds=15.0, lasting_seconds=40.0, kinds=("broken link",))
    return DistroSimulation(seed, profile=DistroProfile(clients=CALM, faults=faults))


def chains(seed: int) -> DistroSimulation:
    """Leave only a chain of links between five nodes."""
    faults = FaultProfile(pause_seconds=20.0, lasting_seconds=40.0, kinds=("chain",))
    return DistroSimulation(seed, nodes_count=5, profile=DistroProfile(clients=CALM, faults=faults))


def absences(seed: int) -> DistroSimulation:
    """Isolate single nodes for a long time, while the others keep their majority and clients move."""
    faults = FaultProfile(pause_seconds=10.0, lasting_seconds=40.0, kinds=("long isolation",))
    clients = ClientProfile(connections_count=10, addresses_count=8, pause_seconds=8.0)
    return DistroSimulation(seed, profile=DistroProfile(clients=clients, faults=faults))


def pauses(seed: int) -> DistroSimulation:
    """Pause single nodes, while the others keep their majority."""
    faults = FaultProfile(pause_seconds=15.0, lasting_seconds=40.0, kinds=("stall",))
    return DistroSimulation(seed, profile=DistroProfile(clients=CALM, faults=faults))


def removals(seed: int) -> DistroSimulation:
    """Remove running members, and redirect clients."""
    faults = FaultProfile(pause_seconds=8.0, lasting_seconds=40.0, kinds=("removal", "redirect"))
    return DistroSimulation(seed, profile=DistroProfile(clients=CALM, faults=faults))


WORKERS = ClientProfile(connections_count=0, addresses_count=0, subscribers_count=0, workers_count=6)


def reloads(seed: int) -> DistroSimulation:
    """Pause and crash nodes, while workers register and deregister the addresses that they share."""
    faults = FaultProfile(pause_seconds=5.0, lasting_seconds=8.0, kinds=("stall", "crash"))
    return DistroSimulation(seed, profile=DistroProfile(clients=WORKERS, faults=faults))


def false_ends(seed: int) -> DistroSimulation:
    """Isolate nodes with such workers, so that living nodes seem to have ended."""
    faults = FaultProfile(pause_seconds=5.0, lasting_seconds=14.0, kinds=("isolation",))
    return DistroSimulation(seed, profile=DistroProfile(clients=WORKERS, faults=faults))


def naps(seed: int) -> DistroSimulation:
    """Pause nodes with calmer workers, also for so long that they count as down."""
    faults = FaultProfile(pause_seconds=25.0, lasting_seconds=14.0, kinds=("stall",))
    clients = replace(WORKERS, workers_count=8, worker_pauses_seconds=(25.0,))
    return DistroSimulation(seed, seconds=180.0, profile=DistroProfile(clients=clients, faults=faults))


def pools(seed: int) -> DistroSimulation:
    """Start and stop workers that share addresses over HTTP. At times another node takes the addresses over."""
    faults = FaultProfile(pause_seconds=60.0, lasting_seconds=15.0, kinds=("stall", "crash"))
    clients = ClientProfile(connections_count=0, addresses_count=0, subscribers_count=0, shared_addresses_count=4)
    return DistroSimulation(seed, seconds=180.0, profile=DistroProfile(clients=clients, faults=faults))


def lone_pauses(seed: int) -> DistroSimulation:
    """Pause a single node."""
    faults = FaultProfile(pause_seconds=20.0, lasting_seconds=40.0, kinds=("stall",))
    return DistroSimulation(seed, nodes_count=1, seconds=120.0, profile=DistroProfile(clients=CALM, faults=faults))


def lone_pauses_with_beats(seed: int) -> DistroSimulation:
    """Pause a single node whose clients all send heartbeats."""
    profile = replace(lone_pauses(seed).profile, clients=replace(CALM, connections_count=0))
    return DistroSimulation(seed, nodes_count=1, seconds=120.0, profile=profile)


# --- the mutants ------------------------------------------------------------------------------------------------------


def wrong_records(wrong: Callable[[Hub, str], Any]) -> Patch:
    """Replace the records that the rules use."""

    return lambda patcher: patcher.setattr(node, "records_of", wrong)


class RecordsProxy:
    """Forwards all calls to the registry."""

    def __init__(self, hub: Hub, node_id: str) -> None:
        self.hub = hub
        self.node_id = node_id

    def __getattr__(self, name: str) -> Any:
        return getattr(self.hub.distro, name)


class KeepsSurplus(RecordsProxy):
    """Keeps records that the owner no longer has."""

    def drop_surplus(self, *arguments: object) -> int:
        return 0


class NeverDrops(RecordsProxy):
    """Keeps connections of lost nodes."""

    def drop_owner(self, node_id: str, incarnation: int, now_ms: int, *, with_addresses: bool = False) -> int:
        return 0


class ForgetsRemovals(RecordsProxy):
    """Forgets removals immediately, whether received or sent."""

    def take_changes(self, bytes_max: int) -> bytes | None:
        batch = self.hub.distro.take_changes(bytes_max)
        self.hub.distro.forget_removals(1 << 60, 1 << 60)
        return batch

    def apply(self, batch: bytes, now_ms: int) -> Any:
        applied = self.hub.distro.apply(batch, now_ms)
        self.hub.distro.forget_removals(1 << 60, 1 << 60)
        return applied


class KeepsAbandoned(RecordsProxy):
    """Keeps addresses of lost nodes that no other node takes over."""

    def drop_owner(self, node_id: str, incarnation: int, now_ms: int, *, with_addresses: bool = False) -> int:
        return self.hub.distro.drop_owner(node_id, incarnation, now_ms)


class AlwaysCurrent(RecordsProxy):
    """Expires instances without a majority, and before it has caught up."""

    def report_state(self, is_current: bool, now_ms: int, valid_ms: int) -> None:
        self.hub.distro.report_state(True, now_ms, valid_ms)


class NeverPaused(RecordsProxy):
    """Takes the connections that were closed during a pause for clients that are gone."""

    def report_state(self, is_current: bool, now_ms: int, valid_ms: int) -> None:
        self.hub.distro.report_state(is_current, now_ms, 1 << 60)


class NothingOverdue(RecordsProxy):
    """Offers records that are about to expire to the majority."""

    def has_overdue(self, now_ms: int) -> bool:
        return False


class IgnoresAnswers(RecordsProxy):
    """Holds a deregistration against an owner that has answered after it."""

    def note_answer(self, node_id: str, incarnation: int, now_ms: int) -> None:
        pass


class ForgetsAnswerTimes(RecordsProxy):
    """Takes any worker for the client of a lost owner, also one that was there while the owner answered."""

    def note_answer(self, node_id: str, incarnation: int, now_ms: int) -> None:
        self.hub.distro.note_answer(node_id, incarnation, 0)


REQUEST = node.Process.request


def _deregister_all(self: node.Process, method: str, *more: Any) -> None:
    for _ in range(WORKERS_COUNT_MAX if method == "DELETE" else 1):
        REQUEST(self, method, *more)


def _hide_removals_from_owner(patcher: pytest.MonkeyPatch) -> None:
    rewrite(patcher, Repairs.handle_records, "if applied.ours:", "if False:")


def _end_by_silence(self: Members, *, is_current: bool) -> list[str]:
    return [member.node_id for member in self.others]


def method(owner: type, name: str, wrong: Callable[..., Any]) -> Patch:
    """Replace a method."""
    return lambda patcher: patcher.setattr(owner, name, wrong)


def _serve_at_once(self: Loading, now: float) -> list[Any]:
    return [] if self.is_serving or not self._members.is_listed else self._serve("it serves before it has loaded")


def _serve_uncompared(self: Loading, able: list[Any], now: float) -> list[Any]:
    return self._serve("it loaded from one member, which may know less")


def _no_grace(self: DepartedOwners, absence: Any) -> float:
    return inf if self._members.majority_since is None else absence.since


def _superseded_stay(self: DepartedOwners, owner: Any, newest_incarnation: int, now: float) -> Any:
    member = self._members.find(owner.node_id)
    is_superseded = member is not None and owner.incarnation < member.incarnation
    return None if is_superseded else LOOK_AT(self, owner, owner.incarnation, now)


LOOK_AT = DepartedOwners._look_at
SEND_ALL = Machine._send_all
FLUSH = Machine._flush
MAKE_REPORTS = Routes.make_reports


def _skip_one_peer(self: Machine, message: Any) -> None:
    SEND_ALL(self, message)
    first = min((member.node_id for member in self.members.others), default="")
    self._effects = [
        each
        for each in self._effects
        if not (isinstance(each, Send) and each.to == first and isinstance(each.message, Changes))
    ]


def _forget_one_peer(patcher: pytest.MonkeyPatch) -> None:
    patcher.setattr(Machine, "_send_all", _skip_one_peer)
    patcher.setattr(Machine, "_verify", lambda self, members: None)


def _lose_gathered(self: Machine, now: float) -> None:
    has_gathered, effects_count = self._has_gathered, len(self._effects)
    FLUSH(self, now)
    if has_gathered and now >= self._gathers_until - self.timing.gather_seconds:
        self._effects = [
            each
            for place, each in enumerate(self._effects)
            if place < effects_count or not (isinstance(each, Send) and isinstance(each.message, Changes))
        ]


def _all_is_equal(self: Repairs, owner_id: str, verify: Verify, now: float) -> list[Any]:
    return []


def _redirect_unannounced(self: node.Process) -> None:
    for on_redirect in list(self.connections.values()):
        on_redirect()


def _own_report_only(self: Routes, to: str, incarnation: int) -> Any:
    return MAKE_REPORTS(self, to, incarnation)[:1]


@dataclass(frozen=True, slots=True)
class Mutant:
    """A missing rule, and the invariants that detect it."""

    name: str
    patch: Patch
    world: Callable[[int], DistroSimulation]
    seeds_count: int
    """One of this number of seeds must detect the error."""
    rules: tuple[str, ...]
    """Invariants that may be violated."""


def _keep_talking(self: Machine) -> None:
    self._send_all(Leaving(self.incarnation))


HEARD = ("Heard Instances Stay", "Live Instances Are Listed")
MOVING = ("Moving Instances Stay",)
STAY = (*HEARD, *MOVING, "Live Instances Stay", "Load Before Serve", "Grace Is Kept")
STALE = ("Dead Instances Stay Away", "Gone Instances Go", "Converges", "Lists Are True", "Subscribers Know")

SHARED = ("Shared Instances Stay",)
PAUSES = ("Pauses Are Not Silence",)

MUTANTS = [
    Mutant("a short silence counts as an end", method(Members, "ended", _end_by_silence), reloads, 40, SHARED),
    Mutant("a deregistration outlasts an answer", wrong_records(IgnoresAnswers), false_ends, 40, SHARED),
    Mutant("an earlier worker counts as a moved client", wrong_records(ForgetsAnswerTimes), naps, 40, SHARED),
    Mutant("one worker deregisters for all", method(node.Process, "request", _deregister_all), pools, 5, SHARED),
    Mutant("a single node ignores its pause", wrong_records(NeverPaused), lone_pauses, 5, (*MOVING, *PAUSES)),
    Mutant("a pause counts as missing heartbeats", wrong_records(NeverPaused), lone_pauses_with_beats, 10, PAUSES),
    Mutant("an owner does not learn of a removal", _hide_removals_from_owner, false_ends, 40, ("Living Owners Win",)),
    Mutant("messages take no detour", method(Routes, "detour", lambda self, node_id: ()), broken_links, 10, HEARD),
    Mutant("reports are not passed on", method(Routes, "make_reports", _own_report_only), chains, 5, HEARD),
    Mutant("a minority expires instances", wrong_records(AlwaysCurrent), absences, 10, (*HEARD, *MOVING)),
    Mutant("a resumed node removes its moved clients", wrong_records(NeverPaused), pauses, 10, MOVING),
    Mutant(
        "a node does not catch up", method(CatchUp, "fall_behind", lambda self: None), absences, 10, (*HEARD, *MOVING)
    ),
    Mutant(
        "a returning node drops surplus records at once",
        method(Machine, "_may_drop_surplus", lambda self, owner: True),
        absences,
        20,
        MOVING,
    ),
    Mutant("a returning node offers overdue records", wrong_records(NothingOverdue), absences, 40, STALE),
    Mutant(
        "redirected clients are not awaited",
        method(node.Process, "redirect_clients", _redirect_unannounced),
        removals,
        5,
        MOVING,
    ),
    Mutant("a node serves before it has loaded", method(Loading, "look", _serve_at_once), restarts, 5, STAY),
    Mutant(
        "a node serves the records of only one member", method(Loading, "_compare", _serve_uncompared), splits, 10, STAY
    ),
    Mutant("there is no grace period", method(DepartedOwners, "ends_at", _no_grace), isolations, 5, STAY),
    Mutant("no majority is required", method(Members, "_sees_majority", lambda self, now: True), isolations, 5, STAY),
    Mutant(
        "a stopping node reports its closed connections", method(Machine, "_stop", _keep_talking), restarts, 10, STAY
    ),
    Mutant("connections of lost nodes stay", wrong_records(NeverDrops), restarts, 10, STALE),
    Mutant(
        "records of an earlier incarnation stay",
        method(DepartedOwners, "_look_at", _superseded_stay),
        restarts,
        10,
        STALE,
    ),
    Mutant("abandoned addresses stay", wrong_records(KeepsAbandoned), many_addresses, 20, STALE),
    Mutant("surplus records are never dropped", wrong_records(KeepsSurplus), splits, 25, (*STALE, *STAY)),
    Mutant("removals are forgotten immediately", wrong_records(ForgetsRemovals), bad_links, 20, ("Removals Stay",)),
    Mutant("one peer gets no changes", _forget_one_peer, default, 5, (*STALE, *STAY, "Living Owners Win")),
    Mutant("collected changes are lost", method(Machine, "_flush", _lose_gathered), restarts, 5, (*STALE, *STAY)),
    Mutant("digests are not compared", method(Repairs, "compare", _all_is_equal), bad_links, 10, (*STALE, *STAY)),
    Mutant(
        "nothing is verified", method(Machine, "_verify", lambda self, members: None), bad_links, 10, (*STALE, *STAY)
    ),
]
