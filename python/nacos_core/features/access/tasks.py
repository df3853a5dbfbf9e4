"""The work of one member: its part of a report, the log of refusals, and the pushes after a new permission."""

import logging
from collections.abc import Iterator
from typing import Final, NamedTuple

import trio

from nacos_core.common.printable import to_line
from nacos_core.features.access.sightings import MemberPart, Selection, Sighting, read_sighting
from nacos_core.features.accounts.state import Accounts
from nacos_core.server.context import Context
from nacos_core.system.troubles import Trouble

LOG_SECONDS: Final = 60
LOGGED_COUNT_MAX: Final = 20
"""Refused clients that the log names within that time."""
REPEATED_COUNT: Final = 3
"""Equal refusals of input that make a trouble. Official clients try this often before they give up."""
REPEATED_MS: Final = 600_000
"""That trouble lasts this long after the last refusal."""
LOCKED_OUT_SECONDS: Final = 30
"""A client that lacks a login or a permission for this long is the same trouble, until ``LOG_SECONDS`` are quiet."""
_LOCKED_OUT: Final = "it lacks a login or a permission"
_LOCKED_OUT_COUNT_MAX: Final = 1000
_TROUBLES_COUNT_MAX: Final = 3
_SLICE_CLIENTS_COUNT: Final = 20

_logger = logging.getLogger(__name__)


class ReportQuestion(NamedTuple):
    """Asks a member for its part in a report."""

    namespace: str
    """Empty: all."""
    since_ms: int


def checks_applications(context: Context) -> bool:
    """Return whether this member notices who lacks a permission."""
    return context.settings.auth in (True, "observe")


async def answer_member(context: Context, started_ms: int, question: ReportQuestion) -> MemberPart:
    """Return the part of this member in a report."""
    namespace, since_ms = question
    part, selection = MemberPart(None, [], []), Selection(context.hub.access, context.state[Accounts])
    if checks_applications(context):
        lost_ms = await _select(context, namespace, since_ms, selection)
        part.complete_since_ms = max(started_ms, lost_ms + 1, since_ms)
        await context.background.for_each(sorted(context.hub.access.first_uses()), part.add_first_use)
    if not namespace:  # enforcing changes nothing for these
        await context.background.for_each(_list_repeated(context, since_ms), selection.add)
    part.sightings, part.omitted_count = selection.cut()
    return part


async def _select(context: Context, namespace: str, since_ms: int, selection: Selection) -> int:
    """Add the sightings, with those of open connections. Return the time of the latest evicted one."""
    access, now_ms = context.hub.access, context.wall_clock()

    def scan() -> Iterator[None]:
        place: int | None = 0
        while place is not None:
            place, doubted = access.note_standing(namespace, place, _SLICE_CLIENTS_COUNT, now_ms)
            for each in doubted:
                selection.add(read_sighting(each, now_ms, 0))
            yield

    def select(seen: Sighting) -> None:
        if seen.kind == "login":  # only for the log: the report asks for ended logins with their causes
            return
        if namespace in ("", seen.key[0]) or (seen.action and access.reaches(seen.kind, seen.key, namespace)):
            selection.add(seen)

    await context.background.for_each(scan(), lambda _: None)
    entries, lost_ms = access.refusals()
    await context.background.for_each((read_sighting(*each) for each in entries if each[1] >= since_ms), select)
    return lost_ms


def _list_repeated(context: Context, since_ms: int = 0) -> list[Sighting]:
    """Return the input that this member keeps refusing."""
    rows = context.hub.access.list_invalid(max(since_ms, context.wall_clock() - REPEATED_MS))
    return [read_sighting(*each) for each in sorted(rows) if each[2] >= REPEATED_COUNT]


class RefusalWatch:
    """Makes refusals visible, and lets clients catch up once they have their permission."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._woken = trio.Event()
        self._logged: set[tuple[str, str, str]] = set()
        self._logged_until = float("-inf")
        self._reasons: list[str] = []
        self._locked_out: dict[tuple[str, str, str], tuple[float, float]] = {}
        """The first and the last refusal of each client."""

    def wake(self) -> None:
        """Look at once, because rights have changed."""
        self._woken.set()

    def list_troubles(self) -> list[Trouble]:
        """Return a trouble for each reason. A reason may quote input, so the text for strangers has a fixed one."""
        text = "an application is refused again and again ({}): `nacos-core access report` names it"
        troubles = []
        for each in self._reasons:
            public = each if each is _LOCKED_OUT else "a name, an instance or a content is not accepted"
            detailed = to_line(each.rstrip("."))
            troubles.append(
                Trouble(
                    "application_refused",
                    text.format(public),
                    detailed_text=text.format(detailed),
                    arguments=(("reason", public),),
                    detailed_arguments=(("reason", detailed),),
                )
            )
        return troubles

    async def run(self) -> None:
        """Look once a second, until cancelled."""
        while True:
            with trio.move_on_after(1):
                await self._woken.wait()
            self._woken = trio.Event()
            refused = [*map(read_sighting, sorted(self._context.hub.access.take_refused()))]
            self._log(refused)
            if refused or self._reasons or self._locked_out:
                self._update_reasons(refused)
            await self._push_withheld()

    def _update_reasons(self, refused: list[Sighting]) -> None:
        now = trio.current_time()
        times = {client: each for client, each in self._locked_out.items() if now - each[1] < LOG_SECONDS}
        for seen in refused:
            if seen.kind != "input" and (seen.client in times or len(times) < _LOCKED_OUT_COUNT_MAX):
                times[seen.client] = (times.get(seen.client, (now, now))[0], now)
        self._locked_out = times
        self._reasons = sorted({each.key[1] for each in _list_repeated(self._context)})[:_TROUBLES_COUNT_MAX]
        if any(last - first >= LOCKED_OUT_SECONDS for first, last in times.values()):
            self._reasons.append(_LOCKED_OUT)

    def _log(self, refused: list[Sighting]) -> None:
        """Name each client once a minute."""
        if trio.current_time() >= self._logged_until:
            self._logged, self._logged_until = set(), trio.current_time() + LOG_SECONDS
        for seen in refused:
            if seen.client not in self._logged and len(self._logged) < LOGGED_COUNT_MAX:
                self._logged.add(seen.client)
                _logger.warning("%s; `nacos-core access report` lists all refusals", to_line(_describe(seen)))

    async def _push_withheld(self) -> None:
        context = self._context
        if overflowed := context.hub.access.take_overflowed():
            _logger.warning("closed %d connections that lack permissions for too many pushes", len(overflowed))
            await context.background.for_each(overflowed, context.hub.connections.close)
        if allowed := context.pushes.take_allowed():
            await context.background.for_each(allowed, lambda each: context.pushes.repeat(*each))
        if overflowed or allowed:
            context.background.process_events()


def _describe(seen: Sighting) -> str:
    login = f"user {seen.user}" if seen.user else "no user"
    need = f"the right '{seen.action}' on {seen.resource} at that address" if seen.action else seen.resource
    return f"refused {seen.application or 'a client'} at {seen.address} ({login}), which lacks {need}"
