"""Lets a test read contents as a new process does (see `formats/pieces.py`)."""

from collections.abc import Iterator

import pytest

from nacos_core.formats import pieces
from nacos_core.formats.keys import focus, key_process
from nacos_core.formats.masking import secret_values
from nacos_core.formats.validation import yaml_rules


def forget_readings() -> None:
    for memo in (focus._names, key_process._kept, secret_values._contents, secret_values._pieces, yaml_rules._verdicts):
        memo.clear()
    pieces._cut.cache_clear()
    focus.find_index.cache_clear()
    focus._outlines.clear()


@pytest.fixture
def new_readings() -> Iterator[None]:
    """For a test that counts the work of a reading, or changes its limits."""
    forget_readings()
    yield
    forget_readings()
