"""Distributed locks: commands, validation and expiry."""

from collections.abc import AsyncIterator

import msgspec
import pytest
import trio
import trio.testing

from nacos_core import _core
from nacos_core.errors import CommandRefused, NotReady
from nacos_core.features.locks import rules
from nacos_core.features.locks.commands import AcquireLock, ExpireLocks, ReleaseLock
from nacos_core.features.locks.rules import MUTEX, LockRefused
from nacos_core.features.locks.state import LOCKS_RELEASED_COUNT, Locks
from nacos_core.features.locks.tasks import LOCKS_EXPIRED_COUNT, run_lock_expiry
from nacos_core.node.features import make_state_machine
from nacos_core.replication import commands
from nacos_core.replication.commands import Command, Outcome, read_outcome

HELD_MS = 3000


class Log:
    """A state machine with the position in its log."""

    def __init__(self) -> None:
        hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
        self.machine = make_state_machine(hub, lambda: 1000)
        self.index = 0

    def apply(self, command: Command, stamped_ms: int) -> Outcome:
        self.index += 1
        (raw,) = self.machine.apply([(self.index, stamped_ms, msgspec.Raw(commands.encode(command)))])
        return read_outcome(raw)

    def acquire(self, key: str, stamped_ms: int, held_ms: int = HELD_MS) -> Outcome:
        return self.apply(AcquireLock(key, held_ms), stamped_ms)

    def release(self, key: str, stamped_ms: int) -> Outcome:
        return self.apply(ReleaseLock(key), stamped_ms)


@pytest.fixture
def log() -> Log:
    return Log()


def test_lock_has_one_owner_until_it_is_released(log: Log) -> None:
    assert log.acquire("a", 1000) == 1
    assert log.acquire("a", 1001) == 0, "it is not re-entrant"
    assert log.acquire("b", 1002) == 3, "another key is another lock"
    assert log.release("a", 1003) is True
    assert log.release("a", 1004) is False
    assert log.acquire("a", 1005) == 6


def test_token_is_the_index_of_the_log_entry(log: Log) -> None:
    log.index = 41
    assert log.acquire("a", 1000) == 42


def test_lock_is_free_from_its_expiry_time_on(log: Log) -> None:
    log.acquire("a", 1000, 500)
    assert log.acquire("a", 1499) == 0
    assert log.release("b", 1499) is False
    assert log.acquire("a", 1500, 500) == 4
    assert log.release("a", 2000) is False, "it had expired"
    assert log.acquire("a", 2000) == 6


def test_expired_locks_are_deleted_earliest_first(log: Log) -> None:
    for number, held_ms in enumerate((300, 100, 200, 900)):
        log.acquire(f"lock-{number}", 1000, held_ms)
    assert log.apply(ExpireLocks(2), 1300) == 2
    assert [lock.key for lock in log.machine[Locks]] == ["lock-0", "lock-3"]
    assert log.apply(ExpireLocks(2), 1300) == 1
    assert log.apply(ExpireLocks(2), 1300) == 0
    assert log.machine[Locks].next_expiry_ms() == 1900


def test_reacquired_lock_has_a_new_expiry_time(log: Log) -> None:
    log.acquire("a", 1000, 100)
    log.release("a", 1050)
    log.acquire("a", 1060, 500)
    assert log.apply(ExpireLocks(10), 1200) == 0
    assert log.acquire("a", 1200) == 0


def test_released_locks_do_not_accumulate(log: Log) -> None:
    for number in range(3 * LOCKS_RELEASED_COUNT):
        log.acquire("a", 1000 + number)
        log.release("a", 1000 + number)
    assert len(log.machine[Locks]._by_expiry) <= LOCKS_RELEASED_COUNT + 1


