"""The replicated state machine: applies committed commands to the stores of the core and to the parts of features.

It is deterministic and uses no clock and no randomness.

A command that refuses has a refusal as its outcome. One that is unknown or raises any other error does not prevent
later ones either, because it may fail on every member. It is recorded, so that the members compare their state at once.
The node stops only at a command of a newer version (``versions``), or one that damages the stores (``fatal_entries``).
"""

import logging
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence, Set
from contextlib import contextmanager
from functools import cache
from typing import Any, Final, Protocol, Union, cast, runtime_checkable

import msgspec

from nacos_core._core import EntryRun, Hub
from nacos_core.common.names import Key
from nacos_core.errors import ApplyFailed, CommandRefused
from nacos_core.replication import snapshot
from nacos_core.replication.commands import Command, Failure, Problem, RawOutcome, Refusal, StoredOutcome, store_problem
from nacos_core.replication.fatal_entries import FatalEntries, FatalRecord
from nacos_core.replication.log_time import LogTime
from nacos_core.replication.stream import Stream
from nacos_core.replication.versions import VersionState
from nacos_core.system.clock import WallClock

_logger = logging.getLogger(__name__)

FAILURES_KEPT_COUNT: Final = 1000


@cache
def make_decoder(commands: tuple[type[Command], ...]) -> Callable[[bytes | msgspec.Raw], Command]:
    """Return a function that decodes these commands. It raises ``msgspec.DecodeError`` for all others.

    Raises:
        TypeError: one of them does not declare its parts.
    """
    if undeclared := [each.__name__ for each in commands if each.parts is Command.parts]:
        raise TypeError(f"every command must define `parts`, and these do not: {', '.join(undeclared)}")
    return msgspec.msgpack.Decoder(Union[commands]).decode  # noqa: UP007 - the types are known only at run time


@runtime_checkable
class Interceptor(Protocol):
    """A part of the state that gets the commands of the log before they are applied."""

    intercepted_namespaces: frozenset[str]
    """Their publications always pass through ``intercept``. The core may apply all others by itself."""

    def intercept(self, command: Command, index: int, now_ms: int) -> RawOutcome:
        """Refuse a command, or pass it to ``StateMachine.apply_command``."""


@runtime_checkable
class EntryObserver(Protocol):
    """A part of the state that sees where each entry begins and ends, except the publications that the core applies."""

    def begin_entry(self) -> None:
        """Prepare for the command of an entry."""

    def end_entry(self, now_ms: int) -> None:
        """Conclude an entry, which was applied or refused."""


@runtime_checkable
class EraObserver(Protocol):
    """A part of the replicated state that gives out ids, or has work that the former primary may have cancelled."""

    def begin_era(self, state: StateMachine, era: int) -> None:
        """Prepare the snapshot that begins an era. Only one member calls this."""


