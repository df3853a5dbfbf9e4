"""Planned restarts in simulated time: when a member is ready, what its clients see, and which troubles are expected."""

from collections.abc import Callable
from types import SimpleNamespace

import pytest
import trio
import trio.testing

from nacos_core.node.stopping import TOGETHER_SECONDS
from nacos_core.server.readiness import driver, moves
from nacos_core.server.readiness.restarts import Restarts, drop_expected, has_successor, why_unsettled
from nacos_core.server.readiness.troubles import Facts, Peer, StandingReport, find_troubles
from simulation.nodes.applications import open_application
from simulation.nodes.http import send_request
from support.distro_nodes import NAMES, Nodes, play
from support.wire.client import GrpcConnection, GrpcFailure


def up(name: str, *unreached: str, **report: bool) -> Peer:
    return Peer(name, f"{name}:1", report=StandingReport(unreached=unreached, **report))


def gone(name: str, **more: bool) -> Peer:
    return Peer(name, f"{name}:1", is_reached=False, **more)


def at_a(*others: Peer, **own: bool) -> Facts:
    return Facts(node_id="a", address="a:1", others=others, **own)


async def until(is_done: Callable[[], object], seconds: float) -> None:
    with trio.fail_after(seconds):
        while not is_done():  # noqa: ASYNC110
            await trio.sleep(0.05)


async def by_role(nodes: Nodes) -> list[str]:
    """Return the leader, then the followers."""
    await until(lambda: all(nodes[name].standing.is_current for name in NAMES), 10)
    return sorted(NAMES, key=lambda name: not nodes[name].raft.is_leader)


@pytest.mark.parametrize(
    ("facts", "missing_count", "reason"),
    [
        (at_a(up("b"), up("c")), 0, ""),
        (at_a(up("b"), gone("c")), 0, "this member does not reach c:1 yet, which other members reach"),
        (at_a(up("b"), up("c", "a")), 0, "c:1 does not reach this member yet"),
        (at_a(up("b"), Peer("c", "c:1")), 0, "c:1 has not answered yet"),
        (at_a(gone("b"), gone("c", is_linked=True, is_steady=False)), 0, "c:1 has not answered yet"),
        (at_a(up("b", "c"), gone("c")), 0, ""),
        (at_a(gone("b"), gone("c"), has_leader=False), 0, ""),
        (at_a(up("b"), up("c"), has_leader=False), 0, "this member does not know the leader yet"),
        (at_a(up("b"), up("c"), is_voter=False), 0, "this member has no vote yet"),
        (at_a(up("b"), up("c")), 1, "this member does not have all changes yet"),
    ],
)
def test_started_member_waits_for_links_vote_and_data(facts: Facts, missing_count: int, reason: str) -> None:
    assert why_unsettled(facts, missing_count) == reason


def test_members_that_stop_too_take_no_clients() -> None:
    assert has_successor(at_a(up("b"), gone("c")))
    assert not has_successor(at_a(up("b", is_stopping=True), gone("c")))


def test_troubles_of_a_restart_are_expected_for_five_minutes() -> None:
    restarts = Restarts()

    def unexpected(facts: Facts, now: float) -> list[str]:
        restarts.update(facts, now)
        return [each.kind for each in drop_expected(find_troubles(facts), restarts.addresses(now))]

    stopped, crashed = at_a(up("b", "c"), gone("c", has_left=True)), at_a(up("b", "c"), gone("c"))
    assert unexpected(stopped, 0) == unexpected(crashed, 299) == []
    assert unexpected(at_a(up("b", "c"), up("c", "b", is_settled=False)), 299) == []
    assert unexpected(at_a(gone("b"), gone("c", has_left=True)), 299) == ["member_missing"]
    assert unexpected(stopped, 300) == ["member_missing", "no_spare"]
    assert unexpected(at_a(up("b"), up("c")), 301) == []
    assert unexpected(crashed, 302) == ["member_missing", "no_spare"]
    assert unexpected(stopped, 303) == []


