"""Expiry of locks, outages, the release of locks when a connection ends, and the notifications of waiters."""

import logging
from collections.abc import Callable
from functools import partial
from typing import Final

import msgspec
import trio

from nacos_core import limits
from nacos_core.errors import CommandRefused, NacosCoreError
from nacos_core.features.locks.commands import DisconnectLocks, ExpireLocks, ProlongLocks, RenewLock
from nacos_core.features.locks.model import Claimant, ClaimedLock, Link, Name, Waiter
from nacos_core.features.locks.rules import LOCK_MS_MAX
from nacos_core.features.locks.state import Locks
from nacos_core.replication.commands import Command
from nacos_core.replication.proposals import Complete, Propose, Proposer, Result
from nacos_core.server.feature import Host
from nacos_core.system.clock import WallClock

LOCKS_EXPIRED_COUNT: Final = 1000
"""Locks and waiters that one command removes, so that it does not block a node."""
LOCK_GRACE_MS: Final = 15_000
"""Time for a holder to renew its lock after an outage, or at another member. The Java client renews every 10 s."""
REMINDER_SECONDS: Final = 0.5
"""Interval of the notifications of a waiter that has its turn. The Java client misses one that overtakes the response
to its request, and would then wait for a minute."""


_logger = logging.getLogger(__name__)


async def run_lock_expiry(
    *,
    locks: Locks,
    writes: Proposer,
    is_leader: Callable[[], bool],
    wall_clock: WallClock,
    on_tick: Callable[[], None] = lambda: None,
) -> None:
    """Run until cancelled. The interval is not critical: an expired lock can be acquired at once."""
    while True:
        await trio.sleep(limits.LOCK_EXPIRY_SECONDS)
        on_tick()
        while is_leader() and (next_ms := locks.next_expiry_ms()) is not None and next_ms <= wall_clock():
            try:
                dropped_count = await writes.apply(ExpireLocks(LOCKS_EXPIRED_COUNT))
            except NacosCoreError as error:
                _logger.debug("cannot delete expired locks now: %s", error)
                break
            if not dropped_count and locks.next_expiry_ms() == next_ms:
                break  # the time was corrected meanwhile


class Outages:
    """Keeps the locks of holders that could not renew them, because the cluster accepted no writes.

    All commands for locks pass through ``guard``. After a start, an election or a failed write, it sends
    ``ProlongLocks`` before them: the first command that meets an expired lock would delete it.
    """

    def __init__(self, host: Host) -> None:
        self._raft, self._propose = host.raft, host.proposer.propose
        self._locks = host.context.state[Locks]
        self._clock = host.context.log_clock
        self._settled_term: int | None = None
        """The term in which no lease needs to be prolonged any more."""
        self._renewals: dict[Name, RenewLock] = {}
        """Renewals that this node makes for clients of its own."""
        self._pending: set[Name] = set()

    def guard(self, propose: Propose, command: Command, complete: Complete) -> None:
        """Propose a command for locks."""

        def finish(result: Result) -> None:
            if is_outage(result):
                self._settled_term = None
            complete(result)

        self._prolong(even_if_unknown=True)
        propose(command, finish)

    def take_over(self, name: Name, claimant: Claimant) -> None:
        """Renew a lock for the longest lease as soon as possible. The Java client stops renewing after one error."""
        lock = self._locks.holder(name[1], 0, name[0])  # also if it has expired meanwhile
        if isinstance(lock, ClaimedLock) and lock.claimant.identity == claimant.identity:
            self._renewals[name] = RenewLock(name, claimant, LOCK_MS_MAX, lock.token)

    def hand_back(self, name: Name, claimant: Claimant) -> None:
        """End ``take_over``, because the client renews by itself or has given up its lock."""
        if name in self._renewals and self._renewals[name].claimant.identity == claimant.identity:
            del self._renewals[name]

    def find_connections(self) -> set[int]:
        """Return the connections for which this node renews. Their clients would not renew at another member."""
        return {each.claimant.link.connection for each in self._renewals.values() if each.claimant.link is not None}

    def close(self, connection: int) -> None:
        """Handle the end of a connection."""
        for name, renewal in list(self._renewals.items()):
            if renewal.claimant.link is not None and renewal.claimant.link.connection == connection:
                del self._renewals[name]

    def tick(self) -> None:
        """Send the commands that are due."""
        self._prolong(even_if_unknown=False)
        for name, renewal in list(self._renewals.items()):
            if name not in self._pending:
                self._pending.add(name)
                self.guard(self._propose, renewal, partial(self._end_renewal, renewal))
        self._raft.flush()

    def _end_renewal(self, renewal: RenewLock, result: Result) -> None:
        self._pending.remove(renewal.name)
        if not is_outage(result) and self._renewals.get(renewal.name) is renewal:
            del self._renewals[renewal.name]

    def _prolong(self, *, even_if_unknown: bool) -> None:
        """Propose ``ProlongLocks`` if it is due. Before a leader's entries are applied, this node may lack locks."""

        def settle(result: Result) -> None:
            if not is_outage(result):  # an unfinished upgrade refuses the command, which ends the attempts as well
                self._settled_term = self._raft.applied_term

        term = self._raft.applied_term
        if term is not None and term == self._settled_term:
            return
        self._settled_term = None
        if (even_if_unknown and term is None) or any(self._locks.find_ending(self._clock() + LOCK_GRACE_MS)):
            self._propose(ProlongLocks(LOCK_GRACE_MS), settle)
        else:
            self._settled_term = term


