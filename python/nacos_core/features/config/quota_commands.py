"""Commands of the log for the quotas of configurations."""

from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.features.config.quotas import QuotaDefaults, Quotas
from nacos_core.replication.commands import Command, Parts, RawOutcome, ResourceKey, digest_of

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


class SetConfigQuota(Command, frozen=True, tag="quota.set"):
    """Set the quota of a namespace or group. None keeps a value, 0 restores the default."""

    need = "reserve"

    namespace: str
    group: str
    """Empty: the quota applies to the namespace itself."""
    count_max: int | None
    content_bytes_max: int | None

    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey("quota", self.namespace, self.group),)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        state[Quotas].set(self.namespace, self.group, self.count_max, self.content_bytes_max)
        return None

    def describe(self) -> tuple[str, str]:
        place = f"namespace {self.namespace}" + (f", group {self.group}" if self.group else "")
        return place, f"count {self.count_max}, bytes {self.content_bytes_max}"

    def digest(self, state: StateMachine, now_ms: int) -> str | None:
        return digest_of([each for each in state[Quotas] if each.namespace == self.namespace])


class SetQuotaDefaults(Command, frozen=True, tag="quota.defaults"):
    """Set the default quotas, and whether quotas are enforced."""

    need = "nothing"

    is_enforced: bool
    cluster_count_max: int
    namespace_count_max: int
    content_bytes_max: int

    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey("quota"),)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        state[Quotas].set_defaults(QuotaDefaults(**msgspec.structs.asdict(self)))
        return None


COMMANDS: Final = (
    SetConfigQuota,
    SetQuotaDefaults,
)
