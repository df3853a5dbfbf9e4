"""Checks that the console can translate the reason of a rollout."""

import re
from functools import cache
from pathlib import Path

from nacos_core.features.rollouts.phrases import split_reason

TABLE = Path(__file__).parents[2] / "console" / "src" / "views" / "rollouts" / "reasons.ts"


@cache
def read_translations() -> dict[str, str]:
    """Return the Chinese phrases by their codes."""
    return dict(re.findall(r'^  "?([a-z-]+)"?: "(.+)",$', TABLE.read_text(), re.MULTILINE))


def check_translated(reason: str) -> None:
    """Fail if an English word remains in the Chinese form of a reason."""
    text = "".join(read_translations()[each.code].format(**each.arguments) for each in split_reason(reason))
    assert not re.search(r"\b[a-z]{2,}\b", re.sub(r"`.*?`", "", text), re.ASCII), f"a part has no code: {text}"
