"""The limit of stored data (docs/reference/limits.md), and the past that gives way to it (reference/changes.md)."""

from collections.abc import Iterator
from functools import partial
from typing import Final

from nacos_core.features.cluster.memory import api
from nacos_core.features.cluster.memory.commands import ForgetPast
from nacos_core.features.cluster.memory.tasks.admission import MemoryAdmission
from nacos_core.features.cluster.memory.tasks.history import run_retention
from nacos_core.features.cluster.memory.tasks.limits import MemberLimits
from nacos_core.features.config.history import Retention, Setbacks
from nacos_core.server.context import Context
from nacos_core.server.feature import Feature, Host
from nacos_core.server.metrics import Family, single
from nacos_core.server.steps import Step, always
from nacos_core.system.resources import memory_bytes_max, warn_of_reservation_limit


def _open(host: Host) -> None:
    """Start at once: a member that is still catching up may already lead."""
    warn_of_reservation_limit()
    admission = host.keep(MemoryAdmission(host, MemberLimits(host, memory_bytes_max())))
    host.context.standing.sources.append(admission.troubles)
    host.keep_running("memory", admission.run)


def _steps(host: Host) -> Iterator[Step]:
    admission = host.context.own(MemoryAdmission)
    yield Step("memory", always, admission.admit, admission.admit_batch)


async def _start(host: Host) -> None:
    trim = partial(
        run_retention,
        state=host.context.state,
        writes=host.proposer,
        retention=Retention(host.settings.config_history_days, host.settings.config_history_count),
        is_leader=lambda: host.raft.replica.is_leader,
        wall_clock=host.context.log_clock.deletion_ms,
        setbacks=host.context.state[Setbacks],
    )
    host.keep_running("history", trim)


def _metrics(context: Context) -> Iterator[Family]:
    admission = context.own(MemoryAdmission)
    text = "Estimated memory of the stored data, without old records that are evicted for new data."
    yield single("stored_bytes", "gauge", text, admission.usage.stored_bytes)
    text = "Estimated memory of old versions, records of changes and closed requests."
    yield single("history_bytes", "gauge", text, admission.usage.surplus_bytes)
    text = "Size of the stored data above which writes are refused. It follows from the smallest member."
    yield single("stored_bytes_limit", "gauge", text, admission.limits.room.limit_bytes)
    text = "Writes that this node has refused, because the memory for stored data was full."
    yield single("memory_refusals_total", "counter", text, admission.refusals_count)


FEATURE: Final = Feature(
    commands=[ForgetPast], endpoints=[api], open=_open, steps=_steps, start=_start, metrics=_metrics
)
