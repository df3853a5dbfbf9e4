"""``nacos-core run``."""

import re
import signal
from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Final

import click

from nacos_core.cli.agents.options import Opening, as_application, share_login
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import argument, command, option
from nacos_core.cli.shared.remote import ServerOptions
from nacos_core.domain.naming.drain_limits import WAIT_SECONDS_MAX
from nacos_core.system.platforms import PLATFORM

if TYPE_CHECKING:
    from nacos_core import Client
    from nacos_core.cli.shared.printer import Printer

_CACHES_HELP: Final = "after the drain, wait this long for callers (5s; 40s if Java subscribes; in a pod, below 25s)"
_EPILOG: Final = "The exit code is that of the process, 128 plus its signal, or 126 or 127 if it cannot be started."
_of_instance: Final = partial(option, section="registration")


def _read_service(text: str) -> tuple[str, int]:
    name, _, port = text.rpartition(":")
    if not name or not port.isdecimal() or not 0 < int(port) < 65536:
        raise click.BadParameter(f"{text!r} is not SERVICE:PORT")
    return name, int(port)


def _read_health_url(text: str) -> str:
    if not re.fullmatch(r"(https?://[^/\s]+|/)\S*", text):
        raise click.BadParameter(f"{text!r} is neither a path such as /health nor a URL with http or https")
    return text


def _read_signal(text: str) -> int:
    for each in signal.Signals:
        if text.upper() in (each.name, each.name.removeprefix("SIG"), str(each.value)):
            if each not in (*PLATFORM.stop_signals, *PLATFORM.passed_signals):
                raise click.BadParameter(f"{each.name} cannot be held back for a drain")
            return each
    raise click.BadParameter(f"{text!r} is no signal such as QUIT")


def _end_by_interrupt() -> None:
    """A shell ends its script only if SIGINT has killed the command. The exit code 130 is not enough."""
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    signal.raise_signal(signal.SIGINT)


@command("run", takes_program=True, epilog=_EPILOG)
@argument("program", metavar="-- PROGRAM...", nargs=-1, required=True)
@option(
    "--env", metavar="DATA_ID", type=kinds.filled, multiple=True, help="configuration with variables; a later one wins"
)
@option("--allow", metavar="NAME", multiple=True, help="let it set a variable such as PATH; may be repeated")
@option("--lock", metavar="NAME", type=kinds.filled, help="run the program only while this process leads")
@option("--stop-signal", metavar="NAME", type=_read_signal, help="stops the program gracefully, such as QUIT for nginx")
@_of_instance("--register", metavar="SERVICE:PORT", type=_read_service, multiple=True, help="may be repeated")
@_of_instance(
    "--health-url", metavar="URL", type=_read_health_url, help="register only while this URL or path answers with 2xx"
)
@_of_instance(
    "--ip", envvar="NACOS_CORE_INSTANCE_IP", help="address for callers (default: that on the way to the server)"
)
@_of_instance("--cluster", metavar="NAME", default="DEFAULT", help="cluster of the instance (DEFAULT)")
@_of_instance(
    "--weight", metavar="WEIGHT", type=kinds.number(0, 10_000), default=1.0, help="share of the requests (1.0)"
)
@_of_instance("--metadata", metavar="NAME=VALUE", type=kinds.pair, multiple=True, help="may be repeated")
@_of_instance(
    "--wait-for-caches",
    "cache_seconds",
    metavar="TIME",
    type=kinds.seconds(0, WAIT_SECONDS_MAX),
    help=_CACHES_HELP,
)
@as_application
def main(
    out: Printer,
    server: ServerOptions,
    opening: Opening,
    program: Sequence[str],
    env: Sequence[str],
    allow: Sequence[str],
    register: Sequence[tuple[str, int]],
    lock: str | None,
    stop_signal: int | None,
    group: str,
    **instance: Any,
) -> int:
    """Start a process with the variables of a configuration, and register it while its port answers."""
    import anyio

    from nacos_core.cli.agents.registration import Registration
    from nacos_core.cli.agents.supervision import Supervisor
    from nacos_core.cli.agents.variables import load_variables

    if instance["health_url"] and not register:
        raise click.UsageError("--health-url needs --register")
    supervisor: Supervisor | None = None

    async def load(client: Client) -> dict[str, str]:
        return login | await load_variables(out, client, env, group, allow)

    async def work() -> int:
        nonlocal supervisor
        async with opening as client:
            ports = [Registration(out, client, server, *each, group, **instance) for each in register]
            supervisor = Supervisor(out, ports, stop_signal)
            start = partial(supervisor.run, program, partial(load, client))
            if lock is None:
                return await start()
            async with client.locks.lead(lock, on_change=supervisor.follow_lead) as leader:
                return await start(leader)

    try:
        with share_login() as login:
            return anyio.run(work)
    finally:
        if supervisor and supervisor.is_interrupted:
            _end_by_interrupt()
