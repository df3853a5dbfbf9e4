"""``nacos-core namespace``."""

from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final

import click

import nacos_core
from nacos_core.cli.shared.commands import Group, argument, combine, flag, option
from nacos_core.cli.shared.remote import NAMESPACES, connected
from nacos_core.common.names import namespace_of

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.results.namespaces import ProtectedNamespace

_EXEMPT: Final = "without a review, separated by commas; '' for none (default: unchanged)"

_of_one: Final = combine(
    argument("namespace", shell_complete=NAMESPACES, help="its id, as used for --namespace"),
    connected(passes=["namespace"]),
)
main: Final = Group(
    "namespace", "Show and change the namespaces of a running server (nacos-core, or Nacos 3 or newer)."
)


@main.command("list")
@connected()
def list_namespaces(out: Printer, client: BlockingClient) -> None:
    """List the namespaces, with the number of their configurations."""
    found, protected = list(client.namespaces.list()), {}
    with suppress(nacos_core.ServerRefused):
        protected = {each.namespace: each for each in client.namespaces.protections()}
    out.result([out.merge(it, protection=protected[it.id]) if it.id in protected else it for it in found])
    heads = ("NAMESPACE", "NAME", "CONFIGURATIONS", "DESCRIPTION")
    rows = [(namespace_of(it.id), it.name, it.config_count, it.description) for it in found]
    if protected:
        out.table((*heads, "REVIEW"), [(*row, _describe(protected.get(row[0]))) for row in rows])
    else:
        out.table(heads, rows)


@main.command("add")
@option("--name", default="", help="display name (default: the id)")
@option("--description", default="", help="description of the namespace")
@_of_one
def add(out: Printer, client: BlockingClient, namespace: str, name: str, description: str) -> None:
    """Create a namespace."""
    client.namespaces.create(namespace, name=name, description=description)
    out.result({"added": namespace}, f"added {namespace}")


@main.command("remove")
@flag("--force", help="remove the namespace even if it has configurations or values, which stay")
@_of_one
def remove(out: Printer, client: BlockingClient, namespace: str, force: bool) -> None:
    """Remove an empty namespace."""
    client.namespaces.remove(namespace, force=force)
    out.result({"removed": namespace}, f"removed {namespace}")


@main.command("protect")
@option("--exempt-role", "roles", metavar="NAMES", multiple=True, help=f"roles whose users write {_EXEMPT}")
@option("--exempt-group", "groups", metavar="NAMES", multiple=True, help=f"groups that are written {_EXEMPT}")
@option("--ai", type=click.Choice(["on", "off"]), help="also protect all of the AI registry (default: unchanged)")
@_of_one
def protect(
    out: Printer, client: BlockingClient, namespace: str, roles: Sequence[str], groups: Sequence[str], ai: str | None
) -> None:
    """Demand a second person's approval for changes of configurations and public prompts."""
    with_ai = None if ai is None else ai == "on"
    found = client.namespaces.protect(namespace, exempt_roles=roles or None, exempt_groups=groups or None, ai=with_ai)
    out.result(found, f"{namespace} is {_describe(found)}")


@main.command("unprotect")
@_of_one
def unprotect(out: Printer, client: BlockingClient, namespace: str) -> None:
    """Allow direct changes again."""
    client.namespaces.unprotect(namespace)
    out.result({"unprotected": namespace}, f"{namespace} is no longer protected")


def _describe(protection: ProtectedNamespace | None) -> str:
    if protection is None:
        return ""
    lists = (("roles", protection.exempt_roles), ("groups", protection.exempt_groups))
    exemptions = [f"exempt {kind}: {', '.join(names)}" for kind, names in lists if names]
    return "; ".join(["protected with the AI registry" if protection.ai else "protected", *exemptions])
