"""``nacos-core changes``: what has changed, who did it, why, and who has it (docs/reference/changes.md)."""

from itertools import islice
from typing import TYPE_CHECKING, Any, Final

import nacos_core
from nacos_core.cli.changes import review
from nacos_core.cli.changes.following import Reporter, describe_request, settle
from nacos_core.cli.changes.reversal import print_reversed
from nacos_core.cli.changes.rows import (
    HEADS,
    build_row,
    describe_change,
    describe_clients,
    describe_item,
    describe_people,
    describe_returned,
)
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import Group, argument, combine, flag, option
from nacos_core.cli.shared.exit_codes import DONE
from nacos_core.cli.shared.questions import beside_question, require_consent, should_ask, yes_option
from nacos_core.cli.shared.remote import connected, live_names, namespace_option, require_namespace
from nacos_core.cli.shared.writing import WAITING_EPILOG, force_option, in_steps, wait_option
from nacos_core.client.administration.notes import PENDING, format_time
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.common.objections import name_confirmation
from nacos_core.common.wording import Action

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.client.administration.terms import Terms
    from nacos_core.results.changes import ChangeRow

_TIMEOUT_SECONDS: Final = 30.0
"""The server waits for members that do not name their clients."""
_KINDS: Final = "config, gray, apply, value, request, rollout, import, clone, removal or instance; several with commas"
_IDS: Final = live_names(lambda client, _: (each.change_id for each in islice(client.changes.list(), 100)))

_of_one: Final = combine(
    argument("id", shell_complete=_IDS, help="as in the list, such as change-812"), connected(_TIMEOUT_SECONDS)
)
main: Final = Group(
    "changes",
    "List the changes of configurations, values and instances. Show, follow or decide one, or take it back. "
    "`nacos-core changes --since 1h` is short for `nacos-core changes list --since 1h`.",
    default="list",
)


@main.command("list")
@option("--since", metavar="TIME", type=kinds.past_moment, help=kinds.PAST_HELP)
@option("--until", metavar="TIME", type=kinds.past_moment, help="the same for the latest time")
@namespace_option("only", default="", help="namespace id (all; with --config: public)")
@option("--config", metavar="DATA_ID", help="only the timeline of this configuration, with the values that it uses")
@option("--group", metavar="NAME", help=f"group of --config ({DEFAULT_GROUP})")
@option("--user", default="", help="part of the name of the author or the reviewer")
@option("--name", default="", help="part of the name of a configuration, a value or a service")
@option("--kind", default="", help=_KINDS)
@flag("--open", "open_only", help="only pending requests and active rollouts")
@option("--limit", metavar="COUNT", type=kinds.count, default=50, help="list at most so many (50)")
@connected(_TIMEOUT_SECONDS)
def list_changes(
    out: Printer, client: BlockingClient, only: str, config: str | None, group: str | None, limit: int, **filters: Any
) -> None:
    """List pending requests and active rollouts, then the other changes, newest first."""
    if config:
        only, group = only or client.namespace, group or DEFAULT_GROUP
        filters |= {"data_id": config, "group": group}
    elif config is not None or group is not None:
        raise nacos_core.SettingsError("a timeline needs the name of its configuration: give --config DATA_ID")
    count = limit + 1  # one more shows whether the list is complete
    listed = client.changes.list(namespace=only, with_clients=True, with_keys=True, page_size=count, **filters)
    found = list(islice(listed, count))
    if not found and only not in ("", "*"):
        require_namespace(client, only)
    out.items(found[:limit], HEADS, build_row)
    if config and not found:
        out.note(f"{config} has none in namespace {only} and group {group}: give --namespace or --group, or use --name")
    if len(found) > limit:
        out.note(f"there are more than these {limit}: raise --limit, or add a filter")


