"""Finds the changes of a member after the point at which a promoted site has left its log.

The parts of each command name the items that it may have changed, and the state has their last versions. Every other
command is listed itself, so a new kind of command needs no code here. The history and the records of changes add the
effects that parts no longer name, such as those of an ended rollout or of compacted entries.
"""

from collections.abc import Iterator
from contextlib import suppress
from typing import TYPE_CHECKING, Final

import msgspec
from msgspec.structs import replace

from nacos_core._core import Log, LogError
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.names import Key
from nacos_core.consensus.raft.eras import Divergence
from nacos_core.errors import CommandRefused
from nacos_core.features.changes.review.commands.checked import Unchanged
from nacos_core.features.changes.review.commands.decisions import ForgetRequests
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.cluster.clocks.commands import ShiftTime
from nacos_core.features.cluster.memory.commands import ForgetPast
from nacos_core.features.cluster.unmerged.comparison import Edit, find_earliest_date, list_grants, read_edits
from nacos_core.features.cluster.unmerged.lists import (
    COMPACTED,
    DAMAGED,
    Grants,
    Item,
    KeptChange,
    KeptConfig,
    KeptValue,
    Mark,
    UnmergedList,
)
from nacos_core.features.config.change_sets import ApplyChanges
from nacos_core.features.config.commands import RemoveConfig, TrimHistory
from nacos_core.features.config.edits import CONFIGURATION, ConfigEdit
from nacos_core.features.config.gray_commands import PromoteGray, PublishGray, RemoveGray
from nacos_core.features.config.quota_commands import SetQuotaDefaults
from nacos_core.features.locks.commands import DisconnectLocks, ExpireLocks, ProlongLocks
from nacos_core.features.namespaces.state import Namespaces
from nacos_core.features.values.filling import parse
from nacos_core.features.values.state import Values, reference_of
from nacos_core.features.webhooks.commands import Advance, Announce, ReportServices
from nacos_core.replication.commands import Command, ResourceKey, walk
from nacos_core.replication.log_time import LogTime
from nacos_core.replication.versions import unwrap_entry

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

_UPKEEP: Final = (
    *(ShiftTime, TrimHistory, SetQuotaDefaults, ForgetRequests, ForgetPast, Unchanged),
    *(ExpireLocks, ProlongLocks, DisconnectLocks),
    *(Advance, Announce, ReportServices),
)
"""Nodes write these for themselves, and so does the promoted site. Only the backup has them."""
_SLICE_COUNT: Final = 500
_SLICE_BYTES: Final = 1024 * 1024
_OLDEST_MARKS_COUNT: Final = 3
"""Versions around the fork that a change remembers. If the other site has a later one, it counts as a conflict."""


