"""The history of 0.4.0 opens whole, and both versions evict alike until the upgrade is finished."""

from compatibility.process.test_rolling_upgrade import RELEASED_0_4, SLOW_MARKS
from support.changes import CHANGE
from support.ordinary_site import open_site
from support.reviews import User

pytestmark = SLOW_MARKS

HISTORY = "/nacos/v3/admin/cs/history"
RULES = {"namespaceId": "prod", "groupName": "SENTINEL_GROUP", "dataId": "flow-rules"}


def read_rules(site):
    """Return the old contents of the chatty configuration, which all members must agree on."""
    found = []
    for node in site.cluster.nodes:
        user = User(node.port, site.user().token)
        user.do("POST", "/nacos/v3/admin/cs/config", groupName="G", dataId="caught-up", content="yes")
        events = user.do("GET", f"{HISTORY}/list", pageSize=500, **RULES)["pageItems"]
        found.append([user.do("GET", HISTORY, nid=each["id"], **RULES)["content"] for each in events])
    assert found == [found[0]] * 3
    return found[0]


def test_history_lasts_once_the_upgrade_is_finished(tmp_path):
    with open_site(tmp_path, members_count=3, python=RELEASED_0_4) as site:
        first, *others = site.cluster.nodes
        site.play_day()
        site.restart(first)
        site.chatter(90)
        before = read_rules(site)
        assert len(before) == 100
        assert site.user().do("GET", f"{CHANGE}/list")["completeSince"] is None
        for node in others:
            site.restart(node)
        site.user().do("POST", "/nacos/v3/admin/core/cluster/upgrade/finish")
        site.chatter(20)
        site.restart(first)
        assert read_rules(site)[20:] == before
        assert site.user().do("GET", f"{CHANGE}/list")["isShortened"], "0.4.0 has deleted some rules"
        while any(site.deeds.values()):
            site.take_back_one()
