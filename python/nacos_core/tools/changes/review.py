"""``python -m nacos_core review``: show and decide the requests for changes of protected namespaces."""

import sys
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.common.printable import to_line
from nacos_core.errors import SettingsError
from nacos_core.tools.config.gray import format_time
from nacos_core.tools.shared import remote, review_options
from nacos_core.tools.shared.parser import Parser
from nacos_core.tools.shared.remote import DONE, administer, print_json, print_line, print_table

if TYPE_CHECKING:
    import argparse

    from nacos_core.client.admin import Admin

_PATH: Final = "/nacos/v3/admin/review/request"
_STATES: Final = ("pending", "all", "draft", "open", "scheduled", "applied", "rejected", "withdrawn")
_LISTED_COUNT: Final = 2000
"""More than a server keeps."""


def build_parser() -> Parser:
    """Build a parser with one subcommand per operation."""
    parser = Parser(
        prog="nacos-core review",
        description="Show and decide requests for changes. The option --review of other commands opens them.",
        epilog=remote.EPILOG,
    )
    common = remote.server_options()
    names = "list|show|approve|reject|withdraw|submit|renew|schedule"
    commands = parser.add_subparsers(dest="command", required=True, metavar=names)

    def command(name: str, help: str) -> "argparse.ArgumentParser":
        added = commands.add_parser(name, parents=[common], help=help, description=help, epilog=remote.EPILOG)
        if name != "list":
            added.add_argument("id", metavar="ID", type=int, help="number of the request")
        return added

    listing = command("list", "list requests, the newest first")
    listing.add_argument("--namespace", default="", help="namespace id (default: all)")
    listing.add_argument("--state", choices=_STATES, default="pending", help="(default: draft, open and scheduled)")
    show = command("show", "print a request with its difference")
    show.add_argument("--reveal", action="store_true", help="show secrets; the audit log records this")
    approve = command("approve", "approve the request of another person, which applies or schedules it")
    seen = "the revision that `review show` printed; without it, a terminal shows the difference and asks"
    approve.add_argument("--revision", type=int, help=seen)
    remote.add_force(approve)
    for each in (approve, command("reject", "reject a request"), command("withdraw", "withdraw a request of yours")):
        each.add_argument("-m", "--comment", default="", help="comment for the others")
    submit = command("submit", "ask for the review of a draft")
    renew = command("renew", "compare a request with the present configurations, and print the new difference")
    for each in (submit, renew):
        each.add_argument("-m", "--message", default="", help="new message of the request")
    schedule = command("schedule", "set the time of a request; it then needs a new approval")
    time = schedule.add_mutually_exclusive_group(required=True)
    time.add_argument("--at", metavar="TIME", type=review_options.read_time, help=review_options.TIME_HELP)
    time.add_argument("--now", dest="at", action="store_const", const=0, help="apply it as soon as it is approved")
    return parser


def main(arguments: list[str]) -> int:
    """Run the command. Return one of the exit codes that ``remote`` defines."""
    args = build_parser().parse_args(arguments)
    return remote.run(f"review {args.command}", partial(_run, args))


async def _run(args: "argparse.Namespace") -> int:
    async with administer(args, DEFAULT_NAMESPACE) as admin:
        if args.command == "list":
            return await _list(args, admin)
        id = {"id": str(args.id)}
        if args.command == "show":
            shown = await admin.request("GET", _PATH, id | {"reveal": str(args.reveal).lower()})
            print_json(shown) if args.json else _print(shown)
            return DONE
        if args.command == "approve":
            shown = await admin.request("GET", _PATH, id)
            if args.revision is not None:  # a release may have begun since the user has read the request
                for text in (text for each in shown["changes"] for text in _describe_releases(each)):
                    remote.print_message("review approve", text)
            elif not _confirm(args, shown):
                remote.print_message("review approve", "nothing was approved")
                return remote.REFUSED
            id["revision"] = str(args.revision)
        if args.command in ("approve", "reject", "withdraw"):
            request = await admin.request("POST", f"{_PATH}/{args.command}", id | {"comment": args.comment})
        elif args.command == "schedule":
            request = await admin.request("PUT", _PATH, id | {"scheduledTime": str(args.at)})
        else:
            step = {"renew": "true"} if args.command == "renew" else {"draft": "false"}
            request = await admin.request("PUT", _PATH, id | step | {"changeMessage": args.message})
        if args.json:
            print_json(request)
        elif args.command == "renew":
            _print(await admin.request("GET", _PATH, id))
        else:
            print_line(f"request {args.id}: {_describe_state(request)}")
    return DONE


