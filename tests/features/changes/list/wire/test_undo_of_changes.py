"""Each change is taken back as a whole, or not at all."""

import json

import pytest

from features.changes.review.wire.test_review import OLD, OPEN, in_node
from nacos_core.features.changes.store import state as change_store
from nacos_core.features.config import change_sets
from nacos_core.features.naming import instance_log
from nacos_core.features.webhooks.state import Webhooks
from nacos_core.old_data.rules import rules_at
from support.changes import (
    ADDRESS,
    INSTANCE,
    apply_contents,
    find_change,
    find_id,
    import_configs,
    list_changes,
    read_instances,
    show_change,
    undo,
)
from support.patience import wait_until
from support.reviews import CONFIG, KEY, id_of
from support.values import done, publish_template, refusal, served, set_value

NEW = {"a.yaml": "threads: 2\n", "b": "new"}
ROLLOUT = "/nacos/v3/admin/cs/rollout"


def read_both(user):
    return user.content(), user.content(dataId="b")


def find_obstacle(user, id):
    """Return the code that the details name, after checking that an undo is refused with the same text."""
    obstacle = show_change(user, id)["obstacle"]
    answer = undo(user, id)
    assert answer.status == (403 if obstacle["code"] == "denied" else 409)
    assert obstacle["text"] in answer.text
    return obstacle["code"]


def test_import_is_taken_back_and_then_made_again(team):
    ann = team.ann
    done(import_configs(ann, NEW))
    assert show_change(ann, "bulk-1")["obstacle"] is None
    assert done(undo(team.bob, "bulk-1", changeMessage="wrong archive"))["changeId"] == find_id(ann, "apply-1")
    assert read_both(ann) == (OLD, None)
    row = find_change(ann, "apply")
    assert (row["user"], row["message"], row["undoesId"]) == ("bob", "wrong archive", find_id(ann, "bulk-1"))
    assert (find_change(ann, "import")["undoneById"], find_obstacle(ann, "bulk-1")) == (row["changeId"], "undone")
    reason = f"takes back {row['undoesId']}: wrong archive"
    assert team.audited("config.undo") == [("bob", "namespace prod", f"2 changed, {reason}")]
    assert team.audited("config.remove") == [("bob", "prod:G:config/b", reason)]
    done(undo(ann, "apply-1"))
    assert (read_both(ann), find_change(ann, "import")["undoneById"]) == (tuple(NEW.values()), None)


def test_later_change_of_one_item_refuses_the_whole_undo(admin):
    done(import_configs(admin, NEW))
    done(admin.publish("fixed", dataId="b"))
    assert find_obstacle(admin, "bulk-1") == "changed"
    assert show_change(admin, "bulk-1")["obstacle"]["names"] == ["prod/G/b"]
    assert read_both(admin) == (NEW["a.yaml"], "fixed")
    fix = list_changes(admin)[0]["changeId"]
    done(undo(admin, fix))
    assert show_change(admin, fix)["change"]["undoneById"] == find_id(admin, "apply-1")
    done(undo(admin, "bulk-1"))
    assert read_both(admin) == (OLD, None)


def test_bulk_removal_returns_with_its_attributes(admin):
    done(admin.publish("{}", dataId="b", type="json", desc="text", configTags="t"))
    before = [admin.do("GET", CONFIG, **KEY | {"dataId": name}) for name in NEW]
    done(admin.ask("DELETE", f"{CONFIG}/batch", ids=",".join(str(each["id"]) for each in before)))
    done(undo(admin, "bulk-1"))
    after = admin.do("GET", CONFIG, **KEY | {"dataId": "b"})
    assert (read_both(admin), after["type"], after["desc"], after["configTags"]) == ((OLD, "{}"), "json", "text", "t")


