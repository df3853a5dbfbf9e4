"""Contexts, `status`, `config edit`, `compare` and `promote`."""

import json
import os
import re
import shlex
from pathlib import Path

import pytest

import nacos_core
from nacos_core.client import contexts
from support.commands import Commands, run_here
from support.node_process import clean_environment
from support.patience import PATIENCE_S, wait_until

PASSWORD = "a password of nine"


@pytest.fixture
def server():
    with nacos_core.testing.server() as running:
        yield running


@pytest.fixture
def locked():
    with nacos_core.testing.server(auth=True, password=PASSWORD) as running:
        yield running


@pytest.fixture
def run(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))

    def run(line, code=0, stdin="", **variables):
        patience = [] if line.startswith(("context", "logout")) else ["--timeout", "1m"]
        environment = clean_environment() | {f"NACOS_CORE_{name}": text for name, text in variables.items()}
        done = run_here([*shlex.split(line), *patience], tmp_path, environment, stdin)
        assert done.returncode == code, done
        return done.stdout + done.stderr

    return run


def test_login_keeps_the_administrators_variable_on_its_machine(run, locked, monkeypatch):
    run(f"login {locked.url} --context here", ADMIN_PASSWORD=PASSWORD)
    monkeypatch.setattr("nacos_core.cli.contexts.login._LOOPBACK", re.compile("no host"))
    assert "needs a password" in run(f"login {locked.url} --context far", 2, ADMIN_PASSWORD=PASSWORD)
    run(f"login {locked.url} --context far --username nacos", ADMIN_PASSWORD=PASSWORD)


@pytest.mark.confirms("unknown-namespace")
def test_a_context_keeps_a_private_token_and_no_password(run, locked):
    run(f"login {locked.url} --context prod --password wrong", 1)
    assert contexts.list_names() == []
    run(f"login {locked.url} --context prod -n shop --password-stdin", stdin=f"{PASSWORD}\n")
    file, token = contexts.find_file("prod"), contexts.load("prod").token
    assert (file.stat().st_mode & 0o777, PASSWORD in file.read_text()) == (0o600, False)
    assert token not in run("context list --json") + run("context")

    run("config set a 1", ADMIN_PASSWORD="of a local node")
    run("config set a 2", NAMESPACE="dev")
    run("-n test config set a 3", NAMESPACE="dev")
    assert [locked.config.get("a", namespace=each).text for each in ("shop", "dev", "test")] == ["1", "2", "3"]
    run("config get a", 1, PASSWORD="wrong")
    with nacos_core.connect(context=True, request_timeout_seconds=PATIENCE_S) as client:
        assert client.config.get("a").text == "1"
    with (
        nacos_core.connect(locked.url, request_timeout_seconds=PATIENCE_S) as client,
        pytest.raises(nacos_core.AccessDenied),
    ):
        client.config.get("a")

    locked.advance(seconds=6 * 3600)
    assert "nacos-core login --context prod" in run("config get a", 1)
    run("login", PASSWORD=PASSWORD)
    assert run("config get a") == "1"
    copy = file.read_bytes()
    run("logout")
    file.write_bytes(copy)
    assert "token expired" in run("config get a", 1)
    run("logout")
    assert "needs a login" in run("config get a", 1)
    assert run("config get a", ADMIN_PASSWORD=PASSWORD, PORT=str(locked.port)) == "1"
    file.chmod(0o644)
    assert "chmod 600" in run("config get a", 2)


def test_a_token_goes_only_to_its_own_server(run, locked):
    run(f"login {locked.url} --context prod", PASSWORD=PASSWORD)
    other = locked.url.replace("127.0.0.1", "localhost")  # it would accept the token
    run(f"namespace list --server {locked.url}")
    assert "ignoring the context" in run(f"namespace list --context prod --server {other}", 1)
    assert "needs a login" in run("namespace list", 1, SERVER=f"{locked.url},{other}")
    with nacos_core.connect(other, context="prod") as client, pytest.raises(nacos_core.AccessDenied):
        list(client.namespaces.list())
    assert "did you mean prod" in run("namespace list --context prdo", 2)


def test_status_fails_in_trouble_and_if_a_part_is_unknown(server, monkeypatch):
    commands = Commands(server.url)
    server.config.publish("a.yaml", "a: 1")
    assert re.match(r"No trouble.*change-1", commands.ok("status"), re.S)
    assert "no namespace" in commands.refused("status", "-n", "prdo")
    with monkeypatch.context() as patch:
        patch.setattr("nacos_core.client.administration.changes.CHANGE_PATH", "/nacos/v3/admin/unknown")
        assert "Not checked\nchanges:" in commands.refused("status")

    with server.client(request_timeout_seconds=PATIENCE_S) as client:
        client.config.report(client.config.get("a.yaml"), rejection="no")
        wait_until(lambda: client.cluster.overview().rejections)
        assert re.search(r"a.yaml +public +1 client", commands.refused("status"))
        client.naming.register("orders", "10.0.0.1", 80, healthy=False, ephemeral=False)
        assert re.search(r"orders +public +down +0 of 1", commands.refused("status"))


@pytest.fixture
def editor(monkeypatch, run):
    """The functions that change the text, one for each start of the editor."""
    steps = []
    monkeypatch.setattr(
        "click.edit", lambda filename: Path(filename).write_text(steps.pop(0)(Path(filename).read_text()))
    )
    return steps


