"""The tables of a Nacos as a source: from a dump, or from a running MySQL, MariaDB or PostgreSQL.

The rows go to a temporary SQLite file first, so that memory stays bounded and both kinds are read alike.
"""

import json
import sqlite3
import tempfile
from collections.abc import AsyncIterator, Iterable, Iterator
from pathlib import Path
from typing import Any, Final, Self

import anyio.to_thread

from nacos_core.config.rules import DEFAULT_NAMESPACE, DEFAULT_TYPE
from nacos_core.migration.accounts import normalize_resource
from nacos_core.migration.configs import read_gray
from nacos_core.migration.model import (
    Accounts,
    Config,
    Event,
    Gray,
    Instance,
    Key,
    Listed,
    Namespace,
    Quota,
    Service,
)
from nacos_core.migration.sql_text import Row

_KEY: Final = ("tenant_id", "group_id", "data_id")
_CONTENT: Final = ("content", "encrypted_data_key")
HISTORY_TABLE: Final = "his_config_info"
"""It is by far the largest one."""
TABLES: Final = {
    "config_info": ("id", *_KEY, *_CONTENT, "type", "app_name", "c_desc", "c_use", "effect", "c_schema"),
    "config_info_gray": (*_KEY, *_CONTENT, "gray_name", "gray_rule"),
    "config_info_beta": (*_KEY, *_CONTENT, "beta_ips"),
    "config_info_tag": (*_KEY, "content", "tag_id"),
    "config_tags_relation": ("id", "tag_name"),
    HISTORY_TABLE: ("nid", *_KEY, "content", "op_type", "publish_type"),
    "tenant_info": ("tenant_id", "tenant_name", "tenant_desc"),
    "tenant_capacity": ("tenant_id", "quota", "max_size"),
    "group_capacity": ("group_id", "quota", "max_size"),
    "users": ("username", "password"),
    "roles": ("username", "role"),
    "permissions": ("role", "resource", "action"),
}
"""Tables and columns that are read. Old versions do not have all."""
_INDICES: Final = {
    "config_info": "tenant_id, group_id, data_id",
    "config_tags_relation": "id",
    "his_config_info": "tenant_id, group_id, data_id, nid",
}
_PAGE_COUNT: Final = 1000


