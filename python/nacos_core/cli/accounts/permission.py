"""``nacos-core permission``."""

from typing import TYPE_CHECKING, Final

import click

from nacos_core.cli.accounts.role import ROLES
from nacos_core.cli.shared.commands import Group, argument, combine
from nacos_core.cli.shared.remote import HASHING_SECONDS, connected

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.client.administration.accounts import Action

_ACTIONS: Final = (
    "r: read; w: write; rw: both; v: view configurations in the console, with passwords masked; "
    "u: use named secrets in templates, as with 'prod:*:value/db.*'; "
    "o: override the protection of a namespace in an emergency, as with 'prod:*:*'"
)

_of_one: Final = combine(
    argument("role", shell_complete=ROLES),
    argument("resource", help="namespace:group:type/name, with * for any text, as in 'dev:*:*'"),
    argument("action", metavar="ACTION", type=click.Choice(["r", "w", "rw", "v", "u", "o"]), help=_ACTIONS),
    connected(HASHING_SECONDS),
)
main: Final = Group("permission", "Show and change the permissions of roles (nacos-core, or Nacos 3 or newer).")


@main.command("list")
@argument("role", default="", shell_complete=ROLES)
@connected(HASHING_SECONDS)
def list_permissions(out: Printer, client: BlockingClient, role: str) -> None:
    """List the permissions of all roles, or of one."""
    heads = ("ROLE", "RESOURCE", "ACTION")
    out.items(client.permissions.list(role), heads, lambda each: (each.role, each.resource, each.action))


@main.command("add")
@_of_one
def add(out: Printer, client: BlockingClient, role: str, resource: str, action: Action) -> None:
    """Give a role a permission."""
    client.permissions.grant(role, resource, action)
    out.result({"added": resource}, f"{role} has {action} on {resource}")


@main.command("remove")
@_of_one
def remove(out: Printer, client: BlockingClient, role: str, resource: str, action: Action) -> None:
    """Take a permission from a role."""
    client.permissions.revoke(role, resource, action)
    out.result({"removed": resource}, f"{role} no longer has {action} on {resource}")
