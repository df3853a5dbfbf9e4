"""Protected namespaces and requests for review, as their users see them."""

import json
import re
import time
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any

import pytest

from nacos_core.errors import CommandRefused
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.webhooks.state import Webhooks
from nacos_core.node.features import ROUTES as NODE_ROUTES
from support import api, stopped
from support.accounts import ADMINISTRATOR_PASSWORD
from support.patience import wait_until
from support.reviews import CONFIG, KEY, PROTECTION, REQUEST, Team, User, id_of, upload_of
from support.wire.client import GrpcConnection

if TYPE_CHECKING:
    from nacos_core.testing import Server

OLD, NEW = "threads: 1\n", "threads: 2\n"
OPEN = {"review": "open", "changeMessage": "why"}


@pytest.fixture
def server() -> Iterator[Server]:
    with stopped.server(auth=True, password=ADMINISTRATOR_PASSWORD) as running:
        yield running


@pytest.fixture
def team(server: Server) -> Team:
    return Team(server.port)


def in_node(server: Server, work: Callable[[Any], Any]) -> Any:
    async def run() -> Any:
        return work(server._running.node)

    return server._background.wait_for(run())


def in_seconds(seconds: int) -> int:
    return round((time.time() + seconds) * 1000)


def all_writes(team: Team) -> Iterator[tuple[str, Callable[[User, dict[str, str]], object]]]:
    """Yield each HTTP route that is no GET, each variant and each gRPC request, with effective arguments."""
    port = team.admin.port
    id = team.admin.do("GET", CONFIG, **KEY)["id"]
    event = team.admin.do("GET", "/nacos/v3/admin/cs/history/list", **KEY, pageNo=1, pageSize=9)["pageItems"][-2]["id"]
    mcp = {"name": "m", "protocol": "stdio", "versionDetail": {"version": "2"}}
    values = KEY | {"content": "threads: 9", "group": "G", "tenant": "prod", "ids": id, "nid": event, "desc": "new"}
    values |= {"policy": "OVERWRITE", "grayName": "percent", "mcpName": "m", "serverSpecification": json.dumps(mcp)}
    values |= {"ip": "127.0.0.1", "port": port, "grayRuleExp": "env=test", "grayVersion": "1.0.0"}
    bodies = {"clone": json.dumps([{"cfgId": id, "dataId": "copy"}]).encode(), "import": upload_of({"b": "new"})}
    for (method, path), operations in NODE_ROUTES.operations.items():
        if method == "GET" or (method, path) == api.LOGOUT:
            continue
        for operation in (operations.default, *operations.variants):
            if operation.endpoint.access == "administrator":
                continue
            names = api.parameters(method, path)
            fields = {name: values.get(name, "1") for name, is_required in names.items() if is_required}
            fields |= {name: values[name] for name in names.keys() & values.keys() - {"grayName", "grayRuleExp"}}
            if "/gray" in path:
                fields["grayName"] = "other" if path.endswith("/gray") and method == "POST" else "percent"
            if operation.route.variant is not None:
                fields |= dict([operation.route.variant.value])
            if method == "POST" and path.endswith("/mcp"):
                fields["serverSpecification"] = json.dumps(mcp | {"name": "n"})
                fields.pop("mcpName", None)
            label = f"{method} {path} {operation.route.variant or ''}".strip()
            body = next((each for name, each in bodies.items() if name in label.lower()), None)
            if path.endswith("/cs/config/key"):
                body = json.dumps({"edits": [{"key": "threads", "value": "9"}]}).encode()
            sent = re.sub(r"\{\w+\}", "m", path)
            yield label, lambda user, more, call=(method, sent, body), own=fields: user.ask(*call, **own | more)
    key = {"dataId": "a.yaml", "group": "G", "tenant": "prod", "namespaceId": "prod", "content": "threads: 9"}
    request = key | {"mcpName": "m", "serverSpecification": mcp}

    def call(kind: str, user: User, more: dict[str, str]) -> object:
        with GrpcConnection(port + 1000) as connection:
            connection.set_up()
            review = {"nacos-review": "&".join(f"{name}={text}" for name, text in more.items())} if more else {}
            return connection.call(kind, request, {"accessToken": user.token} | review)

    for kind in NODE_ROUTES.response_types:
        yield kind, lambda user, more, kind=kind: call(kind, user, more)


