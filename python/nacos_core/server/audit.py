"""Passes the changes of authenticated users to the audit log.

Handlers change data through ``Call.propose``, ``GrpcCall.propose`` and ``Writes``, which record each applied command.
Operations that need no command call ``note``.
"""

from collections.abc import Callable, Iterable
from functools import partial
from typing import TYPE_CHECKING, TypeVar

if TYPE_CHECKING:
    from nacos_core.replication.commands import Command
    from nacos_core.replication.proposals import Complete, Result
    from nacos_core.server.context import Context, Request

T = TypeVar("T")


def propose(context: "Context", request: "Request", command: "Command", complete: "Complete") -> None:
    """Append a command to the log, and record it if an authenticated user sent the request."""
    record = None if request.user is None or context.auditor is None else context.auditor.watch(request, command)
    if record is None:
        context.propose(command, complete)
        return

    def finish(result: "Result") -> None:
        record(result)
        complete(result)

    context.propose(command, finish)


def note(context: "Context", request: "Request", action: str, object: str, detail: str = "") -> None:
    """Record an operation that is no command of the log."""
    if request.user is not None and context.auditor is not None:
        context.auditor.note(request, action, object, detail)


class Writes:
    """Applies many commands of one request, and records each."""

    def __init__(self, context: "Context", request: "Request") -> None:
        self._context = context
        auditor = context.auditor
        self._watch = None if request.user is None or auditor is None else partial(auditor.watch, request)

    async def apply_all(
        self, commands: "Iterable[Command]", at_once_count: int, *, until_failure: bool = False
    ) -> "list[Result]":
        """See ``Background.apply_all``."""
        background = self._context.background
        return await background.apply_all(commands, at_once_count, until_failure=until_failure, watch=self._watch)

    async def for_each(self, items: Iterable[T], do: Callable[[T], None]) -> None:
        """See ``Background.for_each``."""
        await self._context.background.for_each(items, do)
