"""``nacos-core value extract``."""

import json
import os
import pty
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import httpx
import pytest
import yaml

import nacos_core.testing
from nacos_core import cli
from nacos_core.cli.value import extract as value_extract
from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD
from support.commands import Commands, hide_values, record_urls
from support.patience import PATIENCE_S

SECRET, OTHER = "s3cr3t-Xq9", "731904"
CONFIGS = {
    "orders.yaml": f"spring:\n  datasource:\n    password: {SECRET}\n  redis:\n    password: {OTHER}\n",
    "stock.properties": f"spring.datasource.password={SECRET}\r\ntoken=${{{{ secrets.CI }}}}\r\n",
    "jobs.json": f'{{"url": "mysql://jobs:{SECRET}@db/jobs"}}',
    "plain.yaml": "pool: 10\n",
}
NAME = "spring.datasource.password"
EXTRACT = ("value", "extract")


@pytest.fixture(scope="module")
def running() -> Iterator[nacos_core.testing.Server]:
    with stopped.server(seeds={"configs": CONFIGS}) as server:
        yield server


@pytest.fixture
def nacos(running: nacos_core.testing.Server) -> Commands:
    running.reset()
    return Commands(running.url)


def served(nacos: Commands) -> dict[str, str]:
    return {name: nacos.ok("config", "get", name) for name in CONFIGS}


def stored(nacos: Commands, name: str) -> str:
    return nacos.ok("config", "get", name, "--template")


def list_values(nacos: Commands) -> dict[str, int]:
    return {each["name"]: each["usersCount"] for each in nacos.run("value", "list", "--json").json()}


def test_secrets_leave_git_while_clients_get_the_same_bytes(
    nacos: Commands, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    urls = record_urls(monkeypatch)
    printed = nacos.ok(*EXTRACT, "--yes")
    assert "4 secrets to move from 3 configurations into 2 values, 0 left" in printed
    assert served(nacos) == CONFIGS
    assert list_values(nacos) == {NAME: 3, "spring.redis.password": 1}
    exported = nacos.run("config", "export", "--folder", tmp_path)
    assert (exported.code, exported.err) == (0, "")
    public = printed + "".join(urls) + "".join(each.read_text() for each in tmp_path.rglob("*") if each.is_file())
    assert (SECRET in public, OTHER in public) == (False, False)
    assert "No differences" in nacos.ok("config", "plan", tmp_path)
    assert nacos.ok(*EXTRACT, "--yes") == "0 secrets to move, 0 left, 0 skipped.\n"


@pytest.mark.thorough
def test_rotation_reaches_all_places(nacos: Commands) -> None:
    nacos.ok(*EXTRACT, "--yes")
    nacos.ok("value", "set", NAME, "--secret", stdin=b'a": #@/')
    assert yaml.safe_load(served(nacos)["orders.yaml"])["spring"]["datasource"] == {"password": 'a": #@/'}
    assert json.loads(served(nacos)["jobs.json"]) == {"url": "mysql://jobs:a%22%3A%20%23%40%2F@db/jobs"}


def test_attributes_stay_and_undo_restores_the_contents(nacos: Commands, tmp_path: Path) -> None:
    nacos.ok("config", "set", "orders.yaml", CONFIGS["orders.yaml"], "--description", "of the shop")
    id = nacos.run(*EXTRACT, "--yes", "--json").json()["changeId"]
    nacos.ok("config", "export", "--folder", tmp_path)
    assert "of the shop" in (tmp_path / "configs" / ".metadata.yml").read_text()
    nacos.ok("changes", "undo", id)
    assert ({name: stored(nacos, name) for name in CONFIGS}, list_values(nacos)) == (CONFIGS, {})


def test_plan_alone_changes_nothing(nacos: Commands) -> None:
    plan = nacos.ok(*EXTRACT, "--dry-run", "--yes")
    assert f"+ create secret {NAME}\n  DEFAULT_GROUP/jobs.json:1  url.password\n" in plan
    assert nacos.refused(*EXTRACT).startswith(plan)
    assert list_values(nacos) == {}


@pytest.mark.parametrize(("answer", "code", "count"), [(b"y\n", 0, 2), (b"\n", 1, 0)])
def test_terminal_confirms_the_plan(
    nacos: Commands, monkeypatch: pytest.MonkeyPatch, answer: bytes, code: int, count: int
) -> None:
    keyboard, terminal = pty.openpty()
    with os.fdopen(keyboard, "wb", 0) as keys, os.fdopen(terminal) as stdin:
        keys.write(answer)
        monkeypatch.setattr(sys, "stdin", stdin)
        assert cli.main([*EXTRACT, "--server", nacos.url, "--timeout", str(PATIENCE_S)]) == code
    assert len(list_values(nacos)) == count


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        (("--rename", f"{NAME}=db", "--skip", "spring.redis.*"), {"db": 3}),
        ((NAME, "--rename", "DEFAULT_GROUP/jobs.json:1=jobs"), {NAME: 2, "jobs": 1}),
        (("DEFAULT_GROUP/o*", "--skip", "DEFAULT_GROUP/orders.yaml:5"), {NAME: 1}),
    ],
)
@pytest.mark.thorough
def test_options_choose_and_rename(nacos: Commands, options: tuple[str, ...], expected: dict[str, int]) -> None:
    nacos.ok(*EXTRACT, "--yes", *options)
    assert (list_values(nacos), served(nacos)) == (expected, CONFIGS)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("options", "reason"),
    [
        (("--skip", "mistyped"), "matches no secret"),
        (("mistyped",), "matches no secret"),
        (("--rename", "spring.*=one"), "differ: both cannot be one"),
        (("--rename", f"{NAME}=host"), "which is taken"),
        (("--rename", f"{NAME}=a b"), "use letters"),
        (("--rename", NAME), "WHAT=NAME"),
    ],
)
def test_wrong_option_changes_nothing(nacos: Commands, options: tuple[str, ...], reason: str) -> None:
    nacos.ok("value", "set", "host", "db1")
    assert reason in nacos.refused(*EXTRACT, "--yes", *options, code=2)
    assert list_values(nacos) == {"host": 0}


