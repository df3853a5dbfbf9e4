"""Locks compared with a model: at any log position, a lock has at most one owner, and its tokens only increase.

The leader may remove expired locks at any time. The model does not know about these removals, so they must not be
visible.
"""

import msgspec
from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, invariant, rule

from nacos_core.features.locks.commands import AcquireLock, ExpireLocks, ReleaseLock
from nacos_core.features.locks.state import Locks
from nacos_core.node.features import make_state_machine
from nacos_core.replication import commands
from nacos_core.replication.commands import Command, read_outcome
from support.sessions import new_hub
from support.sweeps import extent

keys = st.sampled_from(["a", "b", "c"])
times_ms = st.integers(1, 20)


class TwoNodes(RuleBasedStateMachine):
    """Two nodes that apply the same log. The second one applies it in batches and through snapshots."""

    def __init__(self) -> None:
        super().__init__()
        self.first = make_state_machine(new_hub(), lambda: 1)
        self.second = make_state_machine(new_hub(), lambda: 1)
        self.unapplied: list[tuple[int, int, msgspec.Raw]] = []
        self.index = 0
        self.now_ms = 0
        self.held: dict[str, tuple[int, int]] = {}
        """For each key: the token and the time when the lock expires."""
        self.last_token: dict[str, int] = {}

    def apply(self, command: Command, pause_ms: int) -> object:
        self.index += 1
        self.now_ms += pause_ms
        entry = (self.index, self.now_ms, msgspec.Raw(commands.encode(command)))
        self.unapplied.append(entry)
        (raw,) = self.first.apply([entry])
        return read_outcome(raw)

    def is_held(self, key: str) -> bool:
        return key in self.held and self.now_ms < self.held[key][1]

    @rule(key=keys, held_ms=times_ms, pause_ms=st.integers(0, 5))
    def acquire(self, key: str, held_ms: int, pause_ms: int) -> None:
        token = self.apply(AcquireLock(key, held_ms), pause_ms)
        if self.is_held(key):
            assert token == 0
            return
        assert token == self.index
        assert self.index > self.last_token.get(key, 0)
        self.last_token[key] = self.index
        self.held[key] = (self.index, self.now_ms + held_ms)

    @rule(key=keys, pause_ms=st.integers(0, 5))
    def release(self, key: str, pause_ms: int) -> None:
        was_held = self.apply(ReleaseLock(key), pause_ms)
        assert was_held is self.is_held(key)
        self.held.pop(key, None)

    @rule(count_max=st.integers(0, 3), pause_ms=st.integers(0, 5))
    def expire(self, count_max: int, pause_ms: int) -> None:
        self.apply(ExpireLocks(count_max), pause_ms)

    @rule(through_snapshot=st.booleans())
    def catch_up(self, through_snapshot: bool) -> None:
        """Apply the missing entries on the second node. Then both nodes must be equal."""
        self.second.apply(self.unapplied)
        self.unapplied = []
        if through_snapshot:
            self.second = make_state_machine(new_hub(), lambda: 1)
            self.second.restore(self.first.freeze().encode())
        assert list(self.second[Locks]) == list(self.first[Locks])
        assert self.second[Locks].next_expiry_ms() == self.first[Locks].next_expiry_ms()

    @invariant()
    def locks_match_model(self) -> None:
        keys = [lock.key for lock in self.first[Locks]]
        assert len(keys) == len(set(keys))
        for key in ("a", "b", "c"):
            owner = self.first[Locks].holder(key, self.now_ms)
            assert (owner is not None) == self.is_held(key)
            assert owner is None or (owner.token, owner.expires_ms) == self.held[key]


TestLocks = TwoNodes.TestCase
TestLocks.settings = settings(max_examples=extent(20, 100), stateful_step_count=40, deadline=None)
