"""The step that checks the contents of a request again when it is renewed, because their schemas may be other ones."""

from collections.abc import Iterator, Sequence

from nacos_core.features.changes.review.commands.authoring import ReviseRequest, ScheduleRequest
from nacos_core.features.changes.review.state import Reviews
from nacos_core.replication.commands import Command
from nacos_core.server.context import Context
from nacos_core.server.steps import Batch, Pause, Write


def is_renewal(pending: Write | Batch) -> bool:
    """Return whether a write gives a request the present state as its base."""
    return _find_renewed(pending.command) is not None


def check_renewal(context: Context, writes: Sequence[Write]) -> Iterator[Pause]:
    """Raise the refusal that the stored commands would get now."""
    reviews = context.state[Reviews]
    request = reviews.get(_find_renewed(writes[0].command) or 0)

    async def check() -> None:
        if request is not None and (refusal := (await context.writes.dry_run(reviews.decode(request), None)).refusal):
            raise refusal

    yield check


def _find_renewed(command: Command | None) -> int | None:
    revision = command.change if isinstance(command, ScheduleRequest) else command
    return revision.id if isinstance(revision, ReviseRequest) and revision.renews else None
