"""Runs nacos-core in forks of one process that has imported everything, because imports take most of a start.

Each command and each node still has its own process, streams, folder and environment. The interpreters of the
releases run this file too, so it uses only the standard library and the entry point of the command.
"""

import atexit
import json
import os
import select
import signal
import socket
import sys
import warnings
from contextlib import suppress
from typing import Any, NoReturn

LENGTH_BYTES = 4
LIBRARIES = (
    "anyio._backends._asyncio",
    "encodings.idna",
    "h2.connection",
    "httpcore2",
    "httpx2",
    "jinja2",
    "rich.table",
    "yaml",
)
FOLDERS = (
    "client",
    "consensus",
    "domain",
    "features",
    "migration",
    "node",
    "results",
    "config_folders",
    "server",
    "system",
    "testing",
    "cli",
)
"""Of the package. Nodes and commands normally import most of these modules only when they need them."""
FULL_COST = {"HASH_COST_OF_TESTS": "full"}
"""Environment of nodes whose password hashes cost as much as in the product, for tests of the duration of logins."""


def use_quick_hashes() -> None:
    """Make new password hashes cheap: many tests log in.

    A hash contains its costs, so every node can verify it.
    """
    from nacos_core.features.accounts import passwords

    passwords.MEMORY_KIB = 64  # type: ignore[misc]


def serve(requests: socket.socket) -> None:
    """Start one process per message until the other side closes the socket.

    Each message comes with the standard streams of the process, and a pipe that gets its id and then its exit code.
    """
    reports: dict[int, int] = {}
    woken, wake = os.pipe()
    os.set_blocking(wake, False)
    signal.signal(signal.SIGCHLD, lambda *_: None)
    signal.set_wakeup_fd(wake, warn_on_full_buffer=False)
    while True:
        ready, _, _ = select.select([requests, woken], [], [])
        if woken in ready:
            os.read(woken, 4096)
            _report_ended(reports)
        if requests not in ready:
            continue
        length, descriptors, _, _ = socket.recv_fds(requests, LENGTH_BYTES, 4)
        if not length:
            return
        message = requests.recv(int.from_bytes(length, "big"), socket.MSG_WAITALL)
        *streams, report = descriptors
        process_id = os.fork()
        if not process_id:
            signal.set_wakeup_fd(-1)
            signal.signal(signal.SIGCHLD, signal.SIG_DFL)
            for descriptor in (woken, wake, report, requests.detach(), *reports.values()):
                os.close(descriptor)
            _run(json.loads(message), streams)
        os.write(report, b"%d\n" % process_id)
        reports[process_id] = report
        for stream in streams:
            os.close(stream)


def _report_ended(reports: dict[int, int]) -> None:
    while reports:
        process_id, status = os.waitpid(-1, os.WNOHANG)
        if not process_id:
            return
        report = reports.pop(process_id)
        with suppress(BrokenPipeError):  # nobody is interested any more
            os.write(report, b"%d\n" % os.waitstatus_to_exitcode(status))
        os.close(report)


def _run(command: dict[str, Any], streams: list[int]) -> NoReturn:
    for number, stream in enumerate(streams):
        os.dup2(stream, number)
    for stream in streams:
        os.close(stream)
    os.environ.clear()
    os.environ.update(command["environment"])
    os.chdir(command["folder"])
    sys.stdin, sys.stdout, sys.stderr = (open(number, mode) for number, mode in enumerate("rww"))  # noqa: SIM115
    if os.environ.get("PYTHONUNBUFFERED"):
        for output in (sys.stdout, sys.stderr):
            output.reconfigure(line_buffering=True)
    if command["is_strict"]:
        warnings.simplefilter("error")
    if not FULL_COST.items() <= os.environ.items():
        with suppress(ImportError):  # the first releases have the module elsewhere
            use_quick_hashes()
    try:
        _Exit.code = main(command["arguments"])
    except SystemExit as end:
        _Exit.code = end.code or 0
    sys.exit()


class _Exit:
    """Ends a process after its threads and exit handlers. Freeing all modules would take longer than most commands."""

    code: Any = 1

    @classmethod
    def leave(cls) -> NoReturn:
        sys.stdout.flush()
        sys.stderr.flush()
        os._exit(cls.code)


if __name__ == "__main__":
    atexit.register(_Exit.leave)  # before those of libraries, because the first handler runs last

    import gc
    from importlib import import_module
    from pathlib import Path

    gc.disable()

    import nacos_core
    from nacos_core.cli import main
    from nacos_core.errors import NacosCoreError

    for module in LIBRARIES:
        with suppress(ImportError):  # in a release that does not use it
            import_module(module)
    package = Path(nacos_core.__file__).parent
    for path in sorted(path for folder in FOLDERS for path in (package / folder).rglob("[a-z]*.py")):
        with suppress(ImportError, NacosCoreError):  # an extra is missing
            import_module(".".join(path.relative_to(package.parent).with_suffix("").parts))
    gc.freeze()
    gc.enable()
    serve(socket.socket(fileno=int(sys.argv[1])))
