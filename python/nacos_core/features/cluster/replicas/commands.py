"""The command of the log that finishes an upgrade."""

from typing import TYPE_CHECKING, Final

from nacos_core.domain.releases import RELEASES
from nacos_core.features.changes.store.reach import Reach
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.replication.commands import Command, Parts, RawOutcome, ResourceKey

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

GAPS_VERSION: Final = 7
"""An upgrade up to this version records that the fixed limits of earlier ones have left gaps in the history."""


class FinishUpgrade(Command, frozen=True, tag="upgrade.finish"):
    """Allow the commands of a version. Its log entry raises the used version."""

    need = "nothing"
    version: int

    def parts(self, state: StateMachine) -> Parts:
        return ResourceKey("version"), ResourceKey("history")

    def needed_version(self) -> int:
        return self.version

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        configs = state.hub.configs
        has_gaps = configs.history_size()[0] + state[ChangeStore].count_reserved(0) < configs.last_event_id
        if self.version <= GAPS_VERSION and has_gaps and state[Reach].is_lasting:
            state[Reach].note_upgrade(now_ms)
        return None

    def describe(self) -> tuple[str, str]:
        return "cluster", f"version {RELEASES[self.version]}"
