"""Named values in a cluster with a member of 0.2.0, and after the upgrade."""

import sys

from process.upgrades.test_finish_upgrade import ALARMS, UPGRADE, start
from process.upgrades.test_rolling_upgrade import RELEASED_0_2, WITHIN_S, pytestmark, restart
from support.cluster_process import wait_until
from support.reviews import User
from support.values import done, publish_template, served, set_value

__all__ = ["pytestmark"]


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
