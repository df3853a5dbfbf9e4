"""Execution of commands without a log and without breaks, for tests of copies."""

from collections.abc import Callable, Iterable, Sequence
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from nacos_core.features.config.commands import PublishConfig
    from nacos_core.replication.commands import Outcome


class ImmediateRunner:
    """Applies commands immediately, one after another."""

    def __init__(self, apply: Callable[[PublishConfig], Sequence[Outcome]]) -> None:
        self._apply = apply

    async def apply_all(
        self, commands: Iterable[PublishConfig], at_once_count: int, is_last: Callable[[Outcome], bool]
    ) -> list[Outcome | Any]:
        outcomes: list[Outcome] = []
        for command in list(commands):
            outcomes += self._apply(command)
            if is_last(outcomes[-1]):
                break
        return outcomes

    async def for_each(self, things: Iterable[Any], do: Callable[[Any], None]) -> None:
        for thing in things:
            do(thing)
