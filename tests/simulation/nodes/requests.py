"""Select the requests in a log that take effect: the first copy of each request that its origin still waited for.

``raft.sessions`` must select the same requests with limited memory. This version forgets nothing, so it shows when
``raft.sessions`` forgets too early or counts wrongly.
"""

from nacos_core.consensus.raft.configuration import Configuration
from nacos_core.consensus.raft.entries import Entry


class Requests:
    """Reads the entries of a log in order."""

    def __init__(self) -> None:
        self._member_ids: tuple[str, ...] = ()
        self._waits_from: dict[str, tuple[int, int]] = {}
        """For each origin: incarnation and number of the oldest write that it still waits for."""
        self._counted: set[tuple[str, int, int]] = set()

    def members_are(self, configuration: Configuration) -> None:
        """Set the members. Requests of other nodes have no effect from now on."""
        self._member_ids = configuration.node_ids

    def counts(self, entry: Entry) -> bool:
        """Return whether the request in this entry takes effect."""
        origin_id = entry.origin_id
        if origin_id not in self._member_ids:
            return False
        waits_from = max(self._waits_from.get(origin_id, (0, 0)), (entry.incarnation, entry.oldest_open))
        self._waits_from[origin_id] = waits_from
        request = (origin_id, entry.incarnation, entry.sequence)
        if (entry.incarnation, entry.sequence) < waits_from or request in self._counted:
            return False
        self._counted.add(request)
        return True
