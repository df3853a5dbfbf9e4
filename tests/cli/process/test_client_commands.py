"""The ``config`` and ``naming`` commands as processes: signals, exit codes and streams."""

import fcntl
import json
import os
import pty
import signal
import socket
import subprocess
import sys
import termios
import time
import zipfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from support.commands import run_here
from support.node_process import NodeProcess, StartNode, clean_environment
from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.ports import closed_address

COMMAND = [sys.executable, "-W", "error", "-m", "nacos_core"]


@pytest.fixture
def node(tmp_path: Path) -> Iterator[NodeThread]:
    with NodeThread(tmp_path / "data") as running:
        yield running


@pytest.fixture
def tool(node: NodeProcess, tmp_path: Path) -> Iterator[Tool]:
    used = Tool(node, tmp_path)
    yield used
    for process in used.started:
        if process.poll() is None:
            process.kill()
        process.communicate()


class Tool:
    def __init__(self, node: NodeProcess | NodeThread, folder: Path) -> None:
        self.environment = clean_environment() | {"NACOS_CORE_SERVER": f"http://127.0.0.1:{node.port}"}
        self.folder = folder
        self.started: list[subprocess.Popen[str]] = []

    def run(self, *arguments: str, stdin: str = "", **environment: str) -> subprocess.CompletedProcess[str]:
        given = [*arguments, *patience(arguments)]
        return run_here(given, self.folder, self.environment | environment, stdin)

    def run_ok(self, *arguments: str, stdin: str = "") -> str:
        run_ok = self.run(*arguments, stdin=stdin)
        assert (run_ok.returncode, run_ok.stderr) == (0, "")
        return run_ok.stdout

    def json(self, *arguments: str) -> Any:
        return json.loads(self.run_ok(*arguments, "--json"))

    def start(self, *arguments: str) -> subprocess.Popen[str]:
        process = subprocess.Popen(
            [*COMMAND, *arguments],
            cwd=self.folder,
            env=self.environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )
        self.started.append(process)
        return process


def patience(arguments: tuple[str, ...]) -> tuple[str, ...]:
    """Return the option for a server that is slow beside other tests, if the command has it."""
    has_option = arguments[:1] in (("config",), ("naming",), ("namespace",)) and not {"--timeout", "--"} & {*arguments}
    return ("--timeout", str(PATIENCE_S)) if has_option and len(arguments) > 1 else ()


def line_of(process: subprocess.Popen[str]) -> str:
    assert process.stdout is not None
    return process.stdout.readline()


def interrupt(process: subprocess.Popen[str]) -> tuple[int, str]:
    """Send Ctrl-C and return the exit code and stderr."""
    process.send_signal(signal.SIGINT)
    _, errors = process.communicate(timeout=PATIENCE_S)
    assert "Traceback" not in errors
    return process.returncode, errors


def wait_for(condition: Callable[[], bool]) -> None:
    until = time.monotonic() + PATIENCE_S
    while not condition():
        assert time.monotonic() < until
        time.sleep(0.05)


def test_config_set_reads_arguments_files_and_stdin(tool: Tool) -> None:
    tool.run_ok("config", "set", "a", "grüß dich")
    assert tool.run_ok("config", "get", "a") == "grüß dich"
    (tool.folder / "b.yaml").write_text("a: 1\n")
    tool.run_ok("namespace", "add", "dev")
    tool.run_ok("config", "set", "b", "--file", "b.yaml", "--type", "yaml", "--group", "G", "--namespace", "dev")
    shown = tool.json("config", "get", "b", "--group", "G", "--namespace", "dev")
    assert (shown["content"], shown["type"], shown["isStale"]) == ("a: 1\n", "yaml", False)
    assert tool.run("config", "get", "b", "--group", "G", NACOS_CORE_NAMESPACE="dev").stdout == "a: 1\n"
    tool.run_ok("config", "set", "c", stdin="from\nstdin\n")
    assert tool.run_ok("config", "get", "c") == "from\nstdin\n"
    tool.run_ok("config", "set", "c", "-", "--force", stdin="again")
    assert tool.run_ok("config", "get", "c") == "again"
    assert [tool.run_ok("config", "remove", "c") for _ in range(2)] == ["done\n", "did not exist\n"]
    gone = tool.run("config", "get", "c")
    assert (gone.returncode, gone.stdout) == (1, "")
    assert "c of group DEFAULT_GROUP is not there" in gone.stderr


