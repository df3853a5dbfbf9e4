"""The step of the stage ``steps`` that starts no rollout of a content which does not parse.

A running application often ignores such a version and stays healthy, so every step would pass. Its next start fails.
"""

from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING

import trio

from nacos_core.errors import ConfigRefused, NacosCoreError, NotReady, Overloaded
from nacos_core.features.config.change_sets import find_filler
from nacos_core.features.config.edits import ConfigEdit, find_config_edits
from nacos_core.features.config.gray_commands import WithGray
from nacos_core.features.config.refills import Refill
from nacos_core.features.config.tasks.validation import SchemaProcess
from nacos_core.features.config.templates.tasks.places import asks_for_force
from nacos_core.formats.content_types import format_of
from nacos_core.formats.validation.schema import TYPES, Subject, ValidationResult, build_refusal
from nacos_core.server.background import BUSY

if TYPE_CHECKING:
    from nacos_core.features.values.filling import Filler
    from nacos_core.server.feature import Host
    from nacos_core.server.writes import Request, Write


class SyntaxGuard:
    """Checks the contents of rollouts, whatever ``--config-validation`` says. Its process runs only meanwhile."""

    def __init__(self, host: "Host") -> None:
        self._context = host.context
        self._process = SchemaProcess(host.open_process)
        self._turn = trio.Lock()

    def check(self, write: "Write") -> bool:
        """Hold the start of a rollout until its content is checked."""
        if not isinstance(write.command, WithGray):
            return True
        if not self._context.background.start(partial(self._decide, write)):
            raise Overloaded(BUSY)
        return False

    async def check_all(self, request: "Request | None", writes: Sequence["Write"]) -> None:
        """Raise ``ConfigRefused`` if an apply in steps has a content that does not parse."""
        if writes and writes[0].plan is not None:
            await self._inspect(writes[0])

    async def _decide(self, write: "Write") -> None:
        refusal: NacosCoreError | None = NotReady("the node is stopping")
        try:
            await self._inspect(write)
            refusal = None
        except NacosCoreError as error:
            refusal = error.with_traceback(None)
        finally:
            write.resume(refusal)

    async def _inspect(self, write: "Write") -> None:
        if write.request is not None and asks_for_force(write.request):
            return
        state = self._context.state
        filler = find_filler(write.command, state)
        async with self._turn:
            try:
                for edit in find_config_edits(write.command, state):
                    if (subject := self._plan(edit, filler)) is not None:
                        await self._check(subject, write)
            finally:
                await self._process.close()

    def _plan(self, edit: ConfigEdit, filler: "Filler") -> Subject | None:
        new = None if isinstance(edit, Refill) else edit.new_version(self._context.hub.configs)
        if new is None or new.encrypted_data_key or (type := format_of(edit.data_id, new.type)) not in TYPES:
            return None
        content = filler.fill(edit.key, new.content, new.type).content if new.is_template else new.content
        return Subject(*edit.key, type=type, schema="", content=content, sets_schema=False)

    async def _check(self, subject: Subject, write: "Write") -> None:
        is_long = len(subject.content) > TYPES[subject.type]
        verdict, why = (ValidationResult.UNKNOWN, "it is too long") if is_long else await self._process.check(subject)
        if verdict is ValidationResult.TYPE:
            remedy = "Correct it, or roll it out all the same with --force (parameter force=true)"
            raise ConfigRefused(f"{build_refusal(subject, verdict, why)}. {remedy}")
        if verdict is ValidationResult.UNKNOWN:
            write.warnings += (str(build_refusal(subject, verdict, why)),)