@pytest.mark.thorough
def test_no_route_changes_a_protected_namespace(server: Server, team: Team) -> None:
    """Each write that works without the protection changes nothing with it, and works through a request."""
    ann, bob = team.ann, team.bob
    team.admin.do("POST", "/nacos/v3/admin/core/cluster/upgrade/finish")  # a later rise would change the digest
    team.admin.do("DELETE", PROTECTION, namespaceId="prod")
    for more in ({}, {"betaIps": "127.0.0.1"}, {"grayPercent": "5"}):
        assert ann.publish(f"threads: {len(str(more))}", **more).status == 200
    mcp = {"name": "m", "protocol": "stdio", "versionDetail": {"version": "1"}}
    ann.do("POST", "/nacos/v3/admin/ai/mcp", namespaceId="prod", serverSpecification=json.dumps(mcp))
    writes = list(all_writes(team))
    unprotected = in_node(server, lambda node: node.state_machine.freeze().encode())
    team.protect()
    protected = in_node(server, lambda node: node.state_machine.freeze().encode())

    def read_digest(node: Any) -> object:
        while node.hub.configs.last_event_id < 1000:  # the digest covers this counter, which also numbers requests
            node.hub.configs.reserve_id()
        return node.hub.freeze().digests()["configurations"]

    def stores() -> object:
        return in_node(server, read_digest)

    def changes(snapshot: bytes, work: Callable[[], object]) -> bool:
        in_node(server, lambda node: node.state_machine.restore(snapshot))
        before = stores()
        in_node(server, lambda node: node.state_machine.restore(snapshot))
        work()
        return stores() != before

    effective = [(name, write) for name, write in writes if changes(unprotected, lambda: write(ann, {}))]  # noqa: B023
    names = {name for name, _ in effective}
    assert {"ConfigPublishRequest", "ConfigRemoveRequest", "ReleaseMcpServerRequest"} <= names
    of_configs = {name for name, _ in writes if re.search(r"/cs/(configs?|history/rollback)|/ai/mcp$", name)}
    assert {
        name
        for name in of_configs - names
        if not re.search("list|preview|apply|plan|valid|search|contents|report|keys", name)
    } == set()
    assert [name for name, write in writes if changes(protected, lambda: write(ann, {}))] == []  # noqa: B023
    for name, write in effective:
        in_node(server, lambda node: node.state_machine.restore(protected))
        assert "namespace prod is protected" in repr(write(team.admin, {})), name
        assert not changes(protected, lambda: write(ann, OPEN)), name  # noqa: B023
        assert bob.state(1) == "open", name
        before = stores()
        assert bob.approve(1).status == 200, name
        assert stores() != before, name
        assert changes(protected, lambda: write(team.admin, {"review": "override", "changeMessage": "x"})), name  # noqa: B023


def test_second_person_approves_the_difference(server: Server, team: Team) -> None:
    events: list[Any] = []
    in_node(server, lambda node: setattr(node.state_machine[Webhooks], "announce", events.append))
    refused = team.ann.publish(NEW)
    assert (refused.status, refused.json["code"], "--review MESSAGE" in refused.json["data"]) == (403, 20403, True)
    id = team.ann.request(NEW, desc="pool")
    assert team.bob.content() == OLD
    (change,) = team.bob.show(id)["changes"]
    assert change["difference"].endswith("-threads: 1\n+threads: 2\n")
    assert change["fields"] == [{"name": "desc", "before": "", "after": "pool"}]
    assert team.bob.approve(id).json["data"]["state"] == "applied"
    assert team.bob.content() == NEW
    assert team.bob.approve(id).status == 409
    last = team.bob.do("GET", "/nacos/v3/admin/cs/history/list", **KEY, pageNo=1, pageSize=1, withMessages="true")[
        "pageItems"
    ][0]
    assert (last["srcUser"], last["changeMessage"]) == ("ann", "more threads (change-2, approved by bob)")
    assert team.audited("review.") == [("ann", "change-2", "open: more threads"), ("bob", "change-2", "revision 1")]
    assert team.audited("config.publish")[-1] == ("bob", "prod:G:config/a.yaml", "requested by ann: more threads")
    reviews = [(each.type, each.details["state"]) for each in events if each.type.startswith("review")]
    assert reviews == [("review.requested", "open"), ("review.decided", "applied")]


def test_request_waits_for_reviewers_then_for_its_author(team: Team) -> None:
    users = team.ann, team.bob, team.add("reader", prod="r"), team.add("stranger", dev="rw")

    def count_waiting() -> list[int]:
        return [each.do("GET", f"{REQUEST}/list", waiting="true")["totalCount"] for each in users]

    team.ann.request(NEW, review="draft")
    assert count_waiting() == [0, 0, 0, 0]
    team.ann.request(NEW)
    assert count_waiting() == [0, 1, 0, 0]
    team.force("threads: 9\n")
    assert count_waiting() == [1, 0, 0, 0]


