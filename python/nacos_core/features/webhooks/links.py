"""The page of the web console that shows the subject of events, so that an alert leads to the change behind it."""

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final
from urllib.parse import urlencode, urlsplit

from nacos_core import limits
from nacos_core.common.names import Key
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.releases import find_release
from nacos_core.features.values.filling import parse
from nacos_core.features.values.state import Values, reference_of
from nacos_core.features.webhooks.events import Event

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine
    from nacos_core.settings import Settings

LINK_CHARACTERS_MAX: Final = 500
"""A longer link would take the place of the message in a chat."""


def find_link(settings: Settings, state: StateMachine, events: Sequence[Event]) -> str:
    """Return the link of a message; empty without ``--console-url``. Different subjects lead to the list of changes."""
    if not (settings.console and settings.console_url):
        return ""
    prefix = "" if urlsplit(settings.console_url).path else settings.context_path.rstrip("/")
    start = f"{settings.console_url}{prefix}/ui/"
    page = _find_page(state, events[0])
    if len(start + page) > LINK_CHARACTERS_MAX or any(_find_page(state, each) != page for each in events[1:]):
        page = "changes"
    return start + page


def _find_page(state: StateMachine, event: Event) -> str:
    details, namespace = event.details, event.namespace
    match event.type.partition(".")[0], details:
        case "config", {"historyId": id}:
            return _link_change(state, f"event-{id}")
        case "client", {"groupName": str(group), "dataId": str(name)}:
            versions = _list_versions(state, (namespace, group, name), str(details.get("grayName", "")))
            if latest := max(
                (each for each in versions if each[0] <= event.time_ms), key=lambda it: it[0], default=None
            ):
                return _link_change(state, latest[1])
            return "changes?" + urlencode({"namespace": namespace, "name": name})
        case "value", {"applyId": id}:
            return _link_change(state, f"apply-{id}")
        case "review", {"id": id, "state": stage}:
            return _link_change(state, f"request-{id}") if stage == "applied" else f"review?id={id}"
        case "rollout", {"id": id}:
            return _link_change(state, f"rollout-{id}")
        case "service", {"groupName": group, "serviceName": name}:
            return "service?" + urlencode({"namespace": namespace, "group": group, "name": name})
        case "cluster", _:
            return "cluster"
    return "changes?" + urlencode({"namespace": namespace or "*"})


def _link_change(state: StateMachine, name: str) -> str:
    return f"change?id={state[ChangeStore].find_id(name)}"


def _list_versions(state: StateMachine, key: Key, release: str) -> Iterator[tuple[int, str]]:
    """Yield time and id of the changes that gave the clients of a version another content: also those of its values."""
    configs = state.hub.configs
    for event in configs.history(*key, 0, limits.HISTORY_PAGE_SIZE_MAX)[1]:
        if (event.gray[0] if event.gray else "") == release:
            yield event.stamped_ms, f"event-{event.id}"
    gray = find_release(configs, key, release)
    config = gray.config if gray else configs.get(*key)
    if config is not None and config.values:
        for namespace, name in parse(key, config.content, config.type).references:
            if value := state[Values].get(reference_of(namespace or key[0], name)):
                yield from ((each.changed_ms, f"apply-{each.revision}") for each in value.versions)