@pytest.mark.thorough
def test_config_set_stores_and_enforces_a_schema(start_thread, tmp_path: Path) -> None:
    tool = Tool(start_thread("--config-validation", "error"), tmp_path)
    (tmp_path / "schema.json").write_text('{"properties": {"port": {"type": "integer"}}}')
    of_type = ("--type", "yaml", "--schema", "schema.json")
    tool.run_ok("config", "set", "a", "port: 80", *of_type)
    refused = tool.run("config", "set", "a", "port: http", *of_type)
    assert refused.returncode == 1
    assert 'does not conform to its schema: at /port: value is not of type "integer"' in refused.stderr
    assert tool.run_ok("config", "get", "a") == "port: 80"
    assert tool.run("config", "set", "a", "port: http").returncode == 1, "the schema still applies"
    assert tool.run("config", "set", "a", "port: http", "--no-schema", "--schema", "schema.json").returncode == 2
    tool.run_ok("config", "set", "a", "port: http", "--no-schema")
    tool.run_ok("config", "set", "a", "port: ftp", "--type", "yaml")


def test_compare_and_set(tool: Tool) -> None:
    md5 = tool.run_ok("config", "set", "a", "1").strip()
    assert tool.json("config", "set", "a", "2", "--cas", md5)["md5"] != md5
    refused = tool.run("config", "set", "a", "3", "--cas", md5)
    assert refused.returncode == 1
    assert "md5 may have changed" in refused.stderr
    assert tool.run_ok("config", "get", "a") == "2"


def test_create_only_refuses_an_existing_config(tool: Tool) -> None:
    tool.run_ok("config", "set", "a", "1", "--create-only", "--encrypted-data-key", "k")
    shown = tool.json("config", "get", "a")
    assert (shown["content"], shown["encryptedDataKey"]) == ("1", "k")
    refused = tool.run("config", "set", "a", "2", "--create-only")
    assert refused.returncode == 1
    assert "already exist" in refused.stderr
    assert tool.run_ok("config", "get", "a") == "1"


@pytest.mark.thorough
def test_config_list_history_diff_and_rollback(tool: Tool) -> None:
    for name, group in (("app-1", "DEFAULT_GROUP"), ("app-2", "G"), ("other", "G")):
        tool.run_ok("config", "set", name, f"password={name}", "--group", group)
    assert [each["dataId"] for each in tool.json("config", "list")] == ["app-1", "app-2", "other"]
    assert [each["dataId"] for each in tool.json("config", "list", "app*")] == ["app-1", "app-2"]
    assert [each["dataId"] for each in tool.json("config", "list", "--group", "G", "--content", "*app*")] == ["app-2"]
    table = tool.run_ok("config", "list", "app-1").splitlines()
    assert table[0].split() == ["DATA", "ID", "GROUP", "TYPE", "MD5", "APPLICATION"]
    assert table[1].split()[:3] == ["app-1", "DEFAULT_GROUP", "text"]
    tool.run_ok("config", "set", "app-1", "two")
    tool.run_ok("config", "set", "app-1", "three")
    newest, middle, oldest = tool.json("config", "history", "app-1")
    assert [each["operation"] for each in (newest, middle, oldest)] == ["U", "U", "I"]
    difference = tool.run_ok("config", "diff", "app-1", middle["id"])
    assert "-password=******" in difference
    assert "+three" in tool.run_ok("config", "diff", "app-1", middle["id"], "--reveal")
    assert "+two" in tool.run_ok("config", "diff", "app-1", middle["id"], newest["id"], "--reveal")
    tool.run_ok("config", "rollback", "app-1", newest["id"])
    assert tool.run_ok("config", "get", "app-1") == "two"
    assert tool.run_ok("config", "get", "app-1", "--event", newest["id"]) == "two"
    assert tool.json("config", "get", "app-1", "--event", oldest["id"])["content"] == "password=app-1"
    for command in (["diff", "app-1", "999999"], ["rollback", "other", newest["id"]], ["diff", "other", newest["id"]]):
        refused = tool.run("config", *command)
        assert refused.returncode == 1, command
        assert refused.stderr == f"nacos-core config {command[0]}: there is no event {command[2]} of {command[1]}\n"


