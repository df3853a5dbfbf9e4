"""Shows who uses a password or the signing key, and asks before a command cuts them off."""

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import flag, option
from nacos_core.cli.shared.exit_codes import DONE, REFUSED, UNKNOWN
from nacos_core.client.administration.notes import format_time
from nacos_core.common import client_names

if TYPE_CHECKING:
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.results.access import ClientLogin, LoginReport, RefusedClient

STATUS_EPILOG: Final = "The exit code is 1 while a client uses the old one, and 4 if that is unknown."
wait_option: Final = option("--wait", metavar="TIME", type=kinds.seconds(0), help="wait until no client uses it")
yes_flag: Final = flag("--yes", help="do not ask")


def name_client(row: RefusedClient | ClientLogin) -> str:
    """Return application, addresses and user."""
    return client_names.name_client(row.application, row.addresses, row.user)


def list_active(found: LoginReport) -> list[ClientLogin]:
    """Return the clients that are connected."""
    return [each for each in found.clients if each.is_active]


def describe_overlaps(found: LoginReport) -> Iterator[str]:
    """Yield each overlap with its clients."""
    for overlap in found.overlaps:
        user = overlap.user
        yield f"The old {f'password of {user}' if user else 'signing key'} holds until {format_time(overlap.until)}."
        own = [it for it in found.clients if (it.has_old_password and it.user == user if user else it.has_old_key)]
        for it in own:
            use = "still uses it" if it.is_active else f"used it at {format_time(it.last_seen)}"
            yield f"  {name_client(it)} {use}"
        if not found.unknown and not any(it.is_active for it in own):
            yield "  No connected client uses it."
    yield from (f"Further clients may use it: {each}." for each in found.unknown)
    yield from (f"{each}." for each in found.warnings)


def show_status(out: Printer, found: LoginReport, subject: str) -> int:
    """Print the result of a command ``status``, and return its exit code."""
    out.result(found, *(describe_overlaps(found) if found.overlaps else [f"No old {subject} holds."]))
    return REFUSED if list_active(found) else UNKNOWN if found.unknown else DONE


def confirm_cut(out: Printer, found: LoginReport, advice: str, *, is_confirmed: bool) -> bool:
    """Name the clients that a command cuts off, and return whether it may go on."""
    for each in found.warnings:
        out.note(each)
    if found.is_unused:
        return True
    unknown = [f"perhaps others: {each}" for each in found.unknown]
    out.note("this cuts off these clients until they log in again:", *map(name_client, list_active(found)), *unknown)
    if is_confirmed or (out.can_ask() and out.ask(f"{advice} Cut them off?")):
        return True
    out.note("nothing was changed: confirm in a terminal, or give --yes")
    return False
