"""Pattern watches in the core. They belong to a connection and end with it."""

import json

import pytest

from nacos_core._core import FuzzyWatched
from support.sessions import NOW_MS, GrpcClient, Session

KEY = ("public", "g", "a-1")
PATTERN = "public>>*>>a*"


class Watching:
    """A client that watches one pattern."""

    def __init__(self, module: str, *, is_set_up: bool = True) -> None:
        self.module = module.lower()
        self.session = Session(grpc=True)
        self.hub = self.session.hub
        self.connection = self.session.connection
        self.client = GrpcClient()
        self.events: list[FuzzyWatched] = []
        if is_set_up:
            self.client.set_up()
        asked = {"groupKeyPattern": PATTERN, "watchType": "WATCH", "initializing": True, "receivedGroupKeys": None}
        self.client.ask(f"{module}FuzzyWatchRequest", json.dumps(asked).encode())
        self.feed()

    def feed(self) -> None:
        came = self.hub.connections.feed(self.connection, self.client.sent(), NOW_MS)
        self.events += [event for event in came if isinstance(event, FuzzyWatched)]

    @property
    def watchers(self) -> list[int]:
        return self.hub.connections.fuzzy_watchers(self.module, *KEY)


@pytest.mark.parametrize("module", ["Naming", "Config"])
@pytest.mark.parametrize("how", ["closed here", "gone"])
def test_watch_ends_with_its_connection(module: str, how: str) -> None:
    watching = Watching(module)
    assert watching.watchers == [watching.connection]
    assert watching.hub.connections.is_fuzzy_watching(watching.module, watching.connection, PATTERN)
    other = {"naming": "config", "config": "naming"}[watching.module]
    assert watching.hub.connections.fuzzy_watchers(other, *KEY) == []
    if how == "gone":
        watching.hub.connections.closed(watching.connection, NOW_MS)
    else:
        watching.hub.connections.close(watching.connection)
    assert watching.watchers == []


@pytest.mark.parametrize("module", ["Naming", "Config"])
def test_watch_event_has_the_matching_keys(module: str) -> None:
    (event,) = Watching(module).events
    assert (event.module, event.pattern, event.is_initial, event.keys) == (module.lower(), PATTERN, True, [])


def test_client_without_setup_cannot_watch() -> None:
    watching = Watching("Naming", is_set_up=False)
    assert (watching.watchers, watching.events) == ([], [])


def test_unknown_module_is_refused() -> None:
    hub = Session(grpc=True).hub
    with pytest.raises(ValueError, match="naming or config wanted"):
        hub.connections.fuzzy_watchers("lock", *KEY)
