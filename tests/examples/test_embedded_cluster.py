"""The three processes of examples/embedded-cluster restart in turn, while a caller without retries loads them."""

import shutil
import signal
import subprocess
import sys
import threading
from collections import Counter
from contextlib import ExitStack

import httpx2
import pytest

import nacos_core
from nacos_core.client import Unreachable
from nacos_core.integrations.httpx import ServiceTransport
from support.examples import EXAMPLES
from support.node_process import clean_environment
from support.patience import PATIENCE_S, wait_until
from support.ports import free_ports


class Caller(threading.Thread):
    def __init__(self, client):
        super().__init__()
        self._http = httpx2.Client(transport=ServiceTransport(client, attempts=1), timeout=PATIENCE_S)
        self.answers, self.failures, self.must_stop = Counter(), [], threading.Event()

    def stop(self):
        self.must_stop.set()
        self.join()

    def run(self):
        with self._http:
            while not self.must_stop.wait(0.01):
                try:
                    self.answers[self._http.get("http://orders/process").raise_for_status().json()] += 1
                except httpx2.HTTPError as error:
                    self.failures.append(repr(error))


def count_instances(client):
    try:
        return len(client.naming.list("orders").hosts)
    except Unreachable:  # the processes are still starting
        return 0


@pytest.mark.parametrize(
    "rounds_count", [pytest.param(1, marks=pytest.mark.thorough), pytest.param(10, marks=pytest.mark.slow)]
)
def test_restarts_in_turn_fail_no_call(rounds_count, tmp_path):
    folder, ports = shutil.copytree(EXAMPLES / "embedded-cluster", tmp_path / "app"), free_ports(6)
    members = ",".join(f"127.0.0.1:{port}" for port in ports[:3])

    def start(number):
        environment = clean_environment() | {"MEMBERS": members, "REGISTRY_PORT": str(ports[number])}
        words = ["-m", "uvicorn", "orders:app", "--no-access-log", "--port", str(ports[3 + number])]
        process = stack.enter_context(subprocess.Popen([sys.executable, *words], cwd=folder, env=environment))
        stack.callback(process.kill)
        return process

    with ExitStack() as stack:
        processes = [start(number) for number in range(3)]
        client = stack.enter_context(nacos_core.connect(members, request_timeout_seconds=PATIENCE_S))
        wait_until(lambda: count_instances(client) == 3)
        (caller := Caller(client)).start()
        stack.callback(caller.stop)
        for number in [0, 1, 2] * rounds_count:
            wait_until(lambda: all(caller.answers[each.pid] for each in processes))
            processes[number].terminate()
            assert processes[number].wait(PATIENCE_S) in (0, -signal.SIGTERM)
            assert ports[3 + number] not in [each.port for each in client.naming.list("orders").hosts]
            processes[number] = start(number)
        wait_until(lambda: all(caller.answers[each.pid] for each in processes))
        caller.stop()  # the end of the block kills the restarted processes first
    print(f"{caller.answers.total()} calls reached {len(caller.answers)} processes")
    assert caller.failures == []
