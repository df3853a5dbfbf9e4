"""``cluster unmerged`` with real processes: values, conflicts, revocations, and members that heal or were removed."""

import json
import shlex
import shutil
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from features.cluster.sites.process.test_two_sites import MakeCluster, add, at, two_sites, wait_trouble
from nacos_core.cli.cluster import command as cluster_tool
from nacos_core.features.cluster.unmerged.lists import COMPACTED
from nacos_core.system.damage import drop_copy
from support import node_process
from support.cluster_process import ask, read, wait_published, wait_until
from support.commands import Commands
from support.patience import PATIENCE_S

if TYPE_CHECKING:
    from support.node_process import NodeProcess

PATH = "/nacos/v3/admin/core/cluster/unmerged"


@pytest.fixture
def password(monkeypatch: pytest.MonkeyPatch) -> str:
    """The password of all users, which nodes and commands get."""
    text = "correct-horse-battery-staple"
    environment = node_process.clean_environment() | {"NACOS_CORE_ADMIN_PASSWORD": text}
    monkeypatch.setattr(node_process, "clean_environment", lambda: environment)
    monkeypatch.setenv("NACOS_CORE_NEW_PASSWORD", text)
    monkeypatch.setenv("NACOS_CORE_PASSWORD", text)
    return text


def force(old: NodeProcess, new: NodeProcess) -> None:
    """Lose the primary, and promote the stopped standby."""
    old.kill()
    new.launch()
    wait_trouble(new, "--force")
    at(new).ok("cluster", "promote", "b", "--force")


def fetch(node: NodeProcess) -> Any:
    return json.loads(at(node).run("cluster", "unmerged", "--json").out)


def wait_list(node: NodeProcess) -> Any:
    """Return the list once all members answer."""
    wait_until(lambda: not fetch(node)["silent"], PATIENCE_S, lambda: "a member is silent")
    return fetch(node)


def summarize(found: Any) -> list[tuple[str, str]]:
    return [(each["object"].rpartition("/")[2], each["now"]) for each in found["changes"]]


def lose_writes(cluster_of: MakeCluster, *names: str) -> tuple[NodeProcess, NodeProcess]:
    _, (old,), (new,) = two_sites(cluster_of, 1)
    wait_published(new, "common", "1")
    new.end()
    for name in names:
        wait_published(old, name, f"<{name}>")
    old.end()
    force(old, new)
    return old, new


