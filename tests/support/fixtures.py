"""A pytest plugin with the fixtures of all folders: nodes, clusters and connections, which end after the test."""

import signal
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from support.cluster_process import ClusterProcess, is_running
from support.network_namespaces import NamespaceCluster, require_namespaces
from support.node_process import NodeProcess, StartNode
from support.node_thread import NodeThread
from support.peers import MemoryNetwork
from support.wire.client import GrpcConnection


@pytest.fixture(scope="session", autouse=True)
def _enable_signals() -> None:
    """Enable signals that shells disable for background jobs, and nohup: nodes would inherit that."""
    if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
        signal.signal(signal.SIGINT, signal.default_int_handler)
    if hasattr(signal, "SIGHUP") and signal.getsignal(signal.SIGHUP) is signal.SIG_IGN:
        signal.signal(signal.SIGHUP, signal.SIG_DFL)


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeThread]:
    """Start one node for the tests of a file. Each test uses its own names."""
    with NodeThread(tmp_path_factory.mktemp("wire")) as running:
        yield running
    assert "Traceback" not in running.errors


@pytest.fixture
def new_node(tmp_path: Path) -> Iterator[NodeThread]:
    """Start a node for a test of totals, or one that lets time pass."""
    with NodeThread(tmp_path) as running:
        yield running
    assert "Traceback" not in running.errors


@pytest.fixture
def connection(node: NodeThread) -> Iterator[GrpcConnection]:
    with GrpcConnection(node.grpc_port) as opened:
        opened.set_up()
        yield opened


@pytest.fixture
def new_connection(new_node: NodeThread) -> Iterator[GrpcConnection]:
    with GrpcConnection(new_node.grpc_port) as opened:
        opened.set_up()
        yield opened


@pytest.fixture
def start_node(tmp_path: Path) -> Iterator[StartNode]:
    """Return a function that starts a node with the given arguments in the folder `name`."""
    started: list[NodeProcess] = []

    def start(*arguments: str, name: str = "node", **options: object) -> NodeProcess:
        node = NodeProcess(tmp_path / name, *arguments, **options)  # type: ignore[arg-type]
        started.append(node)
        node.start()
        return node

    yield start
    for node in started:
        node.stop()
    for node in started:
        assert "Traceback" not in node.errors


@pytest.fixture
def start_thread(tmp_path: Path) -> Iterator[Callable[..., NodeThread]]:
    """Return a function like that of `start_node`, for tests in which the process of the node does not matter."""
    with ExitStack() as stack:
        yield lambda *arguments, name="node", **options: stack.enter_context(
            NodeThread(tmp_path / name, *arguments, **options)
        )


@pytest.fixture
def cluster_of(tmp_path: Path) -> Iterator[Callable[..., ClusterProcess]]:
    """Return a function that creates a cluster without starting it. Its nodes stop after the test."""
    made: list[ClusterProcess] = []

    def make(*arguments: str, **options: object) -> ClusterProcess:
        cluster = ClusterProcess(tmp_path / f"cluster-{len(made)}", *arguments, **options)  # type: ignore[arg-type]
        made.append(cluster)
        return cluster

    yield make
    nodes = [node for cluster in made for node in cluster.nodes]
    for node in nodes:
        if is_running(node):
            node.process.send_signal(signal.SIGTERM)
    for node in nodes:
        node.stop()
    for node in nodes:
        assert "Traceback" not in node.errors


@pytest.fixture
def separate(tmp_path: Path) -> Iterator[Callable[..., NamespaceCluster]]:
    """Return a function that starts a cluster with one network namespace per node, to simulate partitions."""
    require_namespaces()
    made: list[NamespaceCluster] = []

    def start(*arguments: str, **options: int) -> NamespaceCluster:
        cluster = NamespaceCluster(tmp_path / "cluster", *arguments, **options)
        made.append(cluster.__enter__())
        cluster.start()
        return cluster

    yield start
    for cluster in made:
        cluster.__exit__(None, None, None)
        for node in cluster.nodes:
            assert "Traceback" not in node.errors


@pytest.fixture
def network() -> MemoryNetwork:
    return MemoryNetwork()


@pytest.fixture(params=["trio", "asyncio"])
def backend(request: pytest.FixtureRequest) -> str:
    return str(request.param)
