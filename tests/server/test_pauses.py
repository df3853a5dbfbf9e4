"""A member that wakes from a long pause applies no write that has waited through it. The time is simulated."""

import json
from collections.abc import Iterable
from pathlib import Path

import pytest
import trio

import nacos_core
from nacos_core.common.names import RECEIPT_HEADER
from nacos_core.consensus.peers.addresses import PeerAddress
from nacos_core.errors import OutcomeUnknown
from nacos_core.server.readiness.pauses import OLD_REQUESTS_SECONDS, PAUSE_SECONDS_MIN, TICK_SECONDS, WAKING_SECONDS
from nacos_core.server.steps import Step, always
from nacos_core.server.writes import Writes
from simulation.nodes.applications import open_application
from simulation.nodes.machine import CLIENT_PORT
from simulation.nodes.network import SimulatedNetwork
from support.distro_nodes import NAMES, Nodes, play
from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.rollout_fleet import call_http

V1 = "/nacos/v1/cs/configs"
LONG_SECONDS = PAUSE_SECONDS_MIN + TICK_SECONDS + 5
AWAKE_SECONDS = WAKING_SECONDS + 0.1


def find_members(nodes: Nodes, *, is_leader: bool) -> tuple[str, str]:
    """Return a member with that role, and a follower that is another member."""
    one = next(name for name in NAMES if nodes[name].raft.is_leader == is_leader)
    return one, next(name for name in NAMES if name != one and not nodes[name].raft.is_leader)


def pause(nodes: Nodes, name: str, seconds: float) -> float:
    process = nodes.machines[name].process
    process.stalled_until = trio.current_time() + seconds
    return process.stalled_until


async def dial(nodes: Nodes, name: str) -> trio.abc.Stream:
    return (await SimulatedNetwork(nodes.wiring, "operator").dial(PeerAddress(name, CLIENT_PORT))).stream


async def publish(stream: trio.abc.Stream, data_id: str, content: str, **more: str) -> tuple[int, str]:
    return await call_http(stream, "POST", V1, {"dataId": data_id, "group": "DEFAULT_GROUP", "content": content} | more)


def read(nodes: Nodes, data_id: str) -> set[bytes | None]:
    found = (nodes[name].config.get(data_id) for name in NAMES)
    return {None if each is None else each.content for each in found}


@pytest.mark.parametrize("seed", [1, pytest.param(2, marks=pytest.mark.thorough)])
@pytest.mark.parametrize("is_leader", [True, False])
def test_woken_member_refuses_the_writes_in_its_sockets(is_leader: bool, seed: int) -> None:
    data_ids = ("plain", "described", "removed", "unaccepted", "over-grpc")
    answers: list[tuple[int, str]] = []

    async def keep(request) -> None:
        answers.append(await request)

    async def story(nodes: Nodes) -> None:
        paused, other = find_members(nodes, is_leader=is_leader)
        streams = [await dial(nodes, paused) for _ in range(3)]
        async with open_application(nodes.wiring, "app", [paused]) as client, trio.open_nursery() as nursery:
            await client.config.publish("over-grpc", "first")
            wakes_at = pause(nodes, paused, LONG_SECONDS)
            await trio.sleep(0.01)
            nursery.start_soon(keep, publish(streams[0], "plain", "old"))
            nursery.start_soon(keep, publish(streams[1], "described", "old", desc="not plain"))
            nursery.start_soon(
                keep, call_http(streams[2], "DELETE", V1, {"dataId": "removed", "group": "DEFAULT_GROUP"})
            )
            nursery.start_soon(keep, publish(await dial(nodes, paused), "unaccepted", "old"))
            with trio.move_on_after(3):
                await client.config.publish("over-grpc", "old")
            for data_id in data_ids:
                await nodes[other].config.publish(data_id, "new")
            assert trio.current_time() < wakes_at
            await trio.sleep_until(wakes_at + AWAKE_SECONDS)
        assert [(status, "nothing was written" in text) for status, text in answers] == [(503, True)] * 4
        batched_count = nodes[paused]._writes.batched_count
        assert await publish(streams[0], "later", "1") == (200, "true")
        assert nodes[paused]._writes.batched_count == batched_count + 1
        assert await publish(streams[1], "later", "2", desc="not plain") == (200, "true")
        await trio.sleep(3)
        assert [read(nodes, each) for each in data_ids] == [{b"new"}] * len(data_ids)

    play(story, seed=seed)


