"""``config gray``, and what the other ``config`` commands say about gray releases, schemas and encryption."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from nacos_core.cli.config import command as config
from nacos_core.client.administration import gray, one_config
from support import stopped
from support.commands import Commands as AnyCommands
from support.wire.client import call_http

if TYPE_CHECKING:
    import nacos_core.testing


class Commands:
    """Runs ``config`` commands for one server in this process."""

    def __init__(self, server: nacos_core.testing.Server, capsys: pytest.CaptureFixture[str]) -> None:
        self.server = server
        self._capsys = capsys

    def run(self, *arguments: str) -> tuple[int, str, str]:
        code = config.main([*arguments, "--server", self.server.url, "--timeout", "60"])
        return code, *self._capsys.readouterr()

    def succeed(self, *arguments: str) -> str:
        code, output, errors = self.run(*arguments)
        assert (code, errors) == (0, "")
        return output

    def json(self, *arguments: str) -> Any:
        return json.loads(self.succeed(*arguments, "--json"))

    def content_for(self, ip: str) -> str:
        port = int(self.server.address.rpartition(":")[2])
        key = {"dataId": "a.yaml", "group": "DEFAULT_GROUP"}
        return call_http(port, "GET", "/nacos/v1/cs/configs", key, headers={"X-Forwarded-For": ip}).text


@pytest.fixture
def commands(capsys: pytest.CaptureFixture[str]) -> Iterator[Commands]:
    with stopped.server(seeds={"configs": {"a.yaml": "v: 1"}}) as server:
        yield Commands(server, capsys)


def test_release_is_started_widened_and_promoted(commands: Commands) -> None:
    md5 = commands.succeed("gray", "start", "a.yaml", "v: 2", "--percent", "0", "--priority", "7").strip()
    assert commands.content_for("10.0.0.1") == "v: 1"
    commands.succeed("gray", "start", "a.yaml", "--same-content", "--percent", "100")
    assert commands.content_for("10.0.0.1") == "v: 2"
    assert commands.succeed("gray", "list", "a.yaml").splitlines()[1].split()[:5] == [
        *("percent", "percent", "100", "7", md5)
    ]
    assert commands.json("gray", "promote", "a.yaml") == {
        "grayName": "percent",
        "md5": md5,
        "state": "done",
        "changeId": "change-6",  # its two events come first
    }
    assert (commands.succeed("get", "a.yaml"), commands.json("gray", "list", "a.yaml")) == ("v: 2", [])
    rows = [line.split("  ") for line in commands.succeed("history", "a.yaml").splitlines()[1:]]
    assert [next(filter(None, row[1:])).strip() for row in rows] == [
        *("ended gray release percent", "changed", "changed gray release percent"),
        *("started gray release percent", "made"),
    ]
    assert [each["grayName"] for each in commands.json("history", "a.yaml")][:2] == ["percent", None]


def test_stop_needs_the_name_among_several_releases(commands: Commands) -> None:
    commands.succeed("gray", "start", "a.yaml", "v: 2", "--ips", "10.0.0.1")
    commands.succeed("gray", "start", "a.yaml", "v: 3", "--labels", "env=test", "--name", "canary")
    assert (commands.content_for("10.0.0.1"), commands.content_for("10.0.0.2")) == ("v: 2", "v: 1")
    code, _, errors = commands.run("gray", "stop", "a.yaml")
    assert (code, "name one of beta, canary" in errors) == (2, True)
    code, _, errors = commands.run("gray", "stop", "a.yaml", "canery")
    assert (code, "has no gray release canery, but beta, canary" in errors) == (1, True)
    commands.succeed("gray", "stop", "a.yaml", "beta")
    assert commands.content_for("10.0.0.1") == "v: 1"
    assert [each["content"] for each in commands.json("gray", "list", "a.yaml")] == ["v: 3"]


def test_formal_change_during_a_release_is_reported_and_protected(commands: Commands) -> None:
    commands.succeed("gray", "start", "a.yaml", "v: 2", "--percent", "20")
    first = commands.json("history", "a.yaml")[-1]["id"]
    for change in (("rollback", "a.yaml", first), ("set", "a.yaml", "v: 3")):
        code, _, errors = commands.run(*change)
        assert (code, "the gray release percent is running, and its clients do not get" in errors) == (0, True)
    code, _, errors = commands.run("gray", "promote", "a.yaml")
    assert (code, "after the gray release began, and a promotion would undo that" in errors) == (1, True)
    assert commands.succeed("get", "a.yaml") == "v: 3"
    commands.succeed("gray", "promote", "a.yaml", "--force=undoes-change")
    assert commands.succeed("get", "a.yaml") == "v: 2"


def test_import_that_overwrites_names_the_running_releases(commands: Commands, tmp_path: Path) -> None:
    archive = str(tmp_path / "archive.zip")
    assert commands.run("export", archive)[0] == 0
    commands.succeed("set", "a.yaml", "v: 3")
    commands.succeed("gray", "start", "a.yaml", "v: 2", "--percent", "20")
    for policy, is_named in (("skip", False), ("overwrite", True)):
        code, _, errors = commands.run("import", archive, "--policy", policy)
        assert (code, "the gray release percent of public/DEFAULT_GROUP/a.yaml runs" in errors) == (0, is_named)


@pytest.mark.thorough
def test_undo_names_the_releases_of_its_configurations(commands: Commands, tmp_path: Path) -> None:
    (tmp_path / "configs/DEFAULT_GROUP").mkdir(parents=True)
    (tmp_path / "configs/DEFAULT_GROUP/a.yaml").write_text("v: 3")
    id = json.loads(commands.run("apply", str(tmp_path), "--force", "--json")[1])["changeId"]
    commands.succeed("set", "other.yaml", "v: 1")
    for data_id in ("a.yaml", "other.yaml"):
        commands.succeed("gray", "start", data_id, "v: 2", "--percent", "20")
    code, _, errors = AnyCommands(commands.server.url).run("changes", "undo", id)
    assert (code, "the gray release percent of public/DEFAULT_GROUP/a.yaml runs" in errors) == (0, True)
    assert "other.yaml" not in errors


@pytest.mark.parametrize(
    "rule",
    [("--percent", ""), ("--ips", ""), ("--percent", "101"), ("--tag", "t", "--name", "n"), ("--labels", "a in")],
)
@pytest.mark.thorough
def test_start_with_a_wrong_rule_publishes_nothing(commands: Commands, rule: tuple[str, ...]) -> None:
    assert commands.run("gray", "start", "a.yaml", "v: 2", *rule)[0] == 2
    assert len(commands.json("history", "a.yaml")) == 1


def test_server_without_our_routes_gets_no_release(commands: Commands, monkeypatch: pytest.MonkeyPatch) -> None:
    commands.succeed("gray", "start", "a.yaml", "v: 2", "--tag", "t")
    for module, name in ((gray, "_VERSIONS"), (one_config, "_CHANGES")):
        monkeypatch.setattr(module, name, "/nacos/v3/absent")
    code, _, errors = commands.run("gray", "start", "a.yaml", "v: 3", "--percent", "20")
    assert (code, "cannot manage gray releases" in errors) == (1, True)
    assert [each["grayName"] for each in commands.json("history", "a.yaml")] == ["", None]


def test_plan_checks_a_long_content(commands: Commands, tmp_path: Path) -> None:
    (tmp_path / "configs/DEFAULT_GROUP").mkdir(parents=True)
    (tmp_path / "configs/DEFAULT_GROUP/a.yaml").write_text(f"a: {'x' * 300_000}\nbroken: [1")
    assert "content is not yaml: a comma or a closing bracket is missing" in commands.run("plan", str(tmp_path))[2]


def test_schema_file_without_a_schema_is_refused(commands: Commands, tmp_path: Path) -> None:
    file = tmp_path / "schema.json"
    file.write_text('{"required": ["v"]}')
    commands.succeed("set", "a.yaml", "v: 2", "--schema", str(file))
    for data, why in [
        *((blank, "is empty; to remove the schema, use --no-schema") for blank in (b"", b" \r\n", b"\xef\xbb\xbf")),
        (b'{"required": ', "is not JSON"),
        (b"null", "is not a JSON object"),
    ]:
        file.write_bytes(data)
        code, _, errors = commands.run("set", "a.yaml", "x: 3", "--schema", str(file))
        assert (code, why in errors) == (2, True), errors
    shown = commands.json("get", "a.yaml")
    assert (shown["content"], shown["schema"]) == ("v: 2", '{"required": ["v"]}')
    assert shown["whySchemaIsNotEnforced"] is None
    assert "does not apply to the type properties" in commands.run("set", "a.yaml", "v=2", "--type", "properties")[2]
    commands.succeed("set", "a.yaml", "v: 3", "--no-schema")
    assert commands.json("get", "a.yaml")["schema"] is None


def test_set_does_not_store_an_encrypted_config_as_plain_text(commands: Commands) -> None:
    commands.succeed("set", "cipher-aes-a", "c2VjcmV0", "--encrypted-data-key", "a2V5")
    code, _, errors = commands.run("set", "cipher-aes-a", "pin: 1234")
    assert (code, "is encrypted" in errors, commands.succeed("get", "cipher-aes-a")) == (1, True, "c2VjcmV0")


def test_history_shows_the_messages_of_commands(commands: Commands) -> None:
    commands.succeed("set", "a.yaml", "v: 2", "--message", "raise\nthe limit")
    commands.succeed("remove", "a.yaml", "-m", "unused")
    commands.succeed("rollback", "a.yaml", commands.json("history", "a.yaml")[0]["id"], "-m", "still used")
    assert commands.run("set", "a.yaml", "v: 3", "-m", "x" * 513)[0] == 1
    shown = [each["message"] for each in commands.json("history", "a.yaml")]
    assert shown == ["still used", "unused", "raise\nthe limit", ""]
    assert commands.succeed("history", "a.yaml").splitlines()[3].endswith("  raise the limit")
