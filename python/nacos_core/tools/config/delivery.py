"""``nacos-core config delivery``."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Final

from nacos_core.tools.config.content import data_id_argument
from nacos_core.tools.shared.commands import command
from nacos_core.tools.shared.exit_codes import DONE, REFUSED
from nacos_core.tools.shared.remote import in_group

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.results.config import ListeningClient, OtherRejection
    from nacos_core.tools.shared.printer import Printer

_STATES: Final = ("rejected", "behind", "received", "applied")
_MD5_CHARACTERS: Final = 8


@command("delivery")
@data_id_argument
@in_group()
def show(out: Printer, client: BlockingClient, data_id: str, group: str) -> int:
    """Show which clients have received, applied or rejected a configuration; exit code 1 after a rejection."""
    found = client.config.delivery(data_id, group=group)
    rows = [_row(each, " (does not listen)", "rejected") for each in found.other_rejections]
    rows += [_row(each, f":{each.client_port}" if each.client_port else "", each.state) for each in found.clients]
    rows.sort(key=lambda row: _STATES.index(row[3]))
    counts = Counter(row[3] for row in rows)
    out.result(found)
    if rows:
        out.table(("CLIENT", "APPLICATION", "VERSION", "STATE", "REASON"), rows)
        out.text(", ".join(f"{counts[state]} {state}" for state in _STATES if counts[state]))
    if not found.clients:
        out.note(f"no client listens to {data_id} of group {group}")
    for each in found.not_listening:
        out.note(f"not counted: {each.application} at {each.address} {each.text}")
    if counts["received"]:
        out.note("received means that the client has not reported whether it uses the version")
    if found.silent_member_count:
        out.note(f"clients are missing, because {found.silent_member_count} of the members did not respond")
    return REFUSED if counts["rejected"] else DONE


def _row(each: ListeningClient | OtherRejection, suffix: str, state: str) -> tuple[str, ...]:
    version = (each.md5[:_MD5_CHARACTERS] or "none") + (f" (gray release {each.gray_name})" if each.gray_name else "")
    return each.client_ip + suffix, each.app_name or "", version, state, each.reason
