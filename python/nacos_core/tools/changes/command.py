"""``python -m nacos_core changes``: what has changed, who did it, why, and who has it (docs/reference/changes.md)."""

import argparse
import re
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from nacos_core.client.errors import NotFound, ServerRefused
from nacos_core.common.names import DEFAULT_GROUP, DEFAULT_NAMESPACE
from nacos_core.errors import SettingsError
from nacos_core.tools.changes import following, options, review, steps
from nacos_core.tools.changes.following import id_of
from nacos_core.tools.config import gray as config_gray
from nacos_core.tools.config.gray import format_time
from nacos_core.tools.config.timeline import describe_reach
from nacos_core.tools.shared import remote, review_options
from nacos_core.tools.shared.parser import Parser
from nacos_core.tools.shared.remote import DONE, print_json, print_line, print_table
from nacos_core.tools.shared.review_options import CHANGE_PATH, number_of, require_request

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin

_COMMANDS: Final = "list|show|undo|wait|pause|continue|approve|reject|withdraw|submit|renew|schedule"
_TIMEOUT_SECONDS: Final = 30.0
"""The server waits for members that do not name their clients."""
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
        "List the changes of configurations, values and instances. Show, follow or decide one, or take it back. "
        "`nacos-core changes --since 1h` is short for `nacos-core changes list --since 1h`."
    )
    parser = _ChangesParser(prog="nacos-core changes", description=description, epilog=remote.EPILOG)
    commands = parser.add_subparsers(dest="command", required=True, metavar=_COMMANDS, parser_class=Parser)
    common = remote.server_options(_TIMEOUT_SECONDS)

    def command(name: str, help: str) -> argparse.ArgumentParser:
        added = commands.add_parser(name, parents=[common], help=help, description=help, epilog=remote.EPILOG)
        added.set_defaults(wait=name == "wait")
        if name != "list":
            added.add_argument("id", metavar="ID", help="as in the list, such as change-812")
        return added

    add = command(
        "list", "list pending requests and active rollouts, then the other changes, newest first"
    ).add_argument
    add(
        "--since",
        metavar="TIME",
        type=review_options.read_past_time,
        help="an age such as 30m, 1h or 7d, or 2027-03-01T02:00+08:00",
    )
    add("--until", metavar="TIME", type=review_options.read_past_time, help="the same for the latest time")
    add("--namespace", default="", help=f"namespace id (all; with --config: {remote.default_namespace()})")
    add("--config", metavar="DATA_ID", help="only the timeline of this configuration, with the values that it uses")
    add("--group", help=f"group of --config ({DEFAULT_GROUP})")
    add("--user", default="", help="part of the name of the author or the reviewer")
    add("--name", default="", help="part of the name of a configuration, a value or a service")
    kinds = "config, gray, apply, value, request, rollout, import, clone, removal or instance; several with commas"
    add("--kind", default="", help=kinds)
    add("--open", action="store_true", help="only pending requests and active rollouts")
    add("--limit", metavar="COUNT", type=_read_count, default=50, help="list at most so many (%(default)s)")
    show = command("show", "show a change with its items, its difference or evidence, and whether it can be taken back")
    show.add_argument("--reveal", action="store_true", help=review.REVEAL_HELP)
    undo = command("undo", "take a change back as a whole, or abort its rollout")
    undo.add_argument("-m", "--message", default="", help="reason, for the history and the audit log")
    undo.add_argument("--dry-run", action="store_true", help="change nothing: check it, and list what it takes back")
    options.add(undo)
    remote.add_force(undo)
    command("wait", "follow a change through its review, time and steps").epilog = options.EPILOG
    command("pause", "take no further step; the change is still taken back if its clients fail")
    options.add_wait(command("continue", "resume paused steps, or allow the next step if it waits for a person"))
    review.add_decisions(command)
    return parser


def main(arguments: list[str]) -> int:
    """Run the command. Return one of the exit codes that ``remote`` defines."""
    args = build_parser().parse_args(arguments)
    return remote.run(f"changes {args.command}".removesuffix(" list"), partial(following.run_to_end, _run, args))


def _read_count(text: str) -> int:
    if not re.fullmatch(r"0*[1-9][0-9]{0,8}", text):
        raise argparse.ArgumentTypeError(f"{text!r} is not a number from 1")
    return int(text)


