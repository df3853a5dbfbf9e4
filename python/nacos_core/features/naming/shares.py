"""The shares of services: which part of the calls the instances with some metadata get (docs/guides/canary.md).

Only the rule is stored here. The core derives the weights of each list from it (``registry/share.rs``). The rules are
stored apart from the metadata of services, which is deleted soon after the last instance has left: a stopped version
must stay stopped when its pods return.
"""

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final, override

import msgspec

from nacos_core.common.names import Key
from nacos_core.common.objections import Objection
from nacos_core.common.shares import Share
from nacos_core.domain.naming.model import Instance, read_service
from nacos_core.domain.releases import SHARES
from nacos_core.errors import CommandRefused
from nacos_core.features.changes.store.records import InstanceItems
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.replication.commands import Command, Growth, Parts, RawOutcome, ResourceKey, digest_of, encode
from nacos_core.results.naming import UnmetShare

if TYPE_CHECKING:
    from nacos_core._core import Hub
    from nacos_core.replication.state_machine import StateMachine


class SavedShares(msgspec.Struct):
    """The pieces of a snapshot."""

    service_shares: list[tuple[Key, Share]] = []


class Shares:
    """The replicated shares. Each change is passed to the core."""

    saved_type = SavedShares

    def __init__(self, hub: Hub) -> None:
        self._hub = hub
        self.current: dict[Key, Share] = {}

    def set(self, service: Key, share: Share | None) -> None:
        """Set the share of a service, or remove it."""
        if share is None:
            self.current.pop(service, None)
        else:
            self.current[service] = share
        self._hub.naming.set_share(service, None if share is None else (share.percent, share.metadata))

    def is_serving(self, service: Key, instance: Instance) -> bool:
        """Return whether an instance gets calls, or would get them if the others failed."""
        share = self.current.get(service)
        is_stopped = share is not None and share.stops(instance.metadata)
        return instance.healthy and instance.enabled and instance.weight > 0 and not is_stopped

    def find_unmet(self, service: Key, now_ms: int) -> UnmetShare | None:
        """Return the share of a service if one side gets all calls because the other one cannot serve."""
        if (share := self.current.get(service)) is None or not share.percent:
            return None
        listed = read_service(self._hub.naming.service_info(*service, "", True, now_ms)).hosts
        sides = {share.matches(each.metadata) for each in listed if each.weight > 0}
        if sides == {False} or (sides == {True} and share.percent < 100):
            return UnmetShare(*service, share, lacks_matching=sides == {False})
        return None

    def object_to(self, change: SetShare) -> Iterator[Objection]:
        """Object to a share that stops the whole service, or that lets go of the version which the last one named."""
        service, old, new = change.service, self.current.get(change.service), change.share
        if new is None:
            return
        stored = msgspec.json.decode(self._hub.naming.all_instances(*service), type=list[Instance])
        able = [each for each in stored if each.healthy and each.enabled and each.weight > 0]
        if any(self.is_serving(service, each) for each in able) and all(new.stops(each.metadata) for each in able):
            yield object_to_outage(service)
        if old is None or change.undoes:
            return
        named = [each for each in able if old.matches(each.metadata)]
        has_effect = not old.percent or len(named) < len(able)
        if has_effect and not all(new.matches(each.metadata) for each in named):  # as after a typo in the metadata
            text = f"this replaces the share {old} of {service[2]}, and does not name all its instances"
            arguments = {"kind": "share", "pairs": old.pairs}
            yield Objection(
                "undoes-change", text, f"to change that share, name {old.pairs}", "/".join(service), arguments
            )

    def save(self) -> SavedShares:
        """Return the state for a snapshot."""
        return SavedShares(sorted(self.current.items()))

    def restore(self, saved: SavedShares) -> None:
        """Replace the state by that of a snapshot."""
        for service, share in (dict.fromkeys(self.current) | dict(saved.service_shares)).items():
            self.set(service, share)


def object_to_outage(service: Key) -> Objection:
    """Return the objection to a change after which no instance of a service gets calls."""
    text = f"no other instance of {service[2]} is serving, so calls to it will fail"
    return Objection("cuts-off", text, "start another instance first", "/".join(service))


class ShareEdit(msgspec.Struct, frozen=True):
    """The share of a service before and after a change, as the record of that change has it."""

    before: Share | None
    after: Share | None


class SetShare(Command, frozen=True, tag="share.set"):
    """Set the share of a service, or remove it. The outcome is the number of the recorded change, if there is one."""

    min_version = SHARES
    need = "reserve"

    service: Key
    share: Share | None
    user: str | None = None
    message: str = ""
    undoes: int = 0
    """The number of the change that it rolls back."""
    expected: Share | None = None
    """The share that this earlier change has left. The undo is refused if there is another one."""

    @override
    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey("service", *self.service),)

    @override
    def growth(self, state: StateMachine) -> Growth:
        return Growth() if self.share is None else super().growth(state)

    @override
    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        store, before = state[ChangeStore], state[Shares].current.get(self.service)
        if self.undoes and before != self.expected:
            raise CommandRefused(f"the share of {self.service[2]} has changed since")
        if before == self.share:
            return None
        state[Shares].set(self.service, self.share)
        store.describe("instance", self.user, self.message)
        store.note(instances=InstanceItems(self.service, encode(ShareEdit(before, self.share))))
        if self.undoes:
            store.note(undoes=f"instance-{self.undoes}")
        return store.take_number("instance")

    @override
    def describe(self) -> tuple[str, str]:
        return "{}:{}:naming/{}".format(*self.service), str(self.share or "removed")

    @override
    def digest(self, state: StateMachine, now_ms: int) -> str | None:
        share = state[Shares].current.get(self.service)
        return None if share is None else digest_of(share)


COMMANDS: Final = (SetShare,)
