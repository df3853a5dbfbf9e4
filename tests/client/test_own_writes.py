"""A read waits for the client's own write only at Nacos, and only for a limited time."""

from contextlib import nullcontext
from types import SimpleNamespace
from typing import Any

import pytest
import trio

from nacos_core.client.cache import Cache
from nacos_core.client.config import ConfigClient
from nacos_core.client.errors import ServerRefused
from nacos_core.client.own_writes import CLIENT_OWN_WRITE_SECONDS, OwnWrites


def open_writes(*, is_nacos: bool) -> OwnWrites[float]:
    async def answer() -> bool:
        return is_nacos

    return OwnWrites(SimpleNamespace(is_nacos=answer))  # type: ignore[arg-type]


async def read_clock() -> float:
    return trio.current_time()


@pytest.mark.parametrize(
    ("is_nacos", "delay_s", "wait_s"), [(True, 0.5, 0.5), (True, 99, CLIENT_OWN_WRITE_SECONDS), (False, 99, 0)]
)
async def test_read_waits_once_for_a_write(
    autojump_clock: object, is_nacos: bool, delay_s: float, wait_s: float
) -> None:
    writes = open_writes(is_nacos=is_nacos)
    writes.note("a", lambda now: now >= delay_s)
    assert await writes.read("other", read_clock) == 0
    assert await writes.read("a", read_clock) == pytest.approx(wait_s, abs=0.06)
    assert await writes.read("a", read_clock) == pytest.approx(wait_s, abs=0.06)


async def test_writes_that_nobody_reads_are_forgotten(autojump_clock: object) -> None:
    writes = open_writes(is_nacos=True)
    for key in range(100):
        writes.note("again", bool)
        writes.note(key, bool)
        await trio.sleep(CLIENT_OWN_WRITE_SECONDS / 2)
    assert len(writes._writes) == 3


@pytest.mark.parametrize("refusals_count", [3, 1000])
async def test_read_is_repeated_while_nacos_stores_a_version(autojump_clock: object, refusals_count: int) -> None:
    refusals = [ServerRefused("requested file is being modified, please try later.", 400)] * refusals_count

    async def request(type: str, fields: object, response_type: Any) -> Any:
        if refusals:
            raise refusals.pop()
        return response_type(content="new")

    client = ConfigClient(
        SimpleNamespace(request=request, keep_trying=lambda ask, *_, **__: ask()), Cache(None), "public"
    )  # type: ignore[arg-type]
    with pytest.raises(ServerRefused, match="being modified") if refusals_count > 3 else nullcontext():
        assert (await client.get("a")).content == "new"
