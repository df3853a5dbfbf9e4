"""Named values: their changes, sharing, rights, reviews, and that secrets stay hidden."""

import hashlib
import json

import pytest

from features.changes.review.wire.test_review import OPEN, in_node
from nacos_core.features.webhooks.state import Webhooks
from support.changes import CHANGE
from support.reviews import CONFIG, KEY, PROTECTION, REQUEST, User, id_of
from support.values import APPLY, VALUE, done, publish_template, refusal, served, set_value, show_value

TEMPLATE = "password: ${{ db.password }}\n"
NAME = {"namespaceId": "prod", "name": "db.password"}


@pytest.fixture(autouse=True)
def template(admin):
    done(set_value(admin, "db.password", "first-secret", secret="true"))
    done(publish_template(admin, TEMPLATE))


def add_user(team, name, *grants):
    user = User(team.admin.port, team.accounts.add(name))
    for resource, action in grants:
        team.accounts.permit(name, resource, action)
    return user


def test_change_fills_all_users_in_one_entry_and_can_be_taken_back(admin, server):
    done(publish_template(admin, '{"p": "${{ db.password }}"}', dataId="b.json"))
    assert done(set_value(admin, "db.password", "dry", dryRun="true")) | {"users": []} == {
        "applyId": None,
        "users": [],
        "usersCount": 2,
    }
    changed = done(set_value(admin, "db.password", 'sec"ond', changeMessage="rotation"))
    assert [each["dataId"] for each in changed["users"]] == ["a.yaml", "b.json"]
    assert (served(admin), served(admin, dataId="b.json")) == ('password: sec"ond\n', '{"p": "sec\\"ond"}')
    assert [each["name"] for each in admin.do("GET", CHANGE, id=changed["changeId"])["change"]["items"]] == [
        NAME["name"]
    ]
    done(admin.ask("POST", f"{CHANGE}/undo", id=changed["changeId"]))
    assert served(admin, dataId="b.json") == '{"p": "first-secret"}'
    assert "the value prod/db.password" in refusal(admin.ask("POST", f"{CHANGE}/undo", id=changed["changeId"]))
    done(set_value(admin, "db.password", restore=changed["applyId"]))
    assert served(admin) == 'password: sec"ond\n'


def test_change_that_one_user_cannot_take_changes_nothing(admin):
    done(publish_template(admin, "<p>${{ db.password }}</p>", dataId="z.xml"))
    text = refusal(set_value(admin, "db.password", "unfit\0text"))
    assert ("z.xml" in text, "unfit" in text) == (True, False)
    assert served(admin) == "password: first-secret\n"


@pytest.mark.thorough
def test_change_may_not_break_a_schema_even_if_validation_is_off(admin):
    schema = json.dumps({"properties": {"password": {"minLength": 12}}})
    done(publish_template(admin, TEMPLATE, schema=schema))
    for terms in ({}, {"dryRun": "true"}, OPEN):
        text = refusal(set_value(admin, "db.password", "tiny-text", **terms))
        assert ("does not conform" in text, "tiny-text" in text) == (True, False)


def test_value_in_use_is_neither_removed_nor_withdrawn(admin):
    assert "in use by prod/G/a.yaml" in refusal(admin.ask("DELETE", VALUE, **NAME))
    shared = {"namespaceId": "public"}
    assert "share it with public" in refusal(publish_template(admin, "a: ${{ prod/db.password }}", **shared))
    done(set_value(admin, "db.password", sharedWith="public"))
    done(publish_template(admin, "a: ${{ prod/db.password }}", **shared))
    done(set_value(admin, "db.password", "second-secret"))
    assert served(admin, **shared) == "a: second-secret"
    assert [each["usersCount"] for each in admin.do("GET", f"{VALUE}/list", **shared)] == [2]
    assert "in use by public/G/a.yaml" in refusal(set_value(admin, "db.password", sharedWith=""))


@pytest.mark.confirms("plain-secret")
def test_removal_can_be_taken_back_but_gives_no_secret_to_a_plain_value(admin):
    done(admin.ask("DELETE", CONFIG, **KEY))
    done(admin.ask("POST", f"{CHANGE}/undo", id=done(admin.ask("DELETE", VALUE, **NAME))["changeId"]))
    assert admin.do("POST", f"{VALUE}/reveal", **NAME) == "first-secret"
    done(admin.ask("DELETE", VALUE, **NAME))
    done(set_value(admin, "db.password", "plain"))
    assert show_value(admin, "db.password")["history"] == []


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("fields", "text"),
    [
        ({"name": "a b", "value": "1"}, "is not the name of a value"),
        ({"name": "a", "value": "x" * 65_537}, "the limit is 65536"),
        ({"name": "absent"}, "has no value absent"),
        ({"name": "db.password", "value": "******"}, "mask"),
        ({"name": "db.password", "value": "x", "revision": 0}, "has changed"),
        ({"name": "db.password", "restore": 99}, "no text with the revision 99"),
    ],
)
def test_invalid_change_is_refused(admin, fields, text):
    assert text in refusal(set_value(admin, **fields))


