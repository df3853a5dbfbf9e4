"""The plan of a rollout, and its defaults."""

from typing import Final

import msgspec

STEPS_DEFAULT: Final = "5,25,100"
PAUSE_SECONDS_DEFAULT: Final = 60
TOLERANCE_PERCENT_DEFAULT: Final = 1


class RolloutPlan(msgspec.Struct, frozen=True, rename="camel", forbid_unknown_fields=True):
    """The steps of a rollout and its outside checks, with the names and meanings of the parameters of `/cs/rollout`."""

    steps: str = STEPS_DEFAULT
    pause_seconds: int = PAUSE_SECONDS_DEFAULT
    tolerance_percent: int = TOLERANCE_PERCENT_DEFAULT
    health_path: str = ""
    health_service: str = ""
    prometheus_url: str = ""
    prometheus_query: str = ""
    check_url: str = ""