@pytest.mark.thorough
def test_folder_brings_back_values_and_reverts_nothing(cluster_of: MakeCluster, tmp_path: Path, password: str) -> None:
    _, (old,), (new,) = two_sites(cluster_of, 1, "--auth", "console")
    a, b = at(old), at(new)
    b.ok("value", "set", "both", "1")
    b.ok("config", "set", "flattened", "${{ both }}", "--values")
    for name in ("fixed", "removed", "typed"):
        b.ok("config", "set", name, "1")
    b.ok("user", "add", "eve")
    b.ok("role", "add", "ROLE_READ_ALL", "eve")
    new.end()
    a.ok("value", "set", "host", "db2")
    a.ok("value", "set", "password", "--secret", stdin=b"fig-lantern-97")
    a.ok("value", "set", "both", "old")
    a.ok("config", "set", "db", "${{ host }} ${{ password }}", "--values")
    a.ok("config", "set", "flattened", "plain", "--no-values")
    a.ok("config", "set", "typed", "1", "--type", "json")
    for name in ("fixed", "removed"):
        a.ok("config", "set", name, "old")
    a.ok("user", "remove", "eve")
    force(old, new)
    b.ok("config", "set", "fixed", "new")
    b.ok("config", "remove", "removed")
    b.ok("value", "set", "both", "new")
    old.start()

    missing, conflicts = ("host", "password", "db", "flattened", "typed"), ("both", "fixed", "removed")
    found = wait_list(new)
    assert found["isComplete"]
    assert summarize(found)[0] == ("user eve", "")
    assert dict(summarize(found)[1:]) == dict.fromkeys(missing, "differs") | dict.fromkeys(conflicts, "conflict")
    reader = Commands(f"http://{new.address}", "--username", "eve")
    seen = reader.run("cluster", "unmerged", "--json")
    assert dict(summarize(seen.json()))["password"] == ""
    assert "marks" not in seen.out
    token = ask(new, "POST", "/nacos/v1/auth/login", username="eve", password=password).json["accessToken"]
    assert (
        ask(new, "POST", f"{PATH}/value/reveal", namespaceId="public", name="password", accessToken=token).status == 403
    )

    (tmp_path / "taken-conflicts").write_text("mine")
    assert "taken-conflicts is not an empty" in b.refused("cluster", "unmerged", "--folder", tmp_path / "taken", code=2)
    assert not (tmp_path / "taken").exists()
    printed = b.run("cluster", "unmerged", "--folder", tmp_path / "missed")
    assert (printed.code, printed.out.count("conflict: changed on both sides")) == (0, 3)
    assert "warning: lost revocations: 1" in printed.err
    assert "fig-lantern" not in printed.out + printed.err
    (setting,) = (shlex.split(line) for line in printed.out.splitlines() if "value set" in line)
    redirect_at = setting.index("<")
    secret = Path(setting[redirect_at + 1])
    files = [each for each in tmp_path.glob("missed*/**/*") if each.is_file()]
    assert [each for each in files if "fig-lantern" in each.read_text()] == [secret]
    assert {each.stat().st_mode & 0o077 for each in files} == {0}
    b.ok(*setting[1:redirect_at], *setting[redirect_at + 2 :], stdin=secret.read_bytes())
    b.ok("config", "apply", tmp_path / "missed")
    assert [b.ok("config", "get", name) for name in ("db", "fixed")] == ["db2 fig-lantern-97", "new"]
    assert dict(summarize(wait_list(new))[1:]) == dict.fromkeys(missing, "equal") | dict.fromkeys(conflicts, "conflict")
    b.ok("cluster", "unmerged", "--folder", tmp_path / "again")
    b.ok("config", "apply", tmp_path / "again")
    assert b.ok("config", "get", "fixed") == "new"
    assert "would undo that" in b.refused("config", "apply", tmp_path / "again-conflicts")
    b.ok("config", "apply", tmp_path / "again-conflicts", "--force")
    assert {now for _, now in summarize(wait_list(new))[1:]} == {"equal"}


@pytest.mark.thorough
def test_healing_keeps_the_readable_changes_and_the_log(cluster_of: MakeCluster) -> None:
    old, new = lose_writes(cluster_of, "intact", "damaged")
    segment = max(old.data.glob("log/segment*"))
    segment.write_bytes(segment.read_bytes().replace(b"<damaged>", bytes(9)))
    old.start()
    wait_trouble(old, "cluster unmerged")
    found = wait_list(new)
    assert (summarize(found), found["isComplete"]) == ([("intact", "differs")], False)
    assert list(found["backups"]) == list(found["damaged"]) == [old.address]
    assert f"may be incomplete: {old.address} had a damaged" in at(new).run("cluster", "unmerged").err
    drop_copy(old.data, is_expired=True)
    (kept,) = old.data.glob(f"unmerged/damaged-*/log/{segment.name}")
    at(new).ok("cluster", "unmerged", "--dismiss")
    assert not kept.exists()

    old.end()
    shutil.rmtree(old.data / "log")
    old.start()
    wait_list(new)
    assert at(new).ok("cluster", "unmerged") == "there are no unmerged changes\n", "healing within an era loses nothing"


