"""Initial loading: a restarted node never shows incomplete lists."""

import pytest

from nacos_core import limits
from nacos_core.consensus.distro.effects import RequestPage, Serve
from nacos_core.consensus.distro.events import MembersListed, PeersStopped, Received
from nacos_core.consensus.distro.messages import (
    Changes,
    Digests,
    DigestsWanted,
    DistroMessage,
    Load,
    Page,
    Relayed,
    Verified,
    Verify,
)
from nacos_core.consensus.distro.timing import (
    DISTRO_SILENT_MINORITY_SECONDS,
    DISTRO_STOPPED_PEERS_SECONDS,
    DISTRO_SUSPICIOUS_SECONDS,
    Timing,
)
from support.distro_cluster import Cluster, Node

LOAD = limits.DISTRO_LOAD_SECONDS


def test_single_node_serves_at_once() -> None:
    cluster = Cluster(1)
    assert cluster["a"].machine.is_serving
    assert cluster["a"].records.members == [], "there are no members to share addresses with"


def test_node_without_a_member_list_does_not_serve() -> None:
    cluster = Cluster(3, start=False)
    cluster.names = ()
    node = cluster.start("a")
    node.machine.members.is_listed = False
    assert Cluster(3)["a"].machine.is_serving is False


def test_members_that_start_together_serve_at_once() -> None:
    cluster = Cluster(3)
    assert not any(node.machine.is_serving for node in cluster.up())
    cluster.run(0.1)
    assert all(node.machine.is_serving for node in cluster.up())


def test_node_without_peers_serves_after_the_time_limit() -> None:
    cluster = Cluster(3, start=False)
    cluster.start("a")
    cluster.run(LOAD - 0.1)
    assert not cluster["a"].machine.is_serving
    cluster.run(0.2)
    assert cluster["a"].machine.is_serving


def test_starting_peer_is_no_reason_to_serve_early() -> None:
    cluster = Cluster(3, start=False)
    cluster.start("a")
    cluster.start("b")
    cluster.run(DISTRO_SILENT_MINORITY_SECONDS - 0.1)
    assert not cluster["a"].machine.is_serving
    cluster.run(0.3)
    assert cluster["a"].machine.is_serving
    assert cluster["b"].machine.is_serving


@pytest.mark.parametrize(
    ("count", "started", "stopped", "load_seconds", "wait_seconds"),
    [
        (3, "a", "bc", LOAD, DISTRO_STOPPED_PEERS_SECONDS),
        (3, "ab", "c", LOAD, DISTRO_STOPPED_PEERS_SECONDS),
        (3, "a", "b", LOAD, LOAD),
        (5, "ab", "cd", LOAD, LOAD),
        (5, "abc", "", LOAD, DISTRO_SILENT_MINORITY_SECONDS),
        (3, "a", "", 20, 20),
        (3, "a", "bc", 2, 2),
    ],
)
def test_wait_depends_on_what_is_known_of_the_others(
    count: int, started: str, stopped: str, load_seconds: float, wait_seconds: float
) -> None:
    cluster = Cluster(count, Timing(load_seconds=load_seconds), start=False)
    for name in started:
        cluster.start(name).take(PeersStopped(frozenset(stopped)))
    cluster.run(wait_seconds + 1)
    assert cluster["a"].served_at == pytest.approx(wait_seconds)


def test_time_without_a_processor_is_no_waiting_time() -> None:
    cluster = Cluster(3, start=False)
    node = cluster.start("a")
    cluster.pause("a")
    cluster.run(2 * LOAD)
    cluster.resume("a")
    cluster.run(LOAD - 2)
    assert not node.machine.is_serving
    assert "--distro-load-timeout-ms" in node.machine.loading.reason


def test_member_with_the_newest_file_restores_and_the_others_load() -> None:
    cluster = Cluster(3, start=False)
    cluster.drop = lambda sender, to, message: cluster.now < 0.5  # the first heartbeats precede the next line
    for name, saved_ms in zip("abc", (5, 9, 0), strict=True):
        cluster.start(name).machine.loading.saved_ms = saved_ms
    cluster.run(3)
    served = {name: each.is_loaded for name in "abc" for each in cluster[name].noted if isinstance(each, Serve)}
    assert served == {"a": True, "b": False, "c": True}