def test_quota_errors_contain_the_limit(start_thread, tmp_path: Path) -> None:
    tool = Tool(start_thread("--config-quota", "on", "--config-quota-namespace", "2"), tmp_path)
    with zipfile.ZipFile(tool.folder / "three.zip", "w") as archive:
        for number in range(3):
            archive.writestr(f"G/app-{number}", "1")
    over = "namespace 'public' has 2 configurations, and its quota is 2"
    imported = tool.run("config", "import", "three.zip")
    assert (imported.returncode, imported.stdout, "quota is 2" in imported.stderr) == (1, "", True), imported
    for number in range(2):
        tool.run_ok("config", "set", f"app-{number}", "1", "--group", "G", "--create-only")
    refused = tool.run("config", "set", "app-2", "1", "--group", "G")
    assert refused.returncode == 1
    assert over in refused.stderr
    tool.run_ok("config", "set", "app-1", "2", "--group", "G")


@pytest.mark.thorough
def test_exported_configs_can_be_imported(tool: Tool) -> None:
    for number in range(3):
        tool.run_ok("config", "set", f"app-{number}", f"content {number}")
    assert "bytes" in tool.run_ok("config", "export", "all.zip")
    with zipfile.ZipFile(tool.folder / "all.zip") as archive:
        assert {f"DEFAULT_GROUP/app-{number}" for number in range(3)} <= set(archive.namelist())
    tool.run_ok("config", "set", "app-1", "changed")
    tool.run_ok("config", "remove", "app-2")
    output = tool.run_ok("config", "import", "all.zip", "--policy", "skip")
    assert "1 published" in output
    assert "skipped: app-1 DEFAULT_GROUP" in output
    assert tool.run_ok("config", "get", "app-1") == "changed"
    assert tool.json("config", "import", "all.zip", "--policy", "overwrite")["succCount"] == 3
    assert tool.run_ok("config", "get", "app-1") == "content 1"
    stopped = tool.run("config", "import", "all.zip")
    assert (stopped.returncode, "app-0" in stopped.stderr) == (1, True)
    assert "choose the policy skip or overwrite" in stopped.stderr
    (tool.folder / "no.zip").write_bytes(b"no archive")
    refused = tool.run("config", "import", "no.zip")
    assert refused.returncode == 1
    assert refused.stderr
    before = (tool.folder / "all.zip").read_bytes()
    assert tool.run("config", "export", "all.zip", NACOS_CORE_SERVER=closed_address()).returncode == 3
    assert (tool.folder / "all.zip").read_bytes() == before, "a failed export keeps the existing file"
    assert {path.name for path in tool.folder.iterdir()} == {"data", "all.zip", "no.zip"}


@pytest.mark.thorough
def test_config_export_writes_to_stdout_pipes_and_links(tool: Tool) -> None:
    tool.run_ok("config", "set", "a", "1")
    tool.run_ok("config", "export", "all.zip")
    size = (tool.folder / "all.zip").stat().st_size
    command = [*COMMAND, "config", "export", "-"]
    assert len(subprocess.check_output(command, env=tool.environment, timeout=PATIENCE_S)) == size
    pipe = tool.folder / "pipe"
    os.mkfifo(pipe)
    reader = os.open(pipe, os.O_RDONLY | os.O_NONBLOCK)
    tool.run_ok("config", "export", "pipe")
    assert len(os.read(reader, 65_536)) == size
    os.close(reader)
    assert pipe.is_fifo(), "the export must not replace the pipe with a file"
    (tool.folder / "link").symlink_to("latest.zip")
    tool.run_ok("config", "export", "link")
    assert (tool.folder / "link").is_symlink()
    assert (tool.folder / "latest.zip").stat().st_size == size


