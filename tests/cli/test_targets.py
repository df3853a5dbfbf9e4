"""A command writes to the target that was named, and asks a person before a risky write."""

import re
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

import nacos_core
from nacos_core.cli.dev.other_target import explain_other_target
from nacos_core.cli.shared.target import Target
from nacos_core.client import contexts
from nacos_core.common.wording import action
from support import stopped
from support.patience import PATIENCE_S
from support.terminals import type_in

SCRIPT = "stdin stdout stderr"
LATER = (datetime.now(UTC) + timedelta(days=2)).isoformat(timespec="minutes")


@pytest.fixture
def prod(tmp_path, monkeypatch):
    """The server of the current context."""
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    monkeypatch.chdir(tmp_path)
    with stopped.server() as server:
        contexts.save(contexts.Context("prod", server.url))
        contexts.use("prod")
        server.config.publish("a.yaml", "pool: 11\npassword: Xk29fjq81z\n")
        yield server


@pytest.fixture
def staging(prod):
    with stopped.server() as server:
        contexts.save(contexts.Context("staging", server.url))
        yield server


def paste(printed):
    """Run the first command that another one has suggested, and agree."""
    done = type_in(re.search(r"`nacos-core ([^`]+)`", printed)[1], "y\n")
    assert done.code == 0, done
    return done


def test_write_with_two_named_servers_is_refused(prod, staging, monkeypatch):
    assert type_in(f"config set b 1 --context staging --server {prod.url}").code == 2
    monkeypatch.setenv("NACOS_CORE_SERVER", prod.url)
    for line in ("config set b 1", "changes undo change-1 -y", "namespace add b", "migrate dump.sql"):
        refused = type_in(f"{line} --context staging")
        assert (refused.code, "NACOS_CORE_SERVER names" in refused.err) == (2, True)
    assert "ignoring the context" in type_in("config get a.yaml --context staging").err
    monkeypatch.setenv("NACOS_CORE_CONTEXT", "staging")
    assert type_in("config set b 1").code == 2
    for context in ("staging", True):
        with pytest.raises(nacos_core.SettingsError, match="NACOS_CORE_SERVER"):
            nacos_core.connect(context=context)
    assert prod.config.get("b") is staging.config.get("b") is None
    assert type_in(f"config set b 1 --server {prod.url}").code == 0


def test_write_with_two_named_namespaces_is_refused(prod, monkeypatch):
    contexts.save(contexts.Context("dev", prod.url, "dev"))
    monkeypatch.setenv("NACOS_CORE_NAMESPACE", "shop")
    assert type_in("config set b 1 --context dev").code == 2
    with pytest.raises(nacos_core.SettingsError, match="choose with `namespace`"):
        nacos_core.connect(context="dev")
    assert type_in("config set b 1 --context dev -n shop", "y\n").code == 0


@pytest.mark.sweep(1)
@pytest.mark.parametrize("way", ["context", "server", "variable"])
def test_printed_undo_reaches_the_server_of_its_write(prod, staging, monkeypatch, way):
    with monkeypatch.context() as patch:
        if way == "variable":
            patch.setenv("NACOS_CORE_SERVER", staging.url)
        options = {"context": "--context staging", "server": f"--server {staging.url}", "variable": ""}
        written = type_in(f"config set b 1 {options[way]}")
    paste(written.err)
    assert staging.config.get("b") is None
    assert prod.config.get("a.yaml")


@pytest.mark.parametrize(
    ("suggested", "line"),
    [
        (action("changes"), "changes --context c"),
        (action("changes show", "change-3"), "changes show change-3 --context c"),
        (action("config gray stop", "a"), "config gray stop a --context c --namespace n --group g"),
        (action("value set", "a", namespace="other"), "value set a --namespace other --context c"),
        (action("naming drain", "10.0.0.1:80"), "naming drain 10.0.0.1:80 --context c"),
        (action("role add", "-role", "ann"), "role add --context c -- -role ann"),
        (action("cluster recover"), "cluster recover"),
        (action("login", context="other"), "login --context other"),
        (action("of a later version"), "of a later version"),
    ],
)
def test_suggested_command_gets_the_options_that_it_takes(suggested, line):
    reader = Target({"context": "c", "namespace": "n", "group": "g"}).choose_reader(is_for_person=False)
    assert reader.render(t"run {suggested}") == f"run `nacos-core {line}`"


