"""The projects under examples/, and the command that their tests start."""

import os
import shutil
from pathlib import Path

EXAMPLES = Path(__file__).parents[2] / "examples"
BUILT = shutil.ignore_patterns("node_modules", "target", "__pycache__", ".pytest_cache", "nacos-cache")


def path_with_command(command: Path, folder: Path) -> str:
    """Return a PATH with `nacos-core`, but without the other programs of its virtual environment."""
    assert command.exists()
    (folder / "bin").mkdir()
    (folder / "bin" / "nacos-core").symlink_to(command)
    return f"{folder / 'bin'}{os.pathsep}{os.environ['PATH']}"


def copy(name: str, folder: Path) -> Path:
    """Copy an example, so that its build leaves nothing in the source tree."""
    return Path(shutil.copytree(EXAMPLES / name, folder / name, ignore=BUILT))
