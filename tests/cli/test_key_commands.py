"""`config key`, and the version that `config rollback` names."""

import re
import shlex

import pytest

from nacos_core import cli
from support import stopped
from support.terminals import type_in

SCRIPT = "stdin stdout stderr"
CONTENT = "db:\n  pool: 5\n  name: x\n  password: Xk29fjq81z\n"


@pytest.fixture
def server(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with stopped.server() as running:
        monkeypatch.setenv("NACOS_CORE_SERVER", running.url)
        running.config.publish("a.yaml", CONTENT)
        yield running


def run(line, stdin=""):
    return type_in(f"config key {line}", stdin, piped=SCRIPT)


def test_script_never_gets_a_mask_for_a_value(server):
    assert run("get a.yaml db.pool") == (0, "5", "")
    for options in ("", "--json"):
        refused = run(f"get a.yaml db.password {options}")
        assert (refused.code, refused.out, "--reveal" in refused.err) == (1, "", True)
    assert type_in("config key get a.yaml db.password")[:2] == (0, "******\n")
    assert run("get a.yaml db.password --reveal") == (0, "Xk29fjq81z", "")
    assert ("Xk29" in run("list a.yaml").out, "Xk29" in run("list a.yaml --reveal").out) == (False, True)
    assert run("set a.yaml db.password '******'").code == 1
    assert run("get a.yaml db.pol")[:2] == run("remove a.yaml db.pol")[:2] == (1, "")


def test_reference_is_printed_with_a_note_and_an_alias_as_its_value(server):
    type_in("value set host db1")
    type_in("config set a.yaml --values 'a: ${{ host }}\nb: &x 1\nc: *x'")
    assert ("filled in" in run("get a.yaml a").err, run("get a.yaml c")) == (True, (0, "1", ""))


@pytest.mark.parametrize(
    "value",
    [
        "-1",
        pytest.param("", marks=pytest.mark.confirms("empties")),
        "007",
        pytest.param("no", marks=pytest.mark.confirms("type-changes")),
        "a: b",
        "#x",
        "中文",
        "a\nb\n",
        "- a",
        "\x1b[2J",
    ],
)
def test_value_reads_back_as_it_was_given(server, value):
    assert run(f"set a.yaml db.name '{value}' db.new '{value}'").code == 0
    assert run("get a.yaml db.name").out == run("get a.yaml db.new").out == value
    assert "\x1b" not in type_in("config key list a.yaml").out + type_in("config key get a.yaml db.name").out


def test_several_keys_are_one_change_with_a_way_back(server):
    done = type_in("config key set a.yaml db.pool 30 db.size 2 --remove db.name -m 'more load'")
    assert server.config.get("a.yaml").text == "db:\n  pool: 30\n  password: Xk29fjq81z\n  size: 2\n"
    assert ("-  pool: 5\n" in done.out, "Xk29" in done.out) == (True, False)
    id = re.search(r"`nacos-core changes undo (change-\d+)", done.err)[1]
    history = run("history a.yaml db.pool").out.splitlines()
    assert (history[1].split()[:3], history[1].endswith("more load")) == ([id, "5", "30"], True)
    assert history[-1].startswith("This reaches back to ")
    assert run("remove a.yaml db.pool db.size --dry-run --json").json()["state"] == "checked"
    assert run("remove a.yaml db.pool db.size --json").json()["changeId"] != id


def test_spelling_decides_on_the_type(server):
    run("set a.yaml db.pool 6 --as text")
    run("""set a.yaml db.name '["a", 1]' --as json""")
    assert [each["type"] for each in run("list a.yaml --json").json()] == ["text", "list", "text"]


AWKWARD = """\
hosts:
  - a # first
  - {b: 1}
base: &n 5
copy: *n
block: |+
  one

none:
empty: ''
dash: '-'
section: {}
"""


def test_get_followed_by_set_changes_no_byte(server):
    server.config.publish("a.yaml", AWKWARD)
    for key in (each["key"] for each in run("list a.yaml --json").json()):
        value = run(f"get a.yaml {key}").out
        substituted = shlex.quote(value.rstrip("\n"))
        for done in (run(f"set a.yaml {key} -", value), run(f"set a.yaml {key} {substituted}")):
            assert (key, done.code, "is unchanged" in done.out) == (key, 0, True)
    assert server.config.get("a.yaml").text == AWKWARD


@pytest.mark.sweep(4)
@pytest.mark.parametrize(
    ("words", "answer", "line"),
    [
        ("version 1.10", "y", "version: 1.10"),
        ("version 1.10", "", None),
        ("version 1.10 --as text", None, 'version: "1.10"'),
        ("pool 1O", "n", None),
        ("pool 1O --yes", None, None),
        ("pool 1O --force", None, "pool: 1O"),
        ("debug false --as boolean", None, "debug: false"),
        ("debug false", "y", 'debug: "false"'),
        ("minIdle 7", "y", "min-idle: 7"),
        ("minIdle 7 --exact", None, "minIdle: 7"),
        ("pool 6", None, "pool: 6"),
    ],
)
def test_terminal_asks_before_a_doubtful_write(server, words, answer, line):
    before = 'version: 1.9\npool: 5\ndebug: "flase"\nmin-idle: 1\n'
    server.config.publish("a.yaml", before)
    done, after = type_in(f"config key set a.yaml {words}", f"{answer}\n"), server.config.get("a.yaml").text
    assert ("[y/N" in done.err, done.code) == (answer is not None, 0 if line else 1)
    assert line in after.splitlines() if line else after == before


def test_script_gets_the_objection_and_no_question(server):
    for options in ("", "--dry-run"):
        done = run(f"set a.yaml db.pool 0.12345678901234567891 {options}")
        assert (done.code, "--as text" in done.err, "[y/N" in done.err) == (1, True, False)
    assert "+  pool: 0.12345678901234567891" in done.out
    assert server.config.get("a.yaml").text == CONTENT


def test_items_are_added_and_removed(server):
    server.config.publish("a.yaml", "hosts:\n  - a # first\n  - b\nurl: ${hosts}\n")
    lines = ("add-item a.yaml hosts c d", "remove-item a.yaml hosts b", "remove-item a.yaml hosts --index 1")
    assert [run(each).code for each in (*lines, "add-item a.yaml hosts z --index 0")] == [0, 0, 0, 0]
    assert (run("remove-item a.yaml hosts b").code, run("remove-item a.yaml hosts").code) == (1, 2)
    assert type_in("config key remove a.yaml hosts", "n\n").code == 1
    assert server.config.get("a.yaml").text == "hosts:\n  - z\n  - a # first\n  - d\nurl: ${hosts}\n"


def test_secret_comes_from_stdin_or_a_file(server, tmp_path):
    (tmp_path / "secret").write_text("two\nlines\n")
    done = run("set a.yaml db.password - db.secret --file secret", "Hunter2x\n")
    assert (done.code, "Hunter2x" in done.out + done.err) == (0, False)
    assert [each["value"] for each in run("list a.yaml --reveal --json").json()[2:]] == ["Hunter2x", "two\nlines"]
    assert run("set a.yaml db.password -").code == 2, "an unset variable of a pipeline"


def test_value_from_stdin_is_not_printed_under_a_misspelled_key(server):
    done = run("set a.yaml db.pasword -", "Hunter2x\n")
    assert (done.code, "Hunter2x" in done.out + done.err, "is not masked" in done.err) == (0, False, True)


@pytest.mark.sweep(3)
@pytest.mark.parametrize("options", ["", "--json", "--dry-run", "--dry-run --json"])
@pytest.mark.parametrize("source", ["-", "--file secret"])
@pytest.mark.parametrize(
    "value",
    ["Hunter2x", pytest.param("mysql://Hunter2x:Xk29fjq81z@db/shop", marks=pytest.mark.confirms("plain-secret"))],
)
def test_value_from_a_file_or_stdin_is_in_no_output(server, tmp_path, value, source, options):
    (tmp_path / "secret").write_text(value)
    for pool in (6, 7):  # the second time, the value is an unchanged line beside the change
        done = run(f"set a.yaml db.pool {pool} db.jwt {source} {options}", value)
        assert (done.code, "Hunter2x" in done.out + done.err) == (0, False)
    assert (value in server.config.get("a.yaml").text) is ("--dry-run" not in options)
    done = type_in(f"value set jwt - {options}", value, piped=SCRIPT)
    assert (done.code, "Hunter2x" in done.out + done.err) == (0, False)


@pytest.mark.parametrize("words", ["", "a", "a=Hunter2 b=2", "a 1 Hunter2", "a 1 a 2", "a - b -", "a 1 --file f"])
def test_wrong_usage_changes_and_quotes_nothing(server, capsys, words):
    with pytest.raises(SystemExit, match="2"):
        cli.main(["config", "key", "set", "a.yaml", *words.split()])
    assert ("Hunter2" in capsys.readouterr().err, server.config.get("a.yaml").text) == (False, CONTENT)


def test_keys_are_completed_but_not_values(server, capsys, monkeypatch):
    def offer(line):
        monkeypatch.setenv("COMP_WORDS", f"nacos-core config key {line}")
        monkeypatch.setenv("COMP_CWORD", str(line.count(" ") + 3))
        assert cli.main([]) == 0
        return capsys.readouterr().out.replace("plain,", "").split()

    monkeypatch.setenv("_NACOS_CORE_COMPLETE", "bash_complete")
    monkeypatch.setattr("nacos_core.cli.shared.remote._COMPLETION_SECONDS", 60)
    assert offer("get a.yaml db.n") == offer("set a.yaml db.pool 1 db.n") == ["db.name"]
    assert offer("set a.yaml db.pool db.n") == []


def test_rollback_names_the_version_that_it_publishes(server):
    server.config.publish("a.yaml", "pool: 12")
    done = type_in("config rollback a.yaml change-2", "y\n")
    assert "Publish a.yaml as it was before change-2?" in done.err
    assert "published a.yaml of group DEFAULT_GROUP as it was before change-2" in done.out
    assert "already as change-1 created it" in type_in("config rollback a.yaml change-1 -y").out
    assert "as it was before change-3" in type_in("config rollback a.yaml change-3 -y --steps 25,100").err