def test_command_in_stored_data_stays_as_it_is(prod):
    type_in("value set advice '`nacos-core status`'")
    for line in ("value get advice", "value show advice", "value list"):
        assert "`nacos-core status`" in type_in(line).out


@pytest.mark.parametrize("line", ["changes undo change-2", "config rollback a.yaml change-2"])
def test_way_back_shows_its_difference_and_asks(prod, line):
    prod.config.publish("a.yaml", "pool: 12\npassword: Xk29fjq81z\n")
    declined = type_in(line, "\n")
    assert (declined.code, "-pool: 12\n+pool: 11\n" in declined.err, "Xk29" in declined.err) == (1, True, False)
    assert "12" in prod.config.get("a.yaml").text
    assert type_in(f"{line} --json", "y\n").json()["changeId"]
    assert "11" in prod.config.get("a.yaml").text


@pytest.mark.parametrize(
    "line",
    ["value rollback n 1", "changes undo change-3", pytest.param(f"changes undo change-3 --at {LATER}", id="later")],
)
def test_declined_way_back_leaves_no_change(prod, line):
    type_in("value set n 1")
    type_in("value set n 2")
    declined = type_in(line, "n\n")
    assert (declined.code, "[y/N]" in declined.err) == (1, True), declined
    assert len(type_in("changes --json").json()) == 3


@pytest.mark.parametrize(("option", "piped"), [("--yes", ""), ("", "stdin"), ("", "stdout stderr")])
def test_undo_of_a_script_asks_nothing(prod, option, piped):
    assert type_in(f"changes undo change-1 {option}", piped=piped).code == 0
    assert prod.config.get("a.yaml") is None


@pytest.mark.parametrize("scope", ["orders", "", "-n public"])
def test_drain_asks_only_for_the_last_instance(prod, scope):
    for port in (1, 2):
        prod.naming.register("orders", "127.0.0.1", port)
    assert type_in(f"naming drain {scope} 127.0.0.1:1").code == 0
    declined = type_in(f"naming drain {scope} 127.0.0.1:2", "n\n")
    assert (declined.code, "public/DEFAULT_GROUP/orders" in declined.err) == (1, True)
    assert type_in(f"naming drain {scope} 127.0.0.1:2", piped=SCRIPT).code == 0


def test_apply_beyond_the_namespace_of_the_context_asks(prod):
    contexts.save(contexts.Context("dev", prod.url, "dev"))
    for namespace in ("dev", "shop"):
        Path(f"git/namespaces/{namespace}/configs").mkdir(parents=True)
        Path(f"git/namespaces/{namespace}/configs/b").write_text("1")
    assert "changes shop, because the default namespace" in type_in("config apply git --context dev", "n\n").err
    assert type_in("config apply git --context dev -n dev").code == 0
    assert prod.config.get("b", namespace="shop") is None
    assert type_in("config apply git --context dev", piped=SCRIPT).code == 1
    assert type_in("config apply git --context dev --force", piped=SCRIPT).code == 0


@pytest.mark.parametrize("terms", ["--steps 50,100 --pause 1h", pytest.param(f"--at {LATER}", id="later")])
def test_interrupted_wait_names_the_command_that_stops_it(staging, monkeypatch, terms):
    def wait(_, change, progress):
        with staging.client(request_timeout_seconds=PATIENCE_S) as client:
            progress(client.changes.status(change.id))
        raise KeyboardInterrupt

    monkeypatch.setattr("nacos_core.client.administration.changes.BlockingChanges.wait", wait)
    staging.config.publish("b", "1")
    interrupted = type_in(f"config set b 2 {terms} --wait --context staging")
    assert (interrupted.code, "goes on at the server" in interrupted.err) == (130, True)
    paste(interrupted.err)
    assert type_in("changes --open --json --context staging").json() == []


