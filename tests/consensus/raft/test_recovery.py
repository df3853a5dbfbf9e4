"""Members that recover with the help of the leader: from an older copy of their log, or from a wrong state."""

import pytest

from nacos_core._core import Log
from nacos_core.consensus.raft.configuration import RemoveMember
from nacos_core.consensus.raft.messages import RequestVote
from nacos_core.errors import NotReady
from support.raft_cluster import Cluster, a_cluster


def copy_of(log: Log) -> Log:
    copy = Log.in_memory()
    for _, term, payload in log.slice(1, log.last_index, 1 << 20):
        copy.append(term, [payload])
    copy.set_hard_state(log.term, log.vote)
    return copy


def write(cluster: Cluster, *words: str, at: str = "a") -> None:
    for word in words:
        cluster.write(at, word)
        cluster.run(0.01)


def restart(cluster: Cluster, node_id: str, log: Log | None = None) -> None:
    node = cluster.nodes[node_id]
    node.log = log or node.log
    node.start()


@pytest.mark.parametrize("is_noticed", [True, False], ids=["connection lost", "connection kept"])
@pytest.mark.parametrize("is_compacted", [True, False], ids=["snapshot", "entries"])
def test_old_folder_catches_up_without_an_election(is_noticed: bool, is_compacted: bool) -> None:
    cluster = a_cluster("a", "b", "c")
    a, b = cluster.nodes["a"], cluster.nodes["b"]
    copy = copy_of(b.log)
    write(cluster, "x", "y")
    if is_compacted:
        a.take_snapshot()
    restart(cluster, "b", copy)
    if is_noticed:
        a.replica.peer_lost("b", cluster.now)
    cluster.run(0.2)
    assert (b.words.words, b.replica.has_lost_entries, a.log.term) == (["x", "y"], False, 2)


def test_old_folder_helps_no_member_that_lacks_its_lost_entries() -> None:
    """Only a and b had x. b remembers that over restarts and terms, so c cannot win, and x survives."""
    cluster = a_cluster("a", "b", "c")
    a, b, c = cluster.nodes.values()
    copy = copy_of(b.log)
    cluster.cut_off.add("c")
    write(cluster, "x")
    assert a.words.words == ["x"]
    restart(cluster, "b", copy)
    cluster.tick("a")
    cluster.deliver(cluster.flights[0])
    assert b.replica.has_lost_entries
    a.crash()
    cluster.cut_off.clear()
    cluster.send("c", "b", RequestVote(7, c.log.last_index, c.log.last_term, is_transfer=True))
    cluster.deliver_all()
    assert b.log.vote == " 2:3", "a new term, and no vote"
    for _ in range(2):
        restart(cluster, "b")
        cluster.run(1)
        assert (cluster.leaders, b.log.term) == ([], 7)
    a.start()
    cluster.run(2)
    assert [node.words.words for node in (a, b, c)] == [["x"]] * 3


def test_old_folder_votes_for_a_member_with_its_lost_entries() -> None:
    cluster = a_cluster("a", "b", "c")
    a, b, _ = cluster.nodes.values()
    copy = copy_of(b.log)
    write(cluster, "x")
    restart(cluster, "b", copy)
    cluster.tick("a")
    cluster.deliver(cluster.flights[0])
    a.crash()
    cluster.run(1)
    assert (cluster.leaders, b.words.words) == (["c"], ["x"])


def test_old_folder_does_not_apply_entries_that_were_replaced() -> None:
    cluster = a_cluster("a", "b", "c")
    a = cluster.nodes["a"]
    cluster.cut_off.add("a")
    write(cluster, "never", "committed", "anywhere")
    copy = copy_of(a.log)
    cluster.nodes["c"].rng = 0.9
    cluster.run(1)
    cluster.cut_off.clear()
    write(cluster, "x", at="b")
    a.replica.stop("the clients have gone")
    cluster.run(0.5)
    assert a.words.words == ["x"]
    restart(cluster, "a", copy)
    cluster.nodes["b"].replica.peer_lost("a", cluster.now)
    cluster.run(0.5)
    assert a.words.words == ["x"]


@pytest.mark.parametrize("node_id", ["a", "b"], ids=["leader", "follower"])
def test_repair_replaces_state_and_stored_snapshot(node_id: str) -> None:
    cluster = a_cluster("a", "b", "c")
    node = cluster.nodes[node_id]
    write(cluster, "x")
    node.words.words.append("wrong")
    node.take_snapshot()
    assert node.replica.repair(cluster.now)
    node.work()
    outcomes: list[object] = []
    cluster.write(node_id, "refused", outcomes.append)
    cluster.run(0.5)
    write(cluster, "y", at="c")
    assert (node.words.words, node.replica.is_repairing) == (["x", "y"], False)
    assert isinstance(outcomes[0], NotReady)
    restart(cluster, node_id)
    assert node.words.words == ["x", "y"]


def test_repairing_member_with_the_longest_log_lets_the_other_lead() -> None:
    cluster = a_cluster("a", "b", "c")
    a = cluster.nodes["a"]
    cluster.nodes["c"].crash()
    cluster.write("a", "x")
    a.replica.repair(cluster.now)
    cluster.run(1)
    assert (cluster.leaders, a.words.words, a.replica.is_repairing) == (["b"], ["x"], False)


def test_repairing_members_do_not_lead_until_they_cancel() -> None:
    cluster = a_cluster("a", "b", "c")
    for node in cluster.nodes.values():
        node.replica.repair(cluster.now)
    cluster.run(2)
    assert cluster.leaders == []
    cluster.nodes["b"].replica.cancel_repair(cluster.now)
    cluster.run(1)
    assert cluster.leaders == ["b"]
    assert not any(node.replica.is_repairing for node in cluster.nodes.values())


def test_single_voter_cannot_repair() -> None:
    cluster = a_cluster("a")
    assert not cluster.nodes["a"].replica.repair(cluster.now)
    assert cluster.leaders == ["a"]


def test_call_at_sees_the_state_at_exactly_its_index() -> None:
    cluster = a_cluster("a", "b", "c")
    b = cluster.nodes["b"]
    seen: list[list[str]] = []
    b.replica.call_at(b.replica.last_log_index + 1, lambda: seen.append(list(b.words.words)))
    cluster.cut_off.add("b")
    write(cluster, "x", "y", "z")
    cluster.cut_off.clear()
    cluster.run(0.5)
    assert (seen, b.words.words) == ([["x"]], ["x", "y", "z"])


@pytest.mark.parametrize("node_id", ["a", "b", "l"], ids=["leader", "voter", "learner"])
def test_removed_member_learns_of_its_removal_after_a_restart(node_id: str) -> None:
    cluster = a_cluster("a", "b", "c", learners=["l"])
    if node_id != "a":
        cluster.nodes[node_id].crash()
    cluster.nodes["a"].replica.change(RemoveMember(node_id), lambda result: None, cluster.now)
    cluster.nodes["a"].work()
    cluster.run(0.5)
    restart(cluster, node_id)
    cluster.run(0.5)
    assert cluster.nodes[node_id].replica.machine.state.is_removed


def test_learner_forgets_a_silent_leader() -> None:
    cluster = a_cluster("a", learners=["l"])
    assert cluster.nodes["l"].replica.leader_id == "a"
    cluster.nodes["a"].crash()
    cluster.run(0.5)
    assert cluster.nodes["l"].replica.leader_id == ""
