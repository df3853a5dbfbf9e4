"""Default quotas. The settings of the leader apply to the whole cluster; all members apply them with the log."""

import logging
from contextlib import suppress
from typing import Final

import msgspec
import trio

from nacos_core.consensus.raft.replica import Replica
from nacos_core.errors import DiskFull, NacosCoreError
from nacos_core.features.config.quota_commands import SetQuotaDefaults
from nacos_core.features.config.quotas import QuotaDefaults, Quotas
from nacos_core.replication.proposals import Proposer
from nacos_core.settings import Settings
from nacos_core.system.supervision import Starter

QUOTA_CHECK_SECONDS: Final = 1.0
"""Interval at which a leader compares its settings with the stored quotas."""


_logger = logging.getLogger(__name__)


class QuotaSettings:
    """The default quotas in the settings of this node."""

    def __init__(self, settings: Settings, quotas: Quotas, writes: Proposer, replica: Replica) -> None:
        self._wanted = QuotaDefaults(
            settings.config_quota,
            settings.config_quota_cluster,
            settings.config_quota_namespace,
            settings.config_quota_bytes,
        )
        self._quotas = quotas
        self._writes = writes
        self._replica = replica

    async def start(self, nursery: Starter) -> None:
        """Apply the quotas. A single node waits for this before it serves clients; a cluster member does not."""
        if self._replica.machine.is_alone:
            with suppress(DiskFull):  # the settings take effect once there is space
                await self._set()
        nursery.start_soon(self._run)

    async def _run(self) -> None:
        while True:
            if self._replica.is_leader:
                try:
                    await self._set()
                except NacosCoreError as error:
                    _logger.debug("cannot apply the configured quotas yet: %s", error)
            await trio.sleep(QUOTA_CHECK_SECONDS)

    async def _set(self) -> None:
        if self._quotas.defaults != self._wanted:
            await self._writes.apply(SetQuotaDefaults(**msgspec.structs.asdict(self._wanted)))
            _logger.info("configuration quotas changed: %s", self._wanted)
