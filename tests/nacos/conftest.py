"""Tests against Nacos: `make test-nacos` uses a running one, and `make test` replays the responses that it recorded.

| Variable | |
|---|---|
| `NACOS_TEST_SERVER` | `host:port` of a throw-away Nacos |
| `NACOS_TEST_PASSWORD` | the password of the user `nacos`, if authentication is on |
| `NACOS_TEST_RESTART` | a command that restarts it with the same data, and ends when it is ready |
| `NACOS_TEST_SQL` | a command that runs its standard input in the MySQL database of that Nacos |
| `NACOS_TEST_RECORD=1` | each test that passes replaces its recording |

A test with the fixture `nacos` is replayed once for each folder of `recordings` that has its recording.
"""

import os
import re
import secrets
import socket
import subprocess
from collections.abc import Generator, Iterator
from contextlib import ExitStack, closing, contextmanager
from functools import cache, partial
from pathlib import Path

import anyio
import httpx
import pytest

from nacos_core.client.http.connections import HttpClient
from nacos_core.client.http.location import parse_state, request_state
from nacos_core.client.http.requests import HttpFailure
from nacos_core.client.servers import parse_servers
from support.nacos_target import Nacos
from support.node_thread import NodeThread
from support.offline import sitecustomize as guard
from support.patience import PATIENCE_S
from support.recorded_grpc import add_grpc
from support.recorded_nacos import PASSWORD, RecordedNacos

RECORDINGS = Path(__file__).with_name("recordings")
SERVER = os.environ.get("NACOS_TEST_SERVER", "")
REAL_PASSWORD = os.environ.get("NACOS_TEST_PASSWORD") or None
RESTART = os.environ.get("NACOS_TEST_RESTART", "")
IS_RECORDING = os.environ.get("NACOS_TEST_RECORD") == "1"
_MARKERS = (
    "with_login: needs a Nacos with authentication",
    "with_restart: needs a command that restarts Nacos",
    "without_grpc: the gRPC port of Nacos is closed, as behind an HTTP proxy",
    "live: cannot be replayed, so a node takes the place of Nacos in `make test`",
    "releases: the releases of Nacos that a test is for, such as 2 or 2.0; without it, Nacos 3",
    "real_only: runs only against a running Nacos, and is not recorded",
)
_HAS_PASSED = pytest.StashKey[bool]()


def pytest_configure(config: pytest.Config) -> None:
    for marker in _MARKERS:
        config.addinivalue_line("markers", marker)


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    if "nacos" not in metafunc.fixturenames or SERVER or _is_direct(metafunc.definition):
        return
    test = metafunc.definition
    name = f"{test.path.stem.removeprefix('test_')}/{test.name.removeprefix('test_')}"
    folders = {each.parts[-3] for each in RECORDINGS.glob(f"*/{name}[-.]*")}
    assert folders, f"{test.name} has no recording"
    metafunc.parametrize("nacos", sorted(folders), indirect=True)


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    config.hook.pytest_deselected(items=[each for each in items if not _can_run(each)])
    items[:] = filter(_can_run, items)


def _can_run(test: pytest.Item) -> bool:
    if not SERVER:
        folder = test.callspec.params.get("nacos") if hasattr(test, "callspec") else None
        return _locate_recording(test, folder).exists() if folder else not test.get_closest_marker("real_only")
    if test.get_closest_marker("with_restart") and not RESTART:
        return False
    releases = marker.args if (marker := test.get_closest_marker("releases")) else ("3",)
    is_for_release = any(re.match(rf"{re.escape(each)}\b", _find_server()[1]) for each in releases)
    return is_for_release and bool(REAL_PASSWORD or not test.get_closest_marker("with_login"))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None]:
    yield
    item.stash[_HAS_PASSED] = True