@pytest.mark.thorough
def test_existing_secret_is_reused_and_taken_name_avoided(nacos: Commands) -> None:
    nacos.ok("namespace", "add", "platform")
    nacos.ok("value", "set", "db", "--secret", "--namespace", "platform", stdin=SECRET.encode())
    nacos.ok("value", "share", "db", "public", "--namespace", "platform")
    nacos.ok("value", "set", "spring.redis.password", "plain", "--force")
    nacos.ok("config", "set", "mixed.yaml", "--values", f"a: ${{{{ spring.redis.password }}}}\npassword: {OTHER}")
    assert "= use secret platform/db" in nacos.ok(*EXTRACT, "--yes")
    assert list_values(nacos) == {"db": 3, "spring.redis.password": 1, "password": 2}
    assert (served(nacos), nacos.ok("config", "get", "mixed.yaml")) == (CONFIGS, f"a: plain\npassword: {OTHER}")
    nacos.ok("value", "set", "password", "--secret", stdin=b"another")
    nacos.ok("config", "set", "later.yaml", f"password: {OTHER}")
    assert "+ create secret password.2" in nacos.ok(*EXTRACT, "--yes")


def test_text_at_a_harmless_key_moves_only_on_request(nacos: Commands) -> None:
    nacos.ok("config", "set", "copy.yaml", f"word: {SECRET}")
    rename = f"DEFAULT_GROUP/copy.yaml:1={NAME}"
    assert f"--rename GROUP/DATA_ID:LINE={NAME} moves it\n  DEFAULT_GROUP/copy.yaml:1" in nacos.refused(
        *EXTRACT, "--yes", code=5
    )
    nacos.ok(*EXTRACT, "--yes", "--rename", rename)
    assert stored(nacos, "copy.yaml") == f"word: ${{{{ {NAME} }}}}"
    nacos.ok("config", "set", "copy.yaml", "--no-values", f"a: | # {SECRET}\n  b")
    assert f"the text of {NAME}, but a harmless key; it is in a comment" in nacos.refused(*EXTRACT, code=5)


