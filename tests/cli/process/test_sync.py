"""`nacos-core sync` keeps a file current, and never loses the last good one."""

import os
import signal
from unittest.mock import AsyncMock, Mock

import anyio
import pytest
import trio
from trio.testing import MockClock

import nacos_core
from nacos_core.cli.agents.following import Follower
from nacos_core.cli.agents.sources import ConfigSource
from support.agents import open_agents
from support.patience import PATIENCE_S, wait_until
from support.ports import closed_address, free_ports

SYNC = ("sync", "out", "--config", "a", "--settle", "0")


@pytest.fixture
def agents(tmp_path):
    with open_agents(tmp_path) as opened:
        opened.server.config.publish("a", "good $(touch run)")
        yield opened


def test_once_writes_a_private_file_and_reloads_only_after_a_change(agents, tmp_path):
    once, file = (*SYNC, "--once", "--reload", "echo >> reloads"), tmp_path / "out"
    assert [agents.run(*once).returncode for _ in range(2)] == [0, 0]
    assert (file.stat().st_mode & 0o777, agents.read("reloads")) == (0o600, "\n")
    file.chmod(0o640)
    agents.server.config.publish("a", "next")
    assert agents.run(*once).returncode == 0

    assert agents.run(*once, "--server", closed_address(), "--timeout", "0.1").returncode == 3
    agents.server.config.remove("a")
    assert agents.run(*once).returncode == 1
    assert (file.read_text(), file.stat().st_mode & 0o777) == ("next", 0o640)
    assert sorted(os.listdir(tmp_path)) == ["out", "reloads"]


@pytest.mark.sweep(1)
@pytest.mark.parametrize(("option", "file"), [("check", "out"), ("check", "{file}"), ("reload", "out")])
def test_a_failure_is_a_rejection_without_the_output(agents, option, file):
    agents.start(*SYNC, f"--{option}", f"! grep bad {file}")
    agents.wait_for("wrote")
    agents.server.config.publish("a", "bad secret")
    with agents.server.client(request_timeout_seconds=PATIENCE_S) as client:
        wait_until(lambda: client.cluster.overview().rejections)
        delivery = str(client.config.delivery("a"))
    assert (f"the {option} failed with exit code 1" in delivery, "secret" in delivery) == (True, False)
    agents.server.config.remove("a")
    agents.wait_for("has no a")
    assert agents.read("out") == "good $(touch run)"
    agents.server.config.publish("a", "mended")
    agents.wait_for("mended", "out")


@pytest.mark.sweep(1)
@pytest.mark.parametrize("old", ["old", ""])
@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGTERM])
def test_a_kill_during_the_check_leaves_the_last_good_file(agents, tmp_path, number, old):
    if old:
        (tmp_path / "out").write_text(old)
    process = agents.start(*SYNC, "--check", "cp out seen; while kill -0 $PPID; do sleep 0.1; done")
    agents.wait_for("good", "seen")
    process.send_signal(number)
    wait_until(lambda: set(os.listdir(tmp_path)) - {"log", "seen"} == ({"out"} if old else set()))
    assert agents.read("out") == old


def test_a_start_without_a_server_undoes_the_trial_before_a_power_cut(agents, tmp_path):
    (tmp_path / "out").write_text("unchecked")
    (tmp_path / ".out.last-good").write_text("old")
    agents.run(*SYNC, "--once", "--server", closed_address(), "--timeout", "0.1")
    assert agents.read("out") == "old"


def test_a_check_that_hangs_is_ended(agents):
    done = agents.run(*SYNC, "--once", "--check", "sleep 600", "--command-timeout", "100ms")
    assert (done.returncode, "took more than 0.1 s" in done.stderr, agents.read("out")) == (1, True, "")


def test_a_file_on_trial_fails_no_check_of_its_neighbour(agents, tmp_path):
    agents.start(*SYNC, "--once", "--check", "until test -e go; do sleep 0.05; done; false")
    agents.wait_for("good", "out")
    other = agents.start("sync", "other", "--config", "a", "--once", "--command-timeout", "0.1")
    agents.wait_for("locked")
    assert agents.read("other") == ""
    (tmp_path / "go").touch()
    assert other.wait() == 0


