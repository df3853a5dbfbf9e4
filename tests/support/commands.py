"""Runs commands in the process of the test, and looks at what they print and send."""

import io
import json
import os
import subprocess
import sys
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, chdir, redirect_stderr, redirect_stdout
from pathlib import Path
from tempfile import TemporaryFile
from typing import Any, NamedTuple
from unittest.mock import patch
from urllib.parse import urlencode

import pytest

from nacos_core import cli
from nacos_core.client import values
from nacos_core.client.http.connections import HttpClient
from nacos_core.client.http.requests import Request
from support.patience import PATIENCE_S


class Printed(NamedTuple):
    """The result of a command."""

    code: int
    out: str
    err: str

    def json(self) -> Any:
        assert self.code == 0, self
        return json.loads(self.out)


class Commands:
    """The command line for one server."""

    def __init__(self, url: str, *options: str) -> None:
        self.url, self._options = url, options

    def run(self, *arguments: object, stdin: bytes = b"", is_terminal: bool = False) -> Printed:
        words = [*map(str, arguments), "--server", self.url, "--timeout", str(PATIENCE_S), *self._options]
        with (
            patch.object(sys, "stdin", io.TextIOWrapper(io.BytesIO(stdin))),
            patch.object(sys.stdin, "isatty", lambda: is_terminal),
            redirect_stdout(io.StringIO()) as out,
            redirect_stderr(io.StringIO()) as err,
        ):
            code = _run_main(words)
        return Printed(code, out.getvalue(), err.getvalue())

    def ok(self, *arguments: object, stdin: bytes = b"") -> str:
        """Run a command that must succeed, and return its output."""
        printed = self.run(*arguments, stdin=stdin)
        assert printed.code == 0, printed
        return printed.out

    def refused(self, *arguments: object, code: int = 1, stdin: bytes = b"") -> str:
        """Run a command that must fail, and return all that it has printed."""
        printed = self.run(*arguments, stdin=stdin)
        assert printed.code == code, printed
        return printed.out + printed.err


def run_here(
    arguments: Sequence[str], folder: Path, environment: Mapping[str, str], stdin: str = ""
) -> subprocess.CompletedProcess[str]:
    """Run a command for a server like `forks.run_command`, with real files as its streams, but in this process."""
    with ExitStack() as stack:
        given, output, errors = (stack.enter_context(TemporaryFile("w+", encoding="utf-8", newline="")) for _ in "ioe")
        given.write(stdin)
        given.seek(0)
        stack.enter_context(chdir(folder))
        # Without these, OpenSSL cannot start on Windows and in Wine.
        kept = {name: os.environ[name] for name in ("SYSTEMROOT", "WINEUSERNAME") if name in os.environ}
        stack.enter_context(patch.dict(os.environ, {**kept, **environment}, clear=True))
        with patch.multiple(sys, stdin=given, stdout=output, stderr=errors):
            code = _run_main(list(arguments))
        for stream in (output, errors):
            stream.seek(0)
        return subprocess.CompletedProcess(arguments, code, output.read(), errors.read())


def _run_main(words: list[str]) -> int:
    try:
        return cli.main(words)
    except SystemExit as left:
        return int(left.code or 0)


def record_urls(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Return a list that gets the URL of each HTTP request of the client."""
    urls, stream = list[str](), HttpClient.stream

    def record(client: HttpClient, server: Any, request: Request) -> Any:
        query = f"?{urlencode(request.query)}" if request.query else ""
        urls.append(server.url_of(request.path) + query)
        return stream(client, server, request)

    monkeypatch.setattr(HttpClient, "stream", record)
    return urls


def hide_values(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let all servers answer requests for values as those do that have none."""
    monkeypatch.setattr(values, "VALUE_PATH", "/nacos/v3/admin/cs/unknown")