def test_only_another_person_with_the_rights_approves(team: Team) -> None:
    id = team.ann.request(NEW)
    secret = team.accounts.do("POST", "token", name="ci", role="role-bob", expires=str(in_seconds(9999)))["accessToken"]
    token = User(team.ann.port, secret)
    others = team.add("reader", prod="r"), team.add("blind", prod="w"), team.add("stranger", dev="rw")
    for user in (team.ann, token, team.add("ANN", all="rw"), *others):
        assert user.approve(id).status == 403
    assert others[2].do("GET", f"{REQUEST}/list")["totalCount"] == 0
    assert others[1].publish(NEW, **OPEN).status == 403
    of_token = token.request(NEW)
    assert "creator" in team.admin.approve(of_token).text
    assert team.ann.content() == OLD
    assert team.ann.approve(of_token).status == 200


def test_administrators_do_not_approve_for_a_token_of_unknown_origin(team: Team) -> None:
    team.admin.do("DELETE", PROTECTION, namespaceId="prod")
    secret = team.accounts.do("POST", "token", name="ci", role="role-bob", expires=str(in_seconds(9999)))["accessToken"]
    team.protect()
    id = User(team.ann.port, secret).request(NEW)
    assert "create the token again" in team.admin.approve(id).text
    assert team.ann.approve(id).status == 200


def test_request_with_changed_base_must_be_renewed(team: Team) -> None:
    id = team.ann.request(NEW)
    team.force(OLD, desc="only an attribute")
    assert team.bob.show(id)["request"]["isStale"]
    refused = team.bob.approve(id)
    assert (refused.status, "must renew" in refused.text) == (409, True)
    team.force("threads: 5\n")
    assert team.bob.ask("PUT", REQUEST, id=id, renew="true").status == 403
    assert team.ann.do("PUT", REQUEST, id=id, renew="true")["revision"] == 2
    assert "-threads: 5\n" in team.bob.show(id)["changes"][0]["difference"]
    assert [team.bob.approve(id, revision).status for revision in (1, 3, 2)] == [409, 409, 200]
    assert team.bob.content() == NEW


def test_draft_collects_changes_and_is_private(team: Team) -> None:
    ann, bob = team.ann, team.bob
    id = ann.request(NEW, review="draft")
    assert ann.request("b: 1", dataId="b.yaml", review="draft", reviewId=id, changeMessage="") == id
    assert (bob.approve(id, 2).status, bob.do("GET", f"{REQUEST}/list")["totalCount"]) == (404, 0)
    assert team.admin.approve(id, 2).status == 409
    assert bob.publish("evil: 1", reviewId=id, **OPEN).status == 400
    assert ann.do("PUT", REQUEST, id=id, draft="false")["changesCount"] == 2
    assert bob.approve(id, 3).status == 200
    assert (bob.content(), bob.content(dataId="b.yaml")) == (NEW, "b: 1")


def test_closed_requests_cannot_be_approved(team: Team) -> None:
    rejected, withdrawn = team.ann.request(NEW), team.ann.request(NEW)
    assert team.bob.ask("POST", f"{REQUEST}/withdraw", id=withdrawn).status == 403
    assert team.add("reader", prod="r").ask("POST", f"{REQUEST}/reject", id=rejected).status == 403
    assert team.bob.do("POST", f"{REQUEST}/reject", id=rejected, comment="too many")["comment"] == "too many"
    assert team.ann.do("POST", f"{REQUEST}/withdraw", id=withdrawn)["state"] == "withdrawn"
    for id in (rejected, withdrawn):
        assert (team.bob.approve(id).status, team.ann.ask("PUT", REQUEST, id=id, renew="true").status) == (409, 409)
    assert team.bob.content() == OLD


def test_exemptions_and_override(server: Server, team: Team) -> None:
    team.protect(exemptRoles="role-bob", exemptGroups="dubbo")
    assert [team.ann.publish(NEW, groupName=group).status for group in ("dubbo", "dubbo2")] == [200, 403]
    assert team.bob.publish(NEW, schema="{}").status == 200
    assert team.bob.publish(NEW, schema=" ").status == 400, "it is still validated"
    assert team.ann.publish(OLD, review="override", changeMessage="now").status == 403
    assert team.admin.publish(OLD, review="override").status == 400
    team.force("threads: 3")
    assert team.audited("review.override") == [("nacos", "prod:G:config/a.yaml", "outage")]
    assert [user for user, _, _ in team.audited("config.publish")[-2:]] == ["bob", "nacos"]
    team.protect(exemptRoles="")
    assert team.ann.do("GET", f"{PROTECTION}/list") == [
        {"namespaceId": "prod", "exemptRoles": [], "exemptGroups": ["dubbo"]}
    ]
    assert team.bob.publish(NEW).status == 403
    with pytest.raises(CommandRefused, match="is protected"):
        server.config.publish("a.yaml", NEW, group="G", namespace="prod")
    assert team.admin.ask("PUT", PROTECTION, namespaceId="prodd").status >= 400
    assert team.admin.ask("PUT", PROTECTION, namespaceId="prod", exemptGroups="*").status == 400


