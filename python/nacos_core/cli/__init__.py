"""The command line: runs one of the commands, or reads the settings and runs a node.

Each command parses its options, calls the public client, and prints.
Functions import the parts of a node where they use them, because commands for a running server must start fast.
"""

import logging
import os
import signal
import sys
from functools import partial
from typing import TYPE_CHECKING, Final, Protocol, runtime_checkable

from nacos_core.cli.catalog import COMPLETION_VARIABLE, TOOLS
from nacos_core.cli.shared.exit_codes import INTERRUPTED
from nacos_core.cli.shared.spellings import put_command_first
from nacos_core.common.addresses import add_brackets
from nacos_core.errors import CoreMissing, NacosCoreError, SettingsError
from nacos_core.system.logs import log_to_stderr
from nacos_core.system.output import output_of
from nacos_core.system.platforms import PLATFORM

if TYPE_CHECKING:
    from nacos_core.node import Node
    from nacos_core.settings import Settings


_logger = logging.getLogger("nacos_core")


class Companion(Protocol):
    """Work beside a node, for example for the platform that runs it."""

    async def accompany(self, node: Node) -> None:
        """Run while the node serves clients. Cancelled when it is to stop."""

    async def before_stop(self, node: Node) -> None:
        """Prepare the end of the node, which still serves clients."""


@runtime_checkable
class Guide(Protocol):
    """A companion that also knows where the other members run."""

    async def guide(self, node: Node) -> None:
        """Run from the moment at which the node has its ports, which is before it is ready, until its end."""


def main(arguments: list[str] | None = None, companion: Companion | None = None) -> int:
    """Run the command line until it ends, SIGTERM or Ctrl-C. ``companion`` works beside the node of ``serve``.

    Returns:
        0: success; 1: the node failed, or the core is missing; 2: invalid settings. Commands have their own exit
        codes (``cli.shared.exit_codes``).
    """
    arguments = put_command_first(sys.argv[1:] if arguments is None else arguments, TOOLS)
    try:
        if arguments and arguments[0] in TOOLS:
            return _use(arguments[0], arguments[1:])
        from nacos_core.cli.program import Program, build_serve

        if instruction := os.environ.get(COMPLETION_VARIABLE):
            return Program().complete(instruction)
        PLATFORM.prepare_streams()
        return build_serve(partial(_start, companion), shows_all="--help-all" in arguments)(arguments)
    except CoreMissing as error:
        _report_failure(str(error), "text")
        return 1


def find_tool(arguments: list[str]) -> str:
    """Return the first word of a command line, behind any options that stand before it."""
    return next(iter(put_command_first(arguments, TOOLS)), "")


def _start(companion: Companion | None, flags: dict[str, object]) -> int:
    if flags.get("version"):
        from nacos_core import __version__

        print(f"nacos-core {__version__}")
        return 0
    from nacos_core import limits, settings
    from nacos_core.common.wording import HTTP
    from nacos_core.system.memory import return_large_buffers

    log_format = "text"
    try:
        chosen = settings.load(flags, os.environ)
        log_format = chosen.log_format
        log_to_stderr(chosen.log_level, chosen.log_format)
        output_of(sys.stdout)  # now, so that the load of the data counts the stack of its thread
        return_large_buffers()
        sys.setswitchinterval(limits.SWITCH_SECONDS)
        return _run(chosen, companion)
    except (NacosCoreError, OSError) as error:
        _report_failure(HTTP.render(error), log_format)
        return 2 if isinstance(error, SettingsError) else 1


def _report_failure(reason: str, log_format: str) -> None:
    if log_format == "json":
        _logger.critical(reason)
    else:
        output_of(sys.stderr).write_line(f"nacos-core: {reason}")


def _use(tool: str, arguments: list[str]) -> int:
    if os.getpid() == 1:  # the system drops its signals while it has no handler, and the imports take a while
        signal.signal(PLATFORM.termination_signal, lambda number, _: sys.exit(128 + number))
    from importlib import import_module

    from nacos_core.cli.shared import streams

    streams.prepare()
    try:
        code: int = import_module(TOOLS[tool]).main(arguments)
        sys.stdout.flush()
        return code
    except KeyboardInterrupt:  # before the command handles signals itself
        return INTERRUPTED
    except BrokenPipeError:  # the reader of the pipe has closed it
        _drop_output()
        return 0


