"""``python -m nacos_core cluster`` and the routes that it uses, against a cluster in this process."""

import json
from collections.abc import AsyncIterator, Awaitable, Callable
from functools import partial
from pathlib import Path
from typing import Any

import pytest
import trio

import nacos_core
from nacos_core.cli.cluster import command as tool
from nacos_core.cli.shared import exit_codes
from nacos_core.consensus.membership.enrolment_driver import Enrolment
from nacos_core.consensus.membership.view import ClusterView
from nacos_core.domain.releases import RELEASES
from nacos_core.node import run_node
from nacos_core.node.embedded_cluster import EmbeddedCluster
from nacos_core.settings import Settings
from support.patience import PATIENCE_S
from support.ports import closed_address, free_ports


@pytest.fixture
async def cluster() -> AsyncIterator[EmbeddedCluster]:
    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_cluster(3, election_timeout_ms=600) as opened:  # long enough for a stable leader
            yield opened


async def run_at(cluster: EmbeddedCluster, *arguments: str, at: int = 0) -> int:
    return await run_tool(*arguments, "--server", cluster.addresses[at])


NO_LEADER = "no leader is known at the moment"


async def run_tool(*arguments: str) -> int:
    return await trio.to_thread.run_sync(tool.main, arguments)


async def eventually(holds: Callable[[], bool]) -> None:
    with trio.fail_after(PATIENCE_S):
        while not holds():  # noqa: ASYNC110 - seen from outside
            await trio.sleep(0.02)


async def leader_of_all(cluster: EmbeddedCluster) -> int:
    """Return the number of the leader, once all members agree on it."""
    await eventually(lambda: len({node.raft.leader_id or node for node in cluster.nodes}) == 1)
    return cluster.number_of(await cluster.leader())


async def query_all(cluster: EmbeddedCluster, query: Callable[[int], Awaitable[Any]]) -> list[Any]:
    """Query all members. Repeat the queries if the leader changed meanwhile, as on a busy machine."""
    while True:
        leader = await leader_of_all(cluster)
        answers = [await query(at) for at in range(3)]
        if leader == await leader_of_all(cluster):
            return answers


async def listed_as_json(cluster: EmbeddedCluster, capsys: pytest.CaptureFixture[str], at: int) -> Any:
    capsys.readouterr()
    assert await run_at(cluster, "list", "--json", at=at) == 0
    return json.loads(capsys.readouterr().out)


async def test_list_is_the_same_at_every_member(cluster: EmbeddedCluster, capsys: pytest.CaptureFixture[str]) -> None:
    answers = await query_all(cluster, lambda at: listed_as_json(cluster, capsys, at))
    leader = await leader_of_all(cluster)
    for answer in answers:
        members = answer["members"]
        assert sorted(member["address"] for member in members) == sorted(cluster.addresses)
        assert [member["address"] for member in members if member["extendInfo"]["leader"]] == [
            cluster.addresses[leader]
        ]
        assert {member["extendInfo"]["part"] for member in members} == {"voter"}
        assert answer["raft"]["term"] == answers[leader]["raft"]["term"]
    followers = answers[leader]["raft"]["followers"]
    assert len(followers) == 2
    assert all(follower["heardMsAgo"] < PATIENCE_S * 1000 for follower in followers)
    assert [answer["raft"]["role"] for answer in answers].count("leader") == 1


@pytest.mark.thorough
async def test_list_prints_table(cluster: EmbeddedCluster, capsys: pytest.CaptureFixture[str]) -> None:

    async def listed(at: int) -> list[str]:
        capsys.readouterr()
        assert await run_at(cluster, "list", at=at) == 0
        return capsys.readouterr().out.splitlines()

    answers = await query_all(cluster, listed)
    leader = await leader_of_all(cluster)
    for number, lines in enumerate(answers):
        assert lines[0].split() == ["ADDRESS", "ID", "PART", "STATE", "BEHIND"]
        assert sum(" leader " in line and " UP" in line for line in lines) == 1
        assert lines[-1].startswith("cluster ")
        names_leader = lines[-1].endswith(f"; ask the leader {cluster.addresses[leader]} for the lag of other members")
        assert names_leader == (number != leader)


@pytest.mark.thorough
async def test_transfer_makes_named_member_leader(cluster: EmbeddedCluster) -> None:
    leader = cluster.number_of(await cluster.leader())
    target, receiver = (leader + 1) % 3, (leader + 2) % 3
    assert await run_at(cluster, "transfer", cluster.addresses[target], at=receiver) == 0
    await eventually(lambda: cluster[target].raft.is_leader)


@pytest.mark.thorough
async def test_joining_node_becomes_voter_and_can_be_removed(
    cluster: EmbeddedCluster, tmp_path: Any, capsys: pytest.CaptureFixture[str]
) -> None:
    await cluster[0].config.publish("a", "1")
    (port,) = free_ports(1)
    settings = Settings(port=port, data=tmp_path, join=cluster.addresses[1])
    async with run_node(settings) as fourth:
        assert fourth.config.get("a") is not None, "a joining node becomes ready after it has caught up"
        name = f"127.0.0.1:{port}"
        await eventually(lambda: len(cluster[0].raft.machine.state.configuration.voters) == 4)  # type: ignore[union-attr]
        await fourth.config.publish("a", "2")
        assert await run_at(cluster, "remove", name) == 0
        await eventually(lambda: fourth.raft.machine.state.is_removed)
        capsys.readouterr()
        assert await run_at(cluster, "add", name) == 1
        assert (
            f"{name} was taken out: to join again, move its data folder aside and start it" in capsys.readouterr().err
        )
        for node in cluster.nodes:
            configuration = node.raft.machine.state.configuration
            assert configuration is not None
            await eventually(lambda: fourth.identity.node_id not in node.raft.machine.state.configuration.voters)  # type: ignore[union-attr]  # noqa: B023
    await cluster[0].config.publish("a", "3")


