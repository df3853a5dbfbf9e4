"""The encrypted log: crashes in every phase, nonces, wrong keys, and changed bytes."""

import shutil
import struct
import zlib
from contextlib import closing, suppress
from pathlib import Path

import pytest

from nacos_core._core import DataKeys, Log, LogCorrupt, LogError, LogKeyMissing, SimulatedDisk

OLD, NEW, BOTH = DataKeys([b"o" * 32]), DataKeys([b"n" * 32]), DataKeys([b"n" * 32, b"o" * 32])
HEADER_BYTES = 512
SECRET = b"password=hunter2"


def payload(index: int) -> bytes:
    """Return sizes from empty to several sectors, with zeros that are blank sectors only in plain text."""
    return (bytes([index]) + bytes(1100 * (index % 3)) + SECRET) * bool(index % 7)


def entries(log: Log) -> list[bytes]:
    found: list[bytes] = []
    while (first := log.first_index + len(found)) <= log.last_index:
        found += [each for _, _, each in log.slice(first, log.last_index, 1 << 20)]
    return found


def open_simulated(disk: SimulatedDisk, keys: DataKeys | None) -> Log:
    return Log.open_simulated(disk, segment_bytes=4000, cache_bytes=100, salt=7, keys=keys)


def turn_on_and_rotate(disk: SimulatedDisk, acknowledged: list[int]) -> None:
    def write(log: Log) -> None:
        log.append(1, [payload(log.last_index + 1 + each) for each in range(3)])
        log.sync()
        acknowledged.append(log.last_index)

    def rewrite(log: Log, keys: DataKeys) -> None:
        through = log.last_index
        log.change_keys(keys)
        write(log)
        log.save_snapshot(through, 1, b"state %d" % through)
        log.compact(through)
        write(log)

    with closing(open_simulated(disk, None)) as log:
        log.set_hard_state(1, "a")
        write(log)
        log.save_snapshot(3, 1, b"state 3")  # the encrypted one gets the same name
    with closing(open_simulated(disk, OLD)) as log:
        rewrite(log, OLD)
        rewrite(log, BOTH)


@pytest.mark.sweep(1)
@pytest.mark.parametrize("is_power_cut", [True, False])
def test_crash_at_any_operation_keeps_acknowledged_entries(is_power_cut: bool) -> None:
    whole = SimulatedDisk(0)
    turn_on_and_rotate(whole, [])
    count = whole.operations
    assert count > 60
    assert entries(open_simulated(whole, NEW))[-1] == payload(15), "the old key is gone"
    for stop in range(count):
        for seed in range(5):
            disk, acknowledged = SimulatedDisk(seed * 1000 + stop), [0]
            disk.set_faults(stop_at_operation=stop)
            with suppress(LogError):
                turn_on_and_rotate(disk, acknowledged)
            for _ in range(2):
                disk.cut_power() if is_power_cut else disk.kill_process()
                log = open_simulated(disk, BOTH)
                assert log.last_index >= acknowledged[-1]
                assert entries(log) == [payload(each) for each in range(log.first_index, log.last_index + 1)]
                assert log.load_snapshot() in (None, (log.snapshot_index, 1, b"state %d" % log.snapshot_index))
                acknowledged.append(log.append(1, [payload(log.last_index + 1)]))
                log.sync()


def test_full_disk_resumes_with_the_new_key() -> None:
    for free_bytes in range(0, 3000, 250):
        disk = SimulatedDisk(free_bytes)
        log = Log.open_simulated(disk, salt=1, keys=OLD)
        disk.set_faults(capacity_bytes=sum(size for _, size in disk.files()) + free_bytes)
        log.change_keys(BOTH)
        log.append(1, [payload(2)] * 2)
        log.begin_sync()
        log.complete_sync()
        assert log.full
        disk.set_faults()
        log.sync()
        log.sync()
        disk.cut_power()
        assert entries(open_simulated(disk, NEW)) == [payload(2)] * 2


def write(folder: Path, keys: DataKeys | None, *payloads: bytes) -> None:
    with closing(Log.open(folder, keys=keys, unsafe_no_sync=True)) as log:
        log.append(1, payloads)


def contents(folder: Path) -> dict[str, bytes]:
    return {each.name: each.read_bytes() for each in folder.iterdir() if each.name != "lock"}


