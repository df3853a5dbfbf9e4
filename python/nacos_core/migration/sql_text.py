"""Reads the rows of tables from a dump: plain SQL of mysqldump, pg_dump and graphical tools, or a script by hand."""

import re
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing
from pathlib import Path
from typing import Final

from nacos_core.client.any_server.model import Remark, Row
from nacos_core.errors import SettingsError
from nacos_core.migration.files import open_dump
from nacos_core.migration.sql.script import CONFIG_TABLE, Script
from nacos_core.migration.sql.statements import Splitter, Unreadable
from nacos_core.migration.sql.tables import Table, open_storage

_CHUNK_CHARACTERS: Final = 1 << 20
_ADVICE: Final = "Change the file, or load it into a database and name that, as in mysql://nacos@host/nacos"
_has_header = re.compile(r"^-- (?:(?:MySQL|MariaDB) dump \d|PostgreSQL database dump)", re.MULTILINE).search
_has_trailer = re.compile(r"Dump completed|PostgreSQL database (?:cluster )?dump complete").match


def read_rows(
    path: Path, tables: Mapping[str, Sequence[str]], dialect: str = "", database: str = ""
) -> Iterator[Row | Remark]:
    """Yield the rows that these tables have after the script, and remarks on data that the file lacks.

    Args:
        dialect: ``mysql`` or ``postgresql``. If it is empty, the dump must show it.
        database: the one to read, if the dump has several with tables of Nacos.

    Raises:
        SettingsError: the file is not a readable dump, or a statement is not understood. The message says what to do.
    """
    with (
        tempfile.TemporaryDirectory(prefix="nacos-core-migrate-") as folder,
        closing(open_storage(f"{folder}/script.db")) as db,
    ):
        with open_dump(path, _CHUNK_CHARACTERS) as chunks:
            try:
                splitter = Splitter(chunks, dialect, _CHUNK_CHARACTERS)
                script = Script(splitter, db, tables)
                script.run()
            except Unreadable as error:
                raise SettingsError(f"{path} {error}") from None
        found = _choose_tables(path, script, database)
        if problems := [f"{name}, {table.problem}" for name, table in found.items() if table.problem]:
            lines = "".join(f"\n  {each}" for each in problems)
            raise SettingsError(
                f"nothing was copied, because statements of {path} are not understood:{lines}\n{_ADVICE}"
            )
        if _is_cut(splitter, script, found):
            reason = "it lacks the last lines that its tool writes, so rows and tables may be missing: write it again"
            yield Remark("tables", f"the end of {path}", reason)
        for name, table in found.items():
            for statement in script.missed[table]:
                yield Remark("tables", name, f"{statement}: run the script on its database, and copy from there")
            yield Row(name, (), [])
            for values in table.rows():
                yield Row(name, table.needed, values)


def _choose_tables(path: Path, script: Script, chosen: str) -> dict[str, Table]:
    """Return the tables of the database of Nacos."""
    databases = _find_databases_of_nacos(script)
    if not databases:
        raise SettingsError(
            f"{path} has no table of Nacos, such as {CONFIG_TABLE}: name a dump in SQL or an export archive"
        )
    listed = ", ".join(name or "one without a name" for name in databases)
    if chosen and list(databases) != [""]:  # a dump that names no database fits any name
        if chosen not in databases:
            raise SettingsError(f"{path} has no tables of Nacos in the database {chosen}, but in {listed}")
        return databases[chosen]
    used = [tables for tables in databases.values() if _may_have_rows(tables)]
    if len(used) > 1:
        raise SettingsError(f"{path} has tables of Nacos in several databases: choose with --database among {listed}")
    return used[0] if used else next(iter(databases.values()))


def _find_databases_of_nacos(script: Script) -> dict[str, dict[str, Table]]:
    """Return the tables by database. Databases without configurations count only if no other has any."""
    databases: dict[str, dict[str, Table]] = {}
    for place, table in script.session.tables.items():
        if not table.is_foreign():
            databases.setdefault(place.database, {})[place.table] = table
    with_configs = {name: tables for name, tables in databases.items() if CONFIG_TABLE in tables}
    return with_configs or {name: tables for name, tables in databases.items() if _has_own_tables(tables)}


def _may_have_rows(tables: Mapping[str, Table]) -> bool:
    return any(len(each) or each.problem for each in tables.values())


def _has_own_tables(tables: Mapping[str, Table]) -> bool:
    """Return whether a database without configurations is one of Nacos. Many programs have a table of users."""
    return tables.keys() != {"users"} and bool(tables)


def _is_cut(splitter: Splitter, script: Script, tables: Mapping[str, Table]) -> bool:
    """Return whether the file starts like the output of a tool, and ends before the last table of Nacos does."""
    users = tables.get("users")  # tools write tables in the order of the alphabet
    filled = [each for each in script.filled if each in tables.values()]
    if filled[-1:] == [users] and not (script.ends_with_rows and list(script.filled)[-1] is users):
        return False
    variables = script.session.variables
    has_checks_off = variables.get("@@foreign_key_checks") == 0
    if "@old_foreign_key_checks" in variables:  # mysqldump, also without comments
        return has_checks_off
    if _has_header(splitter.head):
        return not _has_trailer(splitter.last_comment)
    has_created_some = sum(bool(each.columns) for each in tables.values()) > 1 or "Navicat" in splitter.head[:200]
    return has_checks_off and has_created_some and not tables.keys() >= {"roles", "users"}  # before 1.2: no permissions