@main.command("show")
@review.reveal_option
@_of_one
def show(out: Printer, client: BlockingClient, id: str, reveal: bool) -> None:
    """Show a change with its items, its difference or evidence, and whether it can be taken back."""
    found = client.changes.get(id)
    change, id = found.change, found.change.change_id
    lines = {
        id: describe_change(change),
        "when": format_time(change.time),
        "who": describe_people(change),
        "why": " ".join(change.message.split()),
        "comment" if change.rollout_id is None else "rollout": change.reason,
        "evidence" if change.is_open else "past evidence": found.evidence,
        "clients": describe_clients(change.clients) or describe_returned(found.returned),
    }
    if change.state in PENDING:
        shown = client.changes.review(f"request-{change.request_id}", reveal=reveal)
        out.result(out.merge(found, review=shown))
        lines |= {"state": describe_request(shown.request), "revision": str(shown.request.revision)}
        review.print_difference(out, shown, list(lines.items()))
        return

    difference = client.changes.diff(id)
    force = (name_confirmation(each.code for each in found.objections),) if found.objections else ()
    lines["undo"] = found.obstacle.text if found.obstacle else out.spell(Action("changes undo", (id,), force))
    lines["objections to the undo"] = "; ".join(each.text for each in found.objections)
    out.result(out.merge(found, difference=difference))
    review.print_named(out, lines.items())
    out.text("")
    _print_items(out, change)
    review.print_changes(out, difference.changes)
    if difference.missing and not out.is_json:
        out.note(f"the versions of {', '.join(difference.missing)} are no longer kept")


@main.command("undo")
@flag("--dry-run", help="change nothing: check it, and list what it takes back")
@yes_option
@force_option
@in_steps()
@_of_one
def undo(out: Printer, client: BlockingClient, id: str, dry_run: bool, yes: bool, terms: Terms) -> None:
    """Take a change back as a whole, or abort its rollout."""
    if not dry_run and should_ask(out, yes):
        _confirm_undo(out, client, id, terms)
    change = client.changes.get(id).change
    undone = client.changes.undo(id, dry_run=dry_run, **terms)
    done, id = settle(out, client, undone), change.change_id
    if dry_run:
        _print_items(out, change)
        out.result({"changeId": None, "change": change}, f"{id} can be taken back. Nothing was changed.")
    elif undone.state == "unchanged":
        out.result(done, f"All is as it was before {id}. Nothing was changed.")
    elif done.change_id == id:
        out.result(done, f"Aborted {id}. Its clients return to the formal version.")
    else:
        out.result(done, f"Took back {id} as {done.change_id}.")


def _confirm_undo(out: Printer, client: BlockingClient, id: str, terms: Terms) -> None:
    """Check an undo, show its effect, and end the command unless the person agrees."""
    checked: Terms = {**terms, "steps": None}
    client.changes.undo(id, dry_run=True, **checked)
    change = client.changes.get(id).change
    with beside_question(out) as screen:
        screen.heading(f"{change.change_id}: {describe_change(change)}")
        lines = {"when": format_time(change.time), "who": describe_people(change), "why": change.message}
        review.print_named(screen, lines.items())
        _print_items(screen, change)
        try:
            print_reversed(screen, client.changes.diff(change.change_id).changes)
        except nacos_core.AccessDenied as error:
            out.note(t"cannot show the difference: {error}")
    require_consent(out, f"{'Abort' if change.is_open else 'Take back'} {change.change_id}?")


@main.command("wait", epilog=WAITING_EPILOG)
@_of_one
def wait(out: Printer, client: BlockingClient, id: str) -> int:
    """Follow a change through its review, time and steps."""
    out.is_stream = True
    return Reporter(out).follow(client, id)


@main.command("pause")
@_of_one
def pause(out: Printer, client: BlockingClient, id: str) -> None:
    """Take no further step; the change is still taken back if its clients fail."""
    Reporter(out)(client.changes.pause(id))


@main.command("continue", epilog=WAITING_EPILOG)
@wait_option
@_of_one
def resume(out: Printer, client: BlockingClient, id: str, wait: bool) -> int:
    """Resume paused steps, or allow the next step if it waits for a person."""
    out.is_stream, report = wait, Reporter(out)
    report(client.changes.resume(id))
    return report.follow(client, id) if wait else DONE


review.add_decisions(main, _of_one)


def _print_items(out: Printer, change: ChangeRow) -> None:
    items = [(describe_item(each), each) for each in change.items]
    items += [(f"filled in {each.name}", each) for each in change.filled]
    rows = [(text, each.namespace, each.group, each.event_id or None) for text, each in items]
    heads = ("WHAT", "NAMESPACE", "GROUP") if out.is_for_person else ("WHAT", "NAMESPACE", "GROUP", "EVENT")
    out.table(heads, (each[: len(heads)] for each in rows))
    if (rest_count := change.items_count + change.filled_count - len(rows)) > 0:
        out.text(f"and {rest_count} more")
