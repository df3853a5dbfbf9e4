"""The steps of a rollout as people write them."""

from itertools import pairwise
from typing import Final

from nacos_core.common.rollout_defaults import STEPS_DEFAULT
from nacos_core.errors import InvalidParameter

STEPS_COUNT_MAX: Final = 20
PAUSE_SECONDS_MAX: Final = 24 * 60 * 60
TOLERANCE_PERCENT_MAX: Final = 50


def parse_plan(steps: str, pause_seconds: int, tolerance_percent: int) -> tuple[list[int], int, int]:
    """Return the percentages of the steps, which end with 100, and the other two values.

    Raises:
        InvalidParameter: a value is invalid.
    """
    parts = [each.strip() for each in steps.split(",", STEPS_COUNT_MAX)]
    numbers = [int(each) if each.isascii() and each.isdigit() and len(each) <= 3 else 0 for each in parts]
    if numbers[-1] != 100:
        numbers.append(100)
    if len(numbers) > STEPS_COUNT_MAX or any(low >= high for low, high in pairwise([0, *numbers])):
        text = f"up to {STEPS_COUNT_MAX} rising whole percentages from 1 to 100, as in {STEPS_DEFAULT}"
        raise InvalidParameter(f"the steps must be {text}, got '{steps[:100]}'")
    if not 1 <= pause_seconds <= PAUSE_SECONDS_MAX:
        raise InvalidParameter(f"the pause must be 1 to {PAUSE_SECONDS_MAX} seconds, got {pause_seconds}")
    if not 0 <= tolerance_percent <= TOLERANCE_PERCENT_MAX:
        raise InvalidParameter(f"the tolerance must be 0 to {TOLERANCE_PERCENT_MAX} percent, got {tolerance_percent}")
    return numbers, pause_seconds, tolerance_percent


RELEASE: Final = "rollout"
"""Name of the gray release of a rollout."""