async def _list(args: "argparse.Namespace", admin: "Admin") -> int:
    query = {"namespaceId": args.namespace, "state": args.state, "pageSize": str(_LISTED_COUNT)}
    found = (await admin.request("GET", f"{_PATH}/list", query))["pageItems"]
    if args.json:
        print_json(found)
        return DONE
    rows = [
        (
            str(each["id"]),
            _describe_state(each),
            each["author"],
            ",".join(each["namespaces"]),
            each["firstDataId"] + (f" and {each['changesCount'] - 1} more" if each["changesCount"] > 1 else ""),
            each["message"],
        )
        for each in found
    ]
    print_table(("ID", "STATE", "AUTHOR", "NAMESPACE", "CHANGES", "MESSAGE"), rows)
    return DONE


def _confirm(args: "argparse.Namespace", shown: dict[str, Any]) -> bool:
    """Show a request in the terminal and ask. Set the revision of the options to the one that was shown."""
    if args.json or not (sys.stdin and sys.stdin.isatty()):
        raise SettingsError(f"give --revision: `nacos-core review show {args.id}` prints it with the difference")
    _print(shown)
    args.revision = shown["request"]["revision"]
    try:
        return input("Approve this difference? [y/N] ").strip().lower() in ("y", "yes")
    except EOFError:
        return False


def _describe_state(request: dict[str, Any]) -> str:
    is_timed = request["scheduledTime"] and request["state"] in ("draft", "open", "scheduled")
    time = f" for {format_time(request['scheduledTime'])}" if is_timed else ""
    return f"{request['state']}{time}{', must be renewed' if request['isStale'] else ''}"


def _describe_change(change: dict[str, Any]) -> str:
    if kind := change.get("resourceType"):
        return f"{kind} {change['namespaceId']}/{change['dataId']}"
    release = change["grayName"] and f", release {change['grayName']}"
    name = "/".join(
        filter(None, (change["namespaceId"], change["groupName"], change["dataId"]))
    )  # a value has no group
    return f"{change['action']} {name}{release}"


def _describe_releases(change: dict[str, Any]) -> list[str]:
    effect = "runs, and its clients do not get this change" if change["remains"] else "ends with the removal"
    name = "{namespaceId}/{groupName}/{dataId}".format(**change)
    return [f"the gray release {each} of {name} {effect}" for each in change.get("runningReleases", ())]


def _print(shown: dict[str, Any]) -> None:
    """Print a request. Control characters are escaped, so that a content cannot hide a part of the difference."""
    request = shown["request"]
    print_line(f"request {request['id']}, revision {request['revision']}: {_describe_state(request)}")
    lines = [(name, request[name]) for name in ("author", "message", "reviewer", "comment")]
    lines += (("also", each) for each in shown["notes"])
    lines += (("warning", text) for each in shown["changes"] for text in _describe_releases(each))
    for name, text in lines:
        if text:
            print_line(f"{name + ':':9} {text}")
    for each in shown["changes"]:
        effect = " (removed)" if not each["remains"] else "" if each["existed"] else " (new)"
        print_line("")
        print_line(_describe_change(each) + effect)
        for field in each["fields"]:
            print_line(f"{field['name']}: {field['before'] or '(none)'} -> {field['after'] or '(none)'}")
        for line in each["difference"].split("\n")[:-1]:
            print("\t".join(map(to_line, line.split("\t"))))
