"""The work of one member: its part of a report, the log of refusals, and the pushes after a release."""

import logging
from collections.abc import Callable, Iterator
from typing import Final

import msgspec
import trio

from nacos_core.common.printable import to_line
from nacos_core.consensus.membership.observations import Row
from nacos_core.features.access.sightings import MemberPart, Selection, Sighting, read_sighting
from nacos_core.server.context import Context

LOG_SECONDS: Final = 60
LOGGED_COUNT_MAX: Final = 20
"""Refused clients that the log names within that time."""
_SLICE_CLIENTS_COUNT: Final = 20

_logger = logging.getLogger(__name__)


def checks_applications(context: Context) -> bool:
    """Return whether this member notices who lacks a permission."""
    return context.settings.auth in (True, "observe")


async def answer_member(context: Context, started_ms: int, question: str) -> list[Row]:
    """Return the part of this member in a report."""
    namespace, since_ms = msgspec.json.decode(question, type=tuple[str, int])
    part = MemberPart(None, [], [])
    if context.authenticator is not None and checks_applications(context):
        selection = Selection(context.hub.access)
        lost_ms = await _visit(context, namespace, since_ms, selection.add)
        sightings, omitted_count = selection.cut()
        part = MemberPart(
            max(started_ms, lost_ms + 1, since_ms),
            sightings,
            [*context.authenticator.first_uses.items()],
            omitted_count,
        )
    return [(msgspec.json.encode(part).decode(),)]


async def _visit(context: Context, namespace: str, since_ms: int, take: Callable[[Sighting], None]) -> int:
    """Pass on the sightings, with those of standing subscriptions. Return the time of the latest evicted one."""
    access = context.hub.access

    def scan() -> Iterator[None]:
        place: int | None = 0
        while place is not None:
            place = access.note_standing(namespace, place, _SLICE_CLIENTS_COUNT, context.wall_clock())
            yield

    def select(seen: Sighting) -> None:
        if namespace in ("", seen.key[0]) or (seen.action and access.reaches(seen.kind, seen.key, namespace)):
            take(seen)

    await context.background.for_each(scan(), lambda _: None)
    entries, lost_ms = access.refusals()
    await context.background.for_each((read_sighting(*each) for each in entries if each[1] >= since_ms), select)
    return lost_ms


async def push_withheld(context: Context, namespace: str) -> None:
    """Notify the subscribers that got nothing while a namespace was enforced."""
    sightings: list[Sighting] = []
    await _visit(context, namespace, 0, sightings.append)
    for kind, push in (("naming", context.pushes.push_again), ("config", context.pushes.remind_listeners)):
        keys = {
            each.key for each in sightings if (each.action, each.kind) == ("r", kind) and "*" not in "".join(each.key)
        }
        await context.background.for_each(sorted(keys), push)
    context.background.process_events()


async def log_refusals(context: Context) -> None:
    """Name each refused client once a minute, until cancelled."""
    while True:
        logged: set[tuple[str, str, str]] = set()
        for _ in range(LOG_SECONDS):
            await trio.sleep(1)
            for seen in map(read_sighting, sorted(context.hub.access.take_refused())):
                if (client := (seen.application, seen.address, seen.user)) not in logged and len(
                    logged
                ) < LOGGED_COUNT_MAX:
                    logged.add(client)
                    _logger.warning("%s; `nacos-core access report` lists all refusals", to_line(_describe(seen)))


def _describe(seen: Sighting) -> str:
    login = f"user {seen.user}" if seen.user else "no user"
    need = f"the right '{seen.action}' on {seen.resource}" if seen.action else seen.resource
    return f"refused {seen.application or 'a client'} at {seen.address} ({login}), which lacks {need}"
