"""The pytest fixtures, in projects without any configuration."""

import inspect
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from nacos_core import pytest_plugin
from support.paths import ROOT
from support.patience import PATIENCE_S
from support.ports import closed_address

_UNUSED = ("cacheprovider", "schemathesis", "benchmark", "hypothesispytest")


def run_pytest(folder: Path, *options: str, code: int = 0, **files: str) -> str:
    """Run pytest in a new project that consists of these test files, and return its output."""
    for name, text in files.items():
        (folder / f"{name}.py").write_text(text)
    # Without a temporary folder of its own, pytest cleans up after other runs, and their files can cause warnings.
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-W", "error", f"--basetemp={folder / '.temporary'}", *options],
        cwd=folder,
        env=os.environ | {"PYTEST_ADDOPTS": " ".join(f"-pno:{name}" for name in _UNUSED)},  # also for the workers
        capture_output=True,
        text=True,
        timeout=5 * PATIENCE_S,
        check=False,
    )
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout + done.stderr


PLAIN = """
import urllib.request, pytest

def test_greeting(nacos_server, nacos_client):
    nacos_client.config.publish("app.yaml", "greeting: hello")
    assert nacos_server.config.get("app.yaml").text == "greeting: hello"
    assert nacos_client.namespace == nacos_server.namespace_id

@pytest.mark.parametrize("number", range(3))
def test_tests_do_not_see_each_other(nacos_server, number):
    assert nacos_server.config.get("a") is None
    assert nacos_server.naming.services().names == []
    assert nacos_server.faults.active == []
    assert nacos_server.locks.acquire("report")
    nacos_server.faults.refuse("config.get")
    nacos_server.naming.register("orders", "10.0.0.1", 80)
    nacos_server.config.publish("a", "1")
    nacos_server.config.publish("a", "1", namespace="public")

def test_cluster(nacos_cluster):
    nacos_cluster.lose_leader()
    assert len(nacos_cluster.running) == 2
"""

UNITTEST = """
import unittest
import nacos_core.testing

class GreetingTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(nacos_core.testing.server(seeds={"configs": {"app.yaml": "a: 1"}}))

    def setUp(self):
        self.server.reset()

    def test_one(self):
        self.assertEqual(self.server.config.get("app.yaml").text, "a: 1")
        self.server.config.publish("app.yaml", "a: 2")

    test_two = test_one

if __name__ == "__main__":
    unittest.main()
"""

ASYNCHRONOUS = """
import pytest
import nacos_core

@pytest.fixture(params=["asyncio", "trio"])
def anyio_backend(request):
    return request.param

@pytest.mark.anyio
async def test_greeting(nacos_server, nacos_client):
    async with nacos_core.open_client(nacos_server.url, namespace=nacos_server.namespace_id) as client:
        await client.config.publish("app.yaml", "greeting: hello")
        assert nacos_server.config.get("app.yaml").text == "greeting: hello"
        assert nacos_client.config.get("app.yaml").text == "greeting: hello"
        await client.naming.register("orders", "10.0.0.1", 80)
        nacos_server.advance(seconds=31)
        assert len(nacos_server.naming.list("orders").hosts) == 1
"""

WITH_TRIO = """
import nacos_core

async def test_greeting(nacos_server):
    async with nacos_core.open_client(nacos_server.url, namespace=nacos_server.namespace_id) as client:
        await client.config.publish("app.yaml", "greeting: hello")
        assert nacos_server.config.get("app.yaml").text == "greeting: hello"
"""

MANY = """
import os, pytest

@pytest.mark.parametrize("number", range(200))
def test_one(nacos_server, number):
    assert nacos_server.config.get("a") is None
    nacos_server.config.publish("a", "1")
    with open("servers", "a") as file:
        file.write(f"{os.getpid()} {nacos_server.address} {nacos_server.namespace_id}\\n")
"""


REPLACED = """
import pytest

@pytest.fixture
def nacos_server():
    return 1

def test_own(nacos_server):
    assert nacos_server == 1
"""


