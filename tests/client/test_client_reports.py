"""The client reports which versions it has applied or rejected, and never a value."""

import enum
import subprocess
import sys
from dataclasses import dataclass, field
from typing import Any

import httpx
import msgspec
import pydantic
import pytest

import nacos_core
import nacos_core.testing
from nacos_core import InvalidSettings, SettingsError, cli
from nacos_core.client import reports
from nacos_core.client.building import Builder
from nacos_core.client.errors import ServerRefused
from nacos_core.client.model import Config
from nacos_core.client.session import Session
from support import stopped
from support.cluster_process import wait_until
from support.node_process import NodeProcess, clean_environment
from support.patience import PATIENCE_S

NAME = "app.yaml"


@dataclass
class Pool:
    pool: int
    name: str = ""


@pytest.fixture(autouse=True)
def patient_reports(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reports, "_FLUSH_SECONDS", PATIENCE_S)


@pytest.fixture
def server():
    with stopped.server() as running:
        running.config.publish(NAME, "pool: 10")
        yield running


@pytest.fixture
def client(server):
    with nacos_core.connect(server.address, application="orders") as opened:
        yield opened


def find_states(server, name: str = NAME) -> list[tuple[str, str]]:
    url = f"http://{server.address}/nacos/v3/console/cs/config/delivery"
    found = httpx.get(url, params={"dataId": name, "groupName": "DEFAULT_GROUP"}, trust_env=False).json()["data"]
    listening = [(each["state"], each["reason"]) for each in found["clients"]]
    return listening + [("gone", each["reason"]) for each in found["otherRejections"]]


def wait_for(server, state: str, reason: str = "", name: str = NAME) -> None:
    wait_until(
        lambda: find_states(server, name) == [(state, reason)], PATIENCE_S, lambda: str(find_states(server, name))
    )


def test_live_settings_report_each_version(server, client, capsys) -> None:
    client.config.live(NAME, Pool)
    wait_for(server, "applied")
    server.config.publish(NAME, "pool: s3cret")
    wait_for(server, "rejected", "pool: expected int")
    assert cli.main(["config", "delivery", NAME, "--server", server.address]) == 1
    assert capsys.readouterr().out.endswith("rejected  pool: expected int\n1 rejected\n")
    server.config.remove(NAME)
    wait_for(server, "rejected", "the application needs this configuration")
    server.config.publish(NAME, "pool: 10")
    wait_for(server, "applied")
    assert cli.main(["config", "delivery", NAME, "--server", server.address]) == 0


def test_failed_callback_is_a_rejection_until_it_succeeds(server, client) -> None:
    def resize(new: Pool) -> None:
        if new.pool > 50:
            raise OverflowError(new)

    client.config.live(NAME, Pool, on_change=resize)
    for content in ("pool: 99", "pool: 99  # the same value is tried again"):
        server.config.publish(NAME, content)
        wait_for(server, "rejected", "on_change raised OverflowError")
    server.config.publish(NAME, "pool: 11")
    wait_for(server, "applied")


def test_misspelled_key_is_rejected_also_after_a_restart(server, tmp_path) -> None:
    reason = "name has lost its value, and a similar key is new: is it misspelled or wrongly indented?"
    server.config.publish(NAME, "pool: 1\nname: a")
    with nacos_core.connect(server.address, cache=tmp_path) as client:
        client.config.live(NAME, Pool)
        server.config.publish(NAME, "pool: 2\nnmae: b")
        wait_for(server, "rejected", reason)
    with nacos_core.connect(server.address, cache=tmp_path) as client:
        settings = client.config.live(NAME, Pool)
        assert (settings.value, "the new nmae may be" in str(settings.error)) == (Pool(1, "a"), True)


def test_warning_reaches_delivery_and_status_until_it_is_mended(server, client, capsys) -> None:
    def run(*words: str) -> str:
        assert cli.main([*words, "--server", server.address]) == 0
        return capsys.readouterr().out

    client.config.live(NAME, Pool)
    warning = "ignoring nmae in app.yaml; did you mean name?"
    printed = run("config", "set", NAME, "pool: 2\nnmae: s3cret", "--wait")
    assert printed.startswith(f"app.yaml: 1 applied\n  warning: {warning}\n")
    assert run("config", "delivery", NAME).endswith(f"applied  warning: {warning}\n1 applied (1 with a warning)\n")
    assert f"1 client  {warning}" in run("status")
    run("config", "set", NAME, "pool: 2\nname: a", "--wait")
    assert "warning" not in run("status") + run("config", "delivery", NAME)


def test_only_the_invalid_layer_is_rejected(server, client) -> None:
    server.config.publish("base.yaml", "name: a")
    errors: list[InvalidSettings] = []
    client.config.live(["base.yaml", NAME], Pool, on_error=errors.append)
    server.config.publish(NAME, "pool: many")
    wait_for(server, "rejected", "pool: expected int")
    wait_for(server, "applied", name="base.yaml")
    server.config.publish("base.yaml", "name: b")
    wait_until(lambda: len(errors) == 2, PATIENCE_S, lambda: str(errors))
    wait_for(server, "received", name="base.yaml")
    server.config.publish(NAME, "pool: 11")
    wait_for(server, "applied", name="base.yaml")


