"""Periodic tasks of a node: missed beats, idle connections, history, metadata, locks, slow requests."""

from collections.abc import Awaitable, Callable
from functools import partial
from typing import TYPE_CHECKING

from nacos_core.features.config.history import Retention
from nacos_core.features.config.tasks.history import run_retention
from nacos_core.features.locks.tasks import run_lock_expiry
from nacos_core.features.naming.tasks.heartbeat import run_heartbeats
from nacos_core.features.naming.tasks.metadata import run_metadata_expiry
from nacos_core.features.telemetry.tasks.slow_requests import run_slow_requests
from nacos_core.server.connections.budgets import log_excesses
from nacos_core.server.connections.detection import run_detection

if TYPE_CHECKING:
    from nacos_core._core import Hub
    from nacos_core.features.locks.state import Locks
    from nacos_core.node.embedded import Proposer
    from nacos_core.replication.proposals import Propose
    from nacos_core.server.push.driver import Pushes
    from nacos_core.settings import Settings
    from nacos_core.system.clock import WallClock
    from nacos_core.system.stalls import Stalls


def upkeep_tasks(
    *,
    hub: "Hub",
    pushes: "Pushes",
    locks: "Locks",
    writes: "Proposer",
    propose: "Propose",
    settings: "Settings",
    is_leader: Callable[[], bool],
    sees_all: Callable[[], bool],
    wall_clock: "WallClock",
    process_events: Callable[[], None],
    stalls: "Stalls",
) -> dict[str, Callable[[], Awaitable[None]]]:
    """Return the tasks by name. Each one runs until cancelled."""
    retention = Retention(settings.config_history_days, settings.config_history_count)
    slow_ms = 0 if settings.port is None else settings.slow_request_ms
    logs = {"slow requests": partial(run_slow_requests, hub=hub, stalls=stalls, slow_ms=slow_ms)} if slow_ms else {}
    return {
        **logs,
        "beats": partial(
            run_heartbeats,
            hub=hub,
            pushes=pushes,
            wall_clock=wall_clock,
            process_events=process_events,
            empty_service_ms=settings.empty_service_ms,
        ),
        "metadata expiry": partial(
            run_metadata_expiry,
            hub=hub,
            propose=propose,
            wall_clock=wall_clock,
            sees_all=sees_all,
            process_events=process_events,
        ),
        "budgets": partial(log_excesses, hub),
        "detection": partial(run_detection, hub=hub, wall_clock=wall_clock, process_events=process_events),
        "history": partial(
            run_retention, hub=hub, writes=writes, retention=retention, is_leader=is_leader, wall_clock=wall_clock
        ),
        "lock expiry": partial(run_lock_expiry, locks=locks, writes=writes, is_leader=is_leader, wall_clock=wall_clock),
    }