@pytest.mark.thorough
def test_removed_member_names_its_changes_and_brings_them_back(cluster_of: MakeCluster, tmp_path: Path) -> None:
    old, new = lose_writes(cluster_of, "lost")
    at(new).ok("cluster", "remove", old.address)
    unknown = at(new).run("cluster", "unmerged")
    assert (unknown.code, unknown.out) == (1, "changes may be lost, but none is known\n")
    assert "were removed or replaced" in unknown.err
    old.launch()
    wait_trouble(old, "this removed member has kept them")
    wait_until(lambda: "config/lost" in at(old).run("cluster", "unmerged").out, PATIENCE_S, lambda: old.errors)
    assert summarize(fetch(old)) == [("lost", "")]
    assert "unmerged change: config.publish 'public:DEFAULT_GROUP:config/lost'" in old.errors
    old.end()
    assert cluster_tool.main(["set-aside", str(old.data)]) == 0
    old.arguments += ["--standby", "--join", new.address]
    old.start()
    assert list(wait_list(new)["backups"]) == [old.address]
    at(new).ok("cluster", "unmerged", "--folder", tmp_path / "missed")
    at(new).ok("config", "apply", tmp_path / "missed")
    assert read(new, "lost") == "<lost>"


@pytest.mark.thorough
@pytest.mark.usefixtures("password")
def test_removed_member_shows_its_list_only_with_a_token(cluster_of: MakeCluster) -> None:
    _, (old,), (new,) = two_sites(cluster_of, 1, "--auth", "on")
    token = at(new).ok("token", "add", "reader", "--days", 1, "--role", "ROLE_READ_ALL").strip()
    new.end()
    at(old).ok("config", "set", "lost", "1")
    force(old, new)
    at(new).ok("cluster", "remove", old.address)
    old.launch()
    wait_trouble(old, "this removed member has kept them")
    assert ask(old, "GET", PATH).status in (401, 403)
    assert "config/lost" in ask(old, "GET", PATH, accessToken=token).text


@pytest.mark.thorough
def test_member_that_reported_nothing_leaves_no_doubt(cluster_of: MakeCluster) -> None:
    old, new = lose_writes(cluster_of)
    old.start()
    assert wait_list(old)["changes"] == []
    at(new).ok("cluster", "remove", old.address)
    new.end()
    new.start()
    assert at(new).ok("cluster", "unmerged") == "there are no unmerged changes\n"


@pytest.mark.thorough
def test_only_voter_with_a_standby_starts_without_its_identity(cluster_of: MakeCluster) -> None:
    _, (primary,), (standby,) = two_sites(cluster_of, 1)
    wait_published(standby, "before", "1")
    primary.end()
    (primary.data / "node.json").unlink()
    primary.start()
    wait_published(standby, "after", "2")
    assert read(primary, "before") == "1"


@pytest.mark.thorough
def test_member_that_healed_during_the_cut_keeps_its_changes(cluster_of: MakeCluster) -> None:
    """It has got them in a snapshot, under an id that the promoted site has never known."""
    cluster = cluster_of()
    healed, second, third = cluster.nodes
    for node in cluster.nodes:
        node.arguments += ["--site", "a"]
        node.use(sys.executable, node_process.WITHOUT_TRAILING_ENTRIES)
    cluster.start()
    new = add(cluster, "--site", "b", "--standby")
    wait_published(new, "common", "1")
    new.end()
    at(second).ok("value", "set", "host", "db2")
    wait_published(second, "lost", "1")
    for node in (second, third):
        assert ask(node, "POST", "/nacos/v3/admin/core/ops/raft", command="doSnapshot").status == 200
    healed.end()
    shutil.rmtree(healed.data / "log")
    healed.start()
    healed.kill()
    second.kill()
    force(third, new)
    healed.launch()
    wait_trouble(healed, "this removed member has kept them")
    second.launch()
    healed.end()
    assert cluster_tool.main(["set-aside", str(healed.data)]) == 0
    healed.arguments += ["--standby", "--join", new.address]
    healed.start()
    found = fetch(healed)
    assert summarize(found) == [("host", "differs"), ("lost", "differs")]
    assert f"{healed.address} {COMPACTED}" in found["gaps"]
