"""The troubles that only Raft can see."""

from typing import Final

from nacos_core.common.wording import action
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
OUTDATED: Final = Trouble.of(
    "awaiting_promotion",
    (
        t"a site was promoted by force, so this member takes no writes until it has the data of that site. If that "
        t"site takes writes, repair the link. If no site does, the promotion was interrupted and does not go on by "
        t"itself: run {action('cluster promote', rest='SITE', force=True)} again, for the site that shall lead"
    ),
)
REPLACED_KIND: Final = "cluster_replaced"
SECRET_KIND: Final = "secret_differs"


def describe_mismatch(address: str) -> Trouble:
    """Return the trouble of a member that has no secret in common with the one at this address."""
    text = (
        f"the cluster secret differs from that of {address}: give all members the same one. To change it, start "
        "them with the former one as NACOS_CORE_OLD_CLUSTER_SECRET"
    )
    return Trouble(SECRET_KIND, text, (address,))


def describe_replacement(address: str) -> Trouble:
    """Return the trouble of a member whose cluster was recovered without it, at this address."""
    text = (
        f"this cluster was replaced by `cluster recover`, and {address} has the newer data, so this member refuses "
        f"clients: stop it, run `nacos-core cluster set-aside` on its own folder, and start it with --join {address}. "
        'To find changes that only it has, follow "Two histories" in the manual'
    )
    return Trouble(REPLACED_KIND, text, (address,), stops_serving=True)
