"""The shortest forms of the faults that the random steps of `tests/stateful` have found."""

from datetime import datetime, timedelta
from functools import partial

import pytest

from nacos_core import NotFound, ServerRefused, connect
from support import stopped
from support.node_thread import NodeThread


@pytest.fixture
def server():
    with stopped.server() as running:
        yield running


@pytest.fixture
def client(server):
    with server.client() as connected:
        yield connected


def after(hours):
    return datetime.now() + timedelta(hours=hours)


def test_rollback_before_a_scheduled_change_names_it(client):
    first = client.config.set("a", "1")
    client.config.set("a", "2")
    later = client.config.set("a", "3", at=after(2))
    with pytest.raises(ServerRefused, match=later.id):
        client.config.roll_back("a", first.id, at=after(1))


def test_removal_that_ends_only_a_release_is_a_change(client):
    client.config.set("a", "formal")
    earlier = client.config.unset("a")
    client.gray.start("a", "gray", percent=5)
    removal = client.config.unset("a")
    assert removal.state == "done"
    assert removal.id not in ("", earlier.id)
    client.changes.undo(removal.id)
    assert [each.version.content for each in client.gray.list("a")] == ["gray"]
    assert client.config.stored("a") is None


def test_promotion_keeps_a_later_formal_version(server, client):
    client.config.set("a", "formal")
    client.gray.start("a", "gray", percent=5)
    server.config.publish("a", "hotfix")
    with pytest.raises(ServerRefused, match="would undo"):
        client.gray.promote("a")
    assert client.config.stored("a").content == "hotfix"


def test_restored_release_does_not_revert_a_key(client):
    client.config.set("a.yaml", "x: 1\ny: 1\n")
    client.gray.start("a.yaml", "x: 2\ny: 1\n", percent=5)
    client.keys.set("a.yaml", "y", 2)
    client.changes.undo(client.gray.stop("a.yaml"))
    with pytest.raises(ServerRefused, match="would undo"):
        client.gray.promote("a.yaml")

    client.gray.stop("a.yaml")
    client.gray.start("a.yaml", "x: 2\ny: 2\n", percent=5)
    assert client.gray.promote("a.yaml").state == "done"


def test_content_of_a_promoted_release_can_begin_a_new_one(client):
    client.config.set("a", "first")
    client.gray.start("a", "second", percent=5)
    client.gray.promote("a")
    client.config.set("a", "third")
    client.gray.start("a", "second", percent=5)
    assert client.gray.promote("a").state == "done"


def test_promotion_is_refused_if_the_order_is_no_longer_known(server, client):
    client.gray.start("a", "gray", percent=5)
    client.config.set("a", "hotfix")
    for percent in range(10, 22):
        client.gray.start("a", None, percent=percent)
    server.advance(seconds=40 * 86_400)
    with pytest.raises(ServerRefused, match="would undo"):
        client.gray.promote("a")


def test_scheduled_promotion_of_the_formal_content_can_be_undone(server, client):
    client.config.set("a", "same")
    client.gray.start("a", "same", percent=5)
    promotion = client.gray.promote("a", at=after(1))
    server.advance(seconds=2 * 3600)
    client.changes.undo(promotion.id)
    assert len(list(client.gray.list("a"))) == 1


def test_partly_expired_promotion_is_no_change_of_a_release(server, client):
    client.gray.start("a", "gray", percent=5)
    client.values.set("host", "db1")  # from now on, a new cluster keeps records of changes
    promotion = client.gray.promote("a")
    for number in range(9):  # the last ten events stay
        client.config.set("a", str(number))
    server.advance(seconds=40 * 86_400)
    with pytest.raises(ServerRefused):
        client.changes.undo(promotion.id)
    with pytest.raises(NotFound):
        client.config.event("a", promotion.id)


def test_content_after_its_planned_removal_revives_no_attribute(server, client):
    client.config.set("a", "1", description="old", application="old", tags="old")
    client.config.unset("a", at=after(1))
    client.config.set("a", "2", application="new", at=after(2))
    server.advance(seconds=3 * 3600)
    stored = client.config.stored("a")
    assert [stored.description or "", stored.application, stored.tags or ""] == ["", "new", ""]


@pytest.mark.parametrize("order", [1, -1])
def test_schedules_leave_no_template_without_its_value(client, order):
    client.values.set("host", "db1")
    remove, refer = partial(client.values.remove, "host"), partial(client.config.set, "a", "${{ host }}", values=True)
    first, second = [remove, refer][::order]
    other = first(at=after(1))
    with pytest.raises(ServerRefused, match=other.id):
        second(at=after(2))


def test_actions_around_a_restart_at_one_time_have_two_ids(tmp_path):
    node, ids = NodeThread(tmp_path), set()
    for _ in range(2):
        with node, connect(node.address) as client:
            ids.add(client.changes.undo(client.gray.start("a", "gray", percent=5).id).id)
    assert len(ids) == 2


def test_plain_release_after_a_planned_template_is_refused(client):
    client.values.set("host", "db1")
    template = client.config.set("a", "${{ host }}", values=True, at=after(1))
    with pytest.raises(ServerRefused, match=template.id):
        client.gray.start("a", "plain", percent=5, at=after(2))


def test_value_after_its_planned_removal_revives_no_sharing(client):
    client.values.set("host", "db1")
    client.values.share("host", ["dev"])
    removal = client.values.remove("host", at=after(1))
    with pytest.raises(ServerRefused, match=removal.id):
        client.values.set("host", "db2", at=after(2))


WRITES = {
    "widen": lambda client, at: client.gray.start("a", "${{ host }}", percent=50, values=True, at=at),
    "start another": lambda client, at: client.gray.start("a", "${{ host }}", tag="t", values=True, at=at),
    "stop": lambda client, at: client.gray.stop("a", "percent", at=at),
    "promote": lambda client, at: client.gray.promote("a", "percent", at=at),
    "remove": lambda client, at: client.config.unset("a", at=at),
    "set value": lambda client, at: client.values.set("host", "db2", at=at),
}


@pytest.fixture
def release(client):
    client.values.set("host", "db1")
    client.config.set("a", "formal")
    client.gray.start("a", "${{ host }}", percent=5, values=True)


@pytest.mark.sweep(2)
@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize(
    ("first", "second"),
    [
        ("widen", "stop"),
        ("stop", "promote"),
        ("remove", "widen"),
        ("stop", "set value"),
        ("start another", "set value"),
    ],
)
def test_schedule_that_a_release_would_outdate_is_refused(client, release, first, second, order):
    (accepted, accepted_at), (refused, refused_at) = [(first, after(1)), (second, after(2))][::order]
    other = WRITES[accepted](client, accepted_at)
    with pytest.raises(ServerRefused, match=other.id):
        WRITES[refused](client, refused_at)


@pytest.mark.sweep(1)
@pytest.mark.parametrize(
    ("first", "second"),
    [("widen", "set value"), ("set value", "widen"), ("stop", "start another"), ("widen", "promote")],
)
def test_schedules_beside_a_release_are_both_applied(server, client, release, first, second):
    changes = WRITES[first](client, after(1)), WRITES[second](client, after(2))
    server.advance(seconds=3 * 3600)
    assert [client.changes.get(each.id).change.state for each in changes] == ["done", "done"]