def test_same_text_is_reported_only_for_a_plain_value(admin):
    done(set_value(admin, "host", "db1"))
    assert done(set_value(admin, "host", "db1"))["applyId"] is None
    assert done(set_value(admin, "db.password", "first-secret"))["applyId"] is not None


def test_reference_to_a_secret_needs_the_explicit_right(team):
    ann, stolen = team.ann, {"dataId": "stolen.yaml"}
    revision = {"namespaceId": "prod", "groupName": "G", "revision": "", "content": TEMPLATE} | stolen
    clone = json.dumps([{"cfgId": ann.do("GET", CONFIG, **KEY)["id"]} | stolen]).encode()
    attempts = [
        publish_template(ann, TEMPLATE, **stolen),
        publish_template(ann, TEMPLATE, **stolen, tag="blue"),
        publish_template(ann, TEMPLATE, **stolen, **OPEN),
        ann.ask("POST", "/nacos/v3/admin/cs/rollout", **KEY | stolen, content=TEMPLATE, values="true"),
        ann.ask("POST", APPLY, json.dumps({"publish": [revision | {"attributes": {"values": "true"}}]}).encode()),
        ann.ask("POST", f"{CONFIG}/clone", clone, namespaceId="prod"),
        ann.ask("POST", f"{VALUE}/reveal", **NAME),
    ]
    assert [(each.status, "needs the right 'u'" in each.text) for each in attempts] == [(403, True)] * len(attempts)
    done(ann.publish(TEMPLATE + "pool: 5\n"))  # she gets it from this configuration anyway
    assert add_user(team, "blind", ("prod:*:*", "w")).publish(TEMPLATE + "pool: 6\n").status == 403
    cleo = add_user(team, "cleo", ("prod:*:*", "rw"), ("prod:*:value/db.*", "u"))
    done(publish_template(cleo, TEMPLATE, **stolen))
    assert cleo.do("POST", f"{VALUE}/reveal", **NAME) == "first-secret"
    assert team.audited("value.reveal") == [("cleo", "prod:*:value/db.password", "")]


@pytest.mark.confirms("plain-secret")
def test_value_with_users_becomes_a_secret_only_with_the_right(team):
    done(set_value(team.ann, "token", "none"))
    done(publish_template(team.ann, "a: ${{ token }}", dataId="b.yaml"))
    assert "needs the right 'u'" in refusal(set_value(team.bob, "token", "real", secret="true"))
    done(set_value(team.admin, "token", "real", secret="true"))
    assert [each["value"] for each in show_value(team.ann, "token")["history"]] == [None]


@pytest.mark.confirms("plain-secret")
def test_rights_to_configurations_do_not_change_values(team):
    done(set_value(team.admin, "host", "db1"))
    done(set_value(team.admin, "api.token", "plain-by-mistake"))
    developer = add_user(team, "dev", ("prod:*:config/*", "rw"))
    viewer, stranger = add_user(team, "sam", ("prod:*:*", "v")), add_user(team, "eve", ("test:*:*", "rw"))

    def listed(user):
        return [each["value"] for each in user.do("GET", f"{VALUE}/list", namespaceId="prod", reveal="true")]

    assert listed(developer) == ["plain-by-mistake", None, "db1"]
    assert listed(viewer) == ["******", None, "db1"]
    assert add_user(team, "blind", ("prod:*:*", "w")).ask("GET", f"{VALUE}/list", namespaceId="prod").status == 403
    for user in (viewer, stranger):
        body = json.dumps({"namespaceId": "prod", "content": "${{ api.token }}"}).encode()
        assert "mistake" not in user.ask("POST", f"{VALUE}/preview", body).text
    assert [set_value(each, "host", "db2").status for each in (developer, viewer, stranger)] == [403] * 3
    assert [stranger.ask("GET", VALUE, namespaceId="prod", name=each).status for each in ("host", "absent")] == [
        403
    ] * 2


def test_change_of_a_value_with_a_protected_user_needs_a_review(team):
    admin, shared = team.admin, {"namespaceId": "public"}
    done(set_value(admin, "key", "old-key-text", secret="true", sharedWith="prod", **shared))
    done(publish_template(admin, "key: ${{ public/key }}\n"))
    owner = add_user(team, "owner", ("public:*:*", "rw"))
    colleague = add_user(team, "colleague", ("public:*:*", "rw"), ("prod:*:*", "r"))
    team.protect()
    done(set_value(team.ann, "unused", "1"))
    assert set_value(owner, "key", "new-key-text", **shared).json["code"] == 20403
    id = id_of(set_value(owner, "key", "new-key-text", **shared, **OPEN))
    assert [each["action"] for each in owner.show(id)["changes"]] == ["value.set"]
    shown = team.bob.show(id, reveal="true")
    assert [(each["action"], each["dataId"]) for each in shown["changes"]] == [
        ("value.set", "key"),
        ("value.fill", "a.yaml"),
    ]
    assert "+****** (changed)" in shown["changes"][0]["difference"]
    assert "key-text" not in json.dumps(shown)
    assert (colleague.approve(id).status, served(admin)) == (403, "key: old-key-text\n")
    done(team.bob.approve(id))
    assert served(admin) == "key: new-key-text\n"
    assert ("bob", "public:*:value/key", "requested by owner") in [
        (*it[:2], it[2].partition(":")[0]) for it in team.audited("value.set")
    ]


