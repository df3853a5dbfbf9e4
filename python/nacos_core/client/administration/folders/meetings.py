"""The fate of the open changes that a plan meets, as the server foresees it (docs/reference/git.md)."""

from contextlib import suppress
from typing import Any, Final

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
from nacos_core.results.meetings import Forecast

_CHECKED: Final = "undoes-change,unknown-namespace"
"""The plan finds these objections itself, also for Nacos or without the right to create namespaces."""


async def foresee(
    server: AnyServer, plan: Plan, changes: dict[str, Any], opened: list[OpenChange], terms: Terms
) -> Forecast:
    """Return the dry run of a plan without the open changes that it replaces, and give each other one its meeting.

    Args:
        opened: all of the server, with their effects.
    """
    forecast = None
    if plan.is_atomic:
        with suppress(ServerRefused):  # the plan or the apply reports its mistakes
            has_steps = terms.get("steps") is not None
            flags = {"inSteps": has_steps, "folder": True, "force": _CHECKED}
            # A node names only the first objections of a code. The plan excuses those to copies, so they come last.
            publish = sorted(
                changes["publish"], key=lambda it: (it["namespaceId"], it["groupName"], it["dataId"]) in plan.copied
            )
            forecast = await forecasts.foresee(server.admin, changes | {"publish": publish}, terms.get("at"), **flags)
    if forecast is None:
        return Forecast()
    by_id = {each.id: each for each in opened}
    handled = {each.id for each in opened if each.effect in ("replaced", "repeated")}
    met_ids = {each.id for each in forecast.meetings}
    of_kept = [
        each for each in await _foresee_kept(server, plan, opened) if each.id not in met_ids or each.id not in by_id
    ]
    meetings = [each for each in (*forecast.meetings, *of_kept) if each.id not in handled]
    for meeting in meetings:
        if (change := by_id.get(meeting.id)) is not None:
            change.meeting = meeting
        if change is not None and meeting.effect == "overwrites" and not change.is_of_folder:
            change.difference = await _read_difference(server, change)
    objections = [each for each in forecast.objections if each.arguments.get("id") not in handled]
    refusal = "" if handled else forecast.refusal  # the apply first ends those that it replaces
    return Forecast(meetings=meetings, refusal=refusal, objections=objections)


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
        if (namespace, "", name) in keys and not plan.values.current[namespace, name].secret  # it always differs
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


async def _read_difference(server: AnyServer, change: OpenChange) -> str:
    with suppress(ServerRefused):
        return "".join(each.difference for each in (await Changes(Remote(server.admin, "")).diff(change.id)).changes)
    return ""
