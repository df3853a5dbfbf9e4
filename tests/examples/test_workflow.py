"""The workflow that builds the packages. It has never run on GitHub, so these checks are all that it gets."""

from __future__ import annotations

import os
import re
import shlex
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest
import yaml

from harness import run
from support.node_process import clean_environment
from support.patience import PATIENCE_S
from support.tools import need

ROOT = Path(__file__).parents[2]
WORKFLOW = ROOT / ".github" / "workflows" / "packages.yml"
ACTIONLINT = "github.com/rhysd/actionlint/cmd/actionlint@v1.7.12"

DOCKER = """#!/bin/bash
case $1 in
run) { cat image.env; grep -oP -- '--env \\K\\S+' <<<"$*"; echo NACOS_CORE_DATA=data; } >node.env
    env $(cat node.env) python3 -m nacos_core.container >node.log 2>&1 & ;;
exec) shift 2; exec env $(cat node.env) "$@" ;;
logs) cat node.log ;;
esac
"""
"""Stands in for Docker: the container is the entry point of this checkout, with the variables of the image."""


@pytest.mark.external
def test_check_of_the_image_passes(tmp_path: Path) -> None:
    """The step runs as written, in namespaces without a network that end with it."""
    need("unshare", "ip")
    steps = yaml.safe_load(WORKFLOW.read_text())["jobs"]["image"]["steps"]
    (script,) = (each["run"] for each in steps if each.get("name") == "Check the image")
    variables = re.findall(r"NACOS_CORE_\w+=\S+", (ROOT / "deploy" / "container" / "Dockerfile").read_text())
    (tmp_path / "image.env").write_text("\n".join([*variables, ""]))
    (tmp_path / "docker").write_text(DOCKER)
    (tmp_path / "docker").chmod(0o700)
    path = os.pathsep.join((str(tmp_path), str(Path(sys.executable).parent), os.environ["PATH"]))
    unshare = shlex.split("unshare --net --pid --fork --kill-child --mount-proc --map-root-user")
    command = [*unshare, "bash", "-eo", "pipefail", "-c", f"ip link set lo up\n{script}"]
    subprocess.run(command, cwd=tmp_path, env=clean_environment() | {"PATH": path}, check=True, timeout=2 * PATIENCE_S)


@pytest.mark.slow
def test_workflow_passes_actionlint(tmp_path: Path) -> None:
    need("go")
    run(["go", "run", ACTIONLINT, str(WORKFLOW)], tmp_path, CGO_ENABLED="0", GOWORK="off", GOFLAGS="-mod=mod")


def test_workflow_has_no_right_to_publish() -> None:
    workflow = yaml.safe_load(WORKFLOW.read_text())
    assert workflow["permissions"] == {"contents": "read"}
    assert [name for name, job in workflow["jobs"].items() if "permissions" in job] == []
    assert "secrets" not in WORKFLOW.read_text()


def test_workflow_uses_the_versions_of_the_project() -> None:
    text = WORKFLOW.read_text()
    classifiers = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["classifiers"]
    oldest, *_, newest = re.findall(r"Python :: (3\.\d+)", " ".join(classifiers))
    assert set(re.findall(r"\b3\.\d+\b", text)) == {oldest, newest}


def test_workflow_builds_with_the_tools_of_the_makefile() -> None:
    """So the versions of maturin and Zig are those of the project, and a maintainer gets the same wheels."""
    steps = yaml.safe_load(WORKFLOW.read_text())["jobs"]["packages"]["steps"]
    assert [step["run"] for step in steps if "run" in step][-1] == "make rust-targets release-all"
    assert "maturin" not in WORKFLOW.read_text()
