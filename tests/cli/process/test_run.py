"""`nacos-core run` gives a process its variables, its registration and its signals."""

import os
import re
import signal
import socket
import sys

import pytest

import nacos_core.testing
from support.agents import Agents, open_agents
from support.patience import PATIENCE_S, wait_until
from support.ports import free_ports

PROGRAM = """
import signal, socket, sys
handled = {signal.SIGUSR1, signal.SIGUSR2, signal.SIGHUP, signal.SIGTERM, signal.SIGQUIT}
signal.pthread_sigmask(signal.SIG_BLOCK, handled)
print("started", flush=True)
while (number := signal.sigwait(handled)) in (signal.SIGUSR1, signal.SIGUSR2):
    port = socket.create_server(("127.0.0.1", int(sys.argv[1]))) if number == signal.SIGUSR1 else None
print("ending by", number.name, flush=True)
sys.exit(7)
"""


@pytest.fixture
def agents(tmp_path):
    with open_agents(tmp_path) as opened:
        yield opened


def test_variables_arrive_intact_and_the_exit_code_returns(agents):
    secret = 'a "b" $(touch run) #c'
    with agents.server.client(request_timeout_seconds=PATIENCE_S) as client:
        client.values.set("word", secret, secret=True)
        client.config.set("a.env", "export WORD=${{ word }}\r\nSIZE=1 # small\r\nHOME=/srv", values=True)
        client.config.publish("b.properties", "SIZE: 2")
    agents.environment["NACOS_CORE_PASSWORD"] = "own"
    script = 'printf %s "$WORD|$SIZE|$HOME|$NACOS_CORE_PASSWORD|$0"; exit 9'
    done = agents.run("run", "--env", "a.env", "--env", "b.properties", "--allow", "HOME", "sh", "-c", script, "-n")
    assert (done.returncode, done.stdout, done.stderr) == (9, f"{secret}|2|/srv||-n", "")
    assert agents.run("run", "--", "sh", "-c", "kill -9 $$").returncode == 137
    assert agents.run("run", "--", "no-such-program").returncode == 127


@pytest.mark.parametrize(
    ("content", "reason"),
    [("LD_PRELOAD=secret", "--allow LD_PRELOAD"), ("Path=secret", "--allow Path"), ("A=1\n\nB='secret", "line 3 is")],
)
def test_nothing_starts_with_a_dangerous_or_broken_variable(agents, content, reason):
    agents.server.config.publish("a.env", content)
    done = agents.run("run", "--env", "a.env", "--", "echo", "started")
    assert (done.returncode, done.stdout, reason in done.stderr, "secret" in done.stderr) == (1, "", True, False)


def test_refused_variables_are_named_together_and_harmless_ones_pass(agents):
    agents.server.config.publish("a.env", "ENV=production\nPYTHONUNBUFFERED=1\nLESSON_LIMIT=3\nGIT_COMMIT=abc")
    agents.server.config.publish("b.env", "ENV=$(id)\nPYTHONPATH=x")
    agents.server.config.publish("c.env", "LESSOPEN=x")
    assert agents.run("run", "--env", "a.env", "printenv", "ENV").stdout == "production\n"
    refused = agents.run("run", "--env", "a.env", "--env", "b.env", "--env", "c.env", "true")
    assert re.findall(r"--allow (\w+)", refused.stderr) == ["ENV", "PYTHONPATH", "LESSOPEN"]


def test_nothing_starts_or_registers_if_another_process_has_the_port(agents):
    with socket.create_server(("127.0.0.1", 0)) as other:
        refused = agents.run("run", "--register", f"shop:{other.getsockname()[1]}", "--", "echo", "started")
    assert (refused.returncode != 0, refused.stdout, "another process answers" in refused.stderr) == (True, "", True)
    assert not agents.server.naming.list("shop").hosts


def start_serving(agents, wait, *options):
    port = str(free_ports(1)[0])
    process = agents.start(
        "run",
        "--register",
        f"shop:{port}",
        "--wait-for-caches",
        wait,
        *options,
        "--",
        sys.executable,
        "-c",
        PROGRAM,
        port,
    )
    agents.wait_for("started")
    assert not agents.server.naming.list("shop").hosts
    process.send_signal(signal.SIGUSR1)
    agents.wait_for("registered")
    return process


