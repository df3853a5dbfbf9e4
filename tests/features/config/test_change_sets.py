"""Sets of changes in the replicated state."""

import msgspec
import pytest

from nacos_core._core import Hub
from nacos_core.errors import ConfigRefused
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config import change_sets
from nacos_core.features.config.change_sets import ApplyChanges, ConfigChange, build_reversals, revision_of
from nacos_core.features.config.commands import PublishConfig, RemoveConfig, TrimHistory
from nacos_core.features.config.quota_commands import SetQuotaDefaults
from nacos_core.node.features import make_state_machine
from nacos_core.old_data import limited_records
from nacos_core.replication.commands import encode


def make_state():
    return make_state_machine(Hub(digest_key=bytes(16), abilities={}, require_tokens=False), lambda: 0)


def run(state, command):
    return state.apply([(1, 1, encode(command))])[0]


def build(state, **contents):
    """Return the set that publishes these contents, and removes those that are None."""
    changes = []
    for name, content in contents.items():
        key = ("public", "g", name)
        command = RemoveConfig(*key) if content is None else PublishConfig(*key, content, "text")
        changes.append(ConfigChange(command, revision_of(state.hub.configs.get(*key))))
    return ApplyChanges(changes)


def build_undo(state, id):
    return ApplyChanges(build_reversals(state.hub, state[ChangeStore].find(id).configs, None, None))


def test_refused_set_changes_nothing():
    state = make_state()
    run(state, SetQuotaDefaults(True, 100, 2, 5))
    assert run(state, build(state, a=b"1", b=b"1")) == 1
    stale = build(state, c=None, a=b"2")
    run(state, PublishConfig("public", "g", "a", b"1", "json"))
    before = state.freeze().digests()
    assert run(state, stale)[0] == "cas"
    assert run(state, build(state, a=b"2", c=b"1"))[0] == "quota.namespace"
    assert run(state, build(state, a=None, c=b"too long"))[0] == "quota.size"
    assert state.freeze().digests() == before
    assert run(state, build(state, c=b"1", a=None)) == 2, "a removal makes room"


@pytest.mark.parametrize("is_trimmed", [False, True])
def test_only_configurations_with_later_events_are_compared_again(monkeypatch, is_trimmed):
    state, compared = make_state(), []
    run(state, build(state, a=b"1", b=b"1", c=b"1"))
    guards = [(each.command.key, each.base) for each in build(state, a=None, b=None, c=None).changes]
    last_id = state.hub.configs.last_event_id
    command = msgspec.structs.replace(build(state, d=b"1"), guards=guards, compared_event_id=last_id)
    run(state, PublishConfig("public", "g", "c", b"1", "text", description="only an attribute"))
    if is_trimmed:
        run(state, TrimHistory(2, 0, 0, 100))
    monkeypatch.setattr(change_sets, "revision_of", lambda config: compared.append(config) or revision_of(config))
    assert (run(state, command), len(compared)) == (["cas", "public/g/c"], 4 if is_trimmed else 1)


def test_records_are_bounded_and_survive_a_snapshot(monkeypatch):
    monkeypatch.setitem(limited_records.LIMITS, "apply", (2, 100))
    state, restored = make_state(), make_state()
    assert "applies" not in state.freeze().pieces
    for content in (b"1", b"2", b"3"):
        run(state, build(state, a=content))
    restored.restore(state.freeze().encode())
    assert restored.freeze().digests() == state.freeze().digests()
    assert [each.id for each in restored[ChangeStore]] == ["apply-2", "apply-3"]
    assert run(restored, build_undo(restored, "apply-3")) == 4
    assert restored.hub.configs.get("public", "g", "a").content == b"2"


def test_undo_is_refused_after_the_history_has_expired():
    state = make_state()
    for content in (b"1", b"2"):
        run(state, build(state, a=content))
    run(state, TrimHistory(2, 0, 0, 100))
    with pytest.raises(ConfigRefused, match="history of public/g/a has expired"):
        build_undo(state, "apply-2")
