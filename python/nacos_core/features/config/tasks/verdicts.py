"""Asks the validation processes, and remembers their verdicts (docs/reference/schemas.md).

A check goes on when its request has no more time, so the retry of that request finds the verdict. Each kind of content
has its own process, so that a small one never waits for a slow one. A process starts when it is first needed.
"""

from collections import OrderedDict
from hashlib import sha256
from math import inf
from typing import Final

import trio
from msgspec.structs import replace

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.errors import Busy, NotReady
from nacos_core.formats import env_files, yaml_values  # noqa: F401 - a later import may follow an upgrade
from nacos_core.formats.binding import yaml_trees  # noqa: F401 - the same
from nacos_core.formats.validation import schema_protocol as protocol
from nacos_core.formats.validation import slips  # noqa: F401 - the same
from nacos_core.formats.validation.schema import Subject, ValidationResult, Verdict
from nacos_core.formats.validation.schema_process import find_verdict
from nacos_core.server.background import Background
from nacos_core.server.context import Context, Request
from nacos_core.server.helper_processes import KeptProcess, ProcessEnded
from nacos_core.system.helper_programs import has_interpreter
from nacos_core.system.services import OpenProcess

CHECKS_SECONDS: Final = 300.0
"""Timeout for the checks of one request."""
ANSWER_SECONDS: Final = 15.0
"""Timeout for an answer, for each second of processor time that it may take. A busy machine needs much longer."""
CHECKS_WAITING_COUNT_MAX: Final = 1024
"""Contents that wait for one process."""
CHECKS_WAITING_BYTES_MAX: Final = 64 * 1024 * 1024
"""Their total size. A single content may be larger."""
VERDICTS_COUNT_MAX: Final = 16_384
"""Verdicts that are remembered. That of a valid content takes about 200 bytes."""
LARGE_BYTES_MIN: Final = 256 * 1024
"""Larger contents take seconds. Their process ends after its last check, which frees its memory."""
_RETRY_SECONDS: Final = 5.0
"""A check that has not begun is dropped if nobody has waited for it in this time."""
_STOPPING: Final = "the node is stopping"


def find_deadline(context: Context, request: Request | None) -> float:
    """Return when a request must be answered. Our clients name a time within their timeout, and then try again."""
    draft = context.writes.receipts.find(request)
    return trio.current_time() + (CHECKS_SECONDS if draft is None else draft.wait_seconds)


class LibraryMissing(NotReady):
    """This node cannot check any schema."""


class _Check:
    """A content that waits for its verdict."""

    def __init__(self, digest: bytes, subject: Subject) -> None:
        self.digest, self.subject, self.size = digest, subject, len(subject.content) + len(subject.replaced or b"")
        self.waiters_count, self.left_at = 0, inf
        self.is_done = trio.Event()
        self.result: Verdict | NotReady | Busy = NotReady(_STOPPING)


class _Lane:
    """A process with its queue."""

    def __init__(self, open_process: OpenProcess) -> None:
        self.process = KeptProcess(protocol.load_program(), open_process, protocol.SCHEMA_CPU_SECONDS)
        self.add, self.waiting = trio.open_memory_channel[_Check](CHECKS_WAITING_COUNT_MAX)
        self.waiting_bytes = 0


