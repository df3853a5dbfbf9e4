"""Configuration history compared with a model, also after a restart from a snapshot."""

from dataclasses import dataclass, field

import msgspec
from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, invariant, rule

from nacos_core.features.config.commands import PublishConfig, RemoveConfig, TrimHistory
from nacos_core.node.features import make_state_machine
from nacos_core.replication import commands
from nacos_core.replication.commands import Command, read_outcome
from support.sessions import new_hub
from support.sweeps import extent

Key = tuple[str, str, str]

keys = st.tuples(st.sampled_from(["public", "other"]), st.just("g"), st.sampled_from(["a", "b"]))
contents = st.sampled_from(["1", "2", "3"])
users = st.none() | st.sampled_from(["ann", "bob"])
PER_KEY_MAX = 1000


@dataclass
class Event:
    """An event in the model."""

    id: int
    key: Key
    operation: str
    content: str
    description: str | None
    user: str | None
    at_ms: int


@dataclass
class Model:
    """The reference model: plain data and the documented rules."""

    configs: dict[Key, tuple[str, str | None, int]] = field(default_factory=dict)
    events: list[Event] = field(default_factory=list)
    last_id: int = 0

    def add_event(
        self, key: Key, operation: str, content: str, description: str | None, user: str | None, at: int
    ) -> None:
        self.last_id += 1
        self.events.append(Event(self.last_id, key, operation, content, description, user, at))

    def publish(self, key: Key, content: str, description: str | None, user: str | None, at_ms: int) -> None:
        before = self.configs.get(key)
        if before is None:
            self.add_event(key, "I", content, description, user, at_ms)
        elif before[:2] != (content, description):
            self.add_event(key, "U", *before[:2], user, at_ms)
        self.configs[key] = (content, description, before[2] if before is not None else self.last_id)

    def remove(self, key: Key, user: str | None, at_ms: int) -> None:
        if key in self.configs:
            content, description, _ = self.configs.pop(key)
            self.add_event(key, "D", content, description, user, at_ms)

    def trim(self, before_ms: int, keep_count: int, after_id: int, scan_count: int) -> str:
        scanned = [event for event in self.events if event.id > after_id][:scan_count]
        old = [event for event in scanned if event.at_ms < before_ms]
        for event in old:
            newer = [other for other in self.events if other.key == event.key and other.id > event.id]
            if len(newer) >= keep_count or event.key not in self.configs:
                self.events.remove(event)
        has_more = len(old) == scan_count
        return str(scanned[-1].id) if has_more and scanned else ""

    def before(self, key: Key, id: int) -> int | None:
        ids = [event.id for event in self.events if event.key == key]
        if ids and key in self.configs and self.configs[key][2] == id:
            return ids[-1]
        older = [each for each in ids if each < id]
        return older[-1] if id in ids and older else None


class History(RuleBasedStateMachine):
    """Applies the same commands to a state machine and to the model. The state machine also restores snapshots."""

    def __init__(self) -> None:
        super().__init__()
        self.hub = new_hub()
        self.machine = make_state_machine(self.hub, lambda: 1)
        self.model = Model()
        self.now_ms = 0

    def apply(self, command: Command) -> object:
        (raw,) = self.machine.apply([(1, self.now_ms, msgspec.Raw(commands.encode(command)))])
        return read_outcome(raw)

    @rule(key=keys, content=contents, description=users, user=users, pause_ms=st.integers(0, 2))
    def publish(self, key: Key, content: str, description: str | None, user: str | None, pause_ms: int) -> None:
        self.now_ms += pause_ms
        self.apply(PublishConfig(*key, content.encode(), "text", description=description, source_user=user))
        self.model.publish(key, content, description, user, self.now_ms)

    @rule(key=keys, user=users)
    def remove(self, key: Key, user: str | None) -> None:
        assert self.apply(RemoveConfig(*key, user)) is (key in self.model.configs)
        self.model.remove(key, user, self.now_ms)

    @rule(
        age_ms=st.integers(-1, 10),
        keep_count=st.integers(0, 3),
        after_id=st.integers(0, 20),
        scan_count=st.integers(1, 9),
    )
    def trim(self, age_ms: int, keep_count: int, after_id: int, scan_count: int) -> None:
        command = TrimHistory(max(0, self.now_ms - age_ms), keep_count, after_id, scan_count)
        predicted = self.hub.configs.count_old_history(command.before_ms, keep_count, after_id, scan_count)
        count = len(self.model.events)
        outcome = self.model.trim(command.before_ms, keep_count, after_id, scan_count)
        assert self.apply(command) == outcome
        assert predicted == (count - len(self.model.events), int(outcome or 0))

    @rule()
    def restore_own_snapshot(self) -> None:
        data = self.machine.freeze().encode()
        self.hub = new_hub()
        self.machine = make_state_machine(self.hub, lambda: 1)
        self.machine.restore(data)
        assert self.machine.freeze().encode() == data

    @invariant()
    def history_matches_model(self) -> None:
        assert self.hub.configs.history_size()[0] == len(self.model.events)
        for namespace in ("public", "other"):
            count = sum(key[0] == namespace for key in self.model.configs)
            assert self.hub.configs.count(namespace) == count
            for data_id in ("a", "b"):
                key = (namespace, "g", data_id)
                count, events = self.hub.configs.history(*key, 0, PER_KEY_MAX)
                found_events = [
                    Event(
                        event.id,
                        (event.namespace, event.group, event.data_id),
                        event.operation,
                        event.config.content.decode(),
                        event.config.description,
                        event.source_user,
                        event.stamped_ms,
                    )
                    for event in reversed(events)
                ]
                assert found_events == [event for event in self.model.events if event.key == key]
                assert count == len(found_events)

    @invariant()
    def single_events_match_model(self) -> None:
        for event in self.model.events:
            found = self.hub.configs.history_event(event.id)
            assert found is not None
            assert found.id == event.id
            assert found.stamped_ms == event.at_ms
        assert self.hub.configs.history_event(self.model.last_id + 1) is None
        for key in {event.key for event in self.model.events}:
            for id in range(self.model.last_id + 2):
                before = self.hub.configs.history_event_before(*key, id)
                assert (before.id if before is not None else None) == self.model.before(key, id)


TestHistory = History.TestCase
TestHistory.settings = settings(max_examples=extent(8, 40), stateful_step_count=30)
