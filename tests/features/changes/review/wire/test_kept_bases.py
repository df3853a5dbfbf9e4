"""A write that was computed from a content reverts no change that its author has not seen."""

import json
from datetime import UTC, datetime

import pytest

from features.changes.review.wire.test_review import in_seconds
from nacos_core import CasMismatch, ServerRefused
from nacos_core.replication.commands import md5
from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD
from support.reviews import Team, upload_of

NAME = "a.yaml"
TODAY = "x: 1\ny: 1\npassword: retired-123456\n"
OTHER = "x: 9\ny: 1\npassword: rotated-123456\n"
EDITED, BOTH = (each.replace("y: 1", "y: 9") for each in (TODAY, OTHER))


@pytest.fixture
def server():
    with stopped.server(auth=True, password=ADMINISTRATOR_PASSWORD) as running:
        yield running


@pytest.fixture
def client(server):
    with server.client() as client:
        client.config.set(NAME, "x: 1\ny: 0\n")
        client.config.set(NAME, TODAY, message="today")
        yield client


def at(hours):
    return datetime.fromtimestamp(in_seconds(hours * 3600) / 1000, UTC)


def read(client):
    return client.config.stored(NAME).content


def edit(client, content=EDITED, seen=TODAY, **terms):
    return client.config.set(NAME, content, cas_md5=md5(seen.encode()), **terms)


def undo(client, **terms):
    return client.changes.undo(next(it.change_id for it in client.changes.list() if it.message == "today"), **terms)


def promote_release(client, **terms):
    client.gray.start(NAME, EDITED, tag="t")
    return client.gray.promote(NAME, "tag_t", **terms)


def extract(client, **terms):
    return client.values.extract(**terms)


@pytest.mark.sweep(1)
@pytest.mark.parametrize("first", [{}, {"review": "why"}, {"steps": [50]}], ids=str)
def test_scheduled_write_names_the_earlier_change(client, first):
    other = client.config.set(NAME, OTHER, at=at(1), **first)
    in_steps = [(each, {"steps": [50]}) for each in (edit, undo)]
    for write, terms in (*in_steps, *((each, {}) for each in (edit, undo, extract, promote_release))):
        for review in (None, "why"):
            with pytest.raises(ServerRefused, match=f"{other.id} changes a.yaml first"):
                write(client, at=at(2), review=review, **terms)


@pytest.mark.sweep(1)
@pytest.mark.parametrize("write", [edit, undo, promote_release])
@pytest.mark.confirms("ends-change")
def test_write_does_not_end_a_rollout(client, write):
    other = client.config.set(NAME, OTHER, steps=[50])
    for terms in ({}, {"review": "why"}, {"at": at(2)}):
        with pytest.raises(ServerRefused, match=f"{other.id} .* would revert"):
            write(client, **terms)
    assert client.config.set(NAME, "whole: 1").state == "done"


@pytest.mark.thorough
@pytest.mark.confirms("ends-change")
def test_approval_does_not_end_a_later_rollout(server, client):
    asked = edit(client, review="why")
    other = client.config.set(NAME, OTHER, steps=[50])
    assert f"{other.id} rolls out" in Team(server.port).bob.approve(asked.request_id).text


def test_members_refuse_what_the_proposer_has_missed(client, monkeypatch):
    """Two concurrent edits both pass the check of their proposers."""
    monkeypatch.setattr("nacos_core.features.changes.review.meetings.check_bases", lambda *_: None)
    other = edit(client, OTHER, at=at(1))
    with pytest.raises(ServerRefused, match=other.id):
        edit(client, at=at(2))


@pytest.mark.thorough
@pytest.mark.parametrize("terms", [{}, {"steps": [50]}], ids=str)
def test_md5_of_the_planned_content_is_accepted(server, client, terms):
    edit(client, OTHER, at=at(1))
    with pytest.raises(CasMismatch):
        edit(client, seen="neither", at=at(2), **terms)
    edit(client, BOTH, OTHER, at=at(2), **terms)
    server.advance(seconds=7300)
    assert BOTH in (read(client), *(each.version.content for each in client.gray.list(NAME)))


