"""Ends the gray releases of removed configurations, before the command that removed them is answered."""

import logging
from functools import partial
from typing import TYPE_CHECKING

from nacos_core.common.wording import action
from nacos_core.errors import NacosCoreError, OutcomeUnknown
from nacos_core.features.changes.store.commands import PartOf
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.commands import PublishConfig, RemoveConfig
from nacos_core.features.config.gray_commands import RemoveGray
from nacos_core.features.config.orphans import attribute, build_endings, has_removal
from nacos_core.replication.commands import Command

if TYPE_CHECKING:
    from nacos_core.replication.proposals import Complete, Result
    from nacos_core.server.context import Context
    from nacos_core.server.receipts import Request
    from nacos_core.server.steps import Write

_logger = logging.getLogger(__name__)


class OrphanRemover:
    """The step of the stage ``orphans``. It reads the history, so it needs no list of the commands that remove."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._writes = context.writes
        self._configs = context.hub.configs

    def watch(self, write: Write) -> None:
        """Delay the result of a write until its orphans have ended. It becomes ``OutcomeUnknown`` if one remains."""
        command, configs = write.command, self._configs
        if type(command) is PublishConfig and not (configs.gray_count() and configs.grays(*command.key)):
            return  # it removes nothing, and its key has no orphans that a new configuration could inherit
        write.complete = partial(self._follow_up, command, write.request, write.complete, configs.last_event_id)

    def _follow_up(
        self, command: Command, request: Request | None, complete: Complete, after_id: int, result: Result
    ) -> None:
        if isinstance(result, NacosCoreError) or not self._configs.gray_count():
            complete(result)
            return
        endings = build_endings(self._configs, command.unwrap(), after_id)
        if not endings:
            complete(result)
            return
        waiting_count, removal, own_name = len(endings), command.unwrap(), ""
        if isinstance(removal, RemoveConfig) and not has_removal(self._configs, removal.key, after_id):
            own_name = self._context.name_action()  # there was no formal version, so the endings are the whole change

        def note(ending: RemoveGray, outcome: Result) -> None:
            nonlocal waiting_count, result
            release = f"the gray release {ending.name} of the removed {'/'.join(ending.key)}"
            if isinstance(outcome, NacosCoreError):
                remedy = t"stop it with {action('config gray stop')}"
                result = OutcomeUnknown(t"the change was made, but {release} may still run ({outcome}): {remedy}")
                _logger.warning("%s", result)
            else:
                _logger.info("ended %s", release)
            waiting_count -= 1
            if not waiting_count:
                if own_name:
                    self._add_to_receipt(request, own_name)
                complete(result)

        for each in endings:
            if own_name:
                part: Command = PartOf(each, own_name, "gray", each.source_user, each.message)
            else:
                part = attribute(self._configs, each)
            self._writes.propose_as("consequence", part, partial(note, each))

    def _add_to_receipt(self, request: Request | None, name: str) -> None:
        if (draft := self._writes.receipts.find(request)) is not None:
            record = self._context.state[ChangeStore].find(name)
            draft.changes[record.id if record else ""] = "done"
