"""Drains an address in several services side by side, and joins their reports."""

from collections.abc import Awaitable, Callable, Iterable, Sequence

import trio

from nacos_core.domain.naming.drain_limits import NAMED_COUNT_MAX
from nacos_core.errors import NacosCoreError
from nacos_core.features.naming.tasks.drain_coordinator import Drain
from nacos_core.results.naming import DrainReport
from nacos_core.server.response_styles import RequestError


async def run_each[T](drains: Sequence[Drain], work: Callable[[Drain], Awaitable[T]]) -> list[T]:
    """Return the results in the order of the drains. An error is raised only after all others have ended.

    A service that the address has left meanwhile is no error, unless it has left all.
    """
    results: dict[Drain, T] = {}
    errors: list[Exception] = []

    async def run(drain: Drain) -> None:
        try:
            results[drain] = await work(drain)
        except (NacosCoreError, RequestError) as error:
            errors.append(error)

    async with trio.open_nursery() as nursery:
        for each in drains:
            nursery.start_soon(run, each)
    for error in errors:
        if not (results and isinstance(error, RequestError) and error.status == 404):
            raise error
    return [results[each] for each in drains if each in results]


def join(reports: Sequence[DrainReport]) -> DrainReport:
    """Return one report. Its counts are those of subscriptions; ``waiting`` has each subscriber once."""
    return DrainReport(
        problems=_unite(each.problems for each in reports),
        diagnostics=list({str(it): it for each in reports for it in each.diagnostics}.values()),
        acknowledged_count=sum(each.acknowledged_count for each in reports),
        waiting_count=sum(each.waiting_count for each in reports),
        waiting=_unite(each.waiting for each in reports)[:NAMED_COUNT_MAX],
        missing_members=_unite(each.missing_members for each in reports),
    )


def _unite[T](lists: Iterable[list[T]]) -> list[T]:
    return list(dict.fromkeys(item for each in lists for item in each))
