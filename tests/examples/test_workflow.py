"""The workflows of the project. They have never run on GitHub, so these checks are all that they get."""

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
CHECKS = WORKFLOW.with_name("checks.yml")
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
def test_workflows_pass_actionlint(tmp_path: Path) -> None:
    need("go")
    command = ["go", "run", ACTIONLINT, str(WORKFLOW), str(CHECKS)]
    run(command, tmp_path, CGO_ENABLED="0", GOWORK="off", GOFLAGS="-mod=mod")


@pytest.mark.parametrize("path", [WORKFLOW, CHECKS], ids=lambda path: path.stem)
def test_workflow_has_no_right_to_publish(path: Path) -> None:
    workflow = yaml.safe_load(path.read_text())
    assert workflow["permissions"] == {"contents": "read"}
    assert {name for name, job in workflow["jobs"].items() if "permissions" in job} <= {"attestation"}
    assert "secrets" not in path.read_text()


def test_attestation_follows_all_jobs_and_runs_no_own_code() -> None:
    jobs = yaml.safe_load(WORKFLOW.read_text())["jobs"]
    attestation = jobs.pop("attestation")
    assert set(attestation["needs"]) == jobs.keys()
    assert attestation["permissions"] == {"contents": "read", "id-token": "write", "attestations": "write"}
    assert [step for step in attestation["steps"] if "run" in step] == []


def test_changes_are_tested_and_audited() -> None:
    workflow = yaml.safe_load(CHECKS.read_text())
    assert workflow[True].keys() >= {"push", "pull_request"}  # YAML reads `on` as a switch
    assert [job["steps"][-1]["run"] for job in workflow["jobs"].values()] == [".ci/run $STAGES", "make audit"]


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