def test_request_is_stale_once_the_value_has_another_user(team):
    team.protect()
    id = id_of(set_value(team.ann, "db.password", "second-secret", **OPEN))
    team.force(TEMPLATE, dataId="b.yaml", values="true")
    assert team.bob.approve(id).status == 409


def test_approval_of_a_template_needs_no_right_to_its_secrets_but_its_values(team):
    done(set_value(team.admin, "host", "db1"))
    team.protect()
    first = team.admin.request(TEMPLATE, dataId="b.yaml", values="true")
    done(team.bob.approve(first))
    assert served(team.bob, dataId="b.yaml") == "password: first-secret\n"
    second = team.ann.request("a: 1", dataId="c.yaml")
    id_of(publish_template(team.ann, "a: ${{ host }}", dataId="d.yaml", review="open", reviewId=second))
    done(team.ann.ask("DELETE", VALUE, namespaceId="prod", name="host"))
    assert "uses the value prod/host" in refusal(team.bob.approve(second, revision=2))
    assert team.bob.content(dataId="c.yaml") is None
    assert "is a template" in refusal(team.ann.publish(served(team.ann), **OPEN))


def test_secret_appears_in_no_view_for_people(team, server):
    admin = team.admin
    events = []
    in_node(server, lambda node: setattr(node.state_machine[Webhooks], "announce", events.append))
    done(admin.publish("greeting: second-secret\n", dataId="copied.yaml"))
    digest = hashlib.md5(served(admin).encode(), usedforsecurity=False).hexdigest()
    done(set_value(admin, "db.password", "second-secret"))
    done(admin.publish(TEMPLATE + "pool: 5\n"))
    admin.do("PUT", PROTECTION, namespaceId="prod")
    id = id_of(set_value(team.ann, "db.password", "third-secret", **OPEN))
    event = admin.do("GET", "/nacos/v3/admin/cs/history/list", **KEY, pageNo=1, pageSize=9)["pageItems"][0]["id"]
    console, copied = "/nacos/v3/console/cs", KEY | {"dataId": "copied.yaml"}
    views = [
        admin.do("GET", f"{VALUE}/list", namespaceId="prod"),
        show_value(admin, "db.password"),
        admin.do("GET", REQUEST, id=id, reveal="true"),
        admin.do("GET", "/nacos/v3/admin/cs/history", **KEY, nid=event),
        admin.do("GET", f"{console}/config/version", **KEY, secrets="reveal"),
        admin.do("GET", f"{console}/config/version", **copied, secrets="hide")["content"],
        admin.do("GET", f"{CHANGE}/list"),
        admin.do("GET", "/nacos/v3/auth/audit/list"),
    ]
    queued = repr(events)
    assert "Value prod/db.password was changed by nacos, which fills in 1 of the configurations in prod." in queued
    assert [
        each for each in ("first-secret", "second-secret", "third-secret", digest) if each in json.dumps(views) + queued
    ] == []
    found = admin.do("GET", f"{CONFIG}/list", namespaceId="prod", configDetail="second-secret", pageNo=1, pageSize=9)
    assert [each["dataId"] for each in found["pageItems"]] == ["copied.yaml"]


def test_value_for_an_unknown_namespace_needs_a_confirmation(admin):
    warning, typo = "there is no namespace prdo", {"namespaceId": "prdo"}
    for fields in ({"dryRun": "true"}, {}, OPEN):
        assert warning in set_value(admin, "a", str(fields), **typo, **fields).text
    body = {"values": [{"name": "b", "revision": 0, "value": "1"} | typo]}
    assert warning in admin.ask("POST", APPLY, json.dumps(body).encode()).text
    done(admin.ask("POST", APPLY, json.dumps(body).encode(), force="unknown-namespace"))
    done(set_value(admin, "a", "1", **typo))
    usage = admin.do("GET", "/nacos/v3/console/core/namespace/usage")["namespaces"]
    assert [(each["namespace"], each["values"]) for each in usage] == [("public", 0), ("prod", 1), ("prdo", 2)]
    done(admin.publish("a: 1", namespaceId="used"))
    for each in ("prod", "public", "used"):
        done(set_value(admin, "c", "1", namespaceId=each))
