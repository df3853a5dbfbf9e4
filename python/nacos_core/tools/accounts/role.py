"""``python -m nacos_core role``: show and change the roles of users of a running server."""

import argparse
from collections import defaultdict
from typing import TYPE_CHECKING, Final

from nacos_core.errors import SettingsError
from nacos_core.tools.shared import accounts, remote
from nacos_core.tools.shared.parser import Parser

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin

_PATH: Final = f"{accounts.PATH}/role"


def build_parser() -> Parser:
    """Build a parser with one subcommand per operation."""
    parser = Parser(
        prog="nacos-core role",
        description="Show and change the roles of users of a running server (nacos-core, or Nacos 3 or newer).",
        epilog=accounts.EPILOG,
    )
    command = accounts.add_commands(parser, "list|add|remove")
    command("list", "list the roles with their users and permissions")
    add = command("add", "give a user a role, and create the role if necessary")
    add.add_argument("role", metavar="ROLE")
    add.add_argument("user", metavar="USER")
    remove = command("remove", "take a role from a user, or delete it")
    remove.add_argument("role", metavar="ROLE")
    subject = remove.add_mutually_exclusive_group(required=True)
    subject.add_argument("user", metavar="USER", nargs="?", default="")
    subject.add_argument(
        "--all-users", action="store_true", help="take the role from all users, and delete it with its permissions"
    )
    return parser


def main(arguments: list[str]) -> int:
    """Run the command. Return one of the exit codes that ``remote`` defines."""
    args = build_parser().parse_args(arguments)
    return accounts.run(f"role {args.command}", {"list": _list, "add": _add, "remove": _remove}[args.command], args)


async def _list(admin: "Admin", args: argparse.Namespace) -> int:
    users_of: defaultdict[str, list[str]] = defaultdict(list)
    permissions_of: defaultdict[str, list[dict[str, str]]] = defaultdict(list)
    for each in await accounts.load_all(admin, "role"):
        users_of[each["role"]].append(each["username"])
    for each in await accounts.load_all(admin, "permission"):
        permissions_of[each["role"]].append({"resource": each["resource"], "action": each["action"]})
    roles = sorted(users_of.keys() | permissions_of.keys())
    if args.json:
        remote.print_json(
            [{"role": role, "users": users_of[role], "permissions": permissions_of[role]} for role in roles]
        )
        return remote.DONE
    rows = [
        (
            role,
            " ".join(users_of[role]),
            ", ".join(f"{each['action']} {each['resource']}" for each in permissions_of[role]),
        )
        for role in roles
    ]
    remote.print_table(("ROLE", "USERS", "PERMISSIONS"), rows)
    return remote.DONE


async def _add(admin: "Admin", args: argparse.Namespace) -> int:
    await admin.request("POST", _PATH, {"role": args.role, "username": args.user})
    return accounts.report(args, "added", args.role, f"{args.user} has the role {args.role}")


async def _remove(admin: "Admin", args: argparse.Namespace) -> int:
    if not args.user and not args.all_users:  # the argument of a script may be an unset variable
        raise SettingsError("USER is empty; --all-users deletes the role")
    of_user = {"username": args.user} if args.user else {}
    named = {"role": args.role} | of_user
    is_known = bool(await accounts.load_all(admin, "role", **named))
    if not is_known and not args.user:  # a role can have permissions and no users
        is_known = bool(await accounts.load_all(admin, "permission", role=args.role))
    if not is_known:
        text = f"{args.user} does not have the role {args.role}" if args.user else f"there is no role {args.role}"
        remote.print_message("role remove", text)
        return remote.REFUSED
    await admin.request("DELETE", _PATH, named)
    if not args.user:  # Nacos keeps the permissions, and a later role of this name would have them
        for each in await accounts.load_all(admin, "permission", role=args.role):
            permission = {name: each[name] for name in ("role", "resource", "action")}
            await admin.request("DELETE", f"{accounts.PATH}/permission", permission)
    done = f"{args.user} no longer has the role {args.role}" if args.user else f"deleted the role {args.role}"
    return accounts.report(args, "removed", args.role, done)
