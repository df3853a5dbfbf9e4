"""Shows a person the open changes that a write has met. The client has printed the harmful ones as warnings."""

from typing import TYPE_CHECKING

import click

from nacos_core.cli.shared.questions import should_ask

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.client.administration.terms import Change


def report_meetings(out: Printer, client: BlockingClient, change: Change[object]) -> None:
    """Name the harmless meetings. If a write sets back an item of a rollout, offer to abort that rollout."""
    for each in change.meetings:
        if each.is_harmless:
            out.hint(each)
    options = click.get_current_context().params
    if (
        change.state != "unchanged"
        or options.get("dry_run")
        or not should_ask(out, options.get("yes") or options.get("force", False))
    ):
        return
    for each in change.meetings:
        if each.is_rollout and each.effect == "overtaken-by" and out.ask(f"Abort {each.id}, with all its items?"):
            client.changes.abort(each.id)
            out.hint(f"Aborted {each.id}. Its clients return to the formal version.")
