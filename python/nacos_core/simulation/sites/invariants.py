"""Raft's invariants across forced promotions, which give up Leader Completeness on purpose."""

from nacos_core.consensus.raft.eras import era_of
from nacos_core.consensus.raft.messages import ReplicaMessage
from nacos_core.simulation.interfaces import Process
from nacos_core.simulation.invariants import Invariants, Violation


class FirstEraInvariants(Invariants):
    """Checks all rules until the first forced promotion, and afterwards that no term has two leaders."""

    def __init__(self) -> None:
        super().__init__()
        self.is_over = False
        """Whether a later era has begun."""
        self._leader_ids: dict[int, str] = {}

    def on_started(self, process: Process) -> None:
        """See ``Invariants``."""
        if not self.is_over:
            super().on_started(process)

    def on_stopped(self, process: Process) -> None:
        """See ``Invariants``."""
        if not self.is_over:
            super().on_stopped(process)

    def on_sending(self, process: Process, to: str, message: ReplicaMessage) -> None:
        """See ``Invariants``."""
        if not self.is_over:
            super().on_sending(process, to, message)

    def on_stepped(self, process: Process) -> None:
        """See ``Invariants``."""
        term, node_id = process.log.term, process.node_id
        self.is_over |= era_of(term) > 0
        if not self.is_over:
            super().on_stepped(process)
        elif process.replica.is_leader and (other := self._leader_ids.setdefault(term, node_id)) != node_id:
            raise Violation("Election Safety", f"{node_id} leads in term {term}, and so did {other}")
