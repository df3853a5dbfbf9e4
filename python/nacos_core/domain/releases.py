"""The releases of nacos-core, and what the next one adds to the log, to snapshots and to the members' protocol.

Each constant is a gate: the first cluster version with that behaviour. Its text first names where it applies.
Members of both versions must apply an entry alike, so a gate of the log is compared with the *used* version
(``replication/versions.py``), and one of the protocol with the version of the peer. Never change a number.
When ``OLDEST_VERSION`` reaches a gate, it goes. If old entries need it, it becomes a flag in ``old_data/rules.py``.
"""

from typing import Final

RELEASES: Final = ("the preview", "0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0")
"""The first release of each version. Add a release if it has a new command, or applies an old one differently."""

OLDEST_VERSION: Final = 8
"""The oldest version that shares a cluster with this program. A node raises a lower used version to it at its start."""


def explain_too_old_to_share(members: str) -> str:
    """Return why these members cannot share a cluster with this program, with the remedy."""
    return (
        f"{members} has a version before {RELEASES[OLDEST_VERSION]}, which cannot share a cluster with {RELEASES[-1]}: "
        "stop all members, and start them with the new version"
    )


# 0.9.0
REFUSALS_HAVE_DIAGNOSTICS: Final = 9
"""Snapshots: the stored result of a refused command has its diagnostic as a third field."""
CHECKS_IN_THE_LOG: Final = 9
"""Log, snapshots: a write carries the revisions that it was checked against, its request id and its forced codes. A
publication without them is refused if its configuration has a schema or is encrypted."""
SHARES: Final = 9
"""Log, snapshots: a service can have a share, from which the core derives the weights of its lists."""
STEPS_KEEP_THEIR_CANARIES: Final = 9
"""Log: when a step of a rollout begins, the canaries of the earlier steps do not count as behind."""
LEADERS_KEEP_THEIR_LEASE: Final = 9
"""Log: the lock of a leader does not end with its connection, nor when another client releases it."""
