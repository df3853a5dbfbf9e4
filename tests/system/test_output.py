"""The log of a program whose reader does not read."""

import json
import re
import subprocess
import sys

import pytest

from support.patience import PATIENCE_S

LINES_COUNT = 5000
PROGRAM = f"""
import logging, sys
from nacos_core.system import logs, output
output.EXIT_SECONDS = float(sys.argv[1])
logs.log_to_stderr("info", "json")
for number in range({LINES_COUNT}):
    logging.info("x" * 1000)
logging.error("last words")
print("went on", flush=True)
"""


def start(exit_seconds: float) -> subprocess.Popen[str]:
    command = [sys.executable, "-c", PROGRAM, str(exit_seconds)]
    return subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def test_full_pipe_drops_counted_lines_and_keeps_the_last() -> None:
    with start(PATIENCE_S) as process:
        assert process.stdout.readline() == "went on\n"
        *messages, last = [json.loads(line)["message"] for line in process.stderr]
    dropped = [int(found[1]) for each in messages if (found := re.match(r"dropped (\d+) log records", each))]
    assert dropped
    assert (sum(dropped) + len(messages) - len(dropped), last) == (LINES_COUNT, "last words")


def test_program_ends_although_its_pipe_is_full() -> None:
    with start(0.1) as process:
        assert process.wait(PATIENCE_S) == 0


NO_MORE_THREADS = "threading.stack_size(2**60)"
HOLD_LOCK = "holder = threading.Thread(target=output_of(sys.stdout)._changed.acquire); holder.start(); holder.join()"


@pytest.mark.parametrize(
    "before",
    [
        NO_MORE_THREADS,
        f"output_of(sys.stdout); {NO_MORE_THREADS}",
        f"{HOLD_LOCK}; os.fork() and os._exit(os.wait()[1])",
    ],
    ids=["without threads", "at the limit of threads", "after a fork"],
)
def test_last_words_arrive(before: str) -> None:
    imports = "import os, sys, threading; from nacos_core.system.output import output_of"
    program = f"{imports}; {before}; output_of(sys.stdout).write_line('last words')"
    assert subprocess.check_output([sys.executable, "-c", program], timeout=PATIENCE_S) == b"last words\n"


def test_program_goes_on_after_its_reader_has_gone() -> None:
    with start(PATIENCE_S) as process:
        process.stderr.close()
        assert (process.stdout.read(), process.wait(PATIENCE_S)) == ("went on\n", 0)


def test_program_ends_quietly_after_its_reader_has_gone() -> None:
    """The development mode reports errors of files that close at the exit, as Python 3.13 always does."""
    program = "import sys; from nacos_core.system import output; input(); output.output_of(sys.stdout).write_line('a')"
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    with subprocess.Popen([sys.executable, "-X", "dev", "-c", program], **pipes) as process:
        process.stdout.close()
        assert process.communicate(b"\n", PATIENCE_S)[1] == b""
