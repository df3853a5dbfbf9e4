"""Options and messages of ``nacos-core dev``, which its help needs without a node."""

import argparse
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

from nacos_core import settings
from nacos_core.common.printable import to_lines
from nacos_core.tools.shared.parser import Parser

PASSWORD: Final = "nacos"
"""Password of the user nacos, unless NACOS_CORE_ADMIN_PASSWORD is set."""


def build_parser() -> Parser:
    """Build the parser of the command."""
    parser = Parser(
        prog="nacos-core dev",
        description="Run a node for development and tests. Its data is in memory and disappears with it. Only programs "
        "on this machine can connect.",
        epilog="Ctrl-C, SIGTERM and SIGHUP stop the node. The manual (docs/reference/testing-other-languages.md) "
        "has examples "
        "for JUnit, Go, Node.js and GitHub Actions.",
    )
    add = parser.add_argument
    ports = "HTTP port; gRPC uses this port + 1000; 0 picks a free pair (%(default)s)"
    add("--port", metavar="PORT", type=_parser_of("port"), default=8848, help=ports)
    hosts = "loopback addresses to listen on, separated by commas (%(default)s)"
    add("--host", metavar="ADDRESS", type=_parser_of("host"), default=settings.LOOPBACK, help=hosts)
    add("--seed", metavar="FOLDER", type=Path, help="start with the configurations and services of this folder")
    add("--watch", action="store_true", help="update them when files in the folder are saved or deleted")
    login = f"require a login as nacos, with the password {PASSWORD} or that in NACOS_CORE_ADMIN_PASSWORD (off)"
    add("--auth", metavar="on|off", choices=["on", "off"], default="off", help=login)
    add("--stopped-clock", action="store_true", help="let time pass only through POST /dev/advance")
    add("--address-file", metavar="FILE", type=Path, help="write host:port to this file as soon as the node is ready")
    parent = "stop as soon as the parent process ends or closes the standard input"
    add("--exit-with-parent", action="store_true", help=parent)
    levels = "minimum level of log lines: debug, info, warning or error (%(default)s)"
    add("--log-level", metavar="LEVEL", choices=settings.LOG_LEVELS, default="warning", help=levels)
    return parser


def _parser_of(name: str) -> Callable[[str], Any]:
    """Return the parser of an option of ``serve``."""
    parse = next(option.parse for option in settings.OPTIONS if option.name == name)

    def read(text: str) -> object:
        try:
            return parse(text)
        except ValueError as error:
            raise argparse.ArgumentTypeError(f"{text!r} {error}") from None

    return read


def print_error(error: object) -> None:
    """Print a message of the command to stderr."""
    print(format_error(error), file=sys.stderr, flush=True)


def format_error(error: object) -> str:
    """Return a message of the command."""
    return f"nacos-core dev: {to_lines(str(error))}"
