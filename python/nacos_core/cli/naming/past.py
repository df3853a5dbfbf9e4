"""``naming history``, ``callers`` and ``dismiss``: the events and the users of a service."""

from datetime import datetime
from typing import TYPE_CHECKING

from nacos_core.cli.naming.addresses import parse_address, service_argument
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import argument, command, option
from nacos_core.cli.shared.exit_codes import DONE, UNKNOWN
from nacos_core.cli.shared.remote import in_group
from nacos_core.client.administration.notes import format_time
from nacos_core.limits import INSTANCE_EVENTS_COUNT_MAX

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.results.naming import Neighbour


@command("history")
@service_argument()
@argument("address", metavar="[IP:PORT]", required=False, help="only this instance")
@option("--since", metavar="TIME", type=kinds.past_moment, help=kinds.PAST_HELP)
@option(
    "--limit",
    metavar="COUNT",
    type=kinds.number(1, INSTANCE_EVENTS_COUNT_MAX),
    default=100,
    help="the newest ones (100)",
)
@in_group()
def history(
    out: Printer,
    client: BlockingClient,
    service: str,
    group: str,
    address: str | None,
    since: datetime | None,
    limit: float,
) -> int:
    """Show when and why the instances of a service have arrived, left or changed."""
    ip, port = (None, None) if address is None else parse_address(address)
    found = client.naming.history(service, group=group, ip=ip, port=port, since=since, limit=int(limit))
    events = found.events[::-1]
    out.result(found)
    notes = [f"{each.address} had {each.earlier_count} earlier events" for each in events if each.earlier_count]
    if events:
        rows = [
            (format_time(it.time), it.address, it.kind, it.explain(), it.member or "-", it.client or "-")
            for it in events
        ]
        out.table(("WHEN", "INSTANCE", "WHAT", "WHY", "MEMBER", "CLIENT"), rows)
    else:
        notes.append(f"no event of {group}/{service} in {client.namespace} matches")
    if found.total_count > len(events):
        notes.append(f"these are the newest {len(events)} of {found.total_count} events: raise --limit")
    elif found.complete_since > (since.timestamp() * 1000 if since else 0):
        notes.append(f"events before {format_time(found.complete_since)} may be missing")
    return _finish(out, notes, found.missing_members)


@command("callers")
@service_argument()
@in_group()
def callers(out: Printer, client: BlockingClient, service: str, group: str) -> int:
    """Show who subscribes or subscribed to a service, and to what it subscribes."""

    def row(each: Neighbour) -> tuple[object, ...]:
        name, count = each.name, each.subscribers_count
        if each.kind == "service" and each.namespace != client.namespace:
            name = f"{each.namespace}/{each.group}/{name}"
        elif each.kind == "service" and each.group != group:
            name = f"{each.group}/{name}"
        return name, each.kind, count, "now" if count else format_time(each.last_seen_time)

    found = client.naming.callers(service, group=group)
    out.result(found)
    if found.callers:
        out.table(("CALLER", "NAMED BY", "SUBSCRIBERS", "LAST SEEN"), map(row, found.callers))
    elif not found.hidden_count and not found.missing_members:
        out.text(f"No client has subscribed since {format_time(found.complete_since)}.")
    if found.callees:
        out.text("")
        out.table(("CALLS", "SUBSCRIBERS", "LAST SEEN"), [(name, *rest) for name, _, *rest in map(row, found.callees)])

    sides = ("callers", found.callers, found.callers_count), ("callees", found.callees, found.callees_count)
    notes = [f"these are {len(shown)} of {count} {side}" for side, shown, count in sides if count > len(shown)]
    if found.hidden_count:
        notes.append(f"callers that you may not read: {found.hidden_count}")
    if found.last_read_time:
        notes.append(f"a client without a subscription read the list at {format_time(found.last_read_time)}")
    notes.append("a subscription is not a call, and callers that use DNS or a fixed address are not seen")
    return _finish(out, notes, found.missing_members)


@command("dismiss")
@service_argument()
@in_group()
def dismiss(out: Printer, client: BlockingClient, service: str, group: str) -> None:
    """Accept a service that is down, degraded or flapping, until its next failure."""
    client.naming.dismiss(service, group=group)
    out.result({"dismissed": True}, f"dismissed {service}")


def _finish(out: Printer, notes: list[str], missing: list[str]) -> int:
    """Print what the answer leaves out. JSON has these facts in its fields."""
    if not out.is_json:
        for note in notes:
            out.note(note)
    if missing:
        out.note(f"the answer lacks the part of {', '.join(missing)}: no answer came")
    return UNKNOWN if missing else DONE