class Database:
    """Context manager for the tables of a Nacos."""

    kind = "a database"
    hidden: frozenset[str] = frozenset()
    has_services = False

    def __init__(self) -> None:
        self._folder = tempfile.TemporaryDirectory(prefix="nacos-core-migrate-")
        self._db = sqlite3.connect(Path(self._folder.name) / "tables.db", check_same_thread=False)
        self._db.execute("PRAGMA journal_mode = OFF")
        self._db.execute("PRAGMA synchronous = OFF")
        for table, columns in TABLES.items():
            self._db.execute(f"CREATE TABLE {table} ({', '.join(columns)})")

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._db.close()
        self._folder.cleanup()

    async def load(self, rows: Iterator[Row]) -> None:
        """Read all rows, in a thread.

        Raises:
            SettingsError: the dump or the database is not readable.
        """
        await anyio.to_thread.run_sync(self._load, rows)

    def _load(self, rows: Iterator[Row]) -> None:
        places: dict[tuple[str, tuple[str, ...]], tuple[str, list[int | None]]] = {}
        for table, columns, values in rows:
            if (table, columns) not in places:
                wanted = TABLES[table]
                places[table, columns] = (
                    f"INSERT INTO {table} VALUES ({', '.join('?' * len(wanted))})",
                    [columns.index(name) if name in columns else None for name in wanted],
                )
            insert, indices = places[table, columns]
            self._db.execute(insert, [None if index is None else values[index] for index in indices])
        for table, columns_text in _INDICES.items():
            self._db.execute(f"CREATE INDEX {table}_index ON {table} ({columns_text})")
        # Nacos 3 copies the default namespace to the id "public" and keeps the old rows, which may be outdated.
        self._db.execute(
            """DELETE FROM config_info WHERE tenant_id = ''
            AND (group_id, data_id) IN (SELECT group_id, data_id FROM config_info WHERE tenant_id = ?)""",
            [DEFAULT_NAMESPACE],
        )
        for table in TABLES:
            if "tenant_id" in TABLES[table]:  # older rows have an empty text for the default namespace
                change = f"UPDATE {table} SET tenant_id = ? WHERE trim(coalesce(tenant_id, '')) = ''"
                self._db.execute(change, [DEFAULT_NAMESPACE])
        self._db.commit()

    def _select(self, query: str, *values: object) -> list[Any]:
        return self._db.execute(query, values).fetchall()

    async def namespaces(self) -> list[Namespace]:
        """Return the namespaces, also those that only exist as a part of the names of configurations."""
        counts = dict(self._select("SELECT tenant_id, count(*) FROM config_info GROUP BY tenant_id"))
        listed = {id: (name, text) for id, name, text in self._select("SELECT * FROM tenant_info")}
        found = []
        for id in dict.fromkeys([DEFAULT_NAMESPACE, *listed, *counts]):
            name, text = listed.get(id, (id, ""))
            found.append(Namespace(id, name or id, text or "", counts.get(id, 0)))
        return found

    async def list_configs(self, namespace: str) -> AsyncIterator[dict[Key, Listed]]:
        """Yield the configurations of a namespace in parts."""
        last: Key = ("", "")
        query = """SELECT group_id, data_id, id FROM config_info
            WHERE tenant_id = ? AND (group_id, data_id) > (?, ?) ORDER BY group_id, data_id LIMIT ?"""
        while rows := self._select(query, namespace, *last, _PAGE_COUNT):
            yield {(group, data_id): Listed(str(id), "", "") for group, data_id, id in rows}
            last = rows[-1][:2]

    async def load_configs(self, namespace: str, listed: dict[Key, Listed]) -> list[Config]:
        """Return these configurations with all attributes."""
        query = """SELECT group_id, data_id, content, type, app_name, c_desc,
                (SELECT group_concat(tag_name) FROM config_tags_relation AS tags WHERE tags.id = config_info.id),
                c_use, effect, c_schema, encrypted_data_key
            FROM config_info WHERE tenant_id = ? AND group_id = ? AND data_id = ?"""
        rows = (self._select(query, namespace, *key)[0] for key in listed)
        return [Config(*(text or "" for text in (*row[:3], row[3] or DEFAULT_TYPE, *row[4:]))) for row in rows]

    async def has_config(self, namespace: str, key: Key) -> bool:
        """Return whether the tables contain a configuration."""
        query = "SELECT 1 FROM config_info WHERE tenant_id = ? AND group_id = ? AND data_id = ?"
        return bool(self._select(query, namespace, *key))

    async def load_grays(self, namespace: str, keys: Iterable[Key]) -> list[Gray]:
        """Return the gray releases of these configurations, in the tables of any version."""
        wanted, found = frozenset(keys), {}
        for table in ("config_info_beta", "config_info_tag", "config_info_gray"):  # the last one is the newest
            cursor = self._db.execute(f"SELECT * FROM {table} WHERE tenant_id = ?", [namespace])
            names = [each[0] for each in cursor.description]
            for row in cursor:
                item = dict(zip(names, row, strict=True))
                if tag := item.get("tag_id"):
                    item |= {"gray_name": f"tag_{tag}", "gray_rule": json.dumps({"type": "tag", "expr": tag})}
                key = item["group_id"], item["data_id"]
                if key in wanted:
                    gray = read_gray(
                        key,
                        {
                            "grayName": item.get("gray_name"),
                            "grayRule": item.get("gray_rule"),
                            "betaIps": item.get("beta_ips"),
                            "content": item["content"],
                            "encryptedDataKey": item.get("encrypted_data_key"),
                        },
                    )
                    found[*key, gray.name] = gray
        return list(found.values())

    async def load_history(self, namespace: str, key: Key, count: int) -> list[Event]:
        """Return up to ``count`` earlier versions of a configuration, oldest first."""
        query = """SELECT content FROM his_config_info WHERE tenant_id = ? AND group_id = ? AND data_id = ?
            AND trim(op_type) = 'U' AND coalesce(publish_type, 'formal') = 'formal'
            ORDER BY cast(nid AS INTEGER) DESC LIMIT ?"""
        rows = self._select(query, namespace, *key, count)
        return [Event(content) for (content,) in reversed(rows) if content]

    async def load_quotas(self, namespaces: Iterable[str]) -> list[Quota]:
        """Return the quotas of namespaces, and those of groups, which Nacos applies to the default namespace."""
        places = self._select("SELECT tenant_id, '', quota, max_size FROM tenant_capacity")
        # The row without a group limits the whole cluster.
        places += self._select(
            "SELECT ?, group_id, quota, max_size FROM group_capacity WHERE group_id != ''", DEFAULT_NAMESPACE
        )
        quotas = (Quota(namespace, group, int(count or 0), int(size or 0)) for namespace, group, count, size in places)
        return [each for each in quotas if each.count_max or each.bytes_max]

    async def services(self, namespace: str) -> AsyncIterator[list[tuple[Service, list[Instance]]]]:
        """Yield nothing: databases contain no services."""
        nothing: list[list[tuple[Service, list[Instance]]]] = []
        for each in nothing:
            yield each

    async def accounts(self) -> Accounts:
        """Return users with the hashes of their passwords, roles and permissions."""
        return Accounts(
            dict(self._select("SELECT username, password FROM users")),
            self._select("SELECT role, username FROM roles"),
            [
                (role, normalize_resource(resource), action.strip())
                for role, resource, action in self._select("SELECT * FROM permissions")
            ],
        )
