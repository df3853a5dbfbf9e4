"""Commands of the log that record whether the data has run with authentication, and without it."""

from typing import TYPE_CHECKING, Final

from nacos_core.features.accounts.commands import RotateSigningKey, SetAdministrator
from nacos_core.features.accounts.state import Accounts
from nacos_core.replication.commands import Command, Parts, RawOutcome, ResourceKey

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


class PrepareAdministrator(SetAdministrator, frozen=True, tag="administrator.prepare"):
    """Create the administrator on a node without authentication. Any other administrator shows a run with it."""

    shown_tag = "administrator.set"

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        super().apply(state, index, now_ms)
        state[Accounts].is_only_prepared = state[Accounts].is_key_exposed = True
        return None


class NoteRun(Command, frozen=True, tag="authentication.note"):
    """Record that a member serves the data with authentication, or without it."""

    need = "nothing"

    has_authentication: bool

    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey("user"),)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        if self.has_authentication:
            state[Accounts].is_only_prepared = False
        else:
            state[Accounts].is_key_exposed = True
        return None


class ReplaceExposedKey(RotateSigningKey, frozen=True, tag="signing-key.replace"):
    """Rotate the signing key if anybody could read it in a backup. The outcome tells whether it was rotated."""

    shown_tag = "signing-key.rotate"

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        if not state[Accounts].is_key_exposed:
            return False
        super().apply(state, index, now_ms)
        state[Accounts].is_key_exposed = False
        return True


COMMANDS: Final = (PrepareAdministrator, NoteRun, ReplaceExposedKey)
