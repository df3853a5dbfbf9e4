"""``config plan``, ``apply``, ``undo`` and ``export --folder`` with nacos-core and with Nacos."""

import json
import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

import nacos_core.testing
from nacos_core import connect
from nacos_core.cli import namespace
from nacos_core.cli.changes import command as changes
from nacos_core.cli.config import command as config
from nacos_core.cli.config import folders as config_apply
from nacos_core.cli.shared import exit_codes
from nacos_core.client.http.api import AdminApi
from nacos_core.errors import OutcomeUnknown
from nacos_core.features.config import change_sets
from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.changes import CHANGE
from support.examples import copy, path_with_command
from support.node_process import clean_environment
from support.patience import PATIENCE_S
from support.tools import need
from support.wire.client import HttpAnswer, call_http

APPLY = "/nacos/v3/admin/cs/apply"
SCHEMA = '{"required": ["port"]}'


class Folder:
    """A folder, and the commands that compare it with a server."""

    def __init__(self, path: Path, capsys: pytest.CaptureFixture[str]) -> None:
        self.path, self._capsys = path, capsys
        self.url = ""
        self.output = self.errors = ""

    def write(self, files: dict[str, str]) -> None:
        for name, text in files.items():
            (self.path / name).parent.mkdir(parents=True, exist_ok=True)
            (self.path / name).write_bytes(text.encode())

    def run(self, command: str, *arguments: str) -> int:
        place = {"plan": [str(self.path)], "apply": [str(self.path)], "export": ["--folder", str(self.path)]}
        code = config.main([command, *place.get(command, []), *arguments, "--server", self.url, "--timeout", "60"])
        self.output, self.errors = self._capsys.readouterr()
        return code

    def undo(self, *arguments: str) -> int:
        """Take the latest change back."""
        with connect(self.url) as client:
            id = next(iter(client.changes.list())).change_id
        code = changes.main(["undo", id, *arguments, "--server", self.url, "--timeout", "60"])
        self.output, self.errors = self._capsys.readouterr()
        return code


