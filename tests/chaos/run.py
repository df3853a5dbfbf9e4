"""One run: a cluster, its applications, and one fault after another."""

import signal
import sys
import time
from collections.abc import Callable, Iterable
from math import inf
from pathlib import Path

from chaos.applications import APPLICATIONS, BOUNDS_S, STEADY, Applications, build_applications, listed
from chaos.faults import KINDS, RECOVERY_S, BrokenPromise, Fault, Operator, holds, wait_for
from chaos.judge import Judge, describe
from chaos.memory import MemoryWatch, read_own_mib
from chaos.security import Security
from support.cluster_process import ClusterProcess, is_running
from support.network_namespaces import NamespaceCluster, require_namespaces
from support.patience import PATIENCE_S
from support.tools import need

CALM_S = 3.5
"""Time before each fault. A Java client that was moved registers again within 3 s."""
SAMPLE_S = 10.0
SAMPLES_PER_MOVE = 6
"""While the memory is watched, clients change their members about as often as between faults."""
PAUSE_EXTRA_S = 10.0
"""Added to the bounds during a pause: a Java client needs up to 26 s to leave a member that is silent."""


def run(
    faults: Iterable[Fault],
    folder: Path,
    seconds: float = inf,
    count: int = 3,
    interpreter: str = sys.executable,
    *,
    has_auth: bool = False,
    has_tls: bool = False,
    watch_s: float = 0.0,
    slack_s: float = 0.0,
) -> tuple[bool, str]:
    """Cause the faults until `seconds` have passed, then watch the memory for `watch_s` seconds.

    Return whether all promises held, and the report. `slack_s` extends the promised times.
    """
    require_namespaces()
    need("tc")
    commands = build_applications()  # may download, so not in the new network
    judge = Judge({client: bound_s + slack_s for client, bound_s in BOUNDS_S.items()})
    with NamespaceCluster(folder, count=count, interpreter=interpreter) as cluster:
        try:
            security = Security(cluster, has_auth=has_auth, has_tls=has_tls)
            security.prepare_members()
            cluster.start()
            security.create_user()
            with Applications(cluster, commands, judge, security) as applications:
                operator, is_recovered = Operator(cluster, allows_overload=slack_s > 0), True
                _calm_down(cluster)
                for fault in faults:
                    if applications.now() >= seconds or not is_recovered:
                        break
                    is_recovered = _play(fault, operator, cluster, applications, judge)
                    if is_recovered:
                        security.log_in()
                if is_recovered and watch_s:
                    _watch_memory(cluster, applications, judge, watch_s)
                end = applications.now()
            if is_recovered and _recover(cluster, judge, lambda: end):
                check_writes(cluster, judge, judge.written_keys(), end)
                check_departure(cluster, judge, end)
        finally:
            for node in filter(is_running, cluster.nodes):  # one may be paused
                node.kill()
    return not judge.violations(end), judge.report(end)


def _play(
    fault: Fault, operator: Operator, cluster: NamespaceCluster, applications: Applications, judge: Judge
) -> bool:
    """Cause a fault and repair it. Return whether the cluster has recovered."""
    began = applications.now()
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
        check_writes(cluster, judge, keys, applications.now())
        _calm_down(cluster)
        for name, mib in _measure(cluster).items():
            judge.record_memory(name, mib)
    applications.check()
    for line in describe([each for each in judge.violations(applications.now()) if each.at >= began]):
        print(line, flush=True)
    return is_recovered


def _watch_memory(cluster: NamespaceCluster, applications: Applications, judge: Judge, seconds: float) -> None:
    """Sample the memory while the applications work and change their members. A restart would hide a creep."""
    judge.end_faults(began := applications.now())
    print(f"{time.strftime('%X')} {began:6.1f} s  no faults for {seconds:.0f} s", flush=True)
    applications.adds_data = False
    rounds: list[dict[str, float]] = []
    while applications.now() < began + seconds or len(rounds) < 4:
        if len(rounds) % SAMPLES_PER_MOVE == 0:
            Operator(cluster).spread_clients(shift=len(rounds) // SAMPLES_PER_MOVE + 1)
        time.sleep(SAMPLE_S)
        rounds.append(_measure(cluster))
    applications.check()
    for name in (node.folder.name for node in cluster.nodes):
        if all(name in each for each in rounds):
            watch = MemoryWatch([each[name] for each in rounds], applications.now() - began)
            judge.record_watch(applications.now(), name, watch)
        else:
            judge.record_violation(applications.now(), f"{name} has ended")


def _measure(cluster: NamespaceCluster) -> dict[str, float]:
    """Print and return the memory of the running members in MiB."""
    found = {node.folder.name: read_own_mib(node.process.pid) for node in filter(is_running, cluster.nodes)}
    print(f"{'':19}memory: {', '.join(f'{mib:.1f}' for mib in found.values())} MiB", flush=True)
    return found


def _calm_down(cluster: NamespaceCluster) -> None:
    Operator(cluster).spread_clients()
    time.sleep(CALM_S)


def _recover(cluster: NamespaceCluster, judge: Judge, now: Callable[[], float]) -> bool:
    if not (is_recovered := Operator(cluster).recover()):
        judge.record_violation(now(), f"the cluster did not recover within {RECOVERY_S:.0f} s")
    return is_recovered


def check_writes(cluster: ClusterProcess, judge: Judge, keys: list[str], at: float) -> None:
    for node in cluster.nodes:
        for key in keys:
            if not holds(node, key, key):
                judge.record_loss(at, node.folder.name, key)


def check_departure(cluster: ClusterProcess, judge: Judge, at: float) -> None:
    """Check that instances end with their connections. Otherwise a cluster that removes nothing would pass."""
    connected = {each.name for each in APPLICATIONS if not each.kind.sends_beats}
    for node in cluster.nodes:
        if not wait_for(lambda node=node: connected.isdisjoint(listed(node, STEADY) or ()), PATIENCE_S):
            judge.record_violation(at, f"{node.folder.name} still lists applications that have ended")
