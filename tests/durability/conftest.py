"""Real processes on real file systems, seen from outside. See "Tests of durability" in development/contributing.md."""

import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from durability.disks import Disk
from support.cluster_process import ClusterProcess
from support.porcupine import judge
from support.tools import need

__all__ = ["judge"]


@pytest.fixture
def make_cluster(tmp_path: Path) -> Iterator[Callable[..., tuple[ClusterProcess, list[Disk]]]]:
    """Return a function that makes a cluster whose members have a disk each. One member is a single node."""
    need("mkfs.ext4", "mount", "cc")
    if os.geteuid() != 0:
        pytest.skip("needs root, to mount file systems")

    def make(count: int, *arguments: str) -> tuple[ClusterProcess, list[Disk]]:
        cluster, disks = ClusterProcess(tmp_path, *arguments, count=count), []
        for node in cluster.nodes:
            node.arguments = node.arguments if count > 1 else list(arguments)
            disks.append(Disk(node))
            mounted.callback(disks[-1].unmount)
        return cluster, disks

    with ExitStack() as mounted:
        yield make
