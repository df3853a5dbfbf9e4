"""Two sites of real processes, used through the commands: refusals, promotions, and the return of the old primary."""

import re
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from nacos_core import cli
from nacos_core.cli.cluster import command as cluster_tool
from support.cluster_process import (
    ClusterProcess,
    ask,
    free_ports,
    is_published,
    is_ready,
    publish,
    read,
    wait_published,
    wait_ready,
    wait_until,
    wait_without_leader,
)
from support.commands import Commands
from support.node_process import NodeProcess
from support.patience import PATIENCE_S

MakeCluster = Callable[..., ClusterProcess]


def at(node: NodeProcess) -> Commands:
    return Commands(f"http://{node.address}")


def add(cluster: ClusterProcess, *arguments: str) -> NodeProcess:
    """Launch a node that joins through the first member."""
    node = cluster.make_node(free_ports(1)[0], "--join", cluster.nodes[0].address, *arguments)
    cluster.nodes.append(node)
    node.launch()
    return node


def two_sites(
    cluster_of: MakeCluster, count: int, *arguments: str
) -> tuple[ClusterProcess, list[NodeProcess], list[NodeProcess]]:
    cluster = cluster_of(*arguments, count=count)
    primary = list(cluster.nodes)
    for node in primary:
        node.arguments += ["--site", "a"]
    cluster.start()
    standby = [add(cluster, "--site", "b", "--standby") for _ in range(count)]
    for node in standby:
        wait_ready(node)
    return cluster, primary, standby


def troubles(node: NodeProcess) -> str:
    answer = ask(node, "GET", "/health")
    return "no answer" if answer is None else " | ".join(answer.json.get("problems", []))


def wait_trouble(node: NodeProcess, text: str) -> None:
    wait_until(lambda: text in troubles(node), PATIENCE_S, lambda: f"{node.address}: {troubles(node)}")


def servers(node: NodeProcess) -> set[str]:
    return set(ask(node, "GET", "/nacos/serverlist").text.split())


def assert_exits(node: NodeProcess, text: str) -> None:
    assert node.process.wait(PATIENCE_S) == 1
    assert text in node.errors


def parts(node: NodeProcess) -> list[tuple[str, str]]:
    members = at(node).run("cluster", "list", "--json").json()["members"]
    return sorted((each["extendInfo"]["site"], each["extendInfo"]["part"]) for each in members)


def test_rehearsal_moves_the_votes_there_and_back(cluster_of: MakeCluster) -> None:
    _, primary, standby = two_sites(cluster_of, 2)
    wait_published(standby[0], "key", "through the standby")
    assert read(standby[1], "key") == "through the standby"
    wait_until(lambda: servers(standby[0]) == {each.address for each in standby}, PATIENCE_S, lambda: "wrong servers")
    listed = at(standby[0]).ok("cluster", "list")
    assert len(re.findall(r"^b .* standby +UP +\d+ \(\d+\.\d s\)$", listed, re.M)) == 2, listed
    assert "the primary site is a, and the standby is b" in listed
    assert "no member is in the site 'c'" in at(primary[0]).refused("cluster", "promote", "c")
    assert "must name a site" in at(primary[0]).refused("cluster", "promote", "", code=2)
    assert "without --force" in at(standby[0]).refused("cluster", "promote", "b", "--force")
    assert "is not a voter" in at(primary[0]).refused("cluster", "transfer", standby[0].address)
    for node in primary:  # the leader, and a member that asks it
        assert at(node).ok("cluster", "promote", "b", "--dry-run") == "b would become the primary site\n"
    assert parts(primary[0]) == [("a", "voter")] * 2 + [("b", "learner")] * 2

    assert at(primary[0]).ok("cluster", "promote", "b") == "b is the primary site\n"
    assert parts(primary[0]) == [("a", "learner")] * 2 + [("b", "voter")] * 2
    assert at(primary[0]).ok("cluster", "promote", "b") == "b is the primary site already\n"
    standby[0].end()
    standby[0].start()  # with --standby, which no longer matters
    wait_published(primary[1], "key", "through the former primary")
    wait_until(lambda: at(standby[1]).run("cluster", "promote", "a").code == 0, PATIENCE_S, lambda: "no way back")
    assert parts(standby[1]) == [("a", "voter")] * 2 + [("b", "learner")] * 2


