"""A directory that accepts connections and then stays silent."""

import os
from importlib.util import find_spec
from typing import TYPE_CHECKING, Any, cast

import pytest
import trio

from nacos_core.features.accounts.identity import Password
from nacos_core.features.accounts.tasks.ldap import LDAP_AT_ONCE_COUNT, Directory, Unavailable
from nacos_core.settings import Settings

if TYPE_CHECKING:
    from trio.testing import MockClock

pytestmark = [pytest.mark.external, pytest.mark.skipif(find_spec("ldap") is None, reason="needs nacos-core[ldap]")]


async def test_stalled_handshakes_end_at_the_deadline(mock_clock: MockClock, nursery: trio.Nursery) -> None:
    """One login more than there are slots: it must not wait longer than the others."""
    (listener,) = await trio.open_tcp_listeners(0, host="127.0.0.1")
    settings = Settings(ldap_url=f"ldaps://127.0.0.1:{listener.socket.getsockname()[1]}")
    directory = Directory(settings, nursery=cast("Any", nursery), random_bytes=os.urandom, process_events=lambda: None)
    logins = [Password(f"user{number}", "password") for number in range(LDAP_AT_ONCE_COUNT + 1)]
    send, results = trio.open_memory_channel[object](len(logins))
    async with listener:
        for login in logins:
            assert directory.check(login, send.send_nowait)
        connections = [await listener.accept() for _ in range(LDAP_AT_ONCE_COUNT)]
        for connection in connections:
            assert await connection.receive_some(), "the handshake has begun"
        mock_clock.jump(10)
        for login in logins:
            result = await results.receive()
            assert isinstance(result, Unavailable)
            assert str(result) == "it did not answer within 10 s"
            assert directory.recall(login) is None, "the next attempt asks the directory again"
        for connection in connections:
            async with connection:
                async for _ in connection:  # ends when the other side has closed
                    pass
