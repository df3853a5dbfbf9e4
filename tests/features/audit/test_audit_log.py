"""The audit log of a node: files of limited size, and searches in them."""

import errno
import json
from pathlib import Path

import pytest
import trio

from nacos_core.features.accounts.commands import AddToken, CreateUser, SetAdministrator, SetPassword
from nacos_core.features.audit.entries import AuditEntry, AuditQuery
from nacos_core.features.audit.tasks import AuditLog
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.gray_commands import PublishGray
from nacos_core.features.naming import changes
from nacos_core.features.naming.commands import ChangeMetadata
from nacos_core.replication import commands
from nacos_core.system.storage import Folder

LAST = 2**63


def make_log(folder: Path) -> AuditLog:
    storage = Folder(folder, is_lasting=False)
    return AuditLog(storage=storage, wall_clock=lambda: 1000, run_in_thread=trio.to_thread.run_sync)


def add(log: AuditLog, *, user: str = "ann", object: str = "a") -> int:
    number = log.next_id()
    log.add(AuditEntry(number, "", user, "10.0.0.1", "config.publish", object))
    return number


def file_sizes(folder: Path) -> dict[str, int]:
    return {path.name: path.stat().st_size for path in folder.glob("audit*")}


async def test_search_returns_the_newest_matches_first(tmp_path: Path) -> None:
    log = make_log(tmp_path)
    numbers = [add(log, user=user, object=object) for user, object in (("ann", "a"), ("bob", "a"), ("ann", "b"))]
    assert numbers == [1_000_000, 1_000_001, 1_000_002], "entries of one millisecond have different ids"
    assert [each.id for each in await log.find(AuditQuery(LAST, 2))] == [1_000_002, 1_000_001]
    assert [each.id for each in await log.find(AuditQuery(LAST, 9, user="ann"))] == [1_000_002, 1_000_000]
    assert [each.id for each in await log.find(AuditQuery(1_000_002, 9, user="ann", object="a"))] == [1_000_000]


async def test_files_are_rotated_and_bounded(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nacos_core.features.audit.tasks.AUDIT_FILE_BYTES", 500)
    monkeypatch.setattr("nacos_core.features.audit.tasks.AUDIT_FILES_COUNT", 3)
    log = make_log(tmp_path)
    for _ in range(30):
        newest = add(log)
        found = await log.find(AuditQuery(LAST, 100))
    sizes = file_sizes(tmp_path)
    assert sorted(sizes) == ["audit.1.jsonl", "audit.2.jsonl", "audit.jsonl"]
    assert max(sizes.values()) <= 500
    assert 3 < len(found) < 30
    assert [each.id for each in found] == list(range(newest, newest - len(found), -1)), "the oldest ones are gone"


@pytest.mark.parametrize("objects_count", [1, 1000])
async def test_program_does_not_push_out_a_person(tmp_path, monkeypatch, objects_count) -> None:
    monkeypatch.setattr("nacos_core.features.audit.tasks.AUDIT_FILE_BYTES", 30_000)
    monkeypatch.setattr("nacos_core.features.audit.tasks.AUDIT_FILES_COUNT", 3)
    log = make_log(tmp_path)
    own = add(log, object='a "quoted" 名字')
    for number in range(2000):
        add(log, user="program", object=str(number % objects_count))
        if number % 100 == 0:
            assert [each.id for each in await log.find(AuditQuery(LAST, 9, object='"quoted" 名'))] == [own]
    again = make_log(tmp_path)
    assert again.reach == log.reach
    assert again.reach.lost_ms > own // 1000
    assert [each.kind for each in again.troubles()] == ([] if objects_count == 1 else ["audit_short"])


async def test_entries_survive_a_full_disk_and_an_incomplete_line(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "audit.jsonl").write_bytes(b'{"id": 1, "ti')
    log = make_log(tmp_path)

    def refuse(*_: object) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    with monkeypatch.context() as patch:
        patch.setattr(Folder, "append", refuse)
        monkeypatch.setattr("nacos_core.features.audit.tasks.AUDIT_WAITING_COUNT_MAX", 2)
        kept = [add(log), add(log)]
        add(log)
        assert await log.find(AuditQuery(LAST, 9)) == []
        assert log.lost_count == 1
    log.close()
    lines = (tmp_path / "audit.jsonl").read_text().splitlines()[1:]
    assert [json.loads(line)["id"] for line in lines] == kept
    add(log)
    assert [each.id for each in await log.find(AuditQuery(LAST, 9))] == kept[::-1], "nothing is written after the end"


@pytest.mark.parametrize(
    "command",
    [
        CreateUser("ann", "secret"),
        SetPassword("ann", "secret", "secret"),
        SetAdministrator("nacos", "secret", b"secret"),
        AddToken("ci", "deploys", b"secret", 1),
        ChangeMetadata("dev", "G", "orders", b'{"change":"cluster.update","cluster":{"pwd":"secret"}}'),
        PublishConfig("dev", "G", "a", b"secret", "text"),
        PublishGray("dev", "G", "a", "beta", 1, "beta", "10.0.0.1", b"secret", "text"),
    ],
)
def test_description_of_a_change_has_no_secret(command: commands.Command) -> None:
    object, detail = command.describe()
    assert object
    assert "secret" not in f"{object}{detail}"


INSTANCE = changes.InstanceName("10.0.0.7", 8080, "DEFAULT")
CHECKED = changes.Cluster(changes.HealthChecker("MYSQL", pwd="secret"), 81, False, {})


@pytest.mark.parametrize(
    ("change", "detail"),
    [
        (
            changes.UpdateInstance(INSTANCE, enabled=False),
            "instance.update 10.0.0.7:8080 cluster=DEFAULT enabled=false",
        ),
        (
            changes.UpdateInstance(INSTANCE, weight=0.0, metadata={"a": "secret"}),
            "instance.update 10.0.0.7:8080 cluster=DEFAULT weight=0.0 metadataKeys=[a]",
        ),
        (changes.SetHealth(INSTANCE, False), "instance.health 10.0.0.7:8080 cluster=DEFAULT healthy=false"),
        (changes.MergeMetadata([INSTANCE], {"a": "secret"}), "instances.merge [10.0.0.7:8080] metadataKeys=[a]"),
        (
            changes.StripMetadata([INSTANCE] * 23, ["a", "b"]),
            f"instances.strip [{','.join(['10.0.0.7:8080'] * 20)} and 3 more] metadataKeys=[a,b]",
        ),
        (
            changes.UpdateService(True, 0.5, {"a": "secret"}, changes.Selector("none")),
            "service.update protectThreshold=0.5 selector=none metadataKeys=[a]",
        ),
        (
            changes.UpdateCluster("c", CHECKED),
            "cluster.update cluster=c healthChecker=MYSQL checkPort=81 useInstancePort4Check=false metadataKeys=[]",
        ),
        (changes.DeleteService(), "service.delete"),
    ],
)
def test_change_of_a_service_names_its_target_and_values(change: changes.MetadataChange, detail: str) -> None:
    command = ChangeMetadata("dev", "G", "orders", changes.write_change(change))
    assert command.describe() == ("dev:G:naming/orders", detail)


async def test_entry_is_one_line_for_every_reader(tmp_path: Path) -> None:
    log, name = make_log(tmp_path), "a\u2028b\u2029c\x85d\n订单"
    add(log, object=name)
    assert [each.object for each in await log.find(AuditQuery(LAST, 9))] == [name]
    (line,) = (tmp_path / "audit.jsonl").read_text(encoding="utf-8").splitlines()
    assert "订单" in line
