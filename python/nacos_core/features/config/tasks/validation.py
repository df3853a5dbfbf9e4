"""Validates contents against their type and JSON Schema before they go into the log, in separate processes.

Only the node that receives a request validates it. The other nodes apply the log as it is, so the result of a
validation never affects the meaning of the log. There are two processes, so that small contents never wait for a slow
check. Each starts when it is first needed.
"""

import logging
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from hashlib import sha256
from importlib.util import find_spec
from math import inf
from typing import Final

import msgspec
import trio

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.strictness import Strictness
from nacos_core.errors import ConfigRefused, NacosCoreError, NotReady, Overloaded
from nacos_core.features.config.change_sets import find_filler
from nacos_core.features.config.edits import ConfigEdit, find_config_edits
from nacos_core.features.config.refills import Refill
from nacos_core.features.config.subjects import plan_check
from nacos_core.features.values.filling import Filler
from nacos_core.features.values.state import Values
from nacos_core.formats.validation import schema_protocol as protocol
from nacos_core.formats.validation.schema import (
    DOCUMENT_TYPES,
    VALIDATION_SLOW_BYTES_MAX,
    Subject,
    ValidationResult,
    build_refusal,
    is_schema,
)
from nacos_core.replication.state_machine import StateMachine
from nacos_core.server.helper_processes import KeptProcess, ProcessEnded
from nacos_core.server.steps import Pause, Write
from nacos_core.system.services import OpenProcess

SCHEMA_ANSWER_SECONDS: Final = 15.0
"""Timeout for a response of the validation process. On a busy machine a check takes longer than its processor time."""
CHECKS_SECONDS: Final = 300.0
"""Timeout for the validation of all contents of one request."""
CHECKS_WAITING_COUNT_MAX: Final = 1024
"""Contents that wait for validation."""
CHECKS_WAITING_BYTES_MAX: Final = 64 * 1024 * 1024
"""Total size of contents that wait for validation. A single content may be larger."""
FITTING_COUNT_MAX: Final = 16_384
"""Contents that are remembered as valid. Each takes about 130 bytes."""

_logger = logging.getLogger(__name__)

_STOPPING: Final = "the node is stopping"
_LIBRARY_MISSING: Final = "this server has no library for schemas: install nacos-core[schema]"

Verdict = tuple[ValidationResult, str]
Done = Callable[[NacosCoreError | None], None]
Check = Callable[["SchemaProcess"], Awaitable[NacosCoreError | None]]


class SchemaProcess(KeptProcess):
    """A validation process."""

    def __init__(self, open_process: OpenProcess) -> None:
        super().__init__(protocol.load_program(), open_process, protocol.SCHEMA_CPU_SECONDS)

    async def check(self, subject: Subject) -> Verdict:
        """Return the verdict and its reason. Cancellation ends the process."""
        if subject.schema and self._process is None and find_spec("jsonschema_rs") is None:
            return ValidationResult.SCHEMA, _LIBRARY_MISSING
        try:
            with trio.move_on_after(SCHEMA_ANSWER_SECONDS):
                return protocol.read_answer(await self.ask(protocol.write_request(subject)))
        except ProcessEnded as ended:
            return ValidationResult.UNKNOWN, protocol.explain_exit(ended.code)
        except (OSError, *DECODING_ERRORS) as error:
            return ValidationResult.UNKNOWN, str(error)
        return ValidationResult.UNKNOWN, f"the validation process did not respond within {SCHEMA_ANSWER_SECONDS:g} s"


class _Queue:
    """Queue of edits that wait for validation, with its own process."""

    def __init__(self, process: SchemaProcess) -> None:
        self.process = process
        self.add, self.waiting = trio.open_memory_channel[tuple[Check, Done]](CHECKS_WAITING_COUNT_MAX)
        self.waiting_bytes = 0


