"""Locks with owners: counts, the queue, copies of requests, and lost connections."""

import msgspec
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from nacos_core.features.locks.model import KINDS, MUTEX, NON_REENTRANT, REENTRANT, Claimant, Link, LockResult
from nacos_core.features.locks.state import LINKS_COUNT_MAX, TURN_MS, Locks, SavedLocks, TooManyLocks
from support.sweeps import extent

NAME = REENTRANT, "k"
HELD_MS, WAIT_MS = 30_000, 300_000


def who(name, connection=None, user=""):
    return Claimant(name, user, "10.0.0.1", Link("node", 1, ord(name) if connection is None else connection))


A, B, C = map(who, "abc")


class Log:
    def __init__(self):
        self.locks, self.index, self.now_ms, self.notices = Locks(), 0, 0, []
        self.locks.on_turn = lambda waiter: self.notices.append(("turn", waiter.claimant.name))
        self.locks.on_timeout = lambda waiter: self.notices.append(("timeout", waiter.claimant.name))

    def claim(self, claimant, name=NAME, held_ms=HELD_MS, **more):
        self.index += 1
        return self.locks.claim(name, claimant, self.index, self.now_ms, held_ms=held_ms, **more)

    def wait(self, claimant, name=NAME, **more):
        return self.claim(claimant, name, wait_ms=WAIT_MS, **more)

    def unclaim(self, claimant, name=NAME, **more):
        return self.locks.unclaim(name, claimant, self.now_ms, **more)

    def advance(self, milliseconds):
        self.now_ms += milliseconds
        self.locks.expire(self.now_ms, 100)


@pytest.fixture
def log():
    return Log()


def test_reentrant_lock_counts_and_keeps_its_token(log):
    assert [log.claim(A), log.claim(A)] == [LockResult("done", 1, 1), LockResult("done", 1, 2)]
    assert log.claim(B) == log.unclaim(B) == log.claim(who("a", user="other")) == LockResult("taken")
    assert log.claim(B, (NON_REENTRANT, "k")).status == "done", "another type is another lock"
    assert [log.unclaim(A) for _ in range(3)] == [LockResult("done", count=1), LockResult("done"), LockResult("absent")]
    assert log.claim(B).token == log.index


def test_renewal_sets_the_end_only_for_the_holder(log):
    token = log.claim(A).token
    log.advance(HELD_MS - 1)
    assert log.locks.renew(NAME, B, log.now_ms, HELD_MS, token).status == "taken"
    assert log.locks.renew(NAME, A, log.now_ms, HELD_MS, token + 1).status == "taken"
    assert log.locks.renew(NAME, A, log.now_ms, 500) == LockResult("done", token, 1)
    log.advance(499)
    assert log.claim(B).status == "taken"
    log.now_ms += 1
    assert log.locks.renew(NAME, A, log.now_ms, HELD_MS).status == "absent"


@pytest.mark.parametrize("kind", KINDS)
def test_free_lock_is_kept_for_the_first_waiter(log, kind):
    name = kind, "k"
    log.claim(A, name)
    assert [log.wait(each, name).position for each in (B, C, B)] == [0, 1, 0]
    log.unclaim(A, name)
    assert log.notices == [("turn", "b")]
    assert (log.claim(A, name).status, log.wait(C, name, is_retry=True).position) == ("taken", 1)
    assert bool(log.locks.acquire("k", 99, log.now_ms, 1)) is (kind != MUTEX), "old clients cannot overtake either"
    assert log.wait(B, name, is_retry=True).status == "done"
    assert [each.claimant for each in log.locks.waiters(name)] == [C]


def test_waiter_loses_its_place_by_time_turn_or_cancellation(log):
    log.claim(A)
    log.claim(who("d"), wait_ms=100)
    for each in (B, C, who("e")):
        log.wait(each)
    log.advance(100)
    log.advance(HELD_MS)
    log.advance(TURN_MS - 1)
    assert log.notices == [("timeout", "d"), ("turn", "b")]
    log.advance(1)
    log.locks.cancel(NAME, C, log.now_ms)
    assert log.notices[2:] == [("timeout", "b"), ("turn", "c"), ("turn", "e")]
    assert log.wait(B, is_retry=True).position == 1


def test_copies_of_a_request_count_once(log):
    assert [log.claim(A, request_id=each).count for each in "1122"] == [1, 1, 2, 2]
    assert [log.unclaim(A, request_id=each).count for each in "22"] == [1, 1]
    assert log.claim(A).count == 2


