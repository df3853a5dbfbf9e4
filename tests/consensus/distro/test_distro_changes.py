"""Replication of changes: the newest version wins on every node, and removals are kept as long as necessary."""

import pytest

from nacos_core import limits
from nacos_core.consensus.distro.events import OwnChanges, Received, Stopping
from nacos_core.consensus.distro.messages import Changes, Heartbeat
from nacos_core.consensus.distro.timing import DISTRO_GATHER_SECONDS
from support.distro_cluster import LATENCY_SECONDS, Cluster
from support.distro_records import FakeRecords, Record, encode


def cluster_of(count: int = 3) -> Cluster:
    cluster = Cluster(count)
    cluster.run(0.1)
    assert all(node.machine.is_serving for node in cluster.up())
    return cluster


def test_change_reaches_all_nodes_with_one_message() -> None:
    cluster = cluster_of()
    cluster["a"].records.register("orders", 1, "10.0.0.1:80")
    cluster["a"].changed()
    cluster.run(1.5 * LATENCY_SECONDS)
    assert [node.listed() for node in cluster.up()] == [["10.0.0.1:80"]] * 3


def test_first_change_is_sent_at_once_and_a_burst_together() -> None:
    cluster = cluster_of()
    before = len(cluster.sent)
    for number in range(100):
        cluster["a"].records.register("orders", number, f"10.0.0.{number}:80")
        cluster["a"].changed()
    cluster.run(DISTRO_GATHER_SECONDS + 2 * LATENCY_SECONDS)
    batches = [message for _, _, to, message in cluster.sent[before:] if isinstance(message, Changes) and to == "b"]
    assert len(batches) == 2
    assert len(cluster["b"].listed()) == 100