def test_text_is_utf_8_in_every_locale(tool: Tool) -> None:
    tool.run_ok("config", "set", "a", "grüß dich, 世界")
    for arguments in (["config", "get", "a"], ["config", "get", "a", "--json"]):
        shown = tool.run(*arguments, PYTHONIOENCODING="latin-1")
        assert (shown.returncode, shown.stderr, "grüß dich, 世界" in shown.stdout) == (0, "", True)
    refused = tool.run("config", "set", "a", os.fsdecode(b"gr\xfc\xdfe"))
    assert (refused.returncode, refused.stderr) == (2, "nacos-core config set: an argument is not UTF-8\n")


@pytest.mark.thorough
def test_commands_print_json(tool: Tool) -> None:
    first = tool.json("config", "set", "a", "1")["md5"]
    tool.run_ok("config", "set", "a", "2")
    newest, _ = tool.json("config", "history", "a")
    changed = tool.json("config", "diff", "a", newest["id"])["diff"].splitlines()
    assert {"-1", "+2"} <= set(changed)
    assert tool.json("config", "rollback", "a", newest["id"]) == {"md5": first, "state": "done", "changeId": "change-3"}
    size = tool.json("config", "export", "all.zip")["bytes"]
    assert size == (tool.folder / "all.zip").stat().st_size
    assert tool.json("config", "remove", "a") == {"removed": True, "state": "done", "changeId": "change-4"}
    server = tool.environment["NACOS_CORE_SERVER"]
    kept = tool.json("naming", "register", "db", "10.0.0.1:80", "--persistent")
    assert kept == {"registered": "10.0.0.1:80", "service": "db", "server": server}
    watch = tool.start("naming", "watch", "db", "--json")
    added = json.loads(line_of(watch))
    assert (added["change"], added["instance"]["ip"]) == ("came", "10.0.0.1")
    assert tool.json("naming", "deregister", "db", "10.0.0.1:80") == {"deregistered": "10.0.0.1:80"}
    assert tool.run_ok("naming", "deregister", "db", "10.0.0.1:80") == "did not exist\n"
    assert json.loads(line_of(watch)) == added | {"change": "gone"}
    register = tool.start("naming", "register", "db2", "10.0.0.1:80", "--json")
    assert json.loads(line_of(register)) == kept | {"service": "db2"}
    assert interrupt(register)[0] == 0


@pytest.mark.thorough
def test_progress_is_shown_only_on_a_terminal(tool: Tool) -> None:
    tool.run_ok("config", "set", "a", "1")
    reader, terminal = pty.openpty()
    command = [*COMMAND, "config", "export", "all.zip"]
    run_ok = subprocess.run(command, cwd=tool.folder, env=tool.environment, stdout=subprocess.PIPE, stderr=terminal)
    os.close(terminal)
    shown = os.read(reader, 10_000).decode()
    os.close(reader)
    assert run_ok.returncode == 0
    assert "100 %" in shown
    assert tool.run("config", "export", "all.zip").stderr == ""


@pytest.mark.thorough
def test_config_watch_prints_each_version_until_ctrl_c(tool: Tool) -> None:
    watch = tool.start("config", "watch", "a", "--json")
    assert json.loads(line_of(watch)) is None
    for content in ("1", "2"):
        tool.run_ok("config", "set", "a", content)
        assert json.loads(line_of(watch))["content"] == content
    assert interrupt(watch) == (0, "")
    plain = tool.start("config", "watch", "a")
    assert line_of(plain).startswith("--- a ")
    assert line_of(plain) == "2\n"
    plain.send_signal(signal.SIGTERM)
    assert plain.wait(PATIENCE_S) == 0


