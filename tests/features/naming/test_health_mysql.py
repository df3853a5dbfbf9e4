"""Invalid responses of a MySQL server are failed checks."""

import socket
import struct
import threading
from collections.abc import Callable
from contextlib import suppress

import pytest

from nacos_core.features.naming.changes import HealthChecker
from nacos_core.features.naming.health import CheckResult
from nacos_core.features.naming.tasks import health_mysql
from nacos_core.features.naming.tasks.health_mysql import check_mysql
from nacos_core.system.networks import NotAllowed
from support.patience import PATIENCE_S

pytest.importorskip("pymysql")


async def inline(call: Callable[..., CheckResult], *arguments: object, abandon_on_cancel: bool = False) -> CheckResult:
    return call(*arguments)


async def check_server(*responses: bytes) -> CheckResult | NotAllowed:
    """Check a server that sends the first response as its greeting, and one more after each request."""
    with socket.create_server(("127.0.0.1", 0)) as server:

        def answer() -> None:
            connection, _ = server.accept()
            with connection, suppress(ConnectionError):
                connection.sendall(responses[0])
                for response in responses[1:]:
                    connection.recv(4096)
                    connection.sendall(response)

        thread = threading.Thread(target=answer, daemon=True)
        thread.start()
        port = server.getsockname()[1]
        verdict = await check_mysql(inline, HealthChecker("MYSQL", user="u", pwd="p"), "127.0.0.1", port)  # type: ignore[arg-type]
        thread.join(PATIENCE_S)
    return verdict


def packet(number: int, body: bytes) -> bytes:
    return len(body).to_bytes(3, "little") + bytes([number]) + body


@pytest.mark.parametrize("greeting", [b"", b"\0\0\0\0", b"\1\0\0\0\x0a", b"\5\0\0\0\x0a8.0\0", b"HTTP/1.1 400\r\n\r\n"])
async def test_invalid_greeting_is_a_failed_check(greeting: bytes, caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level("INFO")
    assert await check_server(greeting) is CheckResult.FAILED
    assert "MySQL health check failed: " in caplog.text


async def test_full_login_without_cryptography_names_the_extra(monkeypatch: pytest.MonkeyPatch) -> None:
    """MySQL 8 without TLS sends its public key to a user that it has not seen since its start."""
    monkeypatch.setattr("pymysql._auth._have_cryptography", False)
    monkeypatch.setattr(health_mysql, "find_spec", lambda name: None)
    monkeypatch.setattr("nacos_core.features.naming.tasks.health_mysql.HEALTH_MYSQL_SECONDS", int(PATIENCE_S))
    capabilities = struct.pack("<HBHHB", 0x8201, 255, 2, 0x28, 21)
    greeting = b"\x0a8.0.36\0" + bytes(13) + capabilities + bytes(23) + b"caching_sha2_password\0"
    verdict = await check_server(packet(0, greeting), packet(2, b"\x01\x04"), packet(4, b"\x01a public key"))
    assert verdict == NotAllowed("cryptography is not installed: install nacos-core[mysql]")
