"""The list of changes: one row for each action, its filters and pages, and who sees what."""

import json

import pytest

from nacos_core.features.changes.list.api import changes as endpoints
from nacos_core.features.changes.store import state as change_store
from nacos_core.features.config.commands import PublishConfig
from nacos_core.old_data.rules import rules_at
from nacos_core.server.writes import Writes
from support.changes import (
    ADDRESS,
    CHANGE,
    INSTANCE,
    apply_contents,
    find_change,
    find_id,
    import_configs,
    list_changes,
    show_change,
    undo,
)
from support.reviews import CONFIG, KEY, REQUEST, id_of
from support.values import done, publish_template, refusal, set_value
from support.wire.client import GrpcConnection

OPEN = {"review": "open", "changeMessage": "rotate"}
THREE = {"x": "1", "y": "2", "z": "3"}


def summarize(user, /, **filters):
    return [(each["kind"], each["user"], each["itemsCount"]) for each in list_changes(user, **filters)]


@pytest.fixture
def story(team, server):
    """Make a change of most kinds, each a minute after the one before."""
    ann, bob = team.ann, team.bob

    def find_ids():
        return [ann.do("GET", CONFIG, **KEY | {"dataId": name})["id"] for name in THREE]

    def clone():
        body = json.dumps([{"configId": id} for id in find_ids()]).encode()
        return bob.ask("POST", f"{CONFIG}/clone", body, namespaceId="public", policy="SKIP")

    done(ann.ask("POST", INSTANCE, **ADDRESS, ephemeral="false"))
    for act in (
        lambda: import_configs(ann, THREE, changeMessage="from staging"),
        clone,
        lambda: apply_contents(ann, {"p": "1", "q": "2"}, changeMessage="commit 7"),
        lambda: set_value(bob, "db.password", "s3cret", secret="true"),
        lambda: ann.ask("PUT", INSTANCE, **ADDRESS, weight=3, metadata='{"token": "s3cret"}', changeMessage="warm"),
        lambda: bob.ask("DELETE", f"{CONFIG}/batch", ids=",".join(map(str, find_ids()))),
    ):
        server.advance(seconds=60)
        done(act())
    return team


STORY = [
    ("removal", "bob", 3),
    ("instance", "ann", 1),
    ("value", "bob", 1),
    ("apply", "ann", 2),
    ("clone", "bob", 3),
    ("import", "ann", 3),
    ("config", "nacos", 1),
]


def test_each_action_is_one_row_without_secrets(story):
    assert summarize(story.ann) == STORY
    rows = list_changes(story.ann)
    assert [each["message"] for each in rows] == ["", "warm", "", "commit 7", "", "from staging", ""]
    assert rows[1]["items"][0]["instance"] == {
        "ip": "10.0.0.1",
        "port": 80,
        "clusterName": "DEFAULT",
        "enabled": None,
        "weight": [None, 3.0],
        "metadataKeys": ["token"],
    }
    assert "s3cret" not in str([show_change(story.admin, each["changeId"]) for each in rows])
    for row in rows:
        for item in row["items"]:
            if item["eventId"]:
                assert show_change(story.ann, f"event-{item['eventId']}")["change"]["changeId"] == row["changeId"]


def test_filters_select_whole_rows(story):
    ann, times = story.ann, [each["time"] for each in list_changes(story.ann)]
    assert summarize(ann, since=times[2]) == STORY[:3]
    assert summarize(ann, until=times[3], since=times[4] - 30_000) == STORY[3:5]
    assert summarize(ann, namespaceId="public") == [STORY[4]]
    assert summarize(ann, user="BO") == [each for each in STORY if each[1] == "bob"]
    assert summarize(ann, kind="import,value") == [STORY[2], STORY[5]]
    assert summarize(ann, name="Z") == [STORY[0], STORY[4], STORY[5]]
    assert [each["name"] for each in find_change(ann, "import", name="z")["items"]] == ["z"]
    assert summarize(ann, name="orders") == [STORY[1]]
    for wrong in ({"kind": "imports"}, {"cursor": "1.x"}, {"since": "1h"}, {"pageSize": 0}):
        assert next(iter(wrong)) in refusal(ann.ask("GET", f"{CHANGE}/list", **wrong))


@pytest.mark.thorough
def test_pages_have_each_change_once_and_scan_little(story, monkeypatch):
    whole = list_changes(story.ann)
    assert list_changes(story.ann, pageSize=1) == list_changes(story.ann, pageSize=2) == whole
    monkeypatch.setattr(endpoints, "SCANS_COUNT_MAX", 1)
    page = story.ann.do("GET", f"{CHANGE}/list", name="a.yaml")
    assert (page["changes"], page["next"] is None) == ([], False)
    assert list_changes(story.ann, name="a.yaml") == whole[-1:]
    assert list_changes(story.ann) == whole


def test_scan_skips_the_events_of_a_large_import(admin, monkeypatch):
    done(import_configs(admin, {f"n{number}": "1" for number in range(150)}))
    monkeypatch.setattr(endpoints, "SCANS_COUNT_MAX", 5)
    page = admin.do("GET", f"{CHANGE}/list", kind="config")
    assert ([each["changeId"] for each in page["changes"]], page["next"]) == (["change-1"], None)