def test_locks_are_limited_and_expired_ones_replaced(log: Log, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nacos_core.features.locks.state.LOCKS_COUNT_MAX", 2)
    log.acquire("a", 1000, 100)
    log.acquire("b", 1000, 200)
    refused = log.acquire("c", 1050)
    assert isinstance(refused, CommandRefused)
    assert str(refused) == "2 locks are held, and no more than that can be"
    assert log.acquire("a", 1050) == 0, "an existing lock does not count against the limit"
    assert log.acquire("c", 1100) == 5
    assert len(log.machine[Locks]) == 2


def test_snapshot_contains_locks(log: Log) -> None:
    log.acquire("a", 1000, 100)
    log.acquire("b", 1000, 900)
    other = Log()
    other.machine.restore(log.machine.freeze().encode())
    other.index = log.index
    assert list(other.machine[Locks]) == list(log.machine[Locks])
    assert other.acquire("b", 1899) == 0
    assert other.apply(ExpireLocks(10), 1100) == 1
    assert other.acquire("b", 1900) == 5


def test_snapshot_without_locks_is_restored(log: Log) -> None:
    log.acquire("a", 1000)
    parts = msgspec.msgpack.decode(Log().machine.freeze().encode())
    log.machine.restore(msgspec.msgpack.encode(parts[:4]))
    assert len(log.machine[Locks]) == 0
    assert log.machine[Locks].next_expiry_ms() is None


# --- requests --------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("asked_ms", "held_ms"),
    [(None, 30_000), (-1, 30_000), (1, 1), (1_800_000, 1_800_000), (1_800_001, 1_800_000), (2**62, 1_800_000)],
)
def test_lock_duration_is_limited(asked_ms: int | None, held_ms: int) -> None:
    assert rules.acquisition("a", MUTEX, asked_ms) == AcquireLock("a", held_ms)


@pytest.mark.parametrize(
    ("key", "lock_type", "asked_ms", "words"),
    [
        ("a", MUTEX, 0, "expiredTime 0"),
        ("a", "OTHER", 1, "lockType 'OTHER' is not known: NACOS_LOCK, REENTRANT, NON_REENTRANT are"),
        ("a", None, 1, "lockType None"),
        ("", MUTEX, 1, "key of the lock is missing"),
        (" ", MUTEX, 1, "key of the lock is missing"),
        (None, MUTEX, 1, "key of the lock is missing"),
        ("k" * 257, MUTEX, 1, "257 characters, at most 256"),
    ],
)
def test_invalid_lock_request_is_refused_with_a_reason(
    key: str | None, lock_type: str | None, asked_ms: int, words: str
) -> None:
    with pytest.raises(LockRefused, match=words):
        rules.acquisition(key, lock_type, asked_ms)


def test_release_requires_key_and_type() -> None:
    assert rules.release("k" * 256, MUTEX) == ReleaseLock("k" * 256)
    with pytest.raises(LockRefused, match="missing"):
        rules.release("", MUTEX)


# --- the leader's timer ----------------------------------------------------------------------------------------------


class Writes:
    """A proposer that applies commands at once, or has no leader."""

    def __init__(self, log: Log) -> None:
        self.log = log
        self.now_ms = 0
        self.is_leader = True
        self.takes_writes = True
        self.proposed_count = 0

    async def apply(self, command: Command) -> Outcome:
        await trio.lowlevel.checkpoint()
        self.proposed_count += 1
        if not self.takes_writes:
            raise NotReady("no leader")
        return self.log.apply(command, self.now_ms)


@pytest.fixture
async def leader(log: Log) -> AsyncIterator[Writes]:
    writes = Writes(log)
    async with trio.open_nursery() as nursery:

        async def run() -> None:
            await run_lock_expiry(
                locks=log.machine[Locks],
                writes=writes,  # type: ignore[arg-type]
                is_leader=lambda: writes.is_leader,
                wall_clock=lambda: writes.now_ms,
            )

        nursery.start_soon(run)
        yield writes
        nursery.cancel_scope.cancel()


async def test_leader_proposes_to_delete_expired_locks(leader: Writes, autojump_clock: trio.testing.MockClock) -> None:
    log = leader.log
    for number in range(LOCKS_EXPIRED_COUNT + 10):
        log.acquire(f"lock-{number}", 0, 1000)
    leader.now_ms = 999
    await trio.sleep(5)
    assert leader.proposed_count == 0
    leader.now_ms = 1000
    leader.is_leader = False
    await trio.sleep(5)
    assert leader.proposed_count == 0, "only the leader proposes it"
    leader.is_leader = True
    await trio.sleep(5)
    assert (len(log.machine[Locks]), leader.proposed_count) == (0, 2)


async def test_failed_proposal_is_repeated_later(leader: Writes, autojump_clock: trio.testing.MockClock) -> None:
    leader.log.acquire("a", 0, 1000)
    leader.now_ms = 2000
    leader.takes_writes = False
    await trio.sleep(3.5)
    assert leader.proposed_count == 3
    leader.takes_writes = True
    await trio.sleep(1)
    assert len(leader.log.machine[Locks]) == 0
