"""One run: a site, and one event after another."""

import time
from collections.abc import Callable, Iterable, Iterator
from typing import TYPE_CHECKING

from chaos.delivery import credentials, events
from chaos.delivery.judge import judge

if TYPE_CHECKING:
    from chaos.delivery.site import Site

    Event = Callable[[Site], Iterator[None]]

WITH_LOGINS = (events.expiring_logins, *credentials.CHANGES)
EVENTS = {each.__name__.replace("_", "-"): each for each in (*events.CHANGES, *events.DISRUPTIONS, *WITH_LOGINS)}
_LOSING_INSTANCES = (events.proxy_reload, events.restore)
"""An instance ends with a connection that a proxy closes, and with the data folders."""


def run(site: Site, names: Iterable[str], slack_s: float = 0.0) -> list[str]:
    """Play the events, print each verdict, and return those with a broken promise."""
    broken = []
    for name in names:
        event = EVENTS[name]
        effects = {"has_reconnections": event not in events.CHANGES, "loses_instances": event in _LOSING_INSTANCES}
        broken += play(site, name, event(site), slack_s, **effects)
    return broken


def play(
    site: Site,
    name: str,
    steps: Iterator[None],
    slack_s: float = 0.0,
    *,
    has_reconnections: bool,
    loses_instances: bool = False,
) -> list[str]:
    """Judge after each step of one event, and restart the stale applications. Return the broken promises."""
    broken = []
    site.watch_providers()
    for _ in steps:
        verdict = judge(site, has_reconnections=has_reconnections, slack_s=slack_s)
        stale = [*verdict.named, *verdict.broken]
        if not loses_instances:
            lost = set().union(*(each.records.lost_providers for each in site.applications))
            verdict.broken |= {each: "was missing in a list" for each in site.applications if each.port in lost}
        print(line := f"{time.strftime('%X')} {name}: {verdict.describe()}", flush=True)
        if verdict.broken:
            broken.append(line)
        site.start_killed()  # first, because the Rust client does not start at a dead address
        if stale:  # the remedy; otherwise the next verdict would repeat this one
            site.start_applications(stale)
            site.watch_providers()
    return broken
