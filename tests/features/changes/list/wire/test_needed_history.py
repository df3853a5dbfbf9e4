"""Old events outlast the retention time and a lack of room while an open or recent change needs them."""

from datetime import datetime, timedelta

import pytest

from features.config.test_history import KEY, World
from nacos_core.features.cluster.memory.needs import Needs
from nacos_core.features.cluster.memory.past import Survey
from nacos_core.features.config.gray_commands import PublishGray
from nacos_core.replication.versions import VERSION, VersionState, encode_mark
from support import stopped


@pytest.fixture
def server():
    with stopped.server() as running:
        yield running


def pass_days(server, days):
    for seconds in (days * 86_400, 700, 700):  # deletions wait for a while after a jump of the clock
        server.advance(seconds=seconds)


@pytest.mark.parametrize(("days_before", "days_after"), [(32, 0), (25, 10)])
def test_changes_of_an_old_release_can_be_undone(server, days_before, days_after):
    with server.client() as client:
        client.gray.start("a", "good", percent=5)
        for number in range(15):
            client.config.set("a", str(number))
        pass_days(server, days_before)
        changes = [client.gray.start("a", "bad", percent=each) for each in (50, 60)] + [client.gray.stop("a")]
        pass_days(server, days_after)
        assert len(list(client.config.history("a"))) == 11
        for each in reversed(changes):
            client.changes.undo(each.id)
        assert [(it.version.content, float(it.release.rule)) for it in client.gray.list("a")] == [("good", 5)]


def test_scheduled_rollback_outlasts_the_retention(server):
    with server.client() as client:
        client.config.set("a", "kept")
        client.config.roll_back("a", client.config.unset("a").id, at=datetime.now() + timedelta(days=32))
        pass_days(server, 31)
        assert len(list(client.config.history("a"))) == 1
        pass_days(server, 1)
        assert client.config.stored("a").content == "kept"


def test_lack_of_room_spares_the_last_change_of_a_release():
    world = World()
    world.machine[VersionState].apply(encode_mark(VERSION))
    for share in ("5", "50"):
        world.apply(PublishGray(*KEY, "some", 0, "percent", share, b"a", "text"))
    for number in range(5):
        world.publish(str(number))
    needs = Needs(world.machine, 0)
    list(needs.add_releases([KEY]))
    while commands := Survey(world.machine, 0).plan(1, needs.event_ids):
        world.apply(*commands)
    assert [id for id, _, _ in world.events()] == [2, 1]
