"""Folders that also run with settings of their own, on systems that this run cannot reach."""

import subprocess
import sys
from pathlib import Path

import pytest


@pytest.mark.parametrize("settings", sorted(Path(__file__).parents[1].glob("*/*.ini")), ids=lambda path: path.name)
def test_folder_is_collected_with_its_own_settings(settings: Path) -> None:
    command = [sys.executable, "-m", "pytest", "--collect-only", "--quiet", "-c", settings, settings.parent]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
