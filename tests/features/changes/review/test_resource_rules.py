"""Protected resources in the replicated state: the check in the log, and its dependence on the cluster version."""

from typing import TYPE_CHECKING

import msgspec
import pytest

from features.changes.review.test_review_rules import new_state, run, save
from nacos_core.features.ai import lifecycle
from nacos_core.features.ai.kind import Actor
from nacos_core.features.ai.prompts import PROMPT
from nacos_core.features.changes.review.commands.authoring import SaveResourceRequest
from nacos_core.features.changes.review.commands.decisions import ApproveRequest, RunDueRequest
from nacos_core.features.changes.review.commands.protections import Protect, ProtectWithAi
from nacos_core.features.changes.review.state import Reviews
from nacos_core.replication import versions
from nacos_core.replication.commands import Command, encode

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

NAME = "客服问候"


def publish(state: StateMachine, version: str, name: str = NAME, owner: str = "") -> Command:
    """Return the command that puts a version online. A prompt with an owner is private."""
    actor = Actor(owner)
    before = PROMPT.find(state, "prod", name) or PROMPT.new(state, "prod", name, actor)
    after = lifecycle.add_version(PROMPT, before, actor, {"template.txt": version.encode()}, version, status="online")
    return PROMPT.build(state, before, after, "publish", actor)


def request_for(command: Command, at_ms: int | None = None) -> SaveResourceRequest:
    return SaveResourceRequest(0, "ann", "why", at_ms, False, [encode(command)])


def protected(*, is_upgraded: bool) -> StateMachine:
    state = new_state()
    run(state, Protect("prod"))
    if is_upgraded:
        state.apply([(1, 1, versions.encode_mark(3))])
    return state


def test_log_is_applied_as_in_0_2_0_until_version_3_is_used() -> None:
    state = protected(is_upgraded=False)
    assert run(state, publish(state, "1.0.0", "greeting"))[0] == "refused"
    assert run(state, publish(state, "1.0.0")) is None
    assert "nothing to review" in save(state, publish(state, "2.0.0"))[1]
    assert save(state, publish(state, "1.0.0", "greeting")) == 1
    state.apply([(1, 1, versions.encode_mark(3))])
    assert "is protected" in run(state, publish(state, "2.0.0"))[1]
    assert run(state, ApproveRequest(1, "bob", 1, "")) == "applied", "an older request stays valid"


def test_option_is_in_snapshots_only_while_it_is_set() -> None:
    state, copy = protected(is_upgraded=True), new_state()
    plain = state.freeze().encode()
    run(state, ProtectWithAi("prod", covers_ai=True))
    copy.restore(state.freeze().encode())
    assert "is protected" in run(copy, publish(copy, "1.0.0", owner="ann"))[1]
    run(copy, ProtectWithAi("prod", covers_ai=False))
    assert copy.freeze().encode() == plain
    assert run(copy, publish(copy, "1.0.0", owner="ann")) is None


def test_scheduled_request_survives_a_snapshot() -> None:
    state, copy = protected(is_upgraded=True), new_state()
    assert run(state, request_for(publish(state, "1.0.0"), at_ms=10)) == 1
    assert run(state, ApproveRequest(1, "bob", 1, "")) == "scheduled"
    copy.restore(state.freeze().encode())
    assert list(copy[Reviews]) == list(state[Reviews])
    assert run(copy, RunDueRequest(1), now_ms=10) == "applied"
    assert PROMPT.find(copy, "prod", NAME) is not None


@pytest.mark.parametrize("is_request", [False, True])
def test_change_of_an_older_revision_is_repeated_by_its_sender(is_request: bool) -> None:
    state = protected(is_upgraded=True)
    outdated = msgspec.structs.replace(publish(state, "1.0.0"), revision=7)
    assert run(state, request_for(outdated) if is_request else outdated) == ["cas", ""]
