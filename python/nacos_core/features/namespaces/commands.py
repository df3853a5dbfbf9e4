"""Commands of the log for namespaces."""

from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.features.namespaces.state import Namespace, Namespaces
from nacos_core.replication.commands import Command, Parts, RawOutcome, ResourceKey, md5

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

NAMESPACE: Final = "namespace"
"""The kind of resource of a namespace without its contents."""


class _OfNamespace(Command, frozen=True):
    """A change of one namespace."""

    namespace: str

    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey(NAMESPACE, self.namespace),)

    def describe(self) -> tuple[str, str]:
        return f"namespace {self.namespace}", getattr(self, "name", "")

    def digest(self, state: StateMachine, now_ms: int) -> str | None:
        known = state[Namespaces].get(self.namespace)
        return None if known is None else md5(msgspec.json.encode((known.name, known.description)))


class CreateNamespace(_OfNamespace, frozen=True, tag="namespace.create"):
    """Create a namespace. Refused if its id exists."""

    name: str
    description: str | None = None

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        return state[Namespaces].create(Namespace(self.namespace, self.name, self.description))


class UpdateNamespace(_OfNamespace, frozen=True, tag="namespace.update"):
    """Change name and description of a namespace. A missing namespace is not created."""

    name: str
    description: str | None = None

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        return state[Namespaces].update(Namespace(self.namespace, self.name, self.description))


class RemoveNamespace(_OfNamespace, frozen=True, tag="namespace.remove"):
    """Remove a namespace, but not its contents. Removing a missing one has no effect."""

    need = "nothing"

    def parts(self, state: StateMachine) -> Parts:
        """Return the namespace, and its requests for review, which are deleted with it."""
        return *super().parts(state), ResourceKey("request", self.namespace)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        return state[Namespaces].remove(self.namespace)


COMMANDS: Final = (
    CreateNamespace,
    UpdateNamespace,
    RemoveNamespace,
)
