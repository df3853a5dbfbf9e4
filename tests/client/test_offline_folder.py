"""A client that reads a folder instead of a server, as in the build of an image."""

import json
import re
import tomllib
from io import StringIO
from pathlib import Path
from xml.etree import ElementTree

import pytest
import yaml
from dotenv import dotenv_values

import nacos_core
import nacos_core.testing
from nacos_core.client.session import Session
from nacos_core.config_folders import filling
from nacos_core.config_folders.filling import fill, fill_without_core
from nacos_core.domain.values.references import list_references
from support.client_runs import run
from support.settings import build

FILES = {
    "configs/shop.yaml": "pool: 5",
    "configs/BILLING/tax.properties": "rate=19",
    "namespaces/prod/configs/shop.yaml": "pool: ${{ pool }}\npassword: ${{ db.password }}\nhost: ${{ public/host }}",
    "namespaces/prod/configs/broken.yaml": "a: ${{ public/private }}",
    "namespaces/prod/configs/.metadata.yml": "metadata:\n"
    + "".join(
        f"- {{dataId: {it}.yaml, group: DEFAULT_GROUP, type: yaml, values: 'true'}}\n" for it in ("shop", "broken")
    ),
    "namespaces/prod/values.yaml": "pool: 9\ndb.password: {secret: true}",
    "values.yaml": "host: {value: 'db: 1', sharedWith: [prod]}\nprivate: a",
    "services.yaml": "stock: [10.0.0.7:80, {ip: 10.0.0.8, port: 80, healthy: false, cluster: east}]",
}


@pytest.fixture
def folder(tmp_path: Path, monkeypatch) -> Path:
    for name, text in FILES.items():
        (path := tmp_path / "seeds" / name).parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
    return tmp_path / "seeds"


def test_variable_replaces_server_login_and_cache(folder, tmp_path, monkeypatch, caplog):
    monkeypatch.setenv("NACOS_CORE_OFFLINE_FOLDER", str(folder))
    monkeypatch.setenv("NACOS_CORE_PASSWORD_FILE", str(tmp_path / "absent"))
    monkeypatch.delattr(Session, "_connect")
    with nacos_core.connect("https://127.0.0.1:1", ca_file=tmp_path / "absent", cache=tmp_path / "cache") as client:
        settings = client.config.live(["shop.yaml", "BILLING/tax.properties", "absent.yaml"], dict, optional=True)
        assert (settings.value, settings.is_stale, client.server) == ({"pool": 5, "rate": "19"}, True, None)
        with client.config.watch("absent") as changes:
            assert next(changes) is None
        with pytest.raises(nacos_core.NotFound, match=r"no configuration tax\.properties in the group DEFAULT_GROUP"):
            client.config.live("tax.properties", dict)
    assert caplog.messages == [f"this client reads the offline folder {folder}, and uses no server"]
    assert not (tmp_path / "cache").exists()


def test_configurations_are_those_of_a_seeded_server(folder, monkeypatch):
    monkeypatch.setenv("NACOS_CORE_STAND_IN_DB_PASSWORD", "010")
    with nacos_core.connect(offline_folder=folder, namespace="prod") as client:
        found = client.config.get("shop.yaml")
        with pytest.raises(nacos_core.InvalidSettings, match="no value public/private for the namespace prod"):
            client.config.get("broken.yaml")
    (folder / "namespaces/prod/configs/broken.yaml").write_text("a: ${{ pool }}")
    with nacos_core.testing.server(seeds=folder) as server:
        seeded = server.config.get("shop.yaml", namespace="prod")
    assert (found.text, found.md5, found.type) == (seeded.text, seeded.md5, seeded.type)
    assert yaml.safe_load(found.text) == {"pool": 9, "password": "010", "host": "db: 1"}


def test_services_come_from_the_folder(folder):
    async def work() -> None:
        async with nacos_core.open_client(offline_folder=folder) as client:
            assert (await client.naming.select_one("stock")).ip == "10.0.0.7"
            assert await client.naming.select_one("other") is None
            assert [each.ip for each in (await client.naming.list("stock", clusters="east")).hosts] == ["10.0.0.8"]
            async with client.naming.watch("st*") as names:
                assert [each.name for each in await anext(names)] == ["stock"]

    run("trio", work)


