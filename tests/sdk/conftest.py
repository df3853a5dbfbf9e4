"""Fixtures for the tests with real SDKs: the server, and client programs that stop after their test class."""

import os
from collections.abc import Callable, Iterator

import pytest

pytest.register_assert_rewrite("harness", "scenarios", "mcp_scenarios")  # before they are imported

from harness import Client, ClientKind  # noqa: E402
from support.node_process import NodeProcess  # noqa: E402
from support.tools import need  # noqa: E402
from support.wire.client import call_http  # noqa: E402

Start = Callable[..., Client]
"""Starts a client; keyword arguments are added to its environment."""


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Leave out the scenarios that an SDK cannot run, so that a skipped test always points to a missing tool."""
    impossible = {item for item in items if _is_unsupported(item)}
    config.hook.pytest_deselected(items=list(impossible))
    items[:] = [item for item in items if item not in impossible]


def _is_unsupported(item: pytest.Item) -> bool:
    return any(operation in item.cls.kind.lacks for mark in item.iter_markers("needs") for operation in mark.args)


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Return the address of the server that the tests of a file share."""
    external = os.environ.get("NACOS_TEST_SERVER")
    if external:
        yield external
        return
    node = NodeProcess(tmp_path_factory.mktemp("node"), "--threads", "4")
    try:
        node.start()
        # SDKs without gRPC poll at this interval, which would hide a missing push.
        rarely = {"entry": "pushCacheMillis", "value": "3600000"}
        assert call_http(node.port, "PUT", "/nacos/v3/admin/ns/ops/switches", form=rarely).status == 200
        yield node.address
    finally:
        node.stop()


@pytest.fixture(scope="module")
def own_node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    """Start a node for one module, which may kill and restart it."""
    if os.environ.get("NACOS_TEST_SERVER"):
        pytest.skip("needs a node that it may kill, but NACOS_TEST_SERVER names an external server")
    node = NodeProcess(tmp_path_factory.mktemp("own-node"), "--threads", "4")
    try:
        node.start()
        yield node
    finally:
        node.stop()


@pytest.fixture(scope="session")
def command_of() -> Callable[[ClientKind], list[str]]:
    """Return a function that finds or builds the client program of a kind. It skips the test if a tool is missing."""

    def find(kind: ClientKind) -> list[str]:
        need(*kind.toolchain)
        return kind.build()

    return find


@pytest.fixture(scope="class")
def command(request: pytest.FixtureRequest, command_of: Callable[[ClientKind], list[str]]) -> list[str]:
    return command_of(request.cls.kind)


@pytest.fixture(scope="class")
def start(
    request: pytest.FixtureRequest, command: list[str], server: str, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Start]:
    """Return a function that starts a client of the kind of the class. Call `wait_ready` before using the client."""
    clients: list[Client] = []

    def start_one(**environment: str) -> Client:
        folder = tmp_path_factory.mktemp(request.cls.kind.name)
        clients.append(Client(request.cls.kind, command, server, folder, environment))
        return clients[-1]

    yield start_one
    for client in clients:
        client.close()


@pytest.fixture(scope="class")
def pair(start: Start) -> tuple[Client, Client]:
    """Start two clients at the same time."""
    clients = start(), start()
    for client in clients:
        client.wait_ready()
    return clients


@pytest.fixture(scope="class")
def alice(pair: tuple[Client, Client]) -> Client:
    """Return the client that registers and publishes."""
    return pair[0]


@pytest.fixture(scope="class")
def bob(pair: tuple[Client, Client]) -> Client:
    """Return the client that subscribes and listens."""
    return pair[1]