@pytest.mark.thorough
@pytest.mark.parametrize("is_mended", [True, False])
def test_member_without_a_link_serves_but_is_not_ready(is_mended: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(driver, "SETTLE_SECONDS_MAX", 12.0)

    async def story(nodes: Nodes) -> None:
        _, other, own = await by_role(nodes)
        nodes.kill(own)
        nodes.separate(own, other)
        await nodes.start(own)
        standing = nodes[own].standing
        await trio.sleep(4)
        assert (standing.is_serving, standing.is_ready) == (True, False)
        assert standing.why_not_ready() == f"this member does not reach {other}:8848 yet, which other members reach"
        if is_mended:
            nodes.heal()
        await until(lambda: standing.is_ready, 4.5 if is_mended else 6)
        assert is_mended or "link_broken" in [each.kind for each in standing.troubles()]

    play(story)


@pytest.mark.thorough
def test_announced_stop_ends_readiness_and_keep_alive() -> None:
    async def story(nodes: Nodes) -> None:
        ours, theirs = trio.testing.memory_stream_pair()
        async with trio.open_nursery() as nursery, ours:
            nursery.start_soon(nodes["n1"].serve_stream, theirs)
            request = b"GET /nacos/v1/ns/instance/list?serviceName=orders HTTP/1.1\r\nHost: a\r\n\r\n"
            await ours.send_all(request)
            assert b"Connection: close" not in await ours.receive_some()
            nodes["n1"].standing.announce_stop()
            await ours.send_all(request)
            answer = b"".join([part async for part in ours])
        assert answer.startswith(b"HTTP/1.1 200")
        assert b"Connection: close" in answer
        assert (nodes["n1"].standing.is_ready, nodes["n1"].standing.why_not_ready()) == (False, "this node is stopping")

    play(story)


@pytest.mark.thorough
def test_stop_answers_long_polls_and_writes_in_flight() -> None:
    async def story(nodes: Nodes) -> None:
        leader, _, own = await by_role(nodes)
        process = nodes.machines[own].process
        ours, theirs = trio.testing.memory_stream_pair()
        statuses = []

        async def write() -> None:
            fields = {"dataId": "late", "group": "G", "content": "1"}
            response = await send_request(process, "POST", "/nacos/v1/cs/configs", fields)
            statuses.append(response and response.status)

        async with trio.open_nursery() as nursery, ours:
            nursery.start_soon(nodes[own].serve_stream, theirs)
            form = "Listening-Configs=app%02G%02%01"
            head = "POST /nacos/v1/cs/configs/listener HTTP/1.1\r\nHost: a\r\nLong-Pulling-Timeout: 30000\r\n"
            head += f"Content-Type: application/x-www-form-urlencoded\r\nContent-Length: {len(form)}\r\n"
            await ours.send_all(f"{head}\r\n{form}".encode())
            nodes.machines[leader].process.stalled_until = trio.current_time() + 0.25
            nursery.start_soon(write)
            await trio.sleep(0.1)
            await nodes[own].drain()
            assert nodes[own].config.get("late", group="G") is not None
            assert b"".join([part async for part in ours]).startswith(b"HTTP/1.1 200")
        assert statuses == [200]

    play(story)


@pytest.mark.thorough
def test_client_with_one_address_delays_the_stop_only_briefly() -> None:
    async def story(nodes: Nodes) -> None:
        leader, *_ = await by_role(nodes)
        async with open_application(nodes.wiring, "app", [leader]) as client:
            await client.naming.register("orders", "10.0.0.1", 80)
            with trio.fail_after(10):
                await nodes[leader].drain()
            assert not nodes[leader].raft.is_leader
            assert nodes[leader].hub.connections.clients() == []
            assert all(nodes.listed(name) == ["10.0.0.1"] for name in NAMES)

    play(story)


def test_stopping_member_ends_the_first_call_of_a_client_with_a_status(new_node) -> None:
    async def refuse() -> None:
        new_node.node.standing.refuse_new_clients()

    new_node.run(refuse())
    with GrpcConnection(new_node.grpc_port) as client, pytest.raises(GrpcFailure, match="14"):
        client.call("ServerCheckRequest", {})


@pytest.mark.parametrize("has_registered_again", [True, False])
def test_instance_that_is_deregistered_after_a_crash_leaves_the_lists(has_registered_again) -> None:
    async def story(nodes: Nodes) -> None:
        _, other, crashing = await by_role(nodes)
        async with (
            open_application(nodes.wiring, "before", [crashing]) as before,
            open_application(nodes.wiring, "after", [other]) as after,
        ):
            await before.naming.register("orders", "10.0.0.1", 80)
            await trio.sleep(1)
            nodes.kill(crashing)
            if has_registered_again:
                await after.naming.register("orders", "10.0.0.1", 80)
            await after.naming.deregister("orders", "10.0.0.1", 80)
            await trio.sleep(4)
            assert [nodes.listed(name) for name in NAMES if name != crashing] == [[], []]

    play(story)


@pytest.mark.parametrize("next_member", [0, 1])
def test_instance_that_is_deregistered_around_a_restart_leaves_the_lists(next_member) -> None:
    """The members drop the old records at different moments, and some of the deregistrations come between them."""
    services = [f"orders-{number}" for number in range(40)]

    async def story(nodes: Nodes) -> None:
        *others, crashing = await by_role(nodes)
        async with (
            open_application(nodes.wiring, "before", [crashing]) as before,
            open_application(nodes.wiring, "after", [others[next_member]]) as after,
        ):
            for service in services:
                await before.naming.register(service, "10.0.0.1", 80)
            await trio.sleep(1)
            nodes.kill(crashing)
            nodes.separate("before", crashing)
            await trio.sleep(0.1)
            for service in services:
                await after.naming.register(service, "10.0.0.1", 80)
            nodes.machines[crashing].start()
            for service in services:
                await after.naming.deregister(service, "10.0.0.1", 80)
                await trio.sleep(0.05)
            await trio.sleep(4)
            assert [(name, service) for name in NAMES for service in services if nodes.listed(name, service)] == []

    play(story)


@pytest.mark.parametrize(("fault", "expected"), [("crash", []), ("stop", []), ("partition", ["10.0.0.1"])])
def test_deregistration_without_a_majority_counts_if_the_former_member_has_ended(fault, expected) -> None:
    """Behind a partition, another worker with the same address may be alive."""

    async def story(nodes: Nodes) -> None:
        third, last, former = await by_role(nodes)
        async with (
            open_application(nodes.wiring, "before", [former]) as before,
            open_application(nodes.wiring, "after", [last]) as after,
        ):
            await before.naming.register("orders", "10.0.0.1", 80)
            await trio.sleep(1)
            nodes.kill(third)
            if fault == "crash":
                nodes.kill(former)
            elif fault == "stop":
                nodes.machines[former].stop()
            else:
                nodes.separate(former, last)
            await trio.sleep(20)
            await after.naming.register("orders", "10.0.0.1", 80)
            await after.naming.deregister("orders", "10.0.0.1", 80)
            await trio.sleep(2)
            assert nodes.listed(last) == expected

    play(story)


@pytest.mark.parametrize(("stopping", "is_asked"), [(NAMES, False), (NAMES[:2], True)])
def test_members_that_stop_together_keep_their_clients(stopping, is_asked, monkeypatch: pytest.MonkeyPatch) -> None:
    asked = []
    monkeypatch.setattr(driver, "ask_to_reconnect", lambda *arguments: asked.append(arguments))

    async def story(nodes: Nodes) -> None:
        await by_role(nodes)
        async with open_application(nodes.wiring, "app", [NAMES[0]]) as client, trio.open_nursery() as nursery:
            await client.config.publish("app", "first")
            for name in stopping:
                nursery.start_soon(nodes[name].drain)
                await trio.sleep(0.15)
        assert bool(asked) == is_asked

    play(story)


def test_client_that_ignores_requests_is_dismissed_after_its_write(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(moves, "_DEAF_CLIENTS", ("Nacos-Python-Client",))

    async def story(nodes: Nodes) -> None:
        leader, _, own = await by_role(nodes)
        async with open_application(nodes.wiring, "app", [own]) as client, trio.open_nursery() as nursery:
            await client.config.publish("app", "first")
            nursery.start_soon(nodes[own].drain)
            await trio.sleep(TOGETHER_SECONDS - 0.05)
            nodes.machines[leader].process.stalled_until = trio.current_time() + 0.5  # the reports wait for half of it
            nursery.start_soon(client.config.publish, "app", "second")
            await trio.sleep(0.45)
            ((connection, _),) = nodes[own].hub.connections.clients()
            assert nodes[own].hub.connections.push(connection, "ClientDetectionRequest", "internal", b"{}") is not None
            await until(lambda: not nodes[own].hub.connections.clients(), 1)

    play(story)


def find_dismissal(monkeypatch, pause_s, offset_s):
    """Return the seconds from the drain, and from the client's last request, until the member ends its stream."""
    monkeypatch.setattr(moves, "_DEAF_CLIENTS", ("Nacos-Python-Client",))
    monkeypatch.setattr(driver, "ask_to_reconnect", lambda *_: None)
    answered, found = [], []

    async def work(client) -> None:
        while True:
            await client.config.publish("app", str(len(answered)))
            answered.append(trio.current_time())
            await trio.sleep(pause_s)

    async def story(nodes: Nodes) -> None:
        *_, own = await by_role(nodes)
        async with open_application(nodes.wiring, "app", [own]) as client, trio.open_nursery() as nursery:
            nursery.start_soon(work, client)
            await trio.sleep(2 + offset_s)
            began, connections = trio.current_time(), nodes[own].hub.connections
            nursery.start_soon(nodes[own].drain)
            while clients := connections.clients():  # its acknowledgements of these pushes are no requests
                connections.push(clients[0][0], "ClientDetectionRequest", "internal", b"{}")
                nodes[own].process_events()
                await trio.sleep(0.01)
            found.extend([trio.current_time() - began, trio.current_time() - answered[-1]])
            nursery.cancel_scope.cancel()

    play(story)
    return found


@pytest.mark.parametrize("offset_s", [0.0, 0.1, 0.2, 0.3, 0.4])
def test_client_that_ignores_requests_is_dismissed_when_its_pause_begins(monkeypatch, offset_s) -> None:
    _, since_request = find_dismissal(monkeypatch, 0.5, offset_s)
    assert 0.05 < since_request < 0.2


@pytest.mark.parametrize(("pause_s", "wait_s"), [(60, 0), (0.03, 1)], ids=["idle", "restless"])
def test_member_waits_a_second_for_a_pause_and_not_for_an_idle_client(monkeypatch, pause_s, wait_s) -> None:
    since_drain, _ = find_dismissal(monkeypatch, pause_s, 0)
    assert since_drain == pytest.approx(TOGETHER_SECONDS + wait_s, abs=0.3)


@pytest.mark.thorough
def test_instances_wait_for_a_client_that_registers_late() -> None:
    """The official Python client has connected to one member. The other one must keep its instance as well."""

    async def story(nodes: Nodes) -> None:
        leader, other, own = await by_role(nodes)
        await nodes[own].naming.register("orders", "10.0.0.1", 80)
        await until(lambda: nodes.listed(leader) and nodes.listed(other), 1)
        nodes.kill(own)
        nodes[other].standing.note_client(SimpleNamespace(client_version="Nacos-Python-Client:v3.2.0", labels={}))
        await trio.sleep(34)
        assert nodes.listed(leader) == nodes.listed(other) == ["10.0.0.1"]
        await until(lambda: not nodes.listed(leader) and not nodes.listed(other), 4)

    play(story)
