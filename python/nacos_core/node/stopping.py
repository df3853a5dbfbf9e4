"""The planned stop of a member: other members take over its leadership and its clients while it still serves."""

import logging
from math import inf
from typing import Final

import trio

from nacos_core._core import Reactor
from nacos_core.consensus.raft.driver import RaftDriver
from nacos_core.server.connections.ports import Listeners
from nacos_core.server.feature import Host

_logger = logging.getLogger("nacos_core")

HAND_OVER_SECONDS: Final = 0.5
"""How long a stopping leader waits for a new leader."""
TOGETHER_SECONDS: Final = 0.5
"""Members whose stops begin within this time stop together."""
_REPORTS_SECONDS: Final = 0.25
FOLLOW_SECONDS: Final = 4.0
"""Time for a gRPC client to follow the request to move. Its connection is ended afterwards."""
FINISH_SECONDS: Final = 3.0
"""How long a member with closed ports waits for its last requests."""
QUIET_MS: Final = 1000
"""A connection that was used within this time may have its next request on the way."""
_STEP_SECONDS: Final = 0.05
_PAUSE_MS: Final = 60
"""Longer than a step, so that every request is noticed."""
_STEP_COUNT_MIN: Final = 20
_STEPS_COUNT: Final = 20
"""Many clients are asked in this number of steps, so that they do not all connect at once."""


async def hand_over_leadership(raft: RaftDriver) -> None:
    """Let another member lead, so that clients need not wait for an election timeout."""
    replica = raft.replica
    if replica.is_leader and not replica.machine.is_alone:
        raft.transfer("")
        with trio.move_on_after(HAND_OVER_SECONDS):
            while replica.is_leader or not replica.leader_id:  # noqa: ASYNC110 - set by a message, without an event
                await trio.sleep(0.005)


def withdraw_own_clients(host: Host) -> None:
    """Deregister the instances of the clients that stop with this node. Those of others get time to move."""
    naming = host.hub.naming
    for connection, client_id in host.context.standing.list_clients(are_own=True).items():
        for key in {row[:3] for row in naming.client_published(client_id) or ()}:
            naming.deregister(connection, *key, host.wall_clock())
    host.process_events()


async def drain(host: Host, reactor: Reactor | None, listeners: Listeners | None, *, is_embedded: bool) -> bool:
    """Send the clients to other members, close the ports and answer the last requests. See ``Node.drain``.

    Return False if no member can take the clients.
    """
    standing = host.context.standing
    if not host.raft.replica.machine.is_alone:
        standing.announce_stop()  # also as the last member, because the others would send it their clients
    if not standing.has_successor():
        return False
    together_until = trio.current_time() + TOGETHER_SECONDS
    await hand_over_leadership(host.raft)
    standing.refuse_new_clients()
    if is_embedded or host.hub.connections.clients():
        # A Java client that is sent to stopping members later connects twice, and then forgets its listeners.
        # And the callers of an embedding program must get the lists without it before it exits.
        await trio.sleep_until(together_until)
        with trio.move_on_after(_REPORTS_SECONDS):
            await standing.update_reports()
    await _move_clients(host)
    if reactor is not None and listeners is not None:
        reactor.stop_listening()
        listeners.close()
    await _finish_requests(host)
    return True


async def _move_clients(host: Host) -> None:
    """Return when the gRPC clients of other programs have left, or no member can take them."""
    standing, connections = host.context.standing, host.hub.connections
    step_count = max(_STEP_COUNT_MIN, -(-len(connections.clients()) // _STEPS_COUNT))
    due: dict[int, float] = {}
    """By connection: when it is dismissed if it is still open. The first time ends only its stream."""
    pauses = _Pauses(host)
    open_until = -inf
    with trio.move_on_after(_STEPS_COUNT * _STEP_SECONDS + FOLLOW_SECONDS + QUIET_MS / 1000):
        while standing.has_successor():
            now, clients = trio.current_time(), standing.list_clients(are_own=False)
            if not clients and now >= open_until:
                break
            for connection in [each for each in clients if each not in due][:step_count]:
                due[connection] = now + FOLLOW_SECONDS
                if not standing.ask_to_leave(connection, clients[connection]):
                    pauses.watch(connection)
            idle = pauses.take_paused()
            for connection in [each for each in clients if each in idle or now >= due.get(each, inf)]:
                due[connection] = now + QUIET_MS / 1000
                connections.dismiss(connection)
                # Some clients connect to the same address once more, and move only after a refusal.
                open_until = due[connection]
            host.process_events()
            await trio.sleep(_STEP_SECONDS)
    if due:
        _logger.info("sent the clients to other members: count=%d", len(due))


class _Pauses:
    """Finds the moment to dismiss a client that ignores requests to move: the beginning of a pause.

    The official Python client cancels its open requests as soon as it has a new connection, and a new request waits
    only 0.2 s for that connection. Programs send requests in bursts, so the next one is furthest away after a burst.
    """

    def __init__(self, host: Host) -> None:
        self._host = host
        self._limits: dict[int, float] = {}
        """By connection: from when on any gap between two requests will do."""
        self._seen_at: dict[int, float] = {}
        """By connection: the last step at which it had an open or a recent request."""

    def watch(self, connection: int) -> None:
        """Wait for a pause of this connection, unless it is idle."""
        wait_ms = QUIET_MS if self._is_requesting(connection, QUIET_MS) else 0
        self._limits[connection] = trio.current_time() + wait_ms / 1000

    def take_paused(self) -> set[int]:
        """Return the connections whose moment has come, and forget them. Call it at every step."""
        now, paused = trio.current_time(), set()
        for connection, limit in self._limits.items():
            if now >= limit:
                if not self._is_requesting(connection, 0):
                    paused.add(connection)
            elif self._is_requesting(connection, _PAUSE_MS):
                self._seen_at[connection] = now
            elif now >= self._seen_at.get(connection, inf) + _PAUSE_MS / 1000:  # the response may be just out
                paused.add(connection)
        for connection in paused:
            del self._limits[connection]
        return paused

    def _is_requesting(self, connection: int, quiet_ms: int) -> bool:
        return self._host.hub.connections.is_requesting(connection, self._host.wall_clock(), quiet_ms)


async def _finish_requests(host: Host) -> None:
    """End the long polls without a change, and wait until no request is open or likely to arrive."""
    context, connections = host.context, host.hub.connections
    with trio.move_on_after(FINISH_SECONDS):
        while context.standing.has_successor():
            for poll in context.pushes.long_polls.take_expired(inf):
                connections.reply_long_poll(poll.connection, poll.call, [])
            host.process_events()
            if not connections.busy_count(context.wall_clock(), QUIET_MS):
                break
            await trio.sleep(_STEP_SECONDS)
