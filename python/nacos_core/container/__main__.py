"""``python -m nacos_core.container``: run a node in a container, or the command that the arguments name."""

import logging
import os
import signal
import socket
import sys
from pathlib import Path
from typing import TYPE_CHECKING

from nacos_core.container.variables import translate
from nacos_core.errors import NacosCoreError, SettingsError
from nacos_core.system.logs import JsonLine
from nacos_core.tools import TOOLS

if TYPE_CHECKING:
    from nacos_core.cli import Companion


def main(arguments: list[str]) -> int:
    """Run the container until it is stopped. Return the exit code of ``nacos-core``."""
    from nacos_core import cli

    if arguments and arguments[0] in TOOLS:
        return cli.main(arguments)
    # The kernel ignores SIGTERM for the first process of a container until the program handles it.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    signal.signal(signal.SIGUSR1, signal.SIG_IGN)  # of preStop: a node that is still starting has nothing to hand over
    try:
        companion = _prepare()
    except SettingsError as error:
        say(str(error))
        return 2
    except (NacosCoreError, OSError) as error:
        say(str(error))
        return 1
    return cli.main(arguments, companion)


def _prepare() -> "Companion | None":
    """Set the variables of this server. Return the companion that a node in Kubernetes needs."""
    data = Path(os.environ.setdefault("NACOS_CORE_DATA", "nacos-data"))
    check_data_folder(data)
    if "STATEFULSET_NAME" in os.environ:
        from nacos_core.container.kubernetes import prepare

        return prepare(os.environ, data, say)
    translation = translate(os.environ, is_own_host)
    for note in translation.notes:
        say(note)
    os.environ.update(translation.settings)
    return None


def check_data_folder(data: Path) -> None:
    """Check that the volume is writable: engines create missing folders for root, and the image is not root.

    Raises:
        SettingsError: it is not; the message says how to correct this.
    """
    if data.is_dir() and not os.access(data, os.W_OK | os.X_OK):
        user, group = os.getuid(), os.getgid()
        raise SettingsError(
            f"user {user} of this container cannot write to {data}, which belongs to user {data.stat().st_uid}: run "
            f"`chown -R {user}:{group}` for the mounted folder on the host, or use a named volume"
        )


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
        line = JsonLine().format(logging.LogRecord("nacos_core.container", logging.WARNING, "", 0, text, (), None))
    print(line, file=sys.stderr, flush=True)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
