"""Rules of reviews in the replicated state: exact differences, the check in the log, limits and retention."""

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from nacos_core import _core
from nacos_core.features.changes.review import edits
from nacos_core.features.changes.review import state as limits
from nacos_core.features.changes.review.commands.authoring import SaveRequest
from nacos_core.features.changes.review.commands.decisions import (
    REQUEST_LATE_MS_MAX,
    ApproveRequest,
    RejectRequest,
    RunDueRequest,
)
from nacos_core.features.changes.review.commands.protections import Protect, Unprotect
from nacos_core.features.changes.review.edits import find_edits
from nacos_core.features.changes.review.state import Reviews
from nacos_core.features.config import commands as config
from nacos_core.features.config.gray_commands import PromoteGray, PublishGray, RemoveGray
from nacos_core.features.config.quota_commands import SetQuotaDefaults
from nacos_core.node.features import make_state_machine
from nacos_core.replication.commands import Command, encode
from nacos_core.replication.state_machine import StateMachine
from replication.test_state_machine import as_run

KEY = ("prod", "G", "a")


def new_state() -> StateMachine:
    return make_state_machine(_core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False), lambda: 0)


def run(state: StateMachine, command: Command, now_ms: int = 1) -> Any:
    return state.apply([(1, now_ms, encode(command))])[0]


def publication(name: str = "a", content: bytes = b"1") -> config.PublishConfig:
    return config.PublishConfig("prod", "G", name, content, "text")


def save(state: StateMachine, *commands: Command, user: str = "ann", at_ms: int | None = None) -> Any:
    return run(state, SaveRequest(0, user, "why", at_ms, False, list(map(encode, commands))))


_TEXT = st.sampled_from([None, "", "x", "y"])
_FLAGGED = st.sampled_from([None, "x", "y"])
_TYPE, _CONTENT = st.sampled_from(["text", "json"]), st.sampled_from([b"1", b"2"])
_KEY = tuple(map(st.just, KEY))
_COMMANDS = st.one_of(
    st.builds(
        config.PublishConfig,
        *_KEY,
        _CONTENT,
        _TYPE,
        encrypted_data_key=st.sampled_from(["", "k"]),
        omitted=st.integers(0, 15),
        **dict.fromkeys(("description", "use", "effect"), _FLAGGED),
        **dict.fromkeys(("application", "tags", "schema"), _TEXT),
    ),
    st.builds(config.RemoveConfig, *_KEY),
    st.builds(config.DescribeConfig, *_KEY, _TEXT, _TEXT),
    st.builds(config.RollbackConfig, *_KEY, st.integers(1, 4)),
    st.builds(PromoteGray, *_KEY, st.just("g")),
    st.builds(RemoveGray, *_KEY, st.just("g")),
    st.builds(
        PublishGray,
        *_KEY,
        *map(st.just, ("g", 1, "percent")),
        st.sampled_from(["5", "50"]),
        _CONTENT,
        st.sampled_from(["", "json"]),
        encrypted_data_key=st.sampled_from(["", "k"]),
        application=_FLAGGED,
    ),
)


@given(st.lists(_COMMANDS, min_size=5, max_size=30))
def test_shown_difference_is_the_one_that_is_made(commands: list[Command]) -> None:
    state = new_state()
    run(state, Protect("prod"))
    for command in commands:
        id = save(state, command)
        if isinstance(id, int):
            (edit,) = state[Reviews].get(id).edits
            assert run(state, ApproveRequest(id, "bob", 1, "")) == "applied"
            is_gray = edit.action in ("gray.publish", "gray.remove")
            (now,) = find_edits(state, [RemoveGray(*KEY, "g") if is_gray else config.RemoveConfig(*KEY)])
            assert now.before == edit.after


def test_write_that_follows_the_protection_in_the_log_is_refused() -> None:
    """Another member has admitted it before it knew of the protection."""
    state = new_state()
    commands = (publication("a"), Protect("prod"), publication("b"), Unprotect("prod"), publication("c"))
    outcomes = state.apply([(index, 1, encode(each)) for index, each in enumerate(commands, 1)])
    assert outcomes[2][0] == "refused"
    assert [name for name in "abc" if state.hub.configs.md5("prod", "G", name)] == ["a", "c"]
    assert state[Reviews].intercepted_namespaces == frozenset()


