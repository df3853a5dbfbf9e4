"""Shows the effect of a risky command and the objections to a write in a terminal, and asks before it writes."""

import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, redirect_stdout
from copy import copy
from functools import partial
from typing import TYPE_CHECKING, Final

import nacos_core
from nacos_core.cli.shared.commands import flag
from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.common.objections import Objection, ObjectionCode, list_lines
from nacos_core.errors import NacosCoreError

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.client.administration.terms import Force

type Forced = bool | tuple[ObjectionCode, ...]
"""The value of `--force`: its codes, or True without any."""

_YES_HELP: Final = "do not ask in a terminal; objections still need --force with their codes"
yes_option: Final = flag("-y", "--yes", help=_YES_HELP)
"""For a command that always asks. Pipelines give it with every run, so it must not confirm a mistake."""
quiet_option: Final = flag("-y", "--yes", "never_asks", help=_YES_HELP)
"""For any other command: an objection then fails, as in a script. The printer takes this option."""
_QUESTION: Final = "Go on all the same?"


def should_ask(out: Printer, yes: bool) -> bool:
    """Return whether a person would see a question. A script that captures its errors may still have their keyboard."""
    return not (yes or out.never_asks) and out.can_ask() and sys.stderr.isatty()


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


def choose_force(out: Printer, given: Forced) -> Force:
    """Return how a command confirms objections: as its `--force` says, by a question, or not at all."""
    return given or (should_ask(out, False) and partial(_ask_about, out))


async def _ask_about(out: Printer, objections: Sequence[Objection]) -> bool:
    if new := [each for each in objections if each.text not in {it.text for it in out.confirmed}]:
        _note_objections(out, new)
        if not await out.confirm(_QUESTION):
            raise NacosCoreError("nothing was changed")
        out.confirmed += new
    return True


def _note_objections(out: Printer, objections: Sequence[Objection]) -> None:
    for line in list_lines(objections):
        out.note(line)


def settle_objections(out: Printer, objections: Sequence[Objection], force: Force) -> None:
    """Confirm the objections that only a command can find, as ``force`` says or by a question. Raise ``Objected``."""
    codes = () if isinstance(force, bool) or callable(force) else force
    needed = {each.code for each in objections}
    if not (objections := [each for each in objections if each.code not in codes]):
        return
    if force is True:
        from nacos_core.client.administration.notes import report_overridden

        report_overridden(objections)
    elif codes or not should_ask(out, False):
        raise nacos_core.Objected(objections, needed)
    else:
        _note_objections(out, objections)
        require_consent(out, _QUESTION)
        out.confirmed += objections


def confirm_namespace(out: Printer, client: BlockingClient, force: Force) -> None:
    """Object to a namespace that does not exist, before a call of Nacos. Those must accept any id."""
    if client.namespace == DEFAULT_NAMESPACE:
        return
    # At Nacos, the list of namespaces may need another port and other rights than the call of a script.
    if should_ask(out, False) or client.places.is_own_server(over_grpc=out.command == "naming register"):
        settle_objections(out, client.places.object_to_namespace(), force)
