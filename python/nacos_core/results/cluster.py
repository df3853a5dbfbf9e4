"""Results about the cluster."""

from typing import Literal, TypeAlias

import msgspec

from nacos_core.common.names import Key
from nacos_core.results.conversions import OptionalTime, Time


class RaftGroup(msgspec.Struct, rename="camel"):
    """A Raft group as Nacos shows it."""

    leader: str | None
    raft_group_member: list[str]
    term: int


class MemberInfo(msgspec.Struct, rename="camel", kw_only=True):
    """Further attributes of a member."""

    last_refresh_time: int | msgspec.UnsetType = msgspec.UNSET
    """Missing until this node has heard from the member."""
    raft_meta_data: dict[str, dict[str, RaftGroup]]
    ready_to_upgrade: bool = True
    raft_port: str
    version: str
    node_id: str
    part: str
    leader: bool
    site: str | msgspec.UnsetType = msgspec.UNSET
    """Missing in a cluster without sites."""
    support_gray_model: bool = True

    refreshed_at = OptionalTime("last_refresh_time")


class MemberDetail(msgspec.Struct, rename="camel"):
    """A member as this node sees it."""

    ip: str
    port: int
    state: str
    extend_info: MemberInfo
    address: str
    abilities: dict[str, dict[str, bool]]
    fail_access_cnt: int = 0
    grpc_report_enabled: bool = True


class FollowerState(msgspec.Struct, frozen=True, rename="camel"):
    """Replication state of another member, as the leader sees it."""

    node_id: str
    address: str
    match_index: int
    """Last entry up to which its log is known to equal the log of the leader."""
    lag: int
    """Number of missing entries."""
    pace: str
    """probe, replicate or snapshot."""
    heard_ms_ago: int | None
    """None: not since the leader was elected."""


class RaftState(msgspec.Struct, frozen=True, rename="camel"):
    """Raft state of a node."""

    cluster_id: str
    node_id: str
    role: str
    term: int
    leader_id: str
    """Empty: none is known."""
    last_log_index: int
    synced_index: int
    commit_index: int
    last_applied: int
    first_log_index: int
    snapshot_index: int
    configuration_index: int
    voters: tuple[str, ...]
    is_removed: bool
    followers: list[FollowerState]
    """Only a leader knows them."""


class Upgrade(msgspec.Struct, rename="camel"):
    """The state of the upgrade to the version of the member that answers."""

    release: str
    """The first release of that version."""
    is_finished: bool
    """Whether the changes that need this version are allowed without a further step."""
    older_members: list[str]
    """Addresses of the members that are not known to have this version."""
    oldest_release: str
    """The oldest release to which the members can go back."""


class StandbyLag(msgspec.Struct, rename="camel"):
    """The lag of a member of the standby site."""

    node_id: str
    address: str
    entries: int | None
    """Committed entries; null: unknown."""
    seconds: float | None
    """The age of the oldest write among them. Without a leader: the time since it has heard one. null: unknown."""


class Sites(msgspec.Struct, rename="camel"):
    """The sites of the cluster. Each name is empty if there is no such site."""

    primary: str
    standby: str
    own: str
    """The site of the member that answers."""
    is_promoting: bool
    """A promotion has begun, and has not ended."""
    lags: list[StandbyLag]


class Promotion(msgspec.Struct, rename="camel"):
    """The result of a promotion, or of its dry run."""

    site: str
    is_needed: bool
    """False: the site was the primary already."""
    source: str | None = None
    """Forced: the address of the member whose data goes on."""
    complete_until_ms: int | None = None
    """Forced: the time of the last change of that member. Later changes of the other site are missing."""
    last_contact_ms: int | None = None
    """Forced: when that member last heard a leader; null: not since its start."""
    open_work: list[str] = []
    """Forced: the changes that wait for a person afterwards. A dry run has those that the answering member knows."""

    complete_until = OptionalTime("complete_until_ms")
    last_contact_at = OptionalTime("last_contact_ms")


