"""Validates contents against their type and JSON Schema before they go into the log.

Only the node that receives a request validates it. The other nodes apply the log as it is, so the result of a
validation never affects the meaning of the log.
"""

import logging
from collections.abc import Iterator, Sequence
from functools import partial

from msgspec.structs import replace

from nacos_core.common.strictness import Strictness
from nacos_core.errors import Busy, NotReady
from nacos_core.features.config.change_sets import find_filler
from nacos_core.features.config.edits import ConfigEdit, find_config_edits
from nacos_core.features.config.refills import Refill
from nacos_core.features.config.releases import STEP
from nacos_core.features.config.subjects import plan_check, plan_stored_check
from nacos_core.features.config.tasks.verdicts import Verdicts, find_deadline
from nacos_core.features.values.filling import Filler
from nacos_core.features.values.state import Values
from nacos_core.formats.validation.schema import DOCUMENT_TYPES, Subject, ValidationResult, build_refusal, is_schema
from nacos_core.server.context import Context
from nacos_core.server.steps import Pause, Write

_logger = logging.getLogger(__name__)


class ContentValidator:
    """The step of the stage ``validation``. ``--config-validation`` concerns the contents without a schema."""

    def __init__(self, context: Context) -> None:
        self._context, self._strictness = context, context.settings.config_validation
        self._state, self._hub = context.state, context.hub

    def check(self, writes: Sequence[Write]) -> Iterator[Pause]:
        """Validate the contents of writes, which start only if all are valid.

        Raises:
            ConfigRefused: a content is invalid.
            Busy, NotReady: the node has no verdict.
        """
        deadline = None
        for write in writes:
            if not (edits := find_config_edits(write.command, self._state)):
                continue
            filler = find_filler(write.command, self._state)
            for edit in edits:
                if (subject := self._plan(edit, filler)) is None:
                    yield None
                    continue
                is_single = len(writes) == len(edits) == 1
                deadline = deadline or find_deadline(self._context, write.request if is_single else None)
                yield partial(self._validate, subject, edit, deadline)
                for each in self._plan_releases(subject, edit, edits):
                    yield partial(self._validate, each, edit, deadline)

    def _plan_releases(self, subject: Subject, edit: ConfigEdit, edits: Sequence[ConfigEdit]) -> Iterator[Subject]:
        """Yield the checks of the gray releases that get another schema, unless they may change or end with it."""
        configs, key = self._hub.configs, edit.key
        if not subject.sets_schema or ((formal := configs.get(*key)) and formal.schema == subject.schema):
            return
        names = [each.name for each in configs.grays(*key) if each.kind != STEP]
        for name in names if names and sum(each.key == key for each in edits) == 1 else ():
            if found := plan_stored_check(configs, key, name, subject.schema):
                yield replace(found, sets_schema=True)

    def _plan(self, edit: ConfigEdit, filler: Filler) -> Subject | None:
        if isinstance(edit, Refill) or self._strictness is Strictness.OFF:  # a value cannot break the syntax
            new = edit.new_version(self._hub.configs)
            if new is None or not is_schema(new.schema):
                return None
        return plan_check(self._hub, edit, filler)

    async def _validate(self, subject: Subject, edit: ConfigEdit, deadline: float) -> None:
        try:
            verdict, why = await self._context.own(Verdicts).find(subject, deadline)
        except (Busy, NotReady) as error:
            if self._strictness is not Strictness.WARN or is_schema(subject.schema):
                raise
            _logger.warning("validation failed: %s config=%s/%s/%s", error, *edit.key)
            return
        if verdict is ValidationResult.FITS and subject.evading_type:
            verdict, why = ValidationResult.EVADED, subject.evading_type
        if verdict is ValidationResult.FITS:
            return
        refused = build_refusal(subject, verdict, why)
        if self._strictness is Strictness.ERROR or (
            _is_enforced(subject, verdict) and (not isinstance(edit, Refill) or await self._fits_now(edit, deadline))
        ):
            raise refused
        if self._strictness is Strictness.WARN:
            _logger.warning("validation failed: %s config=%s/%s/%s", refused, *edit.key)

    async def _fits_now(self, edit: ConfigEdit, deadline: float) -> bool:
        """Return whether a template passes its check with the stored values. Otherwise it would block them all."""
        if (subject := self._plan(edit, Filler(self._state[Values]))) is None:
            return False
        return (await self._context.own(Verdicts).find(subject, deadline))[0] is ValidationResult.FITS


def _is_enforced(subject: Subject, verdict: ValidationResult) -> bool:
    """Return whether a failed check concerns a schema. A stored one that is invalid has never checked anything."""
    if verdict is ValidationResult.SCHEMA:
        return subject.sets_schema
    return bool(subject.schema) and (subject.type in DOCUMENT_TYPES or bool(subject.evading_type))
