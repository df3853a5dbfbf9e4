"""``python -m nacos_core user``: show and change the users of a running server."""

import argparse
from collections import defaultdict
from typing import TYPE_CHECKING, Final

from nacos_core.client.errors import AccessDenied
from nacos_core.errors import SettingsError
from nacos_core.tools.accounts.new_password import SOURCES, read_new_password
from nacos_core.tools.shared import accounts, remote
from nacos_core.tools.shared.parser import Parser

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin

_PATH: Final = f"{accounts.PATH}/user"


def build_parser() -> Parser:
    """Build a parser with one subcommand per operation."""
    parser = Parser(
        prog="nacos-core user",
        description=f"Show and change the users of a running server (nacos-core, or Nacos 3 or newer). {SOURCES}",
        epilog=accounts.EPILOG,
    )
    command = accounts.add_commands(parser, "list|add|remove|password")
    command("list", "list the users with their roles")
    for name, summary in (
        ("add", "create a user, without permissions until it has a role"),
        ("remove", "remove a user and close its connections"),
        ("password", "change the password of a user"),
    ):
        below = command(name, summary)
        below.add_argument("user", metavar="USER")
        if name != "remove":
            below.description = f"{summary}. {SOURCES}"
    return parser


def main(arguments: list[str]) -> int:
    """Run the command. Return one of the exit codes that ``remote`` defines."""
    args = build_parser().parse_args(arguments)
    name = f"user {args.command}"
    if args.command in ("add", "password"):
        try:
            args.new_password = read_new_password(name, args.user)  # read here, where Ctrl-C interrupts it
        except SettingsError as error:
            remote.print_message(name, str(error))
            return remote.USAGE
    handler = {"list": _list, "add": _add, "remove": _remove, "password": _set_password}[args.command]
    return accounts.run(name, handler, args)


async def _list(admin: "Admin", args: argparse.Namespace) -> int:
    roles_of: defaultdict[str, list[str]] = defaultdict(list)
    for each in await accounts.load_all(admin, "role"):
        roles_of[each["username"]].append(each["role"])
    # Nacos adds the hashes of the passwords, which nobody needs to see.
    users = [str(each["username"]) for each in await accounts.load_all(admin, "user")]
    if args.json:
        remote.print_json([{"username": user, "roles": roles_of[user]} for user in users])
    else:
        remote.print_table(("USER", "ROLES"), [(user, " ".join(roles_of[user])) for user in users])
    return remote.DONE


async def _add(admin: "Admin", args: argparse.Namespace) -> int:
    await admin.request("POST", _PATH, {"username": args.user, "password": args.new_password})
    return accounts.report(args, "added", args.user, f"added {args.user}")


async def _remove(admin: "Admin", args: argparse.Namespace) -> int:
    if all(each["username"] != args.user for each in await accounts.load_all(admin, "user", username=args.user)):
        remote.print_message("user remove", f"there is no user {args.user}")
        return remote.REFUSED
    await admin.request("DELETE", _PATH, {"username": args.user})
    for each in await accounts.load_all(admin, "role", username=args.user):  # Nacos keeps them for a later namesake
        await admin.request("DELETE", f"{accounts.PATH}/role", {"role": each["role"], "username": args.user})
    return accounts.report(args, "removed", args.user, f"removed {args.user}")


async def _set_password(admin: "Admin", args: argparse.Namespace) -> int:
    try:
        await admin.request("PUT", _PATH, {"username": args.user, "newPassword": args.new_password})
    except AccessDenied as error:
        if args.username not in (None, args.user) and (kind := await admin.identify()).startswith("Nacos"):
            remedy = f"{kind} may refuse even administrators, so log in with --username {args.user}"
            raise AccessDenied(f"{error} ({remedy})", error.code) from None
        raise
    return accounts.report(args, "changed", args.user, f"changed the password of {args.user}")
