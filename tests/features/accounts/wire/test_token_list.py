"""The commands find each access token."""

from support.accounts import ADMINISTRATOR_PASSWORD
from support.commands import Commands
from support.node_thread import NodeThread


def test_tokens_of_one_role_are_all_listed_and_removable(tmp_path):
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    with NodeThread(tmp_path, "--auth", "on", environment=environment) as node:
        commands = Commands(node.url, "--username", "nacos", "--password", ADMINISTRATOR_PASSWORD)
        for name in ("first", "second"):
            commands.ok("token", "add", name, "--role", "ROLE_READ_ALL", "--days", 90)
        assert [line.split()[0] for line in commands.ok("token", "list").splitlines()[1:]] == ["first", "second"]
        commands.ok("token", "remove", "first")
