"""The command of the log for the AI registry. The node that gets a request applies the rules."""

from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.features.ai.state import Resource, Resources
from nacos_core.features.config.transactions import Transaction
from nacos_core.replication.commands import (
    Command,
    Growth,
    NotApplied,
    Parts,
    RawOutcome,
    Refusal,
    ResourceKey,
    digest_of,
)

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

AI_RESOURCE: Final = "AI resource"
"""The kind in ``ResourceKey``. Its group is the kind in the registry."""


class ChangeResource(Command, frozen=True, tag="ai.change"):
    """Replace or remove a resource, provided that it has not changed since the caller read it."""

    namespace: str
    kind: str
    name: str
    revision: int
    """Its expected revision; 0: it must not exist."""
    resource: Resource | None
    action: str
    """For the audit log."""
    transaction: Transaction | None = None
    """Changes of the configurations that gateways read. Either both parts are applied, or none."""

    @property
    def key(self) -> Key:
        """Namespace, kind and name of the resource before the change."""
        return self.namespace, self.kind, self.name

    def parts(self, state: StateMachine) -> Parts:
        parts: list[Command | ResourceKey] = [ResourceKey(AI_RESOURCE, *self.key)]
        if self.resource is not None and self.resource.key != self.key:  # a new name
            parts.append(ResourceKey(AI_RESOURCE, *self.resource.key))
        return parts if self.transaction is None else [*parts, self.transaction]

    def growth(self, state: StateMachine) -> Growth:
        stored, resource = state[Resources].get(self.key), self.resource
        if resource is None:
            return Growth()
        if stored is None or any(each.files or not stored.find(each.name) for each in resource.versions):
            return self.growth_by_size()
        if len(resource.versions) < len(stored.versions):
            return Growth()
        return Growth(self.growth_by_size().bytes_count, may_use_reserve=True)  # it may withdraw a version or a grant

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        resources, key = state[Resources], self.key
        stored = resources.get(key)
        if (0 if stored is None else stored.revision) != self.revision:
            return Refusal("cas")
        resources.check(key, self.resource)
        outcome = None if self.transaction is None else state.apply_command(self.transaction, index, now_ms)
        if isinstance(outcome, NotApplied):
            return outcome
        revision = max(index, self.revision + 1)
        resources.put(key, None if self.resource is None else msgspec.structs.replace(self.resource, revision=revision))
        return outcome

    def describe(self) -> tuple[str, str]:
        return f"{self.kind} {self.namespace}/{self.name}", self.action

    def digest(self, state: StateMachine, now_ms: int) -> str | None:
        return digest_of(state[Resources].get(self.key))


COMMANDS: Final = (ChangeResource,)
