"""The client and the commands as users of Windows run them. `make test` runs these tests on Linux, too.

Windows has no node. There, ``NACOS_TEST_WINDOWS_NODE`` names one with authentication and the password below.
"""

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from uuid import uuid4

import pytest

import nacos_core
from support.patience import PATIENCE_S
from windows.programs import NODE_VARIABLE, PASSWORD, Program

if sys.platform == "win32":
    import ctypes

    # Wine starts its desktop on demand. Started by a program of a test, it would keep that program's pipes open.
    ctypes.windll.user32.GetDesktopWindow()


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """The address of a node."""
    if sys.platform == "win32":
        assert NODE_VARIABLE in os.environ, (
            f"set {NODE_VARIABLE} to the address of a node (docs/development/systems.md)"
        )
        yield os.environ[NODE_VARIABLE]
        return
    from windows.wine import create_node

    with create_node(tmp_path_factory.mktemp("node")) as running:
        yield running.address


@pytest.fixture(autouse=True)
def namespace(node: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    """A new namespace, for the clients and commands of the test. They run in a folder with a difficult name."""
    name = f"windows-{uuid4().hex[:8]}"
    for variable, value in {"SERVER": node, "NAMESPACE": name, "PASSWORD": PASSWORD}.items():
        monkeypatch.setenv(f"NACOS_CORE_{variable}", value)
    with nacos_core.connect(request_timeout_seconds=PATIENCE_S) as client:
        client.namespaces.create(name)
    (tmp_path / "配置 é").mkdir()
    monkeypatch.chdir(tmp_path / "配置 é")
    return name


@pytest.fixture
def client(namespace: str) -> Iterator[nacos_core.BlockingClient]:
    with nacos_core.connect(request_timeout_seconds=PATIENCE_S) as opened:
        yield opened


@pytest.fixture
def start(namespace: str) -> Iterator[Callable[..., Program]]:
    """Starts Python with arguments, until the end of the test."""
    with ExitStack() as programs:
        yield lambda *arguments: programs.enter_context(Program(*arguments))