def test_partly_expired_or_too_large_change_is_refused(admin, server, monkeypatch):
    done(import_configs(admin, NEW))
    with monkeypatch.context() as patch:
        patch.setattr(change_sets, "CHANGES_COUNT_MAX", 1)
        assert find_obstacle(admin, "bulk-1") == "too-large"
    in_node(server, lambda node: node.hub.configs.trim_history(2**60, 0, 0, 2))
    assert find_obstacle(admin, "bulk-1") == "expired"
    assert read_both(admin) == tuple(NEW.values())


def test_approved_request_is_taken_back_by_one_request(team):
    team.protect()
    ann, bob = team.ann, team.bob
    done(team.admin.publish("1", dataId="c", desc="old", review="override", changeMessage="setup"))
    id = id_of(import_configs(ann, NEW, **OPEN))
    id_of(ann.ask("PUT", f"{CONFIG}/metadata", **KEY | {"dataId": "c"}, desc="new", review="open", reviewId=id))
    assert find_obstacle(ann, f"request-{id}") == "no-effect"
    done(bob.approve(id, revision=2))
    assert undo(ann, f"request-{id}").json["code"] == 20403
    back = id_of(undo(ann, f"request-{id}", **OPEN))
    assert read_both(ann) == tuple(NEW.values())
    done(bob.approve(back))
    assert (read_both(ann), ann.do("GET", CONFIG, **KEY | {"dataId": "c"})["desc"]) == ((OLD, None), "old")
    rows = {each["changeId"]: (each["undoesId"], each["undoneById"]) for each in list_changes(ann, user="ann")}
    first, second = find_id(ann, f"request-{id}"), find_id(ann, f"request-{back}")
    assert rows == {second: (first, None), first: (None, second)}


def test_request_that_changed_only_an_attribute_is_taken_back(team):
    id = team.ann.request(OLD, desc="new")
    done(team.bob.approve(id))
    done(undo(team.ann, f"request-{id}"))
    assert not team.ann.do("GET", CONFIG, **KEY).get("desc")


def test_approved_value_is_taken_back_with_its_users(team):
    done(set_value(team.admin, "host", "db1"))
    done(publish_template(team.admin, "host: ${{ host }}"))
    team.protect()
    id = id_of(set_value(team.ann, "host", "db2", **OPEN))
    done(team.bob.approve(id))
    assert (served(team.ann), show_change(team.ann, "apply-2")["change"]["requestId"]) == ("host: db2", id)
    done(team.bob.approve(id_of(undo(team.ann, f"request-{id}", **OPEN))))
    assert served(team.ann) == "host: db1"


@pytest.mark.thorough
def test_rollout_is_one_row_that_is_aborted_or_taken_back(team, server):
    server.advance(seconds=1)
    ann, bob = team.ann, team.bob
    team.protect()
    fields = KEY | OPEN | {"content": "threads: 9\n", "steps": "100", "pauseSeconds": 1}
    done(bob.approve(id_of(ann.ask("POST", ROLLOUT, **fields))))
    (row,) = list_changes(bob, user="ann")
    assert (row["rolloutId"], row["isOpen"], row["reviewer"]) == (1, True, "bob")
    assert "needs no review" in refusal(undo(bob, "rollout-1", **OPEN))
    assert done(undo(bob, "request-1"))["changeId"] == row["changeId"]
    assert (find_change(bob, "rollout")["state"], find_obstacle(bob, "rollout-1")) == ("aborted", "no-effect")

    server.advance(seconds=1)
    done(bob.approve(id_of(ann.ask("POST", ROLLOUT, **fields))))

    def has_finished():
        server.advance(seconds=5)
        state = show_change(bob, "rollout-2")["change"]["state"]
        if state == "waiting":  # it has no clients to watch
            ann.do("POST", f"{ROLLOUT}/continue", **KEY)
        return state == "done"

    wait_until(has_finished)
    assert [each["rolloutId"] for each in list_changes(bob)] == [2, 1, None]
    status = bob.do("GET", f"{ROLLOUT}/list", **KEY)[0]
    assert show_change(bob, "rollout-2")["evidence"] == status["evidence"]["summary"] != ""
    done(bob.approve(id_of(undo(ann, "rollout-2", **OPEN))))
    assert ann.content() == OLD


