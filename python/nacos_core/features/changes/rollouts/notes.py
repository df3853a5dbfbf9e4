"""Events that one member has seen during the present round of each rollout. A survey alone would miss them."""

from collections import Counter
from collections.abc import Iterable
from typing import Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.features.changes.rollouts.state import Rollout, Rollouts

NOTED_COUNT_MAX: Final = 100_000
"""Addresses with broken polls that are kept for one rollout, and as many readers."""
PAUSE_SECONDS_MIN: Final = 2.5
"""A shorter pause of a member makes no client reconnect: they wait 3 s for an answer."""
UNSETTLED_SECONDS: Final = 10.0
"""Time after a disturbance in which the clients of a member may still reconnect because of it."""


class RoundNotes(msgspec.Struct):
    """The notes of one round."""

    broken_polls: Counter[str] = msgspec.field(default_factory=Counter)
    """How often a client has closed its connection during a long poll, by address. It may have crashed."""
    readers: set[tuple[str, str]] = set()
    """Clients that have read the new version: the address, and the id of a gRPC connection or an empty text."""
    was_disturbed: bool = False
    """This member has given its clients a reason to reconnect."""


class Notes:
    """The notes of this member. All times are seconds of a clock that runs on while the process is paused."""

    def __init__(self, rollouts: Rollouts) -> None:
        self._rollouts = rollouts
        self._rounds: dict[tuple[int, int], RoundNotes] = {}
        """By the id of the rollout and its round."""
        self._ran_at: float | None = None
        self._settled_at = float("-inf")

    def find(self, rollout: Rollout) -> RoundNotes:
        """Return the notes of the present round."""
        return self._rounds.setdefault((rollout.id, rollout.round), RoundNotes())

    def note_broken_poll(self, client_ip: str, keys: Iterable[Key]) -> None:
        """Record that a client has broken a poll for these configurations."""
        for rollout in {each.id: each for each in map(self._rollouts.find_active, keys) if each}.values():
            counts = self.find(rollout).broken_polls
            if len(counts) < NOTED_COUNT_MAX:
                counts[client_ip] += 1

    def note_readers(self, rollout: Rollout, readers: list[tuple[str, str]]) -> None:
        """Record clients that have read the new version."""
        known = self.find(rollout).readers
        known.update(readers[: NOTED_COUNT_MAX - len(known)])

    def note_disturbance(self, now: float) -> None:
        """Record that this member has refused clients or sent them away."""
        self._settled_at = now + UNSETTLED_SECONDS

    def note_running(self, now: float) -> None:
        """Record that the process runs. A long time since the last call was a pause, which disturbs clients."""
        if self._ran_at is not None and now - self._ran_at >= PAUSE_SECONDS_MIN:
            self.note_disturbance(now)
        self._ran_at = now
        if self.is_unsettled(now):
            for rollout in self._rollouts.active.values():
                self.find(rollout).was_disturbed = True

    def is_unsettled(self, now: float) -> bool:
        """Return whether clients may still reconnect because of a disturbance."""
        return now < self._settled_at

    def forget_ended(self) -> None:
        """Drop the notes of the rounds that have ended."""
        rounds = {(each.id, each.round) for each in self._rollouts.active.values()}
        self._rounds = {round: found for round, found in self._rounds.items() if round in rounds}
        if not rounds:
            self._ran_at = None  # nothing calls ``note_running`` until the next rollout