def test_confirmed_promotion_replaces_the_planned_content(server, client):
    client.config.set(NAME, OTHER, at=at(1))
    promote_release(client, at=at(2), force=True)
    server.advance(seconds=7300)
    assert read(client) == EDITED


def test_planned_removal_and_creation_count(client):
    with pytest.raises(ServerRefused, match=client.config.unset(NAME, at=at(1)).id):
        edit(client, at=at(2))
    with pytest.raises(ServerRefused, match=client.config.set("new", "1", at=at(1)).id):
        client.config.set("new", "2", create_only=True, at=at(2))


def test_new_rule_keeps_a_planned_content_of_its_release(client):
    client.gray.start(NAME, EDITED, percent=5)
    with pytest.raises(ServerRefused, match=client.gray.start(NAME, OTHER, percent=5, at=at(1)).id):
        client.gray.start(NAME, None, percent=50, at=at(2))


def test_sharing_keeps_a_planned_text(client):
    client.values.set("host", "old")
    with pytest.raises(ServerRefused, match=client.values.set("host", "new", at=at(1)).id):
        client.values.share("host", [], at=at(2))


@pytest.mark.parametrize("write", [edit, promote_release])
def test_renewal_needs_the_same_content(server, client, write):
    asked = write(client, review="why")
    client.config.set(NAME, TODAY, description="only an attribute")
    client.changes.renew(asked.id)
    with pytest.raises(ServerRefused, match=f"that of {client.config.set(NAME, OTHER).id},"):
        client.changes.renew(asked.id)


def test_edit_is_not_moved_behind_another_change(client):
    asked = edit(client, review="why", draft=True)
    with pytest.raises(ServerRefused, match=client.config.set(NAME, OTHER, at=at(1)).id):
        client.changes.schedule(asked.id, at=at(2))


def test_second_edit_keeps_the_first_one_of_its_request(client):
    terms = {"review": "why", "request": edit(client, OTHER, review="why").id}
    with pytest.raises(ServerRefused, match=terms["request"]):
        edit(client, **terms)
    edit(client, BOTH, OTHER, **terms)
    client.config.set(NAME, "z: 1")
    with pytest.raises(CasMismatch):
        edit(client, "z: 2", BOTH, **terms)
    edit(client, "z: 2", "z: 1", **terms)


def test_console_and_skipping_import_keep_a_planned_creation(server, client):
    ann, other = Team(server.port).ann, client.config.set("new", "1", group="G", at=at(1))
    terms = {"review": "scheduled", "reviewAt": in_seconds(7200), "changeMessage": "why"}
    body = json.dumps({"publish": [{"groupName": "G", "dataId": "new", "revision": "", "content": "2"}]}).encode()
    for path, sent in (("console/cs/apply", body), ("admin/cs/config/import", upload_of({"new": "2"}))):
        answer = ann.ask("POST", f"/nacos/v3/{path}", sent, policy="SKIP", **terms)
        assert (answer.status, other.id in answer.text) == (400, True)


def test_undo_of_a_creation_ends_no_later_release(server, client):
    created = client.config.set("new", "1")
    client.changes.undo(created.id, at=at(1))
    client.gray.start("new", "2", percent=5)
    with pytest.raises(ServerRefused, match="gray release"):
        client.changes.undo(created.id)
    server.advance(seconds=3700)
    assert len(list(client.gray.list("new"))) == 1


def test_scheduled_undo_brings_no_retired_secret_back(server, client):
    client.values.set("password", "retired-123456", secret=True)
    client.changes.undo(extract(client).id, at=at(1))
    client.values.set("password", "rotated-123456", secret=True)
    server.advance(seconds=3700)
    assert "retired" not in read(client)