@pytest.fixture
def folder(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> Folder:
    return Folder(tmp_path / "nacos", capsys)


@pytest.fixture
def server(folder: Folder) -> Iterator[nacos_core.testing.Server]:
    seeds = {
        "configs": {
            "a.yaml": {"content": "port: 1\npassword: old-secret\n", "description": "A", "schema": SCHEMA},
            "pay/old.txt": {"content": "old", "tags": "t", "type": "html"},
        },
        "namespaces": {"other": {"configs": {"b.txt": "b"}}},
    }
    with stopped.server(seeds=seeds) as running:
        folder.url = running.url
        yield running


def send(url: str, method: str, path: str, query: dict[str, str], body: Any = None, token: str = "") -> HttpAnswer:
    headers = {"Content-Type": "application/json", "accessToken": token}
    form = None if body is None else json.dumps(body).encode()
    return call_http(int(url.rpartition(":")[2]), method, path, query, form, headers)


def read_all(url: str) -> dict[str, Any]:
    found = send(url, "GET", "/nacos/v3/console/cs/config/contents", {"namespaceId": "*"}).json["data"]["configs"]
    return {
        "{namespaceId}/{groupName}/{dataId}".format(**each): each["version"] | {"time": 0, "user": None}
        for each in found
    }


def before_writing(monkeypatch: pytest.MonkeyPatch, act: Callable[[], object]) -> None:
    async def confirm(*_: object) -> bool:
        act()
        return True

    monkeypatch.setattr(config_apply, "_confirm", confirm)


@pytest.mark.thorough
@pytest.mark.confirms("undoes-change")
def test_folder_is_planned_applied_and_taken_back(server: nacos_core.testing.Server, folder: Folder) -> None:
    before = read_all(server.url)
    folder.write({"configs/a.yaml": "port: 2\npassword: new-secret\n", "namespaces/dev/configs/g/n.json": "{}"})
    assert (folder.run("plan"), folder.run("plan", "--prune", "--exit-code")) == (0, 5)
    assert "-port: 1\n-password: ******\n+port: 2\n+password: ****** (changed)\n" in folder.output
    assert "- remove public/pay/old.txt" in folder.output
    assert "1 to create, 1 to change, 1 to remove" in folder.output
    assert folder.run("plan", "--json") == 0
    assert "secret" not in folder.output
    assert (folder.run("plan", "--reveal"), "+password: new-secret" in folder.output) == (0, True)
    assert (folder.run("apply", "--prune"), "--yes" in folder.errors, read_all(server.url)) == (1, True, before)

    assert folder.run("apply", "--prune", "--yes", "-m", "release 7") == 0
    after = read_all(server.url)
    assert sorted(after) == ["dev/g/n.json", "other/DEFAULT_GROUP/b.txt", "public/DEFAULT_GROUP/a.yaml"]
    assert after["public/DEFAULT_GROUP/a.yaml"]["attributes"] == before["public/DEFAULT_GROUP/a.yaml"]["attributes"]
    assert (folder.run("plan", "--prune", "--exit-code"), folder.errors) == (0, "")
    assert (folder.run("history", "a.yaml"), "release 7" in folder.output) == (0, True)

    assert (folder.undo(), read_all(server.url)) == (0, before)
    assert (folder.undo(), read_all(server.url)) == (0, after)


@pytest.mark.confirms("undoes-change")
def test_prune_stays_within_the_namespaces_of_the_folder(server: nacos_core.testing.Server, folder: Folder) -> None:
    folder.write({"namespaces/other/configs/c.txt": "c", "services.yaml": "orders: [10.0.0.1:80]"})
    assert folder.run("apply", "--prune", "--yes") == 0
    assert sorted(read_all(server.url)) == [
        "other/DEFAULT_GROUP/c.txt",
        "public/DEFAULT_GROUP/a.yaml",
        "public/pay/old.txt",
    ]
    folder.write({"configs/new.txt": "of another group"})
    assert folder.run("apply", "--prune", "--yes", "--group", "pay") == 0
    assert sorted(read_all(server.url)) == ["other/DEFAULT_GROUP/c.txt", "public/DEFAULT_GROUP/a.yaml"]


@pytest.mark.parametrize(("answer", "code"), [("y", 0), ("", 1)])
@pytest.mark.confirms("undoes-change")
def test_prune_asks_in_a_terminal(
    server: nacos_core.testing.Server, folder: Folder, monkeypatch: pytest.MonkeyPatch, answer: str, code: int
) -> None:
    folder.write({"namespaces/other/configs/.gitkeep": ""})
    keyboard, terminal = os.openpty()
    with open(keyboard, "w") as typed, open(terminal) as stdin:
        print(answer, file=typed, flush=True)
        monkeypatch.setattr(sys, "stdin", stdin)
        assert (folder.run("apply", "--prune"), "[y/N]" in folder.errors) == (code, True)
    assert ("other/DEFAULT_GROUP/b.txt" in read_all(server.url)) == bool(code)


@pytest.mark.sweep(2)
@pytest.mark.parametrize(
    "change",
    [
        {"data_id": "a.yaml", "content": "port: 3"},
        {"data_id": "a.yaml", "content": "port: 1\npassword: old-secret\n", "description": "B"},
        {"data_id": "old.txt", "content": "new", "group": "pay"},
        {"data_id": "new.txt", "content": "theirs"},
        {"data_id": "unknown.txt", "content": "would escape the pruning"},
    ],
)
@pytest.mark.thorough
@pytest.mark.confirms("undoes-change")
def test_any_change_since_the_read_refuses_the_whole_apply(
    server: nacos_core.testing.Server, folder: Folder, monkeypatch: pytest.MonkeyPatch, change: dict[str, str]
) -> None:
    folder.write({"configs/a.yaml": "port: 2", "configs/new.txt": "mine", "configs/pay/old.txt": "old"})
    seen = []
    before_writing(monkeypatch, lambda: (server.config.publish(**change), seen.append(read_all(server.url))))
    assert (folder.run("apply", "--prune"), "nothing was applied" in folder.errors) == (1, True)
    assert [read_all(server.url)] == seen


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("files", "code", "reason"),
    [
        ({"configs/z.json": "{"}, 1, "content is not json"),
        ({"configs/a.yaml": "host: h"}, 1, "does not conform to its schema"),
        ({"configs/a.yaml": 'port: 2\npassword: "******"'}, 1, "instead of a secret"),
        ({"configs/z.yaml": "token: '******'"}, 1, "instead of a secret"),
        ({"configs/z.txt": "<<<<<<< HEAD\r\na=1\r\n=======\r\na=2\r\n>>>>>>> b\r\n"}, 1, "merge conflict"),
        ({"configs/z.txt": "version https://git-lfs.github.com/spec/v1\noid sha256:0\n"}, 1, "Git LFS"),
        ({"configs/z.yaml": "password: *hunter2"}, 1, "begins with * in quotes, at line 1, column 11"),
        ({"configs/cipher-a": "plain"}, 1, "is encrypted"),
        ({"configs/a.yaml": " "}, 1, "is blank, but the server has a content"),
        ({"configs/.metadata.yml": "metadata: [{dataId: ok.txt, group: DEFAULT_GROUP, descr: x}]"}, 2, "'descr'"),
        ({"configs/.metadata.yaml": "metadata: []"}, 2, "is not read as metadata"),
        ({"configs/.metadata.YML": "metadata: []"}, 2, "is not read as metadata"),
        ({"configs/pay/.metadata.yml": "metadata: []"}, 2, "is not read as metadata"),
        ({"configs/.metadata.yml": "metadata:" + "\n- {dataId: ok.txt, group: DEFAULT_GROUP}" * 2}, 2, "two items"),
    ],
)
def test_one_mistake_stops_plan_and_apply(
    server: nacos_core.testing.Server, folder: Folder, files: dict[str, str], code: int, reason: str
) -> None:
    server.config.publish("cipher-a", "AAAA", encrypted_data_key="key")
    before = read_all(server.url)
    folder.write({"configs/ok.txt": "ok", **files})
    assert (folder.run("apply"), reason in folder.errors, read_all(server.url)) == (code, True, before)
    assert folder.run("plan", "--exit-code") == code


