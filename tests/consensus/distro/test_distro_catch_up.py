"""A member that was paused or cut off catches up before it removes anything."""

import pytest

from nacos_core.consensus.distro.events import MembersListed, Sites
from nacos_core.consensus.distro.messages import Digests
from support.distro_cluster import Cluster

CATCH_UP_SECONDS = 5.0
"""The manual promises that a member is current this soon after its return."""


def settled(count: int = 3) -> Cluster:
    cluster = Cluster(count)
    cluster.run(4.3)
    return cluster


def test_minority_expires_no_address_until_it_has_caught_up() -> None:
    cluster = settled()
    cluster["c"].records.register_address("orders", "10.0.0.1", 80, cluster.wall_clock())
    cluster.unlink("c", "a", "b")
    cluster["c"].changed()
    cluster.run(40)
    assert cluster["c"].listed() == ["10.0.0.1:80"]
    cluster.heal()
    cluster.run(CATCH_UP_SECONDS + 1)
    assert cluster["c"].listed() == []
    assert {seen.node_id for seen in cluster.seen["orders"]} == {"c"}, "the dead instance has not reached the others"


def test_returning_member_keeps_a_moved_instance_until_it_has_its_new_registration() -> None:
    cluster = settled()
    cluster["a"].records.register("orders", 1, "10.0.0.1:80")
    cluster["a"].changed()
    cluster.run(0.1)
    cluster.unlink("c", "a", "b")
    cluster["b"].records.register("orders", 1, "10.0.0.1:80")
    cluster["a"].records.close(1)
    cluster.run(20)
    late_until = cluster.now + 1.5
    cluster.drop = lambda sender, to, message: sender == "b" and cluster.now < late_until
    cluster.heal()
    cluster.run(CATCH_UP_SECONDS)
    assert [seen.instances for seen in cluster.seen["orders"] if seen.node_id == "c"] == [("10.0.0.1:80",)]
    assert cluster.are_equal()


@pytest.mark.parametrize(("is_answered", "seconds"), [(True, 3.0), (False, 10.0)])
def test_resumed_member_is_current_after_its_comparisons(is_answered: bool, seconds: float) -> None:
    cluster = settled()
    cluster.pause("c")
    cluster.run(6)
    cluster.drop = lambda sender, to, message: isinstance(message, Digests) and not is_answered
    cluster.resume("c")
    cluster.run(seconds - 0.5)
    assert not cluster["c"].machine.is_current
    assert not cluster["c"].machine.sees_all
    cluster.run(2)
    assert cluster["c"].machine.sees_all


def test_members_of_a_lasting_minority_repair_each_other() -> None:
    cluster = settled(5)
    cluster["a"].records.register("orders", 1, "10.0.0.1:80")
    cluster["a"].changed()
    for name in "cde":
        cluster.kill(name)
    cluster.run(5)
    cluster.drop = lambda sender, to, message: True
    cluster["a"].records.close(1)
    cluster["a"].changed()
    cluster.drop = lambda sender, to, message: False
    assert cluster["b"].listed() == ["10.0.0.1:80"]
    cluster.run(6)
    assert cluster["b"].listed() == []


@pytest.mark.parametrize(("fault", "grace_seconds"), [("kill", 15), ("pause", 30), ("lose power", 30)])
def test_clients_of_a_silent_member_get_twice_the_grace_period(fault: str, grace_seconds: int) -> None:
    cluster = settled()
    cluster["c"].records.register("orders", 1, "10.0.0.1:80")
    cluster["c"].changed()
    cluster.run(0.1)
    if fault == "kill":
        cluster.kill("c")
    else:
        cluster.pause("c")
    cluster.run(2)
    if fault == "lose power":
        cluster.unlink("c", "a", "b")
    cluster.run(grace_seconds - 3)
    assert cluster["a"].listed() == ["10.0.0.1:80"]
    cluster.run(2)
    assert cluster["a"].listed() == []


@pytest.mark.parametrize(("fault", "listed_seconds"), [("kill", 30), ("pause", 65)])
def test_missing_heartbeats_count_late_while_a_member_is_paused(fault: str, listed_seconds: int) -> None:
    cluster = settled()
    cluster["a"].records.register_address("orders", "10.0.0.1", 80, cluster.wall_clock())
    cluster["a"].changed()
    getattr(cluster, fault)("c")
    cluster.run(listed_seconds - 2)
    assert cluster["b"].listed() == ["10.0.0.1:80"]
    cluster.run(3)
    assert cluster["b"].listed() == []


def test_member_catches_up_without_the_answers_of_the_other_site() -> None:
    cluster = Cluster()
    cluster["a"].take(MembersListed(cluster.names, ("a", "b"), Sites("east", "west", frozenset("c"))))
    cluster.run(6)
    cluster.drop = lambda sender, to, message: sender == "c" and isinstance(message, Digests)
    cluster.pause("a")
    cluster.run(5)
    cluster.resume("a")
    assert not cluster["a"].machine.is_current
    cluster.run(5)
    assert cluster["a"].machine.is_current
