"""The fate of the open changes that a plan meets, as the server foresees it (docs/reference/git.md)."""

from contextlib import suppress
from typing import Any, Final, NamedTuple

from nacos_core.client.administration import forecasts
from nacos_core.client.administration.changes import Changes
from nacos_core.client.administration.folders.open_changes import OpenChange
from nacos_core.client.administration.folders.plan import Plan, Step, describe_publication
from nacos_core.client.administration.remote import Remote
from nacos_core.client.administration.terms import Terms
from nacos_core.client.any_server.server import AnyServer
from nacos_core.client.errors import ServerRefused
from nacos_core.common.meetings import Meeting
from nacos_core.common.names import Key

_ENDING: Final = ("aborts", "outdates", "may-outdate", "blocks", "overwrites", "competes")


class Outlook(NamedTuple):
    """The effects of an apply on the open changes that it does not replace."""

    meetings: list[Meeting]
    ended: dict[str, str]
    """The rollouts and schedules by hand that it ends or overwrites. Each id has the command that gives it up."""
    warnings: list[str]
    """All that is not among the meetings."""


async def foresee(
    server: AnyServer, plan: Plan, changes: dict[str, Any], opened: list[OpenChange], terms: Terms
) -> Outlook:
    """Ask the server about the changes of a plan, and give each open change its meeting.

    Args:
        opened: all of the server, with their effects.
    """
    forecast = None
    if server.is_own and plan.is_atomic:
        with suppress(ServerRefused):  # the plan or the apply reports its mistakes
            has_steps = terms.get("steps") is not None
            forecast = await forecasts.foresee(server.admin, changes, terms.get("at"), inSteps=has_steps)
    if forecast is None:
        return await _guess(server, plan, opened)
    by_id = {each.id: each for each in opened}
    handled = {each.id for each in opened if each.effect in ("replaced", "repeated")}
    if forecast.refusal and not handled:  # the apply first ends those that it replaces
        return Outlook([], {}, [f"the server will refuse this apply: {forecast.refusal}"])
    met_ids = {each.id for each in forecast.meetings}
    of_kept = [
        each for each in await _foresee_kept(server, plan, opened) if each.id not in met_ids or each.id not in by_id
    ]
    meetings = [each for each in (*forecast.meetings, *of_kept) if each.id not in handled]
    ended = {}
    for meeting in meetings:
        if (change := by_id.get(meeting.id)) is not None:
            change.meeting = meeting
        # A change that the list lacks has begun since it was read, or the user sees only a part of it.
        if meeting.effect in _ENDING and (change is None or _is_protected(change)):
            ended[meeting.id] = _describe_end(meeting)
        if change is not None and meeting.effect == "overwrites" and not change.is_of_folder:
            change.difference = await _read_difference(server, change)
    return Outlook(meetings, ended, [])


async def _foresee_kept(server: AnyServer, plan: Plan, opened: list[OpenChange]) -> list[Meeting]:
    """Return the meetings of the items without a difference. Only those that may have any are sent."""
    if not (plan.unchanged or plan.values.unchanged):
        return []
    keys = await _list_released(server) | {key for each in opened for key in each.versions}
    publish = [
        describe_publication(Step(key, it, it.config), plan) for key, it in plan.unchanged.items() if key in keys
    ]
    values = [
        {"namespaceId": namespace, "name": name, "revision": None}
        for namespace, name in plan.values.unchanged
        if (namespace, "", name) in keys and not plan.values.current[namespace, name].is_secret  # it always differs
    ]
    with suppress(ServerRefused):
        forecast = await forecasts.foresee(server.admin, {"publish": publish, "values": values}, None)
        return forecast.meetings if forecast and forecast.is_unchanged else []
    return []


async def _list_released(server: AnyServer) -> set[Key]:
    with suppress(ServerRefused):
        releases = await server.admin.request("GET", "/nacos/v3/console/cs/config/gray/all", {"namespaceId": "*"})
        return {(each["namespaceId"], each["groupName"], each["dataId"]) for each in releases}
    return set()


def _describe_end(meeting: Meeting) -> str:
    return f"nacos-core changes {'undo' if meeting.is_rollout else 'withdraw'} {meeting.id}"


def _is_protected(change: OpenChange) -> bool:
    """Return whether a change is a rollout or a schedule by hand. A request without a time still waits for a person."""
    return not change.is_of_folder and (change.is_rolling or bool(change.change.due_time))


async def _read_difference(server: AnyServer, change: OpenChange) -> str:
    with suppress(ServerRefused):
        return "".join(each.difference for each in (await Changes(Remote(server.admin, "")).diff(change.id)).changes)
    return ""


# --- for servers that have no forecast


async def _guess(server: AnyServer, plan: Plan, opened: list[OpenChange]) -> Outlook:
    """Take every change by hand for ended that has an item of the plan."""
    keys = {each.key for each in plan.steps} | {(each.key[0], "", each.key[1]) for each in plan.values.steps}
    meetings = []
    for each in opened:
        if _is_protected(each) and (shared := sorted(keys & each.versions.keys())):
            item, command = "/".join(filter(None, shared[0])), f"nacos-core changes show {each.id}"
            text = f"{each.id} changes {item} too, and this server cannot tell whether it survives: see `{command}`"
            each.meeting = Meeting(each.id, item, "competes", text, command, each.is_rolling)
            meetings.append(each.meeting)
    warnings = await _find_releases(server, plan, opened) if plan.steps and server.is_own else []
    return Outlook(meetings, {each.id: _describe_end(each) for each in meetings}, warnings)


async def _find_releases(server: AnyServer, plan: Plan, opened: list[OpenChange]) -> list[str]:
    rolled = {key for each in opened if each.is_rolling for key in each.versions}  # the plan names their rollouts
    keys = await _list_released(server) - rolled
    return [
        f"{each.name} has a gray release, "
        + ("which ends with the removal" if each.new is None else "whose clients keep its content")
        for each in plan.steps
        if each.key in keys
    ]
