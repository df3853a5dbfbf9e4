"""Applications with real clients, and the records of their callbacks. Nothing here asks a server."""

import time
from collections.abc import Iterable, Mapping
from pathlib import Path

from chaos.delivery.clients import KINDS, write_spring_settings
from harness import Client, instance

FILES = ("first.yaml", "second.yaml", "third.yaml", "fourth.yaml", "fifth.yaml")
SERVICES = ("orders", "stock", "database")
PROVIDERS = "providers"
"""The service in which each application registers, once."""
State = str | frozenset[int] | None
"""A content, the ports of the healthy instances, or None for a removed configuration."""
_STEP_S = 0.02


def content_of(file: str, version: object) -> str:
    return f"{file.removesuffix('.yaml')}: {version}"


class Records:
    """The last state that each callback of one application has received."""

    def __init__(self) -> None:
        self.states: dict[str, State] = {}
        self.changed_at: dict[str, float] = {}
        self.lost_providers: set[int] = set()
        """The ports that have left the list of providers, however briefly."""

    def add(self, at: float, event: dict) -> None:
        if event["event"] == "config":
            subject, state = event["data_id"], event["content"] or None
        elif event["event"] == "instances":
            subject, state = event["service"], frozenset(each["port"] for each in event["instances"] if each["healthy"])
        else:
            return
        if subject == PROVIDERS:
            self.lost_providers |= self.states.get(subject, frozenset()) - state
        if subject not in self.states or self.states[subject] != state:
            self.states[subject], self.changed_at[subject] = state, at

    def find_stale(self, current: Mapping[str, State]) -> list[str]:
        return [name for name, state in current.items() if name not in self.states or self.states[name] != state]

    def delay_s(self, subjects: Iterable[str], since: float) -> float:
        return max(0.0, *(self.changed_at[each] - since for each in subjects))


class Application:
    """One process, which listens to all files and subscribes to all services."""

    def __init__(self, kind: str, command: list[str], servers: str, port: int, folder: Path) -> None:
        self.kind, self.port, self.name = kind, port, folder.name
        self._command, self._servers, self._folder = command, servers, folder
        self._client: Client | None = None
        self._records = Records()
        self._starts_count = 0

    def launch(self, login: Mapping[str, str]) -> None:
        """Replace the process with a new one, without the caches of the old one."""
        self.stop()
        self._starts_count += 1
        folder = self._folder / str(self._starts_count)
        if self.kind == "spring":
            write_spring_settings(folder, FILES, login)
        self._client, self._records = Client(KINDS[self.kind], self._command, self._servers, folder, login), Records()

    def listen(self) -> None:
        self._client.wait_ready()
        for file in FILES:
            self._client.listen(file)

    def join_discovery(self) -> None:
        assert self._client.register(PROVIDERS, instance(self.port))
        for service in (*SERVICES, PROVIDERS):
            self._client.subscribe(service)

    def stop(self) -> None:
        if self._client is not None:
            self._client.kill()

    @property
    def records(self) -> Records:
        assert self._client.is_running, self._client.describe()
        for at, event in self._client.take_events():
            self._records.add(at, event)
        return self._records


def wait_current(applications: Iterable[Application], current: Mapping[str, State], until: float) -> list[Application]:
    """Wait until the applications have these states, or until the monotonic time. Return those that lack one."""
    while (stale := [each for each in applications if each.records.find_stale(current)]) and time.monotonic() < until:
        time.sleep(_STEP_S)
    return stale
