"""A forked process keeps neither the sockets nor the files of a node in its parent."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

import nacos_core
from support.node_process import clean_environment
from support.ports import free_ports

PROGRAM = """
import os, signal, socket, sys, time
import nacos_core, trio

async def main():
    child = 0
    try:
        async with nacos_core.open_node(data=sys.argv[1]) as node:
            port = node.http_port
            client = socket.create_connection(("127.0.0.1", port), timeout=60)
            await trio.sleep(0.1)
            child = os.fork()
            if child == 0:
                time.sleep(60)
                os._exit(0)
        assert client.recv(1) == b"", "its connections are closed"
        for each in (port, port + 1000):
            try:
                socket.create_connection(("127.0.0.1", each), timeout=60)
            except ConnectionRefusedError:
                continue
            raise AssertionError(f"port {each} is open")
        async with nacos_core.open_node(data=sys.argv[1], port=port) as node:
            await node.config.publish("a", "1")
            if os.fork() == 0:
                os._exit(0)  # as multiprocessing does; trio itself does not survive a child that unwinds its tasks
            os.wait()
            await node.config.publish("a", "2")
            socket.create_connection(("127.0.0.1", port), timeout=60).close()
            try:
                async with nacos_core.open_node(data=sys.argv[1]):
                    raise AssertionError("the folder is not locked any more")
            except nacos_core._core.LogLocked:
                pass
    finally:
        if child:
            os.kill(child, signal.SIGKILL)

trio.run(main)
"""


@pytest.mark.thorough
def test_node_can_restart_while_a_forked_child_runs(tmp_path: Path) -> None:
    done = subprocess.run(
        [sys.executable, "-c", PROGRAM, str(tmp_path / "data")], capture_output=True, text=True, timeout=120
    )
    assert done.returncode == 0, done.stderr


EXITING_CHILD = """
import gc, os, pathlib, sys, nacos_core
with getattr(nacos_core, sys.argv[1])() as node, node.client(request_timeout_seconds=60) as client:
    client.naming.register("a", "10.0.0.1", 80)
    files = [*pathlib.Path().rglob("lock")]
    if os.fork() == 0:
        gc.collect()
        sys.exit()
    assert os.wait()[1] == 0
    assert files and all(each.exists() for each in files)
    client.config.publish("a", "1")
    assert client.naming.list("a").hosts
"""


@pytest.mark.thorough
@pytest.mark.parametrize("name", ["open_node", "open_cluster"])
def test_only_the_parent_removes_the_temporary_folder(tmp_path, name):
    words, environment = [sys.executable, "-c", EXITING_CHILD, name], clean_environment() | {"TMPDIR": str(tmp_path)}
    done = subprocess.run(words, cwd=tmp_path, env=environment, capture_output=True, text=True, timeout=120)
    assert (done.returncode, "Traceback" in done.stderr, [*tmp_path.iterdir()]) == (0, False, []), done.stderr


CRASHING_PARENT = """
import json, os, sys, nacos_core, trio

async def main():
    async with nacos_core.open_node(**json.loads(sys.argv[1])):
        if os.fork() == 0:
            print("forked", flush=True)
            sys.stdin.read()
        os._exit(0)

trio.run(main)
"""


def test_an_orphan_holds_no_lock_and_no_port(tmp_path):
    settings = dict(zip(("port", "dns_port", "console_port"), free_ports(3), strict=True), data=str(tmp_path))
    settings |= {"auth": True, "admin_password": "a password"}
    words = [sys.executable, "-c", CRASHING_PARENT, json.dumps(settings)]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as parent:
        assert (parent.stdout.readline(), parent.wait()) == (b"forked\n", 0)
        with nacos_core.open_node(**settings) as node:
            assert node.address.endswith(str(settings["port"]))


OWN_SOCKETS = """
import multiprocessing, os, socket, sys
import nacos_core

socket.setdefaulttimeout(30)
context = multiprocessing.get_context("fork")
own, other = context.Pipe()
with nacos_core.open_node():
    if sys.argv[1] == "macos":
        del socket.SOCK_NONBLOCK
    child = context.Process(target=other.send, args=("done",))
    child.start()
    child.join()
    print(os.get_blocking(own.fileno()), own.recv(), socket.getdefaulttimeout())
"""


@pytest.mark.parametrize("system", ["linux", "macos"])
def test_fork_leaves_the_sockets_of_the_program_blocking(system):
    output = subprocess.check_output([sys.executable, "-c", OWN_SOCKETS, system], env=clean_environment(), text=True)
    assert output == "True done 30.0\n"
