"""``nacos-core cluster promote``."""

from typing import TYPE_CHECKING, Final

import nacos_core
from nacos_core.cli.shared.commands import argument, command, flag
from nacos_core.cli.shared.remote import connected
from nacos_core.common.wording import action
from nacos_core.system.clock import timestamp

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.results.cluster import Promotion

PATIENCE_SECONDS: Final = 45.0
"""The server answers when the promotion has ended, and waits up to 30 s for that."""
_REVOCATIONS: Final = (
    "users, tokens, permissions and passwords that were revoked since then work again: revoke them again"
)


@command("promote")
@argument("site", help="name of the site, as in --site")
@flag("--force", help="go on without the other site, and without the changes that only it has; ask a member of SITE")
@flag("--dry-run", help="only check, and show which changes would be missing")
@flag("--yes", help="with --force in a terminal: do not ask")
@connected(PATIENCE_SECONDS)
def promote(out: Printer, client: BlockingClient, site: str, force: bool, dry_run: bool, yes: bool) -> None:
    """Make the standby site the primary, without any loss unless it is forced."""
    plan = client.cluster.promote(site, force=force, dry_run=True) if force or dry_run else None
    if plan and plan.source is not None:
        out.note(_explain_loss(plan))
        out.note(_REVOCATIONS)
        _print_open_work(out, plan)
        if not (dry_run or yes) and out.can_ask() and not out.ask(f"Promote {site} without these changes?"):
            raise nacos_core.NacosCoreError("nothing was changed")
    unwatched = t"a promotion that has begun cannot be stopped: {action('cluster list')} shows how far it is"
    with out.noting_interrupt(lambda: t"only the wait has ended, and {unwatched}"):
        done = plan if plan and dry_run else client.cluster.promote(site, force=force)
    if plan and done.open_work != plan.open_work:  # another member had newer data
        _print_open_work(out, done)
    text = f"{site} {'would become' if dry_run else 'is'} the primary site"
    out.result(done, text if done.is_needed else f"{site} is the primary site already")


def _explain_loss(plan: Promotion) -> str:
    until_ms, contact_ms = plan.complete_until_ms, plan.last_contact_ms
    changes = f"changes after {timestamp(until_ms)}" if until_ms else "all changes"
    contact = f"last heard the primary at {timestamp(contact_ms)}" if contact_ms else "has not heard it since its start"
    return f"{changes} may be missing. {plan.source} has the newest data of {plan.site}, and {contact}"


def _print_open_work(out: Printer, plan: Promotion) -> None:
    if plan.open_work:
        out.note(
            t"these changes will wait for a person, because the other site may have cancelled them. Withdraw or undo "
            t"the unwanted ones, then run {action('cluster resume')}:",
            *plan.open_work,
        )
