"""``python -m nacos_core permission``: show and change the permissions of roles of a running server."""

import argparse
from typing import TYPE_CHECKING, Final

from nacos_core.tools.shared import accounts, remote
from nacos_core.tools.shared.parser import Parser

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin

_PATH: Final = f"{accounts.PATH}/permission"


def build_parser() -> Parser:
    """Build a parser with one subcommand per operation."""
    parser = Parser(
        prog="nacos-core permission",
        description="Show and change the permissions of roles of a running server (nacos-core, or Nacos 3 or newer).",
        epilog=accounts.EPILOG,
    )
    command = accounts.add_commands(parser, "list|add|remove")
    command("list", "list the permissions of all roles, or of one").add_argument(
        "role", metavar="ROLE", nargs="?", default=""
    )
    for name, summary in (("add", "give a role a permission"), ("remove", "take a permission from a role")):
        below = command(name, summary)
        below.add_argument("role", metavar="ROLE")
        below.add_argument(
            "resource", metavar="RESOURCE", help="namespace:group:type/name, with * for any text, as in 'dev:*:*'"
        )
        actions = (
            "r: read; w: write; rw: both; v: view configurations in the console, with passwords masked; "
            "u: use named secrets in templates, as with 'prod:*:value/db.*'; "
            "o: override the protection of a namespace in an emergency, as with 'prod:*:*'"
        )
        below.add_argument("action", metavar="ACTION", choices=("r", "w", "rw", "v", "u", "o"), help=actions)
    return parser


def main(arguments: list[str]) -> int:
    """Run the command. Return one of the exit codes that ``remote`` defines."""
    args = build_parser().parse_args(arguments)
    handler = {"list": _list, "add": _add, "remove": _remove}[args.command]
    return accounts.run(f"permission {args.command}", handler, args)


async def _list(admin: "Admin", args: argparse.Namespace) -> int:
    found = await accounts.load_all(admin, "permission", **_of_role(args.role))
    rows = [(str(each["role"]), str(each["resource"]), str(each["action"])) for each in found]
    heads = ("role", "resource", "action")
    if args.json:
        remote.print_json([dict(zip(heads, row, strict=True)) for row in rows])
    else:
        remote.print_table(("ROLE", "RESOURCE", "ACTION"), rows)
    return remote.DONE


async def _add(admin: "Admin", args: argparse.Namespace) -> int:
    await admin.request("POST", _PATH, _named(args))
    return accounts.report(args, "added", args.resource, f"{args.role} has {args.action} on {args.resource}")


async def _remove(admin: "Admin", args: argparse.Namespace) -> int:
    named = _named(args)
    known = await accounts.load_all(admin, "permission", **_of_role(args.role))
    if not any(each.items() >= named.items() for each in known):
        text = f"{args.role} does not have exactly {args.action} on {args.resource}"
        remote.print_message("permission remove", text)
        return remote.REFUSED
    await admin.request("DELETE", _PATH, named)
    done = f"{args.role} no longer has {args.action} on {args.resource}"
    return accounts.report(args, "removed", args.resource, done)


def _of_role(role: str) -> dict[str, str]:
    return {"role": role} if role else {}


def _named(args: argparse.Namespace) -> dict[str, str]:
    return {"role": args.role, "resource": args.resource, "action": args.action}
