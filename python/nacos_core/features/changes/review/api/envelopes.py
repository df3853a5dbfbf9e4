"""The step of the stage ``admission`` that notes the revisions before the checks, and later wraps the command."""

from collections.abc import Iterator, Sequence
from functools import partial
from typing import Final

import msgspec

from nacos_core.common.names import REQUEST_ID_HEADER, RETRY_HEADER
from nacos_core.common.strictness import Strictness
from nacos_core.domain.releases import CHECKS_IN_THE_LOG
from nacos_core.features.changes.review.commands.checked import Checked, Unchanged
from nacos_core.features.changes.review.commands.decisions import ApproveRequest
from nacos_core.features.changes.review.revisions import Reading, Resources, Revisions
from nacos_core.features.changes.review.state import needs_checks
from nacos_core.features.config.change_sets import ApplyChanges
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.edits import ConfigEdit, find_config_edits
from nacos_core.features.config.gray_commands import PromoteGray
from nacos_core.features.config.questioned import is_questioned
from nacos_core.replication.applied_requests import RequestId
from nacos_core.replication.commands import Command, encode
from nacos_core.replication.versions import VersionState
from nacos_core.server.authorization import may_view
from nacos_core.server.context import Context
from nacos_core.server.forecasts import read_seen
from nacos_core.server.retries import identify
from nacos_core.server.steps import Batch, Write

_OF_PLAIN: Final = Revisions("")
"""The configuration has no schema, and is neither encrypted nor a template."""


class Envelopes:
    """Puts writes into ``Checked``."""

    def __init__(self, context: Context) -> None:
        self._context, self._state = context, context.state
        self._checks_all_types = context.settings.config_validation is not Strictness.OFF

    def concerns(self, pending: Write | Batch) -> bool:
        """Return whether a write may need that. A bare publication says that it has found nothing to check."""
        if isinstance(pending, Batch):
            return pending.publications.has_header(REQUEST_ID_HEADER)
        if pending.origin == "node":  # nothing checks it, so only a publication must not be bare
            return type(pending.command) is PublishConfig
        is_checked = pending.request is not None or bool(find_config_edits(pending.command, self._state))
        return is_checked and not pending.is_dry_run

    def check(self, writes: Sequence[Write]) -> Iterator[None]:
        """Read the present state of all that the writes concern."""
        first = writes[0]
        is_bound = bool(read_seen(first.request))
        is_own = first.request is not None and (is_questioned(first) or isinstance(first.command, ApproveRequest))
        reading = Reading(self._state, has_open_changes=is_own or is_bound)
        wrap = partial(self._wrap, reading, is_own=is_own or is_bound, is_bound=is_bound)
        attempt = self._context.retries.find(first.request) if first.skips_unchanged else None
        if attempt is not None and self._state[VersionState].used >= CHECKS_IN_THE_LOG:
            id = RequestId(attempt.key, attempt.name, is_whole=True, state="unchanged", names_change=False)
            first.findings.if_unchanged = Unchanged(id)
        for write in writes:
            write.envelope = wrap
            write.reads_content = is_bound or isinstance(write.command, PromoteGray)
            for key in Resources().add(self._state, write.command).keys:
                reading.add(key)
                yield

    def wrap_batch(self, batch: Batch) -> bool:
        """Give the publications of our own clients their request ids. Retries go to their handler."""
        publications = batch.publications
        if publications.has_header(RETRY_HEADER):
            return False
        if self._state[VersionState].used >= CHECKS_IN_THE_LOG:
            for number, entry in enumerate(batch.entries):
                if REQUEST_ID_HEADER in (request := publications.request(number)).headers:
                    attempt = identify(request, self._context.name_action())
                    id = RequestId(attempt.key, attempt.name, is_whole=True, state="done", names_change=False)
                    batch.entries[number] = encode(Checked(msgspec.Raw(entry), _OF_PLAIN, id))
        return True

    def _wrap(self, reading: Reading, write: Write, command: Command, *, is_own: bool, is_bound: bool) -> Command:
        if self._state[VersionState].used < CHECKS_IN_THE_LOG:
            return command
        request, has_types = self._identify(write), is_own or self._checks_all_types
        is_ordinary = not (request or has_types or write.reads_content or write.forced)
        if is_ordinary and type(command) is PublishConfig and not needs_checks(reading.find_formal(command.key)):
            return command  # the core applies those by itself
        resources = Resources().add(self._state, command)
        open_changes = reading.list_open_changes(resources.keys) if is_own else None
        has_contents = write.reads_content or bool(open_changes)  # their fate depends on the contents
        digest = reading.digest(resources.keys, has_types=has_types, has_contents=has_contents)
        # The count rises with each part of a bulk write.
        others_count = reading.others_count if is_bound and resources.has_others and not write.is_part else None
        revisions = Revisions(digest, has_types, has_contents, open_changes, others_count)
        return Checked(msgspec.Raw(encode(command)), revisions, request, write.forced)

    def _identify(self, write: Write) -> RequestId | None:
        if write.request is None or (attempt := self._context.retries.find(write.request)) is None:
            return None
        # For a user who may only write, "unchanged" would confirm a guess of the content.
        is_named = not isinstance(write.given, ConfigEdit) or may_view(self._context, write.request, write.given.key)
        state = "unchanged" if is_named and isinstance(write.given, ConfigEdit | ApplyChanges) else "done"
        return RequestId(attempt.key, attempt.name, not write.is_part, state, is_named)
