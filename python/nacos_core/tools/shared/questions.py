"""Shows the effect of a risky command in a terminal, and asks before it writes."""

from __future__ import annotations

import sys
from contextlib import contextmanager, redirect_stdout
from copy import copy
from typing import TYPE_CHECKING, Final

from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.errors import NacosCoreError
from nacos_core.tools.shared.commands import flag
from nacos_core.tools.shared.target import quote

if TYPE_CHECKING:
    from collections.abc import Iterator

    from nacos_core import BlockingClient
    from nacos_core.tools.shared.printer import Printer

yes_option: Final = flag("-y", "--yes", help="do not ask in a terminal")


def should_ask(out: Printer, yes: bool) -> bool:
    """Return whether a person would see a question. A script that captures its errors may still have their keyboard."""
    return not yes and out.can_ask() and sys.stderr.isatty()


@contextmanager
def beside_question(out: Printer) -> Iterator[Printer]:
    """Yield a printer of text to stderr. The person sees that text even if a pipe or JSON takes the result."""
    screen = copy(out)
    screen.is_json = False
    with redirect_stdout(sys.stderr):
        yield screen


def require_consent(out: Printer, question: str) -> None:
    """Ask, and end the command unless the answer is yes."""
    if not out.ask(question):
        raise NacosCoreError("nothing was changed")


def confirm_namespace(out: Printer, client: BlockingClient, yes: bool, *, is_warned: bool = False) -> None:
    """Ask before a write to a namespace that does not exist. Servers accept it, although it is usually a typing error.

    Args:
        is_warned: the write itself warns of that, so a script needs no further request.
    """
    asks = should_ask(out, yes)
    if client.namespace == DEFAULT_NAMESPACE or (is_warned and not asks):
        return
    # As with a publication, a script gets the warning only from nacos-core.
    if not asks and not client.places.is_own_server(over_grpc=out.command == "naming register"):
        return
    if missing := client.places.explain_missing_namespace():
        out.note(missing)
        if asks:
            out.hint(f"`nacos-core namespace add {quote(client.namespace)}` creates it.")
            require_consent(out, f"Write to {client.namespace} anyway?")
