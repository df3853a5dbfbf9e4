"""``nacos-core value``, and the other commands and the client with templates."""

import json
import zipfile
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
import yaml

from nacos_core import NotFound, connect
from nacos_core.cli.backup import restore
from nacos_core.cli.value import input as value_input
from nacos_core.client import open_client
from nacos_core.client.errors import ServerRefused
from nacos_core.errors import CasMismatch
from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD
from support.commands import Commands, hide_values, record_urls

if TYPE_CHECKING:
    import nacos_core.testing

SECRET = "s3cr3t-Xq9"
TEMPLATE = "host: ${{ db.host }}\nword: ${{ db.password }}\n"
SEEDS = {
    "values": {"db.host": "db1", "db.password": {"secret": True, "value": SECRET}},
    "configs": {"app.yaml": {"content": TEMPLATE, "values": True}},
}


@pytest.fixture(scope="module")
def running() -> Iterator[nacos_core.testing.Server]:
    with stopped.server(seeds=SEEDS) as server:
        yield server


@pytest.fixture
def nacos(running: nacos_core.testing.Server) -> Commands:
    running.reset()
    return Commands(running.url)


def read(nacos: Commands, name: str = "app.yaml", *options: str) -> dict[str, str]:
    return dict(yaml.safe_load(nacos.ok("config", "get", name, *options)))


@pytest.mark.parametrize(("text", "is_doubted"), [("a${b}c", True), ("a#{b", True), (" a", True), ("}a${b$#", False)])
def test_secret_that_may_be_misread_needs_a_confirmation(nacos: Commands, text: str, is_doubted: bool) -> None:
    printed = nacos.run("value", "set", "db.password", "--secret", stdin=text.encode())
    assert (printed.code, read(nacos)["word"]) == ((1, SECRET) if is_doubted else (0, text))
    nacos.ok("value", "set", "db.password", "--secret", "--force", stdin=text.encode())
    assert read(nacos)["word"] == text


def test_rollback_ends_a_template_only_with_no_values(nacos: Commands) -> None:
    nacos.ok("config", "set", "b.yaml", "word: retired")
    nacos.ok("config", "set", "b.yaml", "--values", TEMPLATE)
    event = str(nacos.run("config", "history", "b.yaml", "--json").json()[0]["id"])
    printed = nacos.run("config", "rollback", "b.yaml", event)
    assert (printed.code, "--no-values" in printed.err, read(nacos, "b.yaml")["word"]) == (1, True, SECRET)
    nacos.ok("config", "rollback", "b.yaml", event, "--no-values")
    assert read(nacos, "b.yaml") == {"word": "retired"}


@pytest.mark.confirms("unknown-namespace")
def test_first_values_and_template_reach_a_client(nacos: Commands) -> None:
    nacos.ok("value", "set", "db.host", "10.0.0.5", "--namespace", "prod")
    nacos.ok("value", "set", "db.password", "--secret", "--namespace", "prod", stdin=b'a": #\\\n')
    nacos.ok("config", "set", "orders.yaml", "--values", "--namespace", "prod", "password: ${{ db.password }}")
    assert read(nacos, "orders.yaml", "--namespace", "prod") == {"password": 'a": #\\'}
    stored = nacos.run("config", "get", "orders.yaml", "--namespace", "prod", "--template", "--json").json()
    assert (stored["content"], stored["values"]) == ("password: ${{ db.password }}", True)


@pytest.mark.parametrize(
    ("given", "options", "stored"),
    [
        (b"abc", (), "abc"),
        pytest.param(b" abc \r\n", (), " abc ", marks=pytest.mark.confirms("text-unfit")),
        pytest.param(b"abc\r", (), "abc\r", marks=pytest.mark.confirms("text-unfit")),
        (b"one\ntwo\n\n", (), "one\ntwo\n"),
        (b"one\r\ntwo\r\n", ("--keep-line-break",), "one\r\ntwo\r\n"),
        ("密码\r\n".encode("utf-16"), (), "密码"),
    ],
)
@pytest.mark.thorough
def test_stdin_loses_one_final_line_break(nacos: Commands, given: bytes, options: tuple[str, ...], stored: str) -> None:
    nacos.ok("value", "set", "db.password", "--secret", *options, stdin=given)
    assert nacos.ok("value", "get", "db.password", "--reveal") == read(nacos)["word"] == stored


