"""Runs the application in `spring/` as a process. Tests query it over HTTP and end it with a signal."""

import json
import re
import signal
import subprocess
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Self
from urllib.request import urlopen

from harness import START_TIMEOUT_S, ClientError, client_environment
from java_build import SPRING
from scenarios import wait_until
from support.patience import PATIENCE_S

FOLDERS = ("user.home", "java.io.tmpdir", "JM.LOG.PATH", "JM.SNAPSHOT.PATH")
"""Properties for the folders that Java and the SDK write to."""
ENDED_BY_SIGTERM = 128 + signal.SIGTERM
"""Exit code of a JVM that shuts down after SIGTERM."""


class SpringApplication:
    """One application with `settings` as its arguments; all files that it writes are in `folder`."""

    def __init__(self, command: list[str], folder: Path, settings: Mapping[str, str]) -> None:
        self.port = 0
        folder.mkdir(parents=True)
        self._log = folder / "log"
        java, *program = command
        # The SDK reads the last two properties when its classes are loaded.
        kept_here = [f"-D{name}={folder}" for name in FOLDERS]
        given = {"spring.config.location": str(SPRING / "application.yaml")} | dict(settings)
        with self._log.open("wb") as log:
            self._process = subprocess.Popen(
                [java, *kept_here, *program, *(f"--{name}={value}" for name, value in given.items())],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=subprocess.STDOUT,
                cwd=folder,
                env=client_environment(folder),
            )

    def wait_ready(self) -> Self:
        """Wait until the application has printed its port, and return the application."""

        def has_port() -> bool:
            found = re.search(r"^ready on port (\d+)$", self.log(), re.MULTILINE)
            self.port = int(found[1]) if found else 0
            assert self._process.poll() is None, f"the application ended: {self.log()[-3000:]}"
            return bool(found)

        wait_until(has_port, START_TIMEOUT_S, "the application is ready")
        return self

    def log(self) -> str:
        return self._log.read_text(errors="replace")

    def ask(self, path: str) -> Any:
        """Return the JSON response to a GET request; raise ClientError if it fails."""
        try:
            with urlopen(f"http://127.0.0.1:{self.port}{path}", timeout=PATIENCE_S) as answer:
                return json.loads(answer.read())
        except OSError as error:
            raise ClientError(f"{path}: {error}; the log ends: {self.log()[-3000:]}") from error

    def end(self) -> int:
        """End the application with SIGTERM, as an operator does, and return its exit code."""
        self._process.terminate()
        return self._process.wait(PATIENCE_S)

    def close(self) -> None:
        """Kill the application if it is still running."""
        if self._process.poll() is None:
            self._process.kill()
        self._process.wait()