def test_registration_lasts_until_ctrl_c(tool: Tool) -> None:
    watch = tool.start("naming", "watch", "orders")
    subscribe = tool.start("naming", "subscribe", "orders", "--json")
    assert json.loads(line_of(subscribe))["hosts"] == []
    register = tool.start("naming", "register", "orders", "10.0.0.7:8080", "--weight", "2", "--metadata", "zone=a")
    assert line_of(register).startswith("registered 10.0.0.7:8080 as orders at http://127.0.0.1:")
    (host,) = json.loads(line_of(subscribe))["hosts"]
    assert (host["ip"], host["port"], host["weight"], host["metadata"]) == ("10.0.0.7", 8080, 2.0, {"zone": "a"})
    assert line_of(watch).split() == ["+", "10.0.0.7:8080", "DEFAULT", "2", "yes", "zone=a"]
    assert tool.json("naming", "list") == ["orders"]
    refused = tool.run("naming", "deregister", "orders", "10.0.0.7:8080")
    assert (refused.returncode, "is ephemeral" in refused.stderr) == (1, True)
    assert len(tool.json("naming", "list", "orders")["hosts"]) == 1
    assert interrupt(register) == (0, "deregistered 10.0.0.7:8080\n")
    assert json.loads(line_of(subscribe))["hosts"] == []
    assert line_of(watch).startswith("- 10.0.0.7:8080")
    assert interrupt(subscribe) == (0, "")
    assert interrupt(watch) == (0, "")


@pytest.mark.thorough
def test_naming_watch_prints_added_and_removed_services(tool: Tool) -> None:
    watch = tool.start("naming", "watch", "order*", "--json")
    everything = tool.start("naming", "watch")
    tool.run_ok("naming", "register", "cart", "10.0.0.7:80", "--persistent")
    assert line_of(everything) == "+ cart  DEFAULT_GROUP\n"
    register = tool.start("naming", "register", "orders", "10.0.0.7:80")
    line_of(register)
    assert json.loads(line_of(watch)) == {"change": "came", "service": "orders", "group": "DEFAULT_GROUP"}
    assert line_of(everything) == "+ orders  DEFAULT_GROUP\n"
    assert interrupt(register)[0] == 0
    assert json.loads(line_of(watch))["change"] == "gone"
    assert line_of(everything) == "- orders  DEFAULT_GROUP\n"
    assert interrupt(watch) == interrupt(everything) == (0, "")


def test_persistent_instance_outlives_its_command(tool: Tool) -> None:
    tool.run_ok("naming", "register", "db", "[2001:db8::1]:5432", "--persistent")
    assert [each["ip"] for each in tool.json("naming", "list", "db")["hosts"]] == ["2001:db8::1"]
    tool.run_ok("naming", "deregister", "db", "[2001:db8::1]:5432")
    assert tool.json("naming", "list", "db")["hosts"] == []


@pytest.mark.thorough
def test_registrations_and_watches_survive_a_server_crash(start_node: StartNode, tmp_path: Path) -> None:
    node = start_node()
    tool = Tool(node, tmp_path)
    register = tool.start("naming", "register", "orders", "10.0.0.7:8080")
    line_of(register)
    watch = tool.start("config", "watch", "a", "--json")
    assert json.loads(line_of(watch)) is None
    node.kill()
    assert watch.stderr is not None
    assert "will retry: no server answers" in watch.stderr.readline()
    node.start()
    assert "up to date again" in watch.stderr.readline()
    wait_for(lambda: len(tool.json("naming", "list", "orders")["hosts"]) == 1)
    tool.run_ok("config", "set", "a", "after")
    assert json.loads(line_of(watch))["content"] == "after"
    assert interrupt(watch) == (0, "")
    assert interrupt(register)[0] == 0


