"""``nacos-core user``."""

from typing import TYPE_CHECKING, Final

from nacos_core.cli.accounts import logins
from nacos_core.cli.accounts.details import details_flag, load_details, show_list
from nacos_core.cli.accounts.new_password import SOURCES, read_new_password
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import Group, argument, option
from nacos_core.cli.shared.exit_codes import DONE, REFUSED
from nacos_core.cli.shared.remote import HASHING_SECONDS, connected, live_names
from nacos_core.client.administration.notes import format_time
from nacos_core.client.errors import ServerRefused
from nacos_core.common.wording import HTTP, Message, action
from nacos_core.domain.accounts import OVERLAP_SECONDS, OVERLAP_SECONDS_MAX

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.results.accounts import User

USERS: Final = live_names(lambda client, _: (each.name for each in client.users.list()))
_OVERLAP: Final = kinds.seconds(1, OVERLAP_SECONDS_MAX)


def _describe_next(user: str) -> Message:
    role, permission = action("role add", "ROLE", user), action("permission add", "ROLE", "shop:*:*", "r")
    return (
        t"Next, {role} gives the user a role, and {permission} lets that role read the namespace shop. "
        t"For an application, --application-in does all that."
    )


main: Final = Group("user", "Show and change the users of a running server (nacos-core, or Nacos 3 or newer).")


@main.command("list")
@details_flag
@connected(HASHING_SECONDS)
def list_users(out: Printer, client: BlockingClient, details: bool) -> None:
    """List the users with their roles."""

    def row(each: User) -> tuple[str, ...]:
        return each.name, " ".join(each.roles)

    users, heads = client.users.list(), ("USER", "ROLES")
    if found := load_details(out, client, details):
        show_list(
            out,
            users,
            heads,
            row,
            lastUse=lambda it: found.user_uses.get(it.name),
            disabled=lambda it: it.name in found.disabled_users,
        )
    else:
        out.items(users, heads, row)


@main.command("add", epilog=f"{SOURCES} {HTTP.render(_describe_next('USER'))}")
@argument("user")
@option(
    "--application-in",
    metavar="NAMESPACE",
    type=kinds.filled,
    multiple=True,
    help="let it read configurations, register and find services, and take locks there; may be repeated",
)
@connected(HASHING_SECONDS)
def add(out: Printer, client: BlockingClient, user: str, application_in: tuple[str, ...]) -> None:
    """Create a user: for an application with its rights, or else without any until it has a role."""
    client.users.create(user, read_new_password(out, user), application_in=application_in)
    if application_in:
        rights = f"it reads configurations, and registers and finds services in {', '.join(application_in)}"
        out.result({"added": user, "role": user}, f"added {user} with the role {user}: {rights}")
        return
    out.result({"added": user}, f"added {user}")
    out.hint(_describe_next(user))


@main.command("remove")
@argument("user", shell_complete=USERS)
@connected(HASHING_SECONDS)
def remove(out: Printer, client: BlockingClient, user: str) -> None:
    """Remove a user and close its connections."""
    client.users.remove(user)
    out.result({"removed": user}, f"removed {user}")


@main.command("password", epilog=SOURCES)
@argument("user", shell_complete=USERS)
@option("--overlap", metavar="TIME", type=_OVERLAP, help="keep the old password for this long, as `user rotate` does")
@logins.yes_flag
@connected(HASHING_SECONDS)
def set_password(out: Printer, client: BlockingClient, user: str, overlap: float | None, yes: bool) -> int:
    """Change the password of a user; the old one and its logins end at once."""
    if overlap is not None:
        _rotate(out, client, user, overlap)
        return DONE
    if not yes and out.can_ask() and not _confirm_password(out, client, user):
        return REFUSED
    client.users.set_password(user, read_new_password(out, user))
    out.result({"changed": user}, f"changed the password of {user}")
    return DONE


def _confirm_password(out: Printer, client: BlockingClient, user: str) -> bool:
    try:
        found = client.access.logins("password", user=user)
    except ServerRefused:  # users may change their own password, also at Nacos
        out.hint(f"cannot list the applications that log in as {user}; they will need the new password")
        return True
    advice = f"{out.reader.mention(action('user rotate', user))} would keep them working."
    return logins.confirm_cut(out, found, advice, is_confirmed=False)


@main.command("rotate", epilog=SOURCES)
@argument("user", shell_complete=USERS)
@option("--overlap", metavar="TIME", type=_OVERLAP, default=OVERLAP_SECONDS, help="how long the old one holds (24h)")
@connected(HASHING_SECONDS)
def rotate(out: Printer, client: BlockingClient, user: str, overlap: float) -> None:
    """Change the password of a user, and keep the old one and its logins for a time."""
    _rotate(out, client, user, overlap)


def _rotate(out: Printer, client: BlockingClient, user: str, seconds: float) -> None:
    until = client.users.rotate(user, read_new_password(out, user), overlap_seconds=seconds).until
    text = f"changed the password of {user}; the old one holds until {format_time(until)}"
    out.result({"changed": user, "until": until}, text)


@main.command("status", epilog=logins.STATUS_EPILOG)
@argument("user", metavar="[USER]", default="", shell_complete=USERS)
@logins.wait_option
@connected(HASHING_SECONDS)
def show_status(out: Printer, client: BlockingClient, user: str, wait: float | None) -> int:
    """Show until when old passwords hold, and who still uses them."""
    found = client.access.logins("old-password", user=user, wait_seconds=wait or 0)
    return logins.show_status(out, found, f"password of {user}" if user else "password")


@main.command("retire")
@argument("user", type=kinds.filled, shell_complete=USERS)
@logins.yes_flag
@connected(HASHING_SECONDS)
def retire(out: Printer, client: BlockingClient, user: str, yes: bool) -> int:
    """End the old password of a user and its logins."""
    found = client.access.logins("old-password", user=user)
    if not logins.confirm_cut(out, found, "They need the new password.", is_confirmed=yes):
        return REFUSED
    is_retired = client.users.retire(user)
    text = f"retired the old password of {user}" if is_retired else f"no old password of {user} holds"
    out.result({"retired": is_retired, "cutOff": logins.list_active(found)}, text)
    return DONE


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
