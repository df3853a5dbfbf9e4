"""The replicated state machine: applies committed commands to the stores of the core and to the parts of features.

It is deterministic and uses no clock and no randomness.

An invalid command results in a refusal as its outcome. It never prevents later commands.
"""

import logging
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import cache
from typing import TYPE_CHECKING, Any, TypeAlias, TypeVar, Union, cast

import msgspec

from nacos_core._core import EntryRun
from nacos_core.errors import DECODING_ERRORS, CommandRefused
from nacos_core.replication import snapshot
from nacos_core.replication.commands import Command, RawOutcome

if TYPE_CHECKING:
    from nacos_core._core import Hub
    from nacos_core.system.clock import WallClock

_logger = logging.getLogger(__name__)

ConfigKey: TypeAlias = tuple[str, str, str]
"""Namespace, group, data id."""
AnyPart = TypeVar("AnyPart")


@cache
def make_decoder(commands: tuple[type[Command], ...]) -> Callable[[bytes | msgspec.Raw], Command]:
    """Return a function that decodes these commands. It raises ``msgspec.DecodeError`` for all others."""
    return msgspec.msgpack.Decoder(Union[commands]).decode  # noqa: UP007 - the types are known only at run time


class StateMachine:
    """The replicated state. ``state[Locks]`` returns the part of this class.

    Configurations, their history and persistent instances are in the hub, everything else is in the parts.

    Args:
        parts: create the parts. Those that are a ``snapshot.Stored`` are saved in snapshots.
    """

    def __init__(
        self,
        hub: "Hub",
        wall_clock: "WallClock",
        parts: Iterable[Callable[["StateMachine"], object]],
        commands: Iterable[type[Command]],
    ) -> None:
        self.hub = hub
        self._wall_clock = wall_clock  # only for notifications after restoring a snapshot
        self._decode_command = make_decoder(tuple(commands))
        self._changed_configs: dict[ConfigKey, None] = {}
        self._changed_grays: dict[ConfigKey, None] = {}
        self._group_watchers: dict[str, Callable[[str, str, str], None]] = {}
        self._only_group: str | None = None
        """If set, the core lists changed configurations only of this group."""
        self._parts: dict[type, object] = {}
        for create in parts:
            part = create(self)
            self._parts[type(part)] = part
        self._stored: list[snapshot.Stored[Any]] = [
            each for each in self._parts.values() if isinstance(each, snapshot.Stored)
        ]

    def __getitem__(self, kind: type[AnyPart]) -> AnyPart:
        return cast("AnyPart", self._parts[kind])

    def apply(self, batch: Sequence[tuple[int, int, bytes | msgspec.Raw]]) -> list[RawOutcome]:
        """Apply commands, given with their log indexes and timestamps, in order."""
        outcomes: list[RawOutcome] = []
        while len(outcomes) < len(batch):
            if isinstance(batch, EntryRun):  # the core reads publications itself
                published, changed = self.hub.configs.publish_run(batch, len(outcomes), group=self._only_group)
                outcomes += published
                self._note_configs(changed)
                if len(outcomes) == len(batch):
                    break
            index, stamped_ms, encoded = batch[len(outcomes)]
            command = self._decode(encoded)
            outcomes.append(command if isinstance(command, list) else self.apply_command(command, index, stamped_ms))
        return outcomes

    def apply_command(self, command: Command, index: int, stamped_ms: int) -> RawOutcome:
        """Apply one command, or a part of one."""
        try:
            return command.apply(self, index, stamped_ms)
        except (ValueError, CommandRefused) as error:
            return ["refused", str(error)]
        except Exception as error:
            _logger.exception("cannot apply a command of the log: index=%d", index)
            return ["refused", f"cannot be applied: {error}"]

    def _decode(self, encoded: bytes | msgspec.Raw) -> Command | list[str]:
        try:
            return self._decode_command(encoded)
        except DECODING_ERRORS as error:
            _logger.warning("unknown command in the log: %s", error)
            return ["refused", f"not a known command: {error}"]

    # --- changed configurations

    def watch_group(self, group: str, watcher: Callable[[str, str, str], None]) -> None:
        """Call ``watcher`` with the key of each configuration of this group that is created, changed or removed."""
        self._group_watchers[group] = watcher

    def note_config(self, key: ConfigKey) -> None:
        """Record that the content of a configuration has changed."""
        self._note_configs([key])

    def note_gray(self, key: ConfigKey) -> None:
        """Record that a gray release of a configuration has changed."""
        self._changed_grays[key] = None

    def _note_configs(self, keys: list[ConfigKey]) -> None:
        self._changed_configs.update(dict.fromkeys(keys))
        watchers = self._group_watchers
        for key in keys:
            if key[1] in watchers:
                watchers[key[1]](*key)

    def take_changed_configs(self) -> list[ConfigKey]:
        """Return and clear the configurations whose content has changed, in order of their first change."""
        if not self._changed_configs:
            return []
        changed = list(self._changed_configs)
        self._changed_configs.clear()
        return changed

    def take_changed_grays(self) -> list[ConfigKey]:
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

    # --- snapshots

    def freeze(self) -> snapshot.Frozen:
        """Return the current state for ``restore``."""
        return snapshot.Frozen(self.hub.freeze(), [each.save() for each in self._stored])

    def restore(self, data: bytes | memoryview) -> None:
        """Replace the state.

        Raises:
            ValueError: the snapshot is invalid or its version is not supported.
        """
        stores, saved = snapshot.decode(data, [each.saved_type for each in self._stored])
        self._note_configs(self.hub.restore_snapshot(stores, self._wall_clock(), group=self._only_group))
        for part, pieces in zip(self._stored, saved, strict=True):
            part.restore(pieces)
