"""Parameters and steps that the endpoints of users, roles and permissions share."""

from collections.abc import Sequence
from typing import Final

from nacos_core import limits
from nacos_core.common.diagnostics import refusal
from nacos_core.errors import CommandRefused
from nacos_core.features.accounts.listing import matches_pattern
from nacos_core.replication.commands import Command
from nacos_core.replication.proposals import Unapplied
from nacos_core.server.call import Call
from nacos_core.server.numbers import PAGE_NO, PAGE_SIZE
from nacos_core.server.parameters import ALWAYS, Parameters, text
from nacos_core.server.responses import Page, RestResult, cut_page, rest_result

USER: Final = text("username", "Name of the user.", required=ALWAYS)
ROLE: Final = text("role", "Name of the role.", required=ALWAYS)
OPTIONAL_USER: Final = text("username", "Name of the user.")
OPTIONAL_ROLE: Final = text("role", "Name of the role.")


class List(Parameters):
    """The parameters of all lists of accounts."""

    mode: str = text("search", "accurate (default): whole names; blur: patterns with `*`.")
    page_no: int = PAGE_NO
    page_size: int = PAGE_SIZE

    def includes(self, name: str, wanted: str) -> bool:
        """Return whether a name matches the one in the request; all match an empty one."""
        return not wanted or (matches_pattern(name, wanted) if self.mode.lower() == "blur" else name == wanted)

    def cut(self, found: Sequence[object]) -> Page:
        """Return the page that the request is about."""
        return cut_page(found, self.page_no, min(self.page_size, limits.ACCOUNTS_PAGE_SIZE_MAX))


type Done = RestResult[str] | Unapplied


async def apply(call: Call, command: Command, message: str, *, is_taken: bool = False) -> Done:
    """Append a command to the log and return ``message`` once it is applied; raise the error if it is refused.

    ``is_taken``: a refusal means that the name of the new token exists.
    """
    try:
        outcome = await call.context.writes.apply(command, call.request)
    except CommandRefused as error:
        if is_taken:
            raise type(error)(refusal("name-taken", error)) from None
        raise
    return outcome if isinstance(outcome, Unapplied) else rest_result(message)
