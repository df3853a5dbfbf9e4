"""Schedules and applies of folders are compared with the changes that are already open."""

import re

import pytest

from features.changes.review.wire.test_review import OLD, in_seconds
from features.naming.process.test_history_and_callers import Application
from nacos_core.system.clock import timestamp
from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD
from support.commands import Commands
from support.reviews import Team, id_of
from support.values import done, publish_template, served, set_value

STEPS = ("--steps", "25,100", "--pause", "10m")


@pytest.fixture
def server():
    with stopped.server(auth=True, password=ADMINISTRATOR_PASSWORD) as running:
        yield running


@pytest.fixture
def team(server):
    return Team(server.port)


class Pipeline(Commands):
    def __init__(self, server, folder, user="ann"):
        super().__init__(f"127.0.0.1:{server.port}", "--username", user, "--password", f"password of {user}")
        self.folder = folder
        (folder / "configs").mkdir(exist_ok=True)

    def commit(self, discount=0, **contents):
        for each in self.folder.glob("configs/*"):
            each.unlink()
        for name, content in contents.items():
            (self.folder / f"configs/{name}.yaml").write_text(content)
        (self.folder / "values.yaml").write_text(f'discount: "{discount}"')
        return self

    def apply(self, *options):
        return self.run("config", "apply", self.folder, "--prune", "--yes", *options)

    def list_open(self):
        return [each["changeId"] for each in self.run("changes", "--open", "--json").json()]

    def read(self):
        return self.ok("config", "get", "a.yaml").strip(), self.ok("value", "get", "discount").strip()


@pytest.fixture
def ann(server, team, tmp_path):
    team.accounts.permit("ann", "public:*:value/key", "u")
    pipeline = Pipeline(server, tmp_path)
    assert pipeline.commit(a="sale: off").apply().code == 0
    return pipeline


def at(seconds):
    return "--at", timestamp(in_seconds(seconds))


def pass_steadily(server, seconds):
    """A rollout takes a larger jump for a pause of its member."""
    for _ in range(seconds):
        server.advance(seconds=1)


def find_id(text):
    return re.search(r"change-\d+", text)[0]


def test_sale_begins_and_ends(server, ann):
    ann.ok("config", "set", "price.yaml", "less: ${{ discount }}", "--values")
    for seconds, state, discount in ((1000, "on", 50), (2000, "off", 0), (3000, "over", 5)):
        ann.ok("value", "set", "discount", discount, *at(seconds))
        said = ann.ok("config", "set", "a.yaml", f"sale: {state}", *at(seconds))
    assert "it builds on change-" in said
    assert "-sale: off\n" in ann.ok("changes", "show", find_id(said))
    assert ann.ok("changes", "--open").count("scheduled for 20") == 6
    server.advance(seconds=500)
    for expected in (("sale: on", "50"), ("sale: off", "0"), ("sale: over", "5")):
        assert "outdated" not in ann.ok("changes", "--open")
        server.advance(seconds=1000)
        assert ann.read() == expected


@pytest.mark.sweep(1)
@pytest.mark.parametrize(
    "kind",
    [
        pytest.param(("config", "set", "a.yaml"), marks=pytest.mark.confirms("invalid-syntax")),
        ("value", "set", "discount"),
    ],
    ids=str,
)
@pytest.mark.confirms("ends-change")
def test_known_conflict_is_refused_with_the_id(ann, kind):
    first = find_id(ann.ok(*kind, "1", *(time := at(2000))))
    for options in (time, at(1000)):
        assert first in ann.refused(*kind, "2", *options)
    second = find_id(ann.ok(*kind, "2", *at(3000)))
    assert second in ann.refused("changes", "schedule", first, *at(4000))
    assert first in ann.refused("changes", "schedule", second, *at(1000))
    ann.ok("changes", "withdraw", first)
    assert f"{second} comes before this change, but is outdated" in ann.refused(*kind, "3", *at(5000))


@pytest.mark.confirms("ends-change")
def test_secret_that_changes_between_two_schedules_is_not_overwritten(server, ann):
    setting = ("value", "set", "key", "--secret")
    ann.ok(*setting, stdin=b"first-text")
    ann.ok(*setting, *at(1000), stdin=b"second-text")
    last = find_id(ann.ok(*setting, *at(2000), stdin=b"third-text"))
    server.advance(seconds=1500)
    assert f"{last} is scheduled for" in ann.run(*setting, stdin=b"emergency").err
    server.advance(seconds=1000)
    assert ann.ok("value", "get", "key", "--reveal").strip() == "emergency"


def test_reviewed_templates_and_values_build_on_each_other(server, team):
    def terms(seconds):
        return {"review": "open", "changeMessage": "sale", "reviewAt": in_seconds(seconds)}

    done(set_value(team.ann, "discount", "0"))
    answers = [
        set_value(team.ann, "discount", "50", **terms(1000)),
        publish_template(team.ann, "less: ${{ discount }}", **terms(2000)),
        set_value(team.ann, "discount", "0", **terms(3000)),
        team.ann.publish(OLD, values="false", **terms(4000)),
        set_value(team.ann, "discount", "7", **terms(5000)),
    ]
    for each in reversed(answers):
        done(team.bob.approve(id_of(each)))
    server.advance(seconds=1500)
    for expected in ("less: 50", "less: 0", OLD, OLD):
        server.advance(seconds=1000)
        assert served(team.bob) == expected
    assert {team.bob.state(id_of(each)) for each in answers} == {"applied"}