def test_publications_between_the_parts_of_an_import_stay_their_own(team, monkeypatch):
    apply_all = Writes.apply_all

    async def interleave(self, commands, request, *more, **named):
        results = []
        for command in commands:
            results += await apply_all(self, [command], request, *more, **named)
            await self.proposer("node").apply(PublishConfig("prod", "G", "other", command.content, "text"))
        return results

    with monkeypatch.context() as patch:
        patch.setattr(Writes, "apply_all", interleave)
        done(import_configs(team.ann, THREE))
    assert [each["name"] for each in find_change(team.ann, "import")["items"]] == ["z", "y", "x"]
    assert [each["changeId"] for each in list_changes(team.ann, kind="config")] == [
        f"change-{id}" for id in (8, 6, 4, 1)
    ]


def test_user_sees_only_the_items_that_it_may_view(story):
    some = story.add("some")
    story.accounts.permit("some", "prod:G:config/x", "v")
    assert summarize(some) == [("removal", "bob", 1), ("import", "ann", 1)]
    assert summarize(some, name="y") == []
    details = show_change(some, find_change(some, "removal")["changeId"])
    assert (details["obstacle"]["code"], details["change"]["clients"]) == ("denied", None)
    hidden, absent = (some.ask("GET", CHANGE, id=id) for id in ("apply-1", "apply-9"))
    assert (hidden.status, absent.status) == (403, 403)
    assert hidden.json["message"].replace("-1", "-9") == absent.json["message"]
    assert story.ann.ask("GET", CHANGE, id="apply-9").status == 404


def test_request_is_one_row_from_its_draft_to_its_approval(team, server):
    team.protect()
    ann, bob = team.ann, team.bob
    id = id_of(import_configs(ann, THREE, review="draft", changeMessage="rotate"))
    assert (find_change(ann, "request")["state"], list_changes(bob, kind="request")) == ("draft", [])
    revision = ann.do("PUT", REQUEST, id=id, draft="false")["revision"]
    server.advance(seconds=60)
    team.force("threads: 5\n")
    newest = find_change(bob, "config", since=find_change(bob, "request")["time"] + 1)
    assert newest["message"] == "outage"
    assert [each["state"] for each in list_changes(bob, since=newest["time"])] == ["open", "done"]
    assert summarize(bob, open="true") == [("request", "ann", 3)]
    server.advance(seconds=60)
    done(bob.approve(id, revision))
    row, *others = list_changes(bob)
    assert (row["requestId"], row["state"], row["reviewer"], row["createdCount"]) == (id, "done", "bob", 3)
    assert [each["kind"] for each in others] == ["config", "config"]
    assert all(each["eventId"] for each in row["items"])


def test_copied_message_does_not_hide_a_change_in_a_request(team, server):
    server.advance(seconds=1)
    id = team.ann.request("threads: 2\n")
    done(team.bob.approve(id))
    server.advance(seconds=1)
    done(team.ann.publish("threads: 3\n", changeMessage=f"more threads (request {id}, approved by bob)"))
    assert summarize(team.bob)[:2] == [("config", "ann", 1), ("request", "ann", 1)]
    assert (
        find_change(team.bob, "request")["items"][0]["eventId"] == list_changes(team.bob)[0]["items"][0]["eventId"] - 1
    )


def test_events_are_single_changes_once_their_record_is_gone(admin, server, monkeypatch):
    monkeypatch.setattr(change_store, "rules_at", lambda used: rules_at(4))  # with its fixed limits
    monkeypatch.setattr(change_store, "RECORDS_COUNT_MAX", 1)
    old = done(apply_contents(admin, THREE, changeMessage="old"))["changeId"]
    done(apply_contents(admin, {"p": "1"}, changeMessage="new"))
    assert [(each["kind"], each["itemsCount"]) for each in list_changes(admin)[1:4]] == [("config", 1)] * 3
    assert undo(admin, old).status == 404, "the id of the whole must not name one of its events"


def test_only_current_changes_have_clients(admin, server):
    done(set_value(admin, "host", "db1"))
    done(publish_template(admin, "host: ${{ host }}"))
    done(set_value(admin, "host", "db2"))
    with GrpcConnection(admin.port + 1000) as connection:
        connection.set_up()
        listened = {"tenant": "prod", "group": "G", "dataId": "a.yaml", "md5": "0" * 32}
        body = {"listen": True, "configListenContexts": [listened]}
        connection.call("ConfigBatchListenRequest", body, {"accessToken": admin.token})
        counts = {each["changeId"]: each["clients"] for each in list_changes(admin, clients="true")}
    assert {id: each and each["count"] for id, each in counts.items()} == {
        find_id(admin, "apply-2"): 1,
        find_id(admin, "event-3"): None,
        find_id(admin, "apply-1"): None,
        find_id(admin, "event-1"): None,
    }
    assert counts[find_id(admin, "apply-2")]["behindCount"] == 1


def test_only_the_latest_removal_has_clients(admin):
    for message in ("earlier", "latest"):
        done(admin.publish("a: 1"))
        done(admin.ask("DELETE", CONFIG, **KEY, changeMessage=message))
    assert [each["message"] for each in list_changes(admin, clients="true") if each["clients"]] == ["latest"]


def test_applications_leave_no_rows(admin):
    for method in ("POST", "DELETE"):
        for name, ephemeral in (("orders", "true"), ("stock", "false")):
            fields = ADDRESS | {"serviceName": name, "ephemeral": ephemeral}
            assert admin.ask(method, "/nacos/v1/ns/instance", **fields).status == 200
    done(admin.ask("DELETE", INSTANCE, **ADDRESS))  # it is not registered
    done(admin.publish("marker"))
    assert list_changes(admin, kind="instance") == []
