"""A group with a possessive quantifier is atomic: ``(?>ab?c)*+``, not ``(?:ab?c)*+``.

Both mean the same. But before CPython 3.11.5, and so on Debian 12, the second also consumes a part of its failed last
repetition (python/cpython#106052).
"""

import re
from pathlib import Path

import pytest

import nacos_core

POSSESSIVE_END = r"\)(?:[*+?]|\{+[\d,]+\}+)\+"
TOKEN = re.compile(rf"\\.|\[(?:\\.|[^\]])*\]|(?P<start>\((?:\?>)?)|(?P<end>(?P<possessive>{POSSESSIVE_END})|\))")


def has_unsafe_group(line: str) -> bool:
    """A group that begins in an earlier line counts as unsafe."""
    starts = []
    for token in TOKEN.finditer(line):
        if token["start"]:
            starts.append(token["start"])
        elif token["end"]:
            start = starts.pop() if starts else None
            if token["possessive"] and start != "(?>":
                return True
    return False


@pytest.mark.parametrize("rest", ["a)*+", "(?>a)b){2,}+", r"[(]\()?+"])
def test_unsafe_groups_are_recognized(rest: str) -> None:
    assert has_unsafe_group(f"(?:{rest}")
    assert not has_unsafe_group(f"(?>{rest}")


def test_possessive_groups_are_atomic() -> None:
    unsafe = [
        f"{file}:{number}"
        for file in Path(nacos_core.__file__).parent.rglob("*.py")
        for number, line in enumerate(file.read_text(encoding="utf-8").splitlines(), 1)
        if "+" in line and has_unsafe_group(line)
    ]
    assert unsafe == []
