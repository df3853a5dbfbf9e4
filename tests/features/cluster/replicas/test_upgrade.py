"""The used version of new and old data, and the step that finishes an upgrade."""

import json
import os
import runpy
from pathlib import Path

import msgspec
import pytest
import trio

from nacos_core import open_node
from nacos_core._core import Hub
from nacos_core.cli import doctor
from nacos_core.cli.backup import restore
from nacos_core.cli.cluster import command as cluster
from nacos_core.consensus.membership.enrolment_driver import Enrolment
from nacos_core.consensus.raft.configuration import AddMember, Configuration, Member, PromoteMember, RemoveMember
from nacos_core.domain.releases import OLDEST_VERSION
from nacos_core.errors import NotReady
from nacos_core.features.changes.review.commands.authoring import SaveRequest
from nacos_core.features.changes.review.commands.protections import Override, Permit, Protect
from nacos_core.features.cluster.replicas.commands import FinishUpgrade
from nacos_core.features.cluster.replicas.tasks.versions import Versions
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.transactions import Transaction
from nacos_core.features.locks.commands import ProlongLocks
from nacos_core.features.namespaces.commands import CreateNamespace
from nacos_core.node.features import make_state_machine
from nacos_core.replication.commands import Command, encode, find_needed_version
from nacos_core.replication.versions import VERSION, MembersTooOld, UpgradeUnfinished, VersionState
from released import content
from support.distro_nodes import NAMES, Nodes, play
from support.node_process import NodeProcess
from support.paths import ROOT
from support.wire.client import call_http

NEWEST = ProlongLocks(1)
KEY = ("public", "G", "a")
RELEASED = Path(content.__file__).parent / "0.8.0" / "new"


@pytest.fixture
def newest_command(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ProlongLocks, "min_version", VERSION)


def used(node) -> int:
    return node.state_machine[VersionState].used


async def apply(node, command) -> object:
    return await node._proposer.apply(command)


@pytest.fixture
def old_founder(monkeypatch: pytest.MonkeyPatch) -> None:
    """The last node introduces itself as one of the last release does."""
    introduce = Enrolment.introduce

    def introduce_old(self: Enrolment):
        found = introduce(self)
        return msgspec.structs.replace(found, version=VERSION - 1) if found.node_id == NAMES[-1] else found

    monkeypatch.setattr(Enrolment, "introduce", introduce_old)


@pytest.fixture
def old_folder(tmp_path: Path) -> Path:
    return content.unpack(RELEASED / "plain.tar.xz", tmp_path)


@pytest.mark.usefixtures("newest_command")
async def test_new_folder_needs_no_step(tmp_path: Path) -> None:
    for _ in range(2):
        async with open_node(port=None, data=tmp_path) as node:
            assert (used(node), await apply(node, NEWEST)) == (VERSION, 0)


async def test_new_node_keeps_every_version_of_a_burst() -> None:
    async with open_node(port=None) as node:
        async with trio.open_nursery() as nursery:
            for number in range(300):
                nursery.start_soon(apply, node, PublishConfig(*KEY, b"%d" % number, "text"))
        assert node.hub.configs.history_size()[0] == 300


def test_member_takes_no_write_under_older_rules(monkeypatch: pytest.MonkeyPatch) -> None:
    """The members start although they cannot raise the used version, and do that later."""

    def fail(self: Versions) -> bytes:
        raise NotReady("the disk is full")

    async def story(nodes: Nodes) -> None:
        with pytest.raises(NotReady, match="the disk is full"):
            await apply(nodes["n2"], CreateNamespace("dev", "dev"))
        patch.undo()
        await trio.sleep(0.5)
        assert (await apply(nodes["n2"], CreateNamespace("dev", "dev")), used(nodes["n1"])) == (True, VERSION)

    with monkeypatch.context() as patch:
        patch.setattr(Versions, "_encode_beginning", fail)
        play(story)


@pytest.mark.usefixtures("newest_command")
def test_new_cluster_needs_no_step() -> None:
    async def story(nodes: Nodes) -> None:
        assert [used(nodes[name]) for name in NAMES] == [VERSION] * 3
        assert await apply(nodes["n2"], NEWEST) == 0

    play(story)


@pytest.mark.thorough
@pytest.mark.usefixtures("newest_command")
def test_cluster_with_an_old_founder_waits_for_the_step(old_founder) -> None:
    async def story(nodes: Nodes) -> None:
        await trio.sleep(0.5)
        last_index = nodes["n1"].raft.last_log_index
        with pytest.raises(UpgradeUnfinished, match="run `nacos-core cluster finish-upgrade`"):
            await apply(nodes["n1"], NEWEST)
        assert nodes["n1"].raft.last_log_index == last_index
        await nodes["n2"].finish_upgrade()
        await trio.sleep(0.5)
        for name in NAMES:
            assert nodes.machines[name].process.log.snapshot_index > last_index
            assert (await apply(nodes[name], NEWEST), used(nodes[name])) == (0, VERSION)

    play(story)