@pytest.mark.thorough
def test_application_that_dies_at_its_start_has_reported(server) -> None:
    server.config.publish(NAME, "pool: [")
    program = (
        "import nacos_core, nacos_core.client.reports as reports, os, sys\n"
        f"reports._FLUSH_SECONDS = {PATIENCE_S}\n"
        "try: nacos_core.connect(sys.argv[1]).config.live('app.yaml', dict)\n"
        "except nacos_core.InvalidSettings: os._exit(7)"
    )
    assert subprocess.run([sys.executable, "-c", program, server.address], env=clean_environment()).returncode == 7
    assert find_states(server) == [("gone", "cannot be read as yaml, line 1")]


def test_watch_reports_only_an_exception_that_a_version_causes(server, client) -> None:
    with pytest.raises(TimeoutError), client.config.watch(NAME) as versions:  # noqa: PT012
        next(versions)
        wait_for(server, "received")
        versions.next(timeout_seconds=0.01)
    assert [state for state, _ in find_states(server)] == ["received"]
    with pytest.raises(ValueError, match="pool: 10"), client.config.watch(NAME) as versions:
        int(next(versions).text)
    assert find_states(server) == [("rejected", "the block of a watch raised ValueError")]
    client.config.report(client.config.get(NAME))
    assert find_states(server) == [("applied", "")]
    with pytest.raises(SettingsError, match="must be a text"):
        client.config.report(client.config.get(NAME), rejection=ValueError("s3cret"))


@pytest.mark.thorough
def test_report_is_repeated_after_a_restart_of_the_server(tmp_path) -> None:
    with NodeProcess(tmp_path) as node, nacos_core.connect(node.address) as client:
        client.config.publish(NAME, "pool: 1")
        client.config.live(NAME, Pool)
        client.config.publish(NAME, "name: a")
        wait_for(node, "rejected", "pool is missing")
        node.kill()
        node.start()
        wait_for(node, "rejected", "pool is missing")


def test_refused_report_is_repeated_and_disturbs_nobody(server, client_clock, client, monkeypatch) -> None:
    request, failures = Session.request, [ServerRefused("busy"), RuntimeError("unexpected")]

    async def refuse(session: Session, type: str, *arguments: Any, **named: Any) -> Any:
        if type == "ConfigReportRequest" and failures:
            raise failures.pop()
        return await request(session, type, *arguments, **named)

    monkeypatch.setattr(Session, "request", refuse)
    assert client.config.live(NAME, Pool).value == Pool(10)
    client_clock.skip_until(lambda: not failures and find_states(server) == [("applied", "")])


class Mode(enum.Enum):
    FAST = "fast"


@dataclass
class Database:
    size: int = 1


@dataclass
class Checked:
    url: str = ""
    mode: Mode = Mode.FAST
    shards: dict[str, Database] = field(default_factory=dict)

    def __post_init__(self) -> None:
        if self.url:
            raise (KeyError if self.url.startswith("!") else ValueError)(f"{self.url}: bad - at `$.{self.url}`")


class Strict(msgspec.Struct, forbid_unknown_fields=True):
    url: str = ""


class Model(pydantic.BaseModel, extra="forbid"):
    url: str = ""
    shards: dict[str, Database] = {}

    @pydantic.field_validator("url")
    @classmethod
    def refuse(cls, url: str) -> str:
        raise ValueError(f"bad; {url}: {url}")


@pytest.mark.parametrize(
    ("schema", "name", "content", "reason"),
    [
        (Checked, "a.yaml", "url: s3cret", "does not fit Checked"),
        (Checked, "a.yaml", "url: '!s3cret'", "the class of the settings raised KeyError"),
        (Checked, "a.yaml", "mode: s3cret", "invalid or missing: mode"),
        (Checked, "a.yaml", "shards: {s3cret: {size: s3cret}}", "shards.*.size: expected int"),
        (Strict, "a.yaml", "s3cret: 1", "does not fit Strict"),
        (Model, "a.yaml", "url: s3cret", "invalid or missing: url"),
        (Model, "a.yaml", "s3cret: 1", "does not fit Model"),
        (Model, "a.yaml", "shards: {s3cret: {size: s3cret}}", "shards.*.size: expected integer"),
        (Model, "a.yaml", "a: 1\nb: *s3cret", "cannot be read as yaml, line 2"),
        (Model, "a.json", '{"a": s3cret}', "cannot be read as json, line 1"),
        (Model, "a.toml", "[s3cret]\n[s3cret]", "cannot be read as toml, line 2"),
        (Model, "a.properties", "s3cret." * 101 + "a=2", "cannot be read as properties"),
    ],
)
def test_reason_quotes_nothing_of_the_content(schema: type, name: str, content: str, reason: str) -> None:
    config = Config(
        namespace="public", group="G", data_id=name, content=content, type="text", md5="", last_modified_ms=0
    )
    assert Builder(name, schema).build((config,)).reason == reason
