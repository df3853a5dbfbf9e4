"""The files of ``sync`` in a drain. Its client acknowledges a list before the program has the new file."""

from collections.abc import Mapping
from typing import Final, NamedTuple

import msgspec
import trio

from nacos_core.common.names import Key
from nacos_core.features.naming.file_reports import RESTART_SECONDS, FileReports
from nacos_core.results.naming import DrainReport, WaitingSubscriber
from nacos_core.server.context import Context

_ABANDONED: Final = "a file may still have the address, but its `sync` has ended more than a minute ago"


class FollowedFile(msgspec.Struct, array_like=True):
    """A file that is made from the drained service."""

    ip: str
    name: str
    application: str
    may_have_address: bool
    is_connected: bool
    unseen_seconds: float


def list_files(context: Context, service: Key, address: tuple[str, int]) -> list[FollowedFile]:
    """Return the files that were reported to this member."""
    found = []
    for each in context.own(FileReports).by_file.values():
        if each.may_use(service):
            is_connected = context.hub.naming.client_summary(each.client) is not None
            state = each.may_have(service, *address), is_connected, trio.current_time() - each.seen_at
            found.append(FollowedFile(each.ip, each.name, each.application, *state))
    return found


class _Reported(NamedTuple):
    file: FollowedFile
    member: str


def _keep_latest(by_member: Mapping[str, list[FollowedFile]]) -> list[_Reported]:
    """Return each file once. If its client has changed its member, the latest report counts."""
    known: list[_Reported] = []
    for member, files in by_member.items():
        known += (_Reported(file, member) for file in files)
    known.sort(key=lambda each: (each.file.is_connected, -each.file.unseen_seconds))
    return list({(each.file.ip, each.file.name): each for each in known}.values())


def _is_abandoned(file: FollowedFile) -> bool:
    return not file.is_connected and file.unseen_seconds >= RESTART_SECONDS


def add_files(report: DrainReport, by_member: Mapping[str, list[FollowedFile]]) -> None:
    """Add the files that may still have the address."""
    holding = [each for each in _keep_latest(by_member) if each.file.may_have_address]
    waiting = [_describe(*each) for each in holding if not _is_abandoned(each.file)]
    if len(waiting) < len(holding):
        report.warn(_ABANDONED)
    if waiting:
        report.problems.append(f"files of `sync` that may still have the address: {len(waiting)}")
        report.waiting_count += len(waiting)
        report.waiting += waiting


def _describe(file: FollowedFile, member: str) -> WaitingSubscriber:
    return WaitingSubscriber(
        file.ip, 0, file.application, f"file {file.name}", member, "connected" if file.is_connected else "disconnected"
    )
