"""Porcupine accepts what clients see during kills, pauses, power losses, damage, transfers and snapshots."""

import random
import signal
import time
from collections import Counter
from typing import TYPE_CHECKING

import msgspec
import pytest

from durability.disks import Disk, cut_power
from durability.traffic import IS_LONG, Publishers, Registers
from simulation.history import History
from support.cluster_process import ask, wait_ready
from support.damages import DAMAGES

if TYPE_CHECKING:
    from support.porcupine import Judge

pytestmark = pytest.mark.slow

FAULTS = ("kill", "pause", "power loss", "power loss of all", "damage", "transfer", "snapshot")
OPERATION = "/nacos/v3/admin/core/ops/raft"


def inject(fault: str, disks: list[Disk], rng: random.Random) -> None:
    disk = rng.choice(disks)
    node, stopped = disk.node, disks if fault == "power loss of all" else [disk]
    if fault == "pause":
        node.process.send_signal(signal.SIGSTOP)
        time.sleep(rng.uniform(0.5, 3))
        node.process.send_signal(signal.SIGCONT)
    elif fault == "transfer":
        ask(rng.choice(disks).node, "POST", OPERATION, command="transferLeader", value=node.address)
    elif fault == "snapshot":
        ask(node, "POST", OPERATION, command="doSnapshot")
    else:
        if fault.startswith("power"):
            cut_power(stopped)
        else:
            node.kill()
        if fault == "damage":
            DAMAGES[rng.choice([name for name, each in DAMAGES.items() if each.is_loss])].do(node.data)
        for each in stopped:
            each.node.launch()
    for each in disks:
        wait_ready(each.node)


def with_stale_read(history: History) -> History:
    """Return the history with a read at its end that misses all writes of a key."""
    write = next(call for call in history.calls if call.kind == "write" and call.returned_at is not None)
    end = max(call.returned_at or 0 for call in history.calls)
    changed = History()
    stale = msgspec.structs.replace(write, kind="read", called_at=end + 1, returned_at=end + 2, result=0)
    changed.calls = [*history.calls, stale]
    return changed


def test_history_under_faults_is_linearizable(make_cluster, judge: Judge) -> None:
    cluster, disks = make_cluster(3)
    rng = random.Random(1)
    faults = rng.sample(FAULTS * (8 if IS_LONG else 1), len(FAULTS) * (8 if IS_LONG else 1))
    cluster.start()
    with Registers(cluster.nodes) as registers, Publishers(cluster.nodes) as publishers:
        for fault in faults:
            publishers.wait_for_more(150)
            inject(fault, disks, rng)
    history = registers.history
    answered = Counter(call.kind for call in history.calls if call.returned_at is not None)
    print(f"{len(faults)} faults, answered calls {dict(answered)}, {len(publishers.acknowledged)} further writes")
    assert len(answered) == 3
    verdict, control = judge([history, with_stale_read(history)])
    assert (verdict, control.partition(":")[0]) == ("linearizable", "not linearizable")
    assert [publishers.find_lost(node) for node in cluster.nodes] == [[]] * 3
