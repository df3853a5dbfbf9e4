"""The rules for beginning and following an era. ``simulation/invariants.py`` checks Raft within each era."""

from typing import Final

import trio

from nacos_core.consensus.raft.state import Role
from nacos_core.features.cluster.sites.tasks.promotions import BEGIN_SECONDS
from simulation.invariants import Violation
from simulation.nodes.machine import Process

ORDER_SECONDS: Final = 3 * BEGIN_SECONDS
"""The time within which an order leads to its campaign."""


class EraInvariants:
    """The promises about forced promotions that hold after every step."""

    def __init__(self) -> None:
        self.retired_ids: set[str] = set()
        """The machines whose removal all members have stored."""
        self._orders: list[tuple[str, float]] = []
        """Site and time of each order that has not led to a campaign yet."""
        self._campaigns: set[tuple[str, int]] = set()

    def on_ordered(self, site: str) -> None:
        """Record that a person forces the promotion of a site."""
        self._orders.append((site, trio.current_time()))

    def on_stepped(self, process: Process) -> None:
        """Check a node after one of its steps."""
        machine = process.replica.machine
        if machine.state.role is Role.CANDIDATE and machine.is_outdated:
            self._check_ordered(process, machine.current_term)
        configuration = machine.state.configuration
        if configuration is not None and configuration.takeovers and process.node_id not in self.retired_ids:
            takeover = configuration.takeovers[-1]
            if self.retired_ids.issuperset(takeover.supporter_ids):
                raise Violation("Retired Machines Replace Nothing", f"{process.node_id} follows {takeover}")

    def _check_ordered(self, process: Process, term: int) -> None:
        if (process.node_id, term) in self._campaigns:
            return
        self._campaigns.add((process.node_id, term))
        site, since = process.node.settings.site, trio.current_time() - ORDER_SECONDS
        order = next((each for each in self._orders if each[0] == site and each[1] >= since), None)
        if order is None:
            raise Violation("Only a Person Promotes", f"{process.node_id} campaigns for term {term} without an order")
        self._orders.remove(order)
