"""Named values and templates after a crash, in a backup, and on the other members of a cluster."""

import pytest

from features.backup.process.test_backup import back_up, run_ok
from support import stopped
from support.changes import CHANGE
from support.reviews import User
from support.values import done, publish_template, served, set_value


def write_and_rotate(user):
    """Return the id of the apply that changed the secret."""
    done(set_value(user, "password", "first", secret="true"))
    done(publish_template(user, "formal: ${{ password }}"))
    done(publish_template(user, "gray: ${{ password }}", tag="blue"))
    return done(set_value(user, "password", "second"))["applyId"]


def contents(user):
    return served(user), served(user, tag="blue")


@pytest.mark.confirms("unknown-namespace")
def test_restored_node_serves_and_changes_its_templates(tmp_path, start_thread):
    old = start_thread(name="old")
    rotation = write_and_rotate(User(old.port, ""))
    back_up(old, tmp_path / "x.backup")
    assert "prod/password" in run_ok("restore", tmp_path / "x.backup", "--inspect", "--match", "prod/pass*")
    run_ok("restore", tmp_path / "x.backup", "--data", tmp_path / "new" / "data")
    user = User(start_thread(name="new").port, "")
    assert contents(user) == ("formal: second", "gray: second")
    done(user.ask("POST", f"{CHANGE}/undo", id=f"apply-{rotation}"))
    assert contents(user) == ("formal: first", "gray: first")


@pytest.mark.thorough
@pytest.mark.confirms("unknown-namespace")
def test_all_members_serve_a_changed_value_also_after_a_restart():
    with stopped.cluster(3) as cluster:
        users = [User(cluster[number].port, "") for number in range(3)]
        leader = cluster.leader()
        write_and_rotate(users[(leader + 1) % 3])
        assert [contents(each) for each in users] == [("formal: second", "gray: second")] * 3
        cluster.lose_leader()
        done(set_value(users[(leader + 2) % 3], "password", "third"))
        cluster.restart(leader)
        assert contents(users[leader]) == ("formal: third", "gray: third")
