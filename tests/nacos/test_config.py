"""The commands for single configurations, archives and namespaces."""

import hashlib
import zipfile
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any
from unittest.mock import AsyncMock

import pytest

from nacos_core.client.http.api import AdminApi

if TYPE_CHECKING:
    from support.commands import Printed
    from support.nacos_target import Nacos

TEXT = "名称: a+b&c%20\r\npath: 'C:\\ 🙂'\n"
over_http = pytest.param("http", marks=[pytest.mark.without_grpc, pytest.mark.releases("3.0", "3.1")])
both_transports = pytest.mark.parametrize("transport", ["grpc", over_http])


def config(nacos: Nacos, *arguments: object) -> Printed:
    printed = nacos.run("config", *arguments, "--namespace", nacos.namespace)
    if arguments[0] in ("set", "remove", "import"):
        nacos.settle(0.7)
    return printed


def details(nacos: Nacos, data_id: str) -> dict[str, Any]:
    key = {"namespaceId": nacos.namespace, "groupName": "DEFAULT_GROUP", "dataId": data_id}
    found = nacos.call("GET", "v3/admin/cs/config", **key)
    return {name: found[name] for name in ("content", "type", "desc", "appName", "configTags") if found.get(name)}


@both_transports
@pytest.mark.confirms("unknown-namespace")
def test_set_get_and_remove(nacos: Nacos, transport: str) -> None:
    md5 = hashlib.md5(TEXT.encode(), usedforsecurity=False).hexdigest()
    assert config(nacos, "set", "app.yml", TEXT) == (0, f"{md5}\n", "")
    assert config(nacos, "get", "app.yml") == (0, TEXT, "")
    found = config(nacos, "get", "app.yml", "--json").json()
    assert (found["type"], found["md5"]) == ("yaml", md5)
    assert config(nacos, "remove", "app.yml") == (0, "done\n", "")
    absent = config(nacos, "get", "app.yml")
    assert (absent.code, "is not there" in absent.err) == (1, True)


@pytest.mark.thorough
@both_transports
@pytest.mark.confirms("unknown-namespace")
def test_set_keeps_omitted_attributes(nacos: Nacos, transport: str) -> None:
    given = ("--type", "yaml", "--description", "订单", "--application", "shop", "--tags", "a")
    assert config(nacos, "set", "app", "x: 1", *given).code == 0
    assert config(nacos, "set", "app", "x: 2")[::2] == (0, "")
    attributes = {"type": "yaml", "desc": "订单", "appName": "shop", "configTags": "a"}
    assert details(nacos, "app") == {"content": "x: 2"} | attributes
    assert config(nacos, "set", "app", "x: 3", "--description", "", "--application", "", "--tags", "")[::2] == (0, "")
    assert details(nacos, "app") == {"content": "x: 3", "type": "yaml"}


@pytest.mark.thorough
@both_transports
@pytest.mark.confirms("unknown-namespace")
def test_set_with_a_condition_replaces_nothing_else(nacos: Nacos, transport: str) -> None:
    md5 = config(nacos, "set", "a", "1", "--create-only").out.strip()
    exists = config(nacos, "set", "a", "2", "--create-only")
    assert (exists.code, "already exist" in exists.err) == (1, True), exists
    assert config(nacos, "set", "a", "3", "--cas", md5).code == 0
    changed = config(nacos, "set", "a", "4", "--cas", md5)
    assert (changed.code, "md5" in changed.err.lower()) == (1, True), changed
    assert details(nacos, "a")["content"] == "3"