def test_majority_that_starts_waits_for_the_pages_of_a_serving_member() -> None:
    cluster = full_cluster()
    cluster.ask = lambda asking, effect: None  # type: ignore[method-assign]
    for name in "ab":
        cluster.kill(name)
        cluster.start(name)
    cluster.run(2 * DISTRO_SILENT_MINORITY_SECONDS)
    assert [node.machine.is_serving for node in cluster.up()] == [False, False, True]


def full_cluster(instances: int = 20) -> Cluster:
    cluster = Cluster(3)
    cluster.run(0.1)
    for number in range(instances):
        name = "abc"[number % 3]
        cluster[name].records.register("orders", number, f"10.0.0.{number}:80")
        cluster[name].changed()
    cluster.run(1)
    return cluster


def test_restarted_node_serves_only_complete_lists() -> None:
    cluster = full_cluster()
    before = cluster["b"].listed()
    cluster.kill("a")
    cluster.run(2)
    started_at = cluster.now
    node = cluster.start("a")
    cluster.run(2)
    assert node.served_at is not None
    assert node.served_at - started_at < 0.5
    lists = [seen for seen in cluster.seen["orders"] if seen.node_id == "a" and seen.at >= started_at]
    assert [seen.instances for seen in lists] == [tuple(before)]


def test_load_continues_with_another_member_after_a_failure() -> None:
    cluster = full_cluster()
    cluster.kill("a")
    node = cluster.start("a")
    asked: list[str] = []
    ask = cluster.ask

    def ask_or_fail(asking: object, effect: object) -> None:
        asked.append(effect.to)  # type: ignore[attr-defined]
        if effect.to == "b":  # type: ignore[attr-defined]
            cluster.nodes["b"].is_up, was_up = False, True
            ask(asking, effect)  # type: ignore[arg-type]
            cluster.at(cluster.now + 0.01, lambda: setattr(cluster.nodes["b"], "is_up", was_up))
        else:
            ask(asking, effect)  # type: ignore[arg-type]

    cluster.ask = ask_or_fail  # type: ignore[method-assign]
    cluster.run(2)
    assert asked[0] == "b"
    assert "c" in asked
    assert node.machine.is_serving
    assert "loaded from node c" in node.machine.loading.reason
    assert len(node.listed()) == 20


def test_invalid_pages_are_not_served() -> None:
    cluster = full_cluster()
    cluster.kill("a")
    spoilt = iter([True])
    for name in "bc":
        machine = cluster[name].machine
        page = machine.page

        def spoil(request: Load, page=page) -> Page | None:  # type: ignore[no-untyped-def]
            return Page(b"nonsense", b"") if next(spoilt, False) else page(request)

        machine.page = spoil  # type: ignore[method-assign]
    node = cluster.start("a")
    cluster.run(2)
    assert len(node.errors) == 1
    assert node.machine.is_serving
    assert len(node.listed()) == 20


def test_node_that_has_not_loaded_refuses_load_requests() -> None:
    cluster = Cluster(3, start=False)
    node = cluster.start("a")
    assert node.machine.page(Load(b"")) is None
    cluster.run(LOAD + 1)
    assert node.machine.page(Load(b"")) is not None


def test_changes_during_the_load_are_not_lost() -> None:
    cluster = full_cluster()
    cluster.kill("a")
    node = cluster.start("a")
    for step in range(30):
        cluster.run(0.002)
        cluster["b"].records.register("orders", 100 + step, f"10.0.1.{step}:80")
        cluster["b"].changed()
        cluster["c"].records.close(2 + 3 * (step % 6))
        cluster["c"].changed()
    cluster.run(1)
    assert node.listed() == cluster["b"].listed() == cluster["c"].listed()
    assert len(node.listed()) == 20 + 30 - 6


def test_node_does_not_compare_before_loading() -> None:
    cluster = full_cluster()
    cluster.kill("a")
    cluster.ask = lambda asking, effect: None  # type: ignore[method-assign]
    node = cluster.start("a")
    before = len(cluster.sent)
    cluster.run(LOAD - 2)
    assert not node.machine.is_serving
    sent = [message for _, sender, _, message in cluster.sent[before:] if sender == "a"]
    assert not [each for each in sent if isinstance(each, Verified | DigestsWanted)]
    own = cluster["b"].records.owners()[0]
    node.take(Received("b", Verify(1, own.revision, own.records, own.instances, own.digest)))
    sent = [message for _, sender, _, message in cluster.sent[before:] if sender == "a"]
    assert not [each for each in sent if isinstance(each, DigestsWanted)]
    assert not any(seen.node_id == "a" and seen.at > 2 for seen in cluster.seen["orders"])


