"""The backend that ``follow`` names. It extends the backend of the real database."""

import threading
from functools import cache
from typing import Any, Final

from django.db.utils import load_backend

from nacos_core.integrations.django import LOGIN_KEYS, READERS

_LOCK: Final = threading.Lock()
"""The connections of all threads share their entry, and none may mix two logins."""


class _Following:
    """Django's ``DatabaseWrapper`` comes after this class."""

    settings_dict: dict[str, Any]
    in_atomic_block: bool
    _login: dict[str, Any] | None = None

    def get_connection_params(self: Any) -> Any:
        with _LOCK:
            self._login = self._read_login()
            self.settings_dict.update(self._login)
            return super().get_connection_params()  # type: ignore[misc]

    def get_new_connection(self: Any, parameters: dict[str, Any]) -> Any:
        if self.vendor == "postgresql" and (pool := self.pool):  # it has copied the first parameters
            with _LOCK:
                latest = super().get_connection_params()  # type: ignore[misc]
                if any(pool.kwargs.get(name) != latest.get(name) for name in map(str.lower, LOGIN_KEYS)):
                    pool.kwargs = latest | {"autocommit": True}
                    if not pool.closed:
                        pool.drain()
        return super().get_new_connection(parameters)  # type: ignore[misc]

    def close_if_unusable_or_obsolete(self: Any) -> None:
        super().close_if_unusable_or_obsolete()  # type: ignore[misc]
        if self.connection is not None and not self.in_atomic_block and self._login != self._read_login():
            self.close()

    def _read_login(self) -> dict[str, Any]:
        entry = READERS[self.settings_dict["FOLLOWS"][1]]()
        return {key: entry.get(key, "") for key in LOGIN_KEYS}


@cache
def _extend(engine: str) -> Any:
    return type("DatabaseWrapper", (_Following, load_backend(engine).DatabaseWrapper), {})


def DatabaseWrapper(entry: dict[str, Any], alias: str) -> Any:
    """Return a connection. Django looks for this name."""
    return _extend(entry["FOLLOWS"][0])(entry, alias)
