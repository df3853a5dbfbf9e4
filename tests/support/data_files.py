"""Reads a data folder, also while its node runs."""

from contextlib import suppress
from pathlib import Path


def read_files(folder: Path) -> dict[Path, bytes]:
    """Return the content of each file. If the node renames one meanwhile, start again, so that none is missed."""
    while True:
        with suppress(FileNotFoundError):
            return {each: each.read_bytes() for each in folder.rglob("*") if each.is_file()}
