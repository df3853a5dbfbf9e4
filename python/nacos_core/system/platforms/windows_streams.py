"""The standard streams of Windows, when they are pipes or files."""

import errno
import io
import os
import sys
from typing import Any


class WindowsOutput(io.FileIO):
    """A pipe or a file that behaves as on other systems."""

    def isatty(self) -> bool:
        """Return False, also for the device NUL."""
        return False

    def write(self, data: Any, /) -> int:
        """Write, and raise ``BrokenPipeError`` if the reader has closed the pipe."""
        try:
            return super().write(data)
        except OSError as error:
            if error.errno == errno.EINVAL:
                raise BrokenPipeError(errno.EPIPE, os.strerror(errno.EPIPE)) from None
            raise


def is_redirected(stream: Any) -> bool:
    """Return whether a standard stream is not the console, and has not been replaced."""
    buffer = getattr(stream, "buffer", None)
    return stream in (sys.__stdin__, sys.__stdout__) and isinstance(getattr(buffer, "raw", buffer), io.FileIO)
