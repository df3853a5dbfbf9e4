"""The record of earlier runs between two servers. It shows which side has changed an object since.

It is a file on the machine that runs the command, and the same for both directions. It holds digests, no contents.
The entries belong to the ids of the clusters, so a new cluster at an old address starts without any. Nacos has no id.
All kinds of objects share one table, whose columns stay as released versions read them.
"""

import hashlib
import json
import os
import sqlite3
from collections.abc import Iterable
from contextlib import closing
from copy import copy
from pathlib import Path
from typing import Final, NamedTuple, Self

from nacos_core.client.any_server.model import ALL_KINDS, Item, Key
from nacos_core.errors import SettingsError

_WITHOUT_IDS: Final = "configs"
"""The table for two sides without ids. Version 0.1.0 used it for all."""
_COLUMNS: Final = """(
    namespace TEXT, group_name TEXT, data_id TEXT, digest_0 TEXT, digest_1 TEXT, stamp_0 TEXT, stamp_1 TEXT,
    PRIMARY KEY (namespace, group_name, data_id)
) WITHOUT ROWID"""
_CONFIGS: Final = "configurations"
"""Their entries stand under the namespace. Those of other kinds stand under the namespace, a space and the kind."""
_WITH_PLAIN_KEYS: Final = (_CONFIGS, "AI resources")
_RUNS: Final = " runs"
"""The place of entries about the runs themselves."""
_SERVERS: Final = ("servers", "")
_UNKNOWN_RUN: Final = ("unknown run", "")
_COPY_SIGN: Final = "+"
"""Precedes the stamp of the side that holds the copy."""
_DOUBT_SIGN: Final = "?"
MARKED: Final = "marked"
"""The stamp of an instance that ``--follow`` has copied with a mark."""


class Base(NamedTuple):
    """An object when both sides agreed last: its digest and its stamp on the source and on the target."""

    source_digest: str
    target_digest: str
    source_stamp: str = ""
    target_stamp: str = ""
    copy: str = ""
    """The side to which a run has copied it: "source" or "target". Empty: both had it, or that is not known."""
    is_doubted: bool = False
    """One side lacks it, but that did not prove a removal."""

    @classmethod
    def of_copy(cls, source_digest: str, target_digest: str, replaced: Base | None, source_stamp: str = "") -> Self:
        """Return the entry after a write to the target. A change does not turn an original into a copy."""
        return cls(source_digest, target_digest, source_stamp, copy=(replaced and replaced.copy) or "target")

    @classmethod
    def of_equal(cls, source_digest: str, target_digest: str, before: Base | None, *stamps: str) -> Self:
        """Return the entry of an equal object. A marked copy that has lost its mark was replaced by an original."""
        is_kept = before is not None and MARKED not in (before.source_stamp, before.target_stamp)
        source_stamp, target_stamp = stamps or ("", "")
        return cls(source_digest, target_digest, source_stamp, target_stamp, before.copy if before and is_kept else "")


UNKNOWN: Final = Base("", "", is_doubted=True)
"""The entry of an object that may be a copy."""


def default_path(source: str, target: str) -> Path:
    """Return the file for two servers, in either order."""
    folder = os.environ.get("XDG_STATE_HOME") or Path.home() / ".local" / "state"
    return Path(folder) / "nacos-core" / f"migrate-{_name_of(source, target)}.db"


def _name_of(*pair: str) -> str:
    return hashlib.sha256("\n".join(sorted(pair)).encode()).hexdigest()[:16]


