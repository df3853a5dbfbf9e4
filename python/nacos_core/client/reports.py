"""Reports to the server which versions of configurations this program has applied or rejected (delivery.md)."""

import logging
from collections.abc import Hashable
from itertools import islice
from typing import TYPE_CHECKING, Final, NamedTuple

import anyio
from anyio.abc import TaskGroup

from nacos_core import limits
from nacos_core.client.errors import ClientError
from nacos_core.client.session import Connected, GrpcResponse, Session
from nacos_core.common.back_off import lengthen
from nacos_core.domain.config.reports import ABILITY, BATCH_COUNT_MAX, FILES_ABILITY, REASON_CHARACTERS_MAX

if TYPE_CHECKING:
    from nacos_core.domain.naming.file_states import FileState

_FLUSH_SECONDS: Final = 1.0
"""The longest time for which a report delays the program."""
_RETRY_SECONDS_MAX: Final = 60.0

_logger = logging.getLogger(__name__)


class _ReportResponse(GrpcResponse, rename="camel"):
    client_name: str = ""


class Verdict(NamedTuple):
    """The result of one version in one part of the program."""

    md5: str
    """Empty: the configuration does not exist."""
    rejection: str | None = None
    """The reason, without any value; None if the version is applied."""
    warning: str = ""
    """About an applied version, without any value."""


class Reporter:
    """The reports of one client. Its tasks begin with the first verdict, and no failure reaches the program."""

    def __init__(self, session: Session, tenant: str, tasks: TaskGroup | None) -> None:
        self._session, self._tenant, self._tasks = session, tenant, tasks
        self._name = ""
        """Given by the first server. It lets all servers recognize this client on its next connections."""
        self._is_started = self._is_ending = False
        self._verdicts: dict[tuple[str, str], dict[Hashable, Verdict]] = {}
        """By group and data id, and by the part of the program; the latest verdict is last."""
        self._unsent: set[tuple[str, str]] = set()
        self._file: FileState | None = None
        self._sent_file: tuple[FileState, int] | None = None
        """With the number of its connection."""
        self._has_work = anyio.Event()
        self._sending = anyio.Lock()

    def note(self, owner: Hashable, key: tuple[str, str], verdict: Verdict) -> None:
        """Record the verdict of a part of the program, and send it in the background."""
        verdicts = self._verdicts.setdefault(key, {})
        earlier = verdicts.pop(owner, None)
        verdicts[owner] = verdict
        if verdict != earlier:
            self._unsent.add(key)
            self._has_work.set()
        self._start()

    async def report_file(self, file: FileState) -> None:
        """Send the state of the file that this program keeps, now and after each new connection."""
        self._file = file
        self._has_work.set()
        self._start()
        await self.flush()

    def _start(self) -> None:
        if not self._is_started and self._tasks is not None:
            self._is_started = True
            self._tasks.start_soon(self._run)
            self._tasks.start_soon(self._run_reconnects)

    def forget(self, owner: Hashable, key: tuple[str, str]) -> None:
        """Stop repeating the verdict of a part of the program that has ended."""
        verdicts = self._verdicts.get(key, {})
        verdicts.pop(owner, None)
        if not verdicts:
            self._verdicts.pop(key, None)

    async def flush(self) -> None:
        """Send the reports now, because the program may end."""
        with anyio.move_on_after(_FLUSH_SECONDS):
            await self._send()

    async def say_goodbye(self) -> None:
        """Tell the server that this program ends in order, so that a rollout takes no recycled worker for a crash."""
        self._is_ending = True
        self._unsent.update(self._verdicts)
        if self._unsent:
            with anyio.CancelScope(shield=True):
                await self.flush()

    async def _run(self) -> None:
        while True:
            await self._has_work.wait()
            self._has_work, pause_seconds = anyio.Event(), 0.0
            while not await self._send():
                pause_seconds = lengthen(pause_seconds, first=limits.CLIENT_RETRY_SECONDS, most=_RETRY_SECONDS_MAX)
                await anyio.sleep(pause_seconds)

    async def _run_reconnects(self) -> None:
        number = self._session.connection_number
        while True:
            number = await self._session.connected_after(number)
            self._unsent.update(self._verdicts)
            self._has_work.set()

    async def _send(self) -> bool:
        """Send the new reports, if there is a server that takes them. Return False after a failure."""
        async with self._sending:
            try:
                await self._send_verdicts()
                await self._send_file()
            except Exception as error:
                _logger.info(
                    "cannot report versions, will retry: %s", error, exc_info=not isinstance(error, ClientError)
                )
                return False
        return True

    async def _send_verdicts(self) -> None:
        while self._unsent and (connected := self._session.find_connection(ABILITY)):
            keys = list(islice(self._unsent, BATCH_COUNT_MAX))
            self._unsent.difference_update(keys)
            try:
                if reports := [self._describe(key) for key in keys if key in self._verdicts]:
                    await self._request(connected, reports=reports, isLast=self._is_ending)
            except BaseException:
                self._unsent.update(keys)
                self._has_work.set()
                raise

    async def _send_file(self) -> None:
        file, connected = self._file, self._session.find_connection(FILES_ABILITY)
        if file and connected and self._sent_file != (file, connected.number):
            self._sent_file = None  # a request that fails may still arrive
            await self._request(connected, file=file)
            self._sent_file = file, connected.number

    async def _request(self, connected: Connected, **content: object) -> None:
        own = {"tenant": self._tenant, "appName": self._session.application, "clientName": self._name}
        fields = {"module": "config", **own, **content}
        response = await self._session.request("ConfigReportRequest", fields, _ReportResponse, at=connected)
        self._name = response.client_name

    def _describe(self, key: tuple[str, str]) -> dict[str, str]:
        """Return the report on the latest version. It is rejected if any part of the program has rejected it."""
        verdicts = list(self._verdicts[key].values())
        md5 = verdicts[-1].md5
        reasons = [each.rejection for each in verdicts if each.md5 == md5 and each.rejection is not None]
        outcome = {"outcome": "rejected", "reason": reasons[0]} if reasons else {"outcome": "applied"}
        warnings = dict.fromkeys(each.warning for each in verdicts if each.md5 == md5 and each.warning)
        if warnings and not reasons:  # the server marks the cut, and one before 0.8.0 ignores this field
            outcome["warning"] = "; ".join(warnings)[: REASON_CHARACTERS_MAX + 1]
        return {"group": key[0], "dataId": key[1], "md5": md5} | outcome