@pytest.mark.sweep(1)
@pytest.mark.parametrize("kind", [pytest.param("steps", marks=pytest.mark.confirms("ends-change")), "time", "review"])
def test_apply_is_opened_once_and_ends_with_its_revert(ann, kind):
    options = {"steps": STEPS, "time": at(1000), "review": ("--review", "sale")}[kind]
    ann.commit(50, a="sale: on", b="new: 1")
    assert [ann.apply(*options).code for _ in range(2)] == [0, 0]
    (id,) = ann.list_open()
    assert find_id(ann.apply(*options, "--json").out) == id
    ann.commit(a="sale: off")
    assert id in ann.refused("config", "plan", ann.folder, "--exit-code", code=5)
    assert (ann.apply(*options).code, ann.list_open()) == (0, [])
    ann.ok("config", "set", "a.yaml", "sale: later")
    shown = ann.ok("changes", "show", id).splitlines()
    assert {"-sale: off", "+sale: on", "+new: 1", "-0", "+50"} <= set(shown)


@pytest.mark.thorough
@pytest.mark.parametrize(
    "options",
    [pytest.param(STEPS, marks=pytest.mark.confirms("ends-change")), ("--review", "sale")],
    ids=["steps", "review"],
)
def test_next_commit_replaces_only_the_own_open_apply(server, ann, options):
    ann.commit(a="sale: on").apply(*options)
    (first,) = ann.list_open()
    assert ann.commit(a="sale: on", b="new: 1").apply(*options).code == 0
    (second,) = ann.list_open()
    bob = Pipeline(server, ann.folder, "bob").commit(a="sale: off")
    (shown,) = bob.run("config", "plan", bob.folder, "--json").json()["openChanges"]
    assert (shown["effect"], "only an apply by ann ends it" in shown["explanation"]) == ("blocking", True)
    refused = bob.apply()
    assert (first != second, refused.code, second in refused.err, ann.list_open()) == (True, 1, True, [second])


@pytest.mark.thorough
@pytest.mark.parametrize("options", [(), ("--steps", "50", "--pause", "20")], ids=["at once", "in steps"])
def test_scheduled_revert_builds_on_the_scheduled_commit(server, ann, options):
    assert ann.commit(50, a="sale: on", b="new: 1").apply(*at(1000), *options).code == 0
    assert ann.commit(a="sale: off").apply(*at(2000), *options).code == 0
    for expected in (("sale: on", "50"), ("sale: off", "0")):
        server.advance(seconds=1100), pass_steadily(server, 60)
        assert ann.read() == expected
    assert "b.yaml" not in ann.ok("config", "list")


@pytest.mark.thorough
def test_commits_that_only_add_or_remove_pass_with_steps(server, ann):
    assert "no client listens to DEFAULT_GROUP/b.yaml" in ann.commit(a="sale: off", b="new: 1").apply(*STEPS).err
    pass_steadily(server, 20)
    assert (ann.list_open(), "b.yaml" in ann.ok("config", "list")) == ([], True)
    removal = ann.commit(a="sale: off").apply(*STEPS, "--wait")
    assert (removal.code, "-new: 1" in ann.ok("changes", "show", find_id(removal.out))) == (0, True)


@pytest.mark.thorough
def test_broken_content_starts_no_rollout_unless_forced(ann):
    command = ("config", "set", "a.yaml", "db:\n  pool: 2\n host: one\n", *STEPS)
    for options in ((), at(1000)):
        assert "a.yaml is not valid yaml" in ann.refused(*command, *options)
    assert ann.list_open() == []
    ann.ok(*command, "--force")


def test_start_names_a_service_whose_clients_are_all_behind(server, team, ann):
    stuck = Application(server, token=team.accounts.token).register("orders", "127.0.0.1").listen("a.yaml")
    with stuck.connection:
        assert "no client of orders has the current" in ann.run("config", "set", "a.yaml", "sale: on", *STEPS).err


def test_minimum_for_nearest_first_is_listed(ann):
    ann.ok("naming", "nearest", "--min", 1)
    listed = ann.ok("changes", "--kind", "instance", "--user", "ann")
    assert "nearest first: minimum=1" in listed
    assert "naming nearest" in ann.refused("changes", "undo", find_id(listed))


@pytest.mark.thorough
def test_likely_mistakes_meet_objections(ann):
    printed = ann.run("config", "set", "bad.json", '{"a": ', "--namespace", "prdo")
    assert (printed.code, "not valid json" in printed.err, "no namespace prdo" in printed.err) == (1, True, True)
    assert ann.run("config", "set", "good.json", "{}").err == ""
    assert "white space" in ann.run("value", "set", "key", "--secret", stdin=b"hunter2 \r\n").err
    ann.ok("value", "set", "key", "--secret", stdin=b"hunter2")
    ann.ok("config", "set", "app.env", "KEY=${{ key }}", "--values")
    assert "dotenv-expand" in ann.run("value", "set", "key", "--secret", stdin=b"Pa$word9").err


@pytest.mark.thorough
def test_plan_warns_that_the_variable_does_not_select_a_namespace(ann, monkeypatch):
    monkeypatch.setenv("NACOS_CORE_NAMESPACE", "test")
    assert "does not limit a folder to test" in ann.commit(a="sale: on").run("config", "plan", ann.folder).err


def test_open_changes_are_hidden_from_a_user_without_permission(team, ann):
    ann.ok("config", "set", "a.yaml", "sale: on", *at(1000))
    ann.ok("value", "set", "discount", "5", *at(1000))
    seen = [user.do("GET", "/nacos/v3/admin/change/planned") for user in (team.bob, team.add("eve", prod="r"))]
    assert [len(each) for each in seen] == [2, 0]
