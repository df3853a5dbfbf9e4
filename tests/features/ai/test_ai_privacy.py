"""Private resources stay private: those from before authentication, in the history, and after their owner's end."""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from nacos_core.features.changes.review.state import Reviews
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.forks import run_command
from support.node_thread import NodeThread
from support.wire.client import HttpAnswer, call_http

KEY = "plum-river-lantern"
REMOTE = {"type": "streamable-http", "url": "http://127.0.0.1:1/mcp", "headers": [{"name": "X-Key", "value": KEY}]}
PASSWORDS = {"nacos": ADMINISTRATOR_PASSWORD}
COPY = {"groupName": "nacos-ai-prompt", "dataId": "hello.json"}


class Site:
    """A node with authentication, whose users may read and write everything."""

    def __init__(self, node: NodeThread) -> None:
        self.node, self.accounts = node, Accounts(node.port)
        self.tokens = {"nacos": self.accounts.token}
        (node.folder / "hello.txt").write_text(f"Say {KEY}")
        (node.folder / "maps.json").write_text(json.dumps({"name": "maps", "version": "1.0.0", "remotes": [REMOTE]}))

    def add(self, *users: str) -> None:
        self.tokens |= {each: self.accounts.add(each, all="rw") for each in users}

    def run(self, user: str, line: str, code: int = 0) -> str:
        login = {"NACOS_CORE_USERNAME": user, "NACOS_CORE_PASSWORD": PASSWORDS.get(user, f"password of {user}")}
        done = run_command([*line.split(), "--server", self.node.url], self.node.folder, login)
        assert done.returncode == code, done
        return done.stdout

    def get(self, user: str, path: str, **query: str) -> HttpAnswer:
        return call_http(self.node.port, "GET", f"/nacos/{path}", query, headers={"accessToken": self.tokens[user]})

    def reads(self, user: str) -> bool:
        return KEY in self.get(user, "v3/client/ai/prompt", promptKey="hello").text


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    with NodeThread(tmp_path, admin_password=ADMINISTRATOR_PASSWORD) as node:
        site = Site(node)
        site.add("ann", "bob")
        yield site


def test_prompt_from_before_authentication_belongs_to_the_administrator(tmp_path: Path) -> None:
    (tmp_path / "hello.txt").write_text(f"Say {KEY}")
    with NodeThread(tmp_path) as node:
        line = f"ai publish prompt hello.txt --name hello --server {node.url}"
        assert run_command(line.split(), tmp_path, {}).returncode == 0
    with NodeThread(tmp_path, admin_password=ADMINISTRATOR_PASSWORD) as node:
        site = Site(node)
        site.add("ann")
        assert (site.reads("nacos"), site.reads("ann")) == (True, False)
        assert site.get("ann", "v3/admin/cs/config", **COPY).status == 404, "gateways learn that the copy is gone"
        site.run("ann", "ai set prompt hello --scope public", code=1)


@pytest.mark.parametrize("is_deleted", [False, True])
@pytest.mark.parametrize(
    ("kind", "name", "group"), [("prompt", "hello", "nacos-ai-prompt"), ("mcp", "maps", "mcp-server")]
)
def test_history_of_a_private_resource_is_hidden(
    site: Site, kind: str, name: str, group: str, is_deleted: bool
) -> None:
    site.run("ann", "ai publish prompt hello.txt --name hello" if kind == "prompt" else "ai publish mcp maps.json")
    site.run("ann", f"ai set {kind} {name} --scope public")
    page = {"pageNo": "1", "pageSize": "9"}
    (config,) = site.get("bob", "v3/admin/cs/config/list", groupName=group, **page).json["data"]["pageItems"]
    key = {"groupName": group, "dataId": config["dataId"]}
    (event,) = site.get("bob", "v3/admin/cs/history/list", **key, **page).json["data"]["pageItems"]

    def count_answers(user: str) -> int:
        asked = key | page | {"group": group, "nid": event["id"], "from": event["id"], "secrets": "reveal"}
        asked["id"] = site.get("nacos", "v3/admin/cs/history/list", **key, **page).json["data"]["pageItems"][0]["id"]
        paths = ["v1/cs/history", "v2/cs/history/detail", "v3/admin/cs/history/previous", "v3/admin/cs/history/diff"]
        found = [KEY in site.get(user, each, **asked).text for each in (*paths, "v3/console/cs/history/change")]
        lists = ("v3/admin/cs/history/list", "v3/console/cs/history/changes", "v3/admin/change/list")
        return sum(found) + sum(key["dataId"] in site.get(user, each, **key, **page).text for each in lists)

    site.run("ann", f"ai set {kind} {name} --scope private")
    assert count_answers("ann") == 8
    if is_deleted:
        site.run("ann", f"ai remove {kind} {name} --all")
    assert (count_answers("bob"), count_answers("nacos")) == (0, 8)
    site.run("bob", f"config rollback {key['dataId']} {event['id']} --group {group}", code=1)


@pytest.mark.parametrize("is_protected", [False, True])
def test_namesake_inherits_neither_resources_nor_grants(site: Site, is_protected: bool) -> None:
    site.run("ann", "ai publish prompt hello.txt --name hello")
    site.run("ann", "ai grant prompt hello bob r")
    if is_protected:
        site.run("nacos", "namespace protect public --ai on")
    for user in ("ann", "bob"):
        assert site.reads(user)
        site.accounts.do("DELETE", "user", username=user)
    shown = json.loads(site.run("nacos", "ai show prompt hello --json"))
    assert (shown["owner"], shown["grants"]) == ("nacos", {})
    site.add("ann", "bob")
    assert (site.reads("ann"), site.reads("bob")) == (False, False)


def test_new_user_does_not_get_what_an_earlier_version_left(site: Site) -> None:
    site.run("ann", "ai publish prompt hello.txt --name hello")
    site.accounts.do("DELETE", "user", username="ann", keepOwnership="true")
    site.add("ann")
    assert not site.reads("ann")


def test_namesake_does_not_get_the_drafts_or_the_own_role(site: Site) -> None:
    for role in ("ann", "bob"):
        for user in {role, "ann"}:
            site.accounts.do("POST", "role", role=role, username=user)
        site.accounts.do("POST", "permission", role=role, resource="hr:*:*", action="w")
    site.run("bob", "config set a.txt hello --review why --draft")
    site.accounts.do("DELETE", "user", username="bob")
    assert "bob" in site.run("nacos", "permission list").split(), "ann still has this role"
    site.accounts.do("DELETE", "user", username="ann")
    assert "ann" not in site.run("nacos", "permission list").split()
    assert [each.author for each in site.node.node.state_machine[Reviews]] == ["bob (removed)"]


def test_list_of_changes_names_the_author_as_removed(site: Site) -> None:
    site.run("bob", "config set a.txt hello --review why")
    site.accounts.do("DELETE", "user", username="bob")
    site.add("bob")
    assert "bob (removed)" in site.run("nacos", "changes --open")
