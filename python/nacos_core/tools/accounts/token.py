"""``python -m nacos_core token``: show, create and remove the access tokens of a running server."""

import argparse
import sys
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Final

from nacos_core import limits
from nacos_core.client.errors import NotFound
from nacos_core.system.clock import system_wall_clock
from nacos_core.tools.shared import accounts, remote
from nacos_core.tools.shared.parser import Parser

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin

_PATH: Final = f"{accounts.PATH}/token"
_DAY_SECONDS: Final = 86_400


def build_parser() -> Parser:
    """Build a parser with one subcommand per operation."""
    parser = Parser(
        prog="nacos-core token",
        description="Show, create and remove access tokens for programs, such as scrapers and pipelines.",
        epilog=accounts.EPILOG,
    )
    command = accounts.add_commands(parser, "list|add|remove")
    command("list", "list the access tokens with their role, creation and end")
    add = command("add", "create an access token and print it; it cannot be shown again")
    add.add_argument("name", metavar="NAME", help="name in the list and in the history of changes")
    add.add_argument("--role", default="", help="its permissions (default: none, it can only read metrics)")
    add.add_argument(
        "--days",
        type=remote.number(0.001, limits.ACCESS_TOKEN_DAYS_MAX),
        required=True,
        help="number of days until its end",
    )
    command("remove", "remove an access token and close its connections").add_argument("name", metavar="NAME")
    return parser


def main(arguments: list[str]) -> int:
    """Run the command. Return one of the exit codes that ``remote`` defines."""
    args = build_parser().parse_args(arguments)
    return accounts.run(f"token {args.command}", {"list": _list, "add": _add, "remove": _remove}[args.command], args)


async def _list(admin: "Admin", args: argparse.Namespace) -> int:
    found = await _load(admin)
    if args.json:
        remote.print_json(found)
        return remote.DONE
    now_ms = system_wall_clock()
    rows = [
        (
            str(each["name"]),
            str(each["role"]),
            _to_text(each["created"]),
            _to_text(each["expires"]) + (" (expired)" if each["expires"] <= now_ms else ""),
        )
        for each in found
    ]
    remote.print_table(("NAME", "ROLE", "CREATED", "END"), rows)
    return remote.DONE


async def _add(admin: "Admin", args: argparse.Namespace) -> int:
    expires_ms = system_wall_clock() + int(args.days * _DAY_SECONDS * 1000)
    form = {"name": args.name, "role": args.role, "expires": str(expires_ms)}
    try:
        created = await admin.request("POST", _PATH, form)
    except NotFound:
        raise _without_tokens() from None
    if args.json:
        remote.print_json(created)
        return remote.DONE
    remote.print_line(created["accessToken"])
    if sys.stdout.isatty():
        remote.print_message("token add", f"valid until {_to_text(expires_ms)}; it cannot be shown again")
    return remote.DONE


async def _remove(admin: "Admin", args: argparse.Namespace) -> int:
    if all(each["name"] != args.name for each in await _load(admin)):
        remote.print_message("token remove", f"there is no token {args.name}")
        return remote.REFUSED
    await admin.request("DELETE", _PATH, {"name": args.name})
    return accounts.report(args, "removed", args.name, f"removed {args.name}")


async def _load(admin: "Admin") -> list[dict[str, Any]]:
    try:
        return await accounts.load_all(admin, "token")
    except NotFound:
        raise _without_tokens() from None


def _without_tokens() -> NotFound:
    return NotFound("this server has no access tokens: it is Nacos, or an older version", 404)


def _to_text(time_ms: int) -> str:
    return f"{datetime.fromtimestamp(time_ms / 1000, UTC):%Y-%m-%d %H:%M} UTC"
