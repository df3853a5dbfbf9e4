"""The commands ``backup`` and ``restore``, and scheduled backups, with real nodes."""

import json
import signal
import stat
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from released import content
from support.accounts import ADMINISTRATOR_PASSWORD
from support.cluster_process import ClusterProcess, is_published, publish, read, wait_published, wait_ready, wait_until
from support.forks import run_command
from support.node_process import NodeProcess, StartNode, clean_environment
from support.patience import PATIENCE_S
from support.ports import closed_address, free_ports
from support.wire.client import call_http

PATH = "/nacos/v3/admin/core/backup"
PASSWORD = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
LOGIN = {"NACOS_CORE_USERNAME": "nacos", "NACOS_CORE_PASSWORD": ADMINISTRATOR_PASSWORD}


def run(*arguments: object, **environment: str) -> subprocess.CompletedProcess[str]:
    return run_command([*map(str, arguments)], Path.cwd(), clean_environment() | environment)


def run_ok(*arguments: object, **environment: str) -> str:
    done = run(*arguments, **environment)
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout


def back_up(node: NodeProcess, path: Path, **environment: str) -> dict[str, Any]:
    found: dict[str, Any] = json.loads(
        run_ok("backup", path, "--server", f"http://{node.address}", "--json", **environment)
    )
    return found


def raft_state(node: NodeProcess) -> dict[str, Any]:
    return dict(call_http(node.port, "GET", "/nacos/v3/admin/core/raft/state").json["data"])


def test_restored_node_has_all_data(tmp_path: Path, start_node: StartNode) -> None:
    old = start_node("--auth", "on", environment=PASSWORD, name="old")
    content.write(old.port)
    path = tmp_path / "x.backup"
    saved = back_up(old, path, **LOGIN)
    assert saved["bytes"] == path.stat().st_size
    assert saved["isCurrent"]
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    assert [each.name for each in tmp_path.iterdir() if each.is_file()] == ["x.backup"], "no temporary file remains"
    before = content.read(old.port)
    old.stop()

    run_ok("restore", path, "--data", tmp_path / "new" / "data")
    new = start_node("--auth", "on", environment=PASSWORD, name="new")
    assert content.differences(before, content.read(new.port)) == []
    new.kill()
    new.start()
    assert content.differences(before, content.read(new.port)) == []
    headers = {"accessToken": content.log_in(new.port, "nacos", ADMINISTRATOR_PASSWORD)}
    addresses = call_http(new.port, "GET", "/nacos/v3/admin/core/cluster/node/list", headers=headers).json["data"]
    assert [each["address"] for each in addresses] == [new.address]


def test_inspection_lists_content_without_a_server(tmp_path: Path, start_node: StartNode) -> None:
    node = start_node("--auth", "on", environment=PASSWORD)
    content.write(node.port)
    path = tmp_path / "x.backup"
    saved = back_up(node, path, **LOGIN)
    node.stop()
    shown = json.loads(run_ok("restore", path, "--inspect", "--json"))
    assert shown["backup"].items() <= saved.items()
    assert shown["counts"] == {
        "configurations": 12,
        "gray-releases": 3,
        "namespaces": 2,
        "quotas": 2,
        "services": 1,
        "persistent-instances": 2,
        "mcp-servers": 2,
        "users": 3,
        "roles": 3,
        "permissions": 2,
        "access-tokens": 0,
        "locks": 2,
        "history-events": 18,
    }
    names = json.loads(run_ok("restore", path, "--inspect", "--match", "dev/shop/app.y*", "--json"))
    assert names == [
        {"kind": "configurations", "name": "dev/shop/app.yaml"},
        *({"kind": "gray-releases", "name": f"dev/shop/app.yaml {each}"} for each in ("beta", "tag_canary", "percent")),
    ]
    assert run_ok("restore", path, "--inspect", "--kind", "users").split() == ["KIND", "NAME"] + [
        word for user in ("ada", "bob", "nacos") for word in ("users", user)
    ]
    printed = run("restore", path, "--config", "dev/shop/app.properties")
    assert (printed.returncode, printed.stdout) == (0, "port=80\r\nname=Zoë\r\n")
    absent = run("restore", path, "--config", "dev/shop/absent")
    assert (absent.returncode, absent.stdout) == (1, "")
    assert "no configuration dev/shop/absent" in absent.stderr


