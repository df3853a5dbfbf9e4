"""An engine of SQLAlchemy whose login follows the settings (docs/reference/python.md#databases)."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final

from sqlalchemy import URL, Dialect, Engine, event, make_url
from sqlalchemy.exc import DisconnectionError
from sqlalchemy.pool import ConnectionPoolEntry

from nacos_core.client.live import LiveSettings

if TYPE_CHECKING:
    from sqlalchemy.ext.asyncio import AsyncEngine

_URL: Final = "nacos_core.url"


def follow[Value, AnyEngine: Engine | AsyncEngine](
    engine: AnyEngine, settings: LiveSettings[Value], describe: Callable[[Value], str | URL]
) -> AnyEngine:
    """Let an engine connect to the URL that the settings give at that moment, and return it.

    A pooled connection to an earlier URL is replaced before its next use. The engine keeps its driver and its options.

    Args:
        describe: returns the URL for a value of the settings.
    """
    target = engine if isinstance(engine, Engine) else engine.sync_engine
    first = target.dialect.create_connect_args(target.url)[1]

    @event.listens_for(target, "do_connect")
    def connect(dialect: Dialect, entry: ConnectionPoolEntry, _: object, given: dict[str, Any]) -> object:
        entry.info[_URL] = url = describe(settings.value)
        arguments, named = dialect.create_connect_args(make_url(url))
        own = {name: each for name, each in given.items() if name not in first or first[name] != each}
        return dialect.connect(*arguments, **{**named, **own})

    @event.listens_for(target, "checkout")
    def replace_outdated(_connection: object, entry: ConnectionPoolEntry, _proxy: object) -> None:
        if entry.info.get(_URL) != describe(settings.value):
            raise DisconnectionError("the settings have another URL")

    return engine
