"""``--steps``, ``--review``, ``--at`` and ``--wait`` of the commands that write, and ``changes`` afterwards."""

import json
import re
import subprocess
import sys
from datetime import UTC, datetime, timedelta

import pytest

import nacos_core.testing
from features.changes.list.process.test_changes_command import log_in
from features.changes.rollouts.process.test_rollout_commands import APPLICATIONS
from nacos_core.cli.shared import printer
from nacos_core.client.administration import rollouts as steps
from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD
from support.cluster_process import wait_until
from support.commands import Commands, record_urls
from support.patience import PATIENCE_S
from support.reviews import REQUEST, Team
from support.values import done

PROD = ("--namespace", "prod", "--group", "G")
STEPS = ("--steps", "50", "--pause", "1")


def id_in(text):
    return re.search(r"change-\d+", text)[0]


def from_now(minutes):
    """The clock of the server has stopped earlier, so a test advances it by minutes more than this."""
    return (datetime.now(UTC) + timedelta(minutes=minutes)).isoformat()


@pytest.fixture
def server():
    with stopped.server(auth=True, password=ADMINISTRATOR_PASSWORD) as running:
        yield running


@pytest.fixture
def team(server):
    return Team(server.port)


@pytest.fixture
def admin(team):
    """The template ``app`` in the unprotected namespace uses the secret ``pw``, which has two versions."""
    admin = log_in(team, "nacos")
    for text in (b"first", b"second"):
        admin.ok("value", "set", "pw", "--secret", stdin=text)
    admin.ok("value", "set", "unused", "1")
    for content in ("a=${{ pw }}", "b=${{ pw }}"):
        admin.ok("config", "set", "app", content, "--values", "--type", "properties", "--description", "kept")
    return admin


@pytest.fixture
def meanwhile(monkeypatch):
    """Actions of others. A command that waits runs the next one instead of each of its pauses."""
    actions = []

    async def refresh(read):
        actions.pop(0)()
        return await read()

    monkeypatch.setattr(steps, "refresh", refresh)
    return actions


def allow_all_steps(commands, server, id):
    """Finish a rollout that has no clients."""
    for _ in range(10):
        server.advance(seconds=5)
        if (state := commands.run("changes", "show", id, "--json").json()["change"]["state"]) == "waiting":
            commands.ok("changes", "continue", id)
    assert state == "done"


@pytest.mark.thorough
def test_wrong_secret_reaches_one_application_and_apply_all(tmp_path):
    def wait_for(content):
        def read():
            return {ip: last for ip, _, last in map(str.split, printed.read_text().splitlines())}

        def is_so():
            clients = commands.run("config", "delivery", "app.properties", "--json").json()["clients"]
            return list(read().values()) == [content] * 4 and [it["isBehind"] for it in clients] == [False] * 4

        wait_until(is_so, PATIENCE_S, printed.read_text)

    printed, folder = tmp_path / "printed", tmp_path / "git"
    options = ("--steps", "5,25,100", "--pause", "2", "--wait")
    with nacos_core.testing.server() as server, printed.open("w") as output:
        commands = Commands(server.url)
        commands.ok("value", "set", "pool", "--secret", stdin=b"10")
        commands.ok("config", "set", "app.properties", "pool=${{ pool }}", "--values")
        command = [sys.executable, str(APPLICATIONS), server.url, "4"]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=output):
            wait_for("pool=10")
            result = commands.refused("value", "set", "pool", "--secret", *options, stdin=b"0", code=5)
            assert re.match(r"change-\d+ \(app.properties\): taken-back, step 1 of 3", result.splitlines()[-1])
            assert len({each.split()[0] for each in printed.read_text().splitlines() if each.endswith("=0")}) == 1
            assert "evidence: " in commands.ok("changes", "show", id_in(result))
            wait_for("pool=10")
            commands.ok("config", "export", "--folder", folder)
            next(folder.rglob("app.properties")).write_text("pool=${{ pool }}0")
            assert ": finished" in commands.ok("config", "apply", folder, *options).splitlines()[-1]
            wait_for("pool=100")


@pytest.mark.parametrize(
    ("words", "question", "before", "after"),
    [
        ("config set app c=${{pw}}", "config get app", "b=second", "c=second"),
        ("config set new 1 --create-only", "config get new", "", "1"),
        ("config rollback app {event}", "config get app", "b=second", "a=second"),
        ("value set pw --secret", "config get app", "b=second", "b=third"),
        ("value rollback pw {revision}", "config get app", "b=second", "b=first"),
        ("changes undo event-{event}", "config get app", "b=second", "a=second"),
    ],
)
@pytest.mark.thorough
@pytest.mark.confirms("replaces-content")
def test_write_in_steps_takes_effect_at_its_end(server, admin, words, question, before, after):
    event = admin.run("config", "history", "app", "--json").json()[0]["id"]
    revision = admin.run("value", "history", "pw", "--json").json()[1]["revision"]
    words = words.replace("{event}", event).replace("{revision}", str(revision))
    id = id_in(admin.ok(*words.split(), *STEPS, "-m", "my reason", stdin=b"third"))
    assert admin.run(*question.split()).out == before
    assert f"{id} " in admin.ok("changes", "--open")
    allow_all_steps(admin, server, id)
    assert admin.run(*question.split()).out == after
    assert "why: my reason" in admin.ok("changes", "show", id)
    assert ": finished" in admin.ok("changes", "wait", id)


