"""The commands of the tutorial work in their order, and print what it shows."""

from __future__ import annotations

import re
import shlex
import signal
import subprocess
import sys
import time
from contextlib import ExitStack
from pathlib import Path
from typing import TYPE_CHECKING

from support.node_process import clean_environment
from support.node_thread import NodeThread
from support.patience import PATIENCE_S

if TYPE_CHECKING:
    from collections.abc import Callable

PAGE = Path(__file__).parents[3] / "docs" / "start" / "tutorial.md"
BLOCKS = re.findall(r"^```(\w*)\n(.*?)^```", PAGE.read_text(), re.MULTILINE | re.DOTALL)


def wait_for(read: Callable[[], str], pattern: str) -> None:
    deadline = time.monotonic() + PATIENCE_S
    while not re.search(pattern, text := read(), re.DOTALL):
        assert time.monotonic() < deadline, f"{pattern} is not in:\n{text}"
        time.sleep(0.05)


def test_tutorial_works_as_shown(tmp_path: Path) -> None:
    assert BLOCKS[0] == ("", "make serve\n")
    screen = tmp_path / "screen"  # of both shells
    with NodeThread(tmp_path / "node") as node, screen.open("a") as output, ExitStack() as stack:
        environment = clean_environment() | {"NACOS_CORE_SERVER": node.url, "PYTHONUNBUFFERED": "1"}
        shell = {"cwd": tmp_path, "env": environment, "stderr": subprocess.STDOUT}
        for language, block in BLOCKS[1:]:
            if language == "python":
                (tmp_path / "shop.py").write_text(block.replace("127.0.0.1:8848", node.url))
            elif language == "text":
                wait_for(screen.read_text, ".*".join(map(re.escape, block.splitlines())))
            else:
                program, *arguments = shlex.split(block.removeprefix(". .venv/bin/activate\n"))
                assert program == "python"
                command = [sys.executable, *arguments]
                output.truncate(0)
                if arguments == ["shop.py"]:
                    shop = stack.enter_context(subprocess.Popen(command, stdout=output, **shell))
                    stack.callback(shop.kill)
                else:
                    subprocess.run(command, stdout=output, check=True, timeout=PATIENCE_S, **shell)
        assert arguments[-2:] == ["list", "shop"]
        shop.send_signal(signal.SIGTERM)
        wait_for(lambda: subprocess.check_output(command, text=True, timeout=PATIENCE_S, **shell), r"\A(?!.*:8080)")
