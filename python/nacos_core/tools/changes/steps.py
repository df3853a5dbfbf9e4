"""Starts a change in steps, describes its rollout, and follows it (docs/reference/rollouts.md)."""

import argparse
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any, Final

import anyio
import msgspec

from nacos_core.client.errors import NoSuchRoute, NotFound, ServerRefused, Unreachable
from nacos_core.errors import OutcomeUnknown
from nacos_core.tools.changes import options
from nacos_core.tools.shared.exit_codes import NEEDS_PERSON, NOT_AS_PLANNED
from nacos_core.tools.shared.remote import DONE, print_json, print_line, print_message
from nacos_core.tools.shared.review_options import CHANGE_PATH

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin

OUTAGE_SECONDS: Final = 120
"""How long a command that waits tries to reach a server, such as during a restart."""
ROLLOUT_PATH: Final = "/nacos/v3/admin/cs/rollout"
NOT_SUPPORTED: Final = "nothing was changed, because this server has no --steps: it is Nacos, or an older version"

_CODES: Final = {"finished": DONE, "taken-back": NOT_AS_PLANNED, "aborted": NOT_AS_PLANNED, "waiting": NEEDS_PERSON}
_REFRESH_SECONDS: Final = 0.5


async def start(admin: "Admin", args: argparse.Namespace, changes: dict[str, Any], **query: str) -> str:
    """Start the rollout of a set of changes in the form of an apply, and return the id of the change."""
    body = msgspec.json.encode(changes | {"plan": options.read_plan(args)})
    return await _send(admin.send_json(f"{CHANGE_PATH}/rollout", _read_message(args) | query, body))


async def start_undo(admin: "Admin", args: argparse.Namespace, id: str) -> str:
    """Start the rollout that takes a change back, and return the id of the new change."""
    form = {"id": id} | _read_message(args) | {name: str(it) for name, it in options.read_plan(args).items()}
    return await _send(admin.request("POST", f"{CHANGE_PATH}/undo/rollout", form))


def _read_message(args: argparse.Namespace) -> dict[str, str]:
    return {"changeMessage": text} if (text := args.message or args.review or args.override) else {}


async def _send(request: Awaitable[Any]) -> str:
    try:
        started = await request
    except NoSuchRoute:
        raise ServerRefused(NOT_SUPPORTED) from None
    except OutcomeUnknown as error:
        raise OutcomeUnknown(f"{str(error).rstrip('.')}. `nacos-core changes` shows whether it has begun") from None
    for text in started.get("warnings", ()):
        print_message("--steps", text)
    return str(started["changeId"])


async def load(admin: "Admin", query: dict[str, str]) -> list[dict[str, Any]]:
    """Return the rollouts that match the parameters of a key."""
    try:
        return list(await admin.request("GET", f"{ROLLOUT_PATH}/list", query))
    except NotFound:
        raise ServerRefused("this server has no rollouts: it is Nacos, or an older version") from None


async def find(admin: "Admin", id: int, query: dict[str, str] | None = None) -> dict[str, Any]:
    """Return the rollout with this number. The parameters of its key shorten the response."""
    for each in await load(admin, query or {"namespaceId": "*"}):
        if each["id"] == id:
            return each
    raise NotFound(f"the server no longer knows rollout {id}")


def key_of(rollout: dict[str, Any]) -> dict[str, str]:
    """Return the parameters that name the first configuration of a rollout."""
    return {name: rollout[name] for name in ("namespaceId", "groupName", "dataId")}


async def refresh(read: Callable[[], Awaitable[Any]]) -> Any:
    """Wait a moment, and return the result of ``read``. Try again during an outage."""
    began_at = anyio.current_time()
    while True:
        await anyio.sleep(_REFRESH_SECONDS)
        try:
            return await read()
        except (Unreachable, NotFound):  # a member that starts may not have applied the change yet
            if anyio.current_time() - began_at > OUTAGE_SECONDS:
                raise


async def report(admin: "Admin", args: argparse.Namespace, rollout: dict[str, Any], name: str = "") -> int:
    """Print a rollout. With ``--wait``, print each of its changes, and return the exit code of its result."""
    shown, id, key = "", rollout["id"], key_of(rollout)
    while True:
        if (line := describe(rollout, name or _name(rollout))) != shown:
            shown = line
            print_json(rollout, is_line=args.wait) if args.json else print_line(line)
        if not args.wait:
            return DONE
        if rollout["state"] in _CODES:
            return _CODES[rollout["state"]]
        rollout = await refresh(lambda: find(admin, id, key))


def _name(rollout: dict[str, Any]) -> str:
    rest_count = rollout.get("configsCount", 1) - 1
    more = f" and {rest_count} more" if rest_count > 0 else ""
    return f"{rollout.get('changeId') or 'rollout-{id}'.format(**rollout)} ({rollout['dataId']}{more})"


def describe_step(rollout: dict[str, Any]) -> str:
    """Return the current step, with its percentage."""
    step, steps = rollout["step"], rollout["steps"]
    return f"{step} of {len(steps)} ({steps[step - 1]} %)" if step else f"0 of {len(steps)}"


def _describe_health(group: dict[str, int]) -> str:
    failed_count = sum(count for field, count in group.items() if field != "count")
    return f"{group['count'] - failed_count} of {group['count']} healthy"


def describe(rollout: dict[str, Any], name: str) -> str:
    """Return the line about a rollout. Once it has ended or waits, that names its evidence."""
    text = f"{name}: {rollout['state']}, step {describe_step(rollout)}"
    if rollout["step"] and not rollout["endTime"]:
        groups = {"new version": rollout["selected"], "old version": rollout["others"]}
        counts = [f"{label}: {_describe_health(group)}" for label, group in groups.items() if group["count"]]
        if counts:
            text += ", " + "; ".join(counts)
    text += f": {rollout['reason']}" if rollout["reason"] else ""
    if rollout["state"] not in _CODES:
        return text
    rejection = rollout.get("evidence", {}).get("rejection")
    return text + (f'. A client says: "{rejection}"' if rejection else "") + f". It {summarize(rollout)}."


def summarize(rollout: dict[str, Any]) -> str:
    """Return what the state rests on. Servers of 0.2.0 return only the number of addresses."""
    if "evidence" in rollout:
        return str(rollout["evidence"]["summary"])
    return f"watched addresses: {rollout['selected']['count']}"
