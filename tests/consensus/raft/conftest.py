"""Command line option for the transcripts."""

import pytest


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--rewrite-transcripts",
        action="store_true",
        help="write the current output to the transcripts instead of comparing it; review the difference",
    )
