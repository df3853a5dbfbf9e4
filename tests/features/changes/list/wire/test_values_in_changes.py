"""Values in the list of changes: the timeline of a configuration, undos in reverse order, and obstacles."""

import json

import pytest

from support.changes import CHANGE, apply_contents, find_change, import_configs, list_changes, show_change, undo
from support.reviews import CONFIG, KEY, id_of
from support.values import done, publish_template, refusal, served, set_value


def roll_out(user, body, **fields):
    return user.ask("POST", f"{CHANGE}/rollout", json.dumps(body).encode(), **fields)


def new_value(text, name="host"):
    return {"values": [{"namespaceId": "prod", "name": name, "revision": None, "value": text}]}


def test_timeline_has_the_values_that_a_configuration_used_then(admin):
    done(set_value(admin, "host", "db1", changeMessage="unused yet"))
    done(publish_template(admin, "host: ${{ host }}", changeMessage="template"))
    done(set_value(admin, "host", "db2", changeMessage="moved"))
    done(import_configs(admin, {"a.yaml.bak": "x"}, changeMessage="similar name"))
    done(admin.publish("host: db3", values="false", changeMessage="plain again"))
    done(set_value(admin, "host", "db4", changeMessage="unused again"))
    timeline = list_changes(admin, **KEY, pageSize=2)
    assert [each["message"] for each in timeline] == ["plain again", "moved", "template", ""]
    assert (timeline[1]["items"][0]["name"], timeline[1]["filled"][0]["name"]) == ("host", "a.yaml")
    assert "moved" in [each["message"] for each in list_changes(admin, name="a.yaml")]


@pytest.mark.parametrize("secret", ["false", "true"])
def test_changes_of_a_value_are_taken_back_in_reverse_order(admin, secret):
    done(set_value(admin, "pool", "ten", secret=secret))
    done(publish_template(admin, "${{ pool }}"))
    ids = [done(set_value(admin, "pool", text))["changeId"] for text in ("twenty", "thirty", "forty")]
    assert show_change(admin, ids[0])["obstacle"]["code"] == "changed"
    for id, text in zip(ids[::-1], ("thirty", "twenty", "ten"), strict=True):
        done(undo(admin, id))
        assert served(admin) == text


def test_undo_does_not_confirm_a_guess_of_a_secret(admin):
    done(set_value(admin, "pw", "first", secret="true"))
    id = done(set_value(admin, "pw", "second"))["changeId"]
    done(set_value(admin, "pw", "second"))
    assert show_change(admin, id)["obstacle"]["code"] == "changed"


def assert_refused_beforehand(user, id, code, text):
    obstacle = show_change(user, id)["obstacle"]
    assert (obstacle["code"], text in obstacle["text"]) == (code, True), obstacle
    tried, made = undo(user, id, dryRun="true"), undo(user, id)
    assert (tried.status, text in refusal(tried), text in refusal(made)) == (made.status, True, True)


def test_obstacles_of_values_are_known_beforehand(team):
    admin = team.admin
    created = done(set_value(admin, "pw", "hunter22", secret="true"))["changeId"]
    done(publish_template(admin, "pw: ${{ pw }}"))
    assert_refused_beforehand(admin, created, "refused", "is in use by prod/G/a.yaml")
    done(team.ann.ask("DELETE", CONFIG, **KEY))
    removal = list_changes(admin)[0]["changeId"]
    assert_refused_beforehand(team.ann, removal, "denied", "needs the right 'u'")
    assert done(undo(admin, created, dryRun="true")) == {"changeId": None}
    done(undo(admin, created))
    assert_refused_beforehand(admin, removal, "refused", "refers to a missing value")


def test_change_keeps_its_id_through_review_and_rollout(team):
    done(set_value(team.admin, "host", "db1"))
    done(publish_template(team.admin, "host: ${{ host }}"))
    team.protect()
    assert roll_out(team.ann, new_value("db2")).json["code"] == 20403
    answer = roll_out(team.ann, new_value("db2"), review="open", changeMessage="move")
    done(team.bob.approve(id_of(answer)))
    row = find_change(team.bob, "rollout")
    assert (row["changeId"], row["message"], row["reviewer"]) == (answer.json["data"]["changeId"], "move", "bob")
    assert (row["isOpen"], row["filledCount"], served(team.bob)) == (True, 1, "host: db1")


def test_rollout_needs_the_rights_of_its_apply(team):
    done(set_value(team.admin, "host", "db1"))
    done(publish_template(team.admin, "host: ${{ host }}"))
    some = team.add("some")
    team.accounts.permit("some", "prod:G:config/a.yaml", "rw")
    assert roll_out(some, new_value("db2")).status == 403
    assert roll_out(some, {"publish": [KEY | {"dataId": "b", "revision": "", "content": "x"}]}).status == 403
    done(roll_out(team.ann, new_value("db2")))
    done(some.ask("POST", "/nacos/v3/admin/cs/rollout/pause", **KEY))
    assert some.ask("POST", "/nacos/v3/admin/cs/rollout/continue", **KEY).status == 403


def test_override_is_marked(team):
    team.protect()
    done(team.admin.publish("threads: 2", review="override", changeMessage="incident"))
    done(apply_contents(team.admin, {"b": "x"}, review="override", changeMessage="incident"))
    assert [each["isOverride"] for each in list_changes(team.admin)] == [True, True, False]
