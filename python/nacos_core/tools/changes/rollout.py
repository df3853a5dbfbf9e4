"""``nacos-core rollout``: the older names of ``config set --steps`` and of parts of ``changes``."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any, Final

import nacos_core
from nacos_core.client.administration.notes import format_time
from nacos_core.common.rollout_defaults import STEPS_DEFAULT
from nacos_core.tools.changes.following import Reporter, describe_step, report_submitted, settle
from nacos_core.tools.config.content import content_options, data_id_argument, take_content
from nacos_core.tools.shared.commands import Group, combine
from nacos_core.tools.shared.exit_codes import DONE, NEEDS_PERSON
from nacos_core.tools.shared.remote import in_group
from nacos_core.tools.shared.writing import in_steps, wait_option

if TYPE_CHECKING:
    from collections.abc import Callable

    from nacos_core import BlockingClient
    from nacos_core.client.administration.terms import Terms
    from nacos_core.results.rollouts import RolloutStatus
    from nacos_core.tools.shared.printer import Printer
    from nacos_core.tools.shared.remote import Handler

main: Final = Group("rollout", "Older names: use `nacos-core config set --steps`, and then `nacos-core changes`.")


@main.command("start")
@data_id_argument
@content_options("that of the formal version")
@in_steps(default=STEPS_DEFAULT)
@in_group()
def start(out: Printer, client: BlockingClient, data_id: str, group: str, terms: Terms, **version: Any) -> int:
    """Start a rollout."""
    content = take_content(out, data_id, version, terms)
    change = client._older.start_rollout(data_id, group, content, terms, **version)
    if change.request_id is None:
        return _report(out, client, change.details or settle(out, client, change), waits=out.is_stream)
    report_submitted(out, change)
    return NEEDS_PERSON if out.is_stream else DONE


@main.command("list")
@in_group("")
def list_rollouts(out: Printer, client: BlockingClient, group: str) -> None:
    """List the active and the latest rollouts; --namespace '*' lists all."""

    def row(each: RolloutStatus) -> tuple[object, ...]:
        names = each.change_id if out.is_for_person else each.id, each.namespace_id, each.group_name, each.data_id
        reason = "; ".join(filter(None, (each.reason, each.evidence.summary)))
        return *names, each.state, describe_step(each), format_time(each.start_time), reason

    heads = ("ID", "NAMESPACE", "GROUP", "DATA ID", "STATE", "STEP", "STARTED", "REASON")
    out.items(client._older.list_rollouts("", group), heads, row)


def _add(name: str, summary: str, *options: Callable[[Handler], Handler]) -> None:
    @main.command(name, help=summary)
    @combine(data_id_argument, *options, in_group())
    def run(out: Printer, client: BlockingClient, data_id: str, group: str, wait: bool = False) -> int:
        if name not in ("status", "wait"):
            return _report(out, client, client._older.steer_rollout(data_id, group, name), waits=wait)
        if found := client._older.list_rollouts(data_id, group):
            return _report(out, client, found[0], waits=name == "wait")
        raise nacos_core.NotFound(f"{data_id} of group {group} in namespace {client.namespace} has no rollout")


_add("status", "Show the latest rollout of a configuration.")
_add("wait", "Follow the latest rollout of a configuration until it ends or needs a person.")
_add("pause", "Take no further step; the rollout is still taken back if its clients fail.")
_add("continue", "Resume a paused rollout, or allow the next step of one that waits for a person.", wait_option)
_add("abort", "End a rollout; its clients return to the formal version.")


def _report(out: Printer, client: BlockingClient, rollout: RolloutStatus, *, waits: bool) -> int:
    out.is_stream, report = (
        waits,
        Reporter(out, "" if out.is_for_person else f"rollout {rollout.id} of {rollout.data_id}"),
    )
    report(rollout)
    return report.follow(rollout.change_id, partial(client._older.follow_rollout, rollout)) if waits else DONE
