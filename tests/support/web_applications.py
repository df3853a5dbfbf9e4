"""Web applications under real servers, and the wait for their states."""

import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from support.node_process import clean_environment


@contextmanager
def serve(folder: Path, server_url: str, command: str) -> Iterator[subprocess.Popen[bytes]]:
    """Run ``python -m COMMAND`` in a folder. It must print no traceback."""
    environment = clean_environment() | {"NACOS_CORE_SERVER": server_url}
    path = folder / f"output-{time.monotonic_ns()}"
    with path.open("wb") as output:
        process = subprocess.Popen(
            [sys.executable, "-m", *command.split()],
            cwd=folder,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            start_new_session=True,
        )
    try:
        yield process
    finally:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()
        print(printed := path.read_text())
    assert "Traceback" not in printed