@pytest.mark.thorough
@pytest.mark.confirms("unknown-namespace")
def test_list_applies_each_filter(nacos: Nacos, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(AdminApi, "identify", AsyncMock(return_value="Nacos"))  # other recordings have its requests
    config(nacos, "set", "app.yaml", "password: x", "--tags", "t", "--application", "shop")
    config(nacos, "set", "other.json", "{}", "--group", "G")

    def names(*filters: str) -> list[str]:
        return sorted(each["dataId"] for each in config(nacos, "list", *filters, "--json").json())

    assert names() == ["app.yaml", "other.json"]
    for filters in (("app*",), ("--content", "*password*"), ("--tags", "t"), ("--application", "shop")):
        assert names(*filters) == ["app.yaml"], filters
    assert names("--group", "G") == names("--type", "json") == ["other.json"]
    assert names("none*") == []
    missing = nacos.run("config", "list", "--namespace", nacos.unique("absent"))
    assert (missing.code, "there is no namespace" in missing.err) == (1, True)


@pytest.mark.confirms("unknown-namespace")
def test_history_shows_and_compares_versions(nacos: Nacos) -> None:
    for content in ("1\n", "2\n", "3\n"):
        config(nacos, "set", "a", content)
    events = config(nacos, "history", "a", "--json").json()
    assert [each["operation"] for each in events] == ["U", "U", "I"]
    assert "changed" in config(nacos, "history", "a").out
    last, _, first = (each["id"] for each in events)
    assert config(nacos, "get", "a", "--event", last) == (0, "2\n", "")
    assert config(nacos, "diff", "a", last).out.endswith("-2\n+3\n")
    assert config(nacos, "diff", "a", first, last).out.endswith("-1\n+2\n")
    for name, event in (("a", "999999999"), ("other", last)):
        absent = config(nacos, "get", name, "--event", event)
        assert (absent.code, "there is no event" in absent.err) == (1, True), absent
    assert config(nacos, "history", "other").code == 1


@pytest.mark.confirms("not-atomic", "replaces-content", "unknown-namespace")
def test_archive_is_exported_and_imported(nacos: Nacos, tmp_path: Path) -> None:
    config(nacos, "set", "app.yaml", TEXT, "--description", "d")
    config(nacos, "set", "b", "b", "--group", "G")
    file = tmp_path / "configs.zip"
    for filters, names in (
        (("--group", "G"), {"G/b"}),
        (("--data-id", "app.yaml"), {"DEFAULT_GROUP/app.yaml"}),
        ((), {"DEFAULT_GROUP/app.yaml", "G/b"}),
    ):
        assert config(nacos, "export", file, *filters)[::2] == (0, "")
        with zipfile.ZipFile(file) as archive:
            assert set(archive.namelist()) == names | {".metadata.yml"}
    elsewhere = partial(nacos.run, "config", "import", file, "--namespace", nacos.unique("copy"))
    created = elsewhere()
    assert (created.code, created.out, "was created" in created.err) == (0, "2 published\n", True), created
    assert elsewhere().code == 1
    assert elsewhere("--policy", "skip", "--json").json()["skipCount"] == 2
    config(nacos, "set", "app.yaml", "changed: 1")
    assert config(nacos, "import", file, "--policy", "overwrite") == (0, "2 published\n", "")
    assert details(nacos, "app.yaml") == {"content": TEXT, "type": "yaml", "desc": "d"}


def test_import_of_another_file_is_refused(nacos: Nacos, tmp_path: Path) -> None:
    (tmp_path / "a.zip").write_text("no archive")
    refused = config(nacos, "import", tmp_path / "a.zip")
    assert (refused.code, refused.out, "java" in refused.err.lower()) == (1, "", False), refused


@pytest.mark.confirms("unknown-namespace")
def test_namespace_is_added_listed_and_removed(nacos: Nacos) -> None:
    name = nacos.unique("dev")
    assert nacos.run("namespace", "add", name, "--name", "开发", "--description", "d") == (0, f"added {name}\n", "")
    assert nacos.run("namespace", "add", name).code == 1
    assert nacos.run("config", "set", "a", "1", "--namespace", name).code == 0
    assert [name, "开发", "1", "d"] in [line.split() for line in nacos.run("namespace", "list").out.splitlines()]
    assert nacos.run("namespace", "remove", name).code == 1
    assert nacos.run("config", "remove", "a", "--namespace", name).code == 0
    assert nacos.run("namespace", "remove", name) == (0, f"removed {name}\n", "")
    assert name not in nacos.run("namespace", "list").out


def test_default_namespace_is_public(nacos: Nacos) -> None:
    name = nacos.unique("a")
    assert nacos.run("config", "set", name, "a: 1", "--type", "yaml").code == 0
    assert nacos.run("config", "set", name, "a: 2").code == 0
    nacos.settle(0.7)
    assert nacos.run("config", "get", name).out == "a: 2"
    assert [each["type"] for each in nacos.run("config", "list", name, "--json").json()] == ["yaml"]
