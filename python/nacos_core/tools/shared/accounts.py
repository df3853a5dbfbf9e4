"""Parts that the commands for accounts share: options, the login, and lists that the server returns in pages."""

import argparse
from collections.abc import Awaitable, Callable
from functools import partial
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from nacos_core import limits
from nacos_core.client.paging import read_pages
from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.tools.shared import remote
from nacos_core.tools.shared.parser import Parser

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin

Handler: TypeAlias = Callable[["Admin", argparse.Namespace], Awaitable[int]]

PATH: Final = "/nacos/v3/auth"
EPILOG: Final = remote.EPILOG
_TIMEOUT_SECONDS: Final = 10.0
"""The server hashes the password of the login, and perhaps a new one."""


def add_commands(parser: Parser, metavar: str) -> Callable[[str, str], argparse.ArgumentParser]:
    """Return a function that adds a subcommand, given its name and its summary."""
    common = remote.server_options(_TIMEOUT_SECONDS)
    commands = parser.add_subparsers(dest="command", required=True, metavar=metavar)

    def add(name: str, summary: str) -> argparse.ArgumentParser:
        return commands.add_parser(name, parents=[common], help=summary, description=summary, epilog=EPILOG)

    return add


def run(name: str, handler: Handler, args: argparse.Namespace) -> int:
    """Run ``handler`` with a client that is logged in. Return one of the exit codes that ``remote`` defines."""
    return remote.run(name, partial(_run, handler, args))


async def load_all(admin: "Admin", kind: str, **filters: str) -> list[dict[str, Any]]:
    """Return all users, roles or permissions that match ``filters`` exactly.

    Raises:
        ServerRefused, Unreachable: as ``Admin.request``.
    """
    accurate = filters | {"search": "accurate"}
    pages = read_pages(
        lambda page: admin.request("GET", f"{PATH}/{kind}/list", accurate | page), limits.ACCOUNTS_PAGE_SIZE_MAX
    )
    return [item async for items, _ in pages for item in items]


def report(args: argparse.Namespace, change: str, subject: str, sentence: str) -> int:
    """Print that a change is done: as JSON with ``change`` and ``subject``, or as a sentence. Return the exit code."""
    remote.print_json({change: subject}) if args.json else remote.print_line(sentence)
    return remote.DONE


async def _run(handler: Handler, args: argparse.Namespace) -> int:
    async with remote.administer(args, DEFAULT_NAMESPACE) as admin:
        return await handler(admin, args)
