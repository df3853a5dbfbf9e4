"""One run: a cluster, its applications, and one fault after another."""

from __future__ import annotations

import signal
import sys
import time
from math import inf
from typing import TYPE_CHECKING

from chaos.applications import APPLICATIONS, BOUNDS_S, STEADY, Applications, listed
from chaos.faults import KINDS, RECOVERY_S, BrokenPromise, Fault, Operator, holds, wait_for
from chaos.judge import Judge, describe
from support.cluster_process import is_running
from support.network_namespaces import NamespaceCluster, require_namespaces
from support.patience import PATIENCE_S
from support.tools import need

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from pathlib import Path

CALM_S = 3.5
"""Time before each fault. A Java client that was moved registers again within 3 s."""
PAUSE_EXTRA_S = 10.0
"""Added to the bounds during a pause: a Java client needs up to 26 s to leave a member that is silent."""


def run(
    faults: Iterable[Fault], folder: Path, seconds: float = inf, count: int = 3, interpreter: str = sys.executable
) -> tuple[bool, str]:
    """Cause the faults until `seconds` have passed. Return whether all promises held, and the report."""
    require_namespaces()
    need("tc", *sorted({tool for each in APPLICATIONS for tool in each.kind.toolchain}))
    commands = {each.name: each.kind.build() for each in APPLICATIONS}  # may download, so not in the new network
    judge = Judge(BOUNDS_S)
    with NamespaceCluster(folder, count=count, interpreter=interpreter) as cluster:
        try:
            cluster.start()
            with Applications(cluster, commands, judge) as applications:
                is_recovered = True
                _calm_down(cluster)
                for fault in faults:
                    if applications.now() >= seconds or not is_recovered:
                        break
                    is_recovered = _play(fault, cluster, applications, judge)
                end = applications.now()
            if is_recovered and _recover(cluster, judge, lambda: end):
                _check_writes(cluster, judge, judge.written_keys(), end)
                _check_departure(cluster, judge, end)
        finally:
            for node in filter(is_running, cluster.nodes):  # one may be paused
                node.kill()
    return not judge.violations(end), judge.report(end)


def _play(fault: Fault, cluster: NamespaceCluster, applications: Applications, judge: Judge) -> bool:
    """Cause a fault and repair it. Return whether the cluster has recovered."""
    operator, began = Operator(cluster), applications.now()
    victim, peer, description = operator.choose(fault)
    judge.begin_fault(began, description, PAUSE_EXTRA_S if fault.kind == "pause" else 0.0)
    print(f"{time.strftime('%X')} {began:6.1f} s  {description}", flush=True)
    try:
        KINDS[fault.kind][0](operator, victim, peer, fault.seconds)
    except BrokenPromise as broken:
        judge.record_violation(applications.now(), str(broken))
    for node in cluster.nodes:
        if node.process.poll() not in (None, -signal.SIGKILL):
            judge.record_violation(applications.now(), f"{node.folder.name} ended with code {node.process.poll()}")
    keys = judge.written_keys(since=began)
    if is_recovered := _recover(cluster, judge, applications.now):
        _check_writes(cluster, judge, keys, applications.now())
        _calm_down(cluster)
    applications.check()
    for line in describe([each for each in judge.violations(applications.now()) if each.at >= began]):
        print(line, flush=True)
    return is_recovered


def _calm_down(cluster: NamespaceCluster) -> None:
    Operator(cluster).spread_clients()
    time.sleep(CALM_S)


def _recover(cluster: NamespaceCluster, judge: Judge, now: Callable[[], float]) -> bool:
    if not (is_recovered := Operator(cluster).recover()):
        judge.record_violation(now(), f"the cluster did not recover within {RECOVERY_S:.0f} s")
    return is_recovered


def _check_writes(cluster: NamespaceCluster, judge: Judge, keys: list[str], at: float) -> None:
    for node in cluster.nodes:
        for key in keys:
            if not holds(node, key, key):
                judge.record_loss(at, node.folder.name, key)


def _check_departure(cluster: NamespaceCluster, judge: Judge, at: float) -> None:
    """Check that instances end with their connections. Otherwise a cluster that removes nothing would pass."""
    connected = {each.name for each in APPLICATIONS if not each.kind.sends_beats}
    for node in cluster.nodes:
        if not wait_for(lambda node=node: connected.isdisjoint(listed(node, STEADY) or ()), PATIENCE_S):
            judge.record_violation(at, f"{node.folder.name} still lists applications that have ended")
