"""Mutants that let clients notice a planned restart. An episode must detect each."""

import pytest

from nacos_core.consensus.membership.address_driver import AddressKeeper
from nacos_core.consensus.peers.address_book import AddressBook
from nacos_core.consensus.peers.dialler import Dialler
from nacos_core.node import stopping
from nacos_core.server.readiness import driver as standing
from simulation.mutation import rewrite
from simulation.promises.restarts import RULE
from simulation.promises_mutants import Mutant


def dial_only_names(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(AddressBook, "find", lambda self, host: ())


def forget_addresses_at_restart(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(AddressKeeper, "_load", lambda self: None)


def pass_on_no_addresses(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(AddressKeeper, "take", lambda self, sender_id, notice: None)


def take_any_member_at_an_address(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, Dialler.open, "return wire.peer.node_id == node_id if node_id else", "return True if node_id else")


def be_ready_without_links(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(standing, "why_unsettled", lambda facts, missing_count: "")


def stop_with_clients(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, stopping.drain, "await _move_clients(host)", "return")


MUTANTS = [
    Mutant(dial_only_names, "cached-names", (RULE,)),
    Mutant(forget_addresses_at_restart, "cached-names", (RULE,)),
    Mutant(pass_on_no_addresses, "moved-together", (RULE,)),
    Mutant(take_any_member_at_an_address, "cached-names", (RULE,)),
    Mutant(be_ready_without_links, "late-link", (RULE,)),
    Mutant(stop_with_clients, "cached-names", (RULE,)),
]