@pytest.mark.parametrize(
    ("arguments", "stdin", "reason"),
    [
        (("db.password", "--secret", "hunter2"), b"", "cannot be an argument"),
        (("db.password", "hunter2"), b"", "db.password is a secret: give --secret"),
        (("db.password", "--secret=hunter2"), b"", "--secret"),
        (("db.password=hunter2", "--secret"), b"", "use letters"),
        (("db.password", "--secret", "a", "hunter2"), b"", "too many arguments"),
        (("db.password", "--secret", "-Xhunter2"), b"", "too many arguments"),
        (("other",), b"hunter2", "give TEXT"),
        (("db.password", "--secret"), b"\n", "is blank"),
        (("db.password", "--secret"), b"hunter2\xff", "not UTF-8"),
        (("db.password", "--secret"), b"hunter2" * 10_000, "longer than"),
    ],
    ids=lambda each: str(each)[:30],
)
def test_misplaced_secret_is_refused_unquoted(
    nacos: Commands, arguments: tuple[str, ...], stdin: bytes, reason: str
) -> None:
    printed = nacos.refused("value", "set", *arguments, code=2, stdin=stdin)
    assert (reason in printed, "hunter2" in printed, read(nacos)["word"]) == (True, False, SECRET), printed


@pytest.mark.parametrize(("typed", "stored"), [(["new-one", "new-one"], "new-one"), (["new-one", "other"], SECRET)])
def test_terminal_asks_twice(nacos: Commands, monkeypatch: pytest.MonkeyPatch, typed: list[str], stored: str) -> None:
    answers = iter(typed)
    monkeypatch.setattr(value_input, "getpass", lambda prompt: next(answers))
    nacos.run("value", "set", "db.password", "--secret", is_terminal=True)
    assert read(nacos)["word"] == stored


def test_change_is_tried_made_and_taken_back(nacos: Commands) -> None:
    tried = nacos.ok("value", "set", "db.host", "db2", "--dry-run")
    assert ("would fill in 1 configuration:\n  public/DEFAULT_GROUP/app.yaml" in tried, read(nacos)["host"]) == (
        True,
        "db1",
    )
    undo = nacos.ok("value", "set", "db.host", "db2", "-m", "new machine").split("`")[1].split()[1:]
    assert (read(nacos)["host"], nacos.ok("value", "set", "db.host", "db2")) == (
        "db2",
        "public/db.host is unchanged.\n",
    )
    nacos.ok(*undo)
    versions = nacos.run("value", "history", "db.host", "--json").json()
    assert ([each["value"] for each in versions], versions[1]["message"]) == (["db1", "db2", "db1"], "new machine")
    assert "has changed" in nacos.refused("value", "set", "db.host", "db3", "--revision", versions[1]["revision"])
    nacos.ok("value", "rollback", "db.host", versions[1]["revision"])
    assert (read(nacos)["host"], nacos.ok("value", "get", "db.host")) == ("db2", "db2")


@pytest.mark.confirms("unknown-namespace")
def test_value_is_shared_and_removed_only_when_unused(nacos: Commands) -> None:
    nacos.ok("value", "set", "region", "-", stdin=b"eu\n")
    assert "or give --none" in nacos.refused("value", "share", "region", code=2)
    nacos.ok("value", "share", "region", "--dry-run", "other")
    nacos.ok("value", "share", "region", "dev", "prod")
    nacos.ok("config", "set", "r.txt", "${{ public/region }}", "--values", "--namespace", "dev")
    assert nacos.ok("value", "list", "--namespace", "dev").splitlines()[1].split()[:4] == [
        "public/region",
        "eu",
        "1",
        "dev,prod",
    ]
    assert "  dev/DEFAULT_GROUP/r.txt" in nacos.ok("value", "show", "region")
    for command in (("remove", "region"), ("share", "region", "--none")):
        assert "in use by dev/DEFAULT_GROUP/r.txt" in nacos.refused("value", *command)
    nacos.ok("config", "remove", "r.txt", "--namespace", "dev")
    nacos.ok("value", "remove", "region")
    assert "has no value region" in nacos.refused("value", "get", "region")
    assert "there is no namespace typo" in nacos.refused("value", "list", "--namespace", "typo")


