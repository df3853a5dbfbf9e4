"""Commands of the log for webhooks."""

from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.domain.urls import show_url
from nacos_core.errors import CommandRefused
from nacos_core.features.webhooks.events import Event, EventType
from nacos_core.features.webhooks.state import DOWN_SERVICES_COUNT_MAX, Progress, Target, Webhooks
from nacos_core.old_data.rules import rules_of
from nacos_core.replication.commands import Command, Parts, RawOutcome, ResourceKey

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

TARGETS_COUNT_MAX: Final = 32


class _OfWebhooks(Command, frozen=True):
    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey("webhook"),)


class _OfTarget(_OfWebhooks, frozen=True):
    target: Target
    groups: tuple[str, ...] = ()
    gets_differences: bool = False

    def describe(self) -> tuple[str, str]:
        target = self.target
        types, namespaces = ", ".join(target.types) or "all events", ", ".join(target.namespaces) or "all namespaces"
        more = "; with differences" if self.gets_differences else ""
        return f"webhook {target.name}", f"{show_url(target.url)} ({target.format}): {types}; {namespaces}{more}"


def explain_taken(name: str) -> str:
    """Return why a second webhook cannot have this name."""
    return f"there already is a webhook {name}: change it, or choose another name"


class AddTarget(_OfTarget, frozen=True, tag="webhook.add"):
    """Add a target."""

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        webhooks = state[Webhooks]
        if self.target.name in webhooks.targets:
            raise CommandRefused(explain_taken(self.target.name))
        if len(webhooks.targets) >= TARGETS_COUNT_MAX:
            raise CommandRefused(f"there are {TARGETS_COUNT_MAX} webhooks, which is the limit: remove one")
        webhooks.set_options(self.target.name, self.groups, gets_differences=self.gets_differences)
        webhooks.add(self.target, index, state.hub.configs.last_event_id)
        return None


class ChangeTarget(_OfTarget, frozen=True, tag="webhook.change"):
    """Change a target. Its waiting events stay."""

    need = "reserve"

    replaces_secret: bool = False

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        old = state[Webhooks].targets.get(self.target.name)
        if old is None:
            raise CommandRefused(f"there is no webhook {self.target.name}")
        state[Webhooks].set_options(self.target.name, self.groups, gets_differences=self.gets_differences)
        target = self.target if self.replaces_secret else msgspec.structs.replace(self.target, secret=old.secret)
        state[Webhooks].replace(target, state.hub.configs.last_event_id)
        return None


class RemoveTarget(_OfWebhooks, frozen=True, tag="webhook.remove"):
    """Remove a target. The outcome tells whether it existed."""

    need = "nothing"

    name: str

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        return state[Webhooks].remove(self.name)

    def describe(self) -> tuple[str, str]:
        return f"webhook {self.name}", ""


class Advance(_OfWebhooks, frozen=True, tag="webhook.advance"):
    """Record how far the leader has got with a target. The next leader continues there."""

    need = "nothing"

    name: str
    progress: Progress

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        state[Webhooks].advance(self.name, self.progress)
        return None


class Announce(_OfWebhooks, frozen=True, tag="webhook.announce"):
    """Queue an event that the leader has noticed."""

    need = "nothing"

    event: Event

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        state[Webhooks].announce(self.event)
        return None


class ReportServices(_OfWebhooks, frozen=True, tag="webhook.services"):
    """Queue an event for each service that has gone down or recovered, unless an earlier leader has done that."""

    need = "nothing"

    down: list[Key]
    recovered: list[Key]
    forgotten: list[Key]
    """They were removed long ago."""
    reasons: tuple[str, ...] = ()
    """Why the instances of each service in ``down`` have gone."""

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        webhooks = state[Webhooks]
        known = webhooks.down_services
        for key in self.forgotten:
            known.pop(key, None)
        for key in self.recovered:
            if known.pop(key, None) is not None:
                webhooks.announce(_of_service("service.recovered", now_ms, key, "has serving instances again"))
        reasons = dict(zip(self.down, self.reasons, strict=False)) if rules_of(state).explains_outages else {}
        for key in self.down:
            if key not in known and len(known) < DOWN_SERVICES_COUNT_MAX:
                known[key] = now_ms
                why = reasons.get(key, "")
                webhooks.announce(_of_service("service.down", now_ms, key, "has no serving instance", why))
        return None


def _of_service(type: EventType, now_ms: int, key: Key, predicate: str, reasons: str = "") -> Event:
    namespace, group, name = key
    summary = f"Service {group}/{name} in {namespace} {predicate}."
    details: dict[str, str | int] = {"groupName": group, "serviceName": name}
    if reasons:
        summary, details["reasons"] = f"{summary} Reasons: {reasons}.", reasons
    return Event(type, now_ms, namespace, summary, details)


COMMANDS: Final = (AddTarget, ChangeTarget, RemoveTarget, Advance, Announce, ReportServices)