def test_restore_refuses_damaged_file_and_used_folder(tmp_path: Path, start_node: StartNode) -> None:
    node = start_node()
    path, folder = tmp_path / "x.backup", tmp_path / "new"
    back_up(node, path)
    whole = path.read_bytes()
    path.write_bytes(whole[:-40] + bytes([whole[-40] ^ 1]) + whole[-39:])
    refused = run("restore", path, "--data", folder)
    assert refused.returncode == 1
    assert "damaged or incomplete" in refused.stderr
    assert not folder.exists()

    path.write_bytes(whole)
    folder.mkdir()
    (folder / "lost+found").mkdir()
    (folder / "notes").write_text("mine")
    refused = run("restore", path, "--data", folder)
    assert refused.returncode == 1
    assert "not empty, it contains notes" in refused.stderr
    assert {each.name for each in folder.iterdir()} == {"lost+found", "notes"}
    (folder / "notes").unlink()
    run_ok("restore", path, "--data", folder)
    assert run("restore", tmp_path / "absent", "--data", tmp_path / "other").returncode == 1
    assert run("restore", path).returncode == 2
    assert run("restore", path, "--config", "app.yaml").returncode == 2


def test_backup_failures_keep_the_old_file(tmp_path: Path, start_node: StartNode) -> None:
    node = start_node("--auth", "on", environment=PASSWORD)
    path = tmp_path / "x.backup"
    path.write_text("old")
    assert run("backup", path, "--server", f"http://{closed_address()}").returncode == 3
    denied = run("backup", path, "--server", f"http://{node.address}")
    assert denied.returncode == 1
    wrong = run("backup", tmp_path / "absent" / "x", "--server", f"http://{node.address}", **LOGIN)
    assert (wrong.returncode, "does not exist" in wrong.stderr) == (2, True)
    assert path.read_text() == "old"
    assert [each.name for each in tmp_path.iterdir() if each.is_file()] == ["x.backup"]


def test_only_the_administrator_gets_a_backup(start_node: StartNode) -> None:
    node = start_node("--auth", "on", environment=PASSWORD)
    server = content.Server(node.port)
    server.do("POST", f"{content.AUTH}/user", username="ada", password="password of ada")
    server.do("POST", f"{content.AUTH}/role", role="all", username="ada")
    server.do("POST", f"{content.AUTH}/permission", role="all", resource="*:*:*", action="rw")
    headers = {"accessToken": content.log_in(node.port, "ada", "password of ada")}
    assert call_http(node.port, "GET", PATH, headers=headers).status == 403
    assert call_http(node.port, "GET", PATH).status == 403
    assert server.ask("GET", PATH).status == 200


