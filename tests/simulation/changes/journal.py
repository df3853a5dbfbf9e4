"""All changes of configurations in their order, as the members record them, and the comparison of the members."""

from collections import Counter
from collections.abc import Sequence
from typing import Final, NamedTuple

from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.replication.commands import RawOutcome
from simulation.invariants import Violation
from simulation.nodes.machine import Process

AGREE: Final = "Replicas Agree"


class JournalEvent(NamedTuple):
    """An event of the history. An empty content stands for an absent configuration."""

    id: int
    namespace: str
    data_id: str
    is_gray: bool
    before: str
    after: str


class Journal:
    """The changes that any member has applied. The history of a member forgets old ones; this list does not."""

    def __init__(self) -> None:
        self.changes: list[JournalEvent] = []
        self.publications: Counter[str] = Counter()
        """How often each content has become the formal version of a configuration."""
        self._outcomes: dict[int, RawOutcome] = {}
        self._last_id = 0

    def read(self, process: Process) -> list[JournalEvent]:
        """Check the entries that a member has just applied. Return the changes that no member had made before."""
        notes, process.recorder.notes = process.recorder.notes, []
        for note in filter(None, notes):
            first = self._outcomes.setdefault(note.index, note.outcome)
            if note.outcome != first:
                raise Violation(AGREE, f"{process.node_id} has {note.outcome} for entry {note.index}, not {first}")
        configs, known_count = process.node.hub.configs, len(self.changes)
        first_id, self._last_id = self._last_id + 1, max(self._last_id, configs.last_event_id)
        for id in range(first_id, self._last_id + 1):
            if process.node.state_machine[ChangeStore].is_reserved(id):
                continue
            event = configs.history_event(id)
            assert event is not None, "the first member has recorded it in its last step"
            before = "" if event.operation == "I" else event.config.content.decode()
            after = "" if event.updated is None else event.updated.content.decode()
            self.changes.append(JournalEvent(id, event.namespace, event.data_id, event.gray is not None, before, after))
            if event.gray is None:
                self.publications[after] += 1
        return self.changes[known_count:]


def check_digests(members: Sequence[Process]) -> None:
    """Raise Violation if members that have applied the same entries have different states."""
    expected = members[0].node.state_machine.freeze().digests()
    for process in members[1:]:
        digests = process.node.state_machine.freeze().digests()
        if differing := [name for name in sorted(expected | digests) if digests.get(name) != expected.get(name)]:
            raise Violation(AGREE, f"{process.node_id} and {members[0].node_id} differ in {', '.join(differing)}")
