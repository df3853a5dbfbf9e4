"""Logins of the last release outlast the upgrade and the changes after it. A leaked key ends on members of both."""

from compatibility.process import test_rolling_upgrade
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts, log_in
from support.commands import Commands
from support.logged_in import accepts
from support.ordinary_site import open_site
from support.patience import wait_until

pytestmark = test_rolling_upgrade.pytestmark


def test_logins_of_the_release_follow_each_change(tmp_path, monkeypatch):
    monkeypatch.setenv("NACOS_CORE_NEW_PASSWORD", "the new password")
    with open_site(tmp_path, members_count=3, python=test_rolling_upgrade.RELEASED) as site:
        first, *others = nodes = site.cluster.nodes
        commands = Commands(first.address, "--username", "nacos", "--password", ADMINISTRATOR_PASSWORD)

        def collect(*tokens):
            return {accepts(node, token) for node in nodes for token in tokens}

        leaked = Accounts(first.port).add("rotated", all="r")
        site.restart(first)
        assert collect(leaked, Accounts(first.port).token) == {True}
        commands.ok("signing-key", "rotate", "--now", "--yes")
        wait_until(lambda: collect(leaked) == {False})
        administrator = Accounts(others[0].port).token
        application = log_in(others[0].port, "rotated", "password of rotated")
        for node in others:
            site.restart(node)
        for words in ("cluster finish-upgrade", "signing-key rotate", "user rotate rotated", "user rotate nacos"):
            commands.ok(*words.split())
            assert collect(administrator, application) == {True}
        commands.ok("user", "retire", "nacos", "--yes")
        wait_until(lambda: collect(administrator) == {False})
        assert collect(application) == {True}
