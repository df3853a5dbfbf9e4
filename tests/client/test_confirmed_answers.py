"""Administration concludes nothing from the data of a member that no leader confirms, and repeats no write."""

import io
import zipfile
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

import nacos_core
from nacos_core.client.http import api
from nacos_core.server.readiness.driver import MemberHealth
from nacos_core.server.readiness.pauses import Pauses
from support import stopped
from support.commands import Commands
from support.patience import PATIENCE_S
from support.terminals import type_in

if TYPE_CHECKING:
    from nacos_core.testing import Cluster

OLD, NEW = "pool: 5\n", "pool: 0\n"
WARNING = "may lack the latest changes"


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    (tmp_path / "git/configs").mkdir(parents=True)
    (tmp_path / "git/configs/app.yaml").write_text(OLD)
    return tmp_path / "git"


@pytest.fixture
def cluster(folder: Path) -> Iterator[Cluster]:
    """Member 0 is cut off, and has the content of the folder. The others have a newer one."""
    with stopped.cluster() as made:
        Commands(made.address).ok("config", "apply", folder)
        Commands(made.address).ok("config", "set", "app.yaml", OLD, "--namespace", "staging", "--force")
        made.partition({0}, {1, 2})
        Commands(made.addresses[1]).ok("config", "set", "app.yaml", NEW)
        yield made


@pytest.fixture
def no_patience(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let the wait for an election be over at once. None can end while the clock of the cluster is stopped."""
    monkeypatch.setattr(api, "CLIENT_PATIENCE_SECONDS", 0)


def test_reads_pass_over_a_member_that_is_cut_off(cluster: Cluster, folder: Path, tmp_path: Path) -> None:
    commands = Commands(cluster.address)

    assert commands.run("config", "plan", folder, "--exit-code").code == 5
    assert commands.run("config", "compare", "--from", "staging", "--exit-code").code == 5
    assert "+pool: 5" in commands.ok("config", "promote", "app.yaml", "pool", "--from", "staging", "--dry-run")
    assert commands.run("config", "key", "get", "app.yaml", "pool") == (0, "0", "")
    commands.ok("config", "export", "--folder", tmp_path / "export")
    assert (tmp_path / "export/configs/app.yaml").read_text() == NEW
    with nacos_core.connect(cluster.address, request_timeout_seconds=PATIENCE_S) as client:
        client.config.export_archive(archive := io.BytesIO())
        assert client.backups.save(tmp_path / "backup").description.is_current
    assert zipfile.ZipFile(archive).read("DEFAULT_GROUP/app.yaml").decode() == NEW


@pytest.mark.sweep(1)
@pytest.mark.parametrize("write", [pytest.param("apply", marks=pytest.mark.confirms("undoes-change")), "key"])
def test_write_passes_over_a_member_that_is_cut_off(cluster: Cluster, folder: Path, write: str) -> None:
    words = {"apply": ("apply", folder), "key": ("key", "set", "app.yaml", "pool", "5")}

    Commands(cluster.address).ok("config", *words[write])

    assert Commands(cluster.addresses[1]).ok("config", "key", "get", "app.yaml", "pool") == "5"


@pytest.mark.usefixtures("no_patience")
def test_reads_without_a_leader_work_and_warn(cluster: Cluster, folder: Path, tmp_path: Path) -> None:
    commands = Commands(cluster.addresses[0])
    reads = [
        (0, "No differences", ("config", "plan", folder)),
        (4, "No differences", ("config", "plan", folder, "--exit-code")),
        (4, "No differences", ("config", "compare", "--from", "staging", "--exit-code")),
        (0, "5", ("config", "key", "get", "app.yaml", "pool")),
        (1, "", ("config", "key", "get", "absent.yaml", "pool")),
        (0, "", ("config", "export", "--folder", tmp_path / "export")),
        (0, "", ("config", "export", tmp_path / "export.zip")),
        (0, "change-", ("changes",)),
    ]
    for code, text, words in reads:
        printed = commands.run(*words)
        assert (printed.code, text in printed.out, printed.err.count(WARNING)) == (code, True, 1), (words, printed)

    typed = type_in(f"config get app.yaml --server {cluster.addresses[0]}")
    assert (typed.code, "pool: " in typed.out, typed.err.count(WARNING)) == (0, True, 1)

    with nacos_core.connect(cluster.addresses[0], request_timeout_seconds=PATIENCE_S) as client:
        assert [each for each in client.config.plan(folder).warnings if WARNING in each]
        cluster.heal()
        plan = client.config.plan(folder)
        assert plan.has_changes
        assert not [each for each in plan.warnings if WARNING in each]


@pytest.mark.usefixtures("no_patience")
def test_write_without_a_leader_never_says_unchanged(cluster: Cluster, folder: Path) -> None:
    commands = Commands(cluster.addresses[0])
    for words in (
        ("apply", folder),
        ("key", "set", "app.yaml", "pool", "5"),
        ("promote", "app.yaml", "pool", "--from", "staging"),
    ):
        printed = commands.run("config", *words)
        assert (printed.code, printed.out, "no leader" in printed.err) == (1, "", True), (words, printed)


@pytest.mark.thorough
def test_member_that_has_not_noticed_its_loss_confirms_nothing(cluster: Cluster) -> None:
    cluster.heal()
    last = cluster.leader()
    for number in {0, 1, 2} - {last}:
        cluster.kill(number)

    printed = Commands(cluster.addresses[last]).run("config", "key", "get", "app.yaml", "pool")

    assert (printed.code, printed.out, WARNING in printed.err) == (0, "0", True)


def test_write_that_a_woken_member_refuses_goes_to_the_next(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    wakings = [True]
    monkeypatch.setattr(Pauses, "_is_waking", lambda self: bool(wakings) and wakings.pop())

    Commands(cluster.address).ok("namespace", "create", "later")

    assert not wakings
    assert "later" in Commands(cluster.address).ok("namespace", "list")


def test_discovery_and_members_need_no_leader(cluster: Cluster) -> None:
    for words in (("naming", "services"), ("cluster", "list")):
        assert WARNING not in Commands(cluster.addresses[0]).run(*words).err


@pytest.mark.parametrize("kind", ["naming.register", "naming.deregister"])
def test_change_of_an_instance_whose_answer_is_lost_is_not_repeated(kind: str) -> None:
    with stopped.server() as server, nacos_core.connect(server.url, request_timeout_seconds=PATIENCE_S) as client:
        writes = {
            "naming.register": lambda: client.naming.register("orders", "10.0.0.7", 80, ephemeral=False),
            "naming.deregister": lambda: client.naming.deregister("orders", "10.0.0.7", 80, ephemeral=False),
        }
        with server.faults.cut(kind, times=1), pytest.raises(nacos_core.OutcomeUnknown):
            writes[kind]()

        assert [each.kind for each in server.requests].count(kind) == 1


def test_member_that_does_not_serve_calls_no_password_wrong(monkeypatch: pytest.MonkeyPatch) -> None:
    """A starting member may not have applied a new password yet. Its refusal would end the call."""
    with stopped.server(auth=True) as server:
        monkeypatch.setattr(MemberHealth, "refusal", lambda self, method, path: "Server is starting")
        with (
            nacos_core.connect(server.url, username="nacos", password="a newer one") as client,
            pytest.raises(nacos_core.Unreachable, match="status 503"),
        ):
            list(client.namespaces.list())
