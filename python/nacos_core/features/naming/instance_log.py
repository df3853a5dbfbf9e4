"""The commands that record changes of instances by operators, or take them back."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final, Literal

import msgspec
from msgspec.structs import replace

from nacos_core.common.names import Key
from nacos_core.domain.naming.model import Instance, write_instances
from nacos_core.errors import CommandRefused
from nacos_core.features.changes.store.records import InstanceItems
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.naming.changes import (
    InstanceName,
    MergeMetadata,
    Pairs,
    StripMetadata,
    UpdateInstance,
    write_change,
)
from nacos_core.features.naming.commands import ChangeMetadata, DeregisterPersistent, change_metadata
from nacos_core.features.naming.shares import ShareEdit
from nacos_core.replication.commands import (
    Command,
    Incomplete,
    Parts,
    Problem,
    RawOutcome,
    ResourceKey,
    encode,
    refuse_invalid,
)

if TYPE_CHECKING:
    from nacos_core._core import Naming
    from nacos_core.replication.state_machine import StateMachine

EDITS_COUNT_MAX: Final = 500
"""Instances in one record. A member does nothing else while it restores them."""
MESSAGE_CHARACTERS_MAX: Final = 1024

_read_change: Final = msgspec.json.Decoder(UpdateInstance | MergeMetadata | StripMetadata).decode
_read_instances: Final = msgspec.json.Decoder(list[Instance]).decode


class _Address(msgspec.Struct):
    ip: str
    port: int


class Overrides(msgspec.Struct, frozen=True, array_like=True):
    """The fields of an instance that operators have set. None: the registered value applies."""

    enabled: bool | None
    weight: float | None
    metadata: Pairs


class InstanceEdit(msgspec.Struct, frozen=True, array_like=True):
    """An instance before and after a change. None: it is not registered."""

    name: InstanceName
    before: Overrides | None
    after: Overrides | None
    registration: Instance | None = None
    """The persistent instance that was removed, or registered again."""

    def is_outdated(self, naming: Naming, service: Key) -> bool:
        """Return whether the instance has changed since."""
        if self.registration is not None:
            now = _find_persistent(naming, service, self.registration)
            # Its health is no change by anybody.
            if (now and replace(now, healthy=self.registration.healthy)) != (self.after and self.registration):
                return True
        return self.after is not None and self.after != _read_overrides(naming, service, self.name)


def read_edits(items: InstanceItems) -> list[InstanceEdit] | ShareEdit:
    """Return the edits in the record of a change."""
    return _read_edits(items.edits)


_read_edits: Final[Callable[[bytes], list[InstanceEdit] | ShareEdit]] = msgspec.msgpack.Decoder(
    list[InstanceEdit] | ShareEdit
).decode


class _ByOperator(Command, frozen=True):
    user: str | None
    message: str

    @contextmanager
    def _acting(self, state: StateMachine) -> Iterator[None]:
        """Let the history of instances name the user."""
        state.hub.history.set_operator(self.user or "")
        try:
            yield
        finally:
            state.hub.history.set_operator(None)

    def _record(self, state: StateMachine, service: Key, edits: list[InstanceEdit], is_complete: bool = True) -> int:
        store = state[ChangeStore]
        store.describe("instance", self.user, self.message)
        store.note(instances=InstanceItems(service, encode(edits), is_complete))
        return store.take_number("instance")


class ChangeInstances(_ByOperator, frozen=True, tag="instances.change"):
    """Change instances of one service or remove persistent ones, and record that as one change."""

    changes: list[ChangeMetadata | DeregisterPersistent]

    def parts(self, state: StateMachine) -> Parts:
        return self.changes

    def unwrap(self) -> Command:
        return self.changes[0] if len(self.changes) == 1 else self

    def describe(self) -> tuple[str, str] | None:
        if len(self.changes) == 1:
            return None  # the audit log names that one
        described = [each.describe() for each in self.changes]
        return described[0][0], "; ".join(detail for _, detail in described)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        naming, first = state.hub.naming, self.changes[0]
        service = first.namespace, first.group, first.service
        with refuse_invalid():
            targets = dict(target for each in self.changes for target in _find_targets(naming, service, each))
        before = {name: _read_overrides(naming, service, name) for name in list(targets)[:EDITS_COUNT_MAX]}
        with self._acting(state):
            outcomes = [state.apply_command(each, index, now_ms) for each in self.changes]
        problems = [each for each in outcomes if isinstance(each, Problem)]
        if len(problems) == len(outcomes):
            return problems[0]
        edits = [
            InstanceEdit(name, old, None if targets[name] else _read_overrides(naming, service, name), targets[name])
            for name, old in before.items()
        ]
        is_complete = len(targets) <= EDITS_COUNT_MAX
        if edits := [each for each in edits if each.before != each.after or not is_complete]:
            self._record(state, service, edits, is_complete)
        return Incomplete(text=f"only some instances were changed: {problems[0].text}") if problems else None


class NoteRemoval(_ByOperator, frozen=True, tag="instances.note"):
    """Record that an operator has removed an ephemeral instance, which needs no command."""

    need = "nothing"

    service: Key
    name: InstanceName

    def parts(self, state: StateMachine) -> Parts:
        return ()

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        edit = InstanceEdit(self.name, _read_overrides(state.hub.naming, self.service, self.name), None)
        return self._record(state, self.service, [edit])


class RestoreInstances(_ByOperator, frozen=True, tag="instances.undo"):
    """Take a recorded change back, unless one of its instances has changed since. The outcome is the new record."""

    need = "reserve"

    undoes: int
    service: Key
    edits: list[InstanceEdit]

    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey("service", *self.service),)

    def find_outdated(self, naming: Naming) -> Iterator[str]:
        """Yield the addresses of the instances that have changed since."""
        return (f"{it.name.ip}:{it.name.port}" for it in self.edits if it.is_outdated(naming, self.service))

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        naming = state.hub.naming
        if address := next(self.find_outdated(naming), None):
            raise CommandRefused(f"the instance {address} has changed since")
        with self._acting(state):
            for each in self.edits:
                self._restore(state, each, index, now_ms)
        edits = [replace(each, before=each.after, after=each.before) for each in self.edits]
        state[ChangeStore].note(undoes=f"instance-{self.undoes}")
        return self._record(state, self.service, edits)

    def _restore(self, state: StateMachine, edit: InstanceEdit, index: int, now_ms: int) -> None:
        if (old := edit.before) is not None:  # first, so that no client gets an instance that was disabled
            fields: tuple[Literal["enabled", "weight"], ...] = ("enabled", "weight")
            unset = [name for name in fields if getattr(old, name) is None]
            change = UpdateInstance(edit.name, old.enabled, old.weight, old.metadata, unset)
            change_metadata(state, self.service, write_change(change), index, now_ms)
        if edit.registration is not None:
            instance = write_instances(edit.registration)
            state.hub.naming.apply_persistent(old is not None, *self.service, instance, now_ms, index=index)

    def describe(self) -> tuple[str, str]:
        return "{}:{}:naming/{}".format(*self.service), f"takes back instance-{self.undoes}: {self.message}"

    def describe_in(self, state: StateMachine) -> tuple[str, str]:
        undone_id = state[ChangeStore].find_id(f"instance-{self.undoes}")
        return self.describe()[0], f"takes back {undone_id}: {self.message}".removesuffix(": ")


def _find_targets(
    naming: Naming, service: Key, change: ChangeMetadata | DeregisterPersistent
) -> list[tuple[InstanceName, Instance | None]]:
    """Return the instances that a command names, each with the registration that it removes."""
    if isinstance(change, ChangeMetadata):
        asked = _read_change(change.change)
        names = [asked.instance] if isinstance(asked, UpdateInstance) else asked.instances
        return [(each, None) for each in names]
    found = _find_persistent(naming, service, msgspec.json.decode(change.instance, type=_Address))
    return [] if found is None else [(InstanceName(found.ip, found.port, found.cluster), found)]


def _read_overrides(naming: Naming, service: Key, name: InstanceName) -> Overrides:
    return Overrides(*naming.overrides(service, (name.ip, name.port, name.cluster_name)))


def _find_persistent(naming: Naming, service: Key, address: Instance | _Address) -> Instance | None:
    registered = _read_instances(naming.registered_instances(service, address.ip.strip(), address.port))
    return next((each for each in registered if not each.ephemeral), None)


COMMANDS: Final = (ChangeInstances, NoteRemoval, RestoreInstances)