def test_namespace_is_removed_only_without_protection_and_with_its_requests(team: Team) -> None:
    id = team.ann.request(NEW)
    for more in ({}, {"review": "override", "changeMessage": "x"}):
        assert (
            "unprotect" in team.admin.ask("DELETE", "/nacos/v3/admin/core/namespace", namespaceId="prod", **more).text
        )
    assert team.admin.do("DELETE", PROTECTION, namespaceId="prod") is True
    assert team.bob.state(id) == "open"
    team.admin.do("DELETE", "/nacos/v3/admin/core/namespace", namespaceId="prod")
    assert team.bob.ask("GET", REQUEST, id=id).status == 404


def test_invalid_request_never_becomes_a_direct_write(team: Team) -> None:
    team.admin.do("DELETE", PROTECTION, namespaceId="prod")
    team.admin.publish(OLD, schema="{}")
    for terms in (
        {"review": "yes", "changeMessage": "x"},
        {"review": "", "changeMessage": "x"},
        {"review": "open"},
        {"review": "open", "changeMessage": "x" * 513},
        {"reviewAt": in_seconds(99), "changeMessage": "x"},
        {"review": "override", "changeMessage": "x", "reviewAt": in_seconds(99)},
        OPEN | {"reviewAt": "tomorrow"},
        OPEN | {"reviewAt": "1700000000"},
        OPEN | {"reviewId": "7"},
        OPEN | {"schema": " "},
        OPEN | {"createOnly": "true"},
        OPEN | {"casMd5": "0" * 32},
    ):
        assert team.admin.publish(NEW, **terms).status >= 400, terms
    assert "nothing to review" in team.admin.publish(OLD, **OPEN).text
    assert (team.ann.content(), team.admin.do("GET", f"{REQUEST}/list", state="all")["totalCount"]) == (OLD, 0)


@pytest.mark.thorough
def test_import_is_one_request_or_refused_as_a_whole(team: Team) -> None:
    files = {"a.yaml": NEW} | {f"{number}.txt": "x" for number in range(300)}

    def upload(**more: str) -> Any:
        return team.ann.ask("POST", f"{CONFIG}/import", upload_of(files), namespaceId="prod", **more)

    assert upload(policy="OVERWRITE").status == 403
    skipping, replacing = id_of(upload(policy="SKIP", **OPEN)), id_of(upload(policy="OVERWRITE", **OPEN))
    assert [len(team.bob.show(id)["changes"]) for id in (skipping, replacing)] == [300, 301]
    assert team.bob.approve(skipping).status == 200
    assert (team.bob.content(), team.bob.content(dataId="299.txt")) == (OLD, "x")
    assert team.ann.do("PUT", REQUEST, id=replacing, renew="true")["changesCount"] == 1


def test_secrets_are_hidden_until_revealed(team: Team) -> None:
    team.force("password: old-one\n")
    id = team.ann.request("password: new-one\n")
    viewer = team.add("viewer", prod="v")
    for user in (team.bob, viewer):
        shown = json.dumps(user.show(id))
        assert ("-one" in shown, "(changed)" in shown, re.search("[0-9a-f]{32}", shown)) == (False, True, None)
    assert viewer.ask("GET", REQUEST, id=id, reveal="true").status == 403
    assert "+password: new-one" in team.bob.show(id, reveal="true")["changes"][0]["difference"]
    assert team.audited("config.reveal") == [("bob", "prod:G:config/a.yaml", "requested by ann: more threads")]


@pytest.mark.thorough
def test_scheduled_request_is_applied_at_its_time_unless_stale(server: Server, team: Team) -> None:
    first, second = team.ann.request(NEW, reviewAt=in_seconds(300)), team.ann.request("x: 1", reviewAt=in_seconds(600))
    assert [team.bob.approve(id).json["data"]["state"] for id in (first, second)] == ["scheduled"] * 2
    server.advance(seconds=200)
    assert team.bob.content() == OLD
    server.advance(seconds=300)
    assert (team.bob.state(first), team.bob.content()) == ("applied", NEW)
    team.force("x: 0")
    server.advance(seconds=300)
    wait_until(lambda: team.bob.state(second) == "open")
    assert team.bob.show(second)["request"]["comment"] == "not applied: its base has changed"
    assert team.audited("review.due")[0] == ("", "change-2", "applied")


