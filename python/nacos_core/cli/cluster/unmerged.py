"""``nacos-core cluster unmerged``."""

from pathlib import Path
from typing import TYPE_CHECKING, Final

from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import check_choice, command, flag, option
from nacos_core.cli.shared.exit_codes import DONE, REFUSED
from nacos_core.cli.shared.remote import HASHING_SECONDS, connected
from nacos_core.system.clock import timestamp

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.results.cluster import UnmergedChanges

_SHOWN: Final = {"conflict": "conflict: changed on both sides"}
_FOLDER_HELP: Final = "write the missing configurations and values into a new folder; conflicts go beside it"


@command("unmerged", epilog="The exit code is 1 if a member has not answered, or if an empty list may be incomplete.")
@option("--folder", metavar="DIR", type=kinds.PATH, help=_FOLDER_HELP)
@flag("--dismiss", help="delete the changes and their backups on all members")
@connected(HASHING_SECONDS)
def unmerged(out: Printer, client: BlockingClient, folder: Path | None, dismiss: bool) -> int:
    """List the changes that only the former primary had at a forced promotion."""
    check_choice({"--folder": folder, "--dismiss": dismiss})
    if dismiss:
        found, is_whole = client.cluster.dismiss_unmerged(), True
        out.result(found, f"changes dismissed: {len(found.changes)}")
    else:
        saved = None if folder is None else client.cluster.save_unmerged(folder)
        found = saved.unmerged if saved else client.cluster.unmerged()
        _print_changes(out, found, saved.advice if saved else [])
        is_whole = bool(found.changes or found.is_complete) and (not saved or saved.is_complete)
    if found.silent:
        out.note(f"no answer from {', '.join(found.silent)}: further changes may be kept there")
    return DONE if is_whole and not found.silent else REFUSED


def _print_changes(out: Printer, found: UnmergedChanges, advice: list[str]) -> None:
    if count := sum(each.is_revocation for each in found.changes):
        out.note(
            f"warning: lost revocations: {count}. Removed users, tokens, roles and permissions, and old passwords, "
            "work again until you repeat these changes. They stand first in the list"
        )
    out.result(found)
    if found.changes:
        rows = [
            (timestamp(it.time_ms), it.user, it.action, it.object, it.detail, _SHOWN.get(it.now, it.now))
            for it in found.changes
        ]
        out.table(("TIME", "USER", "ACTION", "OBJECT", "DETAIL", "NOW"), rows)
    elif found.silent:
        out.text("no member that answers has unmerged changes")
    else:
        out.text("there are no unmerged changes" if found.is_complete else "changes may be lost, but none is known")
    out.text(*(f"{address} has a backup of its former data in {folder}" for address, folder in found.backups.items()))
    out.text(*(f"{address} has its damaged log in {folder}" for address, folder in found.damaged.items()))
    for line in advice:
        out.note(line) if out.is_json else out.text(line)
    for gap in found.gaps:
        out.note(f"the list may be incomplete: {gap}")
