"""The linearizability checker: a Go program that uses Porcupine."""

import subprocess
from collections.abc import Callable, Sequence
from pathlib import Path

import pytest

from simulation.history import History
from support.tools import need

Judge = Callable[[Sequence[History]], list[str]]


@pytest.fixture(scope="session")
def judge(tmp_path_factory: pytest.TempPathFactory) -> Judge:
    """Return a function that returns the verdict on each history."""
    need("go")
    folder = tmp_path_factory.mktemp("judge")
    program = folder / "judge"
    source = Path(__file__).parent.parent / "simulation" / "judge"
    subprocess.run(["go", "build", "-mod=readonly", "-o", program, "."], cwd=source, timeout=240, check=True)

    def judge_all(histories: Sequence[History]) -> list[str]:
        paths = [folder / f"{number}.jsonl" for number, _ in enumerate(histories)]
        for path, history in zip(paths, histories, strict=True):
            path.write_text(history.lines())
        result = subprocess.run([program, *paths], capture_output=True, text=True, timeout=240, check=False)
        assert result.returncode in (0, 1), result.stderr
        return result.stdout.splitlines()

    return judge_all