async def _run(args: argparse.Namespace) -> int:
    async with remote.administer(args, DEFAULT_NAMESPACE) as admin:
        if args.command == "list":
            return await _list(admin, args)
        found = await following.load(admin, args.id)
        if args.command in ("show", "undo"):
            return await (_show if args.command == "show" else _undo)(admin, args, found)
        change = found["change"]
        if args.command == "wait":
            return await following.follow(admin, args, id_of(change))
        if args.command in ("pause", "continue"):
            return await _steer(admin, args, change)
        return await review.decide(admin, args, require_request(change), id_of(change), f"changes {args.command}")


async def _steer(admin: "Admin", args: argparse.Namespace, change: dict[str, Any]) -> int:
    if (number := number_of(change, "rollout")) is None or not change["isOpen"]:
        raise ServerRefused(f"{id_of(change)} takes no steps now: its state is {change['state']}")
    form = steps.key_of(await steps.find(admin, number)) | {"id": str(number)}
    return await steps.report(admin, args, await admin.request("POST", f"{steps.ROLLOUT_PATH}/{args.command}", form))


async def _get(admin: "Admin", path: str, parameters: dict[str, Any]) -> Any:
    given = {name: str(value) for name, value in parameters.items() if value not in (None, "")}
    return await admin.request("GET", path, given)


async def _list(admin: "Admin", args: argparse.Namespace) -> int:
    filters = {name: getattr(args, name) for name in ("since", "until", "user", "name", "kind")}
    if args.config:
        args.namespace = args.namespace or remote.default_namespace()
        filters |= {"dataId": args.config, "groupName": args.group or DEFAULT_GROUP}
    elif args.config is not None or args.group is not None:
        raise SettingsError("a timeline needs the name of its configuration: give --config DATA_ID")
    filters |= {"namespaceId": args.namespace, "open": str(args.open).lower(), "clients": "true"}
    changes: list[dict[str, Any]] = []
    cursor: str | None = ""
    while cursor is not None and len(changes) <= args.limit:  # one more shows whether the list is complete
        page = await _get(
            admin, f"{CHANGE_PATH}/list", filters | {"cursor": cursor, "pageSize": args.limit + 1 - len(changes)}
        )
        changes, cursor = changes + page["changes"], page["next"]
    if args.config and any("changeId" not in each for each in changes):  # it has ignored the filter
        raise ServerRefused("this server has no timelines, because it is an older version: use --name")
    if not changes and args.namespace not in ("", "*") and (missing := await remote.find_missing_namespace(args)):
        raise NotFound(missing)  # an empty list would say that nothing has changed there
    if args.json:
        print_json(changes[: args.limit])
    else:
        heads = ("ID", "WHEN", "WHO", "NAMESPACES", "WHAT", "CLIENTS", "WHY")
        print_table(heads, [_build_row(each) for each in changes[: args.limit]])
    if args.config and not changes:
        place = f"namespace {args.namespace or 'public'} and group {filters['groupName']}"
        remote.print_message(
            "changes", f"{args.config} has none in {place}: give --namespace or --group, or use --name"
        )
    if len(changes) > args.limit:
        remote.print_message("changes", f"there are more than these {args.limit}: raise --limit, or add a filter")
    elif not args.open and (gap := describe_reach(page, args.since)):
        remote.print_message("changes", gap)
    return DONE


def _build_row(change: dict[str, Any]) -> tuple[str, ...]:
    message = " ".join(change["message"].split())
    if len(message) > _MESSAGE_CHARACTERS_MAX:
        message = f"{message[: _MESSAGE_CHARACTERS_MAX - 3]}..."
    names = (id_of(change), format_time(change["time"]), _describe_people(change), ",".join(change["namespaces"]))
    return *names, _describe_change(change), _describe_clients(change["clients"]), message


async def _show(admin: "Admin", args: argparse.Namespace, found: dict[str, Any]) -> int:
    change, obstacle = found["change"], found["obstacle"]
    number = number_of(change, "request") if change["state"] in following.PENDING else None
    shown = None if number is None else await review.load(admin, number, reveals=args.reveal)
    difference: dict[str, Any] = {"changes": [], "missing": []}
    if shown is None:
        with suppress(NotFound):  # servers up to 0.4.0 have only those of requests
            difference = await _get(admin, f"{CHANGE_PATH}/difference", {"id": id_of(change)})
    if args.json:
        print_json(found | ({"review": shown} if shown else {"difference": difference}))
        return DONE
    lines = {
        id_of(change): _describe_change(change),
        "when": format_time(change["time"]),
        "who": _describe_people(change),
        "why": " ".join(change["message"].split()),
        "comment" if number_of(change, "rollout") is None else "rollout": change["reason"],
        "evidence": found["evidence"],
        "clients": _describe_clients(change["clients"]),
        "undo": obstacle["text"] if obstacle else f"nacos-core changes undo {id_of(change)}",
    }
    if shown:
        request = shown["request"]
        lines |= {"undo": "", "state": review.describe_state(request), "revision": str(request["revision"])}
        review.print_difference(shown, list(lines.items()))
        return DONE
    for name, text in lines.items():
        if text:
            print_line(f"{name}: {text}")
    print_line("")
    _print_items(change)
    review.print_changes(difference["changes"])
    if missing := difference["missing"]:
        remote.print_message("changes show", f"the versions of {', '.join(missing)} are no longer kept")
    return DONE