@pytest.mark.parametrize("kind", [REENTRANT, NON_REENTRANT])
def test_retry_of_a_waiter_over_a_new_connection_counts_once(log, kind):
    name = kind, "k"
    token = log.wait(A, name, is_retry=True).token
    assert log.wait(who("a", 2), name, is_retry=True) == LockResult("done", token, 1)


def test_non_reentrant_lock_is_not_entered_by_retries(log):
    name = NON_REENTRANT, "k"
    log.wait(A, name, is_retry=True)
    assert log.wait(A, name, is_retry=True) == log.wait(who("a", 2), name, is_retry=True) == LockResult("own")


def test_closed_connection_frees_its_locks_and_places(log):
    log.claim(A), log.claim(A), log.wait(who("d", A.link.connection)), log.wait(B)
    assert [log.locks.disconnect([A.link], log.now_ms, 0, 1) for _ in range(3)] == [1, 1, 0]
    assert log.notices[-1] == ("turn", "b")
    assert list(log.locks.links()) == [B.link]


def test_holder_of_a_lost_member_can_come_back_in_time(log):
    kept, lost, plain = NAME, (REENTRANT, "lost"), (MUTEX, "k")
    for name in (kept, lost, plain):
        log.claim(A, name)
    log.locks.disconnect([A.link], log.now_ms, 1000, 10)
    log.advance(999)
    assert log.locks.renew(kept, who("a", 2), log.now_ms, HELD_MS) == LockResult("done", 1, 1)
    log.advance(1)
    assert [log.claim(B, name).status for name in (kept, lost, plain)] == ["taken", "done", "taken"]


@pytest.mark.parametrize("limit", ["QUEUE_COUNT_MAX", "WAITERS_COUNT_MAX"])
def test_full_queue_refuses_only_new_waiters(log, monkeypatch, limit):
    monkeypatch.setattr(f"nacos_core.features.locks.state.{limit}", 1)
    log.claim(A), log.wait(B)
    with pytest.raises(TooManyLocks, match="too many clients wait"):
        log.wait(C)
    assert log.wait(B).position == 0


steps = st.tuples(
    st.sampled_from(["claim", "claim", "claim", "unclaim", "renew", "cancel", "disconnect", "expire"]),
    st.sampled_from([NAME, (MUTEX, "k")]),
    st.builds(who, st.sampled_from("abc"), st.integers(1, 3)),
    st.sampled_from([0, 1, TURN_MS, 3 * TURN_MS]),
    st.sampled_from([0, 0, 0, 1, TURN_MS]),
)


@settings(max_examples=extent(20, 100))
@given(st.lists(steps, max_size=40))
def test_member_that_loads_a_snapshot_before_each_step_agrees(played):
    first, second, now_ms = Locks(), Locks(), 0
    for index, (action, name, claimant, time_ms, pause_ms) in enumerate(played, start=1):
        now_ms += pause_ms
        second.restore(msgspec.msgpack.decode(msgspec.msgpack.encode(first.save()), type=SavedLocks))
        arguments = {
            "claim": (name, claimant, index, now_ms),
            "renew": (name, claimant, now_ms, time_ms + 1),
            "disconnect": ([claimant.link], now_ms, time_ms, 1),
            "expire": (now_ms, 1),
        }.get(action, (name, claimant, now_ms))
        more = {"held_ms": 2 * TURN_MS, "wait_ms": time_ms} if action == "claim" else {}
        assert getattr(first, action)(*arguments, **more) == getattr(second, action)(*arguments, **more)
        assert (first.save(), set(first.turns())) == (second.save(), set(second.turns()))
    first.expire(now_ms + 10 * TURN_MS, 100)
    assert (first.save(), list(first.links()), first.turns()) == (SavedLocks(), [], [])


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("is_renewal", [False, True])
def test_late_request_over_a_left_connection_does_not_end_the_lock(log, kind, is_renewal):
    name, moved = (kind, "k"), who("a", 2)
    log.claim(moved, name, request_id="1")
    late = log.locks.renew(name, A, log.now_ms, HELD_MS) if is_renewal else log.claim(A, name, request_id="1")
    log.locks.disconnect([A.link], log.now_ms, 0, 10)
    assert (late.status, log.claim(B, name).status) == ("done", "taken")
    log.locks.disconnect([moved.link], log.now_ms, 0, 10)
    assert log.claim(B, name).status == "done"


def test_lock_remembers_only_the_latest_connections(log):
    claimants = [who("a", number) for number in range(LINKS_COUNT_MAX + 2)]
    for each in claimants:
        log.claim(each)
    assert set(log.locks.links()) == {each.link for each in claimants[2:]}
