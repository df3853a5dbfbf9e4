"""Run test coroutines under trio or asyncio, and wait for updates of clients."""

from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any

import anyio

from support.patience import PATIENCE_S

if TYPE_CHECKING:
    from nacos_core.common.latest_value import LatestValue


def run(backend: str, work: Callable[..., Awaitable[Any]], *arguments: object) -> Any:
    async def limited() -> Any:
        with anyio.fail_after(3 * PATIENCE_S):
            return await work(*arguments)

    return anyio.run(limited, backend=backend)


async def next_state(states: LatestValue[Any], within_s: float = PATIENCE_S) -> Any:
    with anyio.fail_after(within_s):
        return await states.__anext__()


async def until(states: LatestValue[Any], holds: Callable[[Any], bool], within_s: float = PATIENCE_S) -> Any:
    with anyio.fail_after(within_s):
        while not holds(state := await states.__anext__()):
            pass
        return state


async def eventually(holds: Callable[[], Awaitable[bool]], within_s: float = PATIENCE_S) -> None:
    with anyio.fail_after(within_s):
        while not await holds():  # noqa: ASYNC110 - seen from outside
            await anyio.sleep(0.02)


def addresses(service: Any) -> list[str]:
    return sorted(f"{each.ip}:{each.port}" for each in service.hosts)
