"""The conditions of an operator that a command cannot carry. ``Guarded`` checks them again in the log.

The ``casMd5`` of Nacos suits any absent configuration, and that of a promotion says nothing of the formal version.
"""

from typing import TYPE_CHECKING

from nacos_core import limits
from nacos_core._core import HttpRequest
from nacos_core.common.names import KEEP_BASE_HEADER, Key
from nacos_core.common.objections import Objection, is_confirmed
from nacos_core.common.wording import action
from nacos_core.domain.config.contents import NO_CONTENT_MD5
from nacos_core.errors import CasMismatch
from nacos_core.features.changes.review.api.base_guard import find_bases
from nacos_core.features.changes.review.state import PENDING, Reviews
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.gray_commands import PromoteGray
from nacos_core.features.config.releases import find_formal_change, find_release
from nacos_core.server.review_terms import wants_review
from nacos_core.system.clock import timestamp

if TYPE_CHECKING:
    from nacos_core.replication.proposals import Result
    from nacos_core.replication.state_machine import StateMachine
    from nacos_core.server.steps import Request, Write


class StrictConditions:
    """A step of the stage ``validation``. It comes before the gate, which may keep the write."""

    def __init__(self, state: StateMachine) -> None:
        self._state, self._configs = state, state.hub.configs

    def check(self, write: Write) -> None:
        """Raise ``CasMismatch`` if the content from which a write was computed has been removed."""
        request = write.request
        if isinstance(write.command, PromoteGray) and isinstance(request, HttpRequest):
            self._check_promotion(write, write.command, request)
        if request is None or KEEP_BASE_HEADER not in request.headers:
            return
        for base in find_bases(write):
            is_absent = base.md5 not in ("", NO_CONTENT_MD5) and not self._configs.md5(*base.key)
            if is_absent and not self._may_be_planned(request, base.key) and (refusal := self._blame(base.key)):
                raise refusal
        if isinstance(write.command, PublishConfig) and write.command.cas_md5 not in ("", NO_CONTENT_MD5):
            self._explain_mismatch(write, write.command.key)
            if self._configs.md5(*write.command.key):
                write.seen_md5 = write.command.cas_md5

    def _check_promotion(self, write: Write, promotion: PromoteGray, request: HttpRequest) -> None:
        release = find_release(self._configs, promotion.key, promotion.name)
        if request.parameters.get("keepBase", "").lower() == "false":
            return
        if release is not None and (change := find_formal_change(self._configs, promotion.key, release)):
            user = f" by {change.user}" if change.user else ""
            event = f"was changed{user} at {timestamp(change.time).partition('.')[0]}Z, after the gray release began"
            text = f"{promotion.data_id} {event}, and a promotion would undo that"
            history = action("config history", promotion.data_id)
            remedy = t"see {history}, stop the release, and start a new one that has that change"
            write.findings.objections.append(Objection.of("undoes-change", text, remedy, "/".join(promotion.key)))
        if not is_confirmed("undoes-change", write.confirmed):
            write.seen_md5 = self._configs.md5(*promotion.key)

    def _may_be_planned(self, request: Request, key: Key) -> bool:
        """Return whether the MD5 may be that of a planned content. The gate compares those."""
        pending = (each for each in self._state[Reviews] if each.stage in PENDING)
        creations = (edit for each in pending for edit in each.edits if edit.before is None)
        return wants_review(request) and any(edit.key == key for edit in creations)

    def _explain_mismatch(self, write: Write, key: Key) -> None:
        complete = write.complete

        def explain(result: Result) -> None:
            complete((self._blame(key) or result) if isinstance(result, CasMismatch) else result)

        write.complete = explain

    def _blame(self, key: Key) -> CasMismatch | None:
        """Return the refusal that names the last change of a formal version; None if the history has none."""
        for event in self._configs.history(*key, 0, limits.HISTORY_PAGE_SIZE_MAX)[1]:
            if event.gray is None:
                id = self._state[ChangeStore].find_id(f"change-{event.id}")
                return CasMismatch.after(id, key[2], is_removed=event.operation == "D")
        return None
