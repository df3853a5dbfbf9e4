"""Commands of the log for persistent instances, metadata and switches."""

import re
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.domain.naming.model import Instance
from nacos_core.features.naming.changes import find_updated, may_add_data
from nacos_core.features.naming.descriptions import describe_change, describe_instance
from nacos_core.features.naming.switches import ClusterSwitches
from nacos_core.old_data.rules import rules_of
from nacos_core.replication.commands import (
    Command,
    Growth,
    Parts,
    RawOutcome,
    ResourceKey,
    digest_of,
    md5,
    refuse_invalid,
)

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


_PASSWORD: Final = re.compile(rb'"pwd":"(?:[^"\\]|\\.)*"')
"""Password of a health check in JSON. Readers of the audit log may not see it, and could test guesses with a digest."""


class _OfService(Command, frozen=True):
    """A change of one service."""

    namespace: str
    group: str
    service: str

    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey("service", self.namespace, self.group, self.service),)

    @property
    def _key(self) -> Key:
        return self.namespace, self.group, self.service

    @property
    def _resource(self) -> str:
        return f"{self.namespace}:{self.group}:naming/{self.service}"


class _OfInstance(_OfService, frozen=True):
    """A change of one persistent instance."""

    instance: bytes

    def describe(self) -> tuple[str, str]:
        return self._resource, describe_instance(self.instance)


class RegisterPersistent(_OfInstance, frozen=True, tag="instance.register"):
    """Register a persistent instance. ``instance`` is JSON that the core has validated."""

    need = "reserve"

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        with refuse_invalid():
            state.hub.naming.apply_persistent(True, *self._key, self.instance, now_ms, index=index)
        return None


class DeregisterPersistent(_OfInstance, frozen=True, tag="instance.deregister"):
    """Deregister a persistent instance. A missing one has no effect."""

    need = "nothing"

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        with refuse_invalid():
            state.hub.naming.apply_persistent(False, *self._key, self.instance, now_ms, index=index)
        return None


class ChangeMetadata(_OfService, frozen=True, tag="metadata.change"):
    """Change metadata of a service, a cluster or instances. ``change`` is JSON (``naming.changes``)."""

    need = "reserve"

    change: bytes

    def growth(self, state: StateMachine) -> Growth:
        return super().growth(state) if may_add_data(self.change) else Growth()

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        with refuse_invalid():
            change_metadata(state, self._key, self.change, index, now_ms)
        return None

    def describe(self) -> tuple[str, str]:
        return self._resource, describe_change(self.change)

    def digest(self, state: StateMachine, now_ms: int) -> str | None:
        naming, key = state.hub.naming, self._key
        detail = naming.service_detail(*key)
        return None if detail is None else md5(_PASSWORD.sub(b"", detail) + naming.all_instances(*key))

    def read_seen(self, state: StateMachine, now_ms: int) -> str | None:
        """Other instances come and go, and health changes, while a form is open."""
        naming, name = state.hub.naming, find_updated(self.change)
        if name is None:
            return md5(_PASSWORD.sub(b"", naming.service_detail(*self._key) or b""))
        instances = msgspec.json.decode(naming.all_instances(*self._key), type=list[Instance])
        own = (it for it in instances if (it.ip, it.port, it.cluster) == (name.ip, name.port, name.cluster_name))
        return digest_of([(it.weight, it.enabled, sorted(it.metadata.items())) for it in own])


class SetSwitch(Command, frozen=True, tag="switch.set"):
    """Set one of the cluster-wide switches (``naming.switches``)."""

    need = "nothing"

    entry: str
    value: str
    """The value as text, as in requests."""

    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey("switch", name=self.entry),)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        with refuse_invalid():
            state[ClusterSwitches].set(self.entry, self.value)
        return None

    def describe(self) -> tuple[str, str]:
        return f"switch {self.entry}", self.value

    def digest(self, state: StateMachine, now_ms: int) -> str | None:
        return digest_of(state[ClusterSwitches].current)


COMMANDS: Final = (
    RegisterPersistent,
    DeregisterPersistent,
    ChangeMetadata,
    SetSwitch,
)


def change_metadata(state: StateMachine, service: Key, change: bytes, index: int, now_ms: int) -> None:
    """Apply a change with the limit that held at its place in the log: a refusal must stay a refusal."""
    state.hub.naming.set_wide_overlays(rules_of(state).takes_wide_input)
    state.hub.naming.change_metadata(*service, change, now_ms, index=index)
