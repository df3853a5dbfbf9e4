"""Bursts of calls cost a client neither its connection nor its locks."""

import anyio
import pytest
import trio
import trio.testing

import nacos_core
import nacos_core.testing
from nacos_core.client import session
from nacos_core.client.connection import Connection
from support.patience import PATIENCE_S

CALLS_COUNT = 1100
"""More than a server lets a client open, or reset."""


@pytest.mark.thorough
async def test_lock_outlasts_calls_that_wait_and_are_cancelled() -> None:
    with nacos_core.testing.server() as server:
        server.faults.delay("naming.list", 3600)
        async with (
            nacos_core.open_client(server.address, request_timeout_seconds=PATIENCE_S) as client,
            client.locks.hold("job", lease_seconds=600) as lock,
        ):
            connection = (await client._session._usable_connection()).connection
            async with trio.open_nursery() as nursery:
                for number in range(CALLS_COUNT):
                    nursery.start_soon(client.naming.list, f"service-{number}")
                await trio.testing.wait_all_tasks_blocked()
                with trio.fail_after(PATIENCE_S):
                    await client._session._check(connection, "HealthCheckRequest")
                nursery.cancel_scope.cancel()
            assert await client.config.get("a") is None
            assert (connection.is_usable, lock.is_held) == (True, True), connection.reason


@pytest.mark.parametrize("is_answering", [True, False])
async def test_late_health_check_counts_only_without_other_responses(is_answering: bool, autojump_clock) -> None:
    class Busy(Connection):
        async def call(self, *arguments: object, **options: bool) -> bytes:
            self.responses_count += is_answering
            await anyio.sleep_forever()

    connection = Busy(None, "node:9848", lambda type, body: None)
    with trio.move_on_after(60):
        await session.Session._keep_alive(object.__new__(session.Session), connection)
    assert connection.is_usable == is_answering
