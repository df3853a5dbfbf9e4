"""Fixtures for pytest. They are available wherever this package and pytest are installed (docs/reference/testing.md).

Pytest loads this module in each run, so it imports the server only when a test or the configuration asks for one. It
is not in the package ``testing``, because that package loads the server.
"""

import sys
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from importlib.machinery import ModuleSpec, PathFinder
from tempfile import TemporaryDirectory
from types import ModuleType
from typing import TYPE_CHECKING, Final

import pytest

if TYPE_CHECKING:
    import nacos_core.testing

# Pytest 8 evaluates the annotations of fixtures, but it does not look into an alias.
type BlockingClient = nacos_core.BlockingClient
type Cluster = nacos_core.testing.Cluster
type Server = nacos_core.testing.Server

_RESET_SECONDS: Final = 60.0
"""Maximum time for clients to return to the start data."""


class _OwnModules:
    """Finds the modules of this package before pytest does.

    Pytest rewrites the assertions of every package that contains a plugin. That would compile this package again, and
    in each run if Python may not write bytecode.
    """

    @staticmethod
    def find_spec(name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        return PathFinder.find_spec(name, path, target) if name.startswith("nacos_core.") else None


@contextmanager
def _importing_unchanged() -> Iterator[None]:
    """Use that finder while a server of a fixture runs. It and its clients import most of the package."""
    sys.meta_path.insert(0, _OwnModules)
    try:
        yield
    finally:
        sys.meta_path.remove(_OwnModules)


_application_servers: Final[dict[pytest.Config, Server]] = {}
"""For each test run, the server that the environment names, with the namespace of the application."""


def pytest_addoption(parser: pytest.Parser) -> None:
    """Declare the options of the configuration file."""
    parser.addini(
        "nacos_environment",
        "start the server of nacos_server before any import, and name it in the environment",
        type="bool",
        default=False,
    )
    parser.addini("nacos_namespace", "with nacos_environment: the namespace of the application", default="public")
    parser.addini("nacos_seeds", "folder with the start data of nacos_server, relative to this file", default="")
    parser.addini(
        "nacos_stopped_clock", "let only the test move the time of servers and clusters", type="bool", default=False
    )


@pytest.hookimpl(hookwrapper=True)  # before all others, because pytest-django imports the settings in this hook
def pytest_load_initial_conftests(early_config: pytest.Config) -> Iterator[None]:
    """Start the server for clients that are created at import, if the configuration asks for it."""
    if early_config.getini("nacos_environment"):
        from nacos_core.common.names import namespace_of
        from nacos_core.errors import NacosCoreError

        resources = ExitStack()
        early_config.add_cleanup(resources.close)
        try:
            server = resources.enter_context(_run_server(early_config))
        except (NacosCoreError, ImportError) as error:
            raise pytest.UsageError(f"nacos_environment: {error}") from None
        server = type(server)(server._background, namespace_of(early_config.getini("nacos_namespace")))
        _application_servers[early_config] = server
        resources.callback(_application_servers.pop, early_config)
        environment = resources.enter_context(pytest.MonkeyPatch.context())
        environment.setenv("NACOS_CORE_SERVER", server.url)
        environment.setenv("NACOS_SERVER_ADDR", server.address)
        environment.setenv("NACOS_CORE_NAMESPACE", server.namespace_id)
        environment.setenv("NACOS_NAMESPACE", server.namespace_id)
        resources.enter_context(_keep_clients_apart())
    yield


def pytest_exception_interact(call: pytest.CallInfo[object], report: pytest.CollectReport) -> None:
    """Name the remedy if an application finds no server or no configuration while a test file imports it."""
    errors = sys.modules.get("nacos_core.client.errors")
    if call.when == "collect" and call.excinfo is not None and errors is not None:
        if call.excinfo.errisinstance(errors.Unreachable):
            report.sections.append(("nacos-core", "For a server at import, set nacos_environment = true for pytest."))
        elif call.excinfo.errisinstance(errors.NotFound):
            report.sections.append(("nacos-core", "For configurations at import, set nacos_seeds = FOLDER for pytest."))


@contextmanager
def _keep_clients_apart() -> Iterator[None]:
    """Keep new clients, also those of child processes, from the application's cache and from its offline folder."""
    with TemporaryDirectory(ignore_cleanup_errors=True) as folder, pytest.MonkeyPatch.context() as environment:
        environment.setenv("NACOS_CORE_TEST_CACHE", folder)
        environment.delenv("NACOS_CORE_OFFLINE_FOLDER", raising=False)
        yield


@contextmanager
def _run_server(config: pytest.Config) -> Iterator[Server]:
    folder = config.getini("nacos_seeds")
    base = config.rootpath if config.inipath is None else config.inipath.parent
    seeds = base / folder if folder else None
    with _importing_unchanged(), ExitStack() as resources:
        from nacos_core import testing

        server = resources.enter_context(
            testing.server(seeds=seeds, stopped_clock=config.getini("nacos_stopped_clock"))
        )
        try:
            yield server
        finally:
            from nacos_core.client import catching_up

            for client in catching_up.find_clients(server.address):
                client.session.outages.close()  # the end of this server is worth no warning


def _reset_with_clients(server: Server) -> None:
    """Restore the start data, also in the clients that live longer than a test."""
    from nacos_core.client import catching_up

    server.reset()
    clients = [each for each in catching_up.find_clients(server.address) if not each.needs_this_thread]
    catching_up.wait_for(clients, _RESET_SECONDS)
    server._traffic.clear()


def _fail_without_core() -> None:
    """Report the wheel for any platform in one sentence, without a traceback."""
    from nacos_core.common.optional_core import HAS_CORE
    from nacos_core.errors import CoreMissing

    if not HAS_CORE:
        pytest.fail(str(CoreMissing.of("a node")), pytrace=False)


@pytest.fixture(scope="session")
def _nacos_core_server(pytestconfig: pytest.Config) -> Iterator[Server]:
    _fail_without_core()
    if (server := _application_servers.get(pytestconfig)) is not None:
        yield server
    else:
        with _run_server(pytestconfig) as server:
            yield server


@pytest.fixture
def nacos_server(_nacos_core_server: Server, pytestconfig: pytest.Config) -> Iterator[Server]:
    """A Nacos server with an empty namespace for this test: ``nacos_server.namespace_id``.

    All tests of a process share the server. Its data, requests and faults end with the test. With the option
    ``nacos_environment``, the namespace is that of the application, whose clients return to the start data, too.
    """
    if pytestconfig in _application_servers:
        _reset_with_clients(_nacos_core_server)  # tests without this fixture may write through the application
        yield _nacos_core_server
        _reset_with_clients(_nacos_core_server)
    else:
        with _keep_clients_apart():
            yield _nacos_core_server.for_test()
        _nacos_core_server.reset()


@pytest.fixture
def nacos_client(nacos_server: Server) -> Iterator[BlockingClient]:
    """A blocking client for the namespace of ``nacos_server``."""
    import nacos_core

    with nacos_core.connect(nacos_server.url, namespace=nacos_server.namespace_id) as client:
        yield client


@pytest.fixture
def nacos_cluster(pytestconfig: pytest.Config) -> Iterator[Cluster]:
    """A new cluster with three members."""
    _fail_without_core()
    with _importing_unchanged():
        from nacos_core import testing

    with testing.cluster(stopped_clock=pytestconfig.getini("nacos_stopped_clock")) as cluster, _keep_clients_apart():
        yield cluster
