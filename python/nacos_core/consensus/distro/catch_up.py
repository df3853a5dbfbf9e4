"""Catching up after a pause or a partition.

Meanwhile, clients have moved to other members and have sent their heartbeats there. So this node first fetches the
records of all members of its site that it reaches. Only then may it conclude that an instance is gone.
"""

from nacos_core.consensus.distro.effects import Effect
from nacos_core.consensus.distro.members import Member, Members
from nacos_core.consensus.distro.repairs import Repairs
from nacos_core.consensus.distro.timing import Timing


class CatchUp:
    """Whether a serving node is current, and the comparisons that make it so."""

    def __init__(self, members: Members, repairs: Repairs, timing: Timing) -> None:
        self.is_current = True
        """Whether this node sees a majority and has caught up with it."""
        self._members = members
        self._repairs = repairs
        self._timing = timing
        self._began_at: float | None = None
        self._compared: set[tuple[str, int]] = set()
        """Members, with their incarnations, with which a comparison was started."""

    @property
    def is_running(self) -> bool:
        """Whether this node sees a majority, but has not caught up yet."""
        return not self.is_current and self._members.majority_since is not None

    def fall_behind(self) -> None:
        """Record that this node may have missed changes."""
        self.is_current = False
        self._began_at = None
        self._compared.clear()

    def handle_disconnect(self, node_id: str) -> None:
        """Restart the comparison with a member, because its responses may be lost."""
        self._compared = {key for key in self._compared if key[0] != node_id}

    def look(self, now: float) -> list[Effect]:
        """Return the next actions. Call this after each event, and at least once per heartbeat."""
        if not self._members.others:
            self.is_current = True
        elif self._members.majority_since is None:
            self.fall_behind()
        if not self.is_running:
            return []
        if self._began_at is None:
            self._began_at = now
        sources = [each for each in self._members.near if each.is_serving and self._members.is_seen(each, now)]
        unfinished = [member for member in sources if not self._has_finished(member)]
        # Members return one after the other, and so do the clients that were paused together with this node.
        wait_seconds = self._timing.down_seconds if unfinished else self._timing.suspicious_seconds
        if now < self._began_at + wait_seconds:
            return [effect for member in unfinished for effect in self._compare(member, now)]
        self.is_current = True
        # The comparisons so far have kept the records that their owners no longer have.
        return [effect for each in sources for effect in self._repairs.begin(each.node_id, each.incarnation, now)]

    def _has_finished(self, member: Member) -> bool:
        is_started = (member.node_id, member.incarnation) in self._compared
        return is_started and self._repairs.progressed_at(member.node_id) is None

    def _compare(self, member: Member, now: float) -> list[Effect]:
        """Start a comparison, or start it again if it is stuck."""
        key = (member.node_id, member.incarnation)
        progressed_at = self._repairs.progressed_at(member.node_id) if key in self._compared else None
        if progressed_at is not None and now < progressed_at + self._timing.compare_retry_seconds:
            return []
        self._compared.add(key)
        return self._repairs.begin(member.node_id, member.incarnation, now)