def test_edit_opens_the_template_in_the_editor(server, monkeypatch, run, tmp_path):
    commands = Commands(server.url)
    commands.ok("value", "set", "n", "7")
    commands.ok("config", "set", "a.json", '{"n": ${{ n }},\r\n"size": 1}', "--values")
    monkeypatch.setenv("VISUAL", "sed -i.old s/1/2/")
    assert "--yes" in commands.refused("config", "edit", "a.json", code=2)
    assert '+"size": 2}' in commands.ok("config", "edit", "a.json", "--yes")
    assert server.config.get("a.json").text == '{"n": 7,\r\n"size": 2}'
    assert "unchanged" in commands.ok("config", "edit", "a.json", "--yes")
    assert os.listdir(tmp_path) == []


@pytest.mark.sweep(1)
@pytest.mark.parametrize("cause", ["not valid yaml", "has changed", "has removed", "nothing was published"])
def test_edit_keeps_the_text_that_it_does_not_publish(server, editor, cause):
    def type_text(_):
        if cause == "has changed":
            server.config.publish("a.yaml", "a: theirs")
        if cause == "has removed":
            server.config.remove("a.yaml")
        return "a: mine" + ": [" * (cause == "not valid yaml")

    server.config.publish("a.yaml", "a: 1")
    editor += [type_text, lambda text: re.search("a: mine", text)[0]]
    commands = Commands(server.url)
    done = commands.run("config", "edit", "a.yaml", stdin=b"y\nn\n" if "yaml" in cause else b"n\n", is_terminal=True)
    assert (done.code, cause in done.err) == (1, True)
    assert "mine" not in commands.run("config", "get", "a.yaml").out

    commands.ok("config", "edit", "a.yaml", "-y", "--create", *re.search(r"--resume .*", done.err)[0].split())
    assert server.config.get("a.yaml").text == "a: mine"


def test_edit_opens_the_text_again_after_a_mistake(server, editor):
    server.config.publish("a.json", "[1]")
    editor += [lambda _: "[2", lambda text: f"{text}]"]
    assert Commands(server.url).run("config", "edit", "a.json", stdin=b"y\ny\ny\n", is_terminal=True).code == 0
    assert server.config.get("a.json").text == "[2]"


def test_a_promoted_reference_gets_the_value_of_the_target_in_steps(server):
    commands = Commands(server.url)
    commands.ok("namespace", "add", "dev")
    commands.ok("value", "set", "host", "staging", "-n", "dev")
    commands.ok("config", "set", "a.yaml", "host: ${{ host }}", "--values", "-n", "dev")
    server.config.publish("a.yaml", "b: 1")
    promote = "config", "promote", "a.yaml", "host", "--from", "dev", "--steps", "50,100", "--pause", "1h"
    assert "host" in commands.refused(*promote).splitlines()[-1]
    commands.ok("value", "set", "host", "prod")
    with server.client(request_timeout_seconds=PATIENCE_S) as client, client.config.watch("a.yaml"):
        wait_until(lambda: client.config.delivery("a.yaml").clients)
        commands.ok(*promote)
        wait_until(lambda: client.config.get("a.yaml").text == "b: 1\nhost: prod")
    assert server.config.get("a.yaml").text == "b: 1"


@pytest.mark.confirms("plain-secret")
def test_keys_are_promoted_between_contexts_as_one_change(run, server, locked):
    run(f"login {server.url} --context staging")
    run(f"login {locked.url} --context prod", PASSWORD=PASSWORD)
    run("value set word --secret", stdin="Zx81-quiet")
    server.config.publish("a.yaml", "host: staging\nnote: Zx81-quiet\npassword: one1\npool: 5\n")
    server.config.publish("new.yaml", "a: 1")
    locked.config.publish("a.yaml", before := "# ours\nhost: prod\npassword: two2\n")
    sides = "--from staging: --to prod:"

    shown = run(f"config compare {sides} --exit-code", 5, SERVER=server.url)
    assert re.search(r"pool +5 +\(missing\)\n\nnew.yaml: only in the source", shown)
    assert not re.search("Zx81|one1|two2", shown + run(f"config promote a.yaml note password {sides} --dry-run"))
    assert "did you mean pool" in run(f"config promote a.yaml pol {sides}", 1)
    assert "changes show" in run(f"config promote a.yaml host {sides} --review why")
    promoted, end = json.JSONDecoder().raw_decode(printed := run(f"config promote a.yaml pool {sides} --json"))
    assert "after this write it is outdated" in printed[end:]  # the request
    id = promoted["changeId"]
    assert locked.config.get("a.yaml").text == before + "pool: 5\n"
    run(f"--context prod changes undo {id}")
    assert locked.config.get("a.yaml").text == before


def test_promotion_notices_a_concurrent_change(server):
    server.config.publish("a.yaml", "a: 1", namespace="dev")
    server.config.publish("a.yaml", "b: 1")
    with server.client(request_timeout_seconds=PATIENCE_S) as client, pytest.raises(nacos_core.CasMismatch):
        client.config.promote("a.yaml", ["a"], source="dev", confirm=lambda _: client.config.remove("a.yaml") or True)
    assert server.config.get("a.yaml") is None


def test_commands_take_the_id_of_a_change_and_familiar_spellings(server, run):
    run(f"login {server.url}")
    run("config set a '-noverify -Xmx1g'")
    id = json.loads(run("--json config set a 2"))["changeId"]
    assert "+2" in run(f"config diff a {id}")
    assert "no version of" in run(f"config rollback b {id}", 1)
    run(f"config rollback a {id}")
    assert run("config -n public get a") == run(f"config get a --event {id}") == "-noverify -Xmx1g"
    assert "\na " in run("config ls --content '*Xmx*'")
    run("config delete a")
    assert "removed a" in run("changes --since 1h30m")
    assert "Took back" in run(f"changes undo {json.loads(run('value set n 1 --json'))['changeId']}")
