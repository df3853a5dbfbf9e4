"""The Python SDK, `nacos-sdk-python`: the current and the previous major version, each in its own environment."""

import runpy
import sys
import sysconfig
from pathlib import Path
from typing import ClassVar

import pytest

from harness import HERE, Allowance, ClientKind, build_if_changed, run
from mcp_scenarios import McpServers
from scenarios import Scenarios
from support.paths import ROOT
from support.patience import PATIENCE_S

FOLDER = HERE / "python"
SETUPTOOLS = "setuptools==80.9.0"


def build(name: int | str, program: str = "client.py", version: str = sysconfig.get_python_version()) -> list[str]:
    """Create an environment of a version of Python from pinned packages, and return the command line of a program."""
    requirements = FOLDER / f"requirements-{name}.txt"
    environment = FOLDER / f".venv-{name}"
    python = environment / "bin" / "python"

    def install() -> None:
        find_python = runpy.run_path(str(ROOT / "build_backend" / "check_wheel.py"))["find_python"]
        base = find_python(version, FOLDER / f".venv-{name}-base")
        run([base, "-m", "venv", "--clear", "--without-pip", str(environment)], FOLDER)
        pip = [sys.executable, "-m", "pip", "--python", str(python), "install", "--no-deps", "--no-compile"]
        # Some packages have no wheels. With build isolation, pip would install setuptools again for each of them.
        run([*pip, SETUPTOOLS], FOLDER)
        run([*pip, "--no-build-isolation", "-r", str(requirements)], FOLDER)

    build_if_changed(environment, [requirements, Path(sys.executable)], install)
    return [str(python), str(FOLDER / program)]


def kind_of(major: int) -> ClientKind:
    return ClientKind(
        f"python-{major}",
        (),
        lambda: build(major),
        lacks=dict.fromkeys(("select_one", "mcp_deregister"), "the SDK has no such function"),
        recovery_time=Allowance(
            PATIENCE_S + 30, "the SDK registers again every 30 s (_execute_redo_task), but not while disconnected"
        ),
    )


class TestPython3(Scenarios, McpServers):
    kind: ClassVar[ClientKind] = kind_of(3)
    mcp_notify_delay = Allowance(PATIENCE_S + 10, "the SDK polls every 10 s (update_mcp_server)")


@pytest.mark.slow
class TestPython2(Scenarios):
    kind: ClassVar[ClientKind] = kind_of(2)
