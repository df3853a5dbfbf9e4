"""Commands of the log that enforce and release a namespace, and that follow the removal of a user."""

from typing import TYPE_CHECKING, Final

from nacos_core.errors import CommandRefused
from nacos_core.features.access.state import Enforcement
from nacos_core.features.changes.review.commands.shared import REQUESTS
from nacos_core.features.changes.review.state import Reviews
from nacos_core.replication.commands import Command, Parts, RawOutcome, ResourceKey

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


class _OfNamespace(Command, frozen=True):
    namespace: str

    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey("enforcement", name=self.namespace),)

    def describe(self) -> tuple[str, str]:
        return f"namespace {self.namespace}", ""


class EnforceNamespace(_OfNamespace, frozen=True, tag="access.enforce"):
    """Demand the permissions of applications in one namespace."""

    need = "reserve"

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        state[Enforcement].replace(state[Enforcement].namespaces | {self.namespace})
        return None


class ReleaseNamespace(_OfNamespace, frozen=True, tag="access.release"):
    """Open a namespace again. Refused if it is not enforced."""

    need = "nothing"

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        if self.namespace not in state[Enforcement].namespaces:
            raise CommandRefused(f"namespace {self.namespace} is not enforced")
        state[Enforcement].replace(state[Enforcement].namespaces - {self.namespace})
        return None


class DisownRequests(Command, frozen=True, tag="user.disown"):
    """Give a removed user a name in all requests that no user can have."""

    need = "nothing"

    user: str

    def parts(self, state: StateMachine) -> Parts:
        return (REQUESTS,)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        state[Reviews].rename_user(self.user, f"{self.user} (removed)")
        return None


COMMANDS: Final = (EnforceNamespace, ReleaseNamespace, DisownRequests)
