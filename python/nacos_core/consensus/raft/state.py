"""The state of a Raft server (figure 2 of the paper). Only the parts of the machine change it."""

from collections.abc import Callable
from enum import Enum

import msgspec

from nacos_core.consensus.raft.configuration import Configuration
from nacos_core.consensus.raft.eras import Takeover

RandomFloat = Callable[[], float]
"""Returns a new random number in [0, 1) at each call."""


class Role(Enum):
    """The roles of figure 4 of the paper, plus the pre-candidate (the thesis, section 9.6)."""

    FOLLOWER = "follower"
    PRE_CANDIDATE = "pre-candidate"
    CANDIDATE = "candidate"
    LEADER = "leader"


class Timing(msgspec.Struct, frozen=True):
    """Intervals in seconds, as configured. ``election_timeouts`` extends the timeouts on slow machines."""

    election_timeout_min_seconds: float = 0.150
    election_timeout_max_seconds: float = 0.300
    heartbeat_seconds: float = 0.050


class State(msgspec.Struct):
    """The state of one server. The log stores term, vote and entries."""

    node_id: str

    # Volatile on all servers.
    role: Role = Role.FOLLOWER
    leader_id: str = ""
    commit_index: int = 0
    deadline: float = float("inf")
    """When the next ``Tick`` is due; seconds."""
    graces_count: int = 0
    """Number of consecutive timers that fired late and were extended."""
    leader_heard_at: float = float("-inf")
    """When the last message of the leader, or a part of one, arrived; seconds."""
    leader_message_at: float = float("-inf")
    """When the last complete message of the leader arrived; seconds."""
    leader_commit_index: int = 0
    """The highest commit index that a leader has announced. It may lie beyond the end of this log."""
    last_leader: tuple[int, str] = (0, "")
    """Term and id of the leader that sent that message. The id is "" if its connection was lost since."""
    hard_state_ticket: int = 0
    """The log's ticket for the current term and vote."""
    configurations: list[tuple[int, Configuration]] = msgspec.field(default_factory=list)
    """Index and configuration of the last committed configuration and all later ones. The last element is in force."""
    is_removed: bool = False
    later_takeovers: tuple[Takeover, ...] = ()
    """Of a removed server: the takeovers of the cluster that has removed it, if that cluster has named them."""
    lost_up_to: tuple[int, int] | None = None
    """Term and index up to which this server had acknowledged entries before it was started from an older copy of its
    log. Stored with the vote."""
    has_other_history: bool = False
    """A leader lacks entries that this server has committed: a majority has lost data. This server ignores all
    messages, so that it confirms nothing and its log stays as it is."""
    wanted_snapshot_index: int = 0
    """If not 0, the applied state is wrong and waits for a snapshot that ends here or later."""
    is_installing: bool = False
    """A snapshot is being restored; the log must not change meanwhile."""
    is_taking_over: bool = False
    """This candidate has won the first term of an era. It leads once it has saved the snapshot that begins it."""

    # Volatile on candidates.
    votes_granted: set[str] = msgspec.field(default_factory=set)
    votes_refused: set[str] = msgspec.field(default_factory=set)

    @property
    def configuration(self) -> Configuration | None:
        """The configuration in force: the newest in the log, committed or not (the thesis, section 4.1).

        None: the log contains none yet.
        """
        return self.configurations[-1][1] if self.configurations else None

    @property
    def founding_version(self) -> int:
        """See ``Configuration``; 0 if there is none."""
        return self.configurations[-1][1].founding_version if self.configurations else 0

    @property
    def configuration_index(self) -> int:
        """The log index of the configuration in force; 0 if there is none."""
        return self.configurations[-1][0] if self.configurations else 0
