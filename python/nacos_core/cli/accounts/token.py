"""``nacos-core token``."""

import sys
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Final

from nacos_core.cli.accounts.details import details_flag, load_details, show_list
from nacos_core.cli.accounts.role import ROLES
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import Group, argument, option
from nacos_core.cli.shared.remote import HASHING_SECONDS, connected, live_names
from nacos_core.limits import ACCESS_TOKEN_DAYS_MAX
from nacos_core.system.clock import system_wall_clock

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.results.accounts import ListedToken

main: Final = Group("token", "Show, create and remove access tokens for programs, such as scrapers and pipelines.")


@main.command("list")
@details_flag
@connected(HASHING_SECONDS)
def list_tokens(out: Printer, client: BlockingClient, details: bool) -> None:
    """List the access tokens with their role, creation and end."""

    def row(each: ListedToken) -> tuple[str, ...]:
        end = _to_text(each.expires) + (" (expired)" if each.expires <= system_wall_clock() else "")
        return each.name, each.role, _to_text(each.created), end

    tokens, heads = client.tokens.list(), ("NAME", "ROLE", "CREATED", "END")
    if found := load_details(out, client, details):
        show_list(out, tokens, heads, row, lastUse=lambda it: found.token_uses.get(it.name))
    else:
        out.items(tokens, heads, row)


@main.command("add")
@argument("name", help="name in the list and in the history of changes")
@option("--role", default="", shell_complete=ROLES, help="its permissions (default: none, it can only read metrics)")
@option(
    "--days",
    metavar="DAYS",
    type=kinds.seconds(0.001, ACCESS_TOKEN_DAYS_MAX, unit="d"),
    required=True,
    help="its lifetime",
)
@connected(HASHING_SECONDS)
def add(out: Printer, client: BlockingClient, name: str, role: str, days: float) -> None:
    """Create an access token and print it; it cannot be shown again."""
    created = client.tokens.create(name, role=role, days=days)
    out.result(created, created.access_token)
    if sys.stdout.isatty() and not out.is_json:
        out.note(f"valid until {_to_text(created.expires)}; it cannot be shown again")


@main.command("remove")
@argument("name", shell_complete=live_names(lambda client, _: (each.name for each in client.tokens.list())))
@connected(HASHING_SECONDS)
def remove(out: Printer, client: BlockingClient, name: str) -> None:
    """Remove an access token and close its connections."""
    client.tokens.remove(name)
    out.result({"removed": name}, f"removed {name}")


def _to_text(time_ms: int) -> str:
    return f"{datetime.fromtimestamp(time_ms / 1000, UTC):%Y-%m-%d %H:%M} UTC"