def test_a_template_gets_safe_instances_and_keeps_the_last_ones(agents, tmp_path):
    naming = agents.server.naming
    loop = "{% for it in service('a') + service('b') %}{{ it.address }} {{ it.metadata.get('v', '') }};{% endfor %}"
    (tmp_path / "t.j2").write_text(loop)
    assert agents.run("sync", "out", "--template", "t.j2", "--once").returncode == 1
    naming.register("a", "fd00::1", 80, metadata={"v": "1;\nroot /"})
    naming.register("a", "10.0.0.9", 80, weight=0)
    naming.register("b", "10.0.0.1", 80)
    agents.start("sync", "out", "--template", "t.j2", "--settle", "0")
    agents.wait_for("wrote")
    assert agents.read("out") == "[fd00::1]:80 1%3B%0Aroot%20/;10.0.0.1:80 ;"

    naming.deregister("b", "10.0.0.1", 80)
    agents.wait_for("last ones stay")
    naming.register("a", "10.0.0.2", 80)
    agents.wait_for("10.0.0.2:80 ;[fd00::1]:80 1%3B%0Aroot%20/;10.0.0.1:80 ;", "out")


def test_commands_get_a_path_with_a_space_whether_it_is_quoted_or_not(agents):
    done = agents.run("sync", "a b", "--config", "a", "--once", "--check", 'cat "{file}"', "--reload", "cp {file} seen")
    assert (done.returncode, agents.read("seen")) == (0, "good $(touch run)")


@pytest.mark.thorough
def test_an_edit_by_hand_stays_with_a_warning(agents, tmp_path):
    agents.start(*SYNC)
    agents.wait_for("wrote")
    (tmp_path / "out").write_text("by hand")
    agents.wait_for("another program has changed")
    assert agents.read("out") == "by hand"


@pytest.mark.thorough
def test_a_rollout_waits_for_a_reload_that_outlasts_its_pause(agents):
    agents.start(*SYNC, "--command-timeout", "10m", "--reload", "grep good out || { sleep 6; false; }")
    agents.wait_for("wrote")
    with agents.server.client(request_timeout_seconds=PATIENCE_S) as client:
        change = client.config.set("a", "bad", steps=nacos_core.Steps([100], 1))
        with pytest.raises(nacos_core.ChangeFailed, match="rejected"):
            client.changes.wait(change)


def test_a_burst_causes_one_reload(tmp_path):
    async def work():
        send, receive = anyio.create_memory_object_stream(10)
        client = Mock(config=AsyncMock(watch=lambda *_, group: receive))
        file = Mock(replace=AsyncMock(), has_moved=lambda: False)
        async with send, anyio.create_task_group() as tasks:
            tasks.start_soon(Follower(Mock(), client, ConfigSource("a", "g"), file).run, 1)
            for text in "01234":
                await send.send(Mock(text=text, encrypted_data_key="", is_stale=False))
                await anyio.sleep(0.1)
            await anyio.sleep(60)
            tasks.cancel_scope.cancel()
        return [each.args[0] for each in file.replace.call_args_list]

    assert trio.run(work, clock=MockClock(autojump_threshold=0)) == [b"0", b"4"]


@pytest.mark.thorough
def test_files_follow_again_after_a_start_during_an_outage(agents, tmp_path):
    def open_server(port):
        seeds = {"configs": {"a": "first"}, "services": {"a": ["10.0.0.1:80"], "b": ["10.0.0.2:80"]}}
        return nacos_core.testing.server(port=port, seeds=seeds)

    (port,) = free_ports(1)
    (tmp_path / "t.j2").write_text("{{ (service('a') + service('b')) | join(' ', 'ip') }}")
    agents.environment["NACOS_CORE_SERVER"] = f"127.0.0.1:{port}"
    commands = [SYNC, ("sync", "list", "--template", "t.j2", "--cache", "cache")]
    with open_server(port):
        assert [agents.run(*each, "--once").returncode for each in commands] == [0, 0]
    for each in commands:
        agents.start(*each, "--timeout", "1")
        agents.wait_for(f"{each[1]} is not current")
    assert (agents.read("out"), agents.read("list")) == ("first", "10.0.0.1 10.0.0.2")

    with open_server(port) as server:
        server.config.publish("a", "second")
        server.naming.register("b", "10.0.0.3", 80)
        agents.wait_for("second", "out")
        agents.wait_for("10.0.0.1 10.0.0.2 10.0.0.3", "list")