class StateMachine:
    """The replicated state. ``state[Locks]`` returns the part of this class.

    Configurations, their history and persistent instances are in the hub, everything else is in the parts.

    Args:
        parts: create the parts. Those that are a ``snapshot.Stored`` are saved in snapshots. One may be an
            ``Interceptor``, and any an ``EntryObserver`` or an ``EraObserver``.
        fatal_entries: None: no entry has stopped this node, and none is remembered.
    """

    def __init__(
        self,
        hub: Hub,
        wall_clock: WallClock,
        parts: Iterable[Callable[[StateMachine], object]],
        commands: Iterable[type[Command]],
        fatal_entries: FatalEntries | None = None,
    ) -> None:
        self.hub = hub
        self._wall_clock = wall_clock  # only for notifications after restoring a snapshot
        self.decode_command = make_decoder(tuple(commands))
        self._changed_configs: dict[Key, None] = {}
        self._changed_grays: dict[Key, None] = {}
        self._group_watchers: dict[str, Callable[[str, str, str], None]] = {}
        self._watched_keys: Set[Key] = frozenset()
        self._key_watcher: Callable[[], None] = lambda: None
        self._only_group: str | None = None
        """If set, the core lists changed configurations only of this group."""
        self.failures_count = 0
        """Number of commands that were unknown or failed unexpectedly."""
        self.failed_indexes: deque[int] = deque(maxlen=FAILURES_KEPT_COUNT)
        """Log indexes of the latest of them."""
        self._failure_observers: list[Callable[[], None]] = []
        self.fatal_entries = fatal_entries or FatalEntries(FatalRecord(), lambda record: None)
        self.restorations_count = 0
        self._time = LogTime()
        self._parts: dict[type, object] = {VersionState: VersionState(), LogTime: self._time}
        for create in parts:
            part = create(self)
            self._parts[type(part)] = part
        self._stored: list[snapshot.Stored[Any]] = [
            each for each in self._parts.values() if isinstance(each, snapshot.Stored)
        ]
        interceptors = [each for each in self._parts.values() if isinstance(each, Interceptor)]
        if len(interceptors) > 1:
            raise TypeError("only one part of the state can intercept commands")
        self._interceptor = interceptors[0] if interceptors else None
        self._observers = [each for each in self._parts.values() if isinstance(each, EntryObserver)]

    def __getitem__[AnyPart](self, kind: type[AnyPart]) -> AnyPart:
        return cast("AnyPart", self._parts[kind])

    def apply(self, batch: Sequence[tuple[int, int, bytes | msgspec.Raw]]) -> list[StoredOutcome]:
        """Apply commands, given with their log indexes and timestamps, in order."""
        outcomes: list[StoredOutcome] = []
        while len(outcomes) < len(batch):
            if isinstance(batch, EntryRun) and not self.fatal_entries.has_any_from(batch.last_index - len(batch) + 1):
                outcomes += self._publish(batch, len(outcomes))
                if len(outcomes) == len(batch):
                    break
            outcome = self._apply_entry(*batch[len(outcomes)])
            outcomes.append(
                store_problem(outcome, self[VersionState].used) if isinstance(outcome, Problem) else outcome
            )
        return outcomes

    def apply_command(self, command: Command, index: int, stamped_ms: int) -> RawOutcome:
        """Apply one command, or a part of one."""
        try:
            return command.apply(self, index, stamped_ms)
        except CommandRefused as error:
            return Refusal.of(error)
        except Exception as error:
            return self.fail(index, error)

    def when_failed(self, observer: Callable[[], None]) -> None:
        """Call ``observer`` after each command that has failed unexpectedly."""
        self._failure_observers.append(observer)

    def shift_time(self, shift_ms: int, now_ms: int) -> None:
        """See ``LogTime.shift``."""
        self._time.shift(shift_ms, now_ms, self._parts.values())

    def _publish(self, run: EntryRun, first: int) -> Sequence[StoredOutcome]:
        """Let the core apply the publications from a position of a run up to the next other command."""
        index = run.last_index - len(run) + 1 + first
        stop_at = frozenset() if self._interceptor is None else self._interceptor.intercepted_namespaces
        try:
            published, changed = self.hub.configs.publish_run(
                run, first, group=self._only_group, stop_at=stop_at, shift_ms=self._time.shift_ms
            )
        except Exception as error:  # it is unknown how many of them were applied
            raise self._stop(index, run.last_index, error) from error
        try:
            self._note_configs(changed)
        except Exception as error:
            self.fail(index + len(published) - 1, error)
        return published

    def _apply_entry(self, index: int, stamped_ms: int, entry: bytes | msgspec.Raw) -> RawOutcome:
        if index in self.fatal_entries.record.skipped:
            return self.fail(index, ApplyFailed("this entry has stopped the node twice, so it is skipped"))
        encoded = self[VersionState].apply(entry)
        if encoded is None:
            return 0  # as older programs answer a record of versions
        try:
            command = self.decode_command(encoded)
            apply = self.apply_command if self._interceptor is None else self._interceptor.intercept
            now_ms = self._time.date(stamped_ms)
            for observer in self._observers:
                observer.begin_entry()
            outcome = apply(command, index, now_ms)
            for observer in self._observers:
                observer.end_entry(now_ms)
        except ApplyFailed:
            raise
        except Exception as error:
            return self.fail(index, error)
        return outcome

    def fail(self, index: int, error: Exception) -> Failure:
        """Record an unexpected error. The command may be half applied here, and fully applied on other members."""
        if self.hub.damage is not None:
            raise self._stop(index, index, error) from error
        _logger.error("cannot apply a command of the log: index=%d", index, exc_info=error)
        self.failures_count += 1
        self.failed_indexes.append(index)
        for observer in self._failure_observers:
            observer()
        return Failure(text=f"the change failed unexpectedly on this server ({type(error).__name__}), see its log")

    def _stop(self, first: int, last: int, error: Exception) -> ApplyFailed:
        self.fatal_entries.note(first, last)
        return ApplyFailed(f"cannot apply the log from entry {first}: {error}. Start the node again")

    # --- changed configurations

    def watch_group(self, group: str, watcher: Callable[[str, str, str], None]) -> None:
        """Call ``watcher`` with the key of each configuration of this group that is created, changed or removed."""
        self._group_watchers[group] = watcher

    def watch_keys(self, keys: Set[Key], watcher: Callable[[], None]) -> None:
        """Call ``watcher`` when one of these configurations changes. This replaces the keys of an earlier call."""
        self._watched_keys, self._key_watcher = keys, watcher

    def note_config(self, key: Key) -> None:
        """Record that the content of a configuration has changed."""
        self._note_configs([key])

    def note_gray(self, key: Key) -> None:
        """Record that a gray release of a configuration has changed."""
        self._changed_grays[key] = None

    def _note_configs(self, keys: list[Key]) -> None:
        self._changed_configs.update(dict.fromkeys(keys))
        if self._watched_keys and not self._watched_keys.isdisjoint(keys):
            self._key_watcher()
        watchers = self._group_watchers
        for key in keys:
            if key[1] in watchers:
                watchers[key[1]](*key)

    @property
    def has_changed_configs(self) -> bool:
        """Whether ``take_changed_configs`` or ``take_changed_grays`` has something."""
        return bool(self._changed_configs or self._changed_grays)

    def list_changed_keys(self) -> list[Key]:
        """Return the keys that ``take_changed_configs`` and ``take_changed_grays`` have, without clearing them."""
        return [*self._changed_configs, *self._changed_grays]

    def take_changed_configs(self) -> list[Key]:
        """Return and clear the configurations whose content has changed, in order of their first change."""
        if not self._changed_configs:
            return []
        changed = list(self._changed_configs)
        self._changed_configs.clear()
        return changed

    def take_changed_grays(self) -> list[Key]:
        """Return and clear the configurations of which only gray releases have changed."""
        if not self._changed_grays:
            return []
        changed = [key for key in self._changed_grays if key not in self._changed_configs]
        self._changed_grays.clear()
        return changed

    @contextmanager
    def without_listeners(self) -> Iterator[None]:
        """Collect no changed configurations inside the block. Listing those of a snapshot or log delays the start."""
        if len(self._group_watchers) == 1:  # the core can select one group, and watchers always need their keys
            (self._only_group,) = self._group_watchers
        try:
            yield
        finally:
            self._only_group = None
            self._changed_configs.clear()
            self._changed_grays.clear()

    def begin_era(self, era: int) -> None:
        """Change the state for the era that a forced promotion begins."""
        for part in self._parts.values():
            if isinstance(part, EraObserver):
                part.begin_era(self, era)

    # --- snapshots

    def freeze(self) -> snapshot.Frozen:
        """Return the current state for ``restore``."""
        return snapshot.Frozen(self.hub.freeze(), [each.save() for each in self._stored])

    def restore(self, data: bytes | memoryview | Stream) -> None:
        """Replace the state.

        Raises:
            ValueError: the snapshot is invalid or its version is not supported. A part may have been replaced then.
        """

        def restore_stores(stores: Stream) -> None:
            self._note_configs(self.hub.restore_snapshot(stores, self._wall_clock(), group=self._only_group))

        stream = data if isinstance(data, Stream) else Stream.of(data)
        saved = snapshot.read(stream, [each.saved_type for each in self._stored], restore_stores)
        for part, pieces in zip(self._stored, saved, strict=True):
            part.restore(pieces)
        self.restorations_count += 1
