"""``nacos-core cluster secret`` (docs/reference/tls.md)."""

from typing import TYPE_CHECKING, Final

from nacos_core.cli.shared.commands import Group, flag
from nacos_core.cli.shared.exit_codes import DONE, REFUSED, UNKNOWN
from nacos_core.cli.shared.remote import HASHING_SECONDS, connected
from nacos_core.client.administration.notes import format_time
from nacos_core.common.wording import action

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.results.cluster import MemberSecret

secret: Final = Group("secret", "Follow and end a change of the cluster secret.")


@secret.command("status", epilog="The exit code is 1 while a member lacks the new secret, and 4 if that is unknown.")
@connected(HASHING_SECONDS)
def show_status(out: Printer, client: BlockingClient) -> int:
    """Show the secrets of all members by their ids, and who lacks the new one."""
    found = client.cluster.secrets()
    out.result(found)
    out.table(("MEMBER", "SECRET", "OLD SECRET", "UNTIL"), map(_row, found.members))
    has_old = any(each.old_secret for each in found.members)
    if found.lacking:
        out.text(f"{'Not known to have the new secret' if has_old else 'No answer'}: {', '.join(found.lacking)}")
    elif has_old:
        out.text(t"All members have the new secret: run {action('cluster secret retire')}.")
    else:
        out.text("No member accepts an old secret.")
    is_known = any(each.secret is not None for each in found.members if each.address in found.lacking)
    return REFUSED if is_known else UNKNOWN if found.lacking else DONE


@secret.command("retire")
@flag("--force", help="after a leak: also if that cuts off members without the new secret")
@connected(HASHING_SECONDS)
def retire(out: Printer, client: BlockingClient, force: bool) -> None:
    """Refuse the old secret from now on, on open connections too."""
    before = client.cluster.retire_secret(force=force)
    old_ids = sorted({each.old_secret for each in before.members} - {""})
    if not old_ids:
        out.result({"retired": [], "cutOff": []}, "Nothing was changed: no member that answers accepts an old secret.")
        return
    out.result({"retired": old_ids, "cutOff": before.lacking}, "Retired the old secret. Remove it from the settings.")
    if before.lacking:
        out.text(f"Cut off, and open to the old secret, until started with the new one: {', '.join(before.lacking)}")


def _row(member: MemberSecret) -> tuple[str, ...]:
    current = "unknown" if member.secret is None else member.secret or "none"
    return (
        member.address or "-",
        current,
        member.old_secret or "-",
        format_time(member.old_until) if member.old_until else "-",
    )
