"""An engine of SQLAlchemy whose login follows the settings (docs/reference/python.md#databases)."""

import threading
import weakref
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final

from sqlalchemy import URL, Connection, Dialect, Engine, event, make_url
from sqlalchemy.exc import DisconnectionError
from sqlalchemy.pool import ConnectionPoolEntry

from nacos_core.client.live import LiveSettings
from nacos_core.errors import SettingsError

if TYPE_CHECKING:
    from sqlalchemy.ext.asyncio import AsyncEngine

_URL: Final = "nacos_core.url"
_PARTS: Final = {"host": "host", "port": "port", "user": "username", "password": "password", "dbname": "database"}
"""Options that stand for a part of a URL, and would override it."""
_BYPASSED: Final = "this engine cannot follow the settings: it connects through its own creator or pool"


class _Reached(Exception):
    """A trial connection has reached the listener that directs it."""


class _Trial(threading.local):
    engine: Engine | None = None


_trial: Final = _Trial()


def follow[Value, AnyEngine: Engine | AsyncEngine](
    engine: AnyEngine, settings: LiveSettings[Value], describe: Callable[[Value], str | URL]
) -> AnyEngine:
    """Let an engine connect to the URL that the settings give at that moment, and return it.

    A pooled connection to an earlier URL is replaced before its next use. The engine keeps its driver, its
    ``connect_args``, and the options of its own URL unless the settings override them. Your listeners of
    ``do_connect`` run afterwards, with the resulting arguments.

    Args:
        describe: returns the URL for a value of the settings.

    Raises:
        SettingsError: the engine has its own ``creator`` or ``pool``, or a pool for another kind of database.
    """
    target = engine if isinstance(engine, Engine) else engine.sync_engine
    own_url = target.url
    first = target.dialect.create_connect_args(own_url)[1]

    def complete(described: str | URL) -> URL:
        url = make_url(described)
        kept = {name: each for name, each in own_url.query.items() if not getattr(url, _PARTS.get(name, ""), None)}
        return url.set(drivername=own_url.drivername, query={**kept, **url.query})

    engines = weakref.WeakSet([target])  # ``execution_options`` copies the URL into a new engine, where tracers read it

    def show(url: URL) -> None:
        for each in list(engines):
            each.url = url

    @event.listens_for(target, "set_engine_execution_options")
    def note_derived(derived: Engine, _options: object = None) -> None:
        engines.add(derived)
        derived.url = target.url

    @event.listens_for(target, "engine_connect")
    def note_derived_earlier(connection: Connection) -> None:
        if connection.engine not in engines:
            note_derived(connection.engine)

    earlier = [each for each in target.dialect.dispatch.do_connect if event.contains(target, "do_connect", each)]

    @event.listens_for(target, "do_connect")
    def direct(
        dialect: Dialect, entry: ConnectionPoolEntry | None, arguments: list[Any], named: dict[str, Any]
    ) -> None:
        if _trial.engine is target:
            raise _Reached
        described = describe(settings.value)
        if entry is not None:
            entry.info[_URL] = described
        show(url := complete(described))
        own = {name: each for name, each in named.items() if name not in first or first[name] != each}
        arguments[:], from_url = dialect.create_connect_args(url)
        named.clear()
        named.update(from_url, **own)

    for each in earlier:  # this event ignores ``insert=True``
        event.remove(target, "do_connect", each)
        event.listen(target, "do_connect", each)

    @event.listens_for(target, "connect")
    def refuse_bypass(_connection: object, entry: ConnectionPoolEntry) -> None:
        if _URL not in entry.info:
            raise SettingsError(_BYPASSED)

    @event.listens_for(target, "checkout")
    def replace_outdated(_connection: object, entry: ConnectionPoolEntry, _proxy: object) -> None:
        if entry.info.get(_URL) != describe(settings.value):
            raise DisconnectionError("the settings have another URL")

    _refuse_own_creator(target)
    url = complete(describe(settings.value))
    _refuse_memory_pool(target, own_url, url)
    show(url)
    return engine


def _refuse_memory_pool(engine: Engine, own_url: URL, url: URL) -> None:
    """Refuse the pool of ``sqlite://`` for a file. It closes the connections of other threads, and so crashes."""
    chosen = engine.dialect.get_dialect_pool_class(own_url)
    if type(engine.pool) is chosen and engine.dialect.get_dialect_pool_class(url) is not chosen:
        remedy = f"create it with a URL of the same kind, such as {url.drivername}:///{url.database or ''}"
        raise SettingsError(
            f"this engine has a {chosen.__name__}, which does not suit the URL of the settings: {remedy}"
        )


def _refuse_own_creator(engine: Engine) -> None:
    """Let a copy of the pool connect, as a pool hides its creator. The usual one stops before it opens anything."""
    pool = engine.pool.recreate()
    _trial.engine = engine
    try:
        pool.connect().close()
    except _Reached:
        return
    except SettingsError:
        raise
    except Exception as error:
        raise SettingsError(_BYPASSED) from error
    finally:
        _trial.engine = None
        pool.dispose()
    raise SettingsError(_BYPASSED)
