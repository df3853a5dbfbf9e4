"""``python -m nacos_core review``: requests by their numbers. ``changes`` shows and decides them with this code."""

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
    from collections.abc import Callable

    from nacos_core.client.admin import Admin

REQUEST_PATH: Final = "/nacos/v3/admin/review/request"
_STATES: Final = ("pending", "all", "draft", "open", "scheduled", "applied", "rejected", "withdrawn")
REVEAL_HELP: Final = "show the secrets in the difference of a request; the audit log records this"
_LISTED_COUNT: Final = 2000
"""More than a server keeps."""


def build_parser() -> Parser:
    """Build a parser with one subcommand per operation."""
    parser = Parser(
        prog="nacos-core review",
        description="Older names: `nacos-core changes` shows and decides requests.",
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
    show.add_argument("--reveal", action="store_true", help=REVEAL_HELP)
    add_decisions(command)
    return parser


def add_decisions(command: "Callable[[str, str], argparse.ArgumentParser]") -> None:
    """Add the subcommands of ``decide``. ``command`` adds one from its name and its help."""
    approve = command("approve", "approve the request of another person, which applies or schedules it")
    seen = "the revision that `changes show` printed; without it, a terminal shows the difference and asks"
    approve.add_argument("--revision", type=int, help=seen)
    remote.add_force(approve)
    for each in (approve, command("reject", "reject a request"), command("withdraw", "withdraw a request of yours")):
        each.add_argument("-m", "--comment", default="", help="comment for the others")
    submit = command("submit", "ask for the review of a draft")
    renew = command(
        "renew", "compare a request with the present configurations and values, and print the new difference"
    )
    for each in (submit, renew):
        each.add_argument("-m", "--message", default="", help="new message of the request")
    schedule = command("schedule", "set the time of a request; a reviewed one then needs a new approval")
    time = schedule.add_mutually_exclusive_group(required=True)
    time.add_argument("--at", metavar="TIME", type=review_options.read_time, help=review_options.TIME_HELP)
    time.add_argument("--now", dest="at", action="store_const", const=0, help="apply it as soon as it is approved")


def main(arguments: list[str]) -> int:
    """Run the command. Return one of the exit codes that ``remote`` defines."""
    args = build_parser().parse_args(arguments)
    return remote.run(f"review {args.command}", partial(_run, args))


async def _run(args: "argparse.Namespace") -> int:
    async with administer(args, DEFAULT_NAMESPACE) as admin:
        if args.command == "list":
            return await _list(args, admin)
        if args.command == "show":
            shown = await load(admin, args.id, reveals=args.reveal)
            print_json(shown) if args.json else _print(shown, f"request {args.id}")
            return DONE
        return await decide(admin, args, args.id, f"request {args.id}", f"review {args.command}")


async def load(admin: "Admin", number: int, *, reveals: bool = False) -> Any:
    """Return a request with its difference."""
    return await admin.request("GET", REQUEST_PATH, {"id": str(number), "reveal": str(reveals).lower()})


async def list_requests(admin: "Admin", state: str, namespace: str = "") -> Any:
    """Return the requests with a state, without their differences."""
    query = {"namespaceId": namespace, "state": state, "pageSize": str(_LISTED_COUNT)}
    return (await admin.request("GET", f"{REQUEST_PATH}/list", query))["pageItems"]


async def decide(admin: "Admin", args: "argparse.Namespace", number: int, name: str, command: str) -> int:
    """Run a subcommand of ``add_decisions`` for the request with this number. The output calls it ``name``."""
    id = {"id": str(number)}
    if args.command == "approve":
        shown = await load(admin, number)
        if args.revision is not None:  # a release may have begun since the user has read the request
            for text in (text for each in shown["changes"] for text in _describe_releases(each)):
                remote.print_message(command, text)
        elif not _confirm(args, shown, name):
            remote.print_message(command, "nothing was approved")
            return remote.REFUSED
        id["revision"] = str(args.revision)
    if args.command in ("approve", "reject", "withdraw"):
        request = await admin.request("POST", f"{REQUEST_PATH}/{args.command}", id | {"comment": args.comment})
    elif args.command == "schedule":
        request = await admin.request("PUT", REQUEST_PATH, id | {"scheduledTime": str(args.at)})
    else:
        step = {"renew": "true"} if args.command == "renew" else {"draft": "false"}
        request = await admin.request("PUT", REQUEST_PATH, id | step | {"changeMessage": args.message})
    if args.json:
        print_json(request)
    elif args.command == "renew":
        _print(await load(admin, number), name)
    elif request["state"] == "applied" and any(each.startswith("rollout.start") for each in shown["notes"]):
        print_line(f"{name}: approved, and its steps have begun. `nacos-core changes wait {id_of(request)}` follows it")
    else:
        print_line(f"{name}: {describe_state(request)}")
    return DONE


async def _list(args: "argparse.Namespace", admin: "Admin") -> int:
    found = await list_requests(admin, args.state, args.namespace)
    if args.json:
        print_json(found)
        return DONE
    rows = [
        (
            str(each["id"]),
            describe_state(each),
            each["author"],
            ",".join(each["namespaces"]),
            each["firstDataId"] + (f" and {each['changesCount'] - 1} more" if each["changesCount"] > 1 else ""),
            each["message"],
        )
        for each in found
    ]
    print_table(("ID", "STATE", "AUTHOR", "NAMESPACE", "CHANGES", "MESSAGE"), rows)
    return DONE


def _confirm(args: "argparse.Namespace", shown: dict[str, Any], name: str) -> bool:
    """Show a request in the terminal and ask. Set the revision of the options to the one that was shown."""
    if args.json or not (sys.stdin and sys.stdin.isatty()):
        id = id_of(shown["request"])
        raise SettingsError(f"give --revision: `nacos-core changes show {id}` prints it with the difference")
    _print(shown, name)
    args.revision = shown["request"]["revision"]
    try:
        return input("Approve this difference? [y/N] ").strip().lower() in ("y", "yes")
    except EOFError:
        return False


def id_of(request: dict[str, Any]) -> str:
    """Return the id of the change of a request. Servers up to 0.3.0 return only its number."""
    return str(request.get("changeId") or f"request-{request['id']}")


def describe_state(request: dict[str, Any]) -> str:
    """Return the state of a request, with its time."""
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


def _print(shown: dict[str, Any], name: str) -> None:
    request = shown["request"]
    print_line(f"{name}, revision {request['revision']}: {describe_state(request)}")
    print_difference(shown, [(field, request[field]) for field in ("author", "message", "reviewer", "comment")], 9)


def print_difference(shown: dict[str, Any], lines: list[tuple[str, str]], width: int = 1) -> None:
    """Print named lines and a request. Control characters are escaped, so that a content cannot hide a part of it."""
    lines += (("also", each) for each in shown["notes"])
    lines += (("warning", text) for each in shown["changes"] for text in _describe_releases(each))
    for name, text in lines:
        if text:
            print_line(f"{name + ':':{width}} {text}")
    print_changes(shown["changes"])


def print_changes(changes: list[dict[str, Any]]) -> None:
    """Print the difference of each item."""
    for each in changes:
        effect = " (removed)" if not each["remains"] else "" if each["existed"] else " (new)"
        print_line("")
        print_line(_describe_change(each) + effect)
        for field in each["fields"]:
            print_line(f"{field['name']}: {field['before'] or '(none)'} -> {field['after'] or '(none)'}")
        for value in each.get("usedValues", ()):
            text = (
                "(secret)" if value["isSecret"] else "(not shown)" if value["value"] is None else repr(value["value"])
            )
            print_line(
                f"uses {value['namespaceId']}/{value['name']}: {text}"
                + ", which has changed since" * value["hasChanged"]
            )
        for line in each["difference"].split("\n")[:-1]:
            print("\t".join(map(to_line, line.split("\t"))))