@pytest.mark.thorough
async def test_impossible_change_is_refused_with_reason(
    cluster: EmbeddedCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    for arguments, reason in (
        (("remove", "10.0.0.1:1"), "there is no member 10.0.0.1:1"),
        (("transfer", "nobody"), "there is no member nobody"),
        (("add", closed_address()), "cannot be reached"),
        (("add", "nonsense"), "'nonsense' is not host:port"),
    ):
        error = NO_LEADER
        while NO_LEADER in error:  # a busy machine may start an election
            assert await run_at(cluster, *arguments) == 1
            error = capsys.readouterr().err
        assert reason in error, arguments
    assert await run_tool("list", "--server", closed_address()) == exit_codes.UNREACHABLE
    assert "no server answers" in capsys.readouterr().err
    assert await run_tool("list", "--server", f"ftp://{cluster.addresses[0]}") == exit_codes.USAGE


@pytest.mark.thorough
async def test_adding_a_voter_succeeds_only_if_it_answers(
    cluster: EmbeddedCluster, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    async def add() -> tuple[int, str]:
        code, error = 1, NO_LEADER
        while NO_LEADER in error:  # a busy machine may start an election
            code = await run_at(cluster, "add", cluster.addresses[1])
            error = capsys.readouterr().err
        return code, error

    await leader_of_all(cluster)

    monkeypatch.setattr(ClusterView, "state_of", lambda self, node_id: "UP")
    assert await add() == (0, f"nacos-core cluster add: {cluster.addresses[1]} is a voter already\n")
    monkeypatch.setattr(ClusterView, "state_of", lambda self, node_id: "DOWN")
    assert await add() == (0, ""), "the server accepts it, too"
    monkeypatch.setattr(Enrolment, "is_reached", lambda self, node_id: False)
    code, error = await add()
    assert (code, "is a member, but does not answer" in error) == (exit_codes.REFUSED, True)


async def test_admin_password_in_environment_logs_in(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    async with run_node(Settings(port=0, data=tmp_path, auth=True, admin_password="a secret of tests")) as node:
        list_members = partial(run_tool, "list", "--server", node.address, "--timeout", str(PATIENCE_S))
        assert await list_members() == exit_codes.REFUSED
        assert "--username" in capsys.readouterr().err
        monkeypatch.setenv("NACOS_CORE_ADMIN_PASSWORD", "wrong")
        assert await list_members() == exit_codes.REFUSED
        assert "wrong user name or password" in capsys.readouterr().err
        login = ("--username", "nacos", "--password", "a secret of tests")
        assert await list_members(*login) == 0
        monkeypatch.setenv("NACOS_CORE_ADMIN_PASSWORD", "a secret of tests")
        assert await list_members() == 0


async def test_single_node_lists_itself_and_accepts_no_members(
    capsys: pytest.CaptureFixture[str],
) -> None:
    async with nacos_core.open_node() as node:
        assert await run_tool("list", "--server", node.address) == 0
        assert node.address in capsys.readouterr().out
        assert await run_tool("add", closed_address(), "--server", node.address) == 1
        assert "stands alone" in capsys.readouterr().err


@pytest.mark.thorough
async def test_linearizable_read_over_http(cluster: EmbeddedCluster) -> None:
    from support.wire.client import call_http

    for turn in range(6):
        await cluster[turn % 3].config.publish("a", str(turn), group="G")
        reader = cluster[(turn + 1) % 3]
        for path, names in (
            ("/nacos/v1/cs/configs", ("dataId", "group")),
            ("/nacos/v3/client/cs/config", ("dataId", "groupName")),
        ):
            assert reader.http_port is not None
            query = {names[0]: "a", names[1]: "G", "linearizable": "true"}
            request = partial(call_http, reader.http_port, "GET", path, query)
            answer = await trio.to_thread.run_sync(request)
            assert answer.status == 200
            assert str(turn) in answer.text
    query = {"dataId": "none", "group": "G", "linearizable": "true"}
    request = partial(call_http, cluster.nodes[0].http_port or 0, "GET", "/nacos/v1/cs/configs", query)
    assert (await trio.to_thread.run_sync(request)).status == 404


@pytest.mark.thorough
async def test_finish_upgrade_at_an_older_single_node_is_refused(capsys, monkeypatch) -> None:
    monkeypatch.setattr("nacos_core.client.administration.cluster.RELEASES", (*RELEASES, "99.0.0"))
    async with nacos_core.open_cluster(1) as single:
        assert await run_at(single, "finish-upgrade") == exit_codes.REFUSED
    assert "restart all members with the new version" in capsys.readouterr().err


async def test_finish_upgrade_at_an_older_member_is_refused(
    cluster: EmbeddedCluster, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    await leader_of_all(cluster)
    assert await run_at(cluster, "finish-upgrade") == 0
    monkeypatch.setattr("nacos_core.client.administration.cluster.RELEASES", (*RELEASES, "99.0.0"))
    assert await run_at(cluster, "finish-upgrade") == exit_codes.REFUSED
    assert "the upgrade to 99.0.0 is not finished" in capsys.readouterr().err
