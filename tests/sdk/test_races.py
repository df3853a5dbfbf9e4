"""Only a client's own evidence excuses a failed write."""

import pytest

from races import is_own_race

ATTEMPT = "Send request fail, request = ConfigPublishRequest{headers={}}, retryTimes = 0, errorMessage = %s\n"
CLOSED, CUT = ATTEMPT % "UNAVAILABLE: Channel shutdown invoked", ATTEMPT % "UNAVAILABLE: io exception"


@pytest.mark.parametrize(
    ("error", "log", "is_race"),
    [
        ("false", 3 * CLOSED, True),
        ("false", CUT + 2 * CLOSED, False),
        ("false", "", False),
        ("client not connected,status:UNHEALTHY", "", True),
        ("authorization failed", "", False),
    ],
)
def test_race_needs_evidence(error, log, is_race):
    assert is_own_race(error, log) == is_race
