"""Distributed locks with fencing tokens."""

from functools import partial
from typing import Final

from nacos_core import _core
from nacos_core.features.locks import commands
from nacos_core.features.locks.acquisitions import Acquisitions
from nacos_core.features.locks.api import console, grpc
from nacos_core.features.locks.state import Locks
from nacos_core.features.locks.tasks import Claimants, Outages, run_lock_expiry
from nacos_core.replication.proposals import Proposer
from nacos_core.server.feature import Feature, Host


def _open(host: Host) -> None:
    acquisitions = host.keep(Acquisitions(host.context.state[Locks].has))
    host.handle(_core.ConnectionClosed, lambda event: acquisitions.forget(event.connection))
    outages = host.keep(Outages(host))
    host.handle(_core.ConnectionClosed, lambda event: outages.close(event.connection))
    claimants = host.keep(Claimants(host, _guard_writes(host)))
    host.handle(_core.ConnectionClosed, lambda event: claimants.close(event.connection))


def _guard_writes(host: Host) -> Proposer:
    return Proposer(host.raft, partial(host.context.own(Outages).guard, host.proposer.propose))


async def _start(host: Host) -> None:
    outages = host.context.own(Outages)
    outages.tick()
    expire = partial(
        run_lock_expiry,
        locks=host.context.state[Locks],
        writes=_guard_writes(host),
        is_leader=lambda: host.raft.replica.is_leader,
        wall_clock=host.context.log_clock,
        on_tick=outages.tick,
    )
    host.keep_running("lock expiry", expire)
    host.keep_running("lock releases", host.context.own(Claimants).run_releases)
    host.keep_running("lock notifications", host.context.own(Claimants).run_notifications)


FEATURE: Final = Feature(
    state=[lambda state: Locks()],
    commands=commands.COMMANDS,
    endpoints=[grpc, console],
    open=_open,
    start=_start,
    find_staying=lambda context: context.own(Outages).find_connections(),
    on_redirect=lambda context, connection: context.own(Claimants).note_redirect(connection),
)
