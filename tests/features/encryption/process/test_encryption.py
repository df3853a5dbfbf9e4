"""`--data-key-file` with real processes: turning it on, rotation, wrong keys, backups and recovery."""

import base64
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from nacos_core import cli
from nacos_core.replication.commands import md5
from nacos_core.system.data_keys import load_keys, read_secrets
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.cluster_process import ClusterProcess, wait_for_log, wait_published, wait_ready, wait_until
from support.cluster_process import read as read_config
from support.cluster_writers import Writers
from support.data_files import read_files
from support.node_process import NodeProcess, StartNode
from support.patience import PATIENCE_S
from support.reviews import User
from support.wire.client import call_http

SECRET = "password=hunter2-hunter2"


def run(*arguments: object) -> int:
    return cli.main([str(each) for each in arguments])


@pytest.fixture
def key_file(tmp_path: Path) -> Path:
    assert run("key", "new", tmp_path / "data.key") == 0
    return tmp_path / "data.key"


def revealing(folder: Path) -> set[str]:
    return {path.name.partition("-")[0] for path, content in read_files(folder).items() if b"hunter2" in content}


def wait_complete(node: NodeProcess) -> None:
    assert run("key", "status", "--server", node.address, "--wait", PATIENCE_S) == 0


def status(node: NodeProcess) -> dict[str, dict[str, Any]]:
    found = call_http(node.port, "GET", "/nacos/v3/admin/core/encryption").json["data"]
    return {each["address"]: each["status"] for each in found["members"]}


