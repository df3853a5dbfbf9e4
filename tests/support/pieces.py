"""Execution of commands without a log and without breaks, for tests of copies."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from nacos_core.errors import NacosCoreError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from nacos_core.features.config.commands import PublishConfig
    from nacos_core.replication.commands import Outcome


class ImmediateRunner:
    """Applies commands immediately, one after another."""

    def __init__(self, apply: Callable[[PublishConfig], Sequence[Outcome]]) -> None:
        self._apply = apply

    async def apply_all(
        self, commands: Sequence[PublishConfig], at_once_count: int, *, until_failure: bool = False
    ) -> list[Outcome | Any]:
        outcomes: list[Outcome] = []
        for command in commands:
            outcomes += self._apply(command)
            if until_failure and isinstance(outcomes[-1], NacosCoreError):
                break
        return outcomes

    async def for_each(self, things: Iterable[Any], do: Callable[[Any], None]) -> None:
        for thing in things:
            do(thing)