@pytest.mark.thorough
def test_wrong_sites_are_refused(cluster_of: MakeCluster) -> None:
    cluster, (primary,), (standby,) = two_sites(cluster_of, 1)
    for arguments, text in [
        ((), "a new member needs the setting `site`"),
        (("--site", "c", "--standby"), "'c' would be a third site"),
    ]:
        assert_exits(add(cluster, *arguments), text)
    standby.end()
    standby.arguments[standby.arguments.index("b")] = "a"
    standby.launch()
    assert_exits(standby, "this member is in the site b, not in 'a'")
    wait_trouble(primary, "the standby site b does not answer")
    refusal = at(primary).refused("cluster", "promote", "b")
    assert "has no majority that answers" in refusal
    assert at(primary).refused("cluster", "promote", "b", "--dry-run") == refusal
    at(primary).ok("cluster", "remove", standby.address)
    assert "no member is in the site 'b'" in at(primary).refused("cluster", "promote", "b")
    assert_exits(add(cluster, "--site", "A"), "Check its `site`, or set `standby`")


@pytest.mark.thorough
def test_running_cluster_gets_a_site_by_restarts(cluster_of: MakeCluster) -> None:
    cluster = cluster_of(count=2)
    cluster.start()
    members = list(cluster.nodes)
    assert "this cluster has no sites" in at(members[0]).refused("cluster", "promote", "b")
    assert_exits(add(cluster, "--site", "b", "--standby"), "a standby needs a named primary site")
    for node in members:
        node.end()
        node.arguments += ["--site", "a"]
        node.start()
    wait_until(lambda: at(members[0]).ok("cluster", "list").count("\na ") == 2, PATIENCE_S, lambda: "no site is stored")
    wait_ready(add(cluster, "--site", "b", "--standby"))
    assert parts(members[0]) == [("a", "voter"), ("a", "voter"), ("b", "learner")]


