"""``nacos-core logout``."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from nacos_core.tools.shared.commands import command
from nacos_core.tools.shared.remote import context_option

if TYPE_CHECKING:
    from nacos_core.tools.shared.printer import Printer


@command("logout")
@context_option()
def main(out: Printer, context: str | None) -> None:
    """Delete the token of a context."""
    from msgspec.structs import replace

    from nacos_core.client import contexts

    if not (name := context or contexts.find_chosen()):
        raise click.UsageError("there is no current context: give --context")
    contexts.save(replace(contexts.load(name), token="", expires_ms=0))
    out.text(f"The context {name} has no token now.")
