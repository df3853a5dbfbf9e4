"""Health check for MySQL: log in and execute a statement. It needs ``nacos-core[mysql]``."""

import logging
from importlib.util import find_spec
from typing import TYPE_CHECKING, Final

from nacos_core.features.naming.changes import HealthChecker
from nacos_core.features.naming.health import CheckResult
from nacos_core.system.networks import NotAllowed
from nacos_core.system.resources import SHORTAGE, is_shortage

if TYPE_CHECKING:
    from nacos_core.system.services import ThreadRunner

HEALTH_MYSQL_SECONDS: Final = 1
HEALTH_MYSQL_ROWS_MAX: Final = 100
HEALTH_REASONS_COUNT_MAX: Final = 1000
"""Addresses whose last failure is remembered, so that each reason is logged once."""


_logger = logging.getLogger(__name__)

_reasons: dict[tuple[str, int], str] = {}
"""Reason of the last failure by address."""
_VARIABLES = "show global variables"
"""Checks with this statement pass only if the server accepts writes. A replica counts as down."""


def is_available() -> bool:
    """Return whether the client library is installed."""
    return find_spec("pymysql") is not None


async def check_mysql(
    run_in_thread: ThreadRunner, checker: HealthChecker, host: str, port: int
) -> CheckResult | NotAllowed:
    """Check a server in a worker thread.

    Every step has a timeout, but a server that sends byte by byte can take long. The caller must limit parallel checks.
    """
    return await run_in_thread(_ask, checker, host, port, abandon_on_cancel=True)


def _ask(checker: HealthChecker, host: str, port: int) -> CheckResult | NotAllowed:
    import pymysql

    try:
        with (
            pymysql.connect(
                host=host,
                port=port,
                user=checker.user or "",
                password=checker.pwd or "",
                connect_timeout=HEALTH_MYSQL_SECONDS,
                read_timeout=HEALTH_MYSQL_SECONDS,
                write_timeout=HEALTH_MYSQL_SECONDS,
                local_infile=False,
            ) as connection,
            connection.cursor() as cursor,
        ):
            cursor.execute(checker.cmd or "select 1")
            rows = cursor.fetchmany(HEALTH_MYSQL_ROWS_MAX)
    except Exception as error:  # an invalid response can make pymysql raise any exception
        if isinstance(error, RuntimeError) and find_spec("cryptography") is None:
            return NotAllowed("cryptography is not installed: install nacos-core[mysql]")
        if is_shortage(error):
            return NotAllowed(SHORTAGE)
        _report(host, port, f"{type(error).__name__}: {error}")
        return CheckResult.FAILED_DEFINITELY if _is_refusal(error) else CheckResult.FAILED
    _reasons.pop((host, port), None)
    is_replica = any(str(value).upper() in ("ON", "1") for _, value in _pairs(rows))
    asks_for_writer = (checker.cmd or "").strip().lower().startswith(_VARIABLES)
    return CheckResult.FAILED_DEFINITELY if asks_for_writer and is_replica else CheckResult.PASSED


def _report(host: str, port: int, reason: str) -> None:
    """Log why a check failed, unless the reason is the same as last time."""
    if _reasons.get((host, port)) != reason:
        if len(_reasons) >= HEALTH_REASONS_COUNT_MAX:
            _reasons.clear()
        _reasons[host, port] = reason
        _logger.info("MySQL health check failed: %s instance=%s:%d", reason, host, port)


def _pairs(rows: object) -> list[tuple[object, object]]:
    assert isinstance(rows, list | tuple), "a cursor returns rows"
    return [(row[0], row[1]) for row in rows if len(row) == 2]


def _is_refusal(error: Exception) -> bool:
    """Return whether the connection was refused. Other errors may be temporary."""
    return isinstance(error.__cause__ or error.__context__, ConnectionRefusedError)