@pytest.mark.confirms("replaces-content")
def test_person_pauses_and_aborts_by_any_form_of_id(admin):
    started = admin.run("value", "set", "pw", "--secret", *STEPS, "--json", stdin=b"third").json()
    id = started["changeId"]
    assert f"{id} (app): paused" in admin.ok("changes", "pause", f"rollout-{started['id']}")
    assert "has no review" in admin.refused("changes", "reject", id)
    assert f"Aborted {id}." in admin.ok("changes", "undo", id)
    assert "its state is aborted" in admin.refused("changes", "continue", id)
    assert "aborted" in admin.refused("changes", "wait", id, code=5)


@pytest.mark.parametrize(
    ("words", "text"),
    [
        ("config set app 1 --pause 5m", "--pause belongs to a rollout"),
        ("config set app 1 --tolerance 0", "--tolerance belongs to a rollout"),
        ("value set unused 2 --health-path /health", "--health-path belongs to a rollout"),
        ("config remove app --steps=", "it is empty"),
        ("config remove app --steps 25,5", "rising whole percentages"),
        ("config apply . --wait --one-by-one", "omit --one-by-one or --wait"),
        ("value set unused 2 --wait --dry-run", "omit --dry-run or --wait"),
        ("config apply . --steps 5 --one-by-one", "omit --one-by-one"),
        ("value set unused 2 --steps 5 --dry-run", "omit --dry-run"),
        ("config remove app --at 2999-01-01 --override now", "--override changes at once"),
        ("config remove app --at 2999-01-01 --draft", "--draft belongs to --review"),
        ("changes --group G", "give --config"),
    ],
)
def test_options_that_do_not_fit_send_nothing(words, text, monkeypatch):
    urls = record_urls(monkeypatch)
    with stopped.server() as server:
        assert (text in Commands(server.url).refused(*words.split(), code=2), urls) == (True, [])


@pytest.mark.confirms("replaces-content")
def test_conditions_and_older_servers_refuse_steps(admin, monkeypatch):
    listed = admin.ok("changes")
    assert "already exist" in admin.refused("config", "set", "app", "1", "--create-only", *STEPS)
    assert "md5" in admin.refused("config", "set", "app", "1", "--cas", "0" * 32, *STEPS)
    assert "nothing to roll out" in admin.refused("config", "remove", "app", *STEPS)
    assert "no event 999" in admin.refused("config", "rollback", "app", 999, *STEPS)
    admin.refused("value", "set", "pw", "--secret", "--revision", 999, *STEPS, stdin=b"third")
    monkeypatch.setattr(steps, "CHANGE_PATH", "/nacos/v3/admin/unknown")
    for words in ("config set app 1", "config remove app", "value remove unused", f"changes undo {id_in(listed)}"):
        assert "this server has no --steps" in admin.refused(*words.split(), *STEPS)
    assert admin.ok("changes") == listed


@pytest.mark.thorough
@pytest.mark.confirms("replaces-content")
def test_rollback_in_steps_asks_before_it_drops_a_reference(server, admin):
    admin.ok("config", "set", "db", "pw=retired")
    admin.ok("config", "set", "db", "pw=${{ pw }}", "--values")
    rollback = ("config", "rollback", "db", admin.run("config", "history", "db", "--json").json()[0]["id"], *STEPS)
    assert "--no-values" in admin.refused(*rollback)
    admin.ok("config", "remove", "db")
    assert "--no-values" in admin.refused(*rollback)
    allow_all_steps(admin, server, id_in(admin.ok(*rollback, "--no-values")))
    assert admin.ok("config", "get", "db") == "pw=retired"


@pytest.mark.thorough
@pytest.mark.confirms("replaces-content")
def test_user_who_may_only_write_a_value_follows_its_steps(server, team, admin, meanwhile):
    team.add("rotator")
    admin.ok("permission", "add", "role-rotator", "public:*:value/pw", "w")
    meanwhile += [lambda: server.advance(seconds=5)] * 10
    words = ("value", "set", "pw", "--secret", *STEPS, "--wait")
    assert ": waiting" in log_in(team, "rotator").refused(*words, stdin=b"third", code=6)


