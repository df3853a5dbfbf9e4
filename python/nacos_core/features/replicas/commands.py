"""The command of the log that finishes an upgrade."""

from typing import TYPE_CHECKING, ClassVar

from nacos_core.replication.commands import Command, Parts, RawOutcome, ResourceKey
from nacos_core.replication.versions import FIRST_EXPLICIT_VERSION, RELEASES

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


class FinishUpgrade(Command, frozen=True, tag="upgrade.finish"):
    """Allow the commands of a version. It has no effect itself: its log entry raises the used version."""

    need = "nothing"
    min_version: ClassVar[int] = FIRST_EXPLICIT_VERSION
    version: int

    def parts(self, state: "StateMachine") -> Parts:
        return (ResourceKey("version"),)

    def needed_version(self) -> int:
        return self.version

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        return None

    def describe(self) -> tuple[str, str]:
        return "cluster", f"version {RELEASES[self.version]}"
