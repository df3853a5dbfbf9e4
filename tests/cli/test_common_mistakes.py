"""The wrong namespace, a forgotten word, a guessed command, and the search for a text."""

import json
import shlex

import pytest

import nacos_core
from nacos_core.client.administration.matches import find_lines
from support.commands import Commands
from support.patience import PATIENCE_S, wait_until
from support.terminals import type_in

PASSWORD = "a password of nine"
PAY = "host=old-db\npassword=old-db-secret\nsize=1\n"


@pytest.fixture
def server(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    monkeypatch.chdir(tmp_path)
    with nacos_core.testing.server(auth=True, password=PASSWORD) as running:
        monkeypatch.setenv("NACOS_CORE_SERVER", running.url)
        monkeypatch.setenv("NACOS_CORE_PASSWORD", PASSWORD)
        for namespace in ("shop", "vault"):
            run(f"namespace add {namespace}")
            running.config.publish("pay.properties", PAY, namespace=namespace)
        yield running


def run(line, code=0):
    """Run a command as a script, and return all that it has printed."""
    done = type_in(line, piped="stdin stdout stderr")
    assert done.code == code, done
    return done.out + done.err


def add_user(server, *permissions):
    with connect(server) as client:
        client.users.create("ann", PASSWORD)
        client.roles.grant("team", "ann")
        for resource, action in permissions:
            client.permissions.grant("team", resource, action)


def connect(server):
    return nacos_core.connect(server.url, username="nacos", password=PASSWORD, request_timeout_seconds=PATIENCE_S)


def test_missing_configuration_names_the_readable_places(server):
    server.config.publish("pay.properties", PAY, group="PAY")
    server.config.publish("pay.properties.old", PAY, group="OLD")
    places = "it exists in namespace public with group PAY, namespace shop, namespace vault\n"
    for command in ("get", "history", "delivery"):
        assert places in run(f"config {command} pay.properties", int(command != "delivery"))
    assert "is shop meant?" in run("config get pay.properties -n shpo", 1)
    assert "exists" not in run("config get other -n shop", 1) + run("config rollback pay.properties 999 -n shop", 1)
    add_user(server, ("shop:*:*", "r"), ("public:DEFAULT_GROUP:*", "r"))
    assert run("config get pay.properties --username ann", 1).endswith("; it exists in namespace shop\n")


def test_listener_in_the_wrong_namespace_is_named_without_an_alarm(server):
    with connect(server) as client, client.config.watch("pay.properties"), client.config.watch("pay-dev.properties"):
        wait_until(lambda: all(client.config.delivery(f"{it}.properties").clients for it in ("pay", "pay-dev")))
        printed = run("config delivery pay.properties")
        assert ("1 waiting" in printed, "received" in printed) == (True, False)
        assert json.loads(type_in("config delivery pay.properties --json").out)["clients"][0]["state"] == "waiting"
        waiting = "waiting for pay.properties in namespace public, which lacks it: 127.0.0.1"
        assert waiting in run("config delivery pay.properties -n shop")
        (note,) = [line for line in type_in("doctor").out.splitlines() if "listeners" in line]
        assert note.split()[0] == "note"
        assert note.endswith("in namespace public, which lacks it; it exists in namespace shop, namespace vault")
        run("status")
        add_user(server, ("shop:*:*", "r"))
        assert "public" not in run("config delivery pay.properties -n shop --username ann")
        assert "listeners" not in type_in("doctor -n shop --username ann").out


def test_doctor_judges_the_namespace(server):
    def judge(options):
        findings = json.loads(type_in(f"doctor --json {options}").out)[0]["findings"]
        return next(f"{each['outcome']}: {each['text']}" for each in findings if each["check"] == "namespace")

    assert judge("-n shop") == "ok: shop exists"
    assert judge("-n shpo").startswith("problem: there is no namespace shpo; is shop meant?")
    run("namespace add 7f3a --name Staging")
    assert "is 7f3a meant?" in judge("-n staging")
    server.config.publish("a", "1", namespace="files")
    run("naming register a 10.0.0.1:80 --persistent -n services --force")
    assert [judge(f"-n {each}")[:4] for each in ("files", "services")] == ["note"] * 2
    add_user(server, ("shop:*:*", "r"))
    assert {judge(f"-n {it} --username ann").replace(it, "") for it in ("vault", "vaults")} == {
        "problem: this user has no permission in : correct the id, or give the user one"
    }


@pytest.mark.sweep(2)
@pytest.mark.parametrize(
    "line",
    [
        "config set a 1",
        "config set a 1 --review why",
        "config gray start a 1 --percent 5",
        "config import all.zip",
        "value set a 1",
        "naming register a 10.0.0.1:80 --persistent",
        "naming nearest --min 2",
        "ai publish prompt prompt.md",
    ],
)
def test_write_to_an_unknown_namespace_asks_a_person_and_fails_a_script(server, tmp_path, line):
    (tmp_path / "prompt.md").write_text("Hello")
    run("config export all.zip -n shop")
    before = run("changes --json")
    refused = type_in(f"{line} -n shpo", "n\n")
    assert (refused.code, "is shop meant?" in refused.err, "[y/N]" in refused.err) == (1, True, True)
    assert run("changes --json") == before
    assert "namespace shpo" in run(f"{line} -n shpo", 1)
    for namespace, options, answers in (("agreed", "", "y\n"), ("forced", "--force", "")):
        done = type_in(f"{line} -n {namespace} {options}", answers)
        assert (done.code, "[y/N]" in done.err) == (0, bool(answers)), done
    assert "[y/N]" not in type_in(f"{line} -n vault").err


def test_apply_creates_the_namespace_that_its_folder_names(server, tmp_path):
    (folder := tmp_path / "namespaces/shpo/configs").mkdir(parents=True)
    (folder / "a.yaml").write_text("a: 1\n")
    assert "shop meant" not in run("config apply . --yes")
    assert "shpo" in run("namespace list")


@pytest.mark.sweep(3)
@pytest.mark.parametrize(
    ("old", "new", "asks"),
    [
        (PAY, "size=2", True),
        (PAY, "size: 2", True),
        ('{"a": 1, "b": 2}', "a=2", True),
        ("a=1", "b=2", True),
        ("a=1\n", "a=2", False),
        ("b2xk", "bmV3ZXI=", False),
        (PAY, "a=1\nb=2", False),
    ],
)
def test_one_line_replaces_other_settings_only_with_consent(server, old, new, asks):
    server.config.publish("a", old)
    line, objection = f"config set a {shlex.quote(new)}", "this one line replaces"
    done = type_in(line, "n\n")
    assert (server.config.get("a").text, objection in done.err) == (old if asks else new, asks)
    assert (objection in run(line, int(asks)), server.config.get("a").text) == (asks, old if asks else new)
    assert (objection in run(f"{line} --yes", int(asks))) == asks
    assert (objection in run(f"{line} --force=replaces-content"), server.config.get("a").text) == (False, new)


def test_search_shows_masked_lines_and_other_uses(server):
    run("value set db.host old-db -n shop")
    done = type_in("config list --content old-db -n shop")
    assert done.out.endswith("pay.properties\n    1  host=old-db\n    2  password=******\n")
    assert ("too: vault." in done.err, "too: db.host." in done.err) == (True, True)
    (found,) = json.loads(run("config list --content '*size*1*' -n shop --json"))
    assert found["lines"] == [{"number": 3, "text": "size=1"}]
    assert "host=" not in run("config list --content old-db -n shop")


def test_search_confirms_no_secret_to_a_viewer(server):
    add_user(server, ("shop:*:*", "v"), ("public:*:*", "r"))
    for place in ("shop", "public"):
        right, wrong = (
            type_in(f"config list --content {it} -n {place} --username ann") for it in ("db-secret", "db-x")
        )
        assert right == wrong


def test_matching_lines_keep_their_numbers_after_a_long_secret():
    content = f"key: |\n  one\n  old two\nb: 1\nhost: old\nlong: {'x' * 500}old{'y' * 500}\n"
    lines = find_lines(content, content.replace("|\n  one\n  old two", "******"), "old")
    assert [(each.number, each.text) for each in lines[:2]] == [(3, "key: ******"), (5, "host: old")]
    assert lines[2].text == f"...{'x' * 50}old{'y' * 147}..."


@pytest.mark.sweep(4)
@pytest.mark.parametrize(
    ("line", "hint"),
    [
        ("key set a.yaml b 1", "config key set"),
        ("key list a.yaml", "config key"),
        ("context add prod", "nacos-core login"),
        ("config search old", "config list --content"),
        ("grep old", "config list --content"),
        ("config list --search old", "did you mean --content"),
        ("naming undrain 10.0.0.7:80", "drain ADDRESS --undo"),
        ("whoami", "context list"),
        ("config diff a.yaml", "config history"),
        ("config set a.yaml b 1", "config key set"),
        ("config import .", "/configs/), and then `nacos-core config apply ."),
        ("config import pay.properties", "config set DATA_ID --file pay.properties"),
        ("config export .", "--folder ."),
        ("user add --help", "role add ROLE USER"),
    ],
)
def test_guess_leads_to_the_right_command(server, tmp_path, line, hint):
    (tmp_path / "pay.properties").write_text(PAY)
    done = Commands(server.url).run(*line.split())
    assert hint in " ".join((done.out + done.err).split())
    assert (done.code == 0) == line.endswith("--help")
