"""The further steps of a cluster: faults of one member, and the member that the operators call."""

from datetime import timedelta
from itertools import product

from hypothesis import strategies as st
from hypothesis.stateful import invariant, precondition, rule

from stateful.members import NUMBERS, Fault, Strike
from stateful.model import require
from stateful.site import ClusterSite
from stateful.steps import Steps
from stateful.world import MOMENT

_STEP_MAX = timedelta(minutes=2)
"""Timeouts and elections take no longer in one step."""

places = st.sampled_from([0, 1, 2])
"""A member, counted from the leader."""
strikes = st.builds(Strike, st.sampled_from(["cut", "pause"]), st.integers(0, 15), st.booleans())
faults = st.sampled_from([*product(("cut", "pause"), (0, 1)), ("lag", 1), ("lag", 2)])
durations = st.sampled_from([1, 2, 3, 5, 8])
"""In steps. Those with a fault take several times as long as the others."""
is_sound = precondition(lambda self: not self.members.fault and not self.members.strike)


class ClusterSteps(Steps):
    def __init__(self, counts, seed):
        super().__init__(counts, ClusterSite(seed))
        self.fault_steps_count = 0

    @property
    def members(self):
        return self.site.server

    def find_number(self, place):
        return (self.members.leader_number + place) % len(NUMBERS)

    @invariant()
    def keys_change_only_as_meant(self):
        """Let changes that are almost due take effect now. The model could not tell their order within a step."""
        if self.members.fault:
            self.age_fault()
        self.world.follow()
        while waits := [it for it in self.list_waits() if timedelta(0) < it < _STEP_MAX]:
            self.world.pass_time(min(waits))
        super().keys_change_only_as_meant()

    def list_waits(self):
        return [it.at + MOMENT - self.site.now for it in self.model.open if it.state == "scheduled"]

    def age_fault(self):
        self.fault_steps_count -= 1
        if self.fault_steps_count < 0:
            self.members.run(self.members.heal())
            first, *others = self.members.run(self.members.list_digests())
            require(all(each == first for each in others), "all members have the same data")

    @is_sound
    @rule(fault=faults, is_called=st.sampled_from([True, True, False]), steps_count=durations)
    def disturb(self, fault, is_called, steps_count):
        kind, place = fault
        number, self.fault_steps_count = self.find_number(place), steps_count
        self.members.run(self.members.disturb(Fault(kind, number)))
        if is_called:
            self.site.called_number = number
        self.world.counts[f"faults: {kind} of {'a follower' if place else 'the leader'}"] += 1

    @is_sound
    @rule(strike=strikes, steps_count=durations)
    def disturb_next_write(self, strike, steps_count):
        self.members.strike, self.fault_steps_count = strike, steps_count
        self.world.counts[f"faults: {strike.kind} during a write"] += 1

    @rule(place=places)
    def call_other_member(self, place):
        self.site.called_number = self.find_number(place)