@pytest.mark.confirms("undoes-change")
def test_no_check_does_not_write_a_mask_over_a_secret(server: nacos_core.testing.Server, folder: Folder) -> None:
    folder.write({"configs/a.yaml": 'port: 2\npassword: "******"'})
    assert (folder.run("apply", "--no-check"), "instead of a secret" in folder.errors) == (1, True)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("files", "reason"),
    [
        ({"namespaces/other/.git": "gitdir: a submodule that was not checked out"}, "has no configurations"),
        ({"namespaces/other/README.md": "text"}, "has no configurations"),
        ({"configs/.metadata.yml": "metadata: [{dataId: old.txt, group: pay}]"}, "has no configurations"),
        ({"namespaces/other/configs/b.txt": "b", "namespaces/other/configs/.gitlab.yml": "a: 1"}, "are ignored"),
    ],
)
@pytest.mark.confirms("undoes-change")
def test_incomplete_folder_prunes_nothing(
    server: nacos_core.testing.Server, folder: Folder, files: dict[str, str], reason: str
) -> None:
    server.config.publish(".gitlab.yml", "a: 1", namespace="other")
    before = read_all(server.url)
    folder.write(files)
    assert (folder.run("apply", "--prune", "--yes", "--no-check"), reason in folder.errors) == (1, True)
    assert (folder.run("plan", "--prune"), read_all(server.url)) == (1, before)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("files", "reason"),
    [
        ({"../.git/HEAD": "", "../.gitignore": "old.*"}, ".gitignore ignores its file"),
        ({"../.git/info/exclude": "/nacos/configs/pay/"}, "exclude ignores its file"),
        ({"configs/pay/.gitignore": "*"}, ".gitignore ignores its file"),
        ({"configs/.metadata.yml": "metadata: [{dataId: old.txt, group: pay}]"}, ".metadata.yml lists it"),
    ],
)
@pytest.mark.confirms("undoes-change")
def test_prune_keeps_ignored_and_listed_configurations(
    server: nacos_core.testing.Server, folder: Folder, files: dict[str, str], reason: str
) -> None:
    folder.write({"configs/new.txt": "new", **files})
    assert folder.run("apply", "--prune", "--yes") == 0
    assert ("--prune keeps public/pay/old.txt" in folder.errors, reason in folder.errors) == (True, True)
    assert sorted(read_all(server.url))[1:] == ["public/DEFAULT_GROUP/new.txt", "public/pay/old.txt"]
    assert folder.run("plan", "--prune", "--exit-code") == 0


