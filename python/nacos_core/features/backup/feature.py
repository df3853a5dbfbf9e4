"""Backups of the replicated state."""

from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from typing import Final

import trio

from nacos_core.common.wording import action
from nacos_core.errors import NacosCoreError
from nacos_core.features.backup import api
from nacos_core.features.backup.copies import find_paused
from nacos_core.features.backup.tasks import Backups, make_backups
from nacos_core.features.cluster.sites.held_work import report_held
from nacos_core.server.context import Context
from nacos_core.server.feature import Feature, Host
from nacos_core.server.metrics import Family, Sample, single
from nacos_core.system.troubles import Trouble

_FOLDER_SECONDS: Final = 5.0
"""A network folder that hangs delays the start of a copy by at most this time."""
_PAUSED: Final = Trouble.of(
    "copy_paused",
    (
        t"this cluster was restored from a backup, so webhooks, scheduled changes, rollouts and backups into the "
        t"folder of another cluster are paused: if it replaces the original, run {action('cluster resume')}"
    ),
)


def _open(host: Host) -> None:
    clock, keyring = host.context.wall_clock, host.storage.keyring
    host.keep(make_backups(host.settings, host.raft.replica, host.proposer, clock, host.run_in_thread, keyring))


async def _start(host: Host) -> None:
    cluster = host.context.cluster
    host.context.standing.sources.append(partial(report_held, host.context.state))
    if cluster.is_paused_copy:
        host.context.standing.sources.append(lambda: [_PAUSED] if cluster.is_paused_copy else [])
        if len(cluster.members()) == 1 and not find_paused(host.context.state):
            await _resume_unless_shared(host.context)
    host.keep_running("backups", partial(_run, host.context))


async def _resume_unless_shared(context: Context) -> None:
    """End the pause of a copy that has nothing to pause. If that fails, the trouble names the command."""
    with trio.move_on_after(_FOLDER_SECONDS), suppress(NacosCoreError):
        if not await context.own(Backups).shares_folder():
            await context.cluster.resume()


async def _run(context: Context) -> None:
    backups = context.own(Backups)
    if context.cluster.is_paused_copy and await backups.shares_folder():
        await context.cluster.wait_resumed()
    await backups.run()


def _measure(context: Context) -> Iterator[Family]:
    backups = context.own(Backups)
    if backups.schedule is None:
        return
    results: list[Sample] = [({"result": "saved"}, backups.saved_count), ({"result": "failed"}, backups.failed_count)]
    yield Family("backups_total", "counter", "Scheduled backups of this node. Labels: result (saved, failed).", results)
    interval_seconds = backups.schedule.every.total_seconds()
    yield single("backup_interval_seconds", "gauge", "Interval of scheduled backups.", interval_seconds)
    age_seconds = backups.age_seconds
    if age_seconds is not None:
        text = "Age of the newest scheduled backup, or how long the leader has waited for the first one."
        yield single("backup_age_seconds", "gauge", text, age_seconds)


FEATURE: Final = Feature(endpoints=[api], open=_open, start=_start, metrics=_measure)
