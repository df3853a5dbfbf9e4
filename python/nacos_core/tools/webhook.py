"""``python -m nacos_core webhook``: show, add, change, test and remove the webhooks of a running server."""

import argparse
import os
import sys
from typing import TYPE_CHECKING, Final

from nacos_core.client.errors import NotFound
from nacos_core.features.webhooks.rules import FORMATS, TYPES
from nacos_core.tools.shared import accounts, remote
from nacos_core.tools.shared.parser import Parser

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin

_PATH: Final = "/nacos/v3/admin/core/webhook"
_ROBOT_VARIABLE: Final = "WEBHOOK_ROBOT_SECRET"
_TEST_SECONDS: Final = 20.0
"""Longer than the server waits for the receiver."""


def build_parser() -> Parser:
    """Build a parser with one subcommand per operation."""
    parser = Parser(
        prog="nacos-core webhook",
        description="Send events of the server to other programs and to chats.",
        epilog=accounts.EPILOG,
    )
    command = accounts.add_commands(parser, "list|add|change|test|remove")
    command("list", "list the webhooks and the state of their deliveries")
    add = command("add", "add a webhook and print its secret; it cannot be shown again")
    change = command("change", "change a webhook; its secret and its waiting events stay")
    test = command("test", "send a test event and print the result")
    for each in (add, change, test, command("remove", "remove a webhook and its waiting events")):
        each.add_argument("name", metavar="NAME")
    add.add_argument("url", metavar="URL", help="receiver; its address must be within --webhook-networks")
    change.add_argument("--url", help="receiver")
    for each in (add, change):
        each.add_argument("--format", choices=FORMATS, help="shape of the requests (standard)")
        each.add_argument("--events", metavar="LIST", help=f"types, separated by commas (all): {', '.join(TYPES)}")
        each.add_argument("--namespaces", metavar="LIST", help="namespace ids, separated by commas (all)")
        each.add_argument("--groups", metavar="LIST", help="groups, separated by commas; '!dubbo' leaves one out (all)")
        each.add_argument(
            "--robot-secret",
            metavar="TEXT",
            help=f"secret of a DingTalk or Feishu robot; with --format, {_ROBOT_VARIABLE} can give it",
        )
    return parser


def main(arguments: list[str]) -> int:
    """Run the command. Return one of the exit codes that ``remote`` defines."""
    args = build_parser().parse_args(arguments)
    if args.command == "test":
        args.timeout = max(args.timeout, _TEST_SECONDS)
    return accounts.run(f"webhook {args.command}", _run, args)


async def _run(admin: "Admin", args: argparse.Namespace) -> int:
    try:
        found = await admin.request("GET", f"{_PATH}/list", {})
    except NotFound:
        raise NotFound("this server has no webhooks: it is Nacos, or an older version", 404) from None
    if args.command == "list":
        return _list(found, args)
    if getattr(args, "groups", None) and not await _knows_groups(admin):
        remote.print_message(f"webhook {args.command}", "this server would ignore --groups: upgrade it")
        return remote.REFUSED
    if args.command == "add":
        return await _add(admin, args)
    if all(each["name"] != args.name for each in found):
        remote.print_message(f"webhook {args.command}", f"there is no webhook {args.name}")
        return remote.REFUSED
    if args.command == "change":
        await admin.request("PUT", _PATH, _form(args))
        return accounts.report(args, "changed", args.name, f"changed {args.name}")
    if args.command == "remove":
        await admin.request("DELETE", _PATH, {"name": args.name})
        return accounts.report(args, "removed", args.name, f"removed {args.name}")
    if error := (await admin.request("POST", f"{_PATH}/test", {"name": args.name}))["error"]:
        remote.print_message("webhook test", f"cannot deliver to {args.name}: {error}")
        return remote.REFUSED
    return accounts.report(args, "delivered", args.name, f"delivered to {args.name}")


async def _knows_groups(admin: "Admin") -> bool:
    """Return whether the server has a route of the version that has added this filter."""
    try:
        await admin.request("GET", "/nacos/v3/admin/core/storage", {})
    except NotFound:
        return False
    return True


def _list(found: list[dict[str, str]], args: argparse.Namespace) -> int:
    if args.json:
        remote.print_json(found)
        return remote.DONE
    rows = [
        (
            *(each[name] for name in ("name", "address", "format")),
            ",".join(each["events"]) or "all",
            (",".join(each["namespaces"]) or "all") + (f"/{','.join(each['groups'])}" if each.get("groups") else ""),
            *(str(each[name]) for name in ("deliveredCount", "waitingCount", "droppedCount")),
            each["error"],
        )
        for each in found
    ]
    titles = ("NAME", "ADDRESS", "FORMAT", "EVENTS", "NAMESPACES", "DELIVERED", "WAITING", "DROPPED", "ERROR")
    remote.print_table(titles, rows)
    return remote.DONE


async def _add(admin: "Admin", args: argparse.Namespace) -> int:
    added = await admin.request("POST", _PATH, _form(args))
    if args.json:
        remote.print_json(added)
    elif args.format in (None, "standard"):
        remote.print_line(added["secret"])
        if sys.stdout.isatty():
            remote.print_message("webhook add", "the receiver verifies requests with this; it cannot be shown again")
    else:
        remote.print_line(f"added {args.name}")
    return remote.DONE


def _form(args: argparse.Namespace) -> dict[str, str]:
    form = {name: getattr(args, name) for name in ("name", "url", "format", "events", "namespaces", "groups")}
    secret = args.robot_secret
    if secret is None and args.format in ("dingtalk", "feishu"):  # the variable may be meant for another webhook
        secret = os.environ.get(_ROBOT_VARIABLE)
    return {name: value for name, value in (form | {"robotSecret": secret}).items() if value is not None}
