"""``nacos-core context``."""

import os
from typing import TYPE_CHECKING, Final

from msgspec.structs import replace

from nacos_core.cli.shared.commands import Group, argument, json_option, option
from nacos_core.cli.shared.remote import complete_context
from nacos_core.client import contexts
from nacos_core.common.names import namespace_of
from nacos_core.system.clock import system_wall_clock

if TYPE_CHECKING:
    from nacos_core.cli.shared.printer import Printer

_STRONGER: Final = ("CONTEXT", "SERVER", "HOST", "PORT", "NAMESPACE", "USERNAME", "PASSWORD")

main: Final = Group("context", "List the servers that `nacos-core login` has saved, and choose one.", default="list")


@main.command("list")
@json_option
def list_contexts(out: Printer) -> None:
    """List the contexts. A star marks the current one."""
    found, current = [contexts.load(each) for each in contexts.list_names()], contexts.find_chosen()
    shown = [out.merge(each, isCurrent=each.name == current) for each in found]
    out.result([{name: value for name, value in each.items() if name != "token"} for each in shown])
    rows = [
        (f"{it.name} *" if it.name == current else it.name, it.server, namespace_of(it.namespace), _name_user(it))
        for it in found
    ]
    out.table(("NAME", "SERVER", "NAMESPACE", "USER"), rows)
    _warn_of_variables(out)


@main.command("use")
@argument("name", shell_complete=complete_context)
@option("--namespace", metavar="ID", help="also change the namespace of the context")
def use(out: Printer, name: str, namespace: str | None) -> None:
    """Send all later commands to the server of a context."""
    found = contexts.load(name)
    if namespace is not None:
        contexts.save(found := replace(found, namespace=namespace))
    contexts.use(name)
    out.text(f"Commands use the context {name}: {found.server}, namespace {namespace_of(found.namespace)}.")
    _warn_of_variables(out)


@main.command("unset")
def unset(out: Printer) -> None:
    """Use no context unless a command names one."""
    contexts.use("")
    out.text("There is no current context.")
    _warn_of_variables(out)


@main.command("remove")
@argument("name", shell_complete=complete_context)
def remove(out: Printer, name: str) -> None:
    """Delete a context with its token."""
    if not (file := contexts.find_file(name)).exists():
        contexts.load(name)  # raises, with a suggestion
    if contexts.read_current() == name:
        contexts.use("")
    file.unlink()
    out.text(f"removed {name}")


def _name_user(context: contexts.Context) -> str:
    if context.username and not context.token:
        return f"{context.username} (logged out)"
    is_expired = 0 < context.expires_ms <= system_wall_clock()
    return f"{context.username} (expired)" if is_expired else context.username


def _warn_of_variables(out: Printer) -> None:
    if names := [name for each in _STRONGER if os.environ.get(name := f"NACOS_CORE_{each}")]:
        out.note(f"variables of this shell win over the current context: {', '.join(names)}")
