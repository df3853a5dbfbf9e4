"""Turns a seed into one sequence of steps on a new node or cluster."""

from random import Random
from unittest.mock import patch

from hypothesis import HealthCheck, Phase, settings
from hypothesis.database import InMemoryExampleDatabase
from hypothesis.stateful import get_state_machine_test
from hypothesis.strategies._internal.featureflags import FeatureFlags

from stateful.cluster_steps import ClusterSteps
from stateful.site import Site
from stateful.steps import Steps

STEPS_COUNT = 150
_CHOICES_BYTES = 16_384
_COMMON = "set undo let_go_on skip_hours restart read read_difference"
_FAULTS = "disturb disturb_next_write call_other_member"
_TOPICS = (
    "edit promote extract set_again set_value cancel renew",
    "set_value remove_value share_value unset undo_in_reverse_order",
    "start_gray resize_gray stop_gray promote_gray unset skip_weeks",
    "roll_back unset skip_weeks read_event cancel",
    "apply export_and_import clone switch_protection cancel",
    "set_key edit renew cancel",
)
"""Steps that have much to do with each other. A fault that needs five of them is too rare in a mix of all."""


def _choose_steps(chance):
    """Return the names of the steps of one topic, of two, or of all."""
    topics = chance.sample(_TOPICS, chance.choice([1, 1, 2, len(_TOPICS)]))
    return " ".join([_COMMON, _FAULTS, *topics]).split()


def play(seed, counts, *, members_count=1):
    """Add what happens to `counts`. If a promise is broken, raise an error that lists the steps.

    Hypothesis takes its choices from random bytes. Its own generator spends most of a short run on trivial or repeated
    sequences, and depends on the constants of all modules that other tests have imported.
    """
    options = settings(
        stateful_step_count=STEPS_COUNT,
        phases=[Phase.reuse],
        database=InMemoryExampleDatabase(),
        derandomize=False,
        deadline=None,
        report_multiple_bugs=False,
        suppress_health_check=list(HealthCheck),
    )

    def build():
        return Steps(counts, Site()) if members_count == 1 else ClusterSteps(counts, seed)

    test = get_state_machine_test(build, settings=options, _min_steps=STEPS_COUNT)
    chance = Random(seed)
    names = _choose_steps(chance)
    with patch.object(FeatureFlags, "is_enabled", lambda flags, name: name in names):
        try:
            test.hypothesis.fuzz_one_input(chance.randbytes(_CHOICES_BYTES))
        except Exception:
            test()  # finds the sequence in the database, and reports its steps
            raise
