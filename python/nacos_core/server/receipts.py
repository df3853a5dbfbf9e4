"""Tells the sender of a write what it has done, if the request asks for that (docs/reference/changes.md).

The steps of the stage ``results`` fill in a draft while the writes of the request pass, and features add their
warnings at the end. Clients of Nacos never ask, so their answers stay as they are.
"""

import logging
from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from typing import TYPE_CHECKING, Final, TypeAlias
from weakref import WeakValueDictionary

from nacos_core._core import GrpcRequest, HttpRequest
from nacos_core.common.diagnostics import Diagnostic, to_diagnostic
from nacos_core.common.meetings import Meeting
from nacos_core.common.names import RECEIPT_HEADER
from nacos_core.common.wording import Message
from nacos_core.results.receipts import Receipt

if TYPE_CHECKING:
    from nacos_core.replication.commands import Command
    from nacos_core.server.background import Background

Request: TypeAlias = HttpRequest | GrpcRequest

WAIT_SECONDS: Final = 2.5
"""How long an answer waits for a slow warning, unless the request names a time."""
WARNINGS_COUNT_MAX: Final = 100
_WAIT_DIGITS_MAX: Final = 9
_UNCHECKED: Final = "the server has made the write, but could not look for warnings"

_logger = logging.getLogger(__name__)


class Draft:
    """What the writes of one request have done so far."""

    def __init__(self, request: Request, wait_seconds: float) -> None:
        self.request = request
        self.wait_seconds = wait_seconds
        self.commands: list[Command] = []
        """Those that were applied, even without an effect. Each is followed by the commands inside it."""
        self.changes: dict[str, str] = {}
        """The state by the id of a change. The empty id stands for an effect that cannot be named."""
        self.meetings: list[Meeting] = []
        self.is_needless = False
        """Its handler has found nothing to write."""

    def build(self, warnings: Sequence[Message]) -> Receipt:
        """Return the receipt."""
        id, state = "", "done" if self.changes else "unchanged"
        if len(self.changes) == 1:
            ((id, state),) = self.changes.items()
        return Receipt(id, state, meetings=self.meetings, diagnostics=shorten(warnings))


def shorten(warnings: Sequence[Message]) -> list[Diagnostic]:
    """Return the first warnings of an answer, and the number of the others."""
    rest_count = len(warnings[WARNINGS_COUNT_MAX:])
    rest = [f"there are {rest_count} more warnings"] if rest_count else []
    return [to_diagnostic(each) for each in (*warnings[:WARNINGS_COUNT_MAX], *rest)]


type Warn = Callable[[Draft], Awaitable[Sequence[Message]]]


class Receipts:
    """The drafts of the requests that are not answered yet."""

    def __init__(self, background: Background) -> None:
        self._background = background
        self._drafts = WeakValueDictionary[Request, Draft]()
        self.warners: list[Warn] = []
        """Each returns warnings for the receipt of a request, after its last write. Features add theirs."""

    def begin(self, request: Request) -> Draft | None:
        """Return a draft if the request asks for a receipt. It lasts as long as the caller holds it."""
        text = request.headers.get(RECEIPT_HEADER)
        if text is None:
            return None
        has_time = text.isdecimal() and len(text) <= _WAIT_DIGITS_MAX
        draft = self._drafts[request] = Draft(request, int(text) / 1000 if has_time else WAIT_SECONDS)
        return draft

    def find(self, request: Request | None) -> Draft | None:
        """Return the draft of a request."""
        return self._drafts.get(request) if request is not None and self._drafts else None

    def finish(self, draft: Draft, send: Callable[[Receipt], None]) -> None:
        """Call ``send`` once the warnings are known. The write has succeeded, so nothing here may fail its request."""
        if not self._background.start(partial(self._add_warnings, draft, send), is_waiting=True):
            send(draft.build([f"{_UNCHECKED}: it is busy"]))

    async def _add_warnings(self, draft: Draft, send: Callable[[Receipt], None]) -> None:
        warnings: list[Message] = []
        try:
            for warn in self.warners:
                warnings += await warn(draft)
        except Exception:
            _logger.exception("cannot find the warnings of a write")
            warnings.append(f"{_UNCHECKED}: see its log")
        send(draft.build(warnings))
