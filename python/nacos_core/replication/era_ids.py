"""Ids after a forced promotion. The former primary has given out ids that the promoted site has never seen."""

from typing import Final

ERA_IDS: Final = 10**9
"""The ids of one era. More than half of them lie between the last known id and the first one of a new era."""
_ERAS_COUNT: Final = 100
"""Two eras never share their ids unless they differ by a multiple of this."""


def skip_to_era(last_id: int, era: int) -> int:
    """Return the value with which a counter begins an era.

    That is usually ``era * ERA_IDS``. A restored cluster keeps its ids and counts eras from 0 again, so it may need a
    later range. Ids stay below 2**53, which JavaScript can read, for at least 89,000 forced promotions.
    """
    first_free = (last_id + ERA_IDS // 2) // ERA_IDS + 1
    return (first_free + (era - first_free) % _ERAS_COUNT) * ERA_IDS