def test_secret_is_in_no_output_and_no_url(nacos: Commands, monkeypatch: pytest.MonkeyPatch) -> None:
    urls = record_urls(monkeypatch)
    printed = nacos.ok("value", "set", "db.password", "--secret", stdin=f"{SECRET}2".encode())
    nacos.ok("config", "set", "app.yaml", f"{TEMPLATE}more: 1\n")
    event = nacos.run("config", "history", "app.yaml", "--json").json()[0]["id"]
    assert nacos.ok("config", "diff", "app.yaml", event).endswith(" @@\n+more: 1\n")
    for command in (
        *(("value", each, "db.password") for each in ("show", "history")),
        *(("config", "get", "app.yaml", *each) for each in (("--template",), ("--event", event))),
        ("value", "list"),
        ("config", "rollback", "app.yaml", event),
        ("config", "list", "--content", f"*{SECRET}*"),
    ):
        printed += nacos.ok(*command) + nacos.ok(*command, "--json")
    printed += nacos.refused("value", "get", "db.password")
    assert (SECRET in printed, [each for each in urls if SECRET in each]) == (False, [])
    assert nacos.ok("config", "get", "app.yaml", "--template") == TEMPLATE
    assert [len(nacos.run("config", "list", "--content", it, "--json").json()) for it in ("*word*", "*no*")] == [1, 0]


@pytest.mark.confirms("replaces-content")
def test_finished_content_replaces_a_template_only_on_purpose(nacos: Commands) -> None:
    finished = nacos.ok("config", "get", "app.yaml")
    assert SECRET not in nacos.refused("config", "set", "app.yaml", finished)
    nacos.ok("config", "set", "app.yaml", "--no-values", "a: 1")
    assert nacos.run("config", "get", "app.yaml", "--template", "--json").json()["values"] is False


@pytest.mark.sweep(1)
@pytest.mark.parametrize(
    "command", [("config", "set"), ("config", "gray", "start", "--tag", "t"), ("config", "set", "--steps", "50")]
)
@pytest.mark.confirms("replaces-content")
def test_references_in_a_plain_content_are_pointed_out(nacos: Commands, command: tuple[str, ...]) -> None:
    for name, options, is_warned in (("a", (), True), ("b", ("--no-values",), False), ("c", ("--values",), False)):
        nacos.ok("config", "set", name, "plain")
        printed = nacos.run(*command, name, *options, "${{ db.host }}")
        assert (printed.code, "as it is written" in printed.err) == (int(is_warned), is_warned), printed
    assert "as it is written" not in nacos.run(*command, "app.yaml", "a: ${{ db.host }}").err


def test_gray_template_stays_one_with_another_rule(nacos: Commands) -> None:
    nacos.ok("config", "set", "a.txt", "plain")
    nacos.ok("config", "gray", "start", "a.txt", "--percent", "1", "--values", "${{ db.host }}")
    nacos.ok("config", "gray", "start", "a.txt", "--percent", "100", "--same-content")
    assert nacos.ok("config", "get", "a.txt") == "db1"
    nacos.ok("config", "gray", "promote", "a.txt")
    assert nacos.ok("config", "get", "a.txt", "--template") == "${{ db.host }}"


def test_archive_has_finished_contents_only_on_request(nacos: Commands, tmp_path: Path) -> None:
    for name, options in (("templates.zip", ()), ("finished.zip", ("--finished",))):
        nacos.ok("config", "export", tmp_path / name, *options)
        with zipfile.ZipFile(tmp_path / name) as archive:
            assert (SECRET in archive.read("DEFAULT_GROUP/app.yaml").decode()) == bool(options)
    nacos.ok("config", "remove", "app.yaml")
    nacos.ok("config", "import", tmp_path / "templates.zip")
    assert read(nacos) == {"host": "db1", "word": SECRET}
    assert "never secrets" in nacos.refused("config", "export", "--folder", tmp_path / "git", "--finished", code=2)


