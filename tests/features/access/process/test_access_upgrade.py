"""Sessions hold on members of both versions, and restrictions wait for the end of the upgrade."""

from compatibility.process.test_rolling_upgrade import RELEASED_0_4, SLOW_MARKS
from support.accounts import AUTH, Accounts
from support.cluster_process import ask
from support.ordinary_site import open_site
from support.patience import wait_until

pytestmark = SLOW_MARKS


def test_session_of_0_4_can_be_ended_after_the_upgrade(tmp_path):
    with open_site(tmp_path, members_count=3, python=RELEASED_0_4) as site:
        first, *others = nodes = site.cluster.nodes

        def collect_statuses(accounts):
            return {ask(node, "GET", f"{AUTH}/user/list", accessToken=accounts.token).status for node in nodes}

        old = Accounts(first.port)
        site.restart(first)
        new = Accounts(first.port)
        refusal = ask(first, "POST", f"{AUTH}/user/logout", accessToken=old.token)
        assert "finish-upgrade" in refusal.text
        assert collect_statuses(old) == collect_statuses(new) == {200}
        report = new.do("GET", "access/report")
        assert (report["completeSince"], report["missingMembers"]) == (None, sorted(each.address for each in others))
        for node in others:
            site.restart(node)
        site.user().do("POST", "/nacos/v3/admin/core/cluster/upgrade/finish")
        assert collect_statuses(old) == {200}
        old.do("POST", "user/logout")
        wait_until(lambda: collect_statuses(old) == {403})
        assert collect_statuses(new) == {200}
