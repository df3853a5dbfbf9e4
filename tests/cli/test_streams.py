"""Redirected output on Windows. Wine reports a closed pipe in its own way, so Linux plays the errors of Windows."""

import errno
import os

import pytest

from nacos_core.system.platforms.windows_streams import WindowsOutput

pytestmark = pytest.mark.skipif(not hasattr(os, "eventfd"), reason="needs Linux")


def test_invalid_argument_is_a_closed_pipe() -> None:
    with WindowsOutput(os.eventfd(0), "w") as output, pytest.raises(BrokenPipeError):
        output.write(b"x")  # fewer than eight bytes are an invalid argument


def test_full_disk_is_no_closed_pipe() -> None:
    with WindowsOutput("/dev/full", "w") as output, pytest.raises(OSError, match=os.strerror(errno.ENOSPC)):
        output.write(b"x")
