"""A database of Django whose login follows the settings (docs/reference/python.md#databases)."""

from collections.abc import Callable, Mapping
from typing import Any, Final

from nacos_core.client.live import LiveSettings

LOGIN_KEYS: Final = ("USER", "PASSWORD", "HOST", "PORT")
READERS: Final[list[Callable[[], Mapping[str, Any]]]] = []
"""An entry of ``DATABASES`` names its reader by the index, because Django copies and pickles the entry."""


def follow[Value](settings: LiveSettings[Value], describe: Callable[[Value], Mapping[str, Any]]) -> dict[str, Any]:
    """Return an entry of ``DATABASES`` whose ``USER``, ``PASSWORD``, ``HOST`` and ``PORT`` follow the settings.

    A connection with an earlier login is replaced at the start or the end of its next request.

    Args:
        describe: returns the usual entry for a value of the settings, with ``ENGINE``.
    """
    entry = dict(describe(settings.value))
    READERS.append(lambda: describe(settings.value))
    return entry | {"ENGINE": __name__, "FOLLOWS": (entry["ENGINE"], len(READERS) - 1)}
