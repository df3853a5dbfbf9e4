"""Reads the tables of a Nacos from a running MySQL, MariaDB or PostgreSQL, as of one moment and without locks."""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from contextlib import closing
from typing import Any, Final
from urllib.parse import SplitResult, unquote, urlsplit

from nacos_core.errors import SettingsError
from nacos_core.migration.sql_text import MYSQL, POSTGRESQL, Row

SCHEMES: Final = {"mysql": MYSQL, "mariadb": MYSQL, "postgresql": POSTGRESQL, "postgres": POSTGRESQL}
_CONNECT_SECONDS: Final = 10
_ROWS_COUNT: Final = 500
_COLUMNS: Final = "SELECT table_name, column_name FROM information_schema.columns WHERE table_schema ="


def read_database(
    url: str, user: str | None, password: str | None, tables: Mapping[str, tuple[str, ...]]
) -> Iterator[Row]:
    """Yield the rows of the tables that exist, with the given columns.

    Raises:
        SettingsError: the driver is missing, the login fails, or there is no table of Nacos.
    """
    parts = urlsplit(url)
    name = parts.path.strip("/")
    if not name or not parts.hostname:
        raise SettingsError(f"{parts.scheme}:// needs a host and a database, as in {parts.scheme}://host/nacos")
    login = unquote(parts.username or user or "nacos"), unquote(parts.password or "") or password or ""
    read = _read_mysql if SCHEMES[parts.scheme] == MYSQL else _read_postgresql
    try:
        yield from read(parts, name, login, tables)
    except ImportError as error:
        raise SettingsError(f"the driver {error.name} is missing: pip install 'nacos-core[migrate]'") from None


def _read_mysql(
    parts: SplitResult, name: str, login: tuple[str, str], tables: Mapping[str, tuple[str, ...]]
) -> Iterator[Row]:
    import pymysql
    from pymysql.cursors import SSCursor

    try:
        with (
            pymysql.connect(
                host=parts.hostname,
                port=parts.port or 3306,
                user=login[0],
                password=login[1],
                database=name,
                charset="utf8mb4",
                connect_timeout=_CONNECT_SECONDS,
                local_infile=False,
            ) as connection,
            closing(connection.cursor(SSCursor)) as cursor,  # reads the rows in parts
        ):
            cursor.execute("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ")
            cursor.execute("START TRANSACTION WITH CONSISTENT SNAPSHOT")
            yield from _read_tables(cursor, f"{_COLUMNS} database()", tables, name)
    except (pymysql.Error, RuntimeError) as error:  # RuntimeError: a login needs the library cryptography
        raise SettingsError(f"{parts.hostname}: {error.args[-1] if error.args else error}") from None


def _read_postgresql(
    parts: SplitResult, name: str, login: tuple[str, str], tables: Mapping[str, tuple[str, ...]]
) -> Iterator[Row]:
    import psycopg

    try:
        with psycopg.connect(
            host=parts.hostname,
            port=parts.port or 5432,
            user=login[0],
            password=login[1],
            dbname=name,
            connect_timeout=_CONNECT_SECONDS,
            client_encoding="utf8",
        ) as connection:
            connection.isolation_level = psycopg.IsolationLevel.REPEATABLE_READ
            connection.read_only = True
            with connection.cursor() as cursor:
                yield from _read_tables(cursor, f"{_COLUMNS} current_schema()", tables, name)
    except psycopg.Error as error:
        raise SettingsError(f"{parts.hostname}: {' '.join(str(error).split())}") from None


def _read_tables(cursor: Any, columns_query: str, tables: Mapping[str, tuple[str, ...]], name: str) -> Iterator[Row]:
    columns: defaultdict[str, set[str]] = defaultdict(set)
    cursor.execute(columns_query)
    for table, column in cursor.fetchall():
        columns[_text(table) or ""].add(_text(column) or "")
    if "config_info" not in columns:
        raise SettingsError(f"the database {name} has no table config_info")
    for table, wanted in tables.items():
        present = tuple(column for column in wanted if column in columns[table])
        if not present:
            continue
        for row in _rows(cursor, f"SELECT {', '.join(present)} FROM {table}"):
            yield Row(table, present, [_text(value) for value in row])


def _rows(cursor: Any, query: str) -> Iterator[Any]:
    if hasattr(cursor, "stream"):  # psycopg reads all rows at once otherwise
        yield from cursor.stream(query)
        return
    cursor.execute(query)
    while rows := cursor.fetchmany(_ROWS_COUNT):
        yield from rows


def _text(value: object) -> str | None:
    if isinstance(value, bytes | bytearray):
        return value.decode()
    return None if value is None else str(value)
