"""``nacos-core naming nearest``: show or set for which services clients get the instances of their own site first."""

import argparse
from collections.abc import Callable
from typing import Final

from nacos_core.common.names import DEFAULT_GROUP, namespace_of
from nacos_core.errors import SettingsError
from nacos_core.tools.shared import remote
from nacos_core.tools.shared.remote import DONE, print_json, print_line, print_message, print_table

_PATH: Final = "/nacos/v3/admin/ns/nearest"


def add_parser(command: Callable[[str, str], argparse.ArgumentParser]) -> None:
    """Add the subcommand."""
    parser = command("nearest", "show or set for which services clients get only the instances of their own site")
    parser.add_argument("service", metavar="SERVICE", nargs="?", help="without it: all services of the namespace")
    add = parser.add_mutually_exclusive_group().add_argument
    add("--min", metavar="COUNT", type=int, help="list only the own site while this many instances serve there")
    add("--off", dest="min", action="store_const", const=0, help="list all sites, whatever the namespace says")
    add("--unset", action="store_true", help="remove the minimum; a service then follows its namespace")


async def run(args: argparse.Namespace) -> int:
    """Change a minimum if asked to, and print those that apply. Return the exit code."""
    if args.service is None and args.group != DEFAULT_GROUP:
        raise SettingsError("a minimum applies to a service or a whole namespace: name a service, or omit --group")
    query = {"namespaceId": namespace_of(args.namespace)}
    if args.service is not None:
        query |= {"groupName": args.group, "serviceName": args.service}
    async with remote.administer(args, query["namespaceId"]) as admin:
        if args.unset:
            await admin.request("DELETE", _PATH, query)
        elif args.min is not None:
            await admin.request("PUT", _PATH, query | {"minimum": str(args.min)})
        found = await admin.request("GET", _PATH, query)
    rows = [(it["serviceName"] or "*", it["groupName"] or "*", str(it["minimum"] or "off")) for it in found["rules"]]
    if args.json:
        print_json(found)
    elif rows:
        print_table(("SERVICE", "GROUP", "MINIMUM"), rows)
    else:
        print_line("no minimum is set, so clients get the instances of all sites")
    if rows and len(found["sites"]) < 2:
        print_message("naming nearest", "this has no effect until the cluster has two sites")
    if divided := found.get("dividedServices"):
        effect = "Java clients there get an empty list for it, even if they name it: use --off for these services"
        print_message("naming nearest", f"one site lacks a cluster of {', '.join(divided)}. {effect}")
    if missing := await remote.find_missing_namespace(args):  # only a warning: clients can register there anyway
        print_message("naming nearest", missing)
    return DONE