@pytest.mark.confirms("invalid-syntax")
def test_changes_of_a_gray_release_are_taken_back(admin):
    done(admin.publish("gray", grayPercent=10))
    stopped = done(undo(admin, "event-2"))["changeId"]
    assert admin.do("GET", f"{CONFIG}/gray/list", **KEY) == []
    assert find_obstacle(admin, "event-2") == "undone"
    done(undo(admin, stopped))
    before = admin.do("GET", f"{CONFIG}/gray/list", **KEY)
    done(admin.publish("darker", grayPercent=50))
    done(undo(admin, list_changes(admin)[0]["changeId"]))
    (release,) = admin.do("GET", f"{CONFIG}/gray/list", **KEY)
    assert (release["md5"], release["grayRule"]) == (before[0]["md5"], before[0]["grayRule"])
    admin.do("POST", f"{CONFIG}/gray/promote", **KEY, grayName="percent")
    promotion = list_changes(admin)[0]
    assert (promotion["kind"], promotion["itemsCount"]) == ("config", 1)
    done(undo(admin, f"event-{max(each['eventId'] for each in promotion['items'])}"))
    assert admin.content() == OLD


def test_undo_needs_the_rights_to_all_items(team):
    done(apply_contents(team.ann, {"b": "1", "c": "2"}))
    some = team.add("some")
    team.accounts.permit("some", "prod:G:config/b", "rw")
    assert find_obstacle(some, "apply-1") == "denied"
    assert team.ann.content(dataId="b") == "1"


@pytest.mark.parametrize("ephemeral", ["true", "false"])
def test_changes_of_an_instance_are_taken_back_in_reverse_order(team, ephemeral):
    ann = team.ann
    done(ann.ask("POST", INSTANCE, **ADDRESS, ephemeral=ephemeral, metadata='{"zone": "a"}'))
    done(ann.ask("PUT", INSTANCE, **ADDRESS, enabled="false", weight=2))
    done(ann.ask("PUT", INSTANCE, **ADDRESS, enabled="false"))  # it changes nothing
    done(ann.ask("PUT", f"{INSTANCE}/metadata/batch", namespaceId="prod", serviceName="orders", metadata="zone=b"))
    assert find_obstacle(ann, "instance-1") == "changed"
    assert find_obstacle(team.add("reader", all="r"), "instance-2") == "denied"
    assert done(undo(team.bob, "instance-2"))["changeId"] == find_id(ann, "instance-3")
    assert read_instances(ann) == [(False, 2.0, {"zone": "a"})]
    done(undo(ann, "instance-1"))
    done(ann.ask("POST", INSTANCE, **ADDRESS, ephemeral=ephemeral, weight=7))
    assert read_instances(ann) == [(True, 7.0, {})], "no override is left"
    assert team.audited("instances.undo")[0][:2] == ("bob", "prod:DEFAULT_GROUP:naming/orders")
    assert len(team.audited("metadata.change")) == 3


def test_removed_persistent_instance_returns_as_it_was(admin, server):
    done(admin.ask("POST", INSTANCE, **ADDRESS, ephemeral="false", weight=4, metadata="zone=a"))
    done(admin.ask("POST", INSTANCE, **ADDRESS | {"port": 81}, ephemeral="false"))
    done(admin.ask("PUT", INSTANCE, **ADDRESS, enabled="false"))
    before = sorted(read_instances(admin), key=str)
    server.advance(seconds=10)
    done(admin.ask("DELETE", INSTANCE, **ADDRESS, ephemeral="false"))
    server.advance(seconds=120)  # the overrides of a missing instance expire
    row = show_change(admin, "instance-2")["change"]
    assert (row["user"], row["removedCount"]) == ("nacos", 1)
    done(undo(admin, "instance-2"))
    assert sorted(read_instances(admin), key=str) == before
    assert find_obstacle(admin, "instance-2") == "undone"
    done(undo(admin, "instance-3"))
    assert len(read_instances(admin)) == 1


