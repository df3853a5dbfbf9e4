"""Files on the disk after an interruption of the first start."""

import random
from pathlib import Path

import msgspec
import pytest
import trio

from nacos_core._core import Log, LogFailed, SimulatedDisk
from nacos_core.errors import StartError
from nacos_core.node import Node, run_node
from nacos_core.node.runtime import Runtime
from nacos_core.settings import Settings
from nacos_core.system.identity import IDENTITY_FILE, Identity


class Disk:
    """Files that are durable at once, and a log whose syncs the test releases."""

    def __init__(self) -> None:
        self.place = Path("somewhere")
        self.files: dict[str, bytes] = {}
        self.log_files = SimulatedDisk(1)
        self.may_sync = trio.Event()

    def open_log(self) -> tuple[Log, Disk]:
        self.log = Log.open_simulated(self.log_files, salt=1)
        return self.log, self

    def read(self, name: str) -> bytes:
        if name not in self.files:
            raise FileNotFoundError(name)
        return self.files[name]

    def replace(self, name: str, content: bytes) -> None:
        self.files[name] = content

    def append(self, name: str, content: bytes) -> None:
        self.files[name] = self.files.get(name, b"") + content

    def rename(self, name: str, new_name: str) -> None:
        self.files[new_name] = self.files.pop(name)

    def remove(self, name: str) -> None:
        self.files.pop(name, None)

    async def wait(self) -> None:
        await self.may_sync.wait()
        while not self.log.begin_sync():  # noqa: ASYNC110 - there is no event for it
            await trio.sleep(0.001)
        self.log.complete_sync()

    @property
    def identity(self) -> Identity:
        return msgspec.json.decode(self.files[IDENTITY_FILE], type=Identity)


async def test_node_starts_after_a_power_failure_before_the_first_sync(autojump_clock: trio.abc.Clock) -> None:
    """The cluster id must not be stored before the log is durable. Otherwise the node would refuse to start."""
    disk = Disk()
    nodes: list[Node] = []
    runtime = Runtime(storage=disk, random_bytes=random.Random(1).randbytes)
    scope = trio.CancelScope()

    async def cut_power() -> None:
        await trio.sleep(1)
        disk.log_files.cut_power()
        nodes[0].abandon()
        scope.cancel()

    try:
        with scope:
            async with trio.open_nursery() as nursery:
                nursery.start_soon(cut_power)
                async with run_node(Settings(port=None), announce=nodes.append, runtime=runtime):
                    pytest.fail("a node without a durable log must not be ready")
    except* LogFailed:
        pass  # closing the log without its disk
    assert disk.identity.cluster_id == ""
    disk.may_sync.set()
    runtime = Runtime(storage=disk, random_bytes=random.Random(2).randbytes)
    async with run_node(Settings(port=None), runtime=runtime) as node:
        assert node.identity.incarnation > 1
        assert disk.identity.cluster_id != ""


async def test_node_with_a_cluster_id_but_no_log_does_not_start() -> None:
    disk = Disk()
    disk.files[IDENTITY_FILE] = msgspec.json.encode(Identity("n1", 1, "the cluster"))
    with pytest.raises(StartError, match="its log is gone"):
        async with run_node(Settings(port=None), runtime=Runtime(storage=disk)):
            pytest.fail("it must not start")
