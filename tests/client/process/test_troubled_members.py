"""Administration goes on while members restart or freeze."""

import signal
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from threading import Event
from typing import TYPE_CHECKING

import pytest

import nacos_core
from support.accounts import ADMINISTRATOR_PASSWORD, wait_for_administrator
from support.cluster_process import ClusterProcess, wait_ready
from support.commands import Commands
from support.patience import PATIENCE_S, wait_until

if TYPE_CHECKING:
    from support.node_process import NodeProcess

pytestmark = pytest.mark.thorough


@pytest.fixture
def cluster(cluster_of: Callable[..., ClusterProcess]) -> ClusterProcess:
    made = cluster_of("--auth", "on")
    for node in made.nodes:
        node.environment["NACOS_CORE_ADMIN_PASSWORD"] = ADMINISTRATOR_PASSWORD
    made.start()
    wait_for_administrator(made.nodes)
    with connect(made.members) as client:
        client.config.set("app.yaml", "pool: 0\n")
    return made


def connect(servers: str, timeout_seconds: float = PATIENCE_S) -> nacos_core.BlockingClient:
    login = {"username": "nacos", "password": ADMINISTRATOR_PASSWORD}
    return nacos_core.connect(servers, **login, request_timeout_seconds=timeout_seconds)


@contextmanager
def frozen(node: NodeProcess) -> Iterator[None]:
    node.process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        node.process.send_signal(signal.SIGCONT)


def test_administration_goes_on_through_rolling_restarts(cluster: ClusterProcess, tmp_path: Path) -> None:
    (configs := tmp_path / "git/configs").mkdir(parents=True)
    is_over, rounds = Event(), [0]

    def administer(client: nacos_core.BlockingClient, number: int) -> None:
        assert client.keys.set("app.yaml", "pool", number).state == "done"
        assert client.keys.get("app.yaml", "pool").value == str(number)
        (configs / "git.yaml").write_text(f"level: {number}\n")
        assert client.config.apply(configs.parent).state == "done"
        assert not client.config.plan(configs.parent).has_changes
        assert client.config.set("other.yaml", f"a: {number}\n").state == "done"
        assert client.config.unset("other.yaml").state == "done"
        assert len(client.cluster.status().members) == 3

    def work() -> None:
        with connect(cluster.members) as lasting:
            while not is_over.is_set():
                administer(lasting, 2 * rounds[0] + 1)
                with connect(cluster.members) as new:  # as a command, it knows nothing of earlier failures
                    administer(new, 2 * rounds[0] + 2)
                rounds[0] += 1

    with ThreadPoolExecutor(1) as pool:
        working = pool.submit(work)
        try:
            for node in cluster.nodes * 3:
                before = rounds[0]
                node.stop()
                node.launch()
                wait_ready(node)
                wait_until(lambda before=before: working.done() or rounds[0] > before)
        finally:
            is_over.set()
        working.result()

    with connect(cluster.members) as client:
        assert len(list(client.config.history("app.yaml"))) == 2 * rounds[0] + 1, "each write was made once"


def test_starting_member_is_passed_over(cluster_of: Callable[..., ClusterProcess]) -> None:
    starting = cluster_of("--auth", "off").nodes[0]  # its peers never come
    starting.launch()
    wait_until(lambda: "starting" in Commands(starting.address).run("namespace", "list").err)
    other = cluster_of(count=1)
    other.start()

    Commands(f"{starting.address},{other.members}").ok("namespace", "create", "staging")

    assert "staging" in Commands(f"{starting.address},{other.members}").ok("namespace", "list")


@pytest.mark.parametrize("role", ["leader", "follower"])
def test_frozen_member_gets_no_write(cluster_of: Callable[..., ClusterProcess], role: str) -> None:
    """There is no login here, because its timeout would find the frozen member too."""
    cluster = cluster_of()
    cluster.start()
    Commands(cluster.members).ok("config", "set", "app.yaml", "pool: 0")
    node = cluster.leader() if role == "leader" else cluster.followers()[0]
    servers = ",".join(each.address for each in sorted(cluster.nodes, key=lambda each: each is not node))
    with frozen(node), nacos_core.connect(servers, request_timeout_seconds=PATIENCE_S) as client:
        assert client.keys.set("app.yaml", "pool", 1).state == "done"
        assert client.keys.get("app.yaml", "pool").value == "1"


def test_write_at_the_only_listed_member_ends_when_it_freezes(cluster: ClusterProcess) -> None:
    node = cluster.followers()[0]
    with connect(node.address, timeout_seconds=5) as client:
        client.keys.get("app.yaml", "pool")  # it logs in
        with frozen(node), pytest.raises(nacos_core.OutcomeUnknown, match="stopped answering"):
            client.keys.set("app.yaml", "pool", 1)
