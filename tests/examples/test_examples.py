"""The projects under examples/ pass their own tests with the installed command, and the manual shows their files."""

import os
import re
import shlex
import signal
import subprocess
import sys
from pathlib import Path

import httpx
import pytest
import yaml

import nacos_core
from harness import run
from nacos_core.integrations.httpx import ServiceTransport
from support.examples import EXAMPLES, copy, path_with_command
from support.node_process import clean_environment
from support.patience import PATIENCE_S
from support.tools import need
from support.web_applications import serve

ROOT = Path(__file__).parents[2]
PAGE = ROOT / "docs" / "reference" / "testing.md"
ACTIONLINT = "github.com/rhysd/actionlint/cmd/actionlint@v1.7.12"


@pytest.fixture
def command_path(tmp_path: Path) -> str:
    """Return a PATH with `nacos-core`, but without the other programs of the virtual environment."""
    return path_with_command(Path(sys.executable).with_name("nacos-core"), tmp_path)


def test_manual_links_the_examples() -> None:
    linked = set(re.findall(r"\.\./examples/([\w-]+)/", PAGE.read_text()))
    assert linked == {"spring-boot", "go", "node", "github-actions"}


@pytest.mark.thorough
@pytest.mark.parametrize("name", ["flask", "fastapi", "django"])
def test_python_example(name: str, tmp_path: Path) -> None:
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider"]
    run(command, copy(name, tmp_path))


@pytest.mark.sweep(1)
@pytest.mark.parametrize(
    ("name", "command"),
    [("flask", "gunicorn --bind 127.0.0.1:0 --no-control-socket"), ("django", "uvicorn --port 0")],
)
def test_python_example_registers_under_its_server(name: str, command: str, nacos_server, tmp_path: Path) -> None:
    """The test clients of the frameworks register nothing. `tests/integrations/process` runs the FastAPI example."""
    with serve(copy(name, tmp_path), nacos_server.url, f"{command} orders:app"):
        nacos_server.wait_for("naming.register", name="orders", timeout_seconds=PATIENCE_S)
        with (
            nacos_core.connect(nacos_server.url, request_timeout_seconds=PATIENCE_S) as client,
            httpx.Client(transport=ServiceTransport(client), timeout=PATIENCE_S) as http,
        ):
            assert http.get("http://orders/order").status_code == 405


@pytest.mark.slow
def test_github_workflow_has_valid_syntax(tmp_path: Path) -> None:
    need("go")
    workflows = [str(EXAMPLES / "github-actions" / name) for name in ("test.yml", "deploy.yml")]
    run(["go", "run", ACTIONLINT, *workflows], tmp_path, CGO_ENABLED="0", GOWORK="off", GOFLAGS="-mod=mod")


@pytest.mark.external
def test_commands_of_the_github_workflow_work(tmp_path: Path, command_path: str) -> None:
    folder = copy("github-actions", tmp_path)
    steps = yaml.safe_load((folder / "test.yml").read_text())["jobs"]["test"]["steps"]
    commands = [step["run"] for step in steps if "run" in step and "pip install" not in step["run"]]
    assert len(commands) == 3
    variables = folder / "variables"
    # The runner starts a shell for each step, and passes on what earlier steps wrote to GITHUB_ENV.
    script = "\n".join(f"set -a; . ./variables; set +a\nbash -e <<'STEP'\n{command}\nSTEP" for command in commands)
    variables.touch()
    with (folder / "output").open("wb") as output:
        process = subprocess.Popen(
            ["bash", "-e", "-c", script],
            cwd=folder,
            env=clean_environment() | {"PATH": command_path, "NO_PROXY": "*", "GITHUB_ENV": str(variables)},
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
            start_new_session=True,
        )
    try:
        code = process.wait(PATIENCE_S)
    finally:
        os.killpg(process.pid, signal.SIGTERM)  # at the end of a job, the runner stops what its steps have started
    printed = (folder / "output").read_text()
    assert code == 0, printed
    assert '{ "currency": "EUR" }' in printed
    assert '"kind":"config.get"' in printed, "the last step shows the requests"


@pytest.mark.external
def test_documented_control_requests_work(tmp_path: Path, command_path: str) -> None:
    lines = re.findall(r"^curl .*", PAGE.read_text(), re.MULTILINE)
    assert len(lines) == 8
    file = tmp_path / "address"
    command = ["nacos-core", "dev", "--port", "0", "--address-file", str(file), "--exit-with-parent"]
    environment = clean_environment() | {"PATH": command_path, "NO_PROXY": "*"}
    with subprocess.Popen(command, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as server:
        assert server.stdout is not None
        server.stdout.readline()
        address = file.read_text().strip()
        read_config = f"curl 'http://{address}/nacos/v1/cs/configs?dataId=app.yaml&group=DEFAULT_GROUP'"
        for line in (read_config, *lines):
            arguments = shlex.split(line.replace("127.0.0.1:8848", address))[1:]
            done = subprocess.run(["curl", "-sS", *arguments], env=environment, capture_output=True, check=True)
            assert b'{"error"' not in done.stdout, line
        server.terminate()