@pytest.mark.confirms("replaces-content")
def test_writes_name_their_changes_for_timeline_and_undo(admin, monkeypatch):
    assert admin.run("config", "set", "app", "b=${{ pw }}2").err == "", "scripts get no new output"
    monkeypatch.setattr(printer.Printer, "hint", printer.Printer.note)
    published = admin.run("config", "set", "app", "c=${{ pw }}")
    assert re.fullmatch(r"[0-9a-f]{32}\n", published.out)
    ids = [id_in(published.err), id_in(admin.ok("value", "set", "pw", "--secret", stdin=b"third"))]
    admin.ok("config", "set", "app2", "1")
    assert "filled in app " in admin.ok("changes", "show", ids[1])
    ids.append(admin.run("config", "remove", "app", "--json").json()["changeId"])
    assert admin.run("config", "remove", "app", "--json").json() == {"removed": True, "state": "unchanged"}
    assert [each.split()[0] for each in admin.ok("changes", "--config", "app").splitlines()[1:4]] == ids[::-1]
    assert admin.run("changes", "--config", "app", "--group", "other", "--json").json() == []
    assert "changed since" in admin.refused("changes", "undo", ids[0], "--dry-run")
    assert "Nothing was changed" in admin.ok("changes", "undo", ids[2], "--dry-run")
    admin.refused("config", "get", "app")
    undo = admin.run("changes", "undo", ids[2], "--json").json()["changeId"]
    assert f"(taken back by {undo})" in admin.ok("changes", "show", ids[2])


@pytest.mark.thorough
def test_draft_is_amended_submitted_shown_and_approved(team, meanwhile):
    meanwhile.append(lambda: None)
    ann, bob = log_in(team, "ann"), log_in(team, "bob")
    id = id_in(
        ann.refused("config", "set", "a.yaml", "threads: 2", *PROD, "--review", "why", "--draft", "--wait", code=6)
    )
    ann.ok("config", "set", "a.yaml", "threads: 3", *PROD, "--request", id)
    assert ann.ok("changes", "submit", id) == f"{id}: open\n"
    shown = bob.ok("changes", "show", id)
    assert "\n+threads: 3" in shown
    assert f"changes show {id}" in bob.refused("changes", "approve", id, code=2)
    revision = re.search(r"revision: (\d+)", shown)[1]
    assert bob.ok("changes", "approve", id, "--revision", revision) == f"{id}: applied\n"
    admin = log_in(team, "nacos")
    admin.ok("changes", "undo", id, "--override", "incident")
    assert "nacos (override)" in admin.ok("changes", "--limit", 1)


@pytest.mark.thorough
def test_wait_follows_review_time_and_steps(server, team, meanwhile):
    meanwhile += [lambda: None, lambda: done(team.bob.approve(1)), lambda: server.advance(seconds=601)]
    meanwhile += [lambda: server.advance(seconds=5)] * 10
    options = (*PROD, *STEPS, "--review", "bigger pool", "--at", from_now(5), "--wait")
    lines = log_in(team, "ann").refused("config", "set", "a.yaml", "threads: 2", *options, code=6).splitlines()
    assert len(set(map(id_in, lines))) == 1
    assert [re.search(r": (\w+)", each)[1] for each in (*lines[1:3], lines[-1])] == ["open", "scheduled", "waiting"]
    assert "why: bigger pool" in log_in(team, "bob").ok("changes", "show", id_in(lines[0]))


@pytest.mark.thorough
@pytest.mark.parametrize(("decision", "code", "state"), [("approve", 0, "done"), ("reject", 5, "rejected")])
def test_wait_ends_with_the_decision(team, meanwhile, decision, code, state):
    meanwhile += [lambda: team.bob.do("POST", f"{REQUEST}/{decision}", id=1, revision=1), lambda: None]
    printed = log_in(team, "ann").run("config", "remove", "a.yaml", *PROD, "--review", "why", "--wait", "--json")
    assert (printed.code, json.loads(printed.out.splitlines()[-1])["change"]["state"]) == (code, state)


@pytest.mark.thorough
def test_time_needs_no_login_without_authentication():
    with stopped.server(seeds={"configs": {"a": "1"}}) as server:
        commands = Commands(server.url)
        commands.ok("config", "set", "a", "2", "--at", from_now(5))
        id = id_in(commands.ok("config", "set", "b", "2", "--at", from_now(5)))
        assert commands.ok("changes", "withdraw", id) == f"{id}: withdrawn\n"
        assert commands.ok("config", "get", "a") == "1"
        server.advance(seconds=601)
        assert (commands.ok("config", "get", "a"), commands.run("config", "get", "b").code) == ("2", 1)


@pytest.mark.confirms("replaces-content")
def test_time_needs_no_review_outside_protection(server, admin, meanwhile):
    meanwhile += [lambda: None, lambda: server.advance(seconds=601), lambda: None]
    lines = admin.ok("value", "set", "pw", "--secret", "--at", from_now(5), "--wait", stdin=b"third").splitlines()
    assert (": scheduled for" in lines[1], lines[-1].endswith(": done")) == (True, True)
    assert admin.ok("config", "get", "app") == "b=third"
    assert "is protected" in admin.refused("config", "remove", "a.yaml", *PROD, "--at", from_now(60))
