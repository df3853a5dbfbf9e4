"""Each promise of a cluster names tests that exist."""

import re
from pathlib import Path

import pytest

TESTS = Path(__file__).parents[1]
PROMISES = re.split(
    r"^## \d+\. ", (TESTS.parent / "docs" / "development" / "promises.md").read_text(), flags=re.MULTILINE
)[1:]


@pytest.mark.parametrize("promise", PROMISES, ids=lambda text: text.partition("\n")[0])
def test_promise_names_existing_tests(promise: str) -> None:
    named = re.findall(r"`([\w/]+/test_\w+\.py)(?:::(\w+))?`", promise)
    assert named
    for file, name in named:
        assert f"def {name or 'test_'}" in (TESTS / file).read_text(), f"{file}::{name}"