@pytest.mark.confirms("replaces-content", "unencrypted")
def test_remaining_secrets_are_named_and_fail_the_command(nacos: Commands) -> None:
    nacos.ok("config", "set", "old.yaml", f"a: 1\n# password: {SECRET}--\n")
    nacos.ok("config", "set", "cipher-a.yaml", f"password: {SECRET}")
    nacos.ok("config", "set", "a.json", f'{{"password": "{SECRET}"}}', "--group", "mcp-tools")
    for name in ("orders.yaml", "plain.yaml"):
        nacos.ok("config", "gray", "start", name, "--percent", "1", f"password: {SECRET}")
    printed = nacos.run(*EXTRACT, "--yes", "--json")
    assert (printed.code, SECRET in printed.out + printed.err) == (5, False)
    left = {(each["dataId"], each["line"]): each["reason"] for each in json.loads(printed.out)["left"]}
    reasons = {("old.yaml", 2): "comment", ("cipher-a.yaml", 1): "encrypt", ("a.json", 1): "AI registry"}
    reasons |= dict.fromkeys([("orders.yaml", 3), ("orders.yaml", 5), ("plain.yaml", 1)], "gray release")
    assert {place: reasons[place] in reason for place, reason in left.items()} == dict.fromkeys(reasons, True)
    assert list(list_values(nacos).values()) == [2]
    assert "6 skipped" in nacos.ok(*EXTRACT, "--skip", "DEFAULT_GROUP/*", "--skip", "mcp-tools/a.json")


@pytest.mark.parametrize(
    "change",
    [
        {"path": "config", "dataId": "orders.yaml", "groupName": "DEFAULT_GROUP", "content": "a: 1"},
        {"path": "value", "name": "host", "value": "db2"},
    ],
)
def test_change_after_the_plan_stops_all(
    nacos: Commands, monkeypatch: pytest.MonkeyPatch, change: dict[str, str]
) -> None:
    async def confirm(*_: Any) -> bool:
        async with httpx.AsyncClient(timeout=PATIENCE_S) as client:
            return (await client.post(f"{nacos.url}/nacos/v3/admin/cs/{change['path']}", data=change)).is_success

    nacos.ok("value", "set", "host", "db1")
    monkeypatch.setattr(value_extract, "_confirm", confirm)
    assert "has changed since it was read" in nacos.refused(*EXTRACT)
    assert list_values(nacos) == {"host": 0}


def test_server_without_values_or_namespace_is_named(nacos: Commands, monkeypatch: pytest.MonkeyPatch) -> None:
    assert "there is no namespace prdo" in nacos.refused(*EXTRACT, "--namespace", "prdo")
    hide_values(monkeypatch)
    assert "has no named values" in nacos.refused(*EXTRACT, "--yes")


@pytest.mark.thorough
def test_protected_namespace_gets_one_request() -> None:
    with stopped.server(seeds={"configs": CONFIGS}, auth=True, password=ADMINISTRATOR_PASSWORD) as server:
        admin = Commands(server.url, "--password", ADMINISTRATOR_PASSWORD)
        admin.ok("user", "add", "ann", stdin=b"password of ann")
        admin.ok("role", "add", "team", "ann")
        admin.ok("permission", "add", "team", "public:*:*", "rw")
        admin.ok("namespace", "protect", "public")
        ann = Commands(server.url, "--username", "ann", "--password", "password of ann")
        assert "right 'u'" in ann.refused(*EXTRACT, "--yes", "--review", "extract")
        admin.ok("permission", "add", "team", "public:*:value/*", "u")
        assert "--review" in ann.refused(*EXTRACT, "--yes")
        id = ann.run(*EXTRACT, "--yes", "--review", "extract", "--json").json()["request"]["changeId"]
        assert (SECRET in admin.ok("changes", "show", id), list_values(admin)) == (False, {})
        admin.ok("changes", "approve", id, "--revision", "1")
        assert (len(list_values(admin)), served(admin)) == (2, CONFIGS)
