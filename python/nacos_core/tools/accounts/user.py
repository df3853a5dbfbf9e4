"""``nacos-core user``."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from nacos_core.tools.accounts.details import details_flag, load_details, show_list
from nacos_core.tools.accounts.new_password import SOURCES, read_new_password
from nacos_core.tools.shared.commands import Group, argument
from nacos_core.tools.shared.remote import HASHING_SECONDS, connected, live_names

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.results.accounts import User
    from nacos_core.tools.shared.printer import Printer

USERS: Final = live_names(lambda client, _: (each.username for each in client.users.list()))

main: Final = Group("user", "Show and change the users of a running server (nacos-core, or Nacos 3 or newer).")


@main.command("list")
@details_flag
@connected(HASHING_SECONDS)
def list_users(out: Printer, client: BlockingClient, details: bool) -> None:
    """List the users with their roles."""

    def row(each: User) -> tuple[str, ...]:
        return each.username, " ".join(each.roles)

    users, heads = client.users.list(), ("USER", "ROLES")
    if found := load_details(out, client, details):
        show_list(
            out,
            users,
            heads,
            row,
            lastUse=lambda it: found.user_uses.get(it.username),
            disabled=lambda it: it.username in found.disabled_users,
        )
    else:
        out.items(users, heads, row)


@main.command("add", epilog=SOURCES)
@argument("user")
@connected(HASHING_SECONDS)
def add(out: Printer, client: BlockingClient, user: str) -> None:
    """Create a user, without permissions until it has a role."""
    client.users.create(user, read_new_password(out, user))
    out.result({"added": user}, f"added {user}")


@main.command("remove")
@argument("user", shell_complete=USERS)
@connected(HASHING_SECONDS)
def remove(out: Printer, client: BlockingClient, user: str) -> None:
    """Remove a user and close its connections."""
    client.users.remove(user)
    out.result({"removed": user}, f"removed {user}")


@main.command("password", epilog=SOURCES)
@argument("user", shell_complete=USERS)
@connected(HASHING_SECONDS)
def set_password(out: Printer, client: BlockingClient, user: str) -> None:
    """Change the password of a user."""
    client.users.set_password(user, read_new_password(out, user))
    out.result({"changed": user}, f"changed the password of {user}")


@main.command("disable")
@argument("user", shell_complete=USERS)
@connected(HASHING_SECONDS)
def disable(out: Printer, client: BlockingClient, user: str) -> None:
    """Refuse the logins of a user, and close its connections."""
    client.users.disable(user)
    out.result({"disabled": user}, f"disabled {user}")


@main.command("enable")
@argument("user", shell_complete=USERS)
@connected(HASHING_SECONDS)
def enable(out: Printer, client: BlockingClient, user: str) -> None:
    """Accept a disabled user again."""
    client.users.enable(user)
    out.result({"enabled": user}, f"enabled {user}")