def test_loading_node_is_not_responsible_for_addresses() -> None:
    cluster = full_cluster()
    cluster.kill("a")
    cluster.ask = lambda asking, effect: None  # type: ignore[method-assign]
    cluster.start("a")
    cluster.run(3)
    assert cluster["b"].records.members == ["b", "c"]


def test_slow_load_continues_after_the_time_limit() -> None:
    cluster = full_cluster()
    cluster.kill("a")
    ask = cluster.ask
    cluster.ask = lambda asking, effect: cluster.at(cluster.now + 3, lambda: ask(asking, effect))  # type: ignore[method-assign]
    cluster.drop = lambda sender, to, message: to == "a" and not isinstance(message, Changes) and cluster.now > 2
    node = cluster.start("a")
    cluster.run(LOAD + 0.5)
    cluster.run(60)
    assert node.machine.is_serving
    node.take(MembersListed(cluster.names, cluster.names))


def breaking_while_it_compares(cluster: Cluster, back_after_seconds: float) -> Node:
    """Restart node a, which loads from b and loses every path to c. Only c has a record unknown to b."""
    cluster.drop = lambda sender, to, message: (sender, to) == ("c", "b") and isinstance(message, Changes | Digests)
    cluster["c"].records.register("orders", 99, "10.0.0.99:80")
    cluster["c"].changed()
    cluster.run(0.1)
    assert "10.0.0.99:80" not in cluster["b"].listed()
    cluster.kill("a")
    send = cluster.send
    broken_at: list[float] = []

    def send_and_break(sender: Node, to: str, message: DistroMessage) -> None:
        send(sender, to, message)
        if (sender.node_id, to) == ("a", "c") and isinstance(message, DigestsWanted) and not broken_at:
            broken_at.append(cluster.now)
            cluster.at(cluster.now, lambda: cluster.unlink("c", "a", "b"))
            cluster.at(cluster.now + back_after_seconds, cluster.heal)

    cluster.send = send_and_break  # type: ignore[method-assign]
    node = cluster.start("a")
    cluster.run(8)
    assert broken_at
    return node


def lists_received_from(cluster: Cluster, node: Node) -> list[tuple[str, ...]]:
    """Return the lists that subscribers of a node have received since it serves."""
    assert node.served_at is not None
    lists = [seen for seen in cluster.seen["orders"] if seen.node_id == node.node_id]
    return [seen.instances for seen in lists if seen.at >= node.served_at]


def test_comparison_restarts_after_a_short_disconnection() -> None:
    cluster = full_cluster()
    node = breaking_while_it_compares(cluster, 1.0)
    assert node.served_at is not None
    assert all("10.0.0.99:80" in lists for lists in lists_received_from(cluster, node))


def test_load_does_not_wait_long_for_a_lost_connection() -> None:
    cluster = full_cluster()
    started_at = cluster.now
    node = breaking_while_it_compares(cluster, 1000.0)
    assert node.served_at is not None
    assert DISTRO_SUSPICIOUS_SECONDS < node.served_at - started_at < DISTRO_SUSPICIOUS_SECONDS + 1


def test_load_is_repeated_for_records_of_a_lost_member() -> None:
    cluster = full_cluster()
    cluster.kill("a")
    ask, send = cluster.ask, cluster.send
    asked: list[str] = []

    def note_and_ask(asking: Node, effect: RequestPage) -> None:
        if not effect.after:
            asked.append(effect.to)
        ask(asking, effect)

    def send_and_break(sender: Node, to: str, message: DistroMessage) -> None:
        send(sender, to, message)
        if (sender.node_id, to) == ("a", "c") and isinstance(message, DigestsWanted):
            # After a has received the pages of b, b receives this record while c cannot reach a.
            cluster["c"].records.register("orders", 98, "10.0.0.98:80")
            cluster.at(cluster.now, lambda: cluster.unlink("a", "c"))
            cluster.at(cluster.now + 0.01, cluster["c"].changed)
            cluster.drop = lambda sender, to, message: isinstance(message, Relayed)
            cluster.at(cluster.now + 0.02, lambda: cluster.unlink("b", "c"))

    cluster.ask = note_and_ask  # type: ignore[method-assign]
    cluster.send = send_and_break  # type: ignore[method-assign]
    node = cluster.start("a")
    cluster.run(8)
    assert asked == ["b", "b"]
    assert all("10.0.0.98:80" in lists for lists in lists_received_from(cluster, node))
