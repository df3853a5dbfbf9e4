"""The replicated state of the AI registry: conflicts, limits, snapshots, and clusters."""

import json
import tracemalloc
from functools import partial
from typing import Any

import msgspec
import pytest
import trio

import nacos_core
from nacos_core import _core
from nacos_core.errors import CasMismatch, CommandRefused, OverQuota
from nacos_core.features.ai import lifecycle
from nacos_core.features.ai.commands import ChangeResource
from nacos_core.features.ai.kind import Actor
from nacos_core.features.ai.prompts import PROMPT, TEMPLATE
from nacos_core.features.ai.state import Resource, Resources, ResourceVersion
from nacos_core.features.config.quota_commands import SetQuotaDefaults
from nacos_core.node.features import make_state_machine
from nacos_core.replication.commands import Command, Outcome, encode, read_outcome
from nacos_core.replication.state_machine import StateMachine
from support.patience import PATIENCE_S
from support.wire.client import call_http


def a_machine() -> StateMachine:
    return make_state_machine(_core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False), lambda: 1000)


def apply(machine: StateMachine, command: Command) -> Outcome:
    return read_outcome(machine.apply([(1, 1000, msgspec.Raw(encode(command)))])[0])


def add(machine: StateMachine, name: str, template: bytes = b"x", version: str = "") -> Command:
    before = PROMPT.find(machine, "public", name) or PROMPT.new(machine, "public", name, Actor())
    after = lifecycle.add_version(PROMPT, before, Actor(), {TEMPLATE: template}, version, status="online")
    return PROMPT.build(machine, before, after, "add", Actor())


def test_change_of_an_outdated_resource_is_refused() -> None:
    machine = a_machine()
    for _ in range(2):
        first, second = add(machine, "a"), add(machine, "a", b"y")
        assert apply(machine, first) is None
        assert isinstance(apply(machine, second), CasMismatch)


def test_snapshot_has_the_files_and_nothing_of_an_unused_registry() -> None:
    machine, restored = a_machine(), a_machine()
    assert not [name for name in machine.freeze().pieces if name.startswith("ai_")]
    for template in (b"first", b"second"):
        apply(machine, add(machine, "a", template))
    apply(restored, add(restored, "gone"))
    restored.restore(machine.freeze().encode())
    assert restored[Resources].files(("public", "prompt", "a"), "0.0.1") == {TEMPLATE: b"first"}
    assert restored[Resources].size_bytes == machine[Resources].size_bytes
    assert restored.freeze().digests() == machine.freeze().digests()


def test_limits_refuse_growth_but_not_removal(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nacos_core.features.ai.state.AI_BYTES_MAX", 2000)
    monkeypatch.setattr("nacos_core.features.ai.state.AI_RESOURCES_COUNT_MAX", 1)
    machine = a_machine()
    assert apply(machine, add(machine, "a", b"x" * 500)) is None
    before = machine.freeze().digests()
    for command in (add(machine, "a", b"x" * 500), add(machine, "b")):
        assert isinstance(apply(machine, command), CommandRefused)
    assert machine.freeze().digests() == before
    (stored,) = machine[Resources]
    assert apply(machine, PROMPT.build(machine, stored, None, "delete", Actor())) is None
    assert machine[Resources].size_bytes == 0


def test_empty_files_count_for_the_limit_with_their_memory() -> None:
    resources = Resources()
    tracemalloc.start()
    try:
        version = ResourceVersion("1", "online", files=dict.fromkeys(map(str, range(1000)), b""))
        resources.put(("public", "skill", "a"), Resource("public", "skill", "a", versions=(version,)))
        assert resources.size_bytes >= tracemalloc.get_traced_memory()[0]
    finally:
        tracemalloc.stop()


def test_two_servers_cannot_have_one_id() -> None:
    machine = a_machine()
    first, second = (Resource("public", "mcp", name, attributes={"id": "same"}) for name in "ab")
    assert apply(machine, ChangeResource(*first.key, 0, first, "draft")) is None
    assert isinstance(apply(machine, ChangeResource(*second.key, 0, second, "draft")), CommandRefused)


def test_refused_configuration_leaves_the_resource_unchanged() -> None:
    machine = a_machine()
    apply(machine, SetQuotaDefaults(True, 100, 100, 10))
    assert isinstance(apply(machine, add(machine, "a")), OverQuota)
    assert list(machine[Resources]) == []


def test_highest_online_version_follows_the_latest() -> None:
    machine = a_machine()
    for version in ("1.10.0", "1.9.0", "1.0.0"):
        apply(machine, add(machine, "a", version=version))
    (stored,) = machine[Resources]
    assert lifecycle.take_offline(PROMPT, stored, "1.0.0").labels == {"latest": "1.10.0"}
    assert lifecycle.next_version(stored) == "1.10.1"


@pytest.mark.thorough
async def test_client_may_send_each_request_to_another_member() -> None:
    async def ask(number: int, method: str, path: str, **query: Any) -> Any:
        port, headers = cluster.nodes[number].http_port or 0, {"X-Nacos-Client-Id": "process-1"}
        call = partial(call_http, port, method, f"/nacos/v3/{path}", {"mcpName": "a", **query}, headers=headers)
        answer = await trio.to_thread.run_sync(call)
        assert answer.status == 200, answer
        return answer.json["data"]

    async def wait_for(ports: list[int]) -> None:
        for number in range(3):
            shown = None
            while shown != ports:
                shown = [each["port"] for each in (await ask(number, "GET", "client/ai/mcp"))["backendEndpoints"]]

    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_cluster(3) as cluster:
            specification = json.dumps({"name": "a", "protocol": "mcp-sse", "version": "1"})
            await ask(0, "POST", "client/ai/mcp", serverSpecification=specification, createDraft="true")
            await ask(1, "POST", "admin/ai/mcp/submit", version="1")
            for number in (2, 0):
                await ask(number, "POST", "client/ai/mcp/endpoints", address="10.0.0.1", port=80 + number)
            await wait_for([80, 82])
            await ask(1, "PUT", "client/ai/mcp/endpoints/heartbeat")
            await ask(1, "DELETE", "client/ai/mcp/endpoints", address="10.0.0.1", port=82)
            await wait_for([80])
