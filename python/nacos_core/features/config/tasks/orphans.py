"""Ends the gray releases of removed configurations, before the command that removed them is answered."""

import logging
from functools import partial
from typing import TYPE_CHECKING

from nacos_core.errors import NacosCoreError, OutcomeUnknown
from nacos_core.features.config.orphans import build_endings

if TYPE_CHECKING:
    from nacos_core.features.config.commands import RemoveGray
    from nacos_core.replication.commands import Command
    from nacos_core.replication.proposals import Complete, Propose, Result
    from nacos_core.server.context import Context

_logger = logging.getLogger(__name__)


class OrphanRemover:
    """A step on the way to the log. It reads the history, so it needs no list of the commands that remove."""

    def __init__(self, context: "Context", propose: "Propose") -> None:
        self._context = context
        self._configs = context.hub.configs
        self._propose = propose

    def propose(self, command: "Command", complete: "Complete") -> None:
        """Propose a command like ``RaftDriver.propose``. ``complete`` gets ``OutcomeUnknown`` if a release remains."""
        self._propose(command, partial(self._follow_up, command, complete, self._configs.last_event_id))

    def _follow_up(self, command: "Command", complete: "Complete", after_id: int, result: "Result") -> None:
        if isinstance(result, NacosCoreError) or not self._configs.gray_count():
            complete(result)
            return
        endings = build_endings(self._configs, command.unwrap(), after_id)
        if not endings:
            complete(result)
            return
        waiting_count = len(endings)

        def note(ending: "RemoveGray", outcome: "Result") -> None:
            nonlocal waiting_count, result
            release = f"the gray release {ending.name} of the removed {'/'.join(ending.key)}"
            if isinstance(outcome, NacosCoreError):
                remedy = "stop it with `nacos-core config gray stop`"
                result = OutcomeUnknown(f"the change was made, but {release} may still run ({outcome}): {remedy}")
                _logger.warning("%s", result)
            else:
                _logger.info("ended %s", release)
            waiting_count -= 1
            if not waiting_count:
                complete(result)

        gate = self._context.gate
        for each in endings:
            self._propose(each if gate is None else gate.admit_consequence(each), partial(note, each))
