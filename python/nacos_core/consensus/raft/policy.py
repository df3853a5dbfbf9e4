"""The decisions about members that Raft leaves to its user. Raft stays safe whatever a policy returns."""

from collections.abc import Set

from nacos_core.consensus.raft.configuration import Configuration, MemberChange


class Policy:
    """The policy of a leader. This base class allows every change, and asks for none."""

    def admit(self, configuration: Configuration, change: MemberChange, ready_ids: Set[str]) -> MemberChange:
        """Return the change to make for a requested one, or raise MembershipChangeError.

        Args:
            ready_ids: the members that answer and have caught up.
        """
        return change

    def find_leaving_voters(self, configuration: Configuration, live_ids: Set[str]) -> list[str]:
        """Return the voters that should become learners now."""
        return []