def is_outage(result: Result) -> bool:
    """Return whether a command has failed because the cluster could not write it in time."""
    return isinstance(result, NacosCoreError) and not isinstance(result, CommandRefused)


class Claimants:
    """The connections of this node that use locks with claimants. Its tasks sleep while the cluster has none.

    It compares the replicated state with the connections, and does not rely on single events. So it also finds a
    claim that was applied after its connection had ended, and repeats a command that was lost.
    """

    def __init__(self, host: Host, writes: Proposer) -> None:
        self._host = host
        self._writes = writes
        self._context = host.context
        self._locks = locks = host.context.state[Locks]
        self._open: dict[int, bool] = {}
        """By connection: whether its client was asked to move to another server."""
        self._sent_away: set[Link] = set()
        """Closed connections with claims, whose clients had to leave this node."""
        self._notices: dict[int, tuple[Waiter, str]] = {}
        """Unsent notifications, by ticket."""
        self._has_notices = trio.Event()
        self._must_check = trio.Event()
        locks.on_turn = lambda waiter: self._note(waiter, "AVAILABLE")
        locks.on_timeout = lambda waiter: self._note(waiter, "TIMEOUT")
        locks.on_link = lambda: self._must_check.set()  # the event is replaced

    def link(self, connection: int) -> Link:
        """Return the link of an open connection, and watch it from now on."""
        self._open.setdefault(connection, False)
        return self._link(connection)

    def is_open(self, connection: int) -> bool:
        """Return whether a connection that has a link is still open."""
        return connection in self._open

    def close(self, connection: int) -> None:
        """Handle the end of a connection."""
        was_redirected = self._open.pop(connection, None)
        if was_redirected is not None and (link := self._link(connection)) in self._locks.links():
            if was_redirected or not self._context.standing.is_current:
                self._sent_away.add(link)
            self._must_check.set()

    async def run_notifications(self) -> None:
        """Notify the waiters of this node, until cancelled."""
        remind_at = trio.current_time()
        while True:
            with trio.move_on_at(remind_at):
                await self._has_notices.wait()
            if trio.current_time() >= remind_at:
                for waiter in self._locks.turns():
                    self._note(waiter, "AVAILABLE")
                remind_at = float("inf")
            notices, self._notices, self._has_notices = self._notices, {}, trio.Event()
            for waiter, notice in notices.values():
                self._push(waiter, notice)
            if notices:
                remind_at = min(remind_at, trio.current_time() + REMINDER_SECONDS)
                self._host.process_events()

    async def run_releases(self) -> None:
        """End the claims of closed connections, and as the leader those of lost members, until cancelled."""
        while True:
            self._must_check = trio.Event()
            try:
                while command := self._find_ended():
                    await self._writes.apply(command)
            except NacosCoreError as error:
                _logger.debug("cannot release the locks of closed connections now: %s", error)
            with trio.move_on_after(limits.LOCK_EXPIRY_SECONDS if self._locks.links() else float("inf")):
                await self._must_check.wait()

    def _find_ended(self) -> DisconnectLocks | None:
        cluster, links = self._context.cluster, self._locks.links()
        own_id, incarnation = cluster.node_id, cluster.incarnation
        self._sent_away = {link for link in self._sent_away if link in links}
        others = {link.node_id for link in links} - {own_id} if self._host.raft.replica.is_leader else ()
        down = {node_id for node_id in others if cluster.state_of(node_id) == "DOWN"}
        closed: list[Link] = []
        lost: list[Link] = []
        for link in links:
            if link.node_id == own_id and link.incarnation == incarnation:
                if link.connection not in self._open:
                    (lost if link in self._sent_away else closed).append(link)
            elif link.node_id == own_id or link.node_id in down:
                lost.append(link)
        if not closed and not lost:
            return None
        ended = tuple((closed or lost)[:LOCKS_EXPIRED_COUNT])
        return DisconnectLocks(ended, 0 if closed else LOCK_GRACE_MS, LOCKS_EXPIRED_COUNT)

    def note_redirect(self, connection: int) -> None:
        """Remember that the client of a connection was asked to move to another server."""
        if connection in self._open:
            self._open[connection] = True

    def _link(self, connection: int) -> Link:
        return Link(self._context.cluster.node_id, self._context.cluster.incarnation, connection)

    def _note(self, waiter: Waiter, notice: str) -> None:
        link = waiter.claimant.link
        if link is not None and link.connection in self._open and link == self._link(link.connection):
            self._notices[waiter.ticket] = waiter, notice
            self._has_notices.set()

    def _push(self, waiter: Waiter, notice: str) -> None:
        (kind, key), claimant = waiter.name, waiter.claimant
        assert claimant.link is not None, "a waiter ends with its connection"
        fields = {"lockKey": key, "lockType": kind, "owner": claimant.name or None, "notificationType": notice}
        connections = self._context.hub.connections
        connections.push(claimant.link.connection, "LockNotificationRequest", "lock", msgspec.json.encode(fields))