@pytest.fixture
def nacos(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[Nacos]:
    for name in [name for name in os.environ if name.startswith("NACOS_") and not name.startswith("NACOS_TEST_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    real, folder = _find_server() if SERVER else ("", getattr(request, "param", "3-auth-on"))
    password = REAL_PASSWORD if real else PASSWORD if folder.endswith("-on") else None
    with ExitStack() as stack:
        recording = node = None
        if _is_direct(request.node):
            node = None if real else stack.enter_context(NodeThread(tmp_path / "nacos", admin_password=password))
            url, run_id = real or node.url, secrets.token_hex(4)
        else:
            recording = stack.enter_context(RecordedNacos(_locate_recording(request.node, folder), real))
            url, run_id = recording.url, recording.run_id
            if not real:
                recording.skip_sockets(monkeypatch)
            # After a denial the client logs in again if its token is old, which would depend on the machine's speed.
            monkeypatch.setattr("nacos_core.client.login.CLIENT_TOKEN_FRESH_SECONDS", float("inf"))
            if not (request.node.get_closest_marker("without_grpc") or folder.startswith("1.")):
                add_grpc(recording, monkeypatch)
        reach = partial(Nacos, password=password, run_id=run_id, release=folder.partition("-")[0], is_real=bool(real))
        if real:
            stack.callback(stack.enter_context(closing(reach(real))).clean_up)
        target = reach(url, recording=recording, restart=partial(_restart, node))
        yield stack.enter_context(closing(target))
        if real and recording is not None and IS_RECORDING and request.node.stash.get(_HAS_PASSED, False):
            recording.save()


@contextmanager
def _restart(node: NodeThread | None) -> Iterator[None]:
    if node is None:
        with subprocess.Popen(RESTART, shell=True) as process:
            yield
        assert process.returncode == 0, "NACOS_TEST_RESTART has failed"
    else:
        node.stop()
        yield
        node.start()


def _is_direct(test: pytest.Item) -> bool:
    return any(test.get_closest_marker(name) for name in ("live", "real_only"))


def _locate_recording(test: pytest.Function, folder: str) -> Path:
    case = test.callspec.id.replace(folder, "") if hasattr(test, "callspec") else ""
    name = re.sub(r"\W+", "-", f"{test.originalname.removeprefix('test_')} {case}").strip("-")
    return RECORDINGS / folder / test.path.stem.removeprefix("test_") / f"{name}.jsonl"


async def _read_state(url: str) -> dict[str, object] | None:
    async with HttpClient(None, PATIENCE_S) as http:
        return parse_state(await request_state(http, parse_servers(url)[0]))


@cache
def _find_server() -> tuple[str, str]:
    """Admit the named server through the guard of `support.offline`. Return its URL and its folder of recordings."""
    named = httpx.URL(f"http://{SERVER}")
    os.environ[guard.NAMES] = named.host
    address = socket.getaddrinfo(named.host, None, socket.AF_INET6 if ":" in named.host else socket.AF_INET)[0][4][0]
    os.environ[guard.NETWORKS] = ",".join(filter(None, [os.environ.get(guard.NETWORKS), address]))
    url = str(named.copy_with(host=address, port=named.port or 8848))
    with httpx.Client(base_url=f"{url}/nacos", timeout=PATIENCE_S, trust_env=False, verify=False) as http:
        try:
            state = anyio.run(_read_state, url)
            is_denied = http.get("v1/ns/service/list", params={"pageNo": 1, "pageSize": 1}).status_code == 403
        except httpx.HTTPError, HttpFailure:
            state = None
    if state is None:
        raise pytest.UsageError(f"no Nacos answers at {SERVER}")
    has_login = str(state.get("auth_enabled", is_denied)).lower() == "true"  # older states lack it
    if has_login != bool(REAL_PASSWORD):
        raise pytest.UsageError("set NACOS_TEST_PASSWORD if authentication is on, and only then")
    release = ".".join(str(state["version"]).split(".")[:2])
    return url, f"{release}-auth-{'on' if has_login else 'off'}"
