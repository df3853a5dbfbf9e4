"""``nacos-core changes`` as the person on call uses it."""

import re

import pytest

from features.changes.review.wire.test_review import OLD, OPEN
from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD
from support.changes import ADDRESS, INSTANCE, import_configs
from support.commands import Commands
from support.reviews import Team, id_of
from support.values import done


@pytest.fixture
def team():
    """Ann's request has changed two configurations, and bob has taken an instance offline."""
    with stopped.server(auth=True, password=ADMINISTRATOR_PASSWORD) as server:
        team = Team(server.port)
        server.advance(seconds=1)
        done(team.bob.approve(id_of(import_configs(team.ann, {"a.yaml": "threads: 0\n", "b": "1"}, **OPEN))))
        server.advance(seconds=1)
        done(team.bob.ask("POST", INSTANCE, **ADDRESS, ephemeral="false"))
        done(team.bob.ask("PUT", INSTANCE, **ADDRESS, enabled="false", changeMessage="disk\x1b[2J\nfull"))
        yield team


def log_in(team, user):
    password = ADMINISTRATOR_PASSWORD if user == "nacos" else f"password of {user}"
    return Commands(f"http://127.0.0.1:{team.admin.port}", "--username", user, "--password", password)


def test_list_names_each_change_with_its_author_and_reason(team):
    bob = log_in(team, "bob")
    lines = [re.split(" {2,}", each) for each in bob.ok("changes", "--since", "1h").splitlines()]
    assert [each[0].partition("-")[0] for each in lines] == ["ID", "change", "change", "change"]
    assert [each[2:] for each in lines] == [
        ["WHO", "NAMESPACES", "WHAT", "CLIENTS", "WHY"],
        [
            "bob",
            "prod",
            "changed 10.0.0.1:80 of orders: enabled as registered -> false",
            r"disk\x1b[2J full",
        ],
        [
            "ann, approved by bob",
            "prod",
            "a.yaml and 1 more: 1 created, 1 changed",
            "no listeners",
            "why",
        ],
        ["nacos", "prod", "created a.yaml"],
    ]
    assert [it["requestId"] for it in bob.run("changes", "--user", "ann", "--name", "b", "--json").json()] == [1]
    assert bob.run("changes", "--until", "2020-01-01", "--json").json() == []
    limited = bob.run("changes", "list", "--limit", 2, "--json")
    assert (len(limited.json()), "more than these 2" in limited.err) == (2, True)
    assert "an age such as 30m" in bob.refused("changes", "--since", "1", code=2)
    assert "is prod meant?" in bob.refused("changes", "--namespace", "PROD")
    assert "use config, gray" in bob.refused("changes", "--kind", "all")
    assert "there is no change apply-9" in bob.refused("changes", "show", "apply-9")


def test_person_on_call_overrides_the_protection_to_undo(team):
    bob = log_in(team, "bob")
    shown = bob.ok("changes", "show", "request-1")
    id, event = shown.partition(":")[0], re.search(r"created b +prod +G +(\d+)", shown)[1]
    assert f"undo: nacos-core changes undo {id}" in shown
    assert bob.ok("changes", "show", f"event-{event}") == bob.ok("changes", "show", id) == shown
    assert "is protected" in bob.refused("changes", "undo", "request-1")
    assert " waits for a second person" in bob.ok("changes", "undo", "request-1", "--review", "no threads")
    assert "open: a.yaml and 1 more" in bob.ok("changes", "--open")
    assert "the right 'o'" in bob.refused("changes", "undo", "request-1", "--override", "incident")
    log_in(team, "nacos").ok("permission", "add", "role-bob", "prod:*:*", "o")
    undo = re.fullmatch(f"Took back {id} as (change-.*).\n", bob.ok("changes", "undo", id, "--override", "incident"))[1]
    assert (team.bob.content(), team.bob.content(dataId="b")) == (OLD, None)
    assert bob.run("changes", "show", "apply-1", "--json").json()["change"]["message"] == "incident"
    assert f"{undo} has done that already" in bob.refused("changes", "undo", "request-1", "--override", "again")
