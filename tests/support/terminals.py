"""Runs a command in the process of the test, as if a person had typed it."""

import io
import os
import shlex
import sys
from unittest.mock import patch

from nacos_core import cli
from support.commands import Printed
from support.patience import PATIENCE_S


def type_in(line: str, answers: str = "", *, piped: str = "") -> Printed:
    """Run a command whose streams are terminals, except those that `piped` names."""
    reading, writing = os.pipe()  # the event loop of a client waits for a descriptor
    os.write(writing, answers.encode())
    os.close(writing)
    with open(reading) as keys:
        streams = {"stdin": keys, "stdout": io.StringIO(), "stderr": io.StringIO()}
        for name, stream in streams.items():
            stream.isatty = lambda name=name: name not in piped
        with patch.multiple(sys, **streams), patch.dict(os.environ, NO_COLOR="1", COLUMNS="200"):
            code = cli.main([*shlex.split(line), "--timeout", str(PATIENCE_S)])
    return Printed(code, streams["stdout"].getvalue(), streams["stderr"].getvalue())