@pytest.mark.thorough
@pytest.mark.confirms("undoes-change")
def test_prune_works_in_a_generated_folder_and_after_a_negation(
    server: nacos_core.testing.Server, folder: Folder
) -> None:
    folder.write({"../.git/HEAD": "", "../.gitignore": "nacos/\n*.txt\n!old.txt", "configs/new.json": "{}"})
    assert (folder.run("plan", "--prune"), "2 to remove" in folder.output) == (0, True)


def test_export_does_not_prune_a_file_that_git_ignores(server: nacos_core.testing.Server, folder: Folder) -> None:
    folder.write({".gitignore": "keys.*", "configs/keys.properties": "key=1", "configs/gone.txt": "gone"})
    assert (folder.run("export", "--reveal", "--prune"), "Git ignores its file" in folder.errors) == (0, True)
    assert sorted(os.listdir(folder.path / "configs")) == [".metadata.yml", "a.yaml", "keys.properties", "pay"]


@pytest.mark.confirms("undoes-change")
def test_readme_is_a_configuration_only_if_it_is_listed(server: nacos_core.testing.Server, folder: Folder) -> None:
    folder.write({"configs/README.md": "notes", "configs/pay/readme": "notes"})
    assert (folder.run("plan", "--exit-code"), folder.errors) == (0, "")
    folder.write({"configs/.metadata.yml": "metadata: [{dataId: README.md, group: DEFAULT_GROUP}]"})
    assert (folder.run("apply"), "1 to create" in folder.output) == (0, True)
    folder.write({"configs/.metadata.yml": "metadata: [{dataId: a, group: G, content: a}]"})
    assert (folder.run("plan", "--prune"), "README.md has the file" in folder.errors) == (1, True)


@pytest.mark.external
def test_sparse_checkout_prunes_nothing(server: nacos_core.testing.Server, folder: Folder) -> None:
    need("git")
    assert folder.run("export", "--reveal") == 0
    for arguments in ("init", "add .", "update-index --skip-worktree nacos/configs/pay/old.txt"):
        subprocess.run(["git", *arguments.split()], cwd=folder.path.parent, env=clean_environment(), check=True)
    for name in ("a.yaml", ".metadata.yml"):
        (folder.path / "configs" / name).unlink()
    assert folder.run("plan", "--prune") == 0, "a file that was deleted"
    (folder.path / "configs/pay/old.txt").unlink()
    folder.write({"configs/new.txt": "new"})
    assert (folder.run("apply", "--prune", "--yes"), "sparse checkout" in folder.errors) == (1, True)


@pytest.mark.external
def test_link_checked_out_as_a_file_is_refused(server: nacos_core.testing.Server, folder: Folder) -> None:
    """Git for Windows does this by default."""
    need("git")

    def git(arguments: str) -> None:
        subprocess.run(["git", *arguments.split()], cwd=folder.path.parent, env=clean_environment(), check=True)

    folder.write({"configs/a.txt": "a"})
    (folder.path / "configs/b.txt").symlink_to("a.txt")
    git("init")
    git("add .")
    assert folder.run("plan") == 0
    (folder.path / "configs/b.txt").unlink()
    git("-c core.symlinks=false checkout -- nacos")
    assert (folder.run("apply"), "b.txt is a link in Git" in folder.errors) == (2, True)


