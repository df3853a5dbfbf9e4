"""``python -m nacos_core namespace``: show and change the namespaces of a running server."""

from functools import partial
from typing import TYPE_CHECKING, Any, Final

from nacos_core.client.errors import ServerRefused
from nacos_core.common.names import DEFAULT_NAMESPACE, namespace_of
from nacos_core.tools.shared import remote
from nacos_core.tools.shared.parser import Parser
from nacos_core.tools.shared.remote import DONE, administer, print_json, print_line, print_table

if TYPE_CHECKING:
    import argparse

    from nacos_core.client.admin import Admin

_PATH: Final = "/nacos/v3/admin/core/namespace"
_PROTECTION: Final = "/nacos/v3/admin/review/protection"


def build_parser() -> Parser:
    """Build a parser with one subcommand per operation."""
    parser = Parser(
        prog="nacos-core namespace",
        description="Show and change the namespaces of a running server (nacos-core, or Nacos 3 or newer).",
        epilog=remote.EPILOG,
    )
    common = remote.server_options()
    commands = parser.add_subparsers(dest="command", required=True, metavar="list|add|remove|protect|unprotect")

    def command(name: str, help: str) -> "argparse.ArgumentParser":
        return commands.add_parser(name, parents=[common], help=help, description=help, epilog=remote.EPILOG)

    command("list", "list the namespaces, with the number of their configurations")
    add = command("add", "create a namespace")
    add.add_argument("namespace", metavar="NAMESPACE", help="id of the namespace, as used for --namespace")
    add.add_argument("--name", help="display name (default: the id)")
    add.add_argument("--description", default="", help="description of the namespace")
    remove = command("remove", "remove an empty namespace")
    remove.add_argument("namespace", metavar="NAMESPACE")
    remove.add_argument(
        "--force", action="store_true", help="remove the namespace even if it has configurations or values, which stay"
    )
    protect = command("protect", "demand a second person's approval for changes of configurations and public prompts")
    protect.add_argument("namespace", metavar="NAMESPACE")
    for kind, meaning in (("role", "whose users write"), ("group", "whose configurations are written")):
        help = f"{kind}s {meaning} without a review, separated by commas; '' for none (default: unchanged)"
        protect.add_argument(f"--exempt-{kind}", metavar="NAMES", action="append", help=help)
    help = "also protect all other resources of the AI registry (default: unchanged; off at first)"
    protect.add_argument("--ai", choices=("on", "off"), help=help)
    command("unprotect", "allow direct changes again").add_argument("namespace", metavar="NAMESPACE")
    return parser


def main(arguments: list[str]) -> int:
    """Run the command. Return one of the exit codes that ``remote`` defines."""
    args = build_parser().parse_args(arguments)
    handler = {"list": _list, "add": _add, "remove": _remove, "protect": _protect, "unprotect": _unprotect}[
        args.command
    ]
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
        protections = await _find_protections(admin)
    if args.json:
        print_json([it | ({"protection": p} if (p := protections.get(it.get("namespace"))) else {}) for it in found])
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
    heads = ("NAMESPACE", "NAME", "CONFIGURATIONS", "DESCRIPTION")
    if protections:
        print_table((*heads, "REVIEW"), [(*row, _describe(protections.get(row[0]))) for row in rows])
    else:
        print_table(heads, rows)
    return DONE


async def _find_protections(admin: "Admin") -> dict[str, Any]:
    try:
        return {each["namespaceId"]: each for each in await admin.request("GET", f"{_PROTECTION}/list", {})}
    except ServerRefused:  # Nacos has no such route
        return {}


def _describe(protection: dict[str, Any] | None) -> str:
    if protection is None:
        return ""
    lists = (("roles", protection["exemptRoles"]), ("groups", protection["exemptGroups"]))
    exemptions = [f"exempt {kind}: {', '.join(names)}" for kind, names in lists if names]
    return "; ".join(["protected with the AI registry" if protection.get("aiRegistry") else "protected", *exemptions])


async def _protect(args: "argparse.Namespace") -> int:
    given = {"exemptRoles": args.exempt_role, "exemptGroups": args.exempt_group}
    options = {name: ",".join(names) for name, names in given.items() if names is not None}
    if args.ai is not None:
        options["aiRegistry"] = "true" if args.ai == "on" else "false"
    async with administer(args, DEFAULT_NAMESPACE) as admin:
        await admin.request("PUT", _PROTECTION, {"namespaceId": args.namespace, **options})
        protection = (await _find_protections(admin)).get(namespace_of(args.namespace))
    if args.ai == "on" and not (protection and protection.get("aiRegistry")):
        why = "the server has ignored --ai, which needs version 0.3.0 on all members"
        remote.print_message("namespace protect", f"{args.namespace} is protected, but its AI registry is not: {why}")
        return remote.REFUSED
    print_json(protection) if args.json else print_line(f"{args.namespace} is {_describe(protection) or 'protected'}")
    return DONE


async def _unprotect(args: "argparse.Namespace") -> int:
    async with administer(args, DEFAULT_NAMESPACE) as admin:
        was_protected = await admin.request("DELETE", _PROTECTION, {"namespaceId": args.namespace})
    if not was_protected:
        remote.print_message("namespace unprotect", f"{args.namespace} is not protected")
        return remote.REFUSED
    print_json({"unprotected": args.namespace}) if args.json else print_line(f"{args.namespace} is no longer protected")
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
        contents = [f"{count} configurations"] if count else []
        if known[args.namespace].get("hasValues"):
            contents.append(f"values or secrets (`nacos-core value list --namespace {args.namespace}`)")
        if contents and not args.force:
            why = f"{args.namespace} has {' and '.join(contents)}: remove them, or use --force to keep them"
            remote.print_message("namespace remove", why)
            return remote.REFUSED
        await admin.request("DELETE", _PATH, {"namespaceId": args.namespace})
    print_json({"removed": args.namespace}) if args.json else print_line(f"removed {args.namespace}")
    return DONE
