"""Named values in a cluster with members of earlier releases, and after the upgrade."""

import sys

from compatibility.process.test_finish_upgrade import ALARMS, UPGRADE, start
from compatibility.process.test_rolling_upgrade import RELEASED_0_2, RELEASED_0_3, SLOW_MARKS, WITHIN_S, restart
from released.content import NAMESPACE, differences
from released.content_0_3 import STAGE, read_values, write_values
from support.cluster_process import wait_until
from support.reviews import User
from support.values import done, publish_template, served, set_value

pytestmark = SLOW_MARKS


def test_values_of_0_3_0_stay_the_same_through_an_upgrade_and_back(cluster_of):
    cluster = cluster_of()
    nodes = start(cluster, *[RELEASED_0_3] * 3)
    users = [User(node.port, "") for node in nodes]
    users[0].do("POST", NAMESPACE, **STAGE, namespaceName="Stage")
    write_values(users[0])
    for number, interpreter in enumerate((sys.executable, RELEASED_0_3)):
        restart(nodes[0], interpreter)
        cluster.leader()
        done(set_value(users[0], "host", f"db-{number}", **STAGE))
        of_release = read_values(users[1])
        assert f"db-{number}" in of_release["finished contents"]["db.yaml"]
        assert differences(of_release, read_values(users[0])) == []
    assert [alarm for node in nodes for alarm in ALARMS if alarm in node.errors] == []


def test_values_wait_for_the_finished_upgrade(cluster_of):
    cluster = cluster_of()
    new, _, old = start(cluster, sys.executable, sys.executable, RELEASED_0_2)
    user, through_old = User(new.port, ""), User(old.port, "")
    assert "finish-upgrade" in set_value(user, "host", "db1").text
    assert "finish-upgrade" in publish_template(user, "a: 1").text
    done(user.publish("host: ${{ host }}", values="false"))  # the console sends this with every publication
    assert served(through_old) == "host: ${{ host }}"

    restart(old, sys.executable)
    wait_until(lambda: user.ask("POST", f"{UPGRADE}/finish").status == 200, WITHIN_S, lambda: "not finished")
    done(set_value(through_old, "host", "db1"))
    done(publish_template(user, "host: ${{ host }}"))
    assert served(through_old) == "host: db1"
    assert [alarm for node in cluster.nodes for alarm in ALARMS if alarm in node.errors] == []


def test_env_template_is_quoted_only_if_it_is_new_after_the_upgrade(cluster_of):
    cluster = cluster_of()
    new, _, old = start(cluster, sys.executable, sys.executable, RELEASED_0_3)
    user, through_old = User(new.port, ""), User(old.port, "")
    done(set_value(user, "pw", "first", secret="true"))
    done(publish_template(user, "PW=${{ pw }}", dataId="old.env"))
    assert "--force" in set_value(user, "pw", "ab #c").text
    done(set_value(through_old, "pw", "ab #c"))
    assert [served(each, dataId="old.env") for each in (user, through_old)] == ["PW=ab #c"] * 2

    restart(old, sys.executable)
    wait_until(lambda: user.ask("POST", f"{UPGRADE}/finish").status == 200, WITHIN_S, lambda: "not finished")
    for name in ("old.env", "new.env"):
        done(publish_template(user, "PW=${{ pw }}\n", dataId=name))
    assert [served(through_old, dataId=each) for each in ("old.env", "new.env")] == ["PW=ab #c\n", "PW='ab #c'\n"]
    assert [alarm for node in cluster.nodes for alarm in ALARMS if alarm in node.errors] == []
