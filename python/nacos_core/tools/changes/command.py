"""``python -m nacos_core changes``: what has changed, who did it, why, and who has it (docs/reference/changes.md)."""

import argparse
import re
from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from nacos_core.client.errors import NotFound
from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.system.clock import system_wall_clock
from nacos_core.tools.config import gray as config_gray
from nacos_core.tools.config.gray import format_time
from nacos_core.tools.shared import remote, review_options
from nacos_core.tools.shared.parser import Parser
from nacos_core.tools.shared.remote import DONE, print_json, print_line, print_table

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin

_PATH: Final = "/nacos/v3/admin/change"
_TIMEOUT_SECONDS: Final = 30.0
"""The server waits for members that do not name their clients."""
_UNITS_MS: Final = {"s": 1000, "m": 60_000, "h": 3_600_000, "d": 86_400_000}
_ACTIONS: Final = {"I": "created", "U": "changed", "D": "removed"}
_LINKS: Final = {"undoes": "takes back", "undoneBy": "taken back by"}
_CLIENT_DETAILS: Final = {
    "appliedCount": "{} applied",
    "rejectedCount": "{} rejected",
    "grayCount": "some may have a gray release instead",
    "silentMemberCount": "members without an answer: {}",
}
_MESSAGE_CHARACTERS_MAX: Final = 80
"""In the list. ``show`` prints the whole message."""


class _ChangesParser(Parser):
    def parse_args(self, args: Sequence[str], namespace: Any = None) -> Any:  # type: ignore[override]
        """Parse the arguments of ``list`` if no subcommand is named."""
        is_list = not args or (args[0].startswith("-") and args[0] not in ("-h", "--help"))
        return super().parse_args(["list", *args] if is_list else args, namespace)


def build_parser() -> Parser:
    """Build a parser with one subcommand per operation."""
    description = (
        "List the changes of configurations, values and instances, and take one back. "
        "`nacos-core changes --since 1h` is short for `nacos-core changes list --since 1h`."
    )
    parser = _ChangesParser(prog="nacos-core changes", description=description, epilog=remote.EPILOG)
    commands = parser.add_subparsers(dest="command", required=True, metavar="list|show|undo", parser_class=Parser)
    common = remote.server_options(_TIMEOUT_SECONDS)

    def command(name: str, help: str) -> argparse.ArgumentParser:
        return commands.add_parser(name, parents=[common], help=help, description=help, epilog=remote.EPILOG)

    add = command(
        "list", "list pending requests and active rollouts, then the other changes, newest first"
    ).add_argument
    add("--since", metavar="TIME", type=_read_time, help="an age such as 30m, 1h or 7d, or 2027-03-01T02:00+08:00")
    add("--until", metavar="TIME", type=_read_time, help="the same for the latest time")
    add("--namespace", default="", help="namespace id (all)")
    add("--user", default="", help="part of the name of the author or the reviewer")
    add("--name", default="", help="part of the name of a configuration, a value or a service")
    kinds = "config, gray, apply, value, request, rollout, import, clone, removal or instance; several with commas"
    add("--kind", default="", help=kinds)
    add("--open", action="store_true", help="only pending requests and active rollouts")
    add("--limit", metavar="COUNT", type=_read_count, default=50, help="list at most so many (%(default)s)")
    show = command("show", "show a change with all that it has changed, and whether it can be taken back")
    undo = command("undo", "take a change back as a whole, or abort an active rollout")
    for each in (show, undo):
        each.add_argument("id", metavar="ID", help="as in the list, such as apply-7")
    undo.add_argument("-m", "--message", default="", help="reason, for the history and the audit log")
    review_options.add(undo)
    remote.add_force(undo)
    return parser


def main(arguments: list[str]) -> int:
    """Run the command. Return one of the exit codes that ``remote`` defines."""
    args = build_parser().parse_args(arguments)
    return remote.run(f"changes {args.command}".removesuffix(" list"), partial(_run, args))


def _read_time(text: str) -> int:
    """Return an age or a date in milliseconds since 1970."""
    if age := re.fullmatch(r"([0-9]{1,9})([smhd])", text):
        return max(0, system_wall_clock() - int(age[1]) * _UNITS_MS[age[2]])
    try:
        return max(0, review_options.read_time(text))
    except argparse.ArgumentTypeError:
        examples = "an age such as 30m, 1h or 7d, nor a time such as 2027-03-01T02:00+08:00"
        raise argparse.ArgumentTypeError(f"{text!r} is neither {examples}") from None


def _read_count(text: str) -> int:
    if not re.fullmatch(r"0*[1-9][0-9]{0,8}", text):
        raise argparse.ArgumentTypeError(f"{text!r} is not a number from 1")
    return int(text)


async def _run(args: argparse.Namespace) -> int:
    async with remote.administer(args, DEFAULT_NAMESPACE) as admin:
        await {"list": _list, "show": _show, "undo": _undo}[args.command](admin, args)
    return DONE


async def _get(admin: "Admin", path: str, parameters: dict[str, Any]) -> Any:
    given = {name: str(value) for name, value in parameters.items() if value not in (None, "")}
    return await admin.request("GET", path, given)


