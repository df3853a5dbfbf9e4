"""``naming history``, ``callers`` and ``dismiss``: what has happened to a service, and who uses it."""

import argparse
from collections.abc import Callable
from typing import Any, Final

import msgspec

from nacos_core.client.errors import NotFound
from nacos_core.common.names import namespace_of
from nacos_core.features.naming.history import EVENTS_COUNT_MAX
from nacos_core.results.naming import Event
from nacos_core.tools.config.gray import format_time
from nacos_core.tools.naming.addresses import parse_address
from nacos_core.tools.shared import remote
from nacos_core.tools.shared.exit_codes import DONE, UNKNOWN
from nacos_core.tools.shared.remote import print_json, print_line, print_table
from nacos_core.tools.shared.review_options import read_past_time

_PATH: Final = "/nacos/v3/admin/ns"


def add_parsers(command: Callable[[str, str], argparse.ArgumentParser]) -> None:
    """Add the commands. ``command`` creates one from its name and its help."""
    history = command("history", "show when and why the instances of a service have arrived, left or changed")
    history.add_argument("service", metavar="SERVICE")
    history.add_argument("address", metavar="IP:PORT", nargs="?", help="only this instance")
    since = "an age such as 30m, 1h or 7d, or 2027-03-01T02:00+08:00"
    history.add_argument("--since", metavar="TIME", type=read_past_time, default=0, help=since)
    limit = remote.number(1, EVENTS_COUNT_MAX)
    history.add_argument("--limit", type=limit, default=100, help="the newest events up to this number (%(default)s)")
    callers = command("callers", "show who subscribes or subscribed to a service, and to what it subscribes")
    callers.add_argument("service", metavar="SERVICE")

    dismiss = command("dismiss", "accept a service that is down, degraded or flapping, until its next failure")
    dismiss.add_argument("service", metavar="SERVICE")


async def dismiss(args: argparse.Namespace) -> int:
    """Take a service off the list of those in trouble."""
    await _ask(args, "attention", {}, "DELETE")
    print_json({"dismissed": True}) if args.json else print_line(f"dismissed {args.service}")
    return DONE


async def show_history(args: argparse.Namespace) -> int:
    """Print the events, the oldest first."""
    filters = {"since": str(args.since), "limit": str(int(args.limit))}
    if args.address is not None:
        ip, port = parse_address(args.address)
        filters |= {"ip": ip, "port": str(port)}
    found = await _ask(args, "history", filters)
    events = msgspec.convert(found["events"], list[Event])[::-1]
    if args.json:
        print_json(found)
    elif events:
        rows = [
            (format_time(each.time), each.address, each.kind, each.explain(), each.member or "-", each.client or "-")
            for each in events
        ]
        print_table(("WHEN", "INSTANCE", "WHAT", "WHY", "MEMBER", "CLIENT"), rows)
    notes = [f"{each.address} had {each.earlier_count} earlier events" for each in events if each.earlier_count]
    if not events:
        notes.append(f"no event of {args.group}/{args.service} in {namespace_of(args.namespace)} matches")
    if found["totalCount"] > len(events):
        notes.append(f"these are the newest {len(events)} of {found['totalCount']} events: raise --limit")
    elif found["completeSince"] > args.since:
        notes.append(f"events before {format_time(found['completeSince'])} may be missing")
    return _finish(args, notes, found)


async def show_callers(args: argparse.Namespace) -> int:
    """Print the callers of a service, and what it calls."""
    found = await _ask(args, "callers", {})
    is_known = found["isRegistered"] or found["callers"] or found["callees"] or found["hiddenCount"]
    if not is_known and not found["missingMembers"]:  # a wrong name must not look like a service that nobody uses
        raise NotFound(f"no service {args.group}/{args.service} is known in {namespace_of(args.namespace)}")
    if args.json:
        print_json(found)
    else:
        if found["callers"]:
            print_table(("CALLER", "NAMED BY", "SUBSCRIBERS", "LAST SEEN"), [_row(args, it) for it in found["callers"]])
        elif not found["hiddenCount"] and not found["missingMembers"]:
            print_line(f"No client has subscribed since {format_time(found['completeSince'])}.")
        if found["callees"]:
            print_line("")
            rows = [(name, *rest) for name, _, *rest in (_row(args, each) for each in found["callees"])]
            print_table(("CALLS", "SUBSCRIBERS", "LAST SEEN"), rows)
    notes = [
        f"these are {len(found[side])} of {found[f'{side}Count']} {side}"
        for side in ("callers", "callees")
        if found[f"{side}Count"] > len(found[side])
    ]
    if found["hiddenCount"]:
        notes.append(f"callers that you may not read: {found['hiddenCount']}")
    if found["lastReadTime"]:
        notes.append(f"a client without a subscription read the list at {format_time(found['lastReadTime'])}")
    notes.append("a subscription is not a call, and callers that use DNS or a fixed address are not seen")
    return _finish(args, notes, found)


def _row(args: argparse.Namespace, neighbour: dict[str, Any]) -> tuple[str, ...]:
    name, count = neighbour["name"], neighbour["subscribersCount"]
    if neighbour["kind"] == "service" and neighbour["namespaceId"] != namespace_of(args.namespace):
        name = f"{neighbour['namespaceId']}/{neighbour['groupName']}/{name}"
    elif neighbour["kind"] == "service" and neighbour["groupName"] != args.group:
        name = f"{neighbour['groupName']}/{name}"
    return name, neighbour["kind"], str(count), "now" if count else format_time(neighbour["lastSeenTime"])


async def _ask(args: argparse.Namespace, question: str, filters: dict[str, str], method: str = "GET") -> Any:
    service = {"namespaceId": args.namespace, "groupName": args.group, "serviceName": args.service}
    async with remote.administer(args, args.namespace) as admin:
        return await admin.request(method, f"{_PATH}/{question}", service | filters)


def _finish(args: argparse.Namespace, notes: list[str], found: dict[str, Any]) -> int:
    """Print what the answer leaves out. JSON has these facts in its fields."""
    if not args.json:
        for note in notes:
            remote.print_message(f"naming {args.command}", note)
    if missing := found["missingMembers"]:
        text = f"the answer lacks the part of {', '.join(missing)}: silent, or an older version"
        remote.print_message(f"naming {args.command}", text)
    return UNKNOWN if missing else DONE
