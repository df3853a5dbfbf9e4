"""Joins the two tenants that Nacos can have for the default namespace: the empty one, and ``public``.

Nacos 1 and 2 use the empty tenant. Up to 2.4, clients that name the namespace ``public`` write a separate tenant.
Nacos 3 uses ``public``. It copies each change to the other tenant and marks that row, unless its compatibility mode is
off; then the empty tenant keeps outdated and removed configurations.
"""

import sqlite3
from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

from nacos_core.client.any_server.model import Key, Listed, Remark
from nacos_core.common.names import DEFAULT_NAMESPACE

COPY_USER: Final = "nacos_namespace_migrate"
"""``src_user`` of the copies that Nacos 3 makes."""
EMPTY: Final = "empty"
_ENCRYPTED: Final = "coalesce({0}.encrypted_data_key, '')"
_VERSIONS: Final = {
    "config_info": ((), ("{0}.content", _ENCRYPTED)),
    "config_info_beta": ((), ("{0}.content", _ENCRYPTED, "{0}.beta_ips")),
    "config_info_tag": (("tag_id",), ("{0}.content",)),
    "config_info_gray": (("gray_name",), ("{0}.content", _ENCRYPTED, "{0}.gray_rule")),
}
"""More columns of the key, and the values that clients notice."""
_CONFLICT: Final = (
    "the rows with the empty tenant and with the tenant public differ: choose with --prefer-tenant "
    f"{EMPTY} (as Nacos 1 and 2 serve it) or {DEFAULT_NAMESPACE} (as Nacos 3 does)"
)
_LEFTOVER: Final = (
    "only the empty tenant has it, so it may have been removed in Nacos 3: "
    f"--prefer-tenant {EMPTY} copies it, and --prefer-tenant {DEFAULT_NAMESPACE} skips it"
)

SERVED_CONFLICT: Final = (
    "Nacos has one version for clients without a namespace, and another for clients with namespace=public: "
    f"make them equal, or choose with --prefer-tenant {EMPTY} or {DEFAULT_NAMESPACE}"
)


class Tenants:
    """The tenants in which a running Nacos before 2.5 has each configuration, as of its last lists."""

    def __init__(self) -> None:
        self.preferred = ""
        """``EMPTY`` or ``DEFAULT_NAMESPACE`` decides between different contents."""
        self._holders: dict[Key, tuple[str, ...]] = {}
        """Only for configurations that the tenant ``public`` has."""

    @property
    def is_public_used(self) -> bool:
        """Return whether the tenant ``public`` has had a configuration."""
        return bool(self._holders)

    def find(self, key: Key) -> tuple[str, ...]:
        """Return the tenants that get the changes of a configuration. It is read from the first one."""
        return self._holders.get(key, ("",))

    def add_public(self, keys: Iterable[Key]) -> None:
        """Record configurations that the empty tenant lacks."""
        self._holders |= dict.fromkeys(keys, (DEFAULT_NAMESPACE,))

    def join(self, key: Key, empty: Listed, public: Listed | None) -> Listed:
        """Record a configuration of the empty tenant and its twin, and return the one that counts."""
        if public is None:
            self._holders.pop(key, None)
            return empty
        is_same, prefers_public = empty.md5 == public.md5, self.preferred == DEFAULT_NAMESPACE
        both = (DEFAULT_NAMESPACE, "") if prefers_public else ("", DEFAULT_NAMESPACE)
        self._holders[key] = both if is_same else both[:1]
        if not is_same and not self.preferred:
            return empty._replace(doubt=SERVED_CONFLICT)
        return public if prefers_public else empty


class _Pair(NamedTuple):
    """A row of the empty tenant, and the row of the tenant ``public`` with the same key."""

    table: str
    group: str
    data_id: str
    empty_row: int
    public_row: int | None
    is_same: bool
    """Clients would notice no difference."""
    is_copy: bool
    """Nacos 3 has written the row of the empty tenant as a copy of the other."""

    def note(self, text: str) -> Remark:
        """Return a remark that needs no decision."""
        return Remark("", f"{DEFAULT_NAMESPACE}/{self.group}/{self.data_id}", text, DEFAULT_NAMESPACE)

    def doubt(self, text: str) -> Remark:
        """Return the remark on an item that is not copied until a person has decided."""
        kind = "configurations" if self.table == "config_info" else "gray releases"
        return Remark(kind, f"{DEFAULT_NAMESPACE}/{self.group}/{self.data_id}", text, DEFAULT_NAMESPACE)


def join_tenants(db: sqlite3.Connection, preferred: str) -> Iterator[Remark]:
    """Remove one row of each pair, and the rows that are in doubt. Yield a remark for each of those.

    Args:
        preferred: ``EMPTY`` or ``DEFAULT_NAMESPACE`` decides the cases of doubt.
    """
    query = "SELECT max(tenant_id = ?), max(src_user IS ?) FROM config_info WHERE tenant_id IN ('', ?)"
    is_nacos_3 = all(db.execute(query, [DEFAULT_NAMESPACE, COPY_USER, DEFAULT_NAMESPACE]).fetchone())
    for table in _VERSIONS:
        may_be_leftover = is_nacos_3 and table in ("config_info", "config_info_gray")
        for pair in _list_pairs(db, table):
            if pair.public_row is not None:
                removed, remark = _choose_row(db, pair, preferred)
            elif may_be_leftover and preferred != EMPTY:
                removed = [pair.empty_row]
                remark = pair.note("only the empty tenant has it: skipped") if preferred else pair.doubt(_LEFTOVER)
            else:
                continue
            if remark is not None:
                yield remark
            db.executemany(f"DELETE FROM {table} WHERE rowid = ?", [(each,) for each in removed])
    db.execute("DELETE FROM his_config_info WHERE src_user = ?", [COPY_USER])


def _list_pairs(db: sqlite3.Connection, table: str) -> list[_Pair]:
    more_key, values = _VERSIONS[table]
    same_key = " AND ".join(f"new.{name} = old.{name}" for name in ("group_id", "data_id", *more_key))
    same_values = " AND ".join(f"{each.format('new')} IS {each.format('old')}" for each in values)
    query = f"""SELECT old.group_id, old.data_id, old.rowid, new.rowid, {same_values}, old.src_user IS ?
        FROM {table} AS old LEFT JOIN {table} AS new ON new.tenant_id = ? AND {same_key} WHERE old.tenant_id = ''"""
    return [_Pair(table, *row) for row in db.execute(query, [COPY_USER, DEFAULT_NAMESPACE])]


def _choose_row(db: sqlite3.Connection, pair: _Pair, preferred: str) -> tuple[list[int | None], Remark | None]:
    """Return the rows to remove of a pair that both tenants have, and the remark on that."""
    if pair.is_same:
        return [pair.empty_row if pair.is_copy or preferred == DEFAULT_NAMESPACE else pair.public_row], None
    if preferred:
        if pair.table == "config_info":  # the tags and the history of the other version go with it
            _remove_details(db, DEFAULT_NAMESPACE if preferred == EMPTY else "", pair.group, pair.data_id)
        return [pair.public_row if preferred == EMPTY else pair.empty_row], None
    if pair.is_copy:
        return [pair.empty_row], pair.note("its outdated copy with the empty tenant is skipped")
    return [pair.empty_row, pair.public_row], pair.doubt(_CONFLICT)


def _remove_details(db: sqlite3.Connection, tenant: str, group: str, data_id: str) -> None:
    for table in ("config_tags_relation", "his_config_info"):
        db.execute(f"DELETE FROM {table} WHERE (tenant_id, group_id, data_id) = (?, ?, ?)", [tenant, group, data_id])