def test_request_beyond_a_quota_changes_nothing() -> None:
    state = new_state()
    id = save(state, publication("a"), publication("b"))
    run(state, SetQuotaDefaults(True, 100, 1, 100))
    assert run(state, ApproveRequest(id, "bob", 1, ""))[0] == "quota.namespace"
    assert (state.hub.configs.count(), state[Reviews].get(id).stage) == (0, "open")


def test_due_command_applies_once_and_neither_early_nor_very_late() -> None:
    state = new_state()
    first, second = save(state, publication("a"), at_ms=100), save(state, publication("b"), at_ms=100)
    for id in (first, second):
        run(state, ApproveRequest(id, "bob", 1, ""))
    assert [run(state, RunDueRequest(first), now_ms) for now_ms in (99, 100, 101)] == ["", "applied", ""]
    assert run(state, RunDueRequest(second), 101 + REQUEST_LATE_MS_MAX) == "open"
    assert state.hub.configs.count() == 1
    assert run(state, RunDueRequest(first), 100 + limits.REQUEST_KEPT_MS) == "deleted"
    assert [each.id for each in state[Reviews]] == [second]


def test_limits_refuse_pending_requests_and_evict_closed_ones(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "PENDING_PER_AUTHOR_COUNT_MAX", 2)
    monkeypatch.setattr(limits, "CLOSED_COUNT_MAX", 1)
    monkeypatch.setattr(limits, "REQUESTS_BYTES_MAX", 1000)
    state = new_state()
    assert [save(state, publication()) for _ in range(2)] == [1, 2]
    assert "too many requests" in save(state, publication())[1]
    assert "would exceed" in save(state, publication(content=b"x" * 500), user="bob")[1]
    for id in (1, 2):
        run(state, RejectRequest(id, "bob", 1, ""))
    assert [each.id for each in state[Reviews]] == [2]
    assert save(state, publication()) == 3


def test_snapshot_restores_protections_and_requests() -> None:
    state, other = new_state(), new_state()
    assert not {"protections", "review_requests", "last_review_id"} & state.freeze().pieces.keys()
    run(state, Protect("prod", ["ci"], ["dubbo"]))
    id = save(state, publication())
    other.restore(state.freeze().encode())
    assert other.freeze().digests() == state.freeze().digests()
    assert run(other, publication())[0] == "refused"
    assert run(other, ApproveRequest(id, "bob", 1, "")) == "applied"


def test_request_stops_copying_contents_at_its_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    """A removal is short, but each member copies the old contents while it applies the request."""
    state, read = new_state(), []
    for name in "abcdef":
        run(state, publication(name, b"x" * 600))
    monkeypatch.setattr(edits, "REQUESTS_BYTES_MAX", 1000)
    monkeypatch.setattr(edits, "read_version", lambda view, plain=edits.read_version: read.append(view) or plain(view))
    assert "split the change" in save(state, *(config.RemoveConfig("prod", "G", name) for name in "abcdef"))[1]
    assert len(read) == 2


def test_core_still_applies_publications_outside_of_protected_namespaces() -> None:
    state, decoded = new_state(), []
    state.decode_command = lambda entry, plain=state.decode_command: decoded.append(plain(entry)) or decoded[-1]
    elsewhere = config.PublishConfig("dev", "G", "a", b"1", "text")
    commands = (publication("a"), Protect("prod"), elsewhere, publication("b"), elsewhere)
    outcomes = state.apply(as_run(list(map(encode, commands))))
    assert [isinstance(each, list) for each in outcomes] == [False, False, False, True, False]
    assert decoded == [Protect("prod"), publication("b")]
    other = new_state()
    other.restore(state.freeze().encode())
    assert other.apply(as_run([encode(publication("b"))]))[0][0] == "refused"