def refusal(node: NodeProcess) -> str:
    ended = subprocess.run(node.command_line(), capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    assert ended.returncode != 0
    assert "Traceback" not in ended.stderr
    return ended.stderr


def test_existing_node_turns_it_on_and_rotates(start_node: StartNode, key_file: Path, tmp_path: Path) -> None:
    backups = tmp_path / "backups"
    node = start_node("--backup-every", "1h", "--backup-folder", str(backups))
    wait_published(node, "db", SECRET)
    instance = "/nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port=1&metadata=token%3Dhunter2"
    assert call_http(node.port, "POST", instance).status == 200
    wait_for_log(node, "backup saved")
    node.stop()
    assert revealing(node.data) == {"segment", "instances.log"}

    node.arguments += ["--data-key-file", str(key_file)]
    node.start()
    wait_complete(node)
    assert revealing(node.data) == set()
    assert run("restore", next(backups.iterdir()), "--inspect") == 1
    assert run("backup", tmp_path / "early", "--server", node.address, "--data-key-file", key_file) == 0

    assert run("key", "rotate", key_file) == 0
    new, old = load_keys(key_file).ids
    secrets = read_secrets(key_file)
    assert status(node)[node.address]["keys"][0]["id"] == new, "the replaced key is never confirmed"
    wait_complete(node)
    assert f"no longer needs {old}" in node.errors
    assert not [path for path, content in read_files(node.data).items() if bytes.fromhex(old) in content]
    assert "nacos_core_encryption_complete 1" in call_http(node.port, "GET", "/nacos/actuator/prometheus").text
    audit = call_http(node.port, "GET", "/nacos/v3/auth/audit/list?action=encryption").json["data"]["entries"]
    assert [each["action"].partition(".")[2] for each in audit] == ["complete", "begin", "keys", "complete", "begin"]
    assert call_http(node.port, "POST", instance).status == 200
    assert run("key", "retire", key_file, tmp_path / "old.key", "--server", node.address) == 0
    assert (load_keys(key_file).ids, load_keys(tmp_path / "old.key").ids) == ([new], [old])

    node.stop()
    node.start()
    assert read_config(node, "db") == SECRET
    assert "hunter2" in call_http(node.port, "GET", "/nacos/v1/ns/instance/list?serviceName=s").text
    assert run("restore", next(backups.iterdir()), "--inspect", "--data-key-file", key_file) == 0
    assert run("restore", tmp_path / "early", "--inspect", "--data-key-file", key_file) == 1
    assert run("restore", tmp_path / "early", "--inspect", "--data-key-file", tmp_path / "old.key") == 0
    assert not [each for each in secrets if base64.b64encode(each).decode() in node.errors]
    assert "Traceback" not in node.errors


@pytest.mark.thorough
def test_wrong_or_missing_key_changes_nothing(start_node: StartNode, key_file: Path, tmp_path: Path) -> None:
    node = start_node("--data-key-file", str(key_file))
    wait_published(node, "db", SECRET)
    (needed,) = load_keys(key_file).ids
    key_file.rename(tmp_path / "right.key")
    assert run("key", "new", key_file) == 0
    assert f"lacks the key {needed}" in status(node)[node.address]["problem"]
    assert "data_key" in call_http(node.port, "GET", "/nacos/actuator/prometheus").text
    assert run("key", "status", "--server", node.address, "--wait", 0) == 1
    wait_published(node, "later", SECRET)
    node.kill()

    (node.data / "reserve").unlink(missing_ok=True)
    (node.data / "log" / f"snapshot-{1:020}-{1:020}.data.unfinished").write_bytes(b"torn")
    before = read_files(node.data)
    assert needed in refusal(node)
    assert needed in refusal(NodeProcess(node.folder))
    key_file.unlink()
    assert "cannot read the key file" in refusal(node)
    assert run("cluster", "recover", node.data, "--inspect") == 1
    assert read_files(node.data) == before

    (tmp_path / "right.key").rename(key_file)
    node.start()
    assert read_config(node, "later") == SECRET


@pytest.mark.thorough
def test_restore_and_recover_encrypt_or_decrypt(start_node: StartNode, key_file: Path, tmp_path: Path) -> None:
    node = start_node()
    wait_published(node, "db", SECRET)
    with_key = ("--data-key-file", key_file)
    assert run("backup", tmp_path / "backup", "--server", node.address, *with_key) == 1
    assert run("backup", tmp_path / "backup", "--server", node.address) == 0
    first, second, third = (tmp_path / name / "data" for name in "abc")
    assert run("restore", tmp_path / "backup", "--data", first, *with_key) == 0
    before = read_files(first)
    assert run("cluster", "recover", first, "--data", second, *with_key) == 0
    assert read_files(first) == before
    assert run("cluster", "recover", second, "--data", third, *with_key, "--decrypt") == 0
    assert (revealing(first), revealing(second), revealing(third)) == (set(), set(), {"snapshot"})
    assert read_config(start_node("--data-key-file", str(key_file), name="b"), "db") == SECRET
    assert read_config(start_node(name="c"), "db") == SECRET


@pytest.mark.thorough
def test_cluster_turns_it_on_member_by_member(cluster_of: Callable[..., ClusterProcess], key_file: Path) -> None:
    cluster = cluster_of()
    cluster.start()
    first, second, third = cluster.nodes
    wait_published(first, "db", SECRET)
    with Writers(cluster.nodes, count=1, is_calm=True) as writers:
        for node in cluster.nodes:
            assert status(first)[node.address]["state"] in ("off", "unknown")
            node.kill()
            node.arguments += ["--data-key-file", str(key_file)]
            node.launch()
            wait_ready(node)
        wait_complete(first)
        assert run("key", "rotate", key_file) == 0
        status(first)  # all members begin now
        third.kill()
        writers.wait_acknowledged(20, PATIENCE_S)
        wait_until(lambda: status(first)[third.address]["state"] == "unknown", PATIENCE_S, lambda: str(status(first)))
        assert run("key", "retire", key_file, key_file.with_name("old"), "--server", first.address) == 1
        third.launch()
        wait_ready(third)
        wait_complete(second)
    assert run("key", "retire", key_file, key_file.with_name("old"), "--server", first.address) == 0
    second.stop()
    shutil.rmtree(second.data)  # it receives a snapshot
    second.launch()
    wait_ready(second)
    assert writers.complaints(cluster.wait_same(writers.data_ids)) == []
    for node in cluster.nodes:
        assert read_config(node, "db") == SECRET
        node.stop()
        assert revealing(node.data) == set()
        assert "Traceback" not in node.errors


@pytest.mark.thorough
def test_rotation_is_incomplete_until_every_member_has_the_file(
    cluster_of: Callable[..., ClusterProcess], key_file: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """The third member has no key, so it also shows that snapshots pass between different keys and none."""
    cluster, copy = cluster_of(), shutil.copy(key_file, key_file.with_name("copy.key"))
    first, second, third = cluster.nodes
    first.arguments += ["--data-key-file", str(key_file)]
    second.arguments += ["--data-key-file", str(copy)]
    cluster.start()
    wait_published(first, "db", SECRET)
    third.stop()
    shutil.rmtree(third.data)
    assert run("key", "rotate", key_file) == 0
    wait_until(lambda: status(first)[first.address]["state"] == "encrypted", PATIENCE_S, lambda: str(status(first)))
    third.launch()
    wait_ready(third)
    assert read_config(third, "db") == SECRET
    third.stop()
    third.arguments += ["--data-key-file", str(key_file)]
    third.launch()
    wait_ready(third)

    def states() -> set[str]:
        return {each["state"] for each in status(first).values()}

    wait_until(lambda: states() == {"encrypted"}, PATIENCE_S, lambda: str(status(first)))
    assert run("key", "status", "--server", first.address, "--wait", 0) == 1
    assert f"{second.address}: its key is an old key of another member" in capsys.readouterr().out
    shutil.copy(key_file, copy)
    wait_complete(first)
    assert [revealing(each.data) for each in cluster.nodes] == [set()] * 3


def test_audit_log_has_no_digest_to_test_guesses_against(start_node: StartNode, key_file: Path) -> None:
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    node = start_node("--auth", "on", "--data-key-file", str(key_file), environment=environment)
    admin = User(node.port, Accounts(node.port).token)
    assert [admin.publish(each).status for each in ("hunter2", "hunter3")] == [200, 200]
    node.stop()
    audited = (node.data / "audit.jsonl").read_text()
    assert (audited.count("config.publish"), md5(b"hunter2") in audited) == (2, False)
