"""Checks that the console can translate the texts of a rollout."""

from __future__ import annotations

import re
from functools import cache
from pathlib import Path

TABLE = Path(__file__).parents[2] / "console" / "src" / "views" / "rollouts" / "reasons.ts"


@cache
def _read_phrases() -> list[tuple[str, str]]:
    phrases = re.findall(r'\[\s*/(.+)/g,\s*"(.+)",?\s*\]', TABLE.read_text())
    return [(english, re.sub(r"\$(\d)", r"\\g<\1>", chinese)) for english, chinese in phrases]


def check_translated(text: str) -> None:
    """Fail if an English word remains in the Chinese form of a reason."""
    for english, chinese in _read_phrases():
        text = re.sub(english, chinese, text)
    assert not re.search(r"\b[a-z]{2,}\b", re.sub(r"`.*?`", "", text), re.ASCII), (
        f"{TABLE.name} lacks a part of: {text}"
    )
