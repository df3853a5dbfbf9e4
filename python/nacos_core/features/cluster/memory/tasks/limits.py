"""The memory limits of all members. Members pass them on and keep them in a file, so a stopped member still counts."""

import logging
from typing import TYPE_CHECKING, Final, TypeAlias

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.consensus.peers.declarations import Notice
from nacos_core.features.cluster.memory.rules import Room
from nacos_core.system.memory import MIB

if TYPE_CHECKING:
    from nacos_core.consensus.raft.configuration import Member
    from nacos_core.server.feature import Host

LIMITS_FILE: Final = "memory-limits.json"

Table: TypeAlias = dict[str, tuple[int, float]]
"""By node id: the first incarnation with this limit, and the limit in MiB."""

_logger = logging.getLogger(__name__)


class KnownLimits(Notice, frozen=True, tag="memory.limits"):
    """All limits that the sender knows."""

    table: Table


class MemberLimits:
    """What this node knows about the memory of all members."""

    def __init__(self, host: Host, memory_bytes: int) -> None:
        self._host, self._replica, self._cluster = host, host.raft.replica, host.cluster
        self.room = Room(memory_bytes)
        """That of the smallest member."""
        self._saved: Table = {}
        self._table: Table = {}
        self._sent: dict[str, Table] = {}
        """The table that each member has received over its present connection."""
        if self._cluster is not None:
            self._saved = self._load()
            self._table = dict(self._saved)
            own_id, own = self._replica.node_id, (host.context.cluster.incarnation, memory_bytes / MIB)
            if own_id not in self._table or self._table[own_id][1] != own[1]:
                self._table[own_id] = own
            self._cluster.listen(KnownLimits, self._handle_known_limits)
            self._cluster.when_connected(self._handle_connected)
            self._find_room()

    def does_leader_check(self) -> bool:
        """Return whether another member leads, and decides about the writes that this node forwards."""
        if self._cluster is None or self._replica.is_leader:
            return False
        return self._cluster.version_of(self._replica.leader_id) is not None

    async def exchange(self) -> None:
        """Follow changes of the members, send the limits to those that lack them, and save them. Call this often."""
        if self._cluster is None:
            return
        self._find_room()
        table = {each.node_id: self._table[each.node_id] for each in self._members() if each.node_id in self._table}
        for member in self._members():
            self._send(member.node_id, table)
        if len(self._members()) > 1 and table != self._saved:
            try:
                await self._host.run_in_thread(self._host.storage.replace, LIMITS_FILE, msgspec.json.encode(table))
                self._saved = table
            except OSError as error:  # the next call tries again
                _logger.debug("cannot save the memory limits of the members: %s", error)

    def _members(self) -> tuple[Member, ...]:
        configuration = self._replica.machine.state.configuration
        return () if configuration is None else configuration.members

    def _send(self, node_id: str, table: Table) -> None:
        assert self._cluster is not None, "only a cluster has other members"
        is_wanted = node_id != self._replica.node_id and self._sent.get(node_id) != table
        if is_wanted and self._cluster.is_connected(node_id) and self._cluster.send(node_id, KnownLimits(table)):
            self._sent[node_id] = table

    def _find_room(self) -> None:
        found = [
            Room(int(self._table[each.node_id][1] * MIB), each.address)
            for each in self._members()
            if each.node_id in self._table
        ]
        self.room = min(found, default=self.room)

    def _handle_connected(self, node_id: str) -> None:
        self._sent.pop(node_id, None)
        self._send(node_id, dict(self._table))

    def _handle_known_limits(self, sender_id: str, notice: KnownLimits) -> None:
        for node_id, limit in notice.table.items():
            if node_id == sender_id:
                self._table[node_id] = limit
            elif node_id != self._replica.node_id:
                self._table[node_id] = max(limit, self._table.get(node_id, limit))
        self._find_room()

    def _load(self) -> Table:
        try:
            return msgspec.json.decode(self._host.storage.read(LIMITS_FILE), type=Table)
        except FileNotFoundError:
            return {}
        except (OSError, *DECODING_ERRORS) as error:
            _logger.warning("cannot read %s, so the limits of stopped members may be unknown: %s", LIMITS_FILE, error)
            return {}
