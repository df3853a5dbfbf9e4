"""Fixtures for the tests with real SDKs: the server, and client programs that stop after their test class."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator

import pytest

pytest.register_assert_rewrite("harness", "scenarios", "mcp_scenarios")  # before they are imported

from harness import Client, ClientKind  # noqa: E402
from support.node_process import NodeProcess  # noqa: E402

MISSING = pytest.StashKey[dict[str, str]]()
Start = Callable[..., Client]
"""Starts a client; keyword arguments are added to its environment."""


def pytest_configure(config: pytest.Config) -> None:
    config.stash[MISSING] = {}


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Leave out the scenarios that an SDK cannot run, so that a skipped test always points to a missing tool."""
    impossible = {item for item in items if _is_unsupported(item)}
    config.hook.pytest_deselected(items=list(impossible))
    items[:] = [item for item in items if item not in impossible]


def _is_unsupported(item: pytest.Item) -> bool:
    return any(operation in item.cls.kind.lacks for mark in item.iter_markers("needs") for operation in mark.args)


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    for what, why in config.stash[MISSING].items():
        terminalreporter.section(f"NOT TESTED: {what}", sep="!", red=True, bold=True)
        terminalreporter.line(why)


def report_missing(config: pytest.Config, what: str, why: str) -> None:
    """Skip a test and list it in the summary of the run. In continuous integration, fail instead."""
    if os.environ.get("CI", "").lower() == "true":
        pytest.fail(f"{what}: {why}")
    config.stash[MISSING][what] = why
    pytest.skip(why)


@pytest.fixture(scope="session")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Return the address of the server that all tests share."""
    external = os.environ.get("NACOS_TEST_SERVER")
    if external:
        yield external
        return
    node = NodeProcess(tmp_path_factory.mktemp("node"), "--threads", "4")
    try:
        node.start()
        yield node.address
    finally:
        node.stop()


@pytest.fixture(scope="module")
def own_node(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    """Start a node for one module, which may kill and restart it."""
    if os.environ.get("NACOS_TEST_SERVER"):
        report_missing(
            request.config, "kill and restart", "NACOS_TEST_SERVER is an external server, which the tests must not kill"
        )
    node = NodeProcess(tmp_path_factory.mktemp("own-node"), "--threads", "4")
    try:
        node.start()
        yield node
    finally:
        node.stop()


@pytest.fixture(scope="session")
def command_of(request: pytest.FixtureRequest) -> Callable[[ClientKind], list[str]]:
    """Return a function that finds or builds the client program of a kind. It skips the test if a tool is missing."""

    def find(kind: ClientKind) -> list[str]:
        missing = kind.missing_tools()
        if missing:
            report_missing(request.config, f"client {kind.name}", f"not on PATH: {', '.join(missing)}")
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