def test_large_entries_truncation_and_first_bytes_survive_a_restart(tmp_path: Path) -> None:
    large = [bytes([number]) + SECRET * 20_000 for number in range(5)]
    with closing(Log.open(tmp_path, keys=OLD, unsafe_no_sync=True)) as log:
        log.append(1, large)
        log.try_append(4, 1, [(2, b"\x09other")])
        log.set_hard_state(2, "b")
        log.save_snapshot(1, 1, b"".join(large))
    assert not [name for name, content in contents(tmp_path).items() if SECRET in content]
    with closing(Log.open(tmp_path, keys=OLD)) as log:
        assert entries(log) == [*large[:4], b"\x09other"]
        assert (log.indexes_starting_with(9, 1, 5), log.term, log.vote) == ([5], 2, "b")
        assert log.load_snapshot() == (1, 1, b"".join(large))


def test_copied_folders_encrypt_the_same_record_differently(tmp_path: Path) -> None:
    write(tmp_path / "a", OLD, b"first")
    shutil.copytree(tmp_path / "a", tmp_path / "b")
    texts = []
    for name in "ab":
        write(tmp_path / name, OLD, bytes(64), bytes(64))
        records = max((tmp_path / name).glob("segment-*")).read_bytes()[HEADER_BYTES:]
        texts += [records[24:88], records[128:192]]
    assert len({*texts, bytes(64)}) == 5


@pytest.mark.parametrize("keys", [None, NEW])
def test_wrong_key_is_no_damage_and_cuts_nothing(tmp_path: Path, keys: DataKeys | None) -> None:
    write(tmp_path, OLD, SECRET)
    with next(tmp_path.glob("segment*")).open("ab") as file:
        file.write(b"torn")
    before = contents(tmp_path)
    with pytest.raises(LogKeyMissing, match=OLD.ids[0]):
        Log.open(tmp_path, keys=keys)
    assert contents(tmp_path) == before


def test_changed_last_record_with_a_valid_checksum_is_not_a_torn_tail(tmp_path: Path) -> None:
    write(tmp_path, OLD, SECRET)
    path = next(tmp_path.glob("segment*"))
    record = path.read_bytes()[HEADER_BYTES : HEADER_BYTES + 56]
    for at in (16, 24, 55):  # term, cipher text, tag
        changed = bytearray(record)
        changed[at] ^= 2
        checksum = struct.unpack_from("<I", record)[0] ^ zlib.crc32(record[8:]) ^ zlib.crc32(changed[8:])
        path.write_bytes(content := path.read_bytes()[:HEADER_BYTES] + struct.pack("<I", checksum) + changed[4:])
        with pytest.raises(LogCorrupt, match="cannot be decrypted"):
            Log.open(tmp_path, keys=OLD)
        assert path.read_bytes() == content


@pytest.mark.parametrize("state", [b"", SECRET])
def test_every_changed_byte_of_a_snapshot_is_damage(tmp_path: Path, state: bytes) -> None:
    with closing(Log.open(tmp_path, keys=OLD, unsafe_no_sync=True)) as log:
        log.save_snapshot(5, 1, state)
        assert log.load_snapshot() == (5, 1, state)
        path = next(tmp_path.glob("snapshot*"))
        whole = path.read_bytes()
        flipped = [whole[:at] + bytes([whole[at] ^ 1]) + whole[at + 1 :] for at in range(len(whole))]
        for changed in (*flipped, *(whole[:at] for at in range(len(whole))), whole + b"x"):
            path.write_bytes(changed)
            with pytest.raises(LogCorrupt):
                log.load_snapshot()


def test_messages_are_bound_to_their_context_and_keys_are_not_shown() -> None:
    sealed = OLD.seal(b"here", SECRET)
    assert (BOTH.open(b"here", sealed), DataKeys.id_of(sealed)) == (SECRET, OLD.ids[0])
    assert sealed != OLD.seal(b"here", SECRET)
    with pytest.raises(ValueError, match="changed or moved"):
        OLD.open(b"there", sealed)
    with pytest.raises(ValueError, match=f"{OLD.ids[0]} is missing"):
        NEW.open(b"here", sealed)
    assert repr(BOTH) == f"<DataKeys {NEW.ids[0]} {OLD.ids[0]}>"
