"""The time of the cluster, and clocks that differ from it."""

from collections.abc import Iterator
from typing import Final

from nacos_core.features.cluster.clocks.commands import ShiftTime
from nacos_core.features.cluster.clocks.tasks import Timekeeper
from nacos_core.server.context import Context
from nacos_core.server.feature import Feature, Host
from nacos_core.server.metrics import Family, single


def _open(host: Host) -> None:
    """Compare at once: a member that is still catching up may already lead."""
    timekeeper = host.keep(Timekeeper(host))
    host.resources.callback(timekeeper.close)
    host.keep_running("clocks", timekeeper.run)


async def _start(host: Host) -> None:
    """Correct the time of a folder that was written with a wrong clock, before clients come."""
    timekeeper = host.context.own(Timekeeper)
    await timekeeper.correct()
    timekeeper.start_lists()
    host.context.standing.sources.append(timekeeper.troubles)


def _measure(context: Context) -> Iterator[Family]:
    text = "How far the clock of this machine is ahead of the time of the cluster; negative if it is behind."
    yield single("clock_offset_seconds", "gauge", text, context.own(Timekeeper).lead_ms / 1000)


FEATURE: Final = Feature(
    commands=[ShiftTime],
    open=_open,
    start=_start,
    abandon=lambda context: context.own(Timekeeper).abandon(),
    metrics=_measure,
)
