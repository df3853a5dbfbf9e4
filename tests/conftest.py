"""Settings for all tests: no test connects to another machine or depends on the speed of this one."""

import gc
import logging
import os
from collections.abc import Iterator
from pathlib import Path

import pytest
from hypothesis import HealthCheck, settings
from xdist.remote import Producer

import support.confirmations
import support.costs
import support.fixtures
import support.offline.sitecustomize  # blocks connections of this process to other machines
import support.skips
import support.sweeps
import support.tools
from support.client_clock import ClientClock
from support.early_failures import EarlyFailures
from support.fork_server import use_quick_hashes
from support.scheduling import Scheduling, sort_long_first

_EXTERNAL_FOLDERS = {Path(__file__).parent / name for name in ("sdk", "console")}
_WINDOWS = Path(__file__).parent / "windows"
_INSTALLED = Path(__file__).parent / "installed"
_GUARD = str(Path(__file__).parent / "support" / "offline")
if _GUARD not in os.environ.get("PYTHONPATH", "").split(os.pathsep):
    os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, [_GUARD, os.environ.get("PYTHONPATH")]))

gc.set_threshold(20_000)  # imports, simulations and requests create many objects, but few cycles
use_quick_hashes()
settings.register_profile(
    "project",
    deadline=None,
    max_examples=support.sweeps.extent(12, 60),
    derandomize=support.skips.is_ci(),  # CI uses the same values in each run
    suppress_health_check=[HealthCheck.too_slow],
)
settings.load_profile("project")


def pytest_addoption(pluginmanager: pytest.PytestPluginManager) -> None:
    """Register the plugins so early that they can add options."""
    for plugin in (support.confirmations, support.costs, support.fixtures, support.skips, support.sweeps):
        pluginmanager.register(plugin, plugin.__name__)


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_setupnodes(config: pytest.Config) -> None:
    config.pluginmanager.register(EarlyFailures(config))


@pytest.fixture(scope="session", autouse=True)
def _nested_temporary_root(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """A pytest that a test starts would otherwise delete the folders of earlier runs, which can take minutes."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PYTEST_DEBUG_TEMPROOT", str(tmp_path_factory.getbasetemp()))
        patch.setenv("XDG_CONFIG_HOME", str(tmp_path_factory.mktemp("settings")))  # without the developer's contexts
        yield


@pytest.fixture(scope="module", autouse=True)
def _own_log_levels() -> Iterator[None]:
    """A request can set the levels of a node in this process. The next file of the worker would inherit them."""
    before = {logger: logger.level for logger in _list_loggers()}
    yield
    for logger in _list_loggers():
        if logger.level != (level := before.get(logger, logging.NOTSET)):
            logger.setLevel(level)


def _list_loggers() -> list[logging.Logger]:
    known = list(logging.root.manager.loggerDict.values())
    return [each for each in known if isinstance(each, logging.Logger) and each.name.startswith("nacos_core")]


@pytest.fixture
def client_clock(monkeypatch: pytest.MonkeyPatch) -> ClientClock:
    return ClientClock(monkeypatch)


@pytest.fixture
def skipped_waits(monkeypatch: pytest.MonkeyPatch) -> None:
    """A call that has found no server skips the rest of its timeout. test_client_start.py tests that wait."""

    async def give_up(*_: object) -> bool:
        return False

    monkeypatch.setattr("nacos_core.client.waiting.Waiting._connects_before", give_up)


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: Producer) -> Scheduling | None:
    return Scheduling(config, log) if config.getoption("dist") == "loadfile" else None


@pytest.hookimpl(tryfirst=True)  # before `-m` selects tests
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    sort_long_first(items)
    for item in items:
        if item.path.parent in _EXTERNAL_FOLDERS:
            item.add_marker(pytest.mark.external)
        elif item.path.parent == _INSTALLED:
            item.add_marker(pytest.mark.thorough)  # they repeat other tests with new interpreters, for wheels
        elif item.path.parent == _WINDOWS and item.path.name != "test_client.py":
            item.add_marker(pytest.mark.thorough)  # they repeat the tests of the commands with the habits of Windows


@pytest.hookimpl(tryfirst=True)  # before fixtures
def pytest_runtest_setup(item: pytest.Item) -> None:
    support.tools.is_plain_test = not any(map(item.get_closest_marker, ("external", "slow", "upgrade")))


def pytest_collection_finish() -> None:
    """Exclude the thousands of collected tests from garbage collections, which would scan them again and again."""
    gc.freeze()