@pytest.mark.parametrize("is_leader", [True, False])
def test_short_pause_refuses_nothing(is_leader: bool) -> None:
    async def story(nodes: Nodes) -> None:
        paused, _ = find_members(nodes, is_leader=is_leader)
        stream = await dial(nodes, paused)
        pause(nodes, paused, PAUSE_SECONDS_MIN - 0.01)
        assert await publish(stream, "a", "1") == (200, "true")

    play(story)


def test_woken_leader_drops_a_forwarded_write_that_was_given_up() -> None:
    """The election timeout is longer than the pause, so the leader could still commit the write."""

    async def story(nodes: Nodes) -> None:
        while not all(nodes[name].raft.leader_id for name in NAMES):  # noqa: ASYNC110
            await trio.sleep(1)
        leader, follower = find_members(nodes, is_leader=True)
        wakes_at = pause(nodes, leader, 4)
        with pytest.raises(OutcomeUnknown):
            await nodes[follower].config.publish("abandoned", "1")
        await trio.sleep_until(wakes_at - 0.1)
        await nodes[follower].config.publish("awaited", "1")
        assert nodes[leader].raft.is_leader
        assert (read(nodes, "abandoned"), read(nodes, "awaited")) == ({None}, {b"1"})

    play(story, {"election_timeout_ms": 6000})


@pytest.mark.parametrize("is_leader", [True, False])
def test_write_that_a_step_holds_across_the_pause_is_refused(is_leader: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    has_ended = trio.Event()
    open_writes = Writes.open

    def open_with_hold(writes: Writes, steps: Iterable[Step]) -> None:
        open_writes(writes, [*steps, Step("validation", always, lambda writes: [has_ended.wait])])

    async def story(nodes: Nodes) -> None:
        paused, _ = find_members(nodes, is_leader=is_leader)

        async def resume_late() -> None:
            await trio.sleep(0.1)
            await trio.sleep_until(pause(nodes, paused, LONG_SECONDS) + OLD_REQUESTS_SECONDS / 10)
            has_ended.set()

        async with trio.open_nursery() as nursery:
            nursery.start_soon(resume_late)
            status, text = await publish(await dial(nodes, paused), "a", "old")
        assert (status, "nothing was written" in text, read(nodes, "a")) == (503, True, {None})

    monkeypatch.setattr(Writes, "open", open_with_hold)
    play(story)


def test_client_that_still_waits_sends_its_write_again() -> None:
    async def story(nodes: Nodes) -> None:
        paused, _ = find_members(nodes, is_leader=False)
        async with open_application(nodes.wiring, "app", [paused]) as client:
            await client.config.publish("a", "1")
            await trio.sleep_until(pause(nodes, paused, PAUSE_SECONDS_MIN + TICK_SECONDS) - 0.1)
            await client.config.publish("a", "2")
        assert read(nodes, "a") == {b"2"}

    play(story)


def test_program_that_was_paused_with_its_node_writes_at_once() -> None:
    async def story(nodes: Nodes) -> None:
        paused, _ = find_members(nodes, is_leader=False)
        await trio.sleep_until(pause(nodes, paused, LONG_SECONDS) + 0.01)
        await nodes[paused].config.publish("a", "1")

    play(story)


def test_skipped_time_of_a_test_is_no_pause(tmp_path: Path) -> None:
    member = NodeThread(tmp_path)
    member.arguments += ["--cluster", member.address]
    with member, nacos_core.connect(member.address, request_timeout_seconds=PATIENCE_S) as client:
        member.advance(seconds=60, steps_count_max=1)
        client.config.publish("a", "1")


def test_write_during_an_election_gets_its_id() -> None:
    async def story(nodes: Nodes) -> None:
        leader, follower = find_members(nodes, is_leader=True)
        stream = await dial(nodes, follower)
        for name in NAMES:
            nodes.isolate(name)
        while nodes[follower].raft.leader_id:  # noqa: ASYNC110
            await trio.sleep(0.01)
        nodes.kill(leader)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(heal_soon, nodes)
            form = {"dataId": "a", "group": "G", "content": "1"}
            _, text = await call_http(stream, "POST", V1, form, f"{RECEIPT_HEADER}: 1\r\n")
        assert json.loads(text)["change"]["id"]

    async def heal_soon(nodes: Nodes) -> None:
        await trio.sleep(0.1)
        nodes.heal()

    play(story)
