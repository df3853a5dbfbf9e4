"""Each reader gets the names that it uses, and a refusal names exactly the codes that a write needs."""

import pickle

import msgspec
import pytest

import nacos_core
from nacos_core.cli import main
from nacos_core.client.errors import refine
from nacos_core.common.objections import Objection, list_lines
from nacos_core.common.wording import HTTP, PYTHON, Parameter, action
from nacos_core.results.receipts import Receipt
from objections.tables import KEYS, TOMORROW
from support import stopped
from support.commands import Commands
from support.patience import PATIENCE_S
from support.wire.client import call_http

TWO_MISTAKES = "a: ${{ b }}\n<<<<<<< ours\n=======\n>>>>>>> theirs\n"
"""As a text, this has no error of syntax."""


@pytest.fixture
def server():
    with stopped.server() as running:
        yield running


@pytest.fixture
def client(server):
    with server.client(request_timeout_seconds=PATIENCE_S) as opened:
        yield opened


def refuse(write, kind=nacos_core.NacosCoreError):
    with pytest.raises(kind) as raised:
        write()
    return raised.value


@pytest.mark.parametrize(
    ("mention", "in_python", "over_http"),
    [
        (Parameter("type"), "`type`", "--type"),
        (Parameter("dry_run", True), "dry_run=True", "--dry-run"),
        (Parameter("values", False, query="values=false"), "values=False", "--no-values (parameter values=false)"),
        (Parameter("port", 0), "port=0", "--port 0"),
        (Parameter("name", "a b"), 'name="a b"', "--name 'a b'"),
        (Parameter("force", ("a", "b")), 'force=["a", "b"]', "--force=a,b"),
        (Parameter("version", None, "--all"), "version=None", "--all"),
        (action("changes undo", "change-7"), 'changes.undo("change-7")', "`nacos-core changes undo change-7`"),
        (action("login", context="c"), "`nacos-core login --context c`", "`nacos-core login --context c`"),
    ],
)
def test_readers_spell_a_mention(mention, in_python, over_http):
    sent = msgspec.json.encode(Objection.of("empties", t"see {mention}"))
    for message in (t"see {mention}", msgspec.json.decode(sent, type=Objection)):
        assert (PYTHON.render(message), HTTP.render(message)) == (f"see {in_python}", f"see {over_http}")


def test_objection_names_the_argument_or_the_option(server, client):
    client.config.set("k.yaml", "pool: 5\n")
    assert "give the type with `type`" in str(
        refuse(lambda: client.config.set("a", "hello", schema='{"type":"object"}'))
    )
    (objection,) = refuse(lambda: client.keys.set("k.yaml", "pool", "many")).objections
    assert objection.remedy.endswith("name its new type with `spelling`")
    refused = Commands(server.url).run("config", "key", "set", "k.yaml", "pool", "many", "--json")
    assert "name its new type with --as" in refused.err
    assert "name its new type with --as" in refused.out


def test_stored_text_that_looks_like_an_option_stays(server, client):
    client.config.set("k.yaml", "--force: 5\n")
    assert "the type of --force changes" in str(refuse(lambda: client.keys.set("k.yaml", "--force", "many")))


@pytest.mark.parametrize("way", ["set", "publish", "embedded"])
def test_refusal_in_the_log_names_the_argument(server, client, way):
    client.values.set("n", "1")
    client.config.set("t", "${{ n }}", values=True)
    write = {"set": client.config.set, "publish": client.config.publish, "embedded": server.config.publish}[way]
    error = refuse(lambda: write("t", "plain"))
    assert "publish it with values=False" in str(error)
    assert error.diagnostic.code == "is-template"
    assert pickle.loads(pickle.dumps(error)).diagnostic == error.diagnostic


def test_refusal_in_the_log_names_the_option_and_the_parameter(server, client):
    client.values.set("n", "1")
    client.config.set("t", "${{ n }}", values=True)
    assert "publish it with --no-values to end" in Commands(server.url).refused("config", "set", "t", "plain")
    form = {"dataId": "t", "group": "DEFAULT_GROUP", "content": "plain"}
    answer = call_http(server.port, "POST", "/nacos/v1/cs/configs", form=form)
    assert answer.text.startswith("caused: ")  # as for every client of Nacos
    assert "--no-values (parameter values=false)" in answer.text


