"""Takes the reports of ``nacos-core sync``, and shows stuck files as troubles."""

import logging
from typing import Final

import trio

from nacos_core.features.naming.file_reports import FileReport, FileReports
from nacos_core.server.feature import Host
from nacos_core.system.troubles import Trouble

_EXPIRY_PAUSE_SECONDS: Final = 5.0
_NAMED_COUNT_MAX: Final = 5
_CAUSES: Final = {"unbuilt": "cannot build", "rejected": "cannot write, check or reload"}

_logger = logging.getLogger(__name__)


class FileService:
    """The work of one member for its files. A member without any runs no task."""

    def __init__(self, host: Host) -> None:
        self._host, self._context = host, host.context
        self._reports = host.keep(FileReports())
        self._is_expiring = False
        host.context.standing.sources.append(self._list_troubles)

    def add(self, report: FileReport) -> None:
        """Store a report."""
        earlier = self._reports.add(report)
        if report.problem and not (earlier and earlier.problem):
            _logger.warning("sync at %s %s %s: its own log says why", report.ip, _CAUSES[report.problem], report.name)
        if not self._is_expiring:
            self._is_expiring = True
            self._host.keep_running("files", self._expire)

    def _is_connected(self, client: str) -> bool:
        return self._context.hub.naming.client_summary(client) is not None

    async def _expire(self) -> None:
        while True:
            await trio.sleep(_EXPIRY_PAUSE_SECONDS)
            self._reports.expire(self._is_connected, trio.current_time())

    def _list_troubles(self) -> list[Trouble]:
        stuck = [each for each in self._reports.by_file.values() if each.problem and self._is_connected(each.client)]
        return sorted(set(map(_describe, stuck)), key=lambda each: each.detailed_text)[:_NAMED_COUNT_MAX]


def _describe(report: FileReport) -> Trouble:
    public, named = "the log of this member names it", f"{report.name} at {report.ip}"
    text = f"`nacos-core sync` {_CAUSES[report.problem]} a file ({{}}): the log of that process says why"
    return Trouble(
        "file_stuck",
        text.format(public),
        detailed_text=text.format(named),
        arguments=(("reason", public),),
        detailed_arguments=(("reason", named),),
    )