def test_writes_and_locks_fail_at_once_with_the_reason(folder):
    with nacos_core.connect(offline_folder=folder) as client:
        for write in (
            lambda: client.config.publish("a", "1"),
            lambda: client.config.set("a", "1"),
            lambda: client.naming.register("shop", "10.0.0.1", 80),
            lambda: client.values.set("a", "1"),
        ):
            with pytest.raises(nacos_core.Unreachable, match="offline folder"):
                write()
        for block in (client.locks.hold, client.locks.lead):
            with pytest.raises(nacos_core.NotSupported, match="offline folder"), block("report"):
                pytest.fail("the block must not run")
        client.naming.register("shop", "10.0.0.1", 80, or_later=True)
        assert not client.naming.list("shop").hosts


def test_wrong_folder_or_namespace_stops_the_start(folder):
    with pytest.raises(nacos_core.SettingsError, match="has no namespace dev, only public, prod"):
        nacos_core.connect(offline_folder=folder, namespace="dev")
    with pytest.raises(nacos_core.SettingsError, match="cannot read the seed folder"):
        nacos_core.connect(offline_folder=folder / "absent")


TEMPLATES = {
    "yaml": (
        "a: @ # ${{ absent }}\nb: ['@', \"x @\", 1]\nc: |\n  @\n  two\nd: db://u:${{ v | url }}/x\ne: ${{ '${{' }}\n",
        yaml.safe_load,
    ),
    "json": ('{"a": @, "b": "x \\" @", "c": [${{ v | bare }}]}', json.loads),
    "toml": ("a = @ # ${{ absent }}\nb = \"x @\"\nc = 'y @'", tomllib.loads),
    "properties": ("# ${{ absent }}\na=@\nb=x @", lambda text: build({"a.properties": text}, dict)),
    "env": ("# ${{ absent }}\nA=@\nB=\"x @\"\nC='@'\nD=x@ # note", lambda text: dotenv_values(stream=StringIO(text))),
    "xml": ("<a b='@'><!-- ${{ absent }} -->@</a>", ElementTree.canonicalize),
    "text": ("a @", str),
}


@pytest.mark.parametrize("format", TEMPLATES)
@pytest.mark.parametrize("is_secret", [False, True])
@pytest.mark.parametrize("text", ["5432", "1.10", "true", "no", "jdbc:mysql://db/a?b=1&c", "it's #1: <é>", 'a"b'])
def test_wheel_without_a_core_gives_a_template_the_same_values(format, is_secret, text):
    def find(namespace: str, name: str) -> tuple[str, bool]:
        assert name == "v"
        return text, is_secret

    template, parse = TEMPLATES[format]
    template = template.replace("@", "${{ v }}")
    assert parse(fill_without_core(template, format, find)) == parse(fill(template, format, find))


def test_reference_in_an_unmarked_file_stops_the_start_until_its_item_decides(folder):
    (folder / "configs/db.yaml").write_text("pw: ${{ private }}")
    for start in (lambda: nacos_core.connect(offline_folder=folder), lambda: nacos_core.testing.server(seeds=folder)):
        with (
            pytest.raises(nacos_core.SettingsError, match=r"db\.yaml: it is not marked as a template") as raised,
            start(),
        ):
            pytest.fail("it must not start")
    item = re.search(r"Add (\{.*\}) to", str(raised.value))[1]
    for flag, expected in (("true", "a"), ("false", "${{ private }}")):
        (folder / "configs/.metadata.yml").write_text(f"metadata: [{item.replace('true', flag)}]")
        with nacos_core.connect(offline_folder=folder) as client:
            assert client.config.live("db.yaml", dict).value == {"pw": expected}


@pytest.mark.parametrize("has_core", [True, False])
def test_reference_in_a_comment_needs_no_item(has_core, monkeypatch):
    if not has_core:
        monkeypatch.setattr(filling, "HAS_CORE", False)
        monkeypatch.setattr(filling, "list_fillable", lambda content, _: list_references(content))
    assert [filling.find_fillable(each, "yaml") for each in ("a: 1 # ${{ b }}", "a: ${{b}}")] == ["", "${{ b }}"]


@pytest.mark.parametrize("spring", [False, True])
def test_warning_about_an_unfilled_reference_has_its_remedy(spring, caplog):
    assert build({"db.yaml": "pw: ${{ db.pw }}"}, dict, spring=spring) == {"pw": "${{ db.pw }}"}
    assert [each.endswith("publish it with values=True") for each in caplog.messages] == [True]
