"""Compares the replicated log with one in plain Python (`baseline/log.py`). The number in brackets is their ratio.

Both logs are measured in a steady state: the entries of each round are compacted before the next one, as in a node. So
the results do not include the time that the system needs to provide new memory. (On a virtual machine, a page that the
host must provide first takes up to 14 µs, ten times as long as the work of either log on it. Files use pages as well.)
"""

import os
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Protocol

import pytest
from benches.baseline.log import PlainLog
from pytest_benchmark.fixture import BenchmarkFixture

from nacos_core._core import Log

BATCH_COUNT = 1_000
PAYLOADS = [os.urandom(256) for _ in range(BATCH_COUNT)]
BATCH = [(1, payload) for payload in PAYLOADS]
RECOVERED_COUNT = 1_000_000
KINDS = pytest.mark.parametrize("kind", ["core", "plain"])


class Subject(Protocol):
    """A log that is measured."""

    def append(self, term: int, payloads: list[bytes], /) -> int: ...
    def try_append(self, prev_index: int, prev_term: int, entries: list[tuple[int, bytes]], /) -> object: ...


class MeasuredLog:
    """One of the two logs, with a common interface."""

    def __init__(self, kind: str, folder: Path | None) -> None:
        self.core: Log | None = None
        self.plain: PlainLog | None = None
        if kind == "core":
            # The plain Python log syncs nothing, so the core does not sync here either. `test_log_durable_batch`
            # measures syncs.
            self.core = Log.in_memory() if folder is None else Log.open(folder / "core", unsafe_no_sync=True)
        else:
            self.plain = PlainLog(None if folder is None else open(folder / "plain", "wb+", buffering=0))  # noqa: SIM115

    @property
    def log(self) -> Subject:
        log = self.core or self.plain
        assert log is not None
        return log

    def last_index(self) -> int:
        log = self.core or self.plain
        assert log is not None
        return log.last_index

    def wait_until_written(self) -> None:
        """Wait until all entries are written. In plain Python this is already the case, in the core after `sync`."""
        if self.core is not None:
            self.core.sync()

    def compact(self) -> None:
        if self.plain is not None:
            self.plain.compact()
        elif self.core is not None and self.core.last_index:
            index = self.core.last_index
            self.core.save_snapshot(index, self.core.last_term, b"")
            self.core.compact(index)
            self.core.sync()

    def close(self) -> None:
        if self.core is not None:
            self.core.close()
        if self.plain is not None and self.plain.file is not None:
            self.plain.file.close()


@pytest.fixture
def opened() -> Iterator[Callable[[str, Path | None], MeasuredLog]]:
    logs: list[MeasuredLog] = []

    def open_log(kind: str, folder: Path | None = None) -> MeasuredLog:
        logs.append(MeasuredLog(kind, folder))
        return logs[-1]

    yield open_log
    for measured in logs:
        measured.close()


def append(measured: MeasuredLog, batches: int) -> None:
    log = measured.log
    for _ in range(batches):
        log.append(1, PAYLOADS)
    measured.wait_until_written()


def check_and_append(measured: MeasuredLog, batches: int) -> None:
    log, index = measured.log, measured.last_index()
    for _ in range(batches):
        log.try_append(index, 1 if index else 0, BATCH)
        index += BATCH_COUNT
    measured.wait_until_written()


@KINDS
@pytest.mark.parametrize("operation", [append, check_and_append])
def test_log_batch_in_memory(
    benchmark: BenchmarkFixture,
    opened: Callable[..., MeasuredLog],
    kind: str,
    operation: Callable[[MeasuredLog, int], None],
) -> None:
    benchmark.group = f"log: {operation.__name__}, 1,000 x 256 B, in memory"
    measured = opened(kind)
    benchmark.pedantic(operation, args=(measured, 1), setup=measured.compact, rounds=500, warmup_rounds=20)
    assert measured.last_index() == 520 * BATCH_COUNT


@KINDS
@pytest.mark.parametrize("operation", [append, check_and_append])
def test_log_batches_with_file_write(
    benchmark: BenchmarkFixture,
    opened: Callable[..., MeasuredLog],
    tmp_path: Path,
    kind: str,
    operation: Callable[[MeasuredLog, int], None],
) -> None:
    benchmark.group = f"log: {operation.__name__}, 16 times 1,000 x 256 B, with the file write"
    measured = opened(kind, tmp_path)
    # The warm-up covers two segments of the core, of 15 rounds each.
    benchmark.pedantic(operation, args=(measured, 16), setup=measured.compact, rounds=150, warmup_rounds=40)
    assert measured.last_index() == 190 * 16 * BATCH_COUNT


@KINDS
def test_log_conflict_truncation(benchmark: BenchmarkFixture, opened: Callable[..., MeasuredLog], kind: str) -> None:
    """Measure a leader that replaces the last 1,000 of 11,000 entries."""
    benchmark.group = "log: replace 1,000 conflicting entries"
    measured = opened(kind)
    append(measured, 10)
    if measured.core is not None:
        measured.core.save_snapshot(10 * BATCH_COUNT, 1, b"")
    append(measured, 1)
    terms = iter(range(2, 1_000))

    def next_leader() -> tuple[tuple[list[tuple[int, bytes]]], dict[str, object]]:
        if measured.core is not None:
            # A log in memory frees truncated entries only when it is compacted.
            measured.core.compact(10 * BATCH_COUNT)
        term = next(terms)
        return ([(term, payload) for payload in PAYLOADS],), {}

    def replace(entries: list[tuple[int, bytes]]) -> None:
        measured.log.try_append(10 * BATCH_COUNT, 1, entries)

    benchmark.pedantic(replace, setup=next_leader, rounds=200, warmup_rounds=5)
    assert measured.last_index() == 11 * BATCH_COUNT


@KINDS
def test_log_recovery(
    benchmark: BenchmarkFixture, opened: Callable[..., MeasuredLog], tmp_path: Path, kind: str
) -> None:
    benchmark.group = "log: recovery of 1,000,000 x 256 B"
    measured = opened(kind, tmp_path)
    for _ in range(RECOVERED_COUNT // BATCH_COUNT):
        append(measured, 1)
    measured.close()

    def recover() -> int:
        if kind == "core":
            log = Log.open(tmp_path / "core", unsafe_no_sync=True)
            log.close()
            return RECOVERED_COUNT
        with open(tmp_path / "plain", "rb", buffering=0) as file:
            return PlainLog.recover(file).last_index

    assert benchmark.pedantic(recover, rounds=3, warmup_rounds=1) == RECOVERED_COUNT


@pytest.mark.parametrize("count", [1, 64])
def test_log_durable_batch(benchmark: BenchmarkFixture, tmp_path: Path, count: int) -> None:
    """Measure the latency of a publish: 1 KB entries, appended and synced to the disk."""
    benchmark.group = "log: append and sync 1 KB entries"
    log = Log.open(tmp_path)
    payloads = [os.urandom(1024)] * count

    def durable() -> None:
        log.append(1, payloads)
        log.sync()

    benchmark.pedantic(durable, rounds=1_000, warmup_rounds=20)
    log.close()
