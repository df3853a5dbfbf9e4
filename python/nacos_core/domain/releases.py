"""The releases of nacos-core, and what the next one adds to the log, to snapshots and to the members' protocol.

Each constant is a gate: the first cluster version with that behaviour. Its text first names where it applies.
Members of both versions must apply an entry alike, so a gate of the log is compared with the *used* version
(``replication/versions.py``), and one of the protocol with the version of the peer. Never change a number.
When ``OLDEST_VERSION`` reaches a gate, it goes. If old entries need it, it becomes a flag in ``old_data/rules.py``.
"""

from typing import Final

RELEASES: Final = ("the preview", "0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0")
"""The first release of each version. Add a release if it has a new command, or applies an old one differently."""

OLDEST_VERSION: Final = 7
"""The oldest version that shares a cluster with this program. A node raises a lower used version to it at its start."""


def explain_too_old_to_share(members: str) -> str:
    """Return why these members cannot share a cluster with this program, with the remedy."""
    return (
        f"{members} has a version before {RELEASES[OLDEST_VERSION]}, which cannot share a cluster with {RELEASES[-1]}: "
        "stop all members, and start them with the new version"
    )


# 0.8.0
DIFFERENCES_VERSION: Final = 8
"""Log, snapshots: a webhook can be set up for differences. Earlier leaders send them to every webhook."""
REVISIONS_VERSION: Final = 8
"""Log: the revision that a publication expects is checked again when it is applied."""
EXPOSURE_VERSION: Final = 8
"""Log, snapshots: whether the data has run only without authentication, and whether its signing key was readable."""
RETIRED_VERSION: Final = 8
"""Log, snapshots: all former passwords of the administrator are kept, and a command's change of it is final."""
SUCCESSION_VERSION: Final = 8
"""Log: the requests of a removed user get another name."""
ONE_ID_VERSION: Final = 8
"""Log: the messages in the history name a request or a rollout by the id of its change."""
NEW_SECRET_VERSION: Final = 8
"""Log: a change of a webhook can replace its signing secret."""

# 0.9.0
