"""Broken links: messages take a detour through other members, and no list becomes shorter."""

from itertools import combinations

import msgspec
import pytest

from nacos_core.consensus.distro.events import Received, Receiving, Refusing
from nacos_core.consensus.distro.members import Liveness
from nacos_core.consensus.distro.messages import Changes, DistroMessage, Heartbeat, Message, Relayed, Status
from nacos_core.consensus.distro.view import consistency
from support.distro_cluster import Cluster

DETOUR_SECONDS = 5.0
"""The manual promises that changes arrive this soon after a link has broken."""
BROKEN = {
    "one link": (3, [("a", "c"), ("c", "a")]),
    "one direction": (3, [("c", "a")]),
    "ring": (3, [("b", "a"), ("c", "b"), ("a", "c")]),
    "one link of five": (5, [("a", "c"), ("c", "a")]),
    "star": (5, [link for pair in combinations("acde", 2) for link in (pair, pair[::-1])]),
    "chain": (5, [link for pair in ("ac", "ad", "ae", "bd", "be", "ce") for link in (tuple(pair), tuple(pair[::-1]))]),
}


def with_instances(count: int = 3) -> Cluster:
    """Return a cluster in which each member has one instance, named like the member."""
    cluster = Cluster(count)
    cluster.run(4.3)
    for node in cluster.up():
        node.records.register("orders", 1, node.node_id)
        node.changed()
    cluster.run(0.1)
    return cluster


def liveness(cluster: Cluster, name: str, other: str) -> Liveness:
    member = cluster[name].machine.members.find(other)
    assert member is not None
    return member.liveness


@pytest.mark.sweep(2)
@pytest.mark.parametrize("shape", BROKEN)
def test_broken_links_remove_nothing_and_pass_changes(shape: str) -> None:
    count, links = BROKEN[shape]
    cluster = with_instances(count)
    pushes_count = len(cluster.seen["orders"])
    cluster.drop = lambda sender, to, message: (sender, to) in links
    for node in cluster.up():
        node.records.register("prices", 2, node.node_id)
        node.changed()
    cluster.run(DETOUR_SECONDS)
    assert [node.listed("prices") for node in cluster.up()] == [list(cluster.names)] * count
    cluster.run(15)
    assert len(cluster.seen["orders"]) == pushes_count
    for node in cluster.up():
        node.records.close(2)
        node.changed()
    cluster.run(0.1)
    assert [node.listed("prices") for node in cluster.up()] == [[]] * count


def test_link_is_used_again_after_it_has_healed() -> None:
    cluster = with_instances()
    cluster.cut("a", "c")
    cluster.run(DETOUR_SECONDS)
    seen = consistency(cluster["a"].machine, cluster.now, {}).members
    assert [(each.state, each.via) for each in seen] == [("UP", ()), ("SUSPICIOUS", ("b",))]
    cluster.heal()
    cluster.run(0.1)
    cluster.sent.clear()
    cluster.run(6)
    assert liveness(cluster, "a", "c") is Liveness.UP
    assert not [message for *_, message in cluster.sent if isinstance(message, Relayed)]
    assert {len(message.reports) for *_, message in cluster.sent if isinstance(message, Heartbeat)} == {1}


def test_member_that_dies_behind_a_broken_link_is_dropped() -> None:
    cluster = with_instances()
    cluster.unlink("a", "c")
    cluster.run(DETOUR_SECONDS)
    cluster.kill("c")
    cluster.run(28)
    assert cluster["a"].listed() == ["a", "b", "c"]
    cluster.run(4)
    assert cluster["a"].listed() == cluster["b"].listed() == ["a", "b"]


def test_member_that_starts_behind_a_broken_link_serves_all_instances_soon() -> None:
    cluster = with_instances()
    cluster.unlink("a", "c")
    cluster.kill("a")
    node = cluster.start("a")
    cluster.run(0.5)
    assert node.machine.is_serving
    cluster.run(20)
    assert node.listed() == ["b", "c"]


def test_members_with_a_broken_link_give_their_addresses_to_the_others() -> None:
    cluster = with_instances()
    cluster.cut("a", "c")
    cluster.run(DETOUR_SECONDS)
    assert [node.records.members for node in cluster.up()] == [["a", "b"], ["b"], ["b", "c"]]


def test_member_that_nobody_hears_sees_no_majority() -> None:
    cluster = with_instances()
    cluster.drop = lambda sender, to, message: sender == "c"
    cluster.run(DETOUR_SECONDS)
    assert [node.machine.is_current for node in cluster.up()] == [True, True, False]


def test_old_member_gets_no_relayed_message() -> None:
    class OldHeartbeat(Message, frozen=True, tag="d-beat"):
        incarnation: int
        status: Status
        revision: int
        clock_ms: int

    def convert(message: object, kind: type) -> DistroMessage:
        return msgspec.msgpack.decode(msgspec.msgpack.encode(message), type=kind)

    cluster = Cluster(3, start=False)
    send = cluster.send

    def send_with_old_b(sender, to: str, message: DistroMessage) -> None:  # type: ignore[no-untyped-def]
        if isinstance(message, Heartbeat) and "b" in (sender.node_id, to):
            message = convert(convert(message, OldHeartbeat), Heartbeat)
        send(sender, to, message)

    cluster.send = send_with_old_b  # type: ignore[method-assign]
    for name in cluster.names:
        cluster.start(name)
    cluster.cut("a", "c")
    cluster.run(12)
    assert all(node.machine.is_current for node in cluster.up())
    assert not [message for *_, message in cluster.sent if isinstance(message, Relayed)]


@pytest.mark.parametrize(("sender", "origin", "path"), [("x", "a", ("c",)), ("a", "x", ("c",)), ("a", "a", ("x",))])
def test_nothing_is_relayed_for_or_to_a_stranger(sender: str, origin: str, path: tuple[str, ...]) -> None:
    cluster = with_instances()
    cluster.sent.clear()
    cluster["b"].take(Received(sender, Relayed(origin, path, Changes(b""))))
    assert cluster.sent == []


def test_bytes_of_a_long_message_are_a_sign_of_life() -> None:
    cluster = with_instances(2)
    cluster.drop = lambda sender, to, message: sender == "a"
    for _ in range(20):
        cluster["b"].take(Receiving("a"))
        cluster.run(1)
    assert liveness(cluster, "b", "a") is Liveness.UP


def test_member_that_refuses_clients_is_responsible_for_no_address() -> None:
    cluster = with_instances()
    for is_refusing, responsible in ((True, ["a", "b"]), (False, ["a", "b", "c"])):
        cluster["c"].take(Refusing(is_refusing))
        cluster.run(0.1)
        assert cluster["a"].records.members == responsible
    assert not cluster["c"].machine.is_current
