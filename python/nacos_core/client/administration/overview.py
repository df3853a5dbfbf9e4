"""Collects the overview. A part that fails or is incomplete counts as unknown."""

from collections.abc import Awaitable, Callable
from typing import Final

import anyio

from nacos_core.client.administration.changes import Changes
from nacos_core.client.administration.namespaces import explain_missing
from nacos_core.client.administration.notes import count_of
from nacos_core.client.administration.remote import Remote
from nacos_core.client.errors import AccessDenied, NoSuchRoute, NotFound, NotSupported
from nacos_core.client.troubles import Trouble
from nacos_core.errors import NacosCoreError
from nacos_core.results.access import LoginReport
from nacos_core.results.config import FoundDeliveries, SchemaViolations
from nacos_core.results.naming import Attention, UncheckedInstances
from nacos_core.results.overview import Overview

_LATEST_COUNT: Final = 5


async def collect(remote: Remote, namespace: str) -> Overview:
    """Return the overview of one namespace, or of all."""
    troubles = await remote.get("/nacos/v3/console/health/troubles", list[Trouble])
    found = Overview([each.render(remote.reader) for each in troubles])
    if namespace and (missing := await explain_missing(remote, namespace)):
        raise NotFound(missing)
    parts = {"services": _add_services, "rejections": _add_rejections, "changes": _add_changes}
    errors: dict[str, NacosCoreError] = {}

    async def run(name: str, add: Callable[[Remote, str, Overview], Awaitable[None]]) -> None:
        try:
            await add(remote, namespace, found)
        except NacosCoreError as error:
            errors[name] = error

    async with anyio.create_task_group() as tasks:  # each part waits for silent members
        for name, add in parts.items():
            tasks.start_soon(run, name, add)
        tasks.start_soon(run, "schemas", _add_violations)
        tasks.start_soon(run, "logins", _add_logins)
        tasks.start_soon(run, "health checks", _add_unchecked)
    if all(isinstance(errors.get(name), AccessDenied) for name in parts):
        raise errors["services"]
    found.unknown = sorted([*found.unknown, *(f"{name}: {error}" for name, error in errors.items())])
    return found


async def _add_services(remote: Remote, namespace: str, overview: Overview) -> None:
    found = await remote.get("/nacos/v3/console/ns/attention", Attention)
    overview.services = [each for each in found.services if namespace in ("", each.namespace)]
    overview.small_losses = [each for each in found.small_losses if namespace in ("", each.namespace)]
    overview.unmet_shares = [each for each in found.unmet_shares if namespace in ("", each.namespace)]
    large = [each.text for each in found.large_lists if namespace in ("", each.namespace)]
    overview.troubles += [text for text in large if text not in overview.troubles]
    if found.missing_members:
        overview.unknown.append(f"services: no answer from {', '.join(found.missing_members)}")
    if rest_count := found.total_count - len(found.services):
        overview.unknown.append(f"services: {rest_count} more are in trouble")


async def _add_unchecked(remote: Remote, namespace: str, overview: Overview) -> None:
    try:
        found = await remote.get("/nacos/v3/console/ns/unchecked", UncheckedInstances, namespaceId=namespace)
    except AccessDenied, NotSupported, NoSuchRoute:  # the part for services reports a refusal
        return
    overview.unchecked_instances, overview.unchecked_endpoints = found.instances, found.mcp_endpoints
    if not found.is_complete:
        overview.unknown.append("health checks: a member has not answered, or has too many unchecked instances to name")


async def _add_rejections(remote: Remote, namespace: str, overview: Overview) -> None:
    path = "/nacos/v3/console/cs/config/delivery/list"
    found = await remote.get(path, FoundDeliveries, namespaceId=namespace or "*", behind=True, staleClients=True)
    overview.stale_clients = found.stale_clients
    for member in found.unchecked_members:
        overview.unknown.append(f"stale applications: {member} has too many to name")
    overview.rejections = [each for each in found.items if each.rejected_count]
    overview.interactive_rejections = [each for each in found.items if each.interactive_rejected_count]
    overview.warnings = [each for each in found.items if each.warned_count]
    if found.silent_member_count:
        overview.unknown.append(f"rejections: no answer from {count_of(found.silent_member_count, 'member')}")
    if len(overview.rejections) == len(found.items) < found.total_count:  # the rejected ones come first
        overview.unknown.append("rejections: there are more than these")


async def _add_violations(remote: Remote, namespace: str, overview: Overview) -> None:
    try:
        found = await remote.get("/nacos/v3/console/cs/config/schema/violations", SchemaViolations)
    except AccessDenied, NotSupported, NoSuchRoute:  # the part for rejections reports a refusal
        return
    overview.violations = [each for each in found.items if namespace in ("", each.item.partition("/")[0])]
    if not found.is_complete:
        overview.unknown.append("schemas: the member is still checking the stored contents")


async def _add_logins(remote: Remote, namespace: str, overview: Overview) -> None:
    try:
        found = await remote.get("/nacos/v3/auth/logins", LoginReport, scope="ended", namespaceId=namespace)
    except AccessDenied, NotSupported:  # the troubles still show that an application is refused
        return
    overview.ended_logins = [each for each in found.clients if each.is_active]
    overview.unknown += [f"logins: {each}" for each in found.unknown]


async def _add_changes(remote: Remote, namespace: str, overview: Overview) -> None:
    async for each in Changes(remote).list(namespace=namespace):
        if each.state not in ("draft", "rejected", "withdrawn"):
            (overview.open_changes if each.is_open else overview.latest_changes).append(each)
        if len(overview.latest_changes) == _LATEST_COUNT:
            return
