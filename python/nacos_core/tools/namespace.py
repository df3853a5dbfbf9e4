"""``python -m nacos_core namespace``: show and change the namespaces of a running server."""

from functools import partial
from typing import TYPE_CHECKING, Final

from nacos_core.names import DEFAULT_NAMESPACE
from nacos_core.tools import remote
from nacos_core.tools.parser import Parser
from nacos_core.tools.remote import DONE, administer, print_json, print_line, print_table

if TYPE_CHECKING:
    import argparse

    from nacos_core.client.admin import Admin

_PATH: Final = "/nacos/v3/admin/core/namespace"


def build_parser() -> Parser:
    """Build a parser with one subcommand per operation."""
    parser = Parser(
        prog="nacos-core namespace",
        description="Show and change the namespaces of a running server (nacos-core, or Nacos 3 or newer).",
        epilog=remote.EPILOG,
    )
    common = remote.server_options()
    commands = parser.add_subparsers(dest="command", required=True, metavar="list|add|remove")

    def command(name: str, help: str) -> "argparse.ArgumentParser":
        return commands.add_parser(name, parents=[common], help=help, description=help, epilog=remote.EPILOG)

    command("list", "list the namespaces, with the number of their configurations")
    add = command("add", "create a namespace")
    add.add_argument("namespace", metavar="NAMESPACE", help="id of the namespace, as used for --namespace")
    add.add_argument("--name", help="display name (default: the id)")
    add.add_argument("--description", default="")
    remove = command("remove", "remove an empty namespace")
    remove.add_argument("namespace", metavar="NAMESPACE")
    remove.add_argument(
        "--force", action="store_true", help="remove the namespace even if it has configurations, which stay published"
    )
    return parser


def main(arguments: list[str]) -> int:
    """Run the command. Return one of the exit codes that ``remote`` defines."""
    args = build_parser().parse_args(arguments)
    handler = {"list": _list, "add": _add, "remove": _remove}[args.command]
    key = (getattr(args, "namespace", ""), "", "")
    return remote.run(f"namespace {args.command}", partial(handler, args), key=key)


async def add_namespace(admin: "Admin", namespace: str, name: str = "", description: str = "") -> None:
    """Create a namespace.

    Raises:
        ServerRefused: the namespace exists, its id is invalid, or the user is not an administrator.
        Unreachable, OutcomeUnknown: as ``Admin.request``.
    """
    parameters = {"namespaceId": namespace, "namespaceName": name or namespace, "namespaceDesc": description}
    await admin.request("POST", _PATH, parameters)


async def _list(args: "argparse.Namespace") -> int:
    async with administer(args, DEFAULT_NAMESPACE) as admin:
        found = await admin.request("GET", remote.NAMESPACES_PATH, {})
    if args.json:
        print_json(found)
        return DONE
    rows = [
        (
            str(each.get("namespace") or DEFAULT_NAMESPACE),
            str(each.get("namespaceShowName") or ""),
            str(each.get("configCount", "")),
            str(each.get("namespaceDesc") or ""),
        )
        for each in found
    ]
    print_table(("NAMESPACE", "NAME", "CONFIGURATIONS", "DESCRIPTION"), rows)
    return DONE


async def _add(args: "argparse.Namespace") -> int:
    async with administer(args, DEFAULT_NAMESPACE) as admin:
        await add_namespace(admin, args.namespace, args.name or "", args.description)
    print_json({"added": args.namespace}) if args.json else print_line(f"added {args.namespace}")
    return DONE


async def _remove(args: "argparse.Namespace") -> int:
    async with administer(args, DEFAULT_NAMESPACE) as admin:
        known = {each.get("namespace"): each for each in await admin.request("GET", remote.NAMESPACES_PATH, {})}
        if args.namespace not in known:
            remote.print_message("namespace remove", f"there is no namespace {args.namespace}")
            return remote.REFUSED
        count = int(known[args.namespace].get("configCount") or 0)
        if count and not args.force:
            why = f"{args.namespace} has {count} configurations: remove them, or use --force to keep them"
            remote.print_message("namespace remove", why)
            return remote.REFUSED
        await admin.request("DELETE", _PATH, {"namespaceId": args.namespace})
    print_json({"removed": args.namespace}) if args.json else print_line(f"removed {args.namespace}")
    return DONE
