"""An example of a replicated feature: named counters. docs/development/contributing.md walks through it."""

import sys

import msgspec

from nacos_core.replication.commands import Command, Parts, RawOutcome, ResourceKey
from nacos_core.replication.state_machine import StateMachine
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import GET, POST, endpoint
from nacos_core.server.feature import Feature
from nacos_core.server.metrics import single
from nacos_core.server.parameters import ALWAYS, Parameters, text


class SavedCounters(msgspec.Struct):
    counters: dict[str, int] = {}


class Counters:
    saved_type = SavedCounters

    def __init__(self) -> None:
        self.values: dict[str, int] = {}

    def save(self) -> SavedCounters:
        return SavedCounters(dict(self.values))

    def restore(self, saved: SavedCounters) -> None:
        self.values = saved.counters


class Increment(Command, frozen=True, tag="counter.increment"):
    name: str

    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey("counter", name=self.name),)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        values = state[Counters].values
        values[self.name] = values.get(self.name, 0) + 1
        return values[self.name]

    def describe(self) -> tuple[str, str]:
        return f"counter {self.name}", ""


class OneCounter(Parameters):
    name: str = text("name", "Name of the counter.", required=ALWAYS)


@endpoint(POST("/nacos/v3/admin/counter"), access="administrator", response=int)
def increment(call: Call, params: OneCounter) -> Deferred:
    """Add one to a counter, and return its new value."""
    return call.propose(Increment(params.name), lambda value: value)


@endpoint(GET("/nacos/v3/admin/counter"), access="reader", response=int)
def get_counter(call: Call, params: OneCounter) -> int:
    """Return the value of a counter."""
    return call.context.state[Counters].values.get(params.name, 0)


FEATURE = Feature(
    state=[lambda state: Counters()],
    commands=[Increment],
    endpoints=[sys.modules[__name__]],
    metrics=lambda context: [single("counters", "gauge", "Counters.", len(context.state[Counters].values))],
)
