"""Finds the change behind an id, and follows it through its review, its time and its steps."""

import argparse
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from nacos_core.client.errors import NotFound, ServerRefused, Unreachable
from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.errors import NacosCoreError
from nacos_core.tools.changes import review, steps
from nacos_core.tools.config.gray import format_time
from nacos_core.tools.shared import remote
from nacos_core.tools.shared.exit_codes import NEEDS_PERSON, NOT_AS_PLANNED
from nacos_core.tools.shared.remote import DONE, print_json, print_line
from nacos_core.tools.shared.review_options import CHANGE_PATH, number_of

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin

PENDING: Final = ("draft", "open", "scheduled")


def id_of(change: dict[str, Any], old: str = "id", new: str = "changeId") -> str:
    """Return the id to show. Servers up to 0.3.0 return only the old field."""
    return str(change.get(new) or change[old])


def describe_state(change: dict[str, Any]) -> str:
    """Return the state of a change, with its time or the share of the clients in its step."""
    if change.get("dueTime"):
        return f"{change['state']} for {format_time(change['dueTime'])}" + (", outdated" if change["isStale"] else "")
    return str(change["state"] if change["percent"] is None else "{state} at {percent} %".format(**change))


def describe_applied(apply_id: object, change_id: str | None) -> str:
    """Return the sentence about an apply that has taken effect. Older servers give it only a number."""
    if change_id is None:
        return f"Applied as apply {apply_id}. `nacos-core config undo {apply_id}` takes it back."
    return f"Applied as {change_id}. `nacos-core changes undo {change_id}` takes it back."


async def load(admin: "Admin", id: str) -> Any:
    """Return the details of the change with any form of id."""
    return await admin.request("GET", CHANGE_PATH, {"id": id})


async def warn_of_open(admin: "Admin", command: str, filters: dict[str, str]) -> None:
    """After a direct write, name the scheduled changes that it has outdated."""
    with suppress(NacosCoreError):  # the write has succeeded
        for each in (await admin.request("GET", f"{CHANGE_PATH}/list", filters | {"open": "true"}))["changes"]:
            if each.get("dueTime") and each["isStale"]:
                remedy = "it will not be applied unless you renew it, or schedule it again"
                remote.print_message(command, f"{id_of(each)} is {describe_state(each)}: {remedy}")


async def run_to_end(handle: Callable[[argparse.Namespace], Awaitable[int]], args: argparse.Namespace) -> int:
    """Run a command. With ``--wait``, follow the change that it has left for a review or a later time."""
    try:
        return await handle(args)
    except ServerRefused as error:
        if error.code != remote.SUBMITTED or not getattr(args, "wait", False):
            raise
        request: Any = error.data
        print_json({"request": request}, is_line=True) if args.json else print_line(str(error))
    async with remote.administer(args, DEFAULT_NAMESPACE) as admin:
        return await follow(admin, args, review.id_of(request))


async def follow(admin: "Admin", args: argparse.Namespace, id: str) -> int:
    """Print the state of a change. With ``--wait``, go on until it ends or needs a person, and return the exit code."""
    try:
        change = (await load(admin, id))["change"]
    except (NotFound, Unreachable):  # the change exists, and a pipeline must not take it for failed
        change = (await steps.refresh(partial(load, admin, id)))["change"]
    shown = ""

    def show(field: str, found: dict[str, Any], *words: str) -> None:
        nonlocal shown
        if (line := ": ".join(filter(None, (id, *words)))) != shown:
            shown = line
            print_json({"changeId": id, field: found}, is_line=args.wait) if args.json else print_line(line)

    while change["state"] in PENDING:
        # Unlike the change, this list costs the server no difference and no question to other members.
        pending = await steps.refresh(partial(review.list_requests, admin, "pending", change["namespaces"][0]))
        request = next((each for each in pending if each["id"] == number_of(change, "request")), None)
        if request is None:
            change = (await steps.refresh(partial(load, admin, id)))["change"]
            continue
        failure = request["comment"] if request["state"] == "open" else ""  # why it was not applied at its time
        show("request", request, review.describe_state(request), failure)
        if failure or request["isStale"] or request["state"] == "draft":
            return NEEDS_PERSON
    rollouts = [] if (number := number_of(change, "rollout")) is None else await steps.load(admin, {"namespaceId": "*"})
    if rollout := next((each for each in rollouts if each["id"] == number), None):
        return await steps.report(admin, args, rollout)
    while True:  # it has no steps, or the user may write a value but not view its templates
        show("change", change, describe_state(change), change["reason"])
        if not args.wait or change["state"] == "done":
            return DONE
        if change["state"] == "waiting" or not change["isOpen"]:
            return NEEDS_PERSON if change["isOpen"] else NOT_AS_PLANNED
        change = (await steps.refresh(partial(load, admin, id)))["change"]
