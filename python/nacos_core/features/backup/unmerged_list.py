"""Finds the changes of a member after the point at which a promoted site has left its log."""

from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import suppress
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core._core import LogCorrupt
from nacos_core.common.names import Key
from nacos_core.consensus.raft.eras import Divergence
from nacos_core.errors import DECODING_ERRORS
from nacos_core.replication.log_time import LogTime
from nacos_core.replication.versions import unwrap_entry

if TYPE_CHECKING:
    from nacos_core._core import HistoryEvent, Log
    from nacos_core.replication.state_machine import StateMachine

CHANGES_COUNT_MAX: Final = 20_000
"""Changes in the list of one member. The backup has the older ones."""
_SLICE_COUNT: Final = 500
_SLICE_BYTES: Final = 1024 * 1024
_IN_HISTORY: Final = ("config.", "transaction")
"""Beginnings of the tags of commands whose effects the history of configurations shows."""


class UnmergedChange(msgspec.Struct, frozen=True, rename="camel"):
    """The last change of one thing, in the words of the audit log."""

    time_ms: int
    action: str
    object: str
    detail: str = ""
    user: str | None = None
    """Known for configurations. The audit log names the users of the other changes."""
    key: Key | None = None
    """Namespace, group and data id, if it is a configuration."""
    md5: str = ""
    """Of the content of a configuration; empty if it was removed."""

    @property
    def identity(self) -> tuple[str, ...]:
        """Equal for two changes of which only the later one matters."""
        return self.key or (self.action, self.object, self.detail, "")


class Version(msgspec.Struct, frozen=True, rename="camel"):
    """The last version of a configuration."""

    time_ms: int
    content: str
    type: str
    encrypted_data_key: str
    attributes: dict[str, str]


class UnmergedList(msgspec.Struct, frozen=True):
    """The changes of one member, the oldest first."""

    changes: list[UnmergedChange] = []
    versions: dict[Key, Version] = {}
    is_complete: bool = True
    """False: there were further changes, which only the backup has."""

    def merged(self, later: "UnmergedList") -> "UnmergedList":
        """Return both lists as one, within the limit."""
        changes = keep_latest([*self.changes, *later.changes])
        kept, versions = changes[-CHANGES_COUNT_MAX:], self.versions | later.versions
        published = {each.key: versions[each.key] for each in kept if each.key is not None and each.md5}
        return UnmergedList(kept, published, self.is_complete and later.is_complete and len(kept) == len(changes))


def keep_latest(changes: Iterable[UnmergedChange]) -> list[UnmergedChange]:
    """Return the last change of each thing, the oldest first."""
    latest = {each.identity: each for each in sorted(changes, key=lambda each: each.time_ms)}
    return sorted(latest.values(), key=lambda each: each.time_ms)


async def list_unmerged(
    log: "Log", state: "StateMachine", divergence: Divergence, pause: Callable[[], Awaitable[None]]
) -> UnmergedList:
    """Return the changes after a divergence. The whole log must be applied, and must not change meanwhile.

    Configurations come from the history, which has their contents and outlasts the log. All else comes from the log.
    """
    date, index = state[LogTime].date, max(divergence.index + 1, log.first_index)
    is_complete = index == divergence.index + 1
    first_ms, others = None, dict[tuple[str, ...], UnmergedChange]()
    try:
        while index <= log.last_index:
            for run in log.runs(index, min(log.last_index, index + _SLICE_COUNT), _SLICE_BYTES):
                for _, stamp_ms, entry in run:
                    first_ms = first_ms or stamp_ms
                    others.update((each.identity, each) for each in _describe_entry(state, date(stamp_ms), entry))
                index = run.last_index + 1
            await pause()
    except LogCorrupt:
        is_complete = False
    since_ms = first_ms if is_complete else divergence.stamp_ms
    configs = UnmergedList() if since_ms is None else await _list_configs(state, date(since_ms), pause)
    return UnmergedList(list(others.values()), {}, is_complete).merged(configs)


def _describe_entry(state: "StateMachine", time_ms: int, entry: bytes) -> Iterator[UnmergedChange]:
    with suppress(*DECODING_ERRORS):  # it has changed nothing
        command = state.decode_command(unwrap_entry(msgspec.Raw(entry))).unwrap()
        tag = str(command.__struct_config__.tag)
        if not tag.startswith(_IN_HISTORY) and (described := command.describe()) is not None:
            yield UnmergedChange(time_ms, command.shown_tag or tag, *described)


async def _list_configs(state: "StateMachine", since_ms: int, pause: Callable[[], Awaitable[None]]) -> UnmergedList:
    configs, latest = state.hub.configs, dict[Key, "HistoryEvent"]()
    before_id = configs.last_event_id + 1
    while events := [each for each in configs.events_before(before_id, _SLICE_COUNT) if each.stamped_ms >= since_ms]:
        for event in events:
            if event.gray is None:
                latest.setdefault((event.namespace, event.group, event.data_id), event)
        before_id = events[-1].id
        await pause()
    changes, versions = [], {}
    for key, event in latest.items():
        config, name = event.updated, "{}:{}:config/{}".format(*key)
        action, md5 = ("config.remove", "") if config is None else ("config.publish", config.md5)
        changes.append(UnmergedChange(event.stamped_ms, action, name, event.message, event.source_user, key, md5))
        if config is not None:
            attributes = {name: value for name, value in config.attributes().items() if value}
            versions[key] = Version(event.stamped_ms, config.text, config.type, config.encrypted_data_key, attributes)
    return UnmergedList(changes, versions)
