"""The plan of a rollout unless its author gives another."""

from typing import Final

STEPS_DEFAULT: Final = "5,25,100"
PAUSE_SECONDS_DEFAULT: Final = 60
TOLERANCE_PERCENT_DEFAULT: Final = 1
