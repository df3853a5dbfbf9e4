"""What earlier runs copied between two servers, so that later changes on either side can be told apart.

It is a file on the machine that runs the command, and the same for both directions. It holds digests, no contents.
"""

import hashlib
import os
import sqlite3
from collections.abc import Iterable
from pathlib import Path
from typing import Final, NamedTuple, Self

from nacos_core.errors import SettingsError
from nacos_core.migration.model import Key

_TABLE: Final = """
CREATE TABLE IF NOT EXISTS configs (
    namespace TEXT, group_name TEXT, data_id TEXT, digest_0 TEXT, digest_1 TEXT, stamp_0 TEXT, stamp_1 TEXT,
    PRIMARY KEY (namespace, group_name, data_id)
) WITHOUT ROWID
"""


class Base(NamedTuple):
    """A configuration when both sides agreed last: its digest and its stamp on the source and on the target."""

    source_digest: str
    target_digest: str
    source_stamp: str = ""
    target_stamp: str = ""


def default_path(source: str, target: str) -> Path:
    """Return the file for two servers, in either order."""
    folder = os.environ.get("XDG_STATE_HOME") or Path.home() / ".local" / "state"
    name = hashlib.sha256("\n".join(sorted((source, target))).encode()).hexdigest()[:16]
    return Path(folder) / "nacos-core" / f"migrate-{name}.db"


class State:
    """Context manager for the file. Without a path, nothing outlives the run."""

    def __init__(self, path: Path | None, source: str, target: str) -> None:
        try:
            if path is not None:
                path.parent.mkdir(parents=True, exist_ok=True)
            self._db = sqlite3.connect(":memory:" if path is None else path)
            self._db.execute(_TABLE)
        except (OSError, sqlite3.Error) as error:
            raise SettingsError(
                f"cannot use {path} to remember this run: {error} (--state names another file)"
            ) from None
        self._is_reversed = source > target

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._db.commit()
        self._db.close()

    def reversed(self) -> "State":
        """Return the same state for the opposite direction."""
        other = object.__new__(State)
        other._db, other._is_reversed = self._db, not self._is_reversed
        return other

    def get(self, namespace: str, keys: Iterable[Key]) -> dict[Key, Base]:
        """Return the known configurations among these."""
        query = (
            "SELECT digest_0, digest_1, stamp_0, stamp_1 FROM configs WHERE namespace=? AND group_name=? AND data_id=?"
        )
        found = {}
        for key in keys:
            row = self._db.execute(query, (namespace, *key)).fetchone()
            if row is not None:
                found[key] = Base(*self._ordered(row))
        return found

    def keys(self, namespace: str) -> list[Key]:
        """Return all known configurations of a namespace."""
        return list(self._db.execute("SELECT group_name, data_id FROM configs WHERE namespace=?", (namespace,)))

    def set(self, namespace: str, bases: dict[Key, Base]) -> None:
        """Remember that both sides agree on these configurations, also if the command is killed."""
        rows = [(namespace, *key, *self._ordered(base)) for key, base in bases.items()]
        self._db.executemany("INSERT OR REPLACE INTO configs VALUES (?, ?, ?, ?, ?, ?, ?)", rows)
        self._db.commit()

    def forget(self, namespace: str, key: Key) -> None:
        """Forget a configuration that exists on neither side."""
        self._db.execute("DELETE FROM configs WHERE namespace=? AND group_name=? AND data_id=?", (namespace, *key))
        self._db.commit()

    def _ordered(self, row: Iterable[str]) -> tuple[str, str, str, str]:
        first, second, third, fourth = row
        return (second, first, fourth, third) if self._is_reversed else (first, second, third, fourth)
