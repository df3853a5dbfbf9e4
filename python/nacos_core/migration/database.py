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

from nacos_core.client.any_server.configs import read_gray
from nacos_core.client.any_server.default_namespace import join_tenants
from nacos_core.client.any_server.model import (
    Accounts,
    Config,
    Event,
    Gray,
    Instance,
    Key,
    Listed,
    Namespace,
    Quota,
    Remark,
    Row,
    Service,
)
from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.domain.config.attributes import COLUMNS
from nacos_core.formats.content_types import DEFAULT_TYPE
from nacos_core.migration import resource_tables
from nacos_core.migration.accounts import normalize_resource
from nacos_core.migration.resource_keys import INTERNAL_NAMESPACE
from nacos_core.migration.resources import Found

_KEY: Final = ("tenant_id", "group_id", "data_id")
_CONTENT: Final = ("content", "encrypted_data_key", "src_user")
HISTORY_TABLE: Final = "his_config_info"
"""It is by far the largest one."""
TABLES: Final = {
    "config_info": ("id", *_KEY, *_CONTENT, "type", *COLUMNS.values()),
    "config_info_gray": (*_KEY, *_CONTENT, "gray_name", "gray_rule"),
    "config_info_beta": (*_KEY, *_CONTENT, "beta_ips"),
    "config_info_tag": (*_KEY, "content", "src_user", "tag_id"),
    "config_tags_relation": ("id", *_KEY, "tag_name"),
    HISTORY_TABLE: ("nid", *_KEY, "content", "src_user", "op_type", "publish_type"),
    "tenant_info": ("tenant_id", "tenant_name", "tenant_desc"),
    "tenant_capacity": ("tenant_id", "quota", "max_size"),
    "group_capacity": ("group_id", "quota", "max_size"),
    **resource_tables.TABLES,
    "users": ("username", "password"),
    "roles": ("username", "role"),
    "permissions": ("role", "resource", "action"),
}
"""Tables and columns that are read. Old versions do not have all."""
_GRAY_TABLES: Final = ("config_info_beta", "config_info_tag", "config_info_gray")
"""The last one is the newest."""
_USUAL_TABLES: Final = ("config_info", "tenant_info", "users", "roles", "permissions")
_KEY_TEXT: Final = ", ".join(_KEY)
_PAGE_COUNT: Final = 1000


