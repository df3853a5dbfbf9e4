"""Under each fault, the next program of `run --lock` starts only when the earlier one has ended. Time is real."""

import signal
import sys
import time
from contextlib import ExitStack
from itertools import pairwise

import pytest

import nacos_core.testing
from support.agents import Agents
from support.cluster_process import ClusterProcess
from support.forks import ForkedProcess
from support.lossy_proxy import LossyProxy
from support.node_process import NodeProcess, clean_environment
from support.patience import wait_until
from support.ports import free_ports

pytestmark = pytest.mark.slow

PROGRAM = """
import os, signal, sys, time
ends = [float("inf")]
signal.signal(signal.SIGTERM, lambda *_: ends.append(time.monotonic() + float(sys.argv[2])))
with open("ticks", "a", buffering=1) as ticks:
    while time.monotonic() < min(ends):
        ticks.write(f"{sys.argv[1]} {os.getpid()} {time.monotonic()}\\n")
        time.sleep(0.05)
"""
SETTLING_S = 25
"""Longer than the lease of a leader, so every consequence of a fault has shown."""


class Rivals(Agents):
    """Two `run` under one lock. The first leads, and its program needs `stop_s` to finish after SIGTERM."""

    def begin(self, first_address, second_address, stop_s=4.5):
        self._start("first", first_address, stop_s)
        wait_until(self.list_terms)
        self._start("second", second_address, 0)
        self.wait_for("waiting for the lock")
        return self

    def _start(self, name, address, stop_s):
        """With the default timeout, which decides how soon a client gives a request up."""
        words = ["run", "--server", address, "--lock", "beat", "--", sys.executable, "-c", PROGRAM, name, str(stop_s)]
        with open(self.folder / "log", "a") as log:
            self.processes.append(ForkedProcess(words, self.folder, clean_environment(), [log.fileno()] * 3))

    def list_terms(self):
        """Return the start, the latest sign of life and the name of each program, in the order of their starts."""
        times = {}
        for name, pid, at in map(str.split, self.read("ticks").split("\n")[:-1]):
            times.setdefault((name, pid), []).append(float(at))
        return sorted((each[0], each[-1], name) for (name, _), each in times.items())

    def find_last(self):
        """Wait until a program runs long after the fault, check that none has overlapped, and return its name."""
        settled_at = time.monotonic() + SETTLING_S
        wait_until(lambda: self.list_terms()[-1][1] > settled_at)
        terms = self.list_terms()
        assert all(earlier[1] < later[0] for earlier, later in pairwise(terms)), terms
        return terms[-1][2]


@pytest.fixture
def stack():
    with ExitStack() as opened:
        yield opened


def begin(stack, folder, *addresses, **options):
    return stack.enter_context(Rivals("", folder)).begin(*addresses, **options)


def pause(node, seconds):
    node.process.send_signal(signal.SIGSTOP)
    try:
        time.sleep(seconds)
    finally:
        node.process.send_signal(signal.SIGCONT)


@pytest.mark.parametrize("fault", ["closes", "closes and refuses", "closes in silence and refuses"])
def test_proxy_ends_the_connection_of_the_leader(stack, tmp_path, fault):
    server = stack.enter_context(nacos_core.testing.server())
    proxy = stack.enter_context(LossyProxy(lambda: server, *free_ports(1)))
    rivals = begin(stack, tmp_path, proxy.address, server.address)
    proxy.is_refusing = "refuses" in fault
    proxy.cut(is_silent="silence" in fault)
    assert rivals.find_last() == ("second" if proxy.is_refusing else "first")


@pytest.mark.parametrize("seconds", [7, 17])
def test_single_node_pauses(stack, tmp_path, seconds):
    node = stack.enter_context(NodeProcess(tmp_path / "node"))
    rivals = begin(stack, tmp_path, node.address, node.address)
    pause(node, seconds)
    assert rivals.find_last()


@pytest.mark.parametrize("seconds", [8, 25])
def test_member_of_the_leader_pauses(stack, tmp_path, seconds):
    cluster = stack.enter_context(ClusterProcess(tmp_path))
    cluster.start()
    own, other, _ = cluster.nodes
    rivals = begin(stack, tmp_path, own.address, other.address)
    pause(own, seconds)
    assert rivals.find_last()


def test_leader_is_cut_off_together_with_its_member(stack, tmp_path):
    """Its program ignores SIGTERM, so it is killed."""
    cluster = stack.enter_context(nacos_core.testing.cluster(3))
    rivals = begin(stack, tmp_path, *cluster.addresses[:2], stop_s=60)
    cluster.partition([0], [1, 2])
    assert rivals.find_last() == "second"


def test_administrator_releases_the_lock(stack, tmp_path):
    server = stack.enter_context(nacos_core.testing.server())
    rivals = begin(stack, tmp_path, server.address, server.address)
    assert server.locks.release("beat")
    assert rivals.find_last() == "second"


def test_leader_is_killed(stack, tmp_path):
    server = stack.enter_context(nacos_core.testing.server())
    rivals = begin(stack, tmp_path, server.address, server.address)
    rivals.processes[0].kill()
    assert rivals.find_last() == "second"
