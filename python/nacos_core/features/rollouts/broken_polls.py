"""Clients that have closed their connection during a long poll, which may mean that a new version has crashed them."""

from collections.abc import Iterable
from typing import Final

from nacos_core.common.names import Key
from nacos_core.features.rollouts.state import Rollouts

BROKEN_POLLS_COUNT_MAX: Final = 100_000
"""Addresses that are kept for one rollout."""


class BrokenPolls:
    """Their addresses on this node, for the present round of each rollout."""

    def __init__(self, rollouts: Rollouts) -> None:
        self._rollouts = rollouts
        self._addresses: dict[tuple[int, int], set[str]] = {}
        """By the id of the rollout and its round."""

    def note(self, client_ip: str, keys: Iterable[Key]) -> None:
        """Record that a client has broken a poll for these configurations."""
        for key in keys:
            if rollout := self._rollouts.active.get(key):
                addresses = self._addresses.setdefault((rollout.id, rollout.round), set())
                if len(addresses) < BROKEN_POLLS_COUNT_MAX:
                    addresses.add(client_ip)

    def find(self, id: int, round: int) -> list[str]:
        """Return the addresses of a round, sorted."""
        return sorted(self._addresses.get((id, round), ()))

    def forget_ended(self) -> None:
        """Drop the addresses of the rounds that have ended."""
        rounds = {(each.id, each.round) for each in self._rollouts.active.values()}
        self._addresses = {round: found for round, found in self._addresses.items() if round in rounds}
