"""Client counts of all members, and redirection of clients to other members."""

import logging
from collections.abc import Callable
from itertools import islice
from typing import TYPE_CHECKING

from nacos_core import limits
from nacos_core._core import Hub, __version__
from nacos_core.consensus.membership.loads import DONE, ClientCount, CountClients, MemberReport, RedirectClients
from nacos_core.consensus.membership.requests import Done
from nacos_core.consensus.raft.replica import Replica
from nacos_core.errors import NotReady
from nacos_core.server.clients.queries import ask_each
from nacos_core.server.readiness.driver import MemberHealth
from nacos_core.server.samples import Samples
from nacos_core.system.resources import resident_bytes, system_load

if TYPE_CHECKING:
    from nacos_core.consensus.membership.driver import ClusterDriver
    from nacos_core.consensus.peers.handshake import Identity

_logger = logging.getLogger(__name__)


class Loads:
    """The client counts of this node and all others.

    Args:
        cluster: None for a single node.
        others: returns the live members except this node.
    """

    def __init__(
        self,
        *,
        hub: Hub,
        replica: Replica,
        cluster: ClusterDriver | None,
        others: Callable[[], list[str]],
        is_serving: Callable[[], bool],
        samples: Samples,
        standing: MemberHealth,
    ) -> None:
        self._hub = hub
        self._replica = replica
        self._node_id = replica.node_id
        self._cluster = cluster
        self._others = others
        self._is_serving = is_serving
        self._samples = samples
        self._standing = standing
        if cluster is not None:
            cluster.answer(CountClients, self._handle_count_clients)
            cluster.answer(RedirectClients, self._handle_redirect_clients)

    async def everywhere(self) -> dict[str, ClientCount]:
        """Return the counts by member id, without members that do not serve clients or do not respond in time."""
        counts = {self._node_id: self._count_local()}
        if self._cluster is not None:
            counts |= await ask_each(self._cluster, self._others(), CountClients(), limits.OBSERVE_SECONDS)
        return dict(sorted(counts.items()))

    async def redirect_clients(self, node_id: str, takers: dict[str, int]) -> None:
        """Make a member redirect some of its clients. ``takers`` maps ``ip:port`` to a number of clients.

        Raises:
            PeerUnreachable, Overloaded, CallRefused: no client was redirected.
            OutcomeUnknown: the member did not respond in time.
        """
        if node_id == self._node_id:
            self._redirect(takers)
        else:
            assert self._cluster is not None, "only a cluster has other members"
            await self._cluster.ask(node_id, RedirectClients(takers), limits.OBSERVE_SECONDS)

    def _handle_count_clients(self, peer: Identity, request: CountClients) -> ClientCount:
        if not self._is_serving():
            raise NotReady("this node is starting or stopping")
        return self._count_local()

    def _handle_redirect_clients(self, peer: Identity, request: RedirectClients) -> Done:
        self._redirect(request.takers)
        return DONE

    def _count_local(self) -> ClientCount:
        counts, load = self._hub.counts(), system_load()
        replica = self._replica
        report = MemberReport(
            version=__version__,
            term=replica.machine.current_term,
            commit_index=replica.commit_index,
            applied_index=replica.last_applied,
            memory_bytes=resident_bytes(),
            stalls_count=sum(each.stalls for each in self._samples.kept),
        )
        return ClientCount(counts["clients"], counts["connections"], load["load"], load["cpu"], report)

    def _redirect(self, takers: dict[str, int]) -> None:
        clients = iter(self._hub.connections.clients())
        for address, count in takers.items():
            _logger.info("redirecting clients: count=%d target=%s", count, address)
            self._standing.redirect(islice(clients, max(0, count)), address)