@pytest.mark.thorough
def test_cluster_is_restored_as_another_cluster(tmp_path: Path, cluster_of: Callable[..., ClusterProcess]) -> None:
    """A restored member replaces one whose old cluster still runs. Neither joins the other."""
    old = cluster_of()
    old.start()
    wait_published(old.nodes[0], "app.yaml", "before")
    path = tmp_path / "x.backup"
    saved = back_up(old.followers()[0], path)
    lost = old.nodes[0]
    lost.stop()
    wait_published(old.nodes[1], "app.yaml", "after")

    first = old.make_node(lost.port, "--cluster", old.members)
    first.folder = tmp_path / "first"
    first.folder.mkdir()
    cluster_id = json.loads(run_ok("restore", path, "--data", first.data, "--json"))["clusterId"]
    old.nodes[0] = first
    first.launch()
    assert first.process.wait(PATIENCE_S) == 1, "one member list must not have two leaders"
    assert f"has that of cluster {saved['clusterId']}" in first.errors
    first.stop()
    first.arguments[:2] = ["--advertise", first.address]
    first.start()
    [port] = free_ports(1)
    second = old.make_node(port, "--join", first.address)
    old.nodes.append(second)
    second.launch()
    wait_ready(second)
    wait_until(lambda: len(raft_state(first)["voters"]) == 2, PATIENCE_S, lambda: str(raft_state(first)))
    assert [read(node, "app.yaml") for node in (first, second)] == ["before"] * 2
    assert read(old.nodes[1], "app.yaml") == "after"
    wait_published(second, "app.yaml", "new")
    assert read(first, "app.yaml") == "new"
    assert read(old.nodes[1], "app.yaml") == "after"
    assert {raft_state(node)["clusterId"] for node in (first, second)} == {cluster_id}
    assert {raft_state(node)["clusterId"] for node in old.nodes[1:3]} == {saved["clusterId"]}
    assert raft_state(first)["lastApplied"] > raft_state(old.nodes[1])["lastApplied"], "tokens of locks increase"


@pytest.mark.thorough
def test_backup_works_after_the_majority_is_lost(tmp_path: Path, cluster_of: Callable[..., ClusterProcess]) -> None:
    cluster = cluster_of()
    cluster.start()
    wait_published(cluster.nodes[0], "app.yaml", "last")
    cluster.wait_same(["app.yaml"])
    for node in cluster.nodes[1:]:
        node.kill()
    path = tmp_path / "x.backup"
    done = run("backup", path, "--server", f"http://{cluster.nodes[0].address}", "--json")
    assert (done.returncode, json.loads(done.stdout)["isCurrent"]) == (0, False)
    assert "knows no leader" in done.stderr

    cluster.nodes[0].stop()
    ports = free_ports(2)
    first = cluster.make_node(ports[0], "--advertise", f"127.0.0.1:{ports[0]}")
    second = cluster.make_node(ports[1], "--join", first.address)
    run_ok("restore", path, "--data", first.data)
    for node in (first, second):
        cluster.nodes.append(node)
        node.start()
    assert [read(node, "app.yaml") for node in (first, second)] == ["last"] * 2


@pytest.mark.thorough
def test_survivor_begins_new_cluster_with_its_whole_log(
    tmp_path: Path, cluster_of: Callable[..., ClusterProcess]
) -> None:
    cluster = cluster_of()
    cluster.start()
    survivor, lost, port = cluster.leader(), cluster.followers(), free_ports(1)[0]
    wait_published(survivor, "app.yaml", "last")
    for node in lost:
        node.process.send_signal(signal.SIGSTOP)
    assert not is_published(publish(survivor, "late.yaml", "unconfirmed"))
    for node in lost:
        node.kill()
    first = cluster.make_node(port, "--advertise", f"127.0.0.1:{port}")
    running = run("cluster", "recover", survivor.data, "--data", first.data)
    assert (running.returncode, first.data.exists()) == (1, False)
    assert "stop it first" in running.stderr
    survivor.kill()

    inspected = json.loads(run_ok("cluster", "recover", survivor.data, "--inspect", "--json"))
    assert (inspected["clusterId"], inspected["index"] > 0) == (None, True)
    missing, included = inspected["warnings"][:2]
    assert all(node.address in missing for node in lost), "names the members whose changes may be missing"
    assert "may not have been confirmed" in included
    printed = run_ok("cluster", "recover", survivor.data, "--data", first.data)
    assert f"entry {inspected['index']}, last change 2" in printed
    cluster.nodes.append(first)
    first.start()
    assert [read(first, data_id) for data_id in ("app.yaml", "late.yaml")] == ["last", "unconfirmed"]
    wait_published(first, "app.yaml", "new")
    again = run("cluster", "recover", survivor.data, "--data", first.data)
    assert (again.returncode, "is not empty" in again.stderr) == (1, True)
    nothing = run("cluster", "recover", tmp_path, "--inspect")
    assert (nothing.returncode, "is not the data folder of a node" in nothing.stderr) == (1, True)