@pytest.mark.parametrize("operation", ["disable", "remove"])
def test_instances_selected_in_the_console_are_one_change(admin, operation):
    selected = [{"ip": "10.0.0.1", "port": port} for port in (80, 81)]
    for each in selected:
        done(admin.ask("POST", INSTANCE, **ADDRESS | each, ephemeral="false"))
    fields = {"namespaceId": "prod", "serviceName": "orders", "instances": json.dumps(selected)}
    admin.do("POST", "/nacos/v3/console/ns/instance/batch", **fields, operation=operation)
    assert not any(each[0] for each in read_instances(admin))
    assert find_change(admin, "instance")["itemsCount"] == 2
    assert "10.0.0.1:81" in str(admin.do("GET", "/nacos/v3/auth/audit/list", action="instances.change"))
    done(undo(admin, "instance-1"))
    assert read_instances(admin) == [(True, 1.0, {})] * 2


def test_removal_of_an_ephemeral_instance_is_only_listed(admin):
    done(admin.ask("POST", INSTANCE, **ADDRESS))
    done(admin.ask("DELETE", INSTANCE, **ADDRESS))
    wait_until(lambda: list_changes(admin, kind="instance"))
    assert (find_change(admin, "instance")["user"], find_obstacle(admin, "instance-1")) == ("nacos", "unsupported")


def test_records_of_instances_are_limited(admin, monkeypatch):
    monkeypatch.setattr(change_store, "rules_at", lambda used: rules_at(4))  # with its fixed limits
    monkeypatch.setattr(change_store, "RECORDS_COUNT_MAX", 2)
    monkeypatch.setattr(instance_log, "EDITS_COUNT_MAX", 1)
    for port in (80, 81):
        done(admin.ask("POST", INSTANCE, **ADDRESS | {"port": port}))
        done(admin.ask("PUT", INSTANCE, **ADDRESS | {"port": port}, weight=5))
    done(admin.ask("PUT", f"{INSTANCE}/metadata/batch", namespaceId="prod", serviceName="orders", metadata="a=b"))
    assert find_change(admin, "instance")["changeId"] == find_id(admin, "instance-3")
    assert find_obstacle(admin, "instance-3") == "too-large"


def test_role_overrides_only_the_namespace_that_it_may(team, server):
    ann, emergency = team.ann, {"review": "override", "changeMessage": "incident 42"}
    done(import_configs(ann, NEW))
    team.protect()
    team.admin.do("PUT", "/nacos/v3/admin/review/protection", namespaceId="public")
    assert "the right 'o' on prod:*:*" in refusal(undo(ann, "bulk-1", **emergency))
    partial = {"role": "ann", "resource": "prod:G:*", "action": "o"}
    assert "whole namespaces" in refusal(team.admin.ask("POST", "/nacos/v3/auth/permission", **partial))
    team.accounts.permit("ann", "prod:*:*", "o")
    announced = []
    in_node(server, lambda node: setattr(node.state_machine[Webhooks], "announce", announced.append))
    assert undo(ann, "bulk-1").json["code"] == 20403, "an override is never implied"
    assert ann.publish("1", namespaceId="public", **emergency).status == 403
    done(undo(ann, "bulk-1", **emergency))
    assert read_both(ann) == (OLD, None)
    assert team.audited("review.override") == [("ann", "namespace prod", "incident 42")]
    assert [(each.type, each.details["author"]) for each in announced] == [("review.decided", "ann")]
    session = ann.do("GET", "/nacos/v3/console/session")
    assert {each["namespace"]: each["mayOverride"] for each in session["namespaces"]} == {"public": False, "prod": True}

    only = team.add("only")
    team.accounts.permit("only", "prod:*:*", "o")
    assert only.publish("1", **emergency).status == 403, "it includes no other right"
