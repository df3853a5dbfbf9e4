"""A bare number may mean several changes, because requests, rollouts and applies also count from 1."""

from collections.abc import Mapping


def list_readings(number: str) -> list[str]:
    """Return the ids that a number may stand for. The first is the usual one."""
    return [f"{kind}-{number.lstrip('0')}" for kind in ("change", "request", "rollout", "apply", "bulk", "instance")]


def explain_doubt(number: str, meanings: Mapping[str, str]) -> str:
    """Return why a number is refused; an empty text if it has at most the usual meaning.

    Args:
        meanings: for each reading that exists, the id that people see.
    """
    usual = list_readings(number)[0]
    labels: dict[str, str] = {}
    for reading, id in meanings.items():
        labels.setdefault(id, id if reading in (usual, id) else f"{id} ({reading.replace('-', ' ')})")
    if not labels or list(labels) == [meanings.get(usual)]:
        return ""
    return f"{number} could mean {' or '.join(labels.values())}, so nothing was changed: give the whole id"
