"""Beside members of 0.5.0, a change of keys works as any computed content. It follows others after the upgrade."""

import sys
import time

from compatibility.process.test_finish_upgrade import ALARMS, start
from compatibility.process.test_rolling_upgrade import RELEASED_0_5, SLOW_MARKS, restart
from support.commands import Commands
from support.keys import change
from support.patience import wait_until
from support.reviews import User, id_of
from support.values import done

pytestmark = SLOW_MARKS

NAMES = {"namespaceId": "public", "groupName": "DEFAULT_GROUP"}


def test_scheduled_key_follows_others_once_the_upgrade_is_finished(cluster_of):
    cluster = cluster_of()
    first, second, third = start(cluster, *[RELEASED_0_5] * 3)
    old, new = User(second.port, ""), User(first.port, "")
    done(old.publish("x: 1\ny: 1\n", **NAMES))
    assert change(old, {"x": "2"}, **NAMES).status == 404
    restart(first, sys.executable)

    later = NAMES | {"review": "scheduled", "reviewAt": int(time.time() + 10_000) * 1000, "changeMessage": "why"}
    answer = change(new, {"x": "2"}, **later)
    assert "finish-upgrade" in answer.json["data"]["warnings"][0]
    done(change(new, {"y": "2"}, **NAMES))
    wait_until(lambda: old.content(**NAMES) == "x: 1\ny: 2\n")
    assert [each.show(id_of(answer))["request"]["isStale"] for each in (old, new)] == [True, True]
    new.do("POST", "/nacos/v3/admin/review/request/withdraw", id=id_of(answer))

    for node in (second, third):
        restart(node, sys.executable)
    wait_until(lambda: Commands(first.address).run("cluster", "finish-upgrade").code == 0)
    id = id_of(change(new, {"x": "2"}, **later))
    done(change(old, {"y": "3"}, **NAMES))
    wait_until(lambda: " y: 3" in new.show(id)["changes"][0]["difference"])
    assert [alarm for node in cluster.nodes for alarm in ALARMS if alarm in node.errors] == []
