"""Adds the remedy of a cluster with a standby site to the troubles and refusals of a member that has no leader."""

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from nacos_core.common.wording import Message, action
from nacos_core.consensus.raft.pending_writes import Observed
from nacos_core.errors import NacosCoreError, NotReady
from nacos_core.system.troubles import Trouble

if TYPE_CHECKING:
    from nacos_core.consensus.raft.driver import RaftDriver
    from nacos_core.replication.proposals import Complete


def name_promotion(trouble: Trouble, standby_site: str) -> Trouble:
    """Return a trouble of a lost majority with the promotion as a further remedy, if there is a standby site."""
    return trouble.reword(_add_advice(trouble, standby_site)) if standby_site else trouble


def _add_advice(text: Message, standby_site: str) -> Message:
    command = action("cluster promote", standby_site, force=True)
    return t"{text}; if the primary site has lost its majority, run {command} at a member of {standby_site}"


class AdvisingConsensus:
    """A ``Consensus`` whose refusals name the promotion."""

    def __init__(self, raft: RaftDriver) -> None:
        self._raft, self._replica = raft, raft.replica

    def propose(self, entry: bytes, complete: Complete) -> None:
        """See ``Consensus``."""
        self._raft.propose(entry, complete if self._replica.leader_id else self._advise_write(complete))

    def propose_all(self, entries: Sequence[bytes], completes: Sequence[Complete]) -> None:
        """See ``Consensus``."""
        self._raft.propose_all(entries, completes if self._replica.leader_id else [*map(self._advise, completes)])

    def read(self, confirmed: Callable[[NacosCoreError | None], None]) -> None:
        """See ``Consensus``."""
        self._raft.read(self._advise(confirmed))

    def flush(self) -> None:
        """See ``Consensus``."""
        self._raft.flush()

    def _advise_write(self, complete: Complete) -> Complete:
        advised = self._advise(complete)
        return Observed(advised, complete.on_applied) if type(complete) is Observed else advised

    def _advise[T](self, complete: Callable[[T | NacosCoreError], None]) -> Callable[[T | NacosCoreError], None]:
        def complete_with_advice(result: T | NacosCoreError) -> None:
            machine = self._replica.machine
            if type(result) is NotReady and not self._replica.leader_id and not machine.is_outdated:
                configuration = machine.state.configuration
                if configuration is not None and configuration.standby_site:
                    result = NotReady(_add_advice(str(result), configuration.standby_site))
            complete(result)

        return complete_with_advice
