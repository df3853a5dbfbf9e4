"""Reads the tables of a Nacos from a running MySQL, MariaDB or PostgreSQL, as of one moment and without locks."""

import ssl
from collections import defaultdict
from collections.abc import Iterator, Mapping
from contextlib import closing
from typing import Any, Final

from nacos_core.client.any_server.model import Row
from nacos_core.common.text_files import NotText
from nacos_core.errors import SettingsError
from nacos_core.migration.database_address import MYSQL, DatabaseAddress, parse_address
from nacos_core.system.authorities import trusting

_CONNECT_SECONDS: Final = 10
_ROWS_COUNT: Final = 500
_MYSQL_COLUMNS: Final = "SELECT table_name, column_name FROM information_schema.columns WHERE table_schema = database()"
_POSTGRESQL_COLUMNS: Final = """SELECT relname, attname FROM pg_class JOIN pg_attribute ON attrelid = pg_class.oid
    WHERE relkind IN ('r', 'p', 'v', 'm', 'f') AND NOT attisdropped AND relnamespace = (
        SELECT relnamespace FROM pg_class WHERE oid = to_regclass('config_info'))"""
"""Unlike ``information_schema``, this also lists the tables that the user may not read."""
_POSTGRESQL_SCHEMAS: Final = "SELECT relnamespace::regnamespace::text FROM pg_class WHERE relname = 'config_info'"


def read_database(
    url: str, user: str | None, password: str | None, tables: Mapping[str, tuple[str, ...]], ca_file: str | None = None
) -> Iterator[Row]:
    """Yield the rows of the tables that exist, with the given columns.

    Raises:
        SettingsError: the address is invalid, the driver is missing, the login fails, or there is no table of Nacos.
    """
    address = parse_address(url, user, password, ca_file)
    try:
        yield from (_read_mysql if address.kind == MYSQL else _read_postgresql)(address, tables)
    except ImportError as error:
        raise SettingsError(f"the driver {error.name} is missing: install nacos-core[migrate]") from None


def _read_mysql(address: DatabaseAddress, tables: Mapping[str, tuple[str, ...]]) -> Iterator[Row]:
    import pymysql
    from pymysql.cursors import SSCursor

    context = _mysql_context(address.options)
    if context is not None and pymysql.VERSION < (1, 2):  # older ones go on without TLS if the server has none
        raise SettingsError("TLS needs a newer driver: pip install --upgrade pymysql")
    try:
        with (
            pymysql.connect(
                host=address.host,
                port=address.port or 3306,
                user=address.user,
                password=address.password.encode(),
                database=address.name,
                charset="utf8mb4",
                connect_timeout=_CONNECT_SECONDS,
                local_infile=False,
                ssl=context,
                ssl_disabled=address.options.get("sslmode") == "disable",
            ) as connection,
            closing(connection.cursor(SSCursor)) as cursor,  # reads the rows in parts
        ):
            cursor.execute("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ")
            cursor.execute("START TRANSACTION WITH CONSISTENT SNAPSHOT")
            columns = _list_columns(cursor, _MYSQL_COLUMNS)
            if "config_info" not in columns:
                raise SettingsError(f"the database {address.name} has no table config_info")
            yield from _read_tables(cursor, columns, tables)
    except (pymysql.Error, RuntimeError) as error:  # RuntimeError: a login needs the library cryptography
        raise SettingsError(f"{address.host}: {error.args[-1] if error.args else error}") from None


def _mysql_context(options: Mapping[str, str]) -> ssl.SSLContext | None:
    """Return the context for a connection that must use TLS."""
    mode = options.get("sslmode", "prefer")
    if mode in ("disable", "prefer"):
        return None
    try:
        context = trusting(options.get("sslrootcert"))
        if "sslcert" in options:
            context.load_cert_chain(options["sslcert"], options.get("sslkey"))
    except (OSError, NotText) as error:
        files = ", ".join(value for name, value in options.items() if name != "sslmode")
        raise SettingsError(f"cannot read {files}: {error}") from None
    context.check_hostname = mode == "verify-full"
    if mode == "require":
        context.verify_mode = ssl.CERT_NONE
    return context


def _read_postgresql(address: DatabaseAddress, tables: Mapping[str, tuple[str, ...]]) -> Iterator[Row]:
    import psycopg

    options: dict[str, Any] = {"connect_timeout": _CONNECT_SECONDS, **address.options, "client_encoding": "utf8"}
    try:
        with psycopg.connect(
            host=address.host,
            port=address.port or 5432,
            user=address.user,
            password=address.password,
            dbname=address.name,
            **options,
        ) as connection:
            connection.isolation_level = psycopg.IsolationLevel.REPEATABLE_READ
            connection.read_only = True
            with connection.cursor() as cursor:
                if address.schema:
                    cursor.execute("SELECT set_config('search_path', %s, true)", [address.schema])
                columns = _list_columns(cursor, _POSTGRESQL_COLUMNS)
                if not columns:
                    schemas = [name for (name,) in cursor.execute(_POSTGRESQL_SCHEMAS)]
                    advice = f" in this schema: add ?currentSchema={' or '.join(schemas)}" if schemas else ""
                    raise SettingsError(f"the database {address.name} has no table config_info{advice}")
                yield from _read_tables(cursor, columns, tables)
    except psycopg.Error as error:
        raise SettingsError(f"{address.host}: {' '.join(str(error).split())}") from None


def _list_columns(cursor: Any, query: str) -> dict[str, set[str]]:
    columns: defaultdict[str, set[str]] = defaultdict(set)
    cursor.execute(query)
    for table, column in cursor.fetchall():
        columns[_text(table) or ""].add((_text(column) or "").lower())
    return columns


def _read_tables(cursor: Any, columns: dict[str, set[str]], tables: Mapping[str, tuple[str, ...]]) -> Iterator[Row]:
    for table, wanted in tables.items():
        present = tuple(column for column in wanted if column in columns.get(table, ()))
        if not present or (table in ("users", "roles", "permissions") and present != wanted):  # of another program
            continue
        yield Row(table, (), [])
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
