"""Changes that their author schedules without a review."""

import pytest

from features.changes.review.wire.test_review import NEW, OLD, in_node, in_seconds
from nacos_core.features.changes.review.state import Reviews
from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD
from support.reviews import CONFIG, KEY, PROTECTION, REQUEST, Team, User, id_of, upload_of
from support.values import done, publish_template, refusal, roll_out, served, set_value


@pytest.fixture
def server():
    with stopped.server(auth=True, password=ADMINISTRATOR_PASSWORD) as running:
        yield running


@pytest.fixture
def team(server):
    team = Team(server.port)
    team.admin.do("DELETE", PROTECTION, namespaceId="prod")
    return team


def later(seconds=100):
    return {"review": "scheduled", "reviewAt": in_seconds(seconds), "changeMessage": "at night"}


def assert_not_applied(server, team, id, why):
    server.advance(seconds=200)
    request = team.bob.show(id)["request"]
    assert (request["state"], request["comment"], served(team.bob)) == ("open", f"not applied: {why}", OLD)


def test_writes_are_applied_at_their_time(server, team):
    upload, ann = upload_of({"b.yaml": "b: 1"}), team.ann
    answers = [
        ann.publish(NEW, **later()),
        set_value(ann, "host", "db1", **later()),
        ann.ask("POST", f"{CONFIG}/import", upload, namespaceId="prod", **later()),
        ann.ask("POST", "/nacos/v3/admin/cs/rollout", **KEY | {"dataId": "c.yaml"}, content="c: 1", **later()),
        roll_out(ann, {"publish": [KEY | {"dataId": "d.yaml", "revision": "", "content": "d: 1"}]}, **later()),
    ]
    assert [each.json["data"]["state"] for each in answers] == ["scheduled"] * 5
    server.advance(seconds=50)
    assert ann.content() == OLD
    server.advance(seconds=100)
    assert [ann.state(id_of(each)) for each in answers] == ["applied"] * 5
    assert (ann.content(), ann.content(dataId="b.yaml")) == (NEW, "b: 1")


@pytest.mark.parametrize(
    ("fields", "text"),
    [
        ({"reviewAt": ""}, "needs its time"),
        ({"reviewAt": "5"}, "the time 1970-01-01T00:00:00.005+00:00 must be in the future"),
        ({"reviewAt": "9" * 17}, "within a year"),
        ({"changeMessage": ""}, "message"),
    ],
)
def test_incomplete_terms_write_nothing(team, fields, text):
    assert text in refusal(team.ann.publish(NEW, **later() | fields))
    assert (team.ann.content(), team.ann.do("GET", f"{REQUEST}/list")["totalCount"]) == (OLD, 0)


def test_protection_refuses_every_way_to_a_schedule(team):
    done(set_value(team.ann, "host", "db1"))
    done(publish_template(team.ann, "a: ${{ host }}", dataId="b.yaml"))
    team.protect()
    id = team.ann.request(NEW)
    attempts = [
        team.ann.publish(NEW, **later()),
        team.admin.publish(NEW, **later()),
        set_value(team.ann, "host", "db2", **later()),
        team.ann.publish(NEW, namespaceId="public", reviewId=id, **later()),
        team.ann.ask("PUT", REQUEST, id=id, withoutReview="true", scheduledTime=in_seconds(100)),
    ]
    assert all("prod is protected" in refusal(each) for each in attempts)
    assert [(each["state"], each["revision"]) for each in team.ann.do("GET", f"{REQUEST}/list")["pageItems"]] == [
        ("open", 1)
    ]


def test_later_protection_asks_for_an_approval(server, team):
    id = id_of(team.ann.publish(NEW, **later()))
    team.protect()
    assert_not_applied(server, team, id, "namespace prod is protected")
    assert team.ann.approve(id).status == 403
    done(team.bob.approve(id))


def test_exempt_role_counts_as_long_as_the_author_has_it(server, team):
    team.protect(exemptRoles="role-ann,role-bob")
    id = id_of(team.ann.publish(NEW, **later()))
    id_of(team.bob.publish(NEW, dataId="b.yaml", **later()))
    team.protect(exemptRoles="role-bob")
    assert_not_applied(server, team, id, "namespace prod is protected")
    assert team.bob.content(dataId="b.yaml") == NEW


def test_author_needs_the_rights_at_its_time(server, team):
    id = id_of(team.ann.publish(NEW, **later()))
    team.accounts.forbid("ann", "*:*:*", "rw")
    assert_not_applied(server, team, id, "ann has lost the right to make this change")


@pytest.mark.confirms("plain-secret")
def test_making_a_secret_needs_the_right_at_its_time(server, team):
    done(set_value(team.ann, "key", "none"))
    done(publish_template(team.bob, "a: ${{ key }}", dataId="b.yaml"))
    team.accounts.permit("ann", "prod:*:value/key", "u")
    id = id_of(set_value(team.ann, "key", "real-secret", secret="true", **later()))
    team.accounts.forbid("ann", "prod:*:value/key", "u")
    assert_not_applied(server, team, id, "ann has lost the right to make this change")


@pytest.mark.confirms("ends-change")
def test_outdated_change_can_be_renewed_and_scheduled_again(server, team):
    done(set_value(team.ann, "host", "db1"))
    id = id_of(publish_template(team.ann, "a: ${{ host }}", **later()))
    done(set_value(team.bob, "host", "db2"))
    assert_not_applied(server, team, id, "its base has changed (it uses the value prod/host)")
    again = {"id": id, "withoutReview": "true", "scheduledTime": in_seconds(300)}
    assert "renew it" in refusal(team.ann.ask("PUT", REQUEST, **again))
    assert team.ann.do("PUT", REQUEST, **again, renew="true")["state"] == "scheduled"
    server.advance(seconds=200)
    assert served(team.ann) == "a: db2"


@pytest.mark.confirms("unknown-namespace")
def test_changes_are_scheduled_moved_and_withdrawn_without_authentication():
    with stopped.server() as server:
        anyone = User(server.port, "")
        moved = id_of(anyone.publish(NEW, srcUser="ann", **later()))
        withdrawn = id_of(anyone.publish(NEW, dataId="b.yaml", **later()))
        request = anyone.do("PUT", REQUEST, id=moved, scheduledTime=in_seconds(300))
        assert (request["state"], request["author"], request["reviewer"]) == ("scheduled", "ann", "")
        anyone.do("POST", f"{REQUEST}/withdraw", id=withdrawn)
        server.advance(seconds=200)
        assert anyone.content() is None
        server.advance(seconds=200)
        assert (anyone.content(), anyone.content(dataId="b.yaml")) == (NEW, None)


def test_exempt_name_does_not_count_without_authentication(server, team):
    team.protect(exemptRoles="role-ann")
    snapshot = in_node(server, lambda node: node.state_machine.freeze().encode())
    with stopped.server() as plain:
        in_node(plain, lambda node: node.state_machine.restore(snapshot))
        assert "prod is protected" in refusal(User(plain.port, "").publish(NEW, srcUser="ann", **later()))
        assert in_node(plain, lambda node: list(node.state_machine[Reviews])) == []