def test_template_from_a_backup_is_named_as_one(
    nacos: Commands, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    nacos.ok("backup", tmp_path / "backup")
    assert restore.main([str(tmp_path / "backup"), "--config", "public/DEFAULT_GROUP/app.yaml"]) == 0
    printed = capsys.readouterr()
    assert (printed.out, "config set --values" in printed.err) == (TEMPLATE, True)


@pytest.mark.confirms("replaces-content")
def test_server_without_values_gets_no_template(
    nacos: Commands, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    nacos.ok("config", "export", tmp_path / "a.zip")
    nacos.ok("config", "export", "--folder", tmp_path / "git")
    nacos.ok("config", "set", "app.yaml", "--no-values", "a: 1")
    hide_values(monkeypatch)
    for command in (
        ("config", "set", "app.yaml", "--values", TEMPLATE),
        ("config", "gray", "start", "app.yaml", "--percent", "100", "--values", TEMPLATE),
        ("config", "import", tmp_path / "a.zip", "--policy", "overwrite"),
        ("config", "apply", tmp_path / "git"),
        ("value", "set", "a", "b"),
    ):
        assert "this server has no named values" in nacos.refused(*command), command
    assert read(nacos) == {"a": 1}


async def test_client_compares_and_sets_with_the_md5_of_the_template(nacos: Commands) -> None:
    async with open_client(nacos.url) as client:
        md5 = await client.config.publish("a.txt", "${{ db.host }}", values=True)
        finished = await client.config.get("a.txt")
        assert finished is not None
        assert (finished.content, finished.md5 == md5) == ("db1", False)
        with pytest.raises(ServerRefused, match="template"):
            await client.config.publish("a.txt", f"{finished.content}!", cas_md5=finished.md5)
        await client.config.publish("a.txt", "${{ db.host }}!", cas_md5=md5)
        with pytest.raises(CasMismatch):
            await client.config.publish("a.txt", "${{ db.host }}?", cas_md5=md5)
        changed = await client.config.get("a.txt")
        assert (changed and changed.content) == "db1!"


def test_secret_needs_the_right_to_use_it_and_a_review() -> None:
    with stopped.server(seeds=SEEDS, auth=True, password=ADMINISTRATOR_PASSWORD) as server:
        admin = Commands(server.url, "--password", ADMINISTRATOR_PASSWORD)
        admin.ok("user", "add", "ann", stdin=b"password of ann")
        admin.ok("role", "add", "team", "ann")
        admin.ok("permission", "add", "team", "public:*:*", "rw")
        ann = Commands(server.url, "--username", "ann", "--password", "password of ann")
        uses = ("config", "set", "b.txt", "--values", "${{ db.password }}"), ("value", "get", "db.password", "--reveal")
        assert ["right 'u'" in ann.refused(*each) for each in uses] == [True, True]
        admin.ok("permission", "add", "team", "public:*:value/db.*", "u")
        assert [ann.ok(*each) for each in uses][1] == SECRET

        admin.ok("namespace", "protect", "public")
        change = ("value", "set", "db.password", "--secret")
        assert "fill in 2 configurations" in ann.ok(*change, "--dry-run", "--review", "rotate", stdin=b"rotated-9z")
        assert "--review" in ann.refused(*change, "--dry-run", stdin=b"rotated-9z")
        assert "--review" in ann.refused(*change, stdin=b"rotated-9z")
        id = json.loads(ann.ok(*change, "--review", "rotate", "--json", stdin=b"rotated-9z"))["request"]["changeId"]
        shown = admin.ok("changes", "show", id)
        assert ("value.set public/db.password" in shown, "app.yaml" in shown, "rotated-9z" in shown) == (
            True,
            True,
            False,
        )
        admin.ok("changes", "approve", id, "--revision", "1")
        assert read(ann)["word"] == "rotated-9z"


@pytest.mark.confirms("replaces-content")
def test_release_without_the_value_is_named_wherever_it_changes(nacos: Commands, tmp_path: Path) -> None:
    nacos.ok("config", "gray", "start", "app.yaml", "--values", "--tag", "follows", "host: ${{ db.host }}")
    nacos.ok("config", "gray", "start", "app.yaml", "--values", "--percent", "100", "word: ${{ db.password }}")
    (tmp_path / "values.yaml").write_text("db.host: db3\n")
    changed = nacos.run("value", "set", "db.host", "db2", "--json")
    undone = nacos.run("changes", "undo", changed.json()["changeId"])
    for printed in (changed, undone, nacos.run("config", "plan", str(tmp_path))):
        assert "the gray release percent of public/DEFAULT_GROUP/app.yaml runs" in printed.err
        assert "follows" not in printed.err


def test_unfit_text_needs_the_option_force(nacos: Commands) -> None:
    nacos.ok("config", "set", "a.ini", "--values", "[db]\nhost = ${{ db.host }}\n")
    for command in (("value", "set", "db.host", "a;b"), ("config", "set", "b.ini", "--values", "a=${{ db.host }}")):
        refused = nacos.run(*command)
        assert (refused.code, ".ini:" in refused.err, "--force" in refused.err) == (1, True, True)
        assert nacos.run(*command, "--force").code == 0
    assert nacos.ok("config", "get", "b.ini").strip() == "a=a;b"


@pytest.mark.confirms("plain-secret")
def test_namespace_with_secrets_is_removed_only_by_force(nacos: Commands) -> None:
    nacos.ok("namespace", "add", "dev")
    nacos.ok("value", "set", "db.key", "a", "--namespace", "dev")
    refused = nacos.run("namespace", "remove", "dev")
    assert (refused.code, "value list --namespace dev" in refused.err) == (1, True)
    nacos.ok("namespace", "remove", "dev", "--force")


def test_wait_for_a_value_without_users_writes_nothing(nacos: Commands) -> None:
    nacos.ok("namespace", "add", "prod")
    nacos.ok("value", "set", "unused", "a")
    before = nacos.ok("changes", "--json")
    for command in (
        ("set", "db.pasword", "--secret"),
        ("set", "db.password", "--secret", "--namespace", "prod"),
        ("set", "unused", "b"),
        ("set", "unused", "a"),
        ("rollback", "unused", "1", "--yes"),
    ):
        assert "fills in no configuration" in nacos.refused("value", *command, "--wait", stdin=b"n3w-Word")
    with connect(nacos.url) as client, pytest.raises(NotFound, match="omit must_fill"):
        client.values.set("db.pasword", "n3w-Word", secret=True, must_fill=True)
    assert nacos.ok("changes", "--json") == before
    nacos.ok("value", "set", "db.password", "--secret", "--wait", stdin=b"n3w-Word")
    assert read(nacos)["word"] == "n3w-Word"


def test_writer_of_templates_and_values_needs_no_permission_to_list() -> None:
    with stopped.server(auth=True, password=ADMINISTRATOR_PASSWORD) as server, server.client(namespace="dev") as admin:
        admin.namespaces.create("dev")
        admin.values.set("db.host", "db1")
        admin.users.create("ann", "password of ann")
        admin.roles.grant("devs", "ann")
        admin.permissions.grant("devs", "dev:*:*", "rw")
        ann = Commands(server.url, "--username", "ann", "--password", "password of ann", "--namespace", "dev")
        ann.ok("config", "set", "a.yaml", "--values", "host: ${{ db.host }}")
        Commands(server.url, "--password", ADMINISTRATOR_PASSWORD).ok("access", "report")

        admin.permissions.revoke("devs", "dev:*:*", "rw")
        admin.permissions.grant("devs", "dev:*:*", "w")
        assert "fills in no configuration" in ann.refused("value", "set", "db.hots", "db2", "--wait")
        with connect(server.url, namespace="dev", username="ann", password="password of ann") as client:
            assert client.values.set("db.host", "db2", must_fill=True).state == "done"