def scheduled(folder: Path) -> list[Path]:
    return sorted(folder.glob("nacos-core-*.backup")) if folder.exists() else []


def metric(node: NodeProcess, name: str) -> float | None:
    text = call_http(node.port, "GET", "/nacos/actuator/prometheus").text
    values = [line.rpartition(" ")[2] for line in text.splitlines() if line.startswith(f"nacos_core_{name} ")]
    return float(values[0]) if values else None


@pytest.mark.thorough
def test_scheduled_backups_replace_the_oldest(tmp_path: Path, start_node: StartNode) -> None:
    folder = tmp_path / "backups"
    folder.mkdir()
    other = folder / "nacos-core-00ff-20200101T000000Z.backup"
    other.write_text("of another cluster")
    node = start_node("--backup-every", "1s", "--backup-keep", "2", "--backup-folder", str(folder))
    wait_published(node, "app.yaml", "x")
    wait_until(lambda: (metric(node, 'backups_total{result="saved"}') or 0) >= 4, PATIENCE_S, lambda: node.errors)
    assert (metric(node, "backup_age_seconds") or 0) < PATIENCE_S
    node.stop()
    assert other.exists()
    other.unlink()
    kept = scheduled(folder)
    assert len(kept) == 2
    assert {stat.S_IMODE(each.stat().st_mode) for each in kept} == {0o600}
    assert run_ok("restore", kept[-1], "--config", "public/DEFAULT_GROUP/app.yaml") == "x"

    node.arguments[1] = "1h"
    node.start()
    assert metric(node, 'backups_total{result="saved"}') == 0, "the newest backup is less than an hour old"
    assert scheduled(folder) == kept


@pytest.mark.thorough
def test_failed_scheduled_backup_does_not_affect_the_node(tmp_path: Path, start_node: StartNode) -> None:
    folder = tmp_path / "backups"
    folder.write_text("a file")
    node = start_node("--backup-every", "1s", "--backup-folder", str(folder))
    wait_until(lambda: (metric(node, 'backups_total{result="failed"}') or 0) >= 2, PATIENCE_S, lambda: node.errors)
    assert f"cannot save a backup in {folder}" in node.errors
    assert metric(node, "task_failures_total") is None
    wait_published(node, "app.yaml", "x")
    folder.unlink()
    wait_until(lambda: bool(scheduled(folder)), PATIENCE_S, lambda: node.errors)


def test_backup_folder_without_interval_is_refused(tmp_path: Path) -> None:
    refused = run("--port", 0, "--data", tmp_path / "data", "--backup-folder", tmp_path)
    assert refused.returncode == 2
    assert "need both --backup-every and --backup-folder" in refused.stderr


@pytest.mark.thorough
def test_only_the_leader_saves_scheduled_backups(tmp_path: Path, cluster_of: Callable[..., ClusterProcess]) -> None:
    """The folder is relative, so each member has its own."""
    cluster = cluster_of("--backup-every", "1s", "--backup-folder", "backups")
    cluster.start()
    leader = cluster.leader()
    wait_until(lambda: len(scheduled(leader.folder / "backups")) > 1, PATIENCE_S, lambda: leader.errors)
    assert [scheduled(node.folder / "backups") for node in cluster.followers()] == [[], []]
    assert [metric(node, "backup_age_seconds") for node in cluster.followers()] == [None, None]
    leader.kill()
    following = cluster.leader(but_not=[leader])
    wait_until(lambda: bool(scheduled(following.folder / "backups")), PATIENCE_S, lambda: following.errors)
