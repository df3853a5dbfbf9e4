"""``nacos-core value extract``."""

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any, Final

import click

import nacos_core
from nacos_core.cli.changes.following import describe_applied, report_submitted
from nacos_core.cli.shared.commands import argument, command, flag, option
from nacos_core.cli.shared.exit_codes import DONE, NOT_AS_PLANNED
from nacos_core.cli.shared.remote import connected, namespace_option
from nacos_core.cli.shared.writing import force_option, message_option, reviewed
from nacos_core.cli.value.input import read_name
from nacos_core.client.administration.notes import count_of
from nacos_core.common.wording import action

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.client.administration.terms import Terms
    from nacos_core.results.values import Extraction, SecretPlace

_EXTRACTION_EPILOG: Final = (
    "WHAT is a proposed name, GROUP/DATA_ID, GROUP/DATA_ID:LINE, or a pattern with *. Exit code 5: secrets remain."
)


def _read_rename(text: str) -> tuple[str, str]:
    old, _, new = text.rpartition("=")
    if not old:
        raise click.BadParameter("write WHAT=NAME")
    read_name(new.rpartition("/")[2])
    return old, new


@command("extract", epilog=_EXTRACTION_EPILOG)
@argument("only", metavar="[WHAT]...", nargs=-1, help="move only these (default: all)")
@option("--skip", metavar="WHAT", multiple=True, help="leave these where they are")
@option("--rename", metavar="WHAT=NAME", multiple=True, type=_read_rename, help="give these another name")
@flag("--yes", help="apply the plan without asking")
@flag("--dry-run", help="only print the plan")
@namespace_option()
@message_option
@force_option
@reviewed
@connected()
def extract(
    out: Printer,
    client: BlockingClient,
    rename: Sequence[tuple[str, str]],
    yes: bool,
    dry_run: bool,
    terms: Terms,
    **patterns: Any,
) -> int:
    """Move the secrets of a namespace into values; clients get the same bytes."""
    plans: list[Extraction] = []

    async def confirm(plan: Extraction) -> bool:
        plans.append(plan)
        out.text(*_describe(plan))
        return dry_run or not plan.values or await _confirm(out, yes)

    change = client.values.extract(rename=dict(rename), dry_run=dry_run, confirm=confirm, **patterns, **terms)
    plan = change.details or plans[0]
    if change.state == "done":
        out.result(out.merge(plan, request=None, changeId=change.id), describe_applied(change.id))
        out.text(t"The history and earlier exports still have these secrets: change them with {action('value set')}.")
    elif change.request_id is not None:
        report_submitted(out, change, plan)
    else:
        out.result(out.merge(plan, request=None))
        if change.state == "checked" and not dry_run:
            raise nacos_core.NacosCoreError("nothing was changed: --yes applies this plan")
    return NOT_AS_PLANNED if plan.left else DONE


async def _confirm(out: Printer, yes: bool) -> bool:
    if yes or out.is_json or not out.can_ask():
        return yes
    return await out.confirm("Apply this plan? --rename and --skip change it.")


def _describe(plan: Extraction) -> Iterator[str]:
    for secret in plan.values:
        yield f"+ create secret {secret.name}" if secret.is_new else f"= use secret {secret.name}"
        yield from map(_describe_place, secret.places)
    for reason in dict.fromkeys(each.reason for each in plan.left):
        yield f"! {reason}"
        yield from (_describe_place(each) for each in plan.left if each.reason == reason)
    keys = [(each.group, each.data_id) for secret in plan.values for each in secret.places]
    into = f" from {count_of(len(set(keys)), 'configuration')} into {count_of(len(plan.values), 'value')}"
    moved = f"{count_of(len(keys), 'secret')} to move{into if keys else ''}"
    yield f"{moved}, {len(plan.left)} left, {plan.skipped_count} skipped."


def _describe_place(it: SecretPlace) -> str:
    return f"  {it.group}/{it.data_id}:{it.line}  {it.setting}".rstrip() + (f" ({it.note})" if it.note else "")
