"""The endpoint that says what takes the room for stored data. Nacos has none."""

import msgspec

from nacos_core.features.cluster.memory.tasks.admission import MemoryAdmission
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, endpoint


class HistoryWriter(msgspec.Struct):
    """A writer's part of the history."""

    name: str
    """A user, or else an address. Empty if neither is known."""
    bytes: int


class StoredData(msgspec.Struct, rename="camel"):
    """Estimates from the last measurement of this member."""

    limit_bytes: int
    configs_bytes: int
    """The current versions of configurations."""
    history_bytes: int
    """Old versions, records of changes and closed requests."""
    other_bytes: int
    """Persistent instances, values, the AI registry, accounts and everything else."""
    retention_days: int
    writers: list[HistoryWriter]
    """Those with the most history, the heaviest first."""


@endpoint(GET("/nacos/v3/admin/core/storage", "/nacos/v3/console/core/storage"), access="reader", response=StoredData)
def get_stored_data(call: Call) -> StoredData:
    """Return what takes the memory for stored data."""
    admission = call.context.own(MemoryAdmission)
    usage = admission.usage
    return StoredData(
        limit_bytes=admission.limits.room.limit_bytes,
        configs_bytes=usage.configs_bytes,
        history_bytes=usage.surplus_bytes,
        other_bytes=max(0, usage.bytes_count - usage.configs_bytes - usage.surplus_bytes),
        retention_days=call.context.settings.config_history_days,
        writers=[HistoryWriter(*each) for each in usage.writers],
    )