def test_interrupted_drain_names_its_undo(prod, monkeypatch):
    def drain(*_, **__):
        raise KeyboardInterrupt

    monkeypatch.setattr("nacos_core.client.blocking.BlockingNamingClient.drain", drain)
    interrupted = type_in("naming drain orders 127.0.0.1:1 -n shop --group g -y")
    assert "drain orders 127.0.0.1:1 --namespace shop --group g --undo --context prod`" in interrupted.err


def test_name_of_a_file_as_a_content_is_questioned(prod):
    Path("b.txt").write_text("text")
    assert type_in("config set b ./b.txt", "n\n").code == 1
    assert prod.config.get("b") is None
    refused = type_in("config set b b.txt", piped=SCRIPT)
    assert (refused.code, "--file b.txt" in refused.err) == (1, True)
    assert type_in("config set b ./b.txt", "y\n").err.count("[y/N]") == 1


@pytest.mark.sweep(1)
@pytest.mark.parametrize("line", ["config set b 1", "config remove a.yaml", "config rollback a.yaml 1 -y"])
def test_repeated_write_says_that_nothing_changed(prod, line):
    first = type_in(line, piped=SCRIPT)
    assert type_in(line, piped=SCRIPT) == (first._replace(out="did not exist\n") if "remove" in line else first)
    assert re.search("is unchanged|nothing was changed", type_in(line).out)
    assert type_in(f"{line} --json").json()["state"] == "unchanged"


@pytest.mark.parametrize("line", ["config set b 1", "value set n 1"])
def test_steps_without_a_difference_say_so(prod, line):
    type_in(line)
    if line.startswith("value"):
        type_in("config set t --values '${{ n }}'")
    assert re.search("is unchanged|Nothing was changed", type_in(f"{line} --steps 50,100 --wait", piped=SCRIPT).out)


def test_dev_says_that_commands_go_elsewhere(prod):
    assert "the context prod" in explain_other_target("http://127.0.0.1:1")
    assert explain_other_target(prod.url) == ""
    contexts.use("")
    assert explain_other_target("http://127.0.0.1:1") == ""


def test_message_names_the_option_or_the_argument(prod):
    assert "omit --group" in type_in("naming nearest --group g").err
    with prod.client() as client, pytest.raises(nacos_core.SettingsError, match="omit `group`"):
        client.naming.nearest(group="g")


def test_empty_option_widens_no_write_in_silence(prod, monkeypatch):
    Path("g/configs").mkdir(parents=True)
    Path("g/configs/b").write_text("1")
    assert "--group is empty" in type_in("config apply g --prune --group '' --yes").err
    assert prod.config.get("a.yaml")
    assert "--cas is empty" in type_in("config set b 1 --cas ''").err
    monkeypatch.setenv("NACOS_CORE_NAMESPACE", "shop")
    assert "omit it for shop" in type_in("config set b 2 --namespace ''").err
    assert prod.config.get("b") is None


def test_drift_in_one_group_suggests_no_export_over_the_others(prod):
    Path("g/configs").mkdir(parents=True)
    Path("g/configs/b").write_text("1")
    assert type_in("config apply g").code == 0
    prod.config.publish("b", "hotfix")
    stop = type_in("config apply g --group DEFAULT_GROUP --stop-on-drift")
    assert ("another folder" in stop.err, "config export" in stop.err) == (True, False)


def test_scheduled_edit_names_an_earlier_schedule(prod, monkeypatch):
    monkeypatch.setenv("VISUAL", "true")
    type_in(f"config set a.yaml 'pool: 12' --at {LATER} --force")
    assert "change-2 changes a.yaml before" in type_in(f"config edit a.yaml --at {LATER}").err