def test_note_of_a_request_names_the_method(client):
    change = client.config.set("a", "1", at=TOMORROW)
    assert change.note.startswith(f'{change.id} is scheduled; changes.withdraw("{change.id}") cancels it')
    assert [(each.code, each.severity) for each in change.diagnostics] == [("submitted", "note")]


def test_refusal_names_the_needed_codes_and_no_others(server, client):
    error = refuse(lambda: client.config.set("a", TWO_MISTAKES, force=["conflict-marks", "empties"]))
    assert [each.code for each in error.objections] == ["unfilled-reference"]
    assert str(error).endswith('force=["conflict-marks", "unfilled-reference"]')
    commands = Commands(server.url)
    refusal = commands.refused("config", "set", "a", TWO_MISTAKES, "--force=conflict-marks,empties")
    assert refusal.rstrip().endswith("--force=conflict-marks,unfilled-reference")
    form = {"dataId": "a", "groupName": "DEFAULT_GROUP", "content": TWO_MISTAKES, "force": "conflict-marks,empties"}
    answer = call_http(server.port, "POST", "/nacos/v3/admin/cs/config", form=form, headers={"Nacos-Receipt": ""})
    assert answer.json["message"].endswith("(parameter force=conflict-marks,unfilled-reference)")
    commands.ok("config", "set", "a", TWO_MISTAKES, "--force=conflict-marks", "--force=unfilled-reference")


def test_force_takes_no_argument_as_its_code(server):
    Commands(server.url).ok("config", "set", "--force", "a", "text")
    assert server.config.get("a").text == "text"


@pytest.mark.parametrize(
    ("words", "hint"),
    [
        ("set a --force invalid-syntax", "as in --force=invalid-syntax"),
        ("set a --force empties,loses-keys", "as in --force=empties,loses-keys"),
        ("set a 1 --dry-run", "key set DATA_ID KEY VALUE --dry-run"),
        ("apply . --dry-run", "config plan FOLDER"),
    ],
)
def test_slip_in_an_option_leads_to_no_write(server, capsys, words, hint):
    with pytest.raises(SystemExit) as left:
        main(["config", *words.split(), "--server", server.url])
    assert (left.value.code, hint in capsys.readouterr().err, server.config.get("a")) == (2, True, None)


@pytest.mark.parametrize(
    ("option", "problem"),
    [("--force=invalid-sintax", "did you mean invalid-syntax?"), ("--force=", "empty"), ("--force=true", "no code")],
)
def test_wrong_code_is_a_wrong_usage(server, capsys, option, problem):
    with pytest.raises(SystemExit) as left:
        main(["config", "set", "a.yaml", "a: [", option, "--server", server.url])
    assert (left.value.code, problem in capsys.readouterr().err, server.config.get("a.yaml")) == (2, True, None)


def test_wrong_code_in_python_is_refused(client):
    error = refuse(lambda: client.config.set("a.yaml", KEYS, force=["invalid-sintax"]), nacos_core.SettingsError)
    assert "did you mean invalid-syntax?" in str(error)


def test_long_list_shows_each_code():
    """The answer to a question confirms the codes of all objections."""
    many = [Objection("omits-files", f"file {number}") for number in range(30)]
    *shown, rest = list_lines([*many, Objection("plain-secret", "a password")])
    assert (shown[-1].code, rest) == ("plain-secret", "there are 20 more objections")


def test_texts_of_an_earlier_node_are_shown(client):
    objection = {"code": "stray-file", "text": "a.bak looks like a backup", "remedy": "delete it"}
    error = refine(nacos_core.ServerRefused("", 20422, {"objections": [objection]}), None)
    assert str(error).startswith("a.bak looks like a backup: delete it. Nothing was written")
    assert (error.codes, error.objections[0].severity) == (["stray-file"], "objection")
    assert client.config.set("a", "1", force=error.codes).state == "done"
    meeting = {"id": "change-1", "item": "public/G/a", "effect": "aborts", "text": "it ends"}
    receipt = msgspec.convert({"id": "", "state": "done", "warnings": ["it ends"], "meetings": [meeting]}, Receipt)
    assert [str(each) for each in (*receipt.diagnostics, *receipt.meetings)] == ["it ends", "it ends"]