def test_change_of_a_scheduled_request_needs_a_new_approval(server: Server, team: Team) -> None:
    id = team.ann.request(NEW, reviewAt=in_seconds(100))
    team.bob.approve(id)
    team.ann.request("threads: 99", reviewId=id)
    server.advance(seconds=200)
    assert (team.bob.state(id), team.bob.content()) == ("open", OLD)


def test_server_without_authentication_keeps_the_protection(server: Server, team: Team) -> None:
    id = team.ann.request(NEW)
    snapshot = in_node(server, lambda node: node.state_machine.freeze().encode())
    with stopped.server() as plain:
        anyone = User(plain.port, "")
        assert "--auth on" in anyone.ask("PUT", PROTECTION, namespaceId="public").text
        in_node(plain, lambda node: node.state_machine.restore(snapshot))
        override = anyone.publish(NEW, review="override", changeMessage="x")
        for answer in (anyone.publish(NEW), anyone.publish(NEW, **OPEN), override, anyone.approve(id)):
            assert (answer.status, "--auth on" in answer.text) == (400, True)
        anyone.do("DELETE", PROTECTION, namespaceId="prod")
        assert anyone.publish(NEW).status == 200


@pytest.mark.thorough
def test_scheduled_request_is_applied_once_across_leaders_and_restarts() -> None:
    with stopped.cluster(auth=True, password=ADMINISTRATOR_PASSWORD) as cluster:
        follower = (cluster.leader() + 1) % 3
        wait_until(lambda: cluster._running.nodes[follower].state_machine[Accounts].administrator)  # its hash is slow
        team = Team(cluster[follower].port)
        assert team.ann.publish(NEW).status == 403
        id = team.ann.request(NEW, reviewAt=cluster._running.clock.wall_ms() + 20_000)
        assert team.bob.approve(id).status == 200
        cluster.restart(cluster.lose_leader())
        cluster.advance(seconds=20)
        wait_until(lambda: team.bob.state(id) == "applied")
        team.force(OLD)
        cluster.restart(cluster.lose_leader())
        cluster.advance(seconds=3)
        for number in range(3):
            bob = User(cluster[number].port, team.bob.token)
            assert (bob.state(id), bob.content(), bob.publish(NEW).status) == ("applied", OLD, 403)


def test_grpc_header_asks_for_a_review_in_any_case(team: Team) -> None:
    """Unlike HTTP, the payload of gRPC keeps the spelling. The namespace has no protection to stop the write."""
    team.admin.do("DELETE", PROTECTION, namespaceId="prod")
    body = {"tenant": "prod", "group": "G", "dataId": "a.yaml", "content": NEW}
    with GrpcConnection(team.ann.port + 1000) as connection:
        connection.set_up()
        for name in ("Nacos-Review", "NACOS-review"):
            headers = {"accessToken": team.ann.token, name: "review=open&changeMessage=why"}
            assert "waits for a second person" in repr(connection.call("ConfigPublishRequest", body, headers))
    assert team.bob.content() == OLD


def test_new_description_does_not_replace_a_requested_content(team: Team) -> None:
    id = team.ann.request(NEW, review="draft")
    refused = team.ann.ask("PUT", f"{CONFIG}/metadata", **KEY, desc="pool", review="draft", reviewId=id)
    assert (refused.status, "send the description" in refused.text) == (400, True)
    assert "+threads: 2" in team.ann.show(id)["changes"][0]["difference"]


def test_scheduled_request_loses_the_approval_of_a_user_without_rights(server: Server, team: Team) -> None:
    reviewers = [team.bob, team.add("eve", all="rw"), team.admin]
    ids = [team.ann.request(NEW, dataId=f"{number}.yaml", reviewAt=in_seconds(100)) for number in range(3)]
    assert [user.approve(id).status for user, id in zip(reviewers, ids, strict=True)] == [200] * 3
    team.accounts.forbid("bob", "*:*:*", "rw")
    team.accounts.do("DELETE", "user", username="eve")
    server.advance(seconds=200)
    wait_until(lambda: team.ann.state(ids[-1]) == "applied")
    assert [team.ann.state(id) for id in ids] == ["open", "open", "applied"]
    assert team.ann.show(ids[0])["request"]["comment"] == "not applied: bob has lost the right to approve it"
