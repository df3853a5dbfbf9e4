"""Disks that can lose their power: ext4 on a loop device. This needs root."""

import fcntl
import os
import struct
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from support.cluster_process import is_running

if TYPE_CHECKING:
    from support.node_process import NodeProcess

DISK_BYTES = 1024**3
_SHUT_DOWN = 0x8004587D
"""EXT4_IOC_SHUTDOWN"""
_WITHOUT_JOURNAL_FLUSH = 2
_NO_SYNC = "int fsync(int descriptor) { return 0; }\nint fdatasync(int descriptor) { return 0; }\n"


class Disk:
    """A file system at the data folder of a node."""

    def __init__(self, node: NodeProcess) -> None:
        self.node = node
        self._image = node.folder / "disk.img"
        with self._image.open("wb") as image:
            image.truncate(DISK_BYTES)
        subprocess.run(["mkfs.ext4", "-q", self._image], check=True)
        node.data.mkdir()
        self._mount()

    def stop_writing(self) -> None:
        """Let nothing more reach the device, neither cached pages nor the journal."""
        folder = os.open(self.node.data, os.O_RDONLY)
        try:
            fcntl.ioctl(folder, _SHUT_DOWN, struct.pack("I", _WITHOUT_JOURNAL_FLUSH))
        finally:
            os.close(folder)

    def boot(self) -> None:
        """Mount a copy of the device. A mount namespace of another test may keep the stopped file system alive."""
        self.unmount()
        stopped = self._image.rename(self._image.with_suffix(".stopped"))
        subprocess.run(["cp", "--sparse=always", stopped, self._image], check=True)
        stopped.unlink()
        self._mount()

    def unmount(self) -> None:
        if is_running(self.node):
            self.node.kill()
        subprocess.run(["umount", self.node.data], check=True)

    def _mount(self) -> None:
        # The timer of the journal would otherwise hide a missing sync of the node.
        subprocess.run(["mount", "-o", "loop,commit=600,noauto_da_alloc", self._image, self.node.data], check=True)


def cut_power(disks: Sequence[Disk]) -> None:
    """End the nodes of these disks in the middle of their work. Unsynced data is lost."""
    for disk in disks:
        disk.stop_writing()
    for disk in disks:
        disk.boot()


def ignore_syncs(node: NodeProcess, folder: Path) -> None:
    """Let the next starts of a node sync nothing, as on a disk that lies."""
    library = folder / "no_sync.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-o", library, "-"], input=_NO_SYNC, text=True, check=True)
    node.environment["LD_PRELOAD"] = str(library)
    node.use(sys.executable, may_fork=False)  # only a new program loads the library
