"""Checks that the console can translate the reason of a rollout."""

import re
from functools import cache
from pathlib import Path

import msgspec

from nacos_core.features.changes.rollouts.state import Rollouts
from nacos_core.features.changes.store.reasons import Reason, StoredReason
from nacos_core.old_data.stored_reasons import list_parts

TABLE = Path(__file__).parents[2] / "console" / "src" / "views" / "rollouts" / "reasons.ts"


@cache
def read_translations() -> dict[str, str]:
    """Return the Chinese phrases by their codes."""
    return dict(re.findall(r'^  "?([a-z-]+)"?: "(.+)",$', TABLE.read_text(), re.MULTILINE))


def check_translated(reason: StoredReason) -> None:
    """Fail if an English word remains in the Chinese form of a reason."""
    parts = list_parts(reason)
    text = "".join(read_translations()[each.code].format(**each.arguments) for each in parts)
    assert not re.search(r"\b[a-z]{2,}\b", re.sub(r"`.*?`", "", text), re.ASCII), f"a part has no code: {text}"
    assert parts == list_parts(str(reason)), "the codes differ from those of the same text in an earlier release"


def check_answer(answer: dict) -> None:
    """Check the reason in an answer of the API, and that its codes are those of its text."""
    check_translated(answer["reason"])
    assert answer["reasonParts"] == msgspec.json.decode(msgspec.json.encode(list_parts(answer["reason"])))


def check_stored(rollouts: Rollouts) -> None:
    """Fail if a cluster of this version has stored a reason whose codes would have to be found by matching."""
    for rollout in rollouts:
        for reason in (rollout.reason, *(each.reason for each in rollouts.find_evidence(rollout).verdicts)):
            assert isinstance(reason, Reason) or not reason, f"a reason is stored without codes: {reason}"