def test_wrong_root_or_group_is_refused(server: nacos_core.testing.Server, folder: Folder) -> None:
    before = read_all(server.url)
    assert (folder.run("export", "--reveal"), folder.run("plan", "--exit-code", "--group", "Pay")) == (0, 2)
    folder.path /= "namespaces/other"
    assert (folder.run("apply", "--prune", "--yes"), "--namespace other" in folder.errors) == (2, True)
    assert (folder.run("export", "--prune"), read_all(server.url)) == (2, before)


@pytest.mark.confirms("undoes-change")
def test_links_stay_within_the_repository(server: nacos_core.testing.Server, folder: Folder) -> None:
    folder.write({"configs/a.txt": "a", "../shared.txt": "shared"})
    link = folder.path / "configs/pay/old.txt"
    link.parent.mkdir()
    link.symlink_to("../../../shared.txt")
    assert (folder.run("plan"), folder.output, "copy it instead" in folder.errors) == (2, "", True)
    folder.write({"../.git/config": "a token of the pipeline"})
    assert (folder.run("plan"), "+shared" in folder.output) == (0, True)
    assert (folder.run("export"), link.read_text()) == (2, "shared")
    link.unlink()
    link.symlink_to("../../../.git/config")
    assert (folder.run("plan"), folder.output) == (2, "")


@pytest.mark.thorough
@pytest.mark.confirms("undoes-change")
def test_prune_keeps_the_ai_registry(server: nacos_core.testing.Server, folder: Folder) -> None:
    assert folder.run("export", "--reveal") == 0
    server.config.publish("1-1.0-mcp-server.json", "{}", group="mcp-server")
    assert folder.run("plan", "--prune", "--exit-code") == 0
    assert folder.run("plan", "--prune", "--exit-code", "--group", "mcp-server") == 5


@pytest.mark.confirms("undoes-change")
def test_plan_points_out_line_ends_and_backups(server: nacos_core.testing.Server, folder: Folder) -> None:
    folder.write({"configs/a.yaml": "\ufeffport: 1\r\npassword: old-secret\r\n", "configs/a.yaml.orig": "port: 0"})
    assert folder.run("plan") == 0
    assert "a.yaml differs only in its line ends" in folder.errors
    assert ("a.yaml.orig looks like a backup and is skipped" in folder.errors, ".orig" in folder.output) == (
        True,
        False,
    )