@pytest.mark.thorough
@pytest.mark.parametrize("count", [1, pytest.param(3, marks=pytest.mark.slow)])
def test_old_primary_yields_and_its_changes_can_be_applied_again(
    cluster_of: MakeCluster, tmp_path: Path, count: int
) -> None:
    key_file = tmp_path / "data.key"
    assert cli.main(["key", "new", str(key_file)]) == 0
    _, primary, standby = two_sites(cluster_of, count, "--data-key-file", str(key_file))
    for key in ("shared", "removed", "both"):
        wait_published(standby[0], key, "before")
    for node in standby:
        node.end()
    old, new = at(primary[0]), at(standby[0])
    old.ok("config", "set", "only-old.yaml", "secret: of-the-old-primary", "--namespace", "prod", "--force")
    old.ok("config", "set", "both", "after")
    old.ok("config", "remove", "removed")
    assert (
        ask(primary[0], "POST", "/nacos/v3/admin/core/namespace", namespaceId="late", namespaceName="late").status
        == 200
    )
    metrics = ask(primary[0], "GET", "/nacos/actuator/prometheus")
    assert 'nacos_core_site_primary{site="a"} 1' in metrics.text
    for node in primary:
        node.kill()
    for node in standby:
        node.launch()
    for node in standby:
        wait_ready(node)
        wait_without_leader(node)
    wait_trouble(standby[0], "run `nacos-core cluster promote b --force`")
    assert read(standby[0], "shared") == "before"
    assert "--force" in new.refused("cluster", "promote", "b")
    assert "--force" in new.refused("cluster", "promote", "b", "--dry-run")
    declined = new.run("cluster", "promote", "b", "--force", "--dry-run")
    assert re.search(r"changes after 20\S+ may be missing", declined.err), declined
    assert not is_published(publish(standby[0], "both", "too early"))
    assert new.ok("cluster", "promote", "b", "--force") == "b is the primary site\n"
    new.ok("config", "set", "both", "after")
    assert "further changes may be kept there" in new.refused("cluster", "unmerged")

    for node in primary:
        node.launch()
    for node in primary:
        wait_ready(node)
        wait_trouble(node, "nacos-core cluster unmerged")
    wait_until(lambda: new.run("cluster", "unmerged").code == 0, PATIENCE_S, lambda: "a member is silent")
    assert read(primary[0], "removed") == "before"
    assert parts(primary[0]) == [("a", "learner")] * count + [("b", "voter")] * count
    primary[0].end()
    primary[0].start()
    kept = [primary[0].data / "unmerged.bin", *(primary[0].data / "unmerged").iterdir()]
    assert len(kept) == 2
    assert not any(b"of-the-old-primary" in each.read_bytes() for each in kept)
    restored = ["restore", str(kept[1]), "--data", str(tmp_path / "restored"), "--data-key-file", str(key_file)]
    assert cli.main(restored) == 0
    wait_until(lambda: new.run("cluster", "unmerged").code == 0, PATIENCE_S, lambda: "a member is silent")
    listed = new.ok("cluster", "unmerged", "--folder", tmp_path / "lost")
    assert [line.split()[1:] for line in listed.splitlines()[1:5]] == [
        ["config.publish", "prod:DEFAULT_GROUP:config/only-old.yaml", "differs"],
        ["config.publish", "public:DEFAULT_GROUP:config/both", "equal"],
        ["config.remove", "public:DEFAULT_GROUP:config/removed", "differs"],
        ["namespace.create", "namespace", "late", "late"],
    ]
    assert "is not an empty folder" in new.refused("cluster", "unmerged", "--folder", tmp_path / "lost", code=2)
    new.ok("config", "apply", tmp_path / "lost", "--yes")
    assert new.ok("config", "get", "only-old.yaml", "--namespace", "prod") == "secret: of-the-old-primary"
    assert new.ok("cluster", "unmerged", "--dismiss") == "changes dismissed: 4\n"
    assert new.ok("cluster", "unmerged") == "there are no unmerged changes\n"
    assert not any(each.exists() for each in kept)
    assert old.ok("cluster", "promote", "a") == "a is the primary site\n"


@pytest.mark.thorough
def test_members_that_return_after_a_recovery_yield(cluster_of: MakeCluster) -> None:
    cluster = cluster_of()
    cluster.start()
    survivor, *lost = cluster.nodes
    wait_published(survivor, "key", "before")
    for node in cluster.nodes:
        node.kill()
    assert cluster_tool.main(["recover", str(survivor.data), "--data", str(survivor.data), "--replace"]) == 0
    survivor.arguments = ["--advertise", survivor.address]
    survivor.start()
    wait_published(survivor, "key", "after the recovery")
    for node in lost:
        node.launch()
    for node in lost:
        wait_trouble(node, f"{survivor.address} has the newer data")
        assert not is_published(publish(node, "key", "on the old side"))
    wait_trouble(survivor, "has returned with the data from before `cluster recover`")
    assert "folder of this node aside" not in troubles(survivor)

    lost[1].kill()
    assert cluster_tool.main(["set-aside", str(lost[1].data)]) == 0
    lost[1].start()  # its list also names a member of the old cluster
    assert read(lost[1], "key") == "after the recovery"
    for node in (survivor, *lost):
        node.kill()
    lost[0].launch()
    wait_trouble(lost[0], f"{survivor.address} has the newer data")


@pytest.mark.thorough
def test_site_that_has_lost_all_folders_joins_instead_of_beginning_a_cluster(cluster_of: MakeCluster) -> None:
    _, (primary,), (standby,) = two_sites(cluster_of, 1)
    wait_published(standby, "key", "kept")
    primary.kill()
    shutil.rmtree(primary.data)
    primary.launch()
    wait_trouble(standby, "returned without data, so no majority is left")
    assert not is_ready(primary)
    at(standby).ok("cluster", "promote", "b", "--force")
    wait_ready(primary)
    assert read(primary, "key") == "kept"
    assert parts(standby) == [("a", "learner"), ("b", "voter")]