def test_cached_config_is_returned_without_a_server(tool: Tool, node: NodeThread) -> None:
    tool.run_ok("config", "set", "a", "kept")
    assert tool.run_ok("config", "get", "a", "--cache", "cache") == "kept"
    node.stop()
    stale = tool.run("config", "get", "a", "--cache", "cache")
    assert (stale.returncode, stale.stdout) == (0, "kept")
    assert "no server answers" in stale.stderr
    assert tool.run("config", "get", "a").returncode == 3


def test_commands_without_a_server_exit_with_3(tool: Tool) -> None:
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        server = f"http://127.0.0.1:{unused.getsockname()[1] - 1000}"
    for arguments in (["config", "list"], ["naming", "list", "s"]):
        run_ok = tool.run(*arguments, "--server", server)
        assert (run_ok.returncode, run_ok.stdout) == (3, ""), arguments
        assert "no server answers" in run_ok.stderr
        assert "Traceback" not in run_ok.stderr


def test_invalid_arguments_exit_with_2(tool: Tool) -> None:
    for arguments in (["config", "frob"], ["naming", "register", "s", "nonsense"]):
        run_ok = tool.run(*arguments)
        assert (run_ok.returncode, run_ok.stdout) == (2, ""), arguments
        assert run_ok.stderr
        assert "Traceback" not in run_ok.stderr


def test_requests_refused_by_the_server_exit_with_1(tool: Tool) -> None:
    for arguments in (["config", "set", "a", ""], ["config", "get", "a b"]):
        run_ok = tool.run(*arguments)
        assert (run_ok.returncode, run_ok.stdout) == (1, ""), arguments
        assert "Traceback" not in run_ok.stderr


@pytest.mark.thorough
def test_config_get_accepts_a_closed_output_pipe(tool: Tool) -> None:
    tool.run_ok("config", "set", "a", stdin="x" * 1_000_000)
    command = [*COMMAND, "config", "get", "a"]
    with subprocess.Popen(command, env=tool.environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as get:
        assert get.stdout is not None
        assert get.stderr is not None
        get.stdout.read(10)
        get.stdout.close()
        assert get.stderr.read() == b""
    assert get.returncode == 0


@pytest.mark.thorough
def test_ctrl_c_ends_reading_stdin(tool: Tool) -> None:
    reading = subprocess.Popen(
        [*COMMAND, "config", "set", "a"], env=tool.environment, stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    )
    tool.started.append(reading)
    assert reading.stdin is not None
    reading.stdin.write("begun")
    reading.stdin.flush()
    wait_for(
        lambda: fcntl.ioctl(reading.stdin, termios.FIONREAD, bytes(4)) == bytes(4)
    )  # the command has read the input
    assert interrupt(reading) == (130, "")


def test_commands_need_valid_credentials(start_thread, tmp_path: Path) -> None:
    node = start_thread("--auth", "on", environment={"NACOS_CORE_ADMIN_PASSWORD": "a secret of tests"}, name="guarded")
    tool = Tool(node, tmp_path)
    right = {"NACOS_CORE_USERNAME": "nacos", "NACOS_CORE_PASSWORD": "a secret of tests"}
    assert tool.run("config", "set", "a", "1", **right).returncode == 0
    assert tool.run("config", "list", **right).stdout.count("\n") == 2
    for environment in ({}, right | {"NACOS_CORE_PASSWORD": "wrong"}):
        for arguments in (["config", "get", "a"], ["config", "list"]):
            run_ok = tool.run(*arguments, **environment)
            assert (run_ok.returncode, run_ok.stdout) == (1, ""), (arguments, environment)
            assert ("wrong user name or password" if environment else "--username") in run_ok.stderr
            assert "{" not in run_ok.stderr, "the error contains only the message, not the JSON"


@pytest.mark.thorough
def test_node_imports_neither_the_client_nor_slow_modules() -> None:
    unwanted = ("anyio", "httpx2", "nacos_core.client")
    program = f"import sys, nacos_core.node; print([name for name in sys.modules if name in {unwanted}])"
    loaded = subprocess.check_output([sys.executable, "-c", program], text=True)
    assert loaded == "[]\n"