class ContentValidator:
    """The step of the stage ``validation``.

    Args:
        strictness: concerns the contents without a schema.
        process_events: called after each check, to send the command or the error.
    """

    def __init__(
        self,
        strictness: Strictness,
        state: StateMachine,
        process_events: Callable[[], None],
        open_process: OpenProcess,
    ) -> None:
        self._strictness = strictness
        self._state, self._hub = state, state.hub
        self._process_events = process_events
        self._small, self._large = _Queue(SchemaProcess(open_process)), _Queue(SchemaProcess(open_process))
        self._is_stopped = False
        self._fitting: set[bytes] = set()
        """Digests of valid contents. A forecast, the objections and this stage all ask about the same ones."""

    async def check_once(self, subject: Subject, check: Callable[[Subject], Awaitable[Verdict]]) -> Verdict:
        """Return the verdict of ``check``, unless the content is known to fit its type and has no schema."""
        if subject.schema or len(subject.content) > VALIDATION_SLOW_BYTES_MAX:  # a digest would delay other requests
            return await check(subject)
        digest = sha256(f"{subject.type}:".encode() + subject.content).digest()
        verdict = (ValidationResult.FITS, "") if digest in self._fitting else await check(subject)
        if verdict[0] is ValidationResult.FITS:
            if len(self._fitting) >= FITTING_COUNT_MAX:
                self._fitting.clear()
            self._fitting.add(digest)
        return verdict

    def check(self, writes: Sequence[Write]) -> Iterator[Pause]:
        """Validate the contents of writes, which start only if all are valid.

        Raises:
            ConfigRefused: a content is invalid, or the checks take too long.
            Overloaded: too many are waiting.
            NotReady: the node is stopping.
        """
        deadline = inf
        for write in writes:
            if not (edits := find_config_edits(write.command, self._state)):
                continue
            filler = find_filler(write.command, self._state)
            for edit in edits:
                if (subject := self._plan(edit, filler)) is None:
                    yield None
                    continue
                deadline = min(deadline, trio.current_time() + CHECKS_SECONDS)
                yield partial(self._validate, subject, edit, filler, deadline)

    async def _validate(self, subject: Subject, edit: ConfigEdit, filler: Filler, deadline: float) -> None:
        queue, size = self._queue_of(subject), len(subject.content)
        is_full = queue.add.statistics().current_buffer_used >= CHECKS_WAITING_COUNT_MAX
        if is_full or (queue.waiting_bytes and queue.waiting_bytes + size > CHECKS_WAITING_BYTES_MAX):
            raise Overloaded("too many contents wait to be checked, please try again later")
        queue.waiting_bytes += size
        try:
            with trio.move_on_at(deadline):
                await self._check(queue, partial(self._check_edit, edit=edit, filler=filler))
                return
        finally:
            queue.waiting_bytes -= size
        raise _too_slow()

    def _plan(self, edit: ConfigEdit, filler: Filler) -> Subject | None:
        if isinstance(edit, Refill) or self._strictness is Strictness.OFF:  # a value cannot break the syntax
            new = edit.new_version(self._hub.configs)
            if new is None or not is_schema(new.schema):
                return None
        return plan_check(self._hub, edit, filler)

    async def inspect(self, subject: Subject, seconds: float) -> Verdict | None:
        """Return the verdict on a content, or None after ``seconds``."""
        waiting = [subject]
        result: Verdict | None = None

        async def check(process: SchemaProcess) -> None:
            nonlocal result
            if waiting:
                result = await process.check(waiting[0])

        with trio.move_on_after(seconds), suppress(NotReady):
            await self._check(self._queue_of(subject), check)
        waiting.clear()  # a check that has not begun must neither hold its content nor delay others
        return result

    async def _check(self, queue: _Queue, check: Check) -> None:
        self._refuse_if_stopped()
        is_done, results = trio.Event(), list[NacosCoreError | None]()

        def done(refused: NacosCoreError | None) -> None:
            results.append(refused)
            is_done.set()

        await queue.add.send((check, done))
        await is_done.wait()
        if results[0] is not None:
            raise results[0]

    def _queue_of(self, subject: Subject) -> _Queue:
        return self._small if subject.is_small else self._large

    async def run(self) -> None:
        """Run the checks until cancelled."""
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._run, self._small)
            nursery.start_soon(self._run, self._large)

    async def _run(self, queue: _Queue) -> None:
        done: Done | None = None
        self._is_stopped = False
        try:
            async for check, done in queue.waiting:
                self._deliver(done, await check(queue.process))
                done = None
                self._process_events()
        finally:
            self._is_stopped = True
            await queue.process.close()
            if done is not None:
                self._deliver(done, NotReady(_STOPPING))
            self._drain(queue)

    async def _check_edit(self, process: SchemaProcess, edit: ConfigEdit, filler: Filler) -> NacosCoreError | None:
        subject = self._plan(edit, filler)
        if subject is None:  # the configuration has changed in the meantime
            return None
        too_long = subject.too_long
        checked = subject if too_long is None else msgspec.structs.replace(subject, type="")
        verdict, why = await self.check_once(checked, process.check)
        if verdict is ValidationResult.FITS and too_long is not None:
            verdict, why = ValidationResult.UNKNOWN, too_long
        if verdict is ValidationResult.FITS and subject.evading_type:
            verdict, why = ValidationResult.EVADED, subject.evading_type
        if verdict is ValidationResult.FITS:
            return None
        refused = build_refusal(subject, verdict, why)
        if self._strictness is Strictness.ERROR or (
            _is_enforced(subject, verdict, why)
            and (not isinstance(edit, Refill) or await self._fits_now(process, edit))
        ):
            return refused
        if self._strictness is Strictness.WARN:
            _logger.warning("validation failed: %s config=%s/%s/%s", refused, *edit.key)
        return None

    async def _fits_now(self, process: SchemaProcess, edit: ConfigEdit) -> bool:
        """Return whether a template passes its check with the stored values. Otherwise it would block them all."""
        subject = self._plan(edit, Filler(self._state[Values]))
        if subject is None or subject.too_long is not None:
            return False
        return (await process.check(subject))[0] is ValidationResult.FITS

    def _refuse_if_stopped(self) -> None:
        if self._is_stopped:
            raise NotReady(_STOPPING)

    @staticmethod
    def _deliver(done: Done, refused: NacosCoreError | None) -> None:
        try:
            done(refused)
        except Exception:
            _logger.exception("cannot deliver the result of a validation")

    def _drain(self, queue: _Queue) -> None:
        while True:
            try:
                *_, done = queue.waiting.receive_nowait()
            except trio.WouldBlock:
                return
            self._deliver(done, NotReady(_STOPPING))


def _is_enforced(subject: Subject, verdict: ValidationResult, why: str) -> bool:
    """Return whether a failed check concerns a schema. A stored one that is invalid has never checked anything."""
    if verdict is ValidationResult.SCHEMA:
        return subject.sets_schema or why == _LIBRARY_MISSING
    return bool(subject.schema) and (subject.type in DOCUMENT_TYPES or bool(subject.evading_type))


def _too_slow() -> ConfigRefused:
    return ConfigRefused(f"checking these configurations takes more than {CHECKS_SECONDS:g} s: use fewer")
