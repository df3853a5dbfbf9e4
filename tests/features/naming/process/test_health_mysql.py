"""MySQL health checks with a real client library and a real MariaDB server from the Debian package."""

import shutil
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from nacos_core.features.naming.changes import HealthChecker
from nacos_core.features.naming.health import CheckResult
from nacos_core.features.naming.tasks.health_mysql import check_mysql
from support.patience import PATIENCE_S
from support.ports import free_ports

SERVER = shutil.which("mariadbd") or shutil.which("mariadbd", path="/usr/sbin")
TABLES = Path("/usr/share/mysql")

MASTER_COMMAND = "show global variables where variable_name='read_only'"
pytestmark = [
    pytest.mark.external,
    pytest.mark.process,
    pytest.mark.skipif(SERVER is None, reason="needs mariadbd on PATH"),
]


async def run_inline(
    call: Callable[..., CheckResult], *arguments: object, abandon_on_cancel: bool = False
) -> CheckResult:
    """Call the function without a thread, because no other task runs in these tests."""
    return call(*arguments)


class Database:
    """A MariaDB server with its own data folder and one account."""

    def __init__(self, folder: Path) -> None:
        (self.port,) = free_ports(1)
        self._folder = folder
        self._data = folder / "data"
        self._data.mkdir()
        assert SERVER is not None
        self._command = [SERVER, "--no-defaults", "--user=root", f"--datadir={self._data}", "--innodb-log-file-size=8M"]
        self._command.append(f"--tmpdir={folder}")  # at its start, a server deletes all temporary tables there
        names = ("mysql_system_tables.sql", "mysql_system_tables_data.sql")
        tables = "\n".join((TABLES / name).read_text() for name in names)
        sql = f"create database mysql;\nuse mysql;\nset @auth_root_socket=NULL;\n{tables}"
        subprocess.run([*self._command, "--bootstrap"], input=sql.encode(), check=True, capture_output=True, timeout=60)

    def start(self) -> None:
        first = self._folder / "first.sql"
        first.write_text(
            "create user checker@'127.0.0.1' identified by 'secret';\ngrant all on *.* to checker@'127.0.0.1';\n"
        )
        listen = [f"--port={self.port}", "--bind-address=127.0.0.1", "--skip-name-resolve", f"--init-file={first}"]
        with (self._folder / "log").open("wb") as log:
            command = [*self._command, *listen, f"--socket={self._folder / 's'}"]
            self.process = subprocess.Popen(command, stdout=log, stderr=log)
        ends_at = time.monotonic() + PATIENCE_S
        while not self.accepts():
            assert time.monotonic() < ends_at, (self._folder / "log").read_text()
            time.sleep(0.1)

    def accepts(self) -> bool:
        try:
            socket.create_connection(("127.0.0.1", self.port), 0.5).close()
        except OSError:
            return False
        return True

    def execute(self, statement: str) -> None:
        import pymysql

        with (
            pymysql.connect(host="127.0.0.1", port=self.port, user="checker", password="secret") as connection,
            connection.cursor() as cursor,
        ):
            cursor.execute(statement)
            connection.commit()

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait(PATIENCE_S)


@pytest.fixture(scope="module")
def database(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Database]:
    running = Database(tmp_path_factory.mktemp("mysql"))
    running.start()
    yield running
    if running.process.poll() is None:
        running.stop()


async def check_database(database: Database, **fields: str) -> CheckResult:
    checker = HealthChecker("MYSQL", **{"user": "checker", "pwd": "secret", "cmd": "select 1"} | fields)
    return await check_mysql(run_inline, checker, "127.0.0.1", database.port)


async def test_responding_server_is_healthy(database: Database) -> None:
    assert await check_database(database) is CheckResult.PASSED
    assert await check_database(database, cmd="select user, host from mysql.global_priv") is CheckResult.PASSED


async def test_wrong_password_or_statement_fails_the_check(database: Database) -> None:
    assert await check_database(database, pwd="wrong") is CheckResult.FAILED
    assert await check_database(database, cmd="select nothing from nowhere") is CheckResult.FAILED
    assert await check_database(database, cmd="") is CheckResult.PASSED


async def test_read_only_replica_fails_the_check_for_a_writer(database: Database) -> None:
    assert await check_database(database, cmd=MASTER_COMMAND) is CheckResult.PASSED
    database.execute("set global read_only = 1")
    assert await check_database(database, cmd=MASTER_COMMAND) is CheckResult.FAILED_DEFINITELY
    assert await check_database(database) is CheckResult.PASSED, "this check does not require a writer"
    database.execute("set global read_only = 0")


async def test_stopped_server_is_unhealthy_at_once(database: Database) -> None:
    database.stop()
    assert await check_database(database) is CheckResult.FAILED_DEFINITELY