def _run(chosen: Settings, companion: Companion | None) -> int:
    from nacos_core.system.memory import pause_gc

    with pause_gc():
        import trio

        import nacos_core.node  # noqa: F401 - most of the start is this import
        from nacos_core._core import LogError, LogFailed
        from nacos_core.system.resources import raise_descriptor_limit

    raise_descriptor_limit()
    try:
        trio.run(_serve, chosen, companion)
    except LogFailed as error:
        _report_failure(f"the node stopped, as the log cannot be used any more: {error}", chosen.log_format)
        return 1
    except LogError as error:
        _report_failure(str(error), chosen.log_format)
        return 1
    return 0


async def _serve(chosen: Settings, companion: Companion | None) -> None:
    import signal

    import trio

    from nacos_core.node import run_node
    from nacos_core.system.memory import freeze_gc
    from nacos_core.system.service_manager import notify

    serving: trio.CancelScope | None = None

    async def stop_at_a_signal() -> None:
        async for number in signals:
            _logger.debug("%s: stopping", signal.Signals(number).name)
            notify("STOPPING=1")
            if serving is None or serving.cancel_called:
                nursery.cancel_scope.cancel()
            else:
                serving.cancel()  # the node stops in order: other members take its leadership and its clients

    def announce(node: Node) -> None:
        _announce(node)
        if isinstance(companion, Guide):
            nursery.start_soon(companion.guide, node)

    failure: Exception | None = None
    with trio.open_signal_receiver(*PLATFORM.stop_signals) as signals:
        # Receive signals before the node starts, because the replay of a long log takes time and must be interruptible.
        async with trio.open_nursery() as nursery:
            nursery.start_soon(stop_at_a_signal)
            try:
                async with run_node(chosen, announce=announce) as node:
                    if node.generated_password is not None:
                        say(f"password of the administrator nacos (shown only once): {node.generated_password}")
                    _announce_ready(chosen.log_format)
                    notify(f"READY=1\nSTATUS=serving clients on port {node.http_port}")
                    freeze_gc()
                    with trio.CancelScope() as serving:
                        if companion is not None:
                            await companion.accompany(node)
                        await trio.sleep_forever()
                    if companion is not None:
                        await companion.before_stop(node)
                    await node.drain()
            except Exception as error:
                failure = error  # raised below, because the nursery would wrap it in an exception group
            nursery.cancel_scope.cancel()
    if failure is not None:
        raise failure


_AUTHENTICATION: Final = {
    True: "on",
    False: "off",
    "console": "on for people, off for applications",
    "observe": "on for people, observed for applications",
}
_IN_BROWSERS: Final = {"0.0.0.0": "127.0.0.1", "[::]": "[::1]"}
"""Browsers cannot open the addresses that stand for all interfaces."""


def _announce(node: Node) -> None:
    """Show version, addresses and settings: one log record for machines, some lines for people."""
    from nacos_core import __version__
    from nacos_core.features.console.api.pages import is_built
    from nacos_core.settings import changed_options

    host = add_brackets(node.host)
    scheme = "http" if node.settings.tls_cert is None else "https"
    place = f":{node.http_port}{node.settings.context_path}"
    http, grpc, data = f"{scheme}://{host}{place}", f"{host}:{node.grpc_port}", str(node.data.resolve())
    has_console = node.settings.console and is_built()
    console_place = f":{node.settings.console_port or node.http_port}{node.settings.context_path}"
    console = f"{scheme}://{_IN_BROWSERS.get(host, host)}{console_place}/ui/" if has_console else "off"
    changed = changed_options(node.settings)
    if not sys.stderr.isatty():
        fields = {"version": __version__, "http": http, "grpc": grpc, "console": console, "data": data}
        _logger.info(
            "nacos-core %s starts: HTTP %s, gRPC %s, console %s, data folder %s, settings %s",
            __version__,
            http,
            grpc,
            console,
            data,
            " ".join(f"{name}={value}" for name, value in changed.items()) or "as by default",
            extra={"fields": fields | {"settings": changed}},
        )
    if node.settings.log_format == "json":
        return
    say(f"nacos-core {__version__}")
    say(f"HTTP {http}, gRPC {grpc}{' with TLS' if scheme == 'https' else ''}")
    if node.dns_port is not None:
        say(f"DNS {host}:{node.dns_port}, names end with .nacos")
    say(f"console {console}")
    say(f"data folder {data}")
    say(f"authentication {_AUTHENTICATION[node.settings.auth or False]}")


def _announce_ready(log_format: str) -> None:
    from nacos_core.system import clock

    line = f"ready in {clock.process_age_ms()} ms"
    if log_format == "json":
        _logger.info(line)
    else:
        say(line)


def say(line: str) -> None:
    """Print a line, without waiting for its reader."""
    output_of(sys.stdout).write_line(line)


def _drop_output() -> None:
    os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
