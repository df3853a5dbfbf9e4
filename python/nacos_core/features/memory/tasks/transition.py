"""The end of the fixed limits that 0.4.0 has for its history.

An upgraded cluster waits for its operator. A new one needs no such step: it raises its used version well before one of
these limits could delete anything, as it does for any other feature when that is first needed.
"""

from typing import TYPE_CHECKING, Final

import trio

from nacos_core._core import HISTORY_BYTES_MAX, HISTORY_KEEP_COUNT
from nacos_core.domain.releases import LASTING_VERSION
from nacos_core.features.memory.commands import ForgetPast
from nacos_core.replication.retention import WARNING_PERCENT
from nacos_core.replication.versions import FINISH_COMMAND, VersionState
from nacos_core.system.troubles import Trouble

if TYPE_CHECKING:
    from nacos_core.server.feature import Host

_RETRY_SECONDS: Final = 1.0


class Transition:
    """Begins the lasting history of a new cluster, and warns an upgraded one that lacks it."""

    def __init__(self, host: "Host") -> None:
        self._host, self._configs = host, host.hub.configs
        self._tries_at = float("-inf")

    @property
    def awaits_operator(self) -> bool:
        """Whether the upgrade must be finished first."""
        return not self._host.state[VersionState].allows(LASTING_VERSION, self._host.context.cluster.founding_version)

    def begin_if_needed(self, stored_bytes: int, limit_bytes: int) -> None:
        """Propose a command that needs the lasting history, unless the fixed limits are still far."""
        is_large = stored_bytes > min(HISTORY_BYTES_MAX // 8, limit_bytes // 4)
        is_needed = is_large or self._configs.longest_history_count > 2 * HISTORY_KEEP_COUNT
        if is_needed and not self.awaits_operator and trio.current_time() >= self._tries_at:
            self._tries_at = float("inf")
            self._host.proposer.propose(ForgetPast(), self._allow_retry)

    def troubles(self) -> list[Trouble]:
        """Return the warning, if the fixed limit of all history is near."""
        if not self.awaits_operator or self._configs.history_size()[1] * 100 < HISTORY_BYTES_MAX * WARNING_PERCENT:
            return []
        text = (
            "the history is near the fixed limit of earlier versions, above which removals cannot be taken back: "
            f"when all members are upgraded, run `{FINISH_COMMAND}`"
        )
        return [Trouble("history_needs_upgrade", text)]

    def _allow_retry(self, result: object) -> None:
        self._tries_at = trio.current_time() + _RETRY_SECONDS
