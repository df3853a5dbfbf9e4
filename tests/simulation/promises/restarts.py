"""Episodes in which members return at other addresses, while DNS repeats its old answers."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial
from typing import Final

import trio

from nacos_core.errors import NacosCoreError
from simulation import cuts
from simulation.invariants import Violation
from simulation.nodes.applications import open_application
from simulation.nodes.machine import Machine
from simulation.nodes.names import CachedNames
from simulation.promises.day import RECOVERY_SECONDS, Day

RULE: Final = "Restarts Go Unnoticed"
PAUSE_SECONDS_MAX: Final = 2.0
"""The longest time that a write may take."""
FOUND_SECONDS: Final = 15.0
"""Maximum time from the stop of a member until it is ready again. DNS takes longer."""
LATE_LINK_SECONDS: Final = 10.0
_WRITE_SECONDS: Final = 0.1


async def restart_with_cached_names(day: Day) -> None:
    """Restart each member as soon as the previous one is ready."""
    _cache_names(day)
    one = day.victim()
    async with _writers(day):
        for host in (one, *day.others(one)):
            await _stop(day, host)
            await day.expect(RULE, f"{host.node_id} is ready", FOUND_SECONDS, partial(day.is_ready, host))


async def restart_with_late_link(day: Day) -> None:
    """Let one link of a restarted follower come late. Once it is ready, stop the leader, which is not on that link."""
    leader = day.leader()
    host, late, *_ = day.others(leader)
    async with _writers(day):
        await _stop(day, host)
        for link in cuts.both_ways(host.node_id, [late.node_id]):
            day.cluster.links.cut(*link)
            day.cluster.timeline.after(LATE_LINK_SECONDS, day.cluster.links.mend, *link)
        await day.expect_ready(host, RULE)
        await _stop(day, leader)
        await day.expect_ready(leader, RULE)


async def move_together(day: Day) -> None:
    """Kill two members at once. Neither learns the new address of the other from its own connections."""
    _cache_names(day)
    one = day.victim()
    hosts = [one, day.others(one)[0]]
    for host in hosts:
        host.crash(is_power_cut=False)
    await trio.sleep(1)
    for host in hosts:
        day.cluster.restart(host)

    def are_linked() -> bool:
        clusters = [each.node.cluster for each in day.cluster.processes() if each.host is one]
        return any(each is not None and each.is_connected(hosts[1].node_id) for each in clusters)

    await day.expect(RULE, "a link between the moved members", FOUND_SECONDS, are_linked)


def _cache_names(day: Day) -> None:
    day.cluster.links.names = CachedNames(day.cluster.hosts, day.rng.choice([30.0, 90.0]), day.rng)


async def _stop(day: Day, host: Machine) -> None:
    process = day.process_of(host)
    host.stop()
    await day.expect(RULE, f"{host.node_id} stops", RECOVERY_SECONDS, lambda: not process.is_alive)


@asynccontextmanager
async def _writers(day: Day) -> AsyncIterator[None]:
    """Write all the time, over gRPC and over HTTP, beginning at each member. No write may fail or take long."""
    hosts = list(day.cluster.hosts.values())
    names = [host.host_name for host in hosts]
    async with trio.open_nursery() as nursery:
        for at, host in enumerate(hosts):
            await nursery.start(_write_over_grpc, day, f"10.5.0.{at}", [*names[at:], *names[:at]])
            nursery.start_soon(_write_over_http, day, host)
        yield
        nursery.cancel_scope.cancel()


async def _write_over_grpc(day: Day, ip: str, host_names: list[str], task_status: trio.TaskStatus[None]) -> None:
    async with open_application(day.cluster.links, ip, host_names) as client:
        task_status.started()
        while True:
            with trio.move_on_after(PAUSE_SECONDS_MAX) as limit:
                try:
                    await client.config.publish(f"written-by-{ip}", str(day.rng.random()))
                except NacosCoreError as error:
                    raise Violation(RULE, f"a write of {ip} failed: {error}") from None
            if limit.cancelled_caught:
                raise Violation(RULE, f"a write of {ip} took {PAUSE_SECONDS_MAX:g} s")
            await trio.sleep(day.rng.random() * 2 * _WRITE_SECONDS)


async def _write_over_http(day: Day, host: Machine) -> None:
    """Act like a load balancer, which sends requests to a member while it is ready."""
    while True:
        if host.process is not None and host.process.node.standing.is_ready:
            is_done = False
            with trio.move_on_after(PAUSE_SECONDS_MAX):
                is_done = await day.publish(host, f"written-at-{host.node_id}", 1)
            if not is_done:
                raise Violation(RULE, f"a write at {host.node_id} failed or took {PAUSE_SECONDS_MAX:g} s")
        await trio.sleep(day.rng.random() * 2 * _WRITE_SECONDS)
