"""``nacos-core dev``: a node for development and tests."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final

import click

from nacos_core import settings
from nacos_core.cli.dev.options import PASSWORD, Options
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import command, flag, option
from nacos_core.errors import SettingsError
from nacos_core.system.hosts import resolve
from nacos_core.system.platforms import PLATFORM

if TYPE_CHECKING:
    from nacos_core.cli.shared.printer import Printer

_EPILOG: Final = (
    "Ctrl-C, SIGTERM and SIGHUP stop the node. The manual (docs/reference/testing.md) has examples for "
    "JUnit, Go, Node.js and GitHub Actions."
)
_PORT_HELP: Final = "HTTP port; gRPC uses this port + 1000; 0 picks a free pair (8848)"
_HOST_HELP: Final = f"loopback addresses to listen on, separated by commas ({settings.LOOPBACK})"
_AUTH_HELP: Final = f"require a login as nacos, with the password {PASSWORD} or that in NACOS_CORE_ADMIN_PASSWORD (off)"


def _parser_of(name: str) -> Callable[[str], Any]:
    """Return the parser of an option of ``serve``."""
    parse = next(option.parse for option in settings.OPTIONS if option.name == name)

    def read(text: str) -> object:
        try:
            return parse(text)
        except ValueError as error:
            raise click.BadParameter(f"{text!r} {error}") from None

    return read


@command("dev", epilog=_EPILOG)
@option("--port", metavar="PORT", type=_parser_of("port"), default="8848", help=_PORT_HELP)
@option("--host", metavar="ADDRESS", type=_parser_of("host"), default=settings.LOOPBACK, help=_HOST_HELP)
@option("--seed", metavar="FOLDER", type=kinds.PATH, help="start with the configurations and services of this folder")
@flag("--watch", help="update them when files in the folder are saved or deleted")
@option("--auth", type=click.Choice(["on", "off"]), default="off", help=_AUTH_HELP)
@flag("--stopped-clock", help="let time pass only through POST /dev/advance")
@flag("--health-checks", help="check persistent instances at loopback addresses")
@option("--address-file", metavar="FILE", type=kinds.PATH, help="write host:port to it as soon as the node is ready")
@flag("--exit-with-parent", help="stop as soon as the parent process ends or closes the standard input")
@option("--log-level", type=click.Choice(settings.LOG_LEVELS), default="warning", help="minimum level (warning)")
def main(out: Printer, exit_with_parent: bool, **given: Any) -> None:
    """Run a node for development and tests.

    Its data is in memory and disappears with it. Only programs on this machine can connect.
    """
    has_parent_ended, options = PLATFORM.watch_parent(), Options(**given)
    if options.watch and options.seed is None:
        raise SettingsError("--watch needs --seed FOLDER")
    _check_hosts(options.host)
    from nacos_core.cli.dev.server import run

    run(options, has_parent_ended if exit_with_parent else None)


def _check_hosts(host: str) -> None:
    for _, address in resolve(host):
        if not settings.is_loopback(address):
            raise SettingsError(
                f"{address} is not a loopback address. Everyone who can reach a node for development controls it, so "
                "it accepts connections from this machine only. Use nacos-core serve for clients on other machines."
            )