@pytest.mark.usefixtures("newest_command")
async def test_step_is_refused_while_a_member_is_older(old_folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Versions, "by_address", lambda self: {"new:1": VERSION, "old:1": VERSION - 1, "lost:1": None})
    async with open_node(port=None, data=old_folder) as node:
        for command in (FinishUpgrade(VERSION), NEWEST):
            with pytest.raises(MembersTooOld, match="upgrade and start lost:1, old:1,"):
                await apply(node, command)
        assert used(node) == OLDEST_VERSION


@pytest.mark.usefixtures("newest_command")
async def test_step_lasts_and_passes_protected_namespaces(old_folder: Path) -> None:
    async with open_node(port=None, data=old_folder) as node:
        await apply(node, Protect("dev"))
        await node.finish_upgrade()
    async with open_node(port=None, data=old_folder) as node:
        assert await apply(node, NEWEST) == 0


def test_commands_inside_others_need_their_version(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(PublishConfig, "needed_version", lambda self: VERSION)
    state, inner = (
        make_state_machine(Hub(digest_key=bytes(16), abilities={}, require_tokens=False), lambda: 0),
        PublishConfig(*KEY, b"1", "text"),
    )
    carriers = [
        Permit("ann", inner),
        Override("ann", Transaction(*KEY, "", [inner], []), "urgent"),
        SaveRequest(0, "ann", "why", None, False, [encode(inner)]),
    ]
    assert [find_needed_version(each, state) for each in carriers] == [VERSION] * 3
    assert find_needed_version(Permit("ann", CreateNamespace("dev", "dev")), state) == 0


async def test_optional_field_of_a_new_version_is_dropped_until_the_step(
    old_folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(PublishConfig, "needed_version", lambda self: VERSION if self.message else 0)
    monkeypatch.setattr(PublishConfig, "for_older_members", lambda self: msgspec.structs.replace(self, message=""))
    command = PublishConfig(*KEY, b"1", "text", message="why")
    async with open_node(port=None, data=old_folder) as node:
        assert b"why" not in node._context.own(Versions).encode(command)
        await node.finish_upgrade()
        assert b"why" in node._context.own(Versions).encode(command)


def test_manual_lists_each_command_and_field_that_needs_a_version(monkeypatch) -> None:
    scripts = ROOT / "docs" / "scripts"
    monkeypatch.syspath_prepend(scripts)
    tables = runpy.run_path(str(scripts / "tables.py"))
    commands = {tag: each for tag, each in tables["COMMANDS"].items() if each is not FinishUpgrade}
    listed = [tag for patterns in tables["NEWER_COMMANDS"].values() for tag in tables["find_tags"](patterns)]
    assert sorted(listed) == sorted(tag for tag, each in commands.items() if each.min_version)
    examples = [each for some in tables["NEWER_FIELDS"].values() for each in some]
    shown = {type(each).needed_version for each in examples if each.needed_version()}
    assert shown == {each.needed_version for each in commands.values()} - {Command.needed_version}


def test_founding_version_survives_changes_of_the_members() -> None:
    members = [Member("a", "a:1", 2)]
    configuration = Configuration.make("c", members, VERSION)
    for change in (AddMember(Member("b", "b:1", 2, "joining")), PromoteMember("b"), RemoveMember("a")):
        configuration = Configuration.decode(configuration.changed(change).encode())
    assert configuration.founding_version == VERSION
    assert Configuration.decode(b"\xc1" + encode(["c", members])).founding_version == 0, "an entry of 0.2.0"


@pytest.mark.parametrize("is_old", [False, True])
async def test_restored_backup_needs_the_step_if_its_cluster_did(is_old: bool, tmp_path: Path) -> None:
    backup = RELEASED / "plain.backup" if is_old else tmp_path / "backup"
    if not is_old:
        async with open_node() as node:
            answer = await trio.to_thread.run_sync(call_http, node.http_port, "GET", "/nacos/v3/admin/core/backup")
            backup.write_bytes(answer.content)
    assert restore.main([os.fspath(backup), "--data", os.fspath(tmp_path / "data")]) == 0
    async with open_node(port=None, data=tmp_path / "data") as node:
        assert used(node) == (OLDEST_VERSION if is_old else VERSION)


def test_commands_show_and_finish_the_upgrade(old_folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    with NodeProcess(old_folder.parent) as node:

        def run(tool, *arguments: str) -> str:
            assert tool.main([*arguments, "--server", node.address]) == 0
            return capsys.readouterr().out

        for shown in (run(cluster, "list"), run(doctor)):
            assert "is not finished" in shown
            assert "nacos-core cluster finish-upgrade" in shown
        assert json.loads(run(cluster, "list", "--json"))["upgrade"]["oldestRelease"] == "0.8.0"
        for _ in range(2):
            assert "going back to an earlier version is not possible" in run(cluster, "finish-upgrade")
        assert "upgrade" not in run(cluster, "list") + run(doctor)
