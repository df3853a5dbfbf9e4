"""The troubles that only Raft can see."""

from typing import Final

from nacos_core.system.troubles import Trouble

OLD_FOLDER: Final = Trouble(
    "old_folder",
    "this member was started from an older copy of its data folder and is catching up: if this lasts, transfer the "
    "leadership, or move that folder aside and start it again",
    stops_serving=True,
)
OTHER_HISTORY: Final = Trouble(
    "other_history",
    "the data folder of this member holds acknowledged writes that the other members lack, so it refuses clients and "
    'leaves its data unchanged: keep that folder, and follow "Two histories" in the manual',
    stops_serving=True,
)
DISK_HANGS: Final = Trouble(
    "disk_hangs", "the disk has not finished a write for 5 s, so this node cannot store changes: check the disk"
)