class UnmergedChange(msgspec.Struct, frozen=True, rename="camel"):
    """The last change of one thing, in the words of the audit log."""

    time_ms: int
    action: str
    object: str
    detail: str = ""
    user: str | None = None
    """Known for configurations and values. The audit log names the users of the other changes."""
    key: Key | None = None
    """Namespace, group and data id, if it is a configuration."""
    md5: str = ""
    """Of the content of a configuration; empty if it was removed."""

    changed_at = Time("time_ms")


Now: TypeAlias = Literal["", "equal", "differs", "conflict"]


class ComparedChange(UnmergedChange, frozen=True):
    """The last change of one thing, compared with the cluster."""

    now: Now = ""
    """`differs`: repeating it reverts nothing. `conflict`: both sides have changed it. Empty: it was not compared."""
    value: tuple[str, str] | None = None
    """Namespace and name, if it has set a value."""
    is_revocation: bool = False
    """Whether it has taken access away, which the cluster may allow again."""


class UnmergedChanges(msgspec.Struct, rename="camel"):
    """The changes that members have kept."""

    changes: list[ComparedChange]
    """The last change of each thing: the revocations and then all others, each with the oldest first."""
    equal: list[Key]
    """The configurations among them that the cluster has in the same state."""
    is_complete: bool
    """False: there may be further changes, for the reasons in `gaps`."""
    backups: dict[str, str]
    """By member: its folder with a backup of all that it had."""
    silent: list[str]
    """The members that have not answered. They may have further changes."""
    gaps: list[str]
    damaged: dict[str, str]
    """By member: its folder with a damaged log."""


class KeyUse(msgspec.Struct, frozen=True):
    """A key in the key file of a member."""

    id: str
    files: int
    """Files that need it."""


class EncryptionStatus(msgspec.Struct, frozen=True, rename="camel"):
    """The encryption of one member."""

    state: Literal["off", "rewriting", "encrypted", "unknown"]
    """encrypted: all its files have the current key. unknown: it does not answer."""
    keys: list[KeyUse] = []
    """The first one is the current key."""
    plain_files: int = 0
    foreign_files: int = 0
    """Scheduled backups whose key is not in the key file. The member leaves them alone."""
    problem: str = ""
    """Why the key file cannot be used, or why the rewriting cannot continue."""

    @property
    def old_files(self) -> int:
        """Return the number of files that need an old key."""
        return sum(each.files for each in self.keys[1:])


class MemberEncryption(msgspec.Struct, rename="camel"):
    """A member and its encryption."""

    node_id: str
    address: str
    status: EncryptionStatus


class MemberSecret(msgspec.Struct, rename="camel"):
    """The cluster secrets of one member, by their ids."""

    address: str
    secret: str | None = None
    """Empty if it has none. None: it does not answer, or is older than 0.7.0."""
    old_secret: str = ""
    """The former secret, while this member accepts it."""
    old_until: int | None = None
    """When that ends by itself, in milliseconds since 1970."""


class ClusterSecrets(msgspec.Struct, rename="camel"):
    """The cluster secrets of all members."""

    members: list[MemberSecret]
    lacking: list[str]
    """The addresses of the members that are not known to have the newest secret."""


class ClusterEncryption(msgspec.Struct, rename="camel"):
    """The encryption of all members."""

    is_complete: bool
    """Every member answers, can use its key file, and has neither plain text nor data with an old key."""
    members: list[MemberEncryption]


class ClusterStatus(msgspec.Struct):
    """The cluster as one member sees it."""

    members: list[MemberDetail]
    raft: RaftState
    upgrade: Upgrade
    sites: Sites | msgspec.UnsetType = msgspec.UNSET


class SavedChanges(msgspec.Struct):
    """The unmerged changes that were written into folders."""

    unmerged: UnmergedChanges
    advice: list[str]
    """The next steps."""
    is_complete: bool
    """Whether the folders can hold all configurations."""