class Database:
    """Context manager for the tables of a Nacos."""

    has_services = False

    def __init__(self, kind: str = "a database", hidden: frozenset[str] = frozenset()) -> None:
        self.kind, self.hidden = kind, hidden
        self.is_partial = kind != "a database"
        self._remarks: list[Remark] = []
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

    async def load(self, rows: Iterator[Row | Remark], preferred_tenant: str = "") -> None:
        """Read all rows, in a thread.

        Args:
            preferred_tenant: decides between rows of the default namespace, as ``join_tenants`` describes.

        Raises:
            SettingsError: the dump or the database is not readable.
        """
        await anyio.to_thread.run_sync(self._load, rows, preferred_tenant)

    def _load(self, rows: Iterator[Row | Remark], preferred_tenant: str) -> None:
        seen = self._insert(rows)
        if self.kind == "a database" and (missing := [name for name in _USUAL_TABLES if name not in seen]):
            self._remarks.append(Remark("", ", ".join(missing), "the source lacks these tables, or hides them"))
        if not self._select("SELECT 1 FROM config_info LIMIT 1"):
            self._remarks.append(Remark("", "config_info", "the source has no configurations"))
        with_tenants = [table for table, columns in TABLES.items() if "tenant_id" in columns]
        for table in with_tenants:
            is_blank = "tenant_id IS NOT '' AND trim(coalesce(tenant_id, '')) = ''"
            self._db.execute(f"UPDATE {table} SET tenant_id = '' WHERE {is_blank}")
            if "data_id" in TABLES[table]:
                self._db.execute(f"CREATE INDEX {table}_index ON {table} ({_KEY_TEXT})")
        self._name_tags()
        self._remarks += self._remove_unusable()
        self._remarks += join_tenants(self._db, preferred_tenant)
        for table in with_tenants:
            self._db.execute(f"UPDATE {table} SET tenant_id = ? WHERE tenant_id = ''", [DEFAULT_NAMESPACE])
        for table in resource_tables.TABLES:
            is_blank = "trim(coalesce(namespace_id, '')) = ''"
            self._db.execute(f"UPDATE {table} SET namespace_id = ? WHERE {is_blank}", [DEFAULT_NAMESPACE])
            self._db.execute(f"CREATE INDEX {table}_index ON {table} (namespace_id, type, name)")
        self._remarks += self._find_unreachable()
        self._db.commit()

    def _insert(self, rows: Iterator[Row | Remark]) -> set[str]:
        """Store the rows, and return the names of their tables."""
        places: dict[tuple[str, tuple[str, ...]], tuple[str, list[int | None]]] = {}
        for row in rows:
            if isinstance(row, Remark):
                self._remarks.append(row)
                continue
            table, columns, values = row
            if (table, columns) not in places:
                wanted = TABLES[table]
                places[table, columns] = (
                    f"INSERT INTO {table} VALUES ({', '.join('?' * len(wanted))})",
                    [columns.index(name) if name in columns else None for name in wanted],
                )
            if columns:
                insert, indices = places[table, columns]
                self._db.execute(insert, [None if index is None else values[index] for index in indices])
        return {table for table, _ in places}

    def _name_tags(self) -> None:
        """Find the configurations of tags that have only an id. Names come first, because some tools export no ids."""
        self._db.execute("CREATE INDEX id_index ON config_info (id)")
        self._db.execute(
            f"""UPDATE config_tags_relation AS tags SET ({_KEY_TEXT}) =
            (SELECT {_KEY_TEXT} FROM config_info WHERE config_info.id = tags.id) WHERE data_id IS NULL"""
        )

    def _remove_unusable(self) -> Iterator[Remark]:
        """Remove configurations without a whole name, and those with several contents. Tables may lack their keys."""
        query = f"""SELECT {_KEY_TEXT}, count(*) FROM config_info GROUP BY {_KEY_TEXT}
            HAVING count(*) > 1 OR coalesce(group_id, '') = '' OR coalesce(data_id, '') = ''"""
        same = "tenant_id IS ? AND group_id IS ? AND data_id IS ?"
        for *key, count in self._select(query):
            versions = self._select(f"SELECT min(rowid) FROM config_info WHERE {same} GROUP BY content", *key)
            kept = versions[0][0] if all(key[1:]) and len(versions) == 1 else None
            self._db.execute(f"DELETE FROM config_info WHERE {same} AND rowid IS NOT ?", [*key, kept])
            if kept is None:
                namespace = key[0] or DEFAULT_NAMESPACE
                reason = f"it has {count} rows that differ" if all(key[1:]) else "its row has no group or no data id"
                yield Remark("configurations", f"{namespace}/{key[1] or ''}/{key[2] or ''}", reason, namespace)

    def _find_unreachable(self) -> Iterator[Remark]:
        """Yield the rows that a migration would not come across."""
        lone = {
            key
            for table in _GRAY_TABLES
            for key in self._select(f"SELECT {_KEY_TEXT} FROM {table} EXCEPT SELECT {_KEY_TEXT} FROM config_info")
        }
        for key in sorted(lone, key=str):
            reason = "its configuration is not copied (--no-gray skips gray releases)"
            yield Remark("gray releases", "/".join(map(str, key)), reason, key[0])
        if tags := self._select("SELECT DISTINCT tag_name FROM config_tags_relation WHERE data_id IS NULL"):
            names = ", ".join(str(name) for (name,) in tags)
            yield Remark("tables", "config_tags_relation", f"these tags name no configuration: {names}")

    async def remarks(self) -> list[Remark]:
        """Return remarks on data that the tables lack, and on rows that cannot be copied."""
        return self._remarks

    def _select(self, query: str, *values: object) -> list[Any]:
        return self._db.execute(query, values).fetchall()

    async def namespaces(self) -> list[Namespace]:
        """Return the namespaces, also those that only exist as a part of the names of configurations."""
        counts = dict(self._select("SELECT tenant_id, count(*) FROM config_info GROUP BY tenant_id"))
        listed = {id: (name, text) for id, name, text in self._select("SELECT * FROM tenant_info")}
        found = []
        others = self._select(" UNION ".join(f"SELECT namespace_id FROM {each}" for each in resource_tables.TABLES))
        for id in dict.fromkeys([DEFAULT_NAMESPACE, *listed, *counts, *(id for (id,) in others)]):
            name, text = listed.get(id, (id, ""))
            found.append(Namespace(id, name or id, text or "", counts.get(id, 0)))
        return [each for each in found if each.id != INTERNAL_NAMESPACE]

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
        query = f"""SELECT group_id, data_id, content, type, encrypted_data_key, {", ".join(COLUMNS.values())},
                (SELECT group_concat(DISTINCT tag_name) FROM config_tags_relation
                    WHERE tenant_id = :tenant AND group_id = :group AND data_id = :name)
            FROM config_info WHERE tenant_id = :tenant AND group_id = :group AND data_id = :name"""
        names = ({"tenant": namespace, "group": group, "name": data_id} for group, data_id in listed)
        rows = (self._db.execute(query, each).fetchone() for each in names)
        fields = ("group", "data_id", "content", "type", "encrypted_data_key", *COLUMNS, "tags")
        found = ({field: text or "" for field, text in zip(fields, row, strict=True)} for row in rows)
        return [Config(**each | {"type": each["type"] or DEFAULT_TYPE}) for each in found]

    async def has_config(self, namespace: str, key: Key) -> bool:
        """Return whether the tables contain a configuration."""
        query = "SELECT 1 FROM config_info WHERE tenant_id = ? AND group_id = ? AND data_id = ?"
        return bool(self._select(query, namespace, *key))

    async def load_grays(self, namespace: str, keys: Iterable[Key]) -> list[Gray]:
        """Return the gray releases of these configurations, in the tables of any version."""
        wanted, found = frozenset(keys), {}
        for table in _GRAY_TABLES:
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
            AND trim(op_type) = 'U' AND coalesce(publish_type, '') IN ('', 'formal')
            ORDER BY cast(nid AS INTEGER) DESC, rowid DESC LIMIT ?"""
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

    async def resources(self, namespace: str) -> Found:
        """Return the resources of the AI registry."""
        return resource_tables.ResourceTables(self._db, namespace).load()

    async def accounts(self) -> Accounts:
        """Return users with the hashes of their passwords, roles and permissions."""
        return Accounts(
            dict(self._select("SELECT username, coalesce(password, '') FROM users WHERE username NOT NULL")),
            self._select("SELECT DISTINCT coalesce(role, ''), coalesce(username, '') FROM roles"),
            [
                (role or "", normalize_resource(resource or ""), (action or "").strip())
                for role, resource, action in self._select("SELECT DISTINCT * FROM permissions")
            ],
        )