@pytest.mark.thorough
def test_fixtures_work_in_plain_unittest_and_asynchronous_tests(tmp_path: Path) -> None:
    """Run all kinds in one project, because each start of pytest takes long."""
    output = run_pytest(tmp_path, test_plain=PLAIN, test_cases=UNITTEST, test_anyio=ASYNCHRONOUS, test_own=REPLACED)
    assert "10 passed" in output
    assert "1 passed" in run_pytest(tmp_path, "-o", "trio_mode=true", "test_trio.py", test_trio=WITH_TRIO)


def test_unittest_runs_without_pytest(tmp_path: Path) -> None:
    (tmp_path / "cases.py").write_text(UNITTEST)
    command = [sys.executable, "-W", "error", "cases.py"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    assert done.stderr.endswith("OK\n"), done.stderr


@pytest.mark.thorough
def test_each_worker_has_a_server_and_each_test_a_namespace(tmp_path: Path) -> None:
    assert "200 passed" in run_pytest(tmp_path, "-n", "4", test_many=MANY)
    used = [line.split() for line in (tmp_path / "servers").read_text().splitlines()]
    servers = {(process, address) for process, address, _ in used}
    assert len(servers) == len({process for process, _ in servers}) == len({address for _, address in servers}) > 1
    assert len({(address, namespace) for _, address, namespace in used}) == 200


@pytest.mark.thorough
def test_plugin_imports_nothing_until_a_fixture_is_used() -> None:
    program = (
        "import sys, pytest; before = set(sys.modules); import nacos_core.pytest_plugin; "
        "print(*sorted(set(sys.modules) - before))"
    )
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert done.stdout.split() == ["nacos_core", "nacos_core.pytest_plugin"]


@pytest.mark.thorough
def test_documented_examples_pass(tmp_path: Path) -> None:
    text = (ROOT / "docs" / "reference" / "testing.md").read_text()
    examples = re.findall(r"^```python\n(.*?)^```", text, re.MULTILINE | re.DOTALL)
    files = {f"test_{number}": example for number, example in enumerate(examples)}
    assert f"{len(files)} passed" in run_pytest(tmp_path, "-onacos_stopped_clock=true", **files)


SHOP = """
import nacos_core

errors = []
client = nacos_core.connect(cache="cache", request_timeout_seconds=60)
settings = client.config.live(["shop.yaml", "local.yaml"], dict, optional="local.yaml", on_error=errors.append)
client.naming.register("shop", "10.0.0.9", 80)
"""

AT_IMPORT = """
import pytest
from shop import client, errors, settings

@pytest.mark.parametrize("number", range(20))
def test_each_test_begins_with_the_seeds(nacos_server, nacos_client, number):
    assert (settings.value, settings.error, settings.is_stale, errors) == ({"fee": 1}, None, False, [])
    assert nacos_server.requests == [] or {each.kind for each in nacos_server.requests} == {"other"}
    assert client.naming.select_one("db").port == 1
    assert nacos_client.naming.select_one("shop").port == 80
    nacos_server.config.publish("shop.yaml", "fee: 2")
    nacos_client.config.publish("local.yaml", f"number: {number}")
    nacos_server.naming.deregister("db", "10.0.0.1", 1)
    nacos_server.naming.register("db", "10.0.0.1", 2)
    nacos_server.wait_for_clients(timeout_seconds=60)
    assert settings.value == {"fee": 2, "number": number}
    assert client.naming.select_one("db").port == 2
    nacos_server.faults.refuse("config.*")

def test_without_the_fixture():
    assert settings.value == {"fee": 1}
"""


@pytest.mark.thorough
@pytest.mark.parametrize("workers", ["0", "2"])
def test_client_of_an_import_uses_the_server_of_the_fixtures(tmp_path: Path, monkeypatch, workers: str) -> None:
    monkeypatch.setenv("NACOS_CORE_SERVER", closed_address())
    monkeypatch.setenv("NACOS_NAMESPACE", "prod")
    (tmp_path / "pytest.ini").write_text("[pytest]\nnacos_environment = true\nnacos_seeds = seeds\n")
    (tmp_path / "seeds" / "configs").mkdir(parents=True)
    (tmp_path / "seeds" / "configs" / "shop.yaml").write_text("fee: 1")
    (tmp_path / "seeds" / "services.yaml").write_text("db:\n  - 10.0.0.1:1\n")
    output = run_pytest(tmp_path, "-n", workers, shop=SHOP, conftest="import shop", test_shop=AT_IMPORT)
    assert "21 passed" in output
    assert "cannot keep" not in output


@pytest.mark.thorough
def test_import_without_server_or_seeds_names_the_option(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setenv("NACOS_CORE_SERVER", closed_address())
    assert "set nacos_environment = true" in run_pytest(tmp_path, code=2, shop=SHOP, test_shop=AT_IMPORT)
    assert "set nacos_seeds" in run_pytest(tmp_path, "-o", "nacos_environment=true", code=2)
    output = run_pytest(tmp_path, "-o", "nacos_environment=true", "-o", "nacos_seeds=missing", code=4)
    assert "missing" in output
    assert "Traceback" not in output


OPTIONS = """
import os, sys, nacos_core

def test_no_server():
    assert "nacos_core.testing" not in sys.modules

def test_namespace(nacos_server):
    with nacos_core.connect() as client:
        assert client.namespace == nacos_server.namespace_id == os.environ["NACOS_NAMESPACE"] == "dev"
"""


@pytest.mark.thorough
def test_server_starts_early_only_with_the_option(tmp_path: Path) -> None:
    assert "1 passed" in run_pytest(tmp_path, "-k", "no_server", test_options=OPTIONS)
    assert "1 passed" in run_pytest(tmp_path, "-k", "namespace", "-onacos_environment=true", "-onacos_namespace=dev")


CACHING = """
import nacos_core, pytest

def start(server):
    with nacos_core.connect(server.url, namespace=server.namespace_id, cache="nacos-cache") as client:
        return client.config.live("shop.yaml", dict).value

def test_start_from_the_cache(nacos_server):
    nacos_server.config.publish("shop.yaml", "payments: fake")
    assert start(nacos_server) == {"payments": "fake"}
    nacos_server.faults.delay("config.get", 3600)
    with nacos_core.connect(nacos_server.url, namespace=nacos_server.namespace_id, cache="nacos-cache",
                            request_timeout_seconds=0.1) as client:
        assert client.config.get("shop.yaml").is_stale
"""


@pytest.mark.parametrize("option", ["true", pytest.param("false", marks=pytest.mark.thorough)])
def test_tests_leave_the_folders_of_the_application_alone(option: str, tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setenv("NACOS_CORE_OFFLINE_FOLDER", "absent")
    assert "1 passed" in run_pytest(tmp_path, f"-onacos_environment={option}", test_caching=CACHING)
    assert not (tmp_path / "nacos-cache").exists()


REWRITTEN = """
import sys, other.part

def find_hooks():
    return [each for each in sys.meta_path if each.__module__.startswith("nacos_core")]

def test_no_hook_without_a_server():
    assert not find_hooks()

def test_loaders(nacos_client):
    names = [type(module.__loader__).__name__ for module in (other.part, sys.modules["nacos_core.client.blocking"])]
    assert names == ["AssertionRewritingHook", "SourceFileLoader"]
"""


@pytest.mark.thorough
def test_pytest_does_not_compile_the_package_again(tmp_path: Path) -> None:
    """Pytest rewrites the assertions of all packages in a distribution with a plugin, here of `other`."""
    for folder in ("other", "other-1.dist-info"):
        (tmp_path / folder).mkdir()
    for name in ("__init__", "part", "plugin"):
        (tmp_path / "other" / f"{name}.py").touch()
    for name, text in {
        "METADATA": "Metadata-Version: 2.1\nName: other\nVersion: 1\n",
        "RECORD": "other/__init__.py,,\nnacos_core/__init__.py,,\n",
        "entry_points.txt": "[pytest11]\nother = other.plugin\n",
    }.items():
        (tmp_path / "other-1.dist-info" / name).write_text(text)
    assert "2 passed" in run_pytest(tmp_path, test_loaders=REWRITTEN)


def test_fixtures_are_documented() -> None:
    for name in ("nacos_server", "nacos_client", "nacos_cluster"):
        assert (inspect.getdoc(getattr(pytest_plugin, name)) or "").startswith("A "), name