def test_the_registration_follows_the_port_and_a_crash_is_an_incident(agents):
    process, naming = start_serving(agents, "0"), agents.server.naming
    process.send_signal(signal.SIGUSR2)
    wait_until(lambda: not naming.list("shop").hosts)
    process.send_signal(signal.SIGUSR1)
    wait_until(lambda: naming.list("shop").hosts)
    process.send_signal(signal.SIGHUP)
    assert process.wait() == 7
    with agents.server.client(request_timeout_seconds=PATIENCE_S) as client:
        assert wait_until(lambda: client.cluster.overview().services)[0].state == "down"


@pytest.mark.parametrize(("sent", "stop"), [("TERM", ""), ("TERM", "QUIT"), ("QUIT", "QUIT")])
def test_the_process_gets_its_signal_after_the_drain(agents, sent, stop):
    process = start_serving(agents, "0.1", *(["--stop-signal", stop] if stop else []))
    process.send_signal(signal.Signals[f"SIG{sent}"])
    assert process.wait() == 7
    assert agents.read("log").index("drained") < agents.read("log").index(f"ending by SIG{stop or sent}")
    with agents.server.client(request_timeout_seconds=PATIENCE_S) as client:
        assert client.cluster.overview().services == []


def test_a_second_signal_does_not_wait_for_callers(agents):
    process = start_serving(agents, "10m")
    process.terminate()
    wait_until(lambda: not agents.server.naming.list("shop").hosts)
    assert "ending" not in agents.read("log")
    process.terminate()
    assert process.wait() == 7


def test_program_runs_only_while_it_has_the_lock(agents):
    def read_starts():
        return log.read_text().split() if log.exists() else []

    log = agents.folder / "starts"
    script = f"echo $0 >>{log}; while sleep 0.05; do :; done"
    first = agents.start("run", "--lock", "beat", "--", "sh", "-c", script, "first")
    wait_until(lambda: read_starts() == ["first"])
    second = agents.start("run", "--lock", "beat", "--", "sh", "-c", f"echo second >>{log}; exit 3")
    agents.wait_for("waiting for the lock beat")
    assert read_starts() == ["first"]
    first.terminate()
    assert (second.wait(PATIENCE_S), read_starts()) == (3, ["first", "second"])
    assert agents.server.locks.holder("beat") is None
    assert "in doubt" not in agents.read("log")


@pytest.mark.thorough
def test_program_ends_at_the_loss_of_its_lock_and_returns(agents):
    def read_pids():
        return list(map(int, log.read_text().split())) if log.exists() else []

    log = agents.folder / "pids"
    script = f'[ -s {log} ] || trap "" TERM; echo $$ >>{log}; while sleep 0.05; do :; done'
    agents.start("run", "--lock", "beat", "--", "sh", "-c", script)
    wait_until(read_pids)
    assert agents.server.locks.release("beat")
    wait_until(lambda: len(read_pids()) == 2)
    with pytest.raises(ProcessLookupError):
        os.kill(read_pids()[0], 0)


@pytest.mark.thorough
@pytest.mark.parametrize("first", ["signal", "loss"])
def test_program_gets_one_signal_for_a_stop_and_a_loss(agents, first):
    log = agents.folder / "signals"
    script = f'trap "echo TERM >>{log}" TERM; echo started >{log}; while :; do sleep 0.05; done'
    run = agents.start("run", "--lock", "beat", "--", "sh", "-c", script)
    wait_until(log.exists)
    steps = [run.terminate, lambda: agents.server.locks.release("beat")]
    steps.pop(first == "loss")()
    wait_until(lambda: "TERM" in log.read_text())
    steps.pop()()
    assert (run.wait(PATIENCE_S), log.read_text().split()) == (128 + signal.SIGKILL, ["started", "TERM"])


def test_python_child_logs_in_without_the_password_in_its_environment(tmp_path):
    program = (
        "import nacos_core, os; print(nacos_core.connect(request_timeout_seconds=60).config.get('a').text,"
        "'Password-1' in str(os.environ))"
    )
    with nacos_core.testing.server(auth=True, password="Password-1") as server, Agents(server.url, tmp_path) as agents:
        server.config.publish("a", "read")
        agents.environment |= {"NACOS_CORE_USERNAME": "nacos", "NACOS_CORE_PASSWORD": "Password-1"}
        done = agents.run("run", "--", sys.executable, "-c", program)
    assert (done.stdout, done.stderr) == ("read False\n", "")