def _print_items(change: dict[str, Any]) -> None:
    items = [(_describe_item(each), each) for each in change["items"]]
    items += [(f"filled in {each['name']}", each) for each in change.get("filled", ())]
    rows = [(text, it["namespaceId"], it["groupName"], str(it["eventId"] or "")) for text, it in items]
    print_table(("WHAT", "NAMESPACE", "GROUP", "EVENT"), rows)
    if (rest_count := change["itemsCount"] + change.get("filledCount", 0) - len(rows)) > 0:
        print_line(f"and {rest_count} more")


async def _undo(admin: "Admin", args: argparse.Namespace, found: dict[str, Any]) -> int:
    change, id = found["change"], id_of(found["change"])
    for text in found.get("warnings", ()):
        remote.print_message("changes undo", text)
    if args.dry_run:
        return await _try_undo(admin, args, found)
    if args.steps:
        await _warn_of_releases(admin, change)
        return await following.follow(admin, args, await steps.start_undo(admin, args, id))
    done = await admin.request("POST", f"{CHANGE_PATH}/undo", {"id": id, "changeMessage": args.message})
    if args.json:
        print_json(done)
    elif id_of(done) == id:
        print_line(f"Aborted {id}. Its clients return to the formal version.")
    else:
        print_line(f"Took back {id} as {id_of(done)}.")
    await _warn_of_releases(admin, change)
    return DONE


async def _try_undo(admin: "Admin", args: argparse.Namespace, found: dict[str, Any]) -> int:
    change, id = found["change"], id_of(found["change"])
    # Only a cluster without members of 0.3.0 makes such ids. Those members would ignore ``dryRun``, and undo it.
    if id.startswith("change-"):
        await admin.request("POST", f"{CHANGE_PATH}/undo", {"id": id, "changeMessage": args.message, "dryRun": "true"})
    elif found["obstacle"]:
        raise ServerRefused(found["obstacle"]["text"])
    if args.json:
        print_json({"id": None, "changeId": None, "change": change})
    else:
        _print_items(change)
        print_line(f"{id} can be taken back. Nothing was changed.")
    return DONE


async def _warn_of_releases(admin: "Admin", change: dict[str, Any]) -> None:
    formal = [each for each in change["items"] if each["type"] == "config" and not each["grayName"]]
    keys = {(each["namespaceId"], each["groupName"], each["name"]) for each in formal}
    await config_gray.warn_of_changed(admin, keys, "changes undo")
    values = [(each["namespaceId"], each["name"]) for each in change["items"] if each["type"] == "value"]
    await config_gray.warn_of_values(admin, values, "changes undo")


def _describe_people(change: dict[str, Any]) -> str:
    verb = (
        "rejected" if change["state"] == "rejected" else "withdrawn" if change["state"] == "withdrawn" else "approved"
    )
    user = (change["user"] or "-") + (" (override)" if change.get("isOverride") else "")
    return user + (f", {verb} by {change['reviewer']}" if change["reviewer"] else "")


def _describe_change(change: dict[str, Any]) -> str:
    first, rest_count = change["items"][0], change["itemsCount"] - 1
    text = _describe_item(first)
    if rest_count:
        counts = [f"{count} {name}" for name in _ACTIONS.values() if (count := change[f"{name}Count"])]
        text = f"{first['name']} and {rest_count} more: {', '.join(counts)}"
    if change["kind"] in ("import", "clone"):
        text = f"{change['kind']}, {text}"
    if change["state"] != "done":
        text = f"{following.describe_state(change)}: {first['name']}" + (
            f" and {rest_count} more" if rest_count else ""
        )
    links = [f" ({words} {id_of(change, name, f'{name}Id')})" for name, words in _LINKS.items() if change[name]]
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