def test_full_batches_are_sent_one_per_step_without_a_pause(monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = cluster_of()
    machine, now = cluster["a"].machine, cluster.now
    batches = [bytes(limits.DISTRO_BATCH_BYTES_MAX)] * 5 + [b"the rest"]
    monkeypatch.setattr(cluster["a"].records, "take_changes", lambda _: batches.pop(0))
    for left_count in reversed(range(len(batches))):
        machine.step(OwnChanges(), now)
        assert len(batches) == left_count
        assert (machine.deadline == now) == (left_count > 0)


@pytest.mark.parametrize("full_count", [0, 2])
def test_last_flush_ends_while_other_threads_add_changes(full_count: int, monkeypatch: pytest.MonkeyPatch) -> None:
    node = cluster_of()["a"]
    batches = iter([bytes(limits.DISTRO_BATCH_BYTES_MAX)] * full_count + [b"the rest", b"added meanwhile"])
    monkeypatch.setattr(node.records, "take_changes", lambda _: next(batches, None))
    node.machine.step(Stopping(), 0.0)
    assert list(batches) == [b"added meanwhile"]


def test_older_record_never_overwrites_a_newer_one() -> None:
    cluster = cluster_of()
    taken: list[Changes] = []

    def keep(sender: str, to: str, message: object) -> bool:
        if isinstance(message, Changes) and to == "b":
            taken.append(message)
        return False

    cluster.drop = keep
    for instance in ("10.0.0.1:80", "10.0.0.2:80"):
        cluster["a"].records.register("orders", 1, instance)
        cluster["a"].changed()
        cluster.run(0.1)
    cluster["a"].records.close(1)
    cluster["a"].changed()
    cluster.run(0.1)
    assert cluster["b"].listed() == []
    for late in (taken[0], taken[1], taken[0]):
        cluster["b"].take(Received("a", late))
    assert cluster["b"].listed() == [], "messages from before the removal were repeated after it"


def test_removal_by_another_node_than_the_owner_is_refused() -> None:
    cluster = cluster_of()
    cluster["a"].records.register("orders", 1, "10.0.0.1:80")
    cluster["a"].changed()
    cluster.run(0.1)
    key = ("orders", ("connection", "a", 1, 1))
    for version in ((1, "c", 1, 99), (9, "c", 1, 1)):
        cluster["b"].take(Received("c", Changes(encode([Record(key, version, ())]))))
    assert cluster["b"].listed() == ["10.0.0.1:80"]
    assert len(cluster["b"].errors) == 2


def test_own_records_are_not_changed_by_other_nodes() -> None:
    cluster = cluster_of()
    cluster["a"].records.register("orders", 1, "10.0.0.1:80")
    cluster["a"].changed()
    forged = Record(("orders", ("connection", "a", 1, 1)), (1, "a", 1, 99), ())
    cluster["a"].take(Received("b", Changes(encode([forged]))))
    assert cluster["a"].listed() == ["10.0.0.1:80"]


def test_records_of_non_members_are_ignored() -> None:
    cluster = cluster_of()
    record = Record(("orders", ("connection", "x", 1, 1)), (1, "x", 1, 1), ("10.0.0.9:80",))
    cluster["a"].take(Received("x", Changes(encode([record]))))
    assert cluster["a"].listed() == []


def test_invalid_changes_are_refused_and_later_ones_sent() -> None:
    cluster = cluster_of()
    cluster["a"].take(Received("b", Changes(b"nonsense")))
    assert len(cluster["a"].errors) == 1
    cluster["a"].records.register("orders", 1, "10.0.0.1:80")
    cluster["a"].changed()
    cluster.run(0.1)
    assert cluster["b"].listed() == ["10.0.0.1:80"]


def test_removals_are_forgotten_after_all_members_compared() -> None:
    cluster = cluster_of()
    owner = cluster["a"].records
    owner.register("orders", 1, "10.0.0.1:80")
    cluster["a"].changed()
    cluster.run(1)
    cluster.unlink("a", "c")
    owner.close(1)
    cluster["a"].changed()
    cluster.run(6)
    assert len(owner.removals()) == 1, "c is alive and does not have the removal"
    cluster.heal()
    cluster.run(2 * limits.DISTRO_VERIFY_SECONDS + 1)
    assert owner.removals() == []
    assert [node.listed() for node in cluster.up()] == [[]] * 3
    cluster.run(65)
    assert [node.records.removals() for node in cluster.up()] == [[]] * 3


def test_removals_are_not_kept_for_a_member_that_is_down() -> None:
    cluster = cluster_of()
    owner = cluster["a"].records
    owner.register("orders", 1, "10.0.0.1:80")
    cluster["a"].changed()
    cluster.run(0.5)
    cluster.unlink("c", "a", "b")
    owner.close(1)
    cluster["a"].changed()
    cluster.run(25)
    assert owner.removals() == []
    assert cluster["c"].listed() == ["10.0.0.1:80"], "it has not received the removal, and it sees no majority"
    cluster.heal()
    cluster.run(5)
    assert cluster["c"].listed() == []


@pytest.mark.parametrize("back_after_seconds", [1.0, 20.0])
def test_adopted_address_stays_with_its_new_owner(back_after_seconds: float) -> None:
    cluster = cluster_of()
    cluster["a"].records.register_address("orders", "10.0.0.7", 80, cluster.wall_clock())
    cluster["a"].changed()
    cluster.run(0.1)
    cluster.unlink("a", "b", "c")
    cluster["b"].records.register_address("orders", "10.0.0.7", 80, cluster.wall_clock())
    cluster["b"].changed()
    cluster.run(back_after_seconds)
    cluster.heal()
    cluster.run(1)
    owners = {node.records.records["orders", ("address", "10.0.0.7", 0, 80)].owner for node in cluster.up()}
    assert len(owners) == 1
    assert owners != {("a", 1)}
    assert all(seen.instances for seen in cluster.seen["orders"]), "it was never missing"


def test_former_owner_is_corrected_at_once() -> None:
    cluster = cluster_of()
    cluster["a"].records.register_address("orders", "10.0.0.7", 80, cluster.wall_clock())
    cluster["a"].changed()
    cluster.run(0.1)
    cluster.drop = lambda sender, to, message: to == "a"
    cluster["b"].records.register_address("orders", "10.0.0.7", 80, cluster.wall_clock())
    cluster["b"].changed()
    cluster.run(0.1)
    cluster.drop = lambda sender, to, message: False
    cluster["a"].records.register_address("orders", "10.0.0.7", 80, cluster.wall_clock())
    cluster["a"].changed()
    cluster.run(0.1)
    key = ("orders", ("address", "10.0.0.7", 0, 80))
    assert {node.records.records[key].owner for node in cluster.up()} == {("b", 1)}


def test_live_address_survives_its_removal_by_others() -> None:
    """The clients of a partitioned node reach only that node.

    The others adopt their addresses, wait, and drop them. After the partition the address is restored.
    """
    cluster = cluster_of()
    key = ("orders", ("address", "10.0.0.7", 0, 80))

    def beat() -> None:
        cluster["a"].records.beats[key] = cluster.wall_clock()
        cluster.at(cluster.now + 5, beat)

    cluster["a"].records.register_address("orders", "10.0.0.7", 80, cluster.wall_clock())
    cluster["a"].changed()
    beat()
    cluster.run(1)
    cluster.unlink("a", "b", "c")
    cluster.run(60)
    assert cluster["b"].listed() == []
    cluster.heal()
    cluster.run(6)
    assert [node.listed() for node in cluster.up()] == [["10.0.0.7:80"]] * 3
    assert all(seen.instances for seen in cluster.seen["orders"] if seen.node_id == "a")


def test_stopping_node_announces_it_and_removes_nothing() -> None:
    cluster = cluster_of()
    cluster["a"].records.register("orders", 1, "10.0.0.1:80")
    cluster["a"].changed()
    cluster.run(1)
    cluster.leave("a")
    cluster.run(0.1)
    assert cluster["a"].records.has_left, "removals by its closing connections are not recorded"
    assert "a" not in cluster["b"].records.members
    assert cluster["b"].listed() == ["10.0.0.1:80"]
    cluster["b"].take(Received("a", Heartbeat(1, "serving", 1, 0)))
    assert "a" not in cluster["b"].records.members, "a late heartbeat does not bring it back"
    cluster.run(limits.DISTRO_CONNECTION_GRACE_SECONDS - 2)
    assert cluster["b"].listed() == ["10.0.0.1:80"]
    cluster.run(4)
    assert [cluster[name].listed() for name in "bc"] == [[], []]


def test_fake_records_are_ordered_like_those_of_the_core() -> None:
    records = FakeRecords("b", 1)
    key = ("orders", ("address", "10.0.0.1", 0, 80))
    for version, wins in [
        ((1, "a", 1, 5), True),
        ((1, "a", 1, 5), False),
        ((1, "a", 2, 1), True),
        ((2, "a", 1, 1), True),
    ]:
        assert records.apply(encode([Record(key, version, ("10.0.0.1:80",))]), 0).applied == wins