class Search:
    """One search. The whole log must be applied, and the state must not change until it ends."""

    def __init__(self, log: Log, state: StateMachine, divergence: Divergence) -> None:
        self._log, self._state, self._divergence = log, state, divergence
        self._gaps = [COMPACTED] if log.first_index > divergence.index + 1 else []
        self._first_stamp_ms: int | None = None
        self._fork_ms = self._last_ms = find_earliest_date(state[LogTime], divergence.stamp_ms)
        self._has_shifted_time = False
        self._items: set[Item] = set()
        self._removed_ms: dict[Item, int] = {}
        self._changes: dict[object, KeptChange] = {}
        self._versions: dict[Key, KeptConfig] = {}
        self._values: dict[Key, KeptValue] = {}
        self.found: UnmergedList | None = None
        """The result. None: no write has left the log."""

    def run(self) -> Iterator[None]:
        """Search in short steps."""
        try:
            yield from self._read_log()
        except LogError:
            self._gaps.append(DAMAGED)
        stamp_ms = self._divergence.stamp_ms if self._gaps else self._first_stamp_ms
        if stamp_ms is None:
            return
        since_ms = find_earliest_date(self._state[LogTime], stamp_ms)
        yield from self._read_history(since_ms)
        for number, item in enumerate(sorted(self._items | self._removed_ms.keys())):
            self._add_item(item, since_ms)
            if number % _SLICE_COUNT == 0:
                yield
        self._add_records(since_ms)
        self.found = UnmergedList(
            changes=list(self._changes.values()),
            versions=self._versions,
            is_complete=not self._gaps,
            values=self._values,
            gaps=tuple(self._gaps),
            grants=[Grants(self._last_ms, list(list_grants(self._state)))] if self._gaps else [],
            log_end=(self._log.last_term, self._log.last_index),
        )

    def _add(self, change: KeptChange) -> None:
        self._changes[change.identity] = change

    def _read_log(self) -> Iterator[None]:
        log = self._log
        index = max(self._divergence.index + 1, log.first_index)
        while index <= log.last_index:
            for run in log.runs(index, min(log.last_index, index + _SLICE_COUNT), _SLICE_BYTES):
                for _, stamp_ms, entry in run:
                    self._read_entry(stamp_ms, entry)
                index = run.last_index + 1
            yield

    def _read_entry(self, stamp_ms: int, entry: bytes) -> None:
        try:
            commands = list(walk(self._state.decode_command(unwrap_entry(msgspec.Raw(entry))), self._state))
        except DECODING_ERRORS:
            return  # a record of the members' versions, or a command that has changed nothing
        if self._first_stamp_ms is None:
            self._first_stamp_ms = stamp_ms
        self._last_ms = self._state[LogTime].date(stamp_ms)
        for command in commands:
            self._has_shifted_time |= isinstance(command, ShiftTime)
            if not isinstance(command, _UPKEEP):
                self._read_command(command)

    def _read_command(self, command: Command) -> None:
        parts = command.parts(self._state)
        resources = [each for each in parts if isinstance(each, ResourceKey)]
        for each in resources:
            if each.kind in (CONFIGURATION, "value"):
                key = each.namespace, each.group, each.name
                self._items.add(Item("value" if each.kind == "value" else "config", key))
        if isinstance(command, RemoveConfig):
            self._removed_ms[Item("config", command.key)] = self._last_ms
        elif isinstance(command, RemoveGray | PromoteGray):
            self._removed_ms[Item("gray", command.key, command.name)] = self._last_ms
        elif isinstance(command, PublishGray):
            self._items.add(Item("gray", command.key, command.name))
        only_carries_others = bool(parts) and not resources
        if not only_carries_others and not isinstance(command, ConfigEdit | ApplyChanges):
            action = command.shown_tag or str(command.__struct_config__.tag)
            name, detail = command.describe() or (_name_resources(resources), "")
            self._add(KeptChange(self._last_ms, action, name, detail))

    def _read_history(self, since_ms: int) -> Iterator[None]:
        configs = self._state.hub.configs
        before_id = configs.last_event_id + 1
        while page := configs.events_before(before_id, _SLICE_COUNT):
            events = [each for each in page if each.stamped_ms >= since_ms]
            if not events:
                break
            for event in events:
                key = event.namespace, event.group, event.data_id
                self._items.add(Item("config", key) if event.gray is None else Item("gray", key, event.gray[0]))
            before_id = page[-1].id
            yield
        for value in self._state[Values].save().values:
            if value.current.changed_ms >= since_ms:
                self._items.add(Item("value", (value.namespace, "", value.name)))

    def _add_records(self, since_ms: int) -> None:
        """Add the requests, whose commands do not name them, and other changes whose commands may be missing."""
        kinds = ("request", "rollout", "instance") if self._gaps else ("request",)
        for record in self._state[ChangeStore]:
            if record.time_ms >= since_ms and record.kind in kinds and record.state != "draft":  # drafts are private
                name = "{}:{}:naming/{}".format(*record.instances.service) if record.instances else record.released_id
                detail = f"{record.state}: {record.message}".removesuffix(": ")
                self._add(KeptChange(record.time_ms, f"{record.kind}.change", name, detail, record.user))

    def _add_item(self, item: Item, since_ms: int) -> None:
        edits = []
        for edit in read_edits(self._state, item):
            edits.append(edit)
            if edit.mark.time_ms < since_ms:
                break
        if not edits and item in self._removed_ms:  # the history of removed configurations goes first
            edits.append(Edit(Mark(0, self._removed_ms[item], "")))
        if not edits or (edits[0].mark.time_ms < since_ms and not self._has_shifted_time):
            return  # its write was refused, has changed nothing, or still waits for a review
        (mark, user, message), oldest = edits[0], edits[-1].mark
        verb = "set" if item.kind == "value" else "publish"
        change = KeptChange(
            time_ms=mark.time_ms,
            action=f"{item.kind}.{verb if mark.digest else 'remove'}",
            object=item.object,
            detail=f"release {item.release}: {message}".removesuffix(": ") if item.release else message,
            user=user,
            key=item.key if item.kind == "config" else None,
            item=item,
            marks=(mark, *(each.mark for each in edits[1:][-_OLDEST_MARKS_COUNT:])),
            fork_stamp_ms=self._divergence.stamp_ms,
            has_existed=oldest.time_ms < since_ms and bool(oldest.digest),
            has_namespace=self._state[Namespaces].get(item.key[0]) is not None,
        )
        if item.kind == "config":
            change = self._keep_config(change, item.key)
        elif item.kind == "value":
            change = self._keep_value(change, item.key)
        self._add(change)

    def _keep_config(self, change: KeptChange, key: Key) -> KeptChange:
        if (config := self._state.hub.configs.get(*key)) is None:
            return change
        attributes = {name: value for name, value in config.attributes().items() if value}
        time_ms, number = change.order
        self._versions[key] = KeptConfig(
            time_ms, config.text, config.type, config.encrypted_data_key, attributes, number
        )
        references = []
        if config.values:
            with suppress(CommandRefused):
                for namespace, name in parse(key, config.content, config.type).references:
                    references.append(Item("value", (namespace or key[0], "", name)))
        has_existed = change.has_existed or config.created_ms <= self._fork_ms
        return replace(change, md5=config.md5, references=tuple(references), has_existed=has_existed)

    def _keep_value(self, change: KeptChange, key: Key) -> KeptChange:
        if (value := self._state[Values].get(reference_of(key[0], key[2]))) is None:
            return change
        current = value.current
        self._values[key] = KeptValue(*change.order, current.text or "", value.is_secret, current.shared_with)
        return replace(change, is_secret=value.is_secret)


def _name_resources(resources: list[ResourceKey]) -> str:
    """Return the object of a command that has none for the audit log."""
    first = resources[0] if resources else ResourceKey("history")
    return f"{first.kind} {'/'.join(filter(None, (first.namespace, first.group, first.name)))}".strip()
