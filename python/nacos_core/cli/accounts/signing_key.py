"""``nacos-core signing-key``."""

from typing import TYPE_CHECKING, Final

from nacos_core.cli.accounts import logins
from nacos_core.cli.shared.commands import Group, flag
from nacos_core.cli.shared.exit_codes import DONE, REFUSED
from nacos_core.cli.shared.remote import HASHING_SECONDS, connected
from nacos_core.client.administration.notes import format_time

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer

main: Final = Group("signing-key", "Rotate the key that signs the tokens of logins. Access tokens do not depend on it.")


@main.command("rotate")
@flag("--now", help="after a leak: end the old key at once, and with it the logins of all users")
@logins.yes_flag
@connected(HASHING_SECONDS)
def rotate(out: Printer, client: BlockingClient, now: bool, yes: bool) -> int:
    """Sign with a new key; the old one holds until its tokens have expired."""
    if not now:
        until = client.access.rotate_key().until
        text = f"rotated the signing key; the old one holds until {format_time(until)}"
        out.result({"until": until, "cutOff": []}, text)
        return DONE
    found = client.access.logins("key")
    if not logins.confirm_cut(out, found, "Most of them need a restart.", is_confirmed=yes):
        return REFUSED
    until = client.access.rotate_key(now=True).until
    out.result({"until": until, "cutOff": logins.list_active(found)}, "rotated the signing key, and ended all logins")
    return DONE


@main.command("status", epilog=logins.STATUS_EPILOG)
@logins.wait_option
@connected(HASHING_SECONDS)
def show_status(out: Printer, client: BlockingClient, wait: float | None) -> int:
    """Show until when the old key holds, and who still uses it."""
    return logins.show_status(out, client.access.logins("old-key", wait_seconds=wait or 0), "signing key")


@main.command("retire")
@logins.yes_flag
@connected(HASHING_SECONDS)
def retire(out: Printer, client: BlockingClient, yes: bool) -> int:
    """End the old key and its logins before their time."""
    found = client.access.logins("old-key")
    if not logins.confirm_cut(out, found, "If you wait, the key ends without harm.", is_confirmed=yes):
        return REFUSED
    is_retired = client.access.retire_key()
    text = "retired the old signing key" if is_retired else "no old signing key holds"
    out.result({"retired": is_retired, "cutOff": logins.list_active(found)}, text)
    return DONE