class State:
    """Context manager for the file. Without a path, nothing outlives the run."""

    def __init__(
        self,
        path: Path | None,
        source: str,
        target: str,
        ids: tuple[str, str] = ("", ""),
        *,
        is_read_only: bool = False,
    ) -> None:
        """Open the file.

        Args:
            source, target: addresses, or the path of a file.
            ids: cluster ids of source and target; empty for a side without one.
        """
        self._table = f"{_WITHOUT_IDS}_{_name_of(*ids)}" if any(ids) else _WITHOUT_IDS
        self._is_reversed = (ids[0], source) > (ids[1], target)
        self._were_addresses_reversed = source > target
        self._is_read_only = is_read_only
        self._has_ids = bool(ids[0]), bool(ids[1])
        self._names = Base(ids[0] or source, ids[1] or target)
        try:
            if path is None or is_read_only:
                self._db = sqlite3.connect(":memory:")
                if path is not None and path.exists():
                    with closing(sqlite3.connect(path)) as stored:
                        stored.backup(self._db)
            else:
                path.parent.mkdir(parents=True, exist_ok=True)
                self._db = sqlite3.connect(path)
            self._db.execute(f"CREATE TABLE IF NOT EXISTS {self._table} {_COLUMNS}")
        except (OSError, sqlite3.Error) as error:
            raise SettingsError(
                f"cannot use {path} to remember this run: {error} (--state names another file)"
            ) from None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._db.commit()
        self._db.close()

    @property
    def knows_target(self) -> bool:
        """Return whether the entries are certain to be about this target, and not about an earlier one."""
        return self._has_ids[1]

    def is_about_source(self, cluster_id: str) -> bool:
        """Return whether the entries may be about a source with this id."""
        return not self._has_ids[0] or self._names.source_digest == cluster_id

    def take_over(self, path: Path) -> None:
        """Move the entries of version 0.1.0 here. They belong to addresses, so they may be about earlier servers."""
        if self._table == _WITHOUT_IDS or not path.is_file():
            return
        self._db.commit()
        with closing(sqlite3.connect(path)) as old:
            if not old.execute("SELECT 1 FROM sqlite_master WHERE name = ?", [_WITHOUT_IDS]).fetchone():
                return
            is_swapped = self._were_addresses_reversed != self._is_reversed
            values = "digest_1, digest_0, stamp_1, stamp_0" if is_swapped else "digest_0, digest_1, stamp_0, stamp_1"
            query = f"SELECT namespace, group_name, data_id, {values} FROM {_WITHOUT_IDS} WHERE namespace != ?"
            rows = [(*row[:5], *(each.lstrip(_COPY_SIGN) for each in row[5:])) for row in old.execute(query, [_RUNS])]
            self._db.executemany(f"INSERT OR IGNORE INTO {self._table} VALUES (?, ?, ?, ?, ?, ?, ?)", rows)
            self._db.commit()
            if not self._is_read_only:
                old.execute(f"DROP TABLE {_WITHOUT_IDS}")
        self._has_ids = False, False

    def begin(self) -> None:
        """Start a run. Nothing counts as copied if the entries are about a server at another address."""
        names = self.get(_RUNS, [_SERVERS]).get(_SERVERS)
        if names is None and (places := self.items()):  # released versions knew only some kinds
            self.admit_unknown_run()
            for kind, namespace in places:
                self.set_surveyed(kind, [namespace])
        elif names not in (None, self._names):
            change = f"UPDATE {self._table} SET stamp_0 = ltrim(stamp_0, :sign), stamp_1 = ltrim(stamp_1, :sign)"
            self._db.execute(change, {"sign": _COPY_SIGN})
        self.set(_RUNS, {_SERVERS: self._names})

    def admit_unknown_run(self) -> None:
        """Remember that a run has copied objects of which this file has no entries."""
        if not self.has_unknown_run():
            self.set(_RUNS, {_UNKNOWN_RUN: Base("", "")})

    def has_unknown_run(self) -> bool:
        """Return whether the target may have copies of which this file has no entries."""
        return bool(self.get(_RUNS, [_UNKNOWN_RUN]))

    def is_surveyed(self, kind: str, namespace: str) -> bool:
        """Return whether an object of a kind that has no entry is certain to be no copy."""
        return bool(self.get(_RUNS, [(kind, namespace)]))

    def set_surveyed(self, kind: str, namespaces: Iterable[str]) -> None:
        """Remember that all possible copies of a kind have entries."""
        self.set(_RUNS, {(kind, each): Base("", "") for each in namespaces})

    def reversed(self) -> State:
        """Return the same state for the opposite direction."""
        other = copy(self)
        other._is_reversed, other._has_ids = not self._is_reversed, self._has_ids[::-1]
        other._names = Base(self._names.target_digest, self._names.source_digest)
        return other

    def items(self) -> dict[tuple[str, str], list[tuple[str, ...]]]:
        """Return the keys of all known objects, by kind and namespace."""
        found: dict[tuple[str, str], list[tuple[str, ...]]] = {}
        query = f"SELECT namespace, group_name, data_id FROM {self._table} WHERE namespace != ?"
        for place, *key in self._db.execute(query, [_RUNS]):
            kind = next((each for each in ALL_KINDS if place.endswith(f" {each}")), _CONFIGS)
            parts = key if kind in _WITH_PLAIN_KEYS else json.loads(key[0])
            found.setdefault((kind, place if kind == _CONFIGS else place.removesuffix(f" {kind}")), []).append(
                tuple(parts)
            )
        return found

    def find(self, item: Item) -> Base | None:
        """Return the entry of an object of any kind."""
        place, key = _locate(item)
        return self.get(place, [key]).get(key)

    def put(self, item: Item, base: Base) -> None:
        """Set the entry of an object of any kind."""
        place, key = _locate(item)
        self.set(place, {key: base})

    def drop(self, *items: Item) -> None:
        """Forget objects of any kind, so that they count as new."""
        change = f"DELETE FROM {self._table} WHERE namespace=? AND group_name=? AND data_id=?"
        self._db.executemany(change, [(place, *key) for place, key in map(_locate, items)])
        self._db.commit()

    def get(self, namespace: str, keys: Iterable[Key]) -> dict[Key, Base]:
        """Return the known configurations among these."""
        query = f"""SELECT digest_0, digest_1, stamp_0, stamp_1 FROM {self._table}
            WHERE namespace=? AND group_name=? AND data_id=?"""
        found = {}
        for key in keys:
            row = self._db.execute(query, (namespace, *key)).fetchone()
            if row is not None:
                found[key] = self._decode(row)
        return found

    def keys(self, namespace: str) -> list[Key]:
        """Return all known configurations of a namespace."""
        return list(self._db.execute(f"SELECT group_name, data_id FROM {self._table} WHERE namespace=?", (namespace,)))

    def set(self, namespace: str, bases: dict[Key, Base]) -> None:
        """Remember that both sides agree on these configurations, also if the command is killed."""
        rows = [(namespace, *key, *self._encode(base)) for key, base in bases.items()]
        self._db.executemany(f"INSERT OR REPLACE INTO {self._table} VALUES (?, ?, ?, ?, ?, ?, ?)", rows)
        self._db.commit()

    def forget(self, namespace: str, *keys: Key) -> None:
        """Forget configurations, so that they count as new."""
        self.drop(*(Item(_CONFIGS, namespace, key) for key in keys))

    def _encode(self, base: Base) -> tuple[str, str, str, str]:
        doubt = _DOUBT_SIGN * base.is_doubted
        source_stamp = _COPY_SIGN * (base.copy == "source") + doubt + base.source_stamp
        target_stamp = _COPY_SIGN * (base.copy == "target") + doubt + base.target_stamp
        return self._ordered((base.source_digest, base.target_digest, source_stamp, target_stamp))

    def _decode(self, row: Iterable[str]) -> Base:
        source_digest, target_digest, *stamps = self._ordered(row)
        sides = (side for side, stamp in zip(("source", "target"), stamps, strict=True) if _COPY_SIGN in stamp)
        source_stamp, target_stamp = (each.lstrip(_COPY_SIGN + _DOUBT_SIGN) for each in stamps)
        return Base(
            source_digest,
            target_digest,
            source_stamp,
            target_stamp=target_stamp,
            copy=next(sides, ""),
            is_doubted=_DOUBT_SIGN in stamps[0],
        )

    def _ordered(self, row: Iterable[str]) -> tuple[str, str, str, str]:
        first, second, third, fourth = row
        return (second, first, fourth, third) if self._is_reversed else (first, second, third, fourth)


def _locate(item: Item) -> tuple[str, Key]:
    place = item.namespace if item.kind == _CONFIGS else f"{item.namespace} {item.kind}"
    return place, item.pair if item.kind in _WITH_PLAIN_KEYS else (json.dumps(item.key), "")
