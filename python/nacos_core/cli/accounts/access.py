"""``nacos-core access``."""

from collections.abc import Iterator
from datetime import datetime
from itertools import groupby
from typing import TYPE_CHECKING, Final

from nacos_core.cli.accounts.logins import describe_overlaps, name_client
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import Group, argument, flag, option
from nacos_core.cli.shared.exit_codes import DONE, REFUSED, UNKNOWN
from nacos_core.cli.shared.remote import HASHING_SECONDS, connected, require_namespace
from nacos_core.client.administration.notes import format_time
from nacos_core.common.client_names import name_place
from nacos_core.common.wording import Action, action

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.results.access import AccessReport, ProposedRole

_since: Final = option("--since", metavar="TIME", type=kinds.past_moment, help=kinds.PAST_HELP)

main: Final = Group("access", "See which applications would be refused, and close namespaces one by one.")


@main.command("report", epilog="The exit code is 1 while anything would be refused, and 4 if that is unknown.")
@argument("only", metavar="[NAMESPACE]", default="", help="only those that enforcing it would cut off")
@_since
@connected(HASHING_SECONDS)
def report(out: Printer, client: BlockingClient, only: str, since: datetime | None) -> int:
    """List who is refused or would be, and propose roles."""
    found = _load(client, only, since)
    out.result(found, *_describe(found), *describe_overlaps(found.old_logins))
    if found.enforced:
        out.text(f"Enforced namespaces: {', '.join(found.enforced)}")
    if found.proposed_roles:
        out.heading("Proposed roles. Run these commands only for applications that you know:")
        out.text(*(out.spell(it) for each in found.proposed_roles for it in _list_commands(each)))
    return REFUSED if found.refused else UNKNOWN if found.complete_since is None else DONE


@main.command("enforce")
@argument("id", metavar="NAMESPACE", type=kinds.filled)
@flag("--yes", help="do not ask")
@_since
@connected(HASHING_SECONDS)
def enforce(out: Printer, client: BlockingClient, id: str, yes: bool, since: datetime | None) -> int:
    """Demand the permissions of applications in one namespace, without a restart."""
    found = _load(client, id, since)
    if out.is_json and not yes:
        out.note(f"enforcing {id}:", *_describe(found))
    out.text(*_describe(found))
    question = f"Enforce {id}, and cut off these clients?" if found.refused else f"Enforce {id}?"
    if not yes and not (out.can_ask() and out.ask(question)):
        out.note("nothing was changed: confirm in a terminal, or give --yes")
        return REFUSED
    client.access.enforce(id)
    out.result({"enforced": id, "cutOff": found.refused}, t"enforced {id}; {action('access release', id)} opens it")
    return DONE


@main.command("release")
@argument("id", metavar="NAMESPACE", type=kinds.filled)
@connected(HASHING_SECONDS)
def release(out: Printer, client: BlockingClient, id: str) -> None:
    """Open an enforced namespace again, on the members without --auth on."""
    client.access.release(id)
    out.result({"released": id}, f"released {id}")


def _load(client: BlockingClient, namespace: str, since: datetime | None) -> AccessReport:
    found = client.access.report(namespace, since=since)
    if namespace and not any(each.resource.startswith(f"{namespace}:") for each in found.refused):
        require_namespace(client, namespace)  # a mistyped name must not look fine
    return found


def _describe(found: AccessReport) -> Iterator[str]:
    for name, rows in groupby(sorted(found.refused, key=name_client), name_client):
        yield f"{name} lacks:"
        for each in rows:
            need = f"{each.action} on {each.resource}" if each.action else each.resource
            why = ", outside the networks of its role" if each.is_outside_networks else ""
            yield f"  {need}{why}  ({'refused, ' if each.was_refused else ''}last seen {format_time(each.last_seen)})"
    for each in found.dns_clients:
        yield f"Clients at {name_place(each.addresses)} need {each.resource}. --auth on serves them."
    if found.missing_members:
        yield f"The report is incomplete: no answer from {', '.join(found.missing_members)}."
    if found.unchecked_members:
        yield f"The report is incomplete: start {', '.join(found.unchecked_members)} with --auth observe."
    if found.omitted_count:
        yield f"The report is incomplete: {found.omitted_count} more entries do not fit. Mend these, or narrow it."
    if found.complete_since is not None:
        verdict = "" if found.refused else "No client would be refused. "
        yield f"{verdict}The report is complete since {format_time(found.complete_since)}."
        yield "It cannot know programs that have not run since then, nor the reads at the start of older ones."


def _list_commands(proposed: ProposedRole) -> Iterator[Action]:
    if proposed.is_new_user:
        yield action("user add", proposed.user)
    yield action("role add", proposed.role, proposed.user)
    if proposed.networks:
        yield action("role limit", proposed.role, ",".join(proposed.networks))
    for each in proposed.permissions:
        yield action("permission add", proposed.role, each.resource, each.action)
