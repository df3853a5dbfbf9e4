"""The releases of nacos-core, and what each added to the log, to snapshots and to the members' protocol.

Each constant is a gate: the first cluster version with that behaviour. Its text first names where it applies.
Members of all versions must apply an entry alike, so a gate of the log is compared with the *used* version
(``replication/versions.py``), and one of the protocol with the version of the peer. Never change a number.

A command that needs no further gate states its ``min_version`` itself. docs/reference/upgrading.md lists all commands.
"""

from typing import Final

RELEASES: Final = ("the preview", "0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0")
"""The first release of each version. Add a release if it has a new command, or applies an old one differently."""

OLDEST_VERSION: Final = 7
"""The oldest version that shares a cluster with this program. A node raises a lower used version to it at its start."""


def explain_too_old_to_share(members: str) -> str:
    """Return why these members cannot share a cluster with this program, with the remedy."""
    return (
        f"{members} has a version before {RELEASES[OLDEST_VERSION]}, which cannot share a cluster with {RELEASES[-1]}: "
        "stop all members, and start them with the new version"
    )


# 0.2.0
FIRST_TRACKED_VERSION: Final = 2
"""Log, snapshots: the used version. Earlier programs know no versions, so no mark shows the use of their commands."""
MESSAGES_VERSION: Final = 2
"""Log: a change of a configuration has a message."""
TAGV2_VERSION: Final = 2
"""Log, snapshots: gray rules of the kinds ``tagv2`` and ``tagv2-multi``."""

# 0.3.0
FIRST_EXPLICIT_VERSION: Final = 3
"""Log: the commands of this and later versions wait until the operator has finished the upgrade."""
VALUES_VERSION: Final = 3
"""Log, snapshots: values and templates."""
FOLDERS_VERSION: Final = 3
"""Log, snapshots: the marks of the folder that a configuration was applied from."""
RESOURCES_VERSION: Final = 3
"""Log, snapshots: a review shows resources of the AI registry, instead of their configurations."""
EVIDENCE_VERSION: Final = 3
"""Log, snapshots: a rollout stores evidence, and is announced when it waits."""
MEMORY_LIMITS_VERSION: Final = 3
"""Protocol: members report their limit of memory, and refuse writes for it."""

# 0.4.0
RECORDS_VERSION: Final = 4
"""Log, snapshots: every change has a record and a number."""
USED_VALUES_VERSION: Final = 4
"""Log, snapshots: a request records the values that it uses."""
ENV_VERSION: Final = 4
"""Log, snapshots: the type ``env``. Earlier versions store it as text."""
REASONS_VERSION: Final = 4
"""Log: all members add the reasons to the webhook event ``service.down``."""
SITES_VERSION: Final = 4
"""Log, protocol: members have sites. Earlier programs drop them, so a cluster with sites has used this version."""

# 0.5.0
LASTING_VERSION: Final = 5
"""Log, snapshots: only the leader deletes records of the past. Before, each store has fixed limits."""
PLANNED_VERSION: Final = 5
"""Log: a scheduled change builds on earlier ones."""
CONDITIONS_VERSION: Final = 5
"""Log, snapshots: the stored state of each service."""
LISTED_VERSION: Final = 5
"""Log: a new minimum for "nearest first" is listed as a change of its service, without any instance."""
COHORTS_VERSION: Final = 5
"""Log, snapshots: a rollout has cohorts. Before, all its listeners count together."""
ERA_IDS_VERSION: Final = 5
"""Log: the ids of rollouts jump with an era."""
GROUPS_VERSION: Final = 5
"""Log, snapshots: a webhook can be limited to groups."""
LINEAGE_VERSION: Final = 5
"""Protocol: Raft's messages carry a lineage."""
ORDERED_ERAS_VERSION: Final = 5
"""Protocol: only a person's order begins an era. A stale member of an earlier version may promote its site alone."""

# 0.6.0
WIDE_INPUT_VERSION: Final = 6
"""Log, protocol: Chinese names, and more than 1,024 characters of metadata."""
ARGON2_VERSION: Final = 6
"""Log, snapshots: passwords as Argon2id. Earlier members verify only scrypt and bcrypt."""
BASES_VERSION: Final = 6
"""Log, snapshots: a request knows which contents were computed, and its refusals name changes."""
FRESH_ATTRIBUTES_VERSION: Final = 6
"""Log: a scheduled publication drops the present attributes that it carries in place of omitted ones."""
FORMER_SECRETS_VERSION: Final = 6
"""Log, snapshots: a removed secret is kept when a plain value takes its name."""
REASON_CODES_VERSION: Final = 6
"""Log, snapshots: reasons have codes. Before, they have only the English text."""
CHANGE_IDS_VERSION: Final = 6
"""Log: a refusal names a rollout by its change. Members store refusals, so their texts need a gate."""

# 0.7.0
GUARDS_VERSION: Final = 7
"""Log: an edit is checked again when it is applied."""
OVERLAP_VERSION: Final = 7
"""Log, snapshots: a user may have two passwords, and the cluster two signing keys."""
SECRET_NOTES_VERSION: Final = 7
"""Protocol: members keep the key of the digests when the secret changes. Earlier ones always derive it anew."""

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
