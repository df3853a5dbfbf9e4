"""``nacos-core role``."""

from typing import TYPE_CHECKING, Final

from nacos_core.cli.accounts.details import details_flag, load_details, show_list
from nacos_core.cli.accounts.user import USERS
from nacos_core.cli.shared.commands import Group, argument, check_choice, flag
from nacos_core.cli.shared.questions import Forced, settle_objections
from nacos_core.cli.shared.remote import HASHING_SECONDS, connected, live_names
from nacos_core.cli.shared.writing import consent_option
from nacos_core.common.objections import Objection
from nacos_core.common.wording import action

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.results.accounts import Role

_SHOWN_COUNT: Final = 20
ROLES: Final = live_names(lambda client, _: (each.name for each in client.roles.list()))

main: Final = Group("role", "Show and change the roles of users of a running server (nacos-core, or Nacos 3 or newer).")


@main.command("list")
@details_flag
@connected(HASHING_SECONDS)
def list_roles(out: Printer, client: BlockingClient, details: bool) -> None:
    """List the roles with their users and permissions."""

    def row(each: Role) -> tuple[str, ...]:
        return each.name, " ".join(each.users), ", ".join(f"{it.action} {it.resource}" for it in each.permissions)

    roles, heads = client.roles.list(), ("ROLE", "USERS", "PERMISSIONS")
    if found := load_details(out, client, details):
        show_list(out, roles, heads, row, networks=lambda it: found.role_networks.get(it.name, []))
    else:
        out.items(roles, heads, row)


@main.command("add")
@argument("role", shell_complete=ROLES)
@argument("user", shell_complete=USERS)
@connected(HASHING_SECONDS)
def add(out: Printer, client: BlockingClient, role: str, user: str) -> None:
    """Give a user a role, and create the role if necessary."""
    client.roles.grant(role, user)
    out.result({"added": role}, f"{user} has the role {role}")
    out.hint(t"{action('permission add', role, 'NAMESPACE:*:*', 'r')} lets this role read a namespace.")


@main.command("remove")
@argument("role", shell_complete=ROLES)
@argument("user", default="", shell_complete=USERS)
@flag("--all-users", help="take the role from all users, and delete it with its permissions")
@connected(HASHING_SECONDS)
def remove(out: Printer, client: BlockingClient, role: str, user: str, all_users: bool) -> None:
    """Take a role from a user, or delete it."""
    check_choice({"USER": user or None, "--all-users": all_users}, is_required=True)
    client.roles.revoke(role, user) if user else client.roles.remove(role)
    out.result({"removed": role}, f"{user} no longer has the role {role}" if user else f"deleted the role {role}")


@main.command("limit")
@argument("role", shell_complete=ROLES)
@argument("networks", help="such as 10.0.0.0/8, separated by commas; any ends the limit")
@consent_option
@connected(HASHING_SECONDS)
def limit(out: Printer, client: BlockingClient, role: str, networks: str, force: Forced) -> None:
    """Let the permissions of a role hold only in some networks."""
    if outside := _find_outside(client, role, networks):
        text = f"programs at {len(outside)} of its addresses would lose the role {role}"
        settle_objections(
            out, [Objection("cuts-off", f"{text} ({', '.join(outside[:_SHOWN_COUNT])})", "add their networks")], force
        )
    client.roles.limit(role, networks)
    out.result({"limited": role}, f"the networks of {role} are now: {networks}")


def _find_outside(client: BlockingClient, role: str, networks: str) -> list[str]:
    """Return the addresses outside some networks at which programs have used a role."""
    from nacos_core.system.networks import parse_networks

    addresses = client.access.report(role=role).role_addresses
    try:
        allowed = parse_networks(networks)
    except ValueError:
        return []  # the server explains it
    return [each for each in addresses if allowed and not allowed.has(each)]