class Verdicts:
    """The checks of this node."""

    def __init__(self, open_process: OpenProcess) -> None:
        self._small, self._usual, self._large = (_Lane(open_process) for _ in range(3))
        self._open: dict[bytes, _Check] = {}
        self._known = OrderedDict[bytes, Verdict]()
        """By the digest of their requests. A dry run, the write and its retry ask about the same contents."""
        self._is_stopped = False

    async def find(self, subject: Subject, deadline: float = inf) -> Verdict:
        """Return the verdict on a content.

        Raises:
            Busy: too many contents wait, the deadline has come, or the process was killed.
            NotReady: the node is stopping, or cannot check contents.
        """
        if too_long := subject.too_long:
            return ValidationResult.UNKNOWN, too_long
        digest = _digest(subject)
        if digest in self._known:
            return self._known[digest]
        check = self._open.get(digest) or self._add(_Check(digest, subject))
        check.waiters_count += 1
        try:
            with trio.move_on_at(deadline):
                await check.is_done.wait()
        finally:
            check.waiters_count, check.left_at = check.waiters_count - 1, trio.current_time()
        if not check.is_done.is_set():
            raise Busy(f"the server is still checking {subject.data_id}, and has written nothing: try again")
        if isinstance(check.result, Exception):
            raise type(check.result)(str(check.result))  # each request gets its own traceback
        return check.result

    async def find_soon(self, subject: Subject, deadline: float, background: Background) -> Verdict:
        """Do as ``find``, but check a small content in a thread: a process may take seconds to start."""
        if not subject.is_small and (has_interpreter() or subject.too_long):
            return await self.find(subject, deadline)
        if (digest := _digest(subject)) in self._known:
            return self._known[digest]
        verdict, why = await background.compute(len(subject.content), find_verdict, *protocol.list_arguments(subject))
        return self._remember(digest, subject, (ValidationResult(verdict), why))

    def _add(self, check: _Check) -> _Check:
        if self._is_stopped:
            raise NotReady(_STOPPING)
        size = check.size
        lane = self._small if check.subject.is_small else self._usual if size < LARGE_BYTES_MIN else self._large
        is_full = lane.waiting.statistics().current_buffer_used >= CHECKS_WAITING_COUNT_MAX
        if is_full or (lane.waiting_bytes and lane.waiting_bytes + size > CHECKS_WAITING_BYTES_MAX):
            raise Busy("too many contents wait to be checked, please try again later")
        lane.add.send_nowait(check)
        lane.waiting_bytes += size
        self._open[check.digest] = check
        return check

    async def run(self) -> None:
        """Run the checks until cancelled."""
        self._is_stopped = False
        try:
            async with trio.open_nursery() as nursery:
                for lane in (self._small, self._usual, self._large):
                    nursery.start_soon(self._run, lane)
        finally:
            self._is_stopped = True
            for check in self._open.values():
                check.is_done.set()
            self._open.clear()

    async def _run(self, lane: _Lane) -> None:
        try:
            async for check in lane.waiting:
                is_wanted = check.waiters_count or trio.current_time() < check.left_at + _RETRY_SECONDS
                try:
                    if is_wanted and not check.is_done.is_set():
                        check.result = await self._ask(lane.process, check)
                finally:
                    lane.waiting_bytes -= check.size
                if self._open.get(check.digest) is check:
                    del self._open[check.digest]
                check.is_done.set()
                if lane is self._large and not lane.waiting_bytes:
                    await lane.process.close()
        finally:
            await lane.process.close()

    async def _ask(self, process: KeptProcess, check: _Check) -> Verdict | NotReady | Busy:
        verdict: Verdict | None = None
        cpu_seconds = protocol.allow_seconds(check.subject)
        try:
            with trio.move_on_after(ANSWER_SECONDS * cpu_seconds):
                verdict = protocol.read_answer(await process.ask(protocol.write_request(check.subject)))
        except ProcessEnded as ended:
            if not (limit := protocol.explain_limit(ended.code, cpu_seconds)):
                return Busy(f"the validation process ended with code {ended.code}, and the log says why: try again")
            verdict = ValidationResult.UNKNOWN, limit
        except (OSError, *DECODING_ERRORS) as error:
            return NotReady(f"the server cannot check contents: {error}")
        if verdict is None:
            return Busy("the validation process has got too little processor time: try again")
        if verdict[0] is ValidationResult.UNABLE:
            await process.close()  # the next one may find the library
            return LibraryMissing(f"this server cannot check schemas, because {verdict[1]}")
        return self._remember(check.digest, check.subject, verdict)

    def _remember(self, digest: bytes, subject: Subject, verdict: Verdict) -> Verdict:
        self._known[digest] = verdict
        if subject.replaced is not None and verdict[0] is ValidationResult.FITS:
            self._known[_digest(replace(subject, replaced=None))] = verdict
        while len(self._known) > VERDICTS_COUNT_MAX:
            self._known.popitem(last=False)
        return verdict


def _digest(subject: Subject) -> bytes:
    return sha256(protocol.write_request(subject)).digest()
