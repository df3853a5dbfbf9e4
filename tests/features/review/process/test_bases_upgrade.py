"""Computed contents and removed secrets are safe beside members of 0.5.0."""

import sys

from compatibility.process.test_finish_upgrade import ALARMS, start
from compatibility.process.test_rolling_upgrade import RELEASED_0_5, SLOW_MARKS, restart
from features.review.wire.test_planned_changes import at, find_id
from nacos_core.replication.commands import md5
from support.commands import Commands
from support.patience import wait_until

pytestmark = SLOW_MARKS


def test_upgraded_member_checks_before_the_upgrade_is_finished(cluster_of):
    cluster = cluster_of()
    first, second, _ = start(cluster, *[RELEASED_0_5] * 3)
    new, old = Commands(first.address), Commands(second.address)
    old.ok("config", "set", "a", "0")
    old.ok("value", "set", "key", "--secret", stdin=b"quiet-river-41")
    old.ok("value", "remove", "key")
    scheduled = find_id(old.ok("config", "set", "a", "1", *at(10_000)))
    restart(first, sys.executable)

    edit = ("config", "set", "a", "2", *at(20_000), "--cas")
    assert scheduled in new.refused(*edit, md5(b"0"))
    later = find_id(new.ok(*edit, md5(b"1")))
    wait_until(lambda: "-1\n" in old.run("changes", "show", later).out)
    assert "finish-upgrade" in new.refused("value", "set", "key", "plain")
    for member in (old, new):
        member.refused("cluster", "finish-upgrade")
    assert [alarm for node in cluster.nodes for alarm in ALARMS if alarm in node.errors] == []
