"""The programs of this environment."""

import shutil
import subprocess
import sys
import sysconfig
from collections.abc import Iterator
from contextlib import contextmanager

from support.patience import PATIENCE_S
from windows.programs import COMMAND, Program


def run(name: str, *arguments: str) -> str:
    """Run `python`, or a command that a package has installed. Return its output."""
    program = sys.executable if name == "python" else shutil.which(name, path=sysconfig.get_path("scripts"))
    assert program is not None, f"{name} is not installed"
    done = subprocess.run(
        [program, *arguments],
        stdin=subprocess.DEVNULL,
        capture_output=True,
        encoding="utf-8",
        errors="replace",
        timeout=5 * PATIENCE_S,  # an emulator needs minutes for a cluster
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@contextmanager
def serve(*options: str) -> Iterator[Program]:
    """Start a node and wait until it is ready. Kill it at the end."""
    with Program(*COMMAND, *options) as node:
        node.read_until("ready in")
        yield node
