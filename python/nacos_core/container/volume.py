"""The volume of a container: whether the node can write to it, and whether it outlasts the container."""

import os
import re
from pathlib import Path
from typing import Final

from nacos_core.errors import SettingsError
from nacos_core.system.identity import IDENTITY_FILE

MOUNTS = Path("/proc/self/mountinfo")
FIRST_COMMAND = Path("/proc/1/cmdline")
_ANONYMOUS: Final = re.compile(r"/[0-9a-f]{64}/_data$|/volumes/[0-9a-f]{64}$")
"""Docker, Podman and containerd give a volume without a name 64 random digits."""


def find_data_of_nacos(data: Path) -> list[str]:
    """Return the folders of the volume in which Nacos has stored configurations or services."""
    names = ("derby-data", "protocol", "config-data", "tenant-config-data", "naming")
    return [name for name in names if os.path.isdir(data / name)]


def check_data_folder(data: Path) -> None:
    """Check that the volume is writable: engines create missing folders for root, and the image is not root.

    Raises:
        SettingsError: it is not; the message says how to correct this.
    """
    if data.is_dir() and not os.access(data, os.W_OK | os.X_OK):
        user, group = os.getuid(), os.getgid()
        raise SettingsError(
            f"user {user} of this container cannot write to {data}, which belongs to user {data.stat().st_uid}: run "
            f"`chown -R {user}:{group}` for the mounted folder on the host, or use a named volume"
        )


def check_replaces_database(data: Path, database: list[str]) -> str:
    """Check that the data outlasts the container, as the database of these settings would. Return a warning, if any.

    A node that has data already still starts, because its operator needs it for a backup.

    Raises:
        SettingsError: the data of a new node would be lost with the container.
    """
    place = describe_passing_place(data)
    if not place:
        return ""
    problem = (
        f"{', '.join(database)}: this server uses no database. It keeps all data in {data}, which is {place}, so the "
        "data is lost when the container is removed"
    )
    remedy = f"Mount a named volume there: `volumes: [nacos:{data}]` in a compose file, or `-v nacos:{data}`"
    if (data / IDENTITY_FILE).exists():
        return f"{problem}. {remedy}. Save a backup first, and restore it into that volume (docs/guides/containers.md)"
    raise SettingsError(f"{problem}. {remedy}. If the data may be lost, remove these settings")


def describe_passing_place(data: Path) -> str:
    """Return the kind of storage of a folder if it ends with the container; otherwise an empty text."""
    try:
        lines = [line.split() for line in MOUNTS.read_text(errors="replace").splitlines()]
        is_container = b"nacos_core.container" in FIRST_COMMAND.read_bytes()
    except OSError:  # not Linux
        return ""
    data = data.resolve()
    above = [fields for fields in lines if data.is_relative_to(_unescape(fields[4]))]
    if not above:
        return ""
    mount = max(reversed(above), key=lambda fields: len(fields[4]))  # a later mount hides an earlier one
    source, target, kind = mount[3], mount[4], mount[mount.index("-") + 1]
    if _ANONYMOUS.search(source):
        return "an anonymous volume"
    if "/kubernetes.io~empty-dir/" in source:
        return "an emptyDir"
    if is_container and kind in ("tmpfs", "ramfs"):
        return "in memory"
    return "on no volume" if is_container and target == "/" else ""


def _unescape(path: str) -> str:
    return re.sub(r"\\([0-7]{3})", lambda found: chr(int(found[1], 8)), path)
