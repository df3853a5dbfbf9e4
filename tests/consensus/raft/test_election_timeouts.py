"""Election timeouts: as configured on a fast machine, and longer after observed pauses."""

from nacos_core.consensus.raft.election_timeouts import TIMEOUT_SECONDS_MAX, WINDOW_SECONDS, ElectionTimeouts
from nacos_core.consensus.raft.state import Timing

TIMING = Timing(0.5, 1.0, 0.05)


def test_timeouts_are_as_configured_without_pauses() -> None:
    election_timeouts = ElectionTimeouts(TIMING)
    for beat in range(100):
        election_timeouts.record_pause(0.06, beat * 0.05)
    assert (election_timeouts.timeout_min_seconds, election_timeouts.timeout_max_seconds) == (0.5, 1.0)
    assert election_timeouts.election_timeout_seconds(lambda: 0.5) == 0.75


def test_pause_makes_timeouts_longer_for_a_while() -> None:
    election_timeouts = ElectionTimeouts(TIMING)
    election_timeouts.record_pause(0.4, 0.0)
    assert (election_timeouts.timeout_min_seconds, election_timeouts.timeout_max_seconds) == (0.8, 1.3)
    election_timeouts.record_pause(0.05, WINDOW_SECONDS)
    assert election_timeouts.timeout_min_seconds == 0.8
    election_timeouts.record_pause(0.05, 2 * WINDOW_SECONDS)
    assert election_timeouts.timeout_min_seconds == 0.5


def test_long_pause_does_not_prevent_elections() -> None:
    election_timeouts = ElectionTimeouts(TIMING)
    election_timeouts.record_pause(3600, 0.0)
    assert election_timeouts.timeout_min_seconds == TIMEOUT_SECONDS_MAX
    election_timeouts.record_pause(0.05, 10 * WINDOW_SECONDS)
    assert election_timeouts.timeout_min_seconds == 0.5, "the pause has expired"
