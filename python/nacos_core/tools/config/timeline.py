"""Finds the id of a change and the reach of a history, which the responses of the Nacos protocol cannot carry."""

import argparse
import sys
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from nacos_core.errors import NacosCoreError
from nacos_core.tools.config.gray import format_time, key_of
from nacos_core.tools.shared import remote
from nacos_core.tools.shared.review_options import CHANGE_PATH

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin


def describe_reach(page: dict[str, Any], since_ms: int | None = None) -> str:
    """Return a warning if a list of changes does not reach back to ``since_ms``, or else for the retention time."""
    complete_ms = page.get("completeSince")
    if complete_ms is None or not (since_ms < complete_ms if since_ms else page["isShortened"]):
        return ""
    return f"changes before {format_time(complete_ms)} may be missing"


async def warn_of_gaps(admin: "Admin", args: argparse.Namespace) -> None:
    """Say so if the history of the configuration is shorter than the retention time."""
    with suppress(NacosCoreError):  # versions before 0.3.0 have no such list
        if gap := describe_reach(await admin.request("GET", f"{CHANGE_PATH}/list", key_of(args) | {"pageSize": "1"})):
            remote.print_message("config history", gap)


async def read_latest(admin: "Admin", args: argparse.Namespace) -> set[str] | None:
    """Return the ids of the latest changes of the configuration; None if they are not needed or not known."""
    if not (args.json or sys.stderr.isatty()):  # a script may take any text on stderr for a failure
        return None
    with suppress(NacosCoreError, KeyError, TypeError):  # the write does not depend on it
        page = await admin.request("GET", f"{CHANGE_PATH}/list", key_of(args) | {"pageSize": "10"})
        return {each["changeId"] for each in page["changes"] if not each["isOpen"]}
    return None


async def report_new(admin: "Admin", args: argparse.Namespace, before: set[str] | None) -> dict[str, str]:
    """Name the only change since ``before`` on stderr, or return its field for ``--json``. Several are ambiguous."""
    new = set() if before is None else (await read_latest(admin, args) or set()) - before
    if len(new) != 1:
        return {}
    id = new.pop()
    if not args.json:
        remote.print_message(f"config {args.command}", f"`nacos-core changes undo {id}` takes it back")
    return {"changeId": id}
