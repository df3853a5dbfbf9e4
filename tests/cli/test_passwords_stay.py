"""A password leaves the node only when somebody asks for it."""

import json
from pathlib import Path

import pytest

import nacos_core
from support import stopped
from support.terminals import type_in
from support.wire.client import call_http

MISSED = "hunter-two-lantern"
"""Masking does not recognize it under the key `jwt`."""


@pytest.fixture
def server(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with stopped.server() as running:
        monkeypatch.setenv("NACOS_CORE_SERVER", running.url)
        yield running


def run(line: str) -> str:
    done = type_in(line)
    assert done.code == 0, done
    return done.out + done.err


def find_last_event(data_id: str) -> str:
    return json.loads(type_in(f"config history {data_id} --json").out)[0]["id"]


def test_diff_masks_unless_it_reveals(server):
    server.client().values.set("greeting", "named-secret-1234", secret=True)
    server.config.publish("a.yaml", f"jwt: {MISSED}\npassword: old-one\ntext: a\n")
    server.config.publish("a.yaml", f"jwt: {MISSED}\npassword: new-one\ntext: named-secret-1234\n")
    event = find_last_event("a.yaml")
    masked = "@@ -2,2 +2,2 @@\n-password: ******\n-text: a\n+password: ****** (changed)\n+text: ****** (new)\n"
    assert run(f"config diff a.yaml {event}").endswith(masked)
    query = {"dataId": "a.yaml", "groupName": "DEFAULT_GROUP", "from": event}
    assert call_http(server.port, "GET", "/nacos/v3/admin/cs/history/diff", query).json["data"].endswith(masked)
    assert f" jwt: {MISSED}\n-password: old-one\n" in run(f"config diff a.yaml {event} --reveal")
    server.config.remove("a.yaml")
    assert "-password: ******\n" in run(f"config diff a.yaml {event}")


@pytest.mark.parametrize(
    ("name", "content"),
    [("a.yaml", "pool: 5\njwt: §"), ("a.properties", "pool=5\njwt=§\n"), ("a.json", '{"pool":5,"jwt":"§"}')],
)
def test_no_change_shows_a_value_that_stays(server, name, content):
    server.config.publish(name, content.replace("§", MISSED))
    run("config export --folder git")
    printed = run(f"config key set {name} pool 6 added 1")
    event = find_last_event(name)
    printed += run(f"changes show change-{event}") + run(f"config diff {name} {event}") + run("config plan git")
    printed += run(f"changes undo change-{event} --dry-run") + run("config plan git --json")
    assert ("added" in printed, MISSED in printed) == (True, False)


def test_export_with_a_password_writes_nothing(server):
    server.config.publish("plain.yaml", "pool: 5\n")
    server.config.publish("db.yaml", "password: Xk29fjq81z\n")
    refused = type_in("config export --folder git")
    assert (refused.code, Path("git").exists()) == (1, False)
    assert all(each in refused.err for each in ("public/DEFAULT_GROUP/db.yaml", "value extract", "--reveal"))
    with pytest.raises(nacos_core.NacosCoreError, match="reveal=True"):
        server.client().config.export_folder("git")
    run("value extract --yes")
    run("config export --folder git")
    assert "${{" in Path("git/configs/db.yaml").read_text()


def test_export_refuses_only_passwords_that_are_new_to_the_folder(server):
    server.config.publish("db.yaml", "password: Xk29fjq81z\n")
    run("config export --folder git --reveal")
    server.config.publish("db.yaml", "password: Xk29fjq81z\npool: 5\n")
    run("config export --folder git")
    server.config.publish("db.yaml", "password: another\npool: 5\n")
    assert type_in("config export --folder git").code == 1
    assert Path("git/configs/db.yaml").read_text() == "password: Xk29fjq81z\npool: 5\n"


@pytest.mark.confirms("plain-secret")
def test_export_refuses_a_plain_value_that_looks_like_a_password(server):
    Path("given").mkdir()
    Path("given/values.yaml").write_text("redis.password: Xk29fjq81z\n")
    run("config apply given --yes")
    refused = type_in("config export --folder git")
    assert (refused.code, "public/redis.password" in refused.err, Path("git").exists()) == (1, True, False)
