"""The file in which a folder notes how far its exports reach, so that no apply takes their versions for drift.

The server cannot note that: an export into another folder would let the next apply of this one undo a change.
"""

from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

import msgspec

from nacos_core.seeds.folder import EXPORTS_FILE
from nacos_core.system.atomic_file import replace_atomically


def read(root: Path) -> dict[str, str]:
    """Return the position of the server for each exported namespace. Without a usable file, all changes count."""
    with suppress(OSError, msgspec.DecodeError):
        return msgspec.json.decode((root / EXPORTS_FILE).read_bytes(), type=dict[str, str])
    return {}


def note(root: Path, positions: Mapping[str, str]) -> None:
    """Add the positions of the namespaces whose files an export has made equal to the server."""
    known = read(root)
    if (merged := known | dict(positions)) != known:
        with replace_atomically(root / EXPORTS_FILE) as file:
            file.write(msgspec.json.format(msgspec.json.encode(merged, order="sorted")) + b"\n")
