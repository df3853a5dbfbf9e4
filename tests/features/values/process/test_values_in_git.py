"""``config plan``, ``apply`` and ``export --folder`` with templates, values and common files."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
import yaml

from nacos_core import open_client
from nacos_core.cli.config import folders as config_apply
from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD
from support.commands import Commands

if TYPE_CHECKING:
    import nacos_core.testing

SECRET = "s3cr3t-Xq9"
SCHEMA = {"properties": {"word": {"minLength": 8}, "pool": {"type": "integer", "maximum": 100}}}
COMMON = "common/shop/configs"
FILES = {
    "common/shop/namespaces.yaml": "[dev, prod]",
    f"{COMMON}/app.yaml": "word: ${{ db.password }}\npool: ${{ pool }}\nregion: ${{ public/region }}\n",
    f"{COMMON}/.metadata.yml": "metadata:\n- dataId: app.yaml\n  group: DEFAULT_GROUP\n  values: true\n"
    f"  schema: '{json.dumps(SCHEMA)}'\n",
    "values.yaml": "region: {value: eu, sharedWith: [prod, dev]}\n",
    "namespaces/dev/values.yaml": "pool: 2  # a comment\ndb.password: {secret: true}\n",
    "namespaces/prod/values.yaml": "pool: 50\ndb.password: {secret: true}\n",
}


class Team(Commands):
    """A server and the folder for it."""

    def __init__(self, url: str, path: Path) -> None:
        super().__init__(url)
        self.path = path

    def write(self, files: dict[str, str]) -> None:
        for name, text in files.items():
            (self.path / name).parent.mkdir(parents=True, exist_ok=True)
            (self.path / name).write_text(text)

    def files(self) -> dict[str, str]:
        return {str(each.relative_to(self.path)): each.read_text() for each in self.path.rglob("*") if each.is_file()}

    def read(self, namespace: str) -> dict[str, object]:
        return dict(yaml.safe_load(self.ok("config", "get", "app.yaml", "--namespace", namespace)))

    def set_secrets(self) -> None:
        for namespace in ("dev", "prod"):
            self.ok(
                "value",
                "set",
                "db.password",
                "--secret",
                "--namespace",
                namespace,
                stdin=f"{SECRET}{namespace}".encode(),
            )

    def is_in_step(self) -> bool:
        return self.run("config", "plan", self.path, "--prune", "--exit-code")[::2] == (0, "")


@pytest.fixture(scope="module")
def running() -> Iterator[nacos_core.testing.Server]:
    with stopped.server() as server:
        yield server


@pytest.fixture
def new(running: nacos_core.testing.Server, tmp_path: Path) -> Team:
    running.reset()
    team = Team(running.url, tmp_path)
    team.write(FILES)
    return team


@pytest.fixture
def team(new: Team) -> Team:
    new.set_secrets()
    new.ok("config", "apply", new.path, "--no-check")
    return new


@pytest.mark.confirms("unknown-namespace")
def test_one_file_serves_namespaces_once_their_secrets_exist(new: Team) -> None:
    printed = new.refused("config", "apply", new.path, "--no-check")
    for each in ("dev", "prod"):
        remedy = f"nacos-core value set db.password --secret --namespace {each} --server http://"
        assert f"{each}/db.password is missing: `{remedy}" in printed
    assert printed.count("value set") == printed.count("--secret")
    assert len(json.loads(new.run("config", "plan", new.path, "--json", "--no-check").out)["missingSecrets"]) == 2
    new.set_secrets()
    assert "Applied as change-" in new.ok("config", "apply", new.path), "the mask is too short for the schema"
    assert new.read("dev") == {"word": f"{SECRET}dev", "pool": 2, "region": "eu"}
    assert (new.read("prod")["pool"], new.is_in_step()) == (50, True)


@pytest.mark.sweep(1)
@pytest.mark.parametrize("options", [(), ("--one-by-one",)])
@pytest.mark.thorough
@pytest.mark.confirms("unknown-namespace")
def test_values_and_templates_change_together(team: Team, options: tuple[str, ...]) -> None:
    team.write(
        {
            name: text.replace("{ pool", "{ size").replace("pool: 2", "size: 3").replace("pool: 50", "size: 5")
            for name, text in FILES.items()
        }
    )
    team.write({"values.yaml": FILES["values.yaml"].replace("eu", "us")})
    printed = team.ok("config", "apply", team.path, "--prune", "--yes", *options)
    users = "  fills in dev/DEFAULT_GROUP/app.yaml\n  fills in prod/DEFAULT_GROUP/app.yaml\n"
    assert f"~ change value public/region\n  value: 'eu' -> 'us'\n{users}" in printed
    assert "Values: 2 to create, 1 to change, 2 to remove." in printed
    assert (team.read("dev"), team.is_in_step()) == ({"word": f"{SECRET}dev", "pool": 3, "region": "us"}, True)
    if not options:
        team.ok(*printed.split("`")[-2].split()[1:4])
        assert team.read("dev") == {"word": f"{SECRET}dev", "pool": 2, "region": "eu"}


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("files", "reason"),
    [
        ({"namespaces/dev/values.yaml": "pool: 101"}, "does not conform to its schema: at /pool"),
        ({"namespaces/dev/values.yaml": "pool: 2\ndb.password: hunter2"}, "dev/db.password is a secret, but"),
        ({"namespaces/dev/values.yaml": "# none"}, "refers to the value dev/pool, which would be removed"),
        ({"values.yaml": "region: {value: eu, sharedWith: [dev]}"}, "prod/DEFAULT_GROUP/app.yaml refers to the value"),
        (
            {f"{COMMON}/app.yaml": "a: ${{ typo }}"},
            "the value dev/typo is missing for dev/DEFAULT_GROUP/app.yaml: add it",
        ),
        ({f"{COMMON}/app.yaml": "a: ${{ dev/pool }}"}, "value share pool NAMESPACE... --namespace dev"),
        ({f"{COMMON}/app.yaml": "${{ pool }}: 1"}, "cannot be filled in"),
        (
            {
                f"{COMMON}/app.yaml": "pool: 1",
                f"{COMMON}/.metadata.yml": "metadata: [{dataId: app.yaml, group: DEFAULT_GROUP}]",
            },
            "is a template on the server, but its file has no references",
        ),
    ],
)
@pytest.mark.confirms("unknown-namespace")
def test_mistake_with_values_stops_the_apply(team: Team, files: dict[str, str], reason: str) -> None:
    team.write(files)
    printed = team.refused("config", "apply", team.path, "--prune", "--yes")
    assert (reason in printed, "nothing was applied" in printed, "hunter2" in printed) == (True, True, False), printed
    assert team.read("dev")["pool"] == 2


@pytest.mark.thorough
@pytest.mark.confirms("unknown-namespace")
def test_value_that_has_changed_since_the_plan_refuses_the_apply(team: Team, monkeypatch: pytest.MonkeyPatch) -> None:
    async def confirm(*_: object) -> bool:
        async with open_client(team.url, namespace="dev") as client:
            await client.values.set("pool", "9")
        return True

    monkeypatch.setattr(config_apply, "_confirm", confirm)
    team.write({"namespaces/dev/values.yaml": "pool: 3", "namespaces/prod/values.yaml": "pool: 3"})
    assert "the value dev/pool" in team.refused("config", "apply", team.path)
    assert (team.read("dev")["pool"], team.read("prod")["pool"]) == (9, 50)


@pytest.mark.thorough
@pytest.mark.confirms("undoes-change", "unknown-namespace")
def test_prune_removes_plain_values_only(team: Team) -> None:
    team.ok("value", "set", "unused", "--secret", "--namespace", "dev", stdin=SECRET.encode())
    team.ok("value", "set", "plain", "1", "--namespace", "dev")
    team.ok("config", "set", "not-in-git", "1")
    assert "1 only on the server" in team.ok("config", "plan", team.path, "--exit-code")
    assert "--yes" in team.refused("config", "apply", team.path, "--prune")
    team.ok("config", "apply", team.path, "--prune", "--yes")
    names = [each["name"] for each in team.run("value", "list", "--namespace", "dev", "--json").json()]
    assert (names, team.ok("config", "get", "not-in-git")) == (["db.password", "pool", "unused", "region"], "1")


@pytest.mark.confirms("unknown-namespace")
def test_group_and_namespace_limit_the_values(team: Team) -> None:
    team.write({"namespaces/dev/values.yaml": "pool: 3", "namespaces/prod/values.yaml": "pool: 4"})
    assert "--group changes no values" in team.run("config", "apply", team.path, "--group", "DEFAULT_GROUP").err
    team.ok("config", "apply", team.path, "--namespace", "prod")
    assert (team.read("dev")["pool"], team.read("prod")["pool"]) == (2, 4)


@pytest.mark.confirms("plain-secret", "undoes-change", "unknown-namespace")
def test_secret_is_shared_and_made_without_its_text(team: Team) -> None:
    team.ok("value", "set", "token", "plain-so-far", "--namespace", "prod")
    declared = "pool: 50\ntoken: {secret: true}\ndb.password: {secret: true, sharedWith: [public]}"
    team.write({"namespaces/prod/values.yaml": declared})
    item = "{dataId: a.txt, group: G, values: true, content: '${{ prod/db.password }}'}"
    team.write({"configs/.metadata.yml": f"metadata: [{item}]"})
    assert SECRET not in team.ok("config", "apply", team.path, "--no-check", "--reveal")
    assert team.ok("config", "get", "a.txt", "--group", "G") == f"{SECRET}prod"
    assert "is a secret" in team.refused("value", "get", "token", "--namespace", "prod")


@pytest.mark.confirms("undoes-change", "unknown-namespace")
def test_plan_hides_named_secrets_and_suspicious_values(team: Team) -> None:
    team.ok("config", "set", "old.txt", f"😀 greet {SECRET}dev", "--namespace", "dev")
    team.write({"values.yaml": FILES["values.yaml"] + "api.token: tok-8f3kq29x"})
    for options in ((), ("--json",)):
        printed = team.run("config", "plan", team.path, "--prune", *options)
        assert ("greet ******" in printed.out, SECRET in printed.out, "8f3k" in printed.out) == (True, False, False)
        assert "public/api.token looks like a secret" in printed.err


@pytest.mark.confirms("unknown-namespace")
def test_export_names_a_plain_file_with_a_named_secret(team: Team) -> None:
    team.ok("config", "set", "old.txt", f"greet {SECRET}dev", "--namespace", "dev")
    assert "passwords: dev/DEFAULT_GROUP/old.txt." in team.refused("config", "export", "--folder", team.path)


@pytest.mark.confirms("undoes-change")
def test_user_without_rights_to_values_applies_its_group(tmp_path: Path) -> None:
    with stopped.server(seeds={"values": {"a": "1"}}, auth=True, password=ADMINISTRATOR_PASSWORD) as server:
        admin = Commands(server.url, "--password", ADMINISTRATOR_PASSWORD)
        admin.ok("user", "add", "ann", stdin=b"password of ann")
        admin.ok("role", "add", "team", "ann")
        admin.ok("permission", "add", "team", "public:*:config/*", "r")
        ann = Commands(server.url, "--username", "ann", "--password", "password of ann")
        admin.ok("config", "set", "a.txt", "1", "--group", "G")
        assert "values of public are not written" in ann.run("config", "export", "--folder", tmp_path).err
        (tmp_path / "configs/G/a.txt").write_text("2")
        assert "1 to change" in ann.ok("config", "plan", tmp_path)
        admin.ok("permission", "add", "team", "public:G:*", "rw")
        ann.ok("config", "apply", tmp_path)


@pytest.mark.confirms("unknown-namespace")
def test_unmarked_file_with_references_is_pointed_out(team: Team) -> None:
    team.write({"configs/ci.txt": "${{ github.sha }}"})
    assert "ci.txt is no template" in team.run("config", "apply", team.path).err
    team.write({"configs/.metadata.yml": "metadata: [{dataId: ci.txt, group: DEFAULT_GROUP, values: false}]"})
    team.ok("config", "apply", team.path)
    team.ok("config", "export", "--folder", team.path)
    assert (team.is_in_step(), team.ok("config", "get", "ci.txt")) == (True, "${{ github.sha }}")


@pytest.mark.thorough
@pytest.mark.confirms("unknown-namespace")
def test_export_keeps_the_common_files(team: Team) -> None:
    team.ok("value", "set", "pool", "60", "--namespace", "prod")
    for each in ("dev", "prod"):
        team.ok("config", "set", "app.yaml", "pool: ${{ pool }}\n", "--namespace", each, "--force")
    team.ok("config", "export", "--folder", team.path, "--prune")
    files = team.files()
    assert (files.keys() - FILES.keys(), team.is_in_step()) == ({".exported.json"}, True)
    assert (files[f"{COMMON}/app.yaml"], "# a comment" in files["namespaces/dev/values.yaml"]) == (
        "pool: ${{ pool }}\n",
        True,
    )

    team.ok("config", "set", "app.yaml", "size: ${{ pool }}\n", "--namespace", "dev", "--force")
    for options in (("--prune",), ("--namespace", "dev")):
        printed = team.refused("config", "export", "--folder", team.path, *options)
        assert ("dev/DEFAULT_GROUP/app.yaml is not written" in printed, "prod/DEFAULT_GROUP" in printed) == (
            True,
            False,
        )
    team.ok("config", "export", "--folder", team.path, "--namespace", "prod", "--prune")
    assert team.files() | {".exported.json": ""} == files | {".exported.json": ""}


@pytest.mark.thorough
@pytest.mark.confirms("unknown-namespace")
def test_export_has_exact_values_and_no_secret(team: Team, tmp_path_factory: pytest.TempPathFactory) -> None:
    texts = ["010", "1.10", "", "null", "~", "no", "a: #b", "{a}", "一\r\n😀\u2028\x85 ", "${{ x }}"]
    for number, text in enumerate(texts):
        team.ok("value", "set", f"0{number}", text)
    team.path = tmp_path_factory.mktemp("export")
    team.ok("config", "export", "--folder", team.path)
    assert (team.is_in_step(), SECRET in "".join(team.files().values())) == (True, False)
    with stopped.server(seeds=team.path) as seeded:
        copy = Team(seeded.url, team.path)
        assert (copy.is_in_step(), copy.read("prod")["word"]) == (True, "stand-in-for-db.password")
