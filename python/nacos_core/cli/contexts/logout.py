"""``nacos-core logout``."""

from typing import TYPE_CHECKING

import click

from nacos_core.cli.shared.commands import command
from nacos_core.cli.shared.remote import HASHING_SECONDS, context_option
from nacos_core.client.administration.notes import format_time
from nacos_core.errors import NacosCoreError

if TYPE_CHECKING:
    from nacos_core.cli.shared.printer import Printer


@command("logout")
@context_option()
def main(out: Printer, context: str | None) -> None:
    """End the session of a context, and delete its token."""
    from msgspec.structs import replace

    from nacos_core.client import contexts
    from nacos_core.client.signing_in import sign_out

    if not (name := context or contexts.find_chosen()):
        raise click.UsageError("there is no current context: give --context")
    saved = contexts.load(name)
    contexts.save(replace(saved, token="", expires_ms=0))
    try:
        sign_out(saved, HASHING_SECONDS)
    except NacosCoreError as error:
        out.note(f"the server has not ended the session, so copies work until {format_time(saved.expires_ms)}: {error}")
    out.text(f"The context {name} has no token now.")
