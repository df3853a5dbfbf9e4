"""Outside programs that some tests need."""

import shutil

import pytest

is_plain_test = False
"""Whether the running test belongs to `make test`, which must work without outside programs."""


def need(*programs: str) -> None:
    """Skip the test unless all programs are on PATH. The summary of the run names the missing ones."""
    __tracebackhide__ = True
    assert not is_plain_test, f"a test that needs {', '.join(programs)} must have the marker `external`"
    if missing := [program for program in programs if shutil.which(program) is None]:
        pytest.skip(f"needs {', '.join(missing)} on PATH", allow_module_level=True)
