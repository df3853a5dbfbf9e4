"""``--wait`` without steps ends with the verdicts of the applications."""

import json
import time
from dataclasses import dataclass

import pytest

import nacos_core
from nacos_core import cli
from nacos_core.cli.changes import verdicts
from support import stopped
from support.commands import Commands
from support.patience import wait_until

NAME = "app.yaml"


@dataclass
class Pool:
    pool: int


def check_slowly(new: Pool) -> bool:
    time.sleep(0.2)  # meanwhile the client counts as received
    return new.pool < 50


@pytest.fixture
def server():
    with stopped.server() as running:
        running.config.publish(NAME, "pool: 10")
        yield running


@pytest.fixture
def client(server):
    with nacos_core.connect(server.address) as opened:
        yield opened


@pytest.fixture
def run(server, capsys):
    def run(*words: object) -> tuple[int, str]:
        code = cli.main([*map(str, words), "--wait", "--server", server.address])
        return code, "".join(capsys.readouterr())

    return run


@pytest.mark.parametrize("command", ["set", "key", "value", "apply"])
def test_wait_fails_if_an_application_rejects(server, client, run, tmp_path, command) -> None:
    def change(pool: int) -> tuple[int, str]:
        file = tmp_path / "configs" / "DEFAULT_GROUP" / NAME
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(f"pool: {pool}")
        words = {
            "set": ("config", "set", NAME, f"pool: {pool}"),
            "key": ("config", "key", "set", NAME, "pool", pool),
            "value": ("value", "set", "pool", pool),
            "apply": ("config", "apply", tmp_path, "--force"),
        }
        return run(*words[command])

    if command == "value":
        client.values.set("pool", "10")
        client.config.publish(NAME, "pool: ${{ pool }}", values=True)
    settings = client.config.live(NAME, Pool, check=check_slowly)
    server.wait_for_clients()
    code, text = change(20)
    assert (code, "app.yaml: 1 applied\n" in text, settings.value) == (0, True, Pool(20)), text
    for _ in range(2):  # a repeated job of a pipeline changes nothing, and must not pass
        code, text = change(99)
        assert (code, "app.yaml: 1 rejected\n  rejected: check returned False\n" in text) == (5, True), text


def test_wait_ends_without_listeners_and_for_those_that_never_report(client, run) -> None:
    assert run("config", "set", NAME, "pool: 1")[0] == 0
    with client.config.watch(NAME):
        wait_until(lambda: client.config.delivery(NAME).clients)
        code, text = run("config", "set", NAME, "pool: 2", "--json")
    assert (code, [each["state"] for each in json.loads(text.splitlines()[0])["delivery"]["clients"]]) == (
        0,
        ["received"],
    )


def test_missing_verdict_needs_a_person(client, run, monkeypatch) -> None:
    monkeypatch.setattr(verdicts, "VERDICT_SECONDS", 0.3)
    with client.config.watch(NAME) as versions:
        client.config.report(next(versions))
        wait_until(lambda: client.config.delivery(NAME).clients)
        code, text = run("config", "set", NAME, "pool: 2")
    assert (code, "verdicts on app.yaml are missing" in text) == (6, True)


def test_rejection_by_a_person_is_shown_and_fails_no_command(server, run) -> None:
    def check() -> None:
        assert "(interactive)" in commands.ok("config", "delivery", NAME)
        assert "1 interactive client" in commands.ok("status")
        assert "1 rejected by a person" in commands.ok("changes", "show", "change-2")

    commands = Commands(server.url)
    with nacos_core.connect(server.address, labels={"interactive": "true"}) as notebook:
        notebook.config.live(NAME, Pool, check=lambda new: new.pool < 50)
        assert run("config", "set", NAME, "pool: 99")[0] == 0
        wait_until(lambda: "rejected" in commands.run("config", "delivery", NAME).out)
        check()
    check()
