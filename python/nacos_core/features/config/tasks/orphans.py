"""Ends the gray releases of removed configurations, before the command that removed them is answered."""

import logging
from functools import partial
from typing import TYPE_CHECKING

from nacos_core.errors import NacosCoreError, OutcomeUnknown
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.orphans import attribute, build_endings

if TYPE_CHECKING:
    from nacos_core.features.config.commands import RemoveGray
    from nacos_core.replication.commands import Command
    from nacos_core.replication.proposals import Complete, Result
    from nacos_core.server.context import Context
    from nacos_core.server.writes import Write

_logger = logging.getLogger(__name__)


class OrphanRemover:
    """The step of the stage ``orphans``. It reads the history, so it needs no list of the commands that remove."""

    def __init__(self, context: "Context") -> None:
        self._writes = context.writes
        self._configs = context.hub.configs

    def watch(self, write: "Write") -> bool:
        """Delay the result of a write until its orphans have ended. It becomes ``OutcomeUnknown`` if one remains."""
        command, configs = write.command, self._configs
        if type(command) is PublishConfig and not (configs.gray_count() and configs.grays(*command.key)):
            return True  # it removes nothing, and its key has no orphans that a new configuration could inherit
        write.complete = partial(self._follow_up, command, write.complete, configs.last_event_id)
        return True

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

        for each in endings:
            self._writes.propose_as("consequence", attribute(self._configs, each), partial(note, each))
