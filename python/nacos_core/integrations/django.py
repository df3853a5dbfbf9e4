"""A database of Django whose login follows the settings (docs/reference/python.md#databases).

``ENGINE`` keeps its value, because other packages choose their behaviour by it. Django reads the entry of ``DATABASES``
for each new connection and at each check of an old one, so the entry brings itself up to date whenever it is read.
"""

import hashlib
import threading
import weakref
from collections.abc import Callable, Mapping
from typing import Any, Final
from uuid import uuid4

from django.apps import apps
from django.conf import settings as django_settings
from django.core.signals import request_started
from django.db import connections
from django.db.backends.signals import connection_created
from django.db.models.signals import class_prepared
from django.utils.module_loading import import_string

from nacos_core.client.live import LiveSettings
from nacos_core.errors import SettingsError
from nacos_core.system.clock import monotonic_seconds

_PARAMETERS: Final = ("NAME", "USER", "PASSWORD", "HOST", "PORT")
_MARK: Final = "FOLLOWS"
"""The key with the index of an entry's reader, and with the login that it has read last. Django pickles entries."""
_RUN_SECONDS_MAX: Final = 1.0
_OWN_KEYGEN: Final = "NACOS_CORE_CACHALOT_QUERY_KEYGEN"
"""The setting that keeps the project's former value of ``CACHALOT_QUERY_KEYGEN``."""

type _Login = dict[str, Any]

_readers: Final[list[Callable[[], _Login]]] = []


def follow[Value](settings: LiveSettings[Value], describe: Callable[[Value], Mapping[str, Any]]) -> dict[str, Any]:
    """Return an entry of ``DATABASES`` whose ``NAME``, ``USER``, ``PASSWORD``, ``HOST`` and ``PORT`` follow.

    A connection with an earlier login is replaced at the start or the end of its next request.

    Args:
        describe: returns the usual entry for a value of the settings, with ``ENGINE``.

    Raises:
        SettingsError: the entry has Oracle's ``pool``, which keeps its first password.
    """
    entry = dict(describe(first := settings.value))
    if entry.get("ENGINE", "").endswith(".oracle") and entry.get("OPTIONS", {}).get("pool"):
        raise SettingsError("the pool for Oracle keeps its first password: remove pool from OPTIONS")
    latest = first, _take_login(entry)

    def read() -> _Login:
        nonlocal latest
        if (known := latest)[0] is not (value := settings.value):
            login = _take_login(describe(value))
            known = latest = value, known[1] if login == known[1] else login
        return known[1]

    _readers.append(read)
    connection_created.connect(_note_connection)
    request_started.connect(_adopt_copies)
    class_prepared.connect(_configure_cachalot)
    return _Entry(entry | latest[1] | {_MARK: (len(_readers) - 1, latest[1])})


def _take_login(entry: Mapping[str, Any]) -> _Login:
    return {key: entry.get(key, "") for key in _PARAMETERS}


def _name_database(entry: Mapping[str, Any]) -> str:
    """Return a text for all that decides which rows a query gets. Users can have their own schemas and policies."""
    return repr([str(entry.get(key, "")) for key in _PARAMETERS if key != "PASSWORD"])


class _Reading(threading.local):
    """The login of which a thread has read ``USER`` last. It gets the rest of that login until it reads other keys."""

    login: _Login | None = None
    end = 0.0


