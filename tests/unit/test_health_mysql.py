"""Invalid responses of a MySQL server are failed checks."""

from __future__ import annotations

import socket
import threading
from typing import TYPE_CHECKING

import pytest

from nacos_core.drivers.health_mysql import check_mysql
from nacos_core.naming.changes import HealthChecker
from nacos_core.naming.health import Verdict

if TYPE_CHECKING:
    from collections.abc import Callable

pytest.importorskip("pymysql")


async def inline(call: Callable[..., Verdict], *arguments: object, abandon_on_cancel: bool = False) -> Verdict:
    return call(*arguments)


@pytest.mark.parametrize("greeting", [b"", b"\0\0\0\0", b"\1\0\0\0\x0a", b"\5\0\0\0\x0a8.0\0", b"HTTP/1.1 400\r\n\r\n"])
async def test_invalid_greeting_is_a_failed_check(greeting: bytes, caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level("INFO")
    with socket.create_server(("127.0.0.1", 0)) as server:

        def answer() -> None:
            connection, _ = server.accept()
            with connection:
                connection.sendall(greeting)

        thread = threading.Thread(target=answer, daemon=True)
        thread.start()
        port = server.getsockname()[1]
        verdict = await check_mysql(inline, HealthChecker("MYSQL", user="u", pwd="p"), "127.0.0.1", port)  # type: ignore[arg-type]
        thread.join(10)
    assert verdict is Verdict.FAILED
    assert "MySQL health check failed: " in caplog.text
