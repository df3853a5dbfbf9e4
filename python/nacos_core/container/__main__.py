"""``python -m nacos_core.container``: run a node in a container, or the command that the arguments name."""

import logging
import os
import signal
import socket
import sys
from pathlib import Path

from nacos_core.cli import Companion
from nacos_core.cli.catalog import TOOLS
from nacos_core.common.wording import HTTP
from nacos_core.container.volume import check_data_folder, check_replaces_database, find_data_of_nacos
from nacos_core.errors import NacosCoreError, SettingsError
from nacos_core.system.logs import JsonLine


def main(arguments: list[str]) -> int:
    """Run the container until it is stopped. Return the exit code of ``nacos-core``."""
    is_command = bool(arguments) and arguments[0] in TOOLS
    _exit_at_sigterm(128 + signal.SIGTERM if is_command else 0)
    from nacos_core import cli

    if is_command:
        return cli.main(arguments)
    signal.signal(signal.SIGUSR1, signal.SIG_IGN)  # of preStop: a node that is still starting has nothing to hand over
    try:
        companion = _prepare(arguments)
    except SettingsError as error:
        say(HTTP.render(error))
        return 2
    except (NacosCoreError, OSError) as error:
        say(HTTP.render(error))
        return 1
    return cli.main(arguments, companion)


def _exit_at_sigterm(code: int) -> None:
    """Handle SIGTERM until the node or the command does.

    The kernel drops a signal that the first process of a container does not handle, unless it is blocked. So the
    image blocks it while Python starts. An exception would not do: Python ignores those of callbacks during imports.
    """
    signal.signal(signal.SIGTERM, lambda *_: os._exit(code))
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGTERM])


def _prepare(arguments: list[str]) -> Companion | None:
    """Set the variables of this server. Return the companion that a node in Kubernetes needs."""
    from nacos_core.cli.shared.own_node import OwnNode
    from nacos_core.container.variables import find_homes, read_own, translate

    data = Path(os.environ.setdefault("NACOS_CORE_DATA", "nacos-data"))
    if found := find_data_of_nacos(data):
        say(
            f"{data} contains data of Nacos ({', '.join(found)}), which this server neither reads nor changes. To copy "
            "it, start Nacos with that data and run `nacos-core migrate http://NACOS:8848` "
            "(docs/guides/move-from-nacos.md)"
        )
    check_data_folder(data)
    translation = translate(os.environ, is_own_host, find_homes(os.environ), arguments)
    for note in translation.notes:
        say(note)
    for name in translation.removed:
        del os.environ[name]
    os.environ.update(translation.settings)
    if not {"-h", "--help", "--help-all", "--version"} & {*arguments}:
        own = read_own(os.environ, arguments)
        if translation.database and (warning := check_replaces_database(Path(own["DATA"]), translation.database)):
            say(warning)
        OwnNode.from_settings(own).save(data)
    if "STATEFULSET_NAME" in os.environ:
        from nacos_core.container.kubernetes import prepare

        return prepare(os.environ, data, say)
    return None


def is_own_host(host: str) -> bool:
    """Return whether a host name or address belongs to this container. It sends nothing to that host."""
    if host.split(".")[0] == socket.gethostname().split(".")[0].lower():
        return True
    try:
        found = socket.getaddrinfo(host, 0, type=socket.SOCK_DGRAM)
    except OSError:  # the name of a container that does not run yet
        return False
    for family, kind, protocol, _, address in found:
        try:
            with socket.socket(family, kind, protocol) as own:
                own.bind(address)  # only possible with addresses of this container
                return True
        except OSError:
            continue
    return False


def say(text: str) -> None:
    """Print a message to the log of the container."""
    line = f"nacos-core: {text}"
    if os.environ.get("NACOS_CORE_LOG_FORMAT", "").lower() == "json":
        record = logging.LogRecord(
            "nacos_core.container", logging.WARNING, pathname="", lineno=0, msg=text, args=(), exc_info=None
        )
        line = JsonLine().format(record)
    print(line, file=sys.stderr, flush=True)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