class _Entry(dict[str, Any]):
    """An entry of ``DATABASES``. A key that other code has set keeps its value, as the name of a test database does."""

    def __init__(self, entry: Mapping[str, Any]) -> None:
        super().__init__(entry)
        self._lock, self._reading = threading.RLock(), _Reading()
        self._connections = weakref.WeakKeyDictionary[Any, str]()
        """The database that each connection has opened."""

    def __getitem__(self, key: str) -> Any:
        self._refresh()
        reading = self._reading
        if key == "USER":
            reading.login, reading.end = _take_login(super().copy()), monotonic_seconds() + _RUN_SECONDS_MAX
        elif key not in _PARAMETERS:
            reading.end = 0.0
        if reading.login is not None and key != "NAME" and monotonic_seconds() < reading.end:
            return reading.login[key]  # a change between two reads would mix two logins
        return super().__getitem__(key)

    def __setitem__(self, key: str, value: Any) -> None:
        self._reading.end = 0.0
        super().__setitem__(key, value)

    def __reduce__(self) -> tuple[Any, ...]:
        return _Entry, (self.copy(),)

    def get(self, key: str, default: Any = None, /) -> Any:
        return self[key] if key in self else default  # noqa: SIM401

    def copy(self) -> dict[str, Any]:
        self._refresh()
        return super().copy()

    def add(self, connection: Any) -> None:
        """Note a new connection. It is obsolete if the login has changed while it connected."""
        with self._lock:
            self._connections[connection] = uuid4().hex  # the database of an obsolete connection is unknown
            if self._reading.login not in (None, login := _take_login(self.copy())):
                connection.close_at = 0
            if connection.close_at != 0:
                self._connections[connection] = _name_database(login)

    def find_database(self, connection: Any) -> str:
        """Return the database that answers the next query. An open connection keeps its own until it is replaced."""
        opened = None if connection.connection is None else self._connections.get(connection)
        return opened or _name_database(self.copy())

    def _refresh(self) -> None:
        index, old = super().__getitem__(_MARK)
        if _readers[index]() is old:
            return
        with self._lock:
            stored, new = super().copy(), _readers[index]()
            old = stored[_MARK][1]
            changes = {key: new[key] for key in _PARAMETERS if stored.get(key) == old[key] != new[key]}
            self.update(changes | {_MARK: (index, new)})
            if changes:
                self._replace_connections()

    def _replace_connections(self) -> None:
        for each in self._connections:
            each.close_at = 0  # as if CONN_MAX_AGE had passed
        if super().get("OPTIONS", {}).get("pool") and django_settings.configured:
            for each in connections.all():
                if each.settings_dict is self and each.vendor == "postgresql":
                    each.pool.kwargs = each.get_connection_params() | {"autocommit": True}  # it has copied the first
                    if not each.pool.closed:
                        each.pool.drain()


def _adopt_copies(**_: object) -> None:
    """Let a copy in ``DATABASES`` follow, too, as in ``{**follow(...), "CONN_MAX_AGE": 60}``."""
    for alias, entry in connections.settings.items():
        if type(entry) is dict and _MARK in entry:
            connections.settings[alias] = _Entry(entry)
    for each in connections.all(initialized_only=True):
        if type(each.settings_dict) is dict and _MARK in each.settings_dict:
            each.settings_dict = connections.settings[each.alias]


def _note_connection(connection: Any, **_: object) -> None:
    _adopt_copies()
    if isinstance(connection.settings_dict, _Entry):
        connection.settings_dict.add(connection)


def _configure_cachalot(**_: object) -> None:
    """Set the keys of django-cachalot. Models load after the settings, and before that package reads them."""
    if apps.is_installed("cachalot") and not hasattr(django_settings, _OWN_KEYGEN):
        own = getattr(django_settings, "CACHALOT_QUERY_KEYGEN", "cachalot.utils.get_query_cache_key")
        setattr(django_settings, _OWN_KEYGEN, own)
        django_settings.CACHALOT_QUERY_KEYGEN = f"{__name__}._compute_query_key"
        if apps.ready:  # the first model of a script
            import_string("cachalot.settings.cachalot_settings").reload()


def _compute_query_key(compiler: Any) -> Any:
    """Return the key of a query in django-cachalot, which itself knows only the alias of a database.

    An invalidation would not do: processes that share a cache change at different times, or while they are stopped.
    The keys of tables stay, so a write invalidates the results from all addresses of one database.
    """
    key = import_string(getattr(django_settings, _OWN_KEYGEN))(compiler)
    if _MARK not in (entry := compiler.connection.settings_dict):
        return key
    database = entry.find_database(compiler.connection) if isinstance(entry, _Entry) else _name_database(entry)
    return hashlib.sha256(f"{key} {database}".encode()).hexdigest()
