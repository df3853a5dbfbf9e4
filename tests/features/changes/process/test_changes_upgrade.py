"""The list of changes with the data of 0.2.0, beside a member of 0.2.0, and after the upgrade."""

import sys

from compatibility.process.test_finish_upgrade import ALARMS, UPGRADE, start
from compatibility.process.test_rolling_upgrade import RELEASED_0_2, SLOW_MARKS, WITHIN_S, restart
from support.changes import ADDRESS, INSTANCE, apply_contents, import_configs, list_changes, read_instances, undo
from support.cluster_process import wait_until
from support.commands import Commands
from support.reviews import User
from support.values import done

pytestmark = SLOW_MARKS


def test_members_list_the_same_changes_through_an_upgrade(cluster_of):
    cluster = cluster_of()
    first, second, third = start(cluster, RELEASED_0_2, RELEASED_0_2, RELEASED_0_2)
    users = [User(node.port, "") for node in (first, second, third)]
    user = users[0]
    user.do("POST", "/nacos/v3/admin/core/namespace", namespaceId="prod", namespaceName="prod")
    done(user.publish("1"))
    done(user.publish("2", changeMessage="by 0.2.0"))
    done(apply_contents(user, {"b": "1", "c": "1"}))
    done(user.ask("POST", INSTANCE, **ADDRESS, ephemeral="false"))
    assert "it is an older version" in Commands(f"http://127.0.0.1:{third.port}").refused("changes", "--since", "1h")

    restart(first, sys.executable)
    wait_until(lambda: len(list_changes(user)) == 3, WITHIN_S, lambda: "the old history is missing")
    assert {each["id"] for each in list_changes(user)} == {"apply-1", "event-2", "event-1"}
    done(undo(user, "event-2"))
    done(undo(user, "apply-1"))
    done(import_configs(user, {"d": "1", "e": "1"}))
    done(user.ask("PUT", INSTANCE, **ADDRESS, weight=2))
    assert (users[2].content(), users[2].content(dataId="b"), read_instances(users[2])) == ("1", None, [(True, 2, {})])
    assert list_changes(user, kind="import,instance") == []

    for node in (second, third):
        restart(node, sys.executable)
    wait_until(lambda: user.ask("POST", f"{UPGRADE}/finish").status == 200, WITHIN_S, lambda: "not finished")
    done(import_configs(users[1], {"d": "2", "f": "1"}))
    done(users[2].ask("PUT", INSTANCE, **ADDRESS, weight=3))
    done(users[1].ask("DELETE", INSTANCE, **ADDRESS, ephemeral="false"))
    for each, id in zip(users, ("bulk-1", "instance-2", "instance-1"), strict=True):
        done(undo(each, id))
    assert (user.content(dataId="d"), read_instances(user)) == ("1", [(True, 2, {})])
    for port in range(90, 96):  # different members own them
        address = ADDRESS | {"serviceName": "stock", "port": port}
        done(user.ask("POST", INSTANCE, **address))
        wait_until(lambda: user.ask("GET", INSTANCE, **address).status == 200, WITHIN_S, lambda: "no copy")  # noqa: B023
        done(user.ask("DELETE", INSTANCE, **address))
    done(user.publish("marker"))
    assert len(list_changes(user, name="stock")) == 6

    before = list_changes(user)
    restart(second, sys.executable)
    for each in users:
        wait_until(lambda: list_changes(each) == before, WITHIN_S, lambda: "the lists differ")  # noqa: B023
    assert [alarm for node in cluster.nodes for alarm in ALARMS if alarm in node.errors] == []