def test_apply_is_repeated_after_an_unknown_outcome(
    server: nacos_core.testing.Server, folder: Folder, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def lose_answer(*arguments: Any, send: Any = AdminApi.send_json) -> Any:
        answer = await send(*arguments)
        if arguments[1] == APPLY:
            raise OutcomeUnknown("the outcome is unknown")
        return answer

    monkeypatch.setattr(AdminApi, "send_json", lose_answer)
    folder.write({"configs/new.txt": "new"})
    assert (folder.run("apply"), "safe to apply again" in folder.errors) == (exit_codes.UNKNOWN, True)
    assert (folder.run("apply"), "No differences" in folder.output) == (0, True)


@pytest.mark.confirms("undoes-change")
def test_apply_that_could_not_be_taken_back_is_refused(
    server: nacos_core.testing.Server, folder: Folder, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(change_sets, "CHANGES_BYTES_MAX", 20)
    folder.write({"configs/new.txt": "new"})
    assert (folder.run("apply", "--prune", "--yes"), "bytes of old versions" in folder.errors) == (1, True)


@pytest.mark.thorough
def test_export_has_no_differences_and_copies_everything(server: nacos_core.testing.Server, folder: Folder) -> None:
    names = [
        ".gitignore",
        ".DS_Store",
        "._a",
        "..a",
        ".a.swp",
        ".metadata.yml",
        "pay",
        "PAY",
        "x" * 256,
        "a:b",
        "A.yaml",
    ]
    for number, name in enumerate(names):
        server.config.publish(name, f"name {number}")
        server.config.publish("in-group", f"group {number}", group=name[:128])
    for number, content in enumerate(["\ufeffa", "PK\x03\x04", "a\0b\0c\0", "a\r\nb\r", " 😀\u2028\x85 \n\n"]):
        server.config.publish(f"content-{number}.json", content, type="text", application="app")
    server.config.publish("cipher-a", "AAAA", encrypted_data_key="key", namespace="never-created")
    before = read_all(server.url)
    for options in (["--reveal"], []):
        assert (folder.run("export", *options), folder.errors) == (0, "")
        assert (folder.run("plan", "--prune", "--exit-code"), folder.errors) == (0, "")
    assert (folder.path / "configs/DEFAULT_GROUP/a:b").read_text() == "name 9"
    with stopped.server(seeds=folder.path) as seeded, stopped.server() as empty:
        folder.url = empty.url
        assert folder.run("apply", "--no-check") == 0
        assert read_all(seeded.url) == read_all(empty.url) == before


@pytest.mark.thorough
@pytest.mark.confirms("undoes-change")
def test_export_updates_a_folder_and_deletes_only_on_request(server: nacos_core.testing.Server, folder: Folder) -> None:
    folder.write({"configs/DEFAULT_GROUP/a.yaml": "port: 0", "configs/local.txt": "local", "README.md": "text"})
    assert (
        folder.run("export", "--reveal", "--namespace", "public"),
        "local.txt is only in the folder" in folder.errors,
    ) == (
        0,
        True,
    )
    assert (folder.path / "configs/DEFAULT_GROUP/a.yaml").read_text().startswith("port: 1")
    assert folder.run("plan", "--exit-code") == 5
    assert (folder.run("export", "--prune"), folder.run("plan", "--prune", "--exit-code")) == (0, 0)
    server.config.publish("b.txt", "b", namespace="other", description="drift")
    assert (folder.run("plan", "--exit-code"), "desc: 'drift' -> ''" in folder.output) == (5, True)


@pytest.mark.thorough
def test_apply_on_a_follower_is_taken_back_after_a_change_of_leader(folder: Folder) -> None:
    with stopped.cluster() as cluster:
        folder.url = cluster[(cluster.leader() + 1) % 3].url
        folder.write({"configs/a.txt": "a", "configs/b.txt": "b"})
        assert folder.run("apply") == 0
        cluster.lose_leader()
        assert (folder.undo(), read_all(folder.url)) == (0, {})


@pytest.mark.parametrize(
    ("body", "status"),
    [
        ({}, 400),
        ({"publish": [{"dataId": "n", "content": "x"}]}, 400),
        ({"publish": [{"dataId": "n", "revision": "", "content": "x", "casMd5": "a"}]}, 400),
        ({"publish": [{"dataId": "n", "revision": "", "content": "x", "attributes": {"tags": "a"}}]}, 400),
        (
            {"publish": [{"dataId": "n", "revision": "", "content": "x"}], "remove": [{"dataId": "n", "revision": ""}]},
            400,
        ),
        ({"remove": [{"dataId": f"n{number}", "revision": ""} for number in range(2001)]}, 400),
        ({"newNamespaces": ["a b"]}, 400),
        ({"remove": [{"dataId": "a.yaml", "revision": ""}]}, 409),
    ],
)
@pytest.mark.thorough
def test_invalid_set_is_refused(server: nacos_core.testing.Server, body: dict[str, Any], status: int) -> None:
    before = read_all(server.url)
    assert (send(server.url, "POST", APPLY, {}, body).status, read_all(server.url)) == (status, before)


@pytest.mark.thorough
@pytest.mark.confirms("undoes-change")
def test_pipeline_plans_and_applies_with_its_rights(
    start_thread, tmp_path: Path, folder: Folder, capsys: pytest.CaptureFixture[str]
) -> None:
    node = start_thread("--auth", "on", environment={"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD})
    accounts, folder.url = Accounts(node.port), f"http://{node.address}"
    tokens = {user: accounts.add(user, public=action) for user, action in (("plan", "r"), ("apply", "rw"))}
    example = copy("github-actions", tmp_path)
    folder.path = example / "nacos"
    login = ("--username", "plan", "--password", "password of plan")
    assert (folder.run("apply", *login), "needs the right 'w'" in folder.errors) == (1, True)
    path = path_with_command(Path(sys.executable).with_name("nacos-core"), tmp_path)
    runner = {"PATH": path, "NACOS_CORE_SERVER": folder.url, "GITHUB_STEP_SUMMARY": "summary"}
    git = ["git", "-C", example, "-c", "user.name=ann", "-c", "user.email=ann@example.com"]
    for arguments in (["init"], ["commit", "--allow-empty", "--no-gpg-sign", "-m", "first"], ["rev-parse", "HEAD"]):
        head = subprocess.run([*git, *arguments], check=True, capture_output=True, text=True).stdout.strip()
    jobs = yaml.safe_load((example / "deploy.yml").read_text())["jobs"]
    assert jobs["apply"]["steps"][0]["with"] == {"ref": "main"}
    for name, job in jobs.items():
        assert folder.run("plan", "--exit-code", *login) == 5
        step = job["steps"][-1]
        environment = clean_environment() | runner | step["env"] | {"NACOS_CORE_PASSWORD": f"password of {name}"}
        command = ["bash", "-eo", "pipefail", "-c", step["run"]]
        subprocess.run(command, cwd=example, env=environment, stdin=subprocess.DEVNULL, check=True, timeout=PATIENCE_S)
    assert "    + create public/DEFAULT_GROUP/orders.json" in (example / "summary").read_text()
    assert folder.run("plan", "--exit-code", *login) == 0
    entries = send(folder.url, "GET", "/nacos/v3/auth/audit/list", {"action": "config."}, token=accounts.token).json[
        "data"
    ]["entries"]
    assert [(each["action"], each["user"]) for each in entries[:2]] == [
        ("config.publish", "apply"),
        ("config.apply", "apply"),
    ]
    assert entries[1]["detail"] == f"1 changed: commit {head}"

    node.stop()
    node.start()
    stranger = accounts.add("stranger", dev="rw")
    own = Folder(tmp_path / "own", capsys)
    own.url, login = folder.url, ("--username", "stranger", "--password", "password of stranger")
    own.write({"namespaces/dev/configs/n.txt": "n"})
    form = {"namespaceId": "dev", "namespaceName": "dev"}
    assert send(folder.url, "POST", "/nacos/v3/admin/core/namespace", form, token=accounts.token).status == 200
    assert send(folder.url, "GET", f"{CHANGE}/list", {}, token=stranger).json["data"]["changes"] == []
    assert (own.run("apply", "--prune", *login), own.run("export", *login)) == (0, 0), own.errors
    assert (os.listdir(own.path / "namespaces"), "1 configurations of dev" in own.output) == (["dev"], True)
    assert send(folder.url, "GET", CHANGE, {"id": "apply-1"}, token=stranger).status == 403
    assert send(folder.url, "POST", APPLY, {}, {"newNamespaces": ["dev"]}, stranger).status == 403
    statuses = [
        send(folder.url, "POST", f"{CHANGE}/undo", {"id": "apply-1"}, token=each).status
        for each in (stranger, *tokens.values())
    ]
    assert statuses == [403, 403, 200]

    admin = ("--username", "nacos", "--password", ADMINISTRATOR_PASSWORD)
    assert namespace.main(["protect", "public", "--server", folder.url, *admin]) == 0
    folder.write({"configs/second.txt": "2"})
    login = ("--username", "apply", "--password", "password of apply")
    assert (folder.run("apply", *login), "--review" in folder.errors) == (1, True)
    assert folder.run("apply", "--review", "both", *login) == 0
    assert folder.run("plan", "--exit-code", *login) == 5
    assert changes.main(["approve", "request-1", "--revision", "1", "--server", folder.url, *admin]) == 0
    assert folder.run("plan", "--exit-code", *login) == 0