async def _list(admin: "Admin", args: argparse.Namespace) -> None:
    filters = {name: getattr(args, name) for name in ("since", "until", "user", "name", "kind")}
    filters |= {"namespaceId": args.namespace, "open": str(args.open).lower(), "clients": "true"}
    changes: list[dict[str, Any]] = []
    cursor: str | None = ""
    while cursor is not None and len(changes) <= args.limit:  # one more shows whether the list is complete
        page = await _get(
            admin, f"{_PATH}/list", filters | {"cursor": cursor, "pageSize": args.limit + 1 - len(changes)}
        )
        changes, cursor = changes + page["changes"], page["next"]
    if not changes and args.namespace not in ("", "*") and (missing := await remote.find_missing_namespace(args)):
        raise NotFound(missing)  # an empty list would say that nothing has changed there
    if args.json:
        print_json(changes[: args.limit])
    else:
        heads = ("ID", "WHEN", "WHO", "NAMESPACES", "WHAT", "CLIENTS", "WHY")
        print_table(heads, [_build_row(each) for each in changes[: args.limit]])
    if len(changes) > args.limit:
        remote.print_message("changes", f"there are more than these {args.limit}: raise --limit, or add a filter")


def _build_row(change: dict[str, Any]) -> tuple[str, ...]:
    message = " ".join(change["message"].split())
    if len(message) > _MESSAGE_CHARACTERS_MAX:
        message = f"{message[: _MESSAGE_CHARACTERS_MAX - 3]}..."
    names = (change["id"], format_time(change["time"]), _describe_people(change), ",".join(change["namespaces"]))
    return *names, _describe_change(change), _describe_clients(change["clients"]), message


async def _show(admin: "Admin", args: argparse.Namespace) -> None:
    found = await _get(admin, _PATH, {"id": args.id})
    if args.json:
        print_json(found)
        return
    change, obstacle = found["change"], found["obstacle"]
    lines = {
        change["id"]: _describe_change(change),
        "when": format_time(change["time"]),
        "who": _describe_people(change),
        "why": " ".join(change["message"].split()),
        "rollout" if change["kind"] == "rollout" else "comment": change["reason"],
        "evidence": found["evidence"],
        "clients": _describe_clients(change["clients"]),
        "undo": obstacle["text"] if obstacle else f"nacos-core changes undo {change['id']}",
    }
    for name, text in lines.items():
        if text:
            print_line(f"{name}: {text}")
    print_line("")
    rows = [
        (_describe_item(it), it["namespaceId"], it["groupName"], str(it["eventId"] or "")) for it in change["items"]
    ]
    print_table(("WHAT", "NAMESPACE", "GROUP", "EVENT"), rows)
    if (rest_count := change["itemsCount"] - len(rows)) > 0:
        print_line(f"and {rest_count} more")


async def _undo(admin: "Admin", args: argparse.Namespace) -> None:
    change = (await _get(admin, _PATH, {"id": args.id}))["change"]
    done = await admin.request("POST", f"{_PATH}/undo", {"id": change["id"], "changeMessage": args.message})
    if args.json:
        print_json(done)
    elif done["id"] == change["id"]:
        print_line(f"Aborted {change['id']}. Its clients return to the formal version.")
    else:
        print_line(f"Took back {change['id']} as {done['id']}.")
    formal = [each for each in change["items"] if each["type"] == "config" and not each["grayName"]]
    keys = {(each["namespaceId"], each["groupName"], each["name"]) for each in formal}
    await config_gray.warn_of_changed(admin, keys, "changes undo")
    values = [(each["namespaceId"], each["name"]) for each in change["items"] if each["type"] == "value"]
    await config_gray.warn_of_values(admin, values, "changes undo")


def _describe_people(change: dict[str, Any]) -> str:
    verb = (
        "rejected" if change["state"] == "rejected" else "withdrawn" if change["state"] == "withdrawn" else "approved"
    )
    return (change["user"] or "-") + (f", {verb} by {change['reviewer']}" if change["reviewer"] else "")


def _describe_change(change: dict[str, Any]) -> str:
    first, rest_count = change["items"][0], change["itemsCount"] - 1
    text = _describe_item(first)
    if rest_count:
        counts = [f"{count} {name}" for name in _ACTIONS.values() if (count := change[f"{name}Count"])]
        text = f"{first['name']} and {rest_count} more: {', '.join(counts)}"
    if change["kind"] in ("import", "clone"):
        text = f"{change['kind']}, {text}"
    if change["state"] != "done":
        step = "" if change["percent"] is None else f" at {change['percent']} %"
        text = f"{change['state']}{step}: {first['name']}" + (f" and {rest_count} more" if rest_count else "")
    links = [f" ({words} {change[name]})" for name, words in _LINKS.items() if change[name]]
    return text + "".join(links)


def _describe_item(item: dict[str, Any]) -> str:
    action, instance = _ACTIONS[item["operation"]], item["instance"]
    if instance is None:
        kind = f"gray release {item['grayName']} of " if item["grayName"] else "value " * (item["type"] == "value")
        return f"{action} {kind}{item['name']}"
    fields = [
        f"{name} " + " -> ".join("as registered" if it is None else str(it).lower() for it in instance[name])
        for name in ("enabled", "weight")
        if instance[name]
    ]
    fields += [f"metadata {', '.join(instance['metadataKeys'])}"] * bool(instance["metadataKeys"])
    return f"{action} {instance['ip']}:{instance['port']} of {item['name']}: {'; '.join(fields)}".removesuffix(": ")


def _describe_clients(clients: dict[str, int] | None) -> str:
    if clients is None:
        return ""
    count = clients["count"]
    texts = [f"{count - clients['behindCount']} of {count} received" if count else "no listeners"]
    return ", ".join(texts + [text.format(clients[name]) for name, text in _CLIENT_DETAILS.items() if clients[name]])
