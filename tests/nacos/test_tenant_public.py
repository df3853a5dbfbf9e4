"""`migrate` and the separate tenant that Nacos up to 2.4 has for clients with `namespace=public`."""

import pytest

from support import stopped
from support.migration_sides import Side, named, open_bridge, open_http, run

pytestmark = pytest.mark.releases("1", "2.0", "2.1", "2.2", "2.3", "2.4")
TENANTS = ("", "public")


class Move:
    """The default namespace of Nacos and of a node. Contents of Nacos are pairs: the empty tenant, and `public`."""

    def __init__(self, nacos, node):
        self.nacos, self.new, self.names = nacos, node, []
        self.old = Side(nacos.url, nacos.http, "public", nacos.password)

    def request(self, method, data_id, tenant, headers=None, **fields):
        fields |= {"dataId": data_id, "group": "G", "tenant": tenant}
        return self.nacos.http.request(method, "v1/cs/configs", params=fields, headers=headers).raise_for_status()

    def publish(self, name, *contents, is_beta=False):
        self.names.append(data_id := self.nacos.unique(name))
        for tenant, content in zip(TENANTS, contents, strict=True):
            if content:
                self.request("POST", data_id, tenant, {"betaIps": "127.0.0.1"} if is_beta else {}, content=content)
        return data_id

    def contents(self, data_id):
        found = [self.request("GET", data_id, tenant, show="all") for tenant in TENANTS]
        return [each.json()["content"] if each.content else None for each in found]

    def run(self, *arguments, is_back=False, code=0):
        self.nacos.settle()
        sides = (self.new, self.old) if is_back else (self.old, self.new)
        return run(*sides, "--namespace", "public", *arguments, code=code)


@pytest.fixture
def move(nacos):
    with stopped.server() as node, open_http(node.url) as http:
        yield (move := Move(nacos, Side(node.url, http, "public")))
    for data_id in move.names:
        for tenant in TENANTS:
            move.request("DELETE", data_id, tenant)


@pytest.mark.thorough
def test_both_tenants_arrive_and_get_their_changes_back(move):
    names = [move.publish("usual", "a", None), move.publish("named", None, "b"), move.publish("both", "c", "c")]
    move.publish("both", None, "beta", is_beta=True)
    move.run()
    assert [*map(move.new.text, names), move.new.text(names[2], is_beta=True)] == ["a", "b", "c", "beta"]

    for data_id in names:
        move.new.publish(data_id, "next")
    assert any("namespace=public" in each for each in move.run(is_back=True)["notes"])
    assert [*map(move.contents, names)] == [["next", None], [None, "next"], ["next", "next"]]

    move.new.remove(names[1])
    move.run(is_back=True)
    assert move.contents(names[1]) == [None, None]


@pytest.mark.sweep(1)
@pytest.mark.parametrize("preferred", ["empty", "public"])
def test_different_versions_need_a_choice(move, preferred):
    split, same = move.publish("split", "empty", "public"), move.publish("same", "a", "a")
    move.publish("same", "empty", "public", is_beta=True)
    report = move.run(code=1)
    assert named(report, "refused").keys() == {"configurations", "gray releases"}
    assert "--prefer-tenant" in report["configurations"]["refusedItems"][0]["reason"]
    assert (move.new.text(split), move.new.text(same, is_beta=True)) == (None, None)

    move.run("--prefer-tenant", preferred)
    assert (move.new.text(split), move.new.text(same, is_beta=True)) == (preferred, preferred)

    move.new.publish(split, "next")
    assert named(move.run(is_back=True, code=1), "refused")["configurations"] == [f"public/G/{split}"]
    move.run("--prefer-tenant", preferred, is_back=True)
    assert move.contents(split) == (["next", "public"] if preferred == "empty" else ["empty", "next"])


def test_follow_covers_the_tenant_public(move, tmp_path):
    with open_bridge(move.old, move.new, tmp_path / "follow", "public", settle=move.nacos.settle) as bridge:
        rules = move.publish("rules", None, "a")
        assert (bridge.sync(), move.new.text(rules)) == (["copied configuration"], "a")
        move.new.publish(rules, "b")
        assert (bridge.sync(), move.contents(rules)) == (["copied configuration"], [None, "b"])
        move.publish("rules", "other", None)
        assert (set(bridge.sync()), move.new.text(rules)) == ({"refused configuration"}, "b")
