"""The client and the commands with Nacos 2.x and 1.x, which have only the older versions of the HTTP API."""

import hashlib
import zipfile
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from nacos_core import ServerRefused
from nacos_core.cli.config import folders as config_apply
from nacos_core.client import own_writes
from nacos_core.client.any_server import configs
from nacos_core.client.any_server.model import Config
from nacos_core.client.any_server.server import open_server
from nacos_core.client.http.api import AdminApi
from nacos_core.client.http.location import is_before
from nacos_core.client.login import Login
from nacos_core.client.servers import parse_servers
from support.folders import delete_config
from support.patience import PATIENCE_S

if TYPE_CHECKING:
    from support.nacos_target import Nacos

pytestmark = pytest.mark.releases("2")


@pytest.fixture
def namespace(nacos: Nacos) -> str:
    name = nacos.namespace = nacos.unique("test")
    assert nacos.http.post("v1/console/namespaces", data={"customNamespaceId": name, "namespaceName": name}).json()
    return name


def publish(nacos: Nacos, data_id: str, content: str, **attributes: str) -> None:
    key = {"tenant": nacos.namespace, "group": "g", "dataId": data_id}
    assert nacos.http.post("v1/cs/configs", data=key | {"content": content} | attributes).json()


def read_all(nacos: Nacos, namespace: str) -> dict[str, str]:
    query = {"tenant": namespace, "dataId": "", "group": "", "pageNo": "1", "pageSize": "9", "search": "blur"}
    return {it["dataId"]: it["content"] for it in nacos.http.get("v1/cs/configs", params=query).json()["pageItems"]}


@pytest.mark.releases("1", "2")
@pytest.mark.confirms("unknown-namespace")
def test_commands_for_configurations(nacos: Nacos, namespace: str, tmp_path: Path) -> None:
    def config(*arguments: object) -> Any:
        return nacos.run("config", *arguments, "--namespace", namespace, "--group", "g")

    attributes = {"type": "yaml", "desc": "订单", "schema": "{}", "appName": "shop"}
    publish(nacos, "a", "a: 1", **attributes)
    assert config("set", "a", "a: 2")[::2] == config("set", "new.json", "{}")[::2] == (0, "")
    found = nacos.http.get("v1/cs/configs", params={"tenant": namespace, "group": "g", "dataId": "a", "show": "all"})
    assert found.json().items() >= (attributes | {"content": "a: 2"}).items()
    types = ["", ""] if is_before(nacos.release, 2, 3) else ["json", "yaml"]  # older lists do not tell them
    assert sorted(each["type"] for each in config("list", "--json").json()) == types
    assert config("get", "a", "--event", config("history", "a", "--json").json()[0]["id"]).out == "a: 1"
    assert config("export", tmp_path / "a.zip")[::2] == (0, "")
    with zipfile.ZipFile(tmp_path / "a.zip") as archive:
        assert archive.read("g/a") == b"a: 2"
    assert config("import", tmp_path / "a.zip", "--policy", "overwrite") == (0, "2 published\n", "")


@pytest.mark.parametrize("tool", ["namespace", "user", "cluster"])
def test_command_for_a_later_api_names_the_version(nacos: Nacos, tool: str) -> None:
    refused = nacos.run(tool, "list")
    assert (refused.code, "it is Nacos 2." in refused.err) == (1, True), refused


def test_client_reads_its_own_writes(nacos: Nacos, namespace: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(own_writes, "CLIENT_OWN_WRITE_SECONDS", PATIENCE_S)
    with nacos.connect() as client:
        client.config.publish("a", "1")
        assert client.config.get("a").content == "1"
        client.naming.register("web", "127.0.0.1", 1)
        assert client.naming.select_one("web").port == 1
        client.naming.deregister("web", "127.0.0.1", 1)
        assert client.naming.select_one("web") is None
        with pytest.raises(ServerRefused, match="no locks"), client.locks.hold("report", wait_seconds=0, shared=True):
            pass


@pytest.mark.releases("2.0")
def test_second_instance_of_a_service_names_the_needed_version(nacos: Nacos, namespace: str) -> None:
    with nacos.connect() as client:
        client.naming.register("web", "127.0.0.1", 1)
        with pytest.raises(ServerRefused, match=r"need Nacos 2\.1\.1"):
            client.naming.register("web", "127.0.0.1", 2)
        client.naming.register("web", "127.0.0.1", 1, weight=2)


@pytest.mark.releases("1", "2.0", "2.1", "2.2")  # later ones limit metadata to 1,024 characters
def test_instance_with_long_metadata_is_registered(nacos: Nacos, namespace: str) -> None:
    metadata = f"a={'b' * 5000}"
    given = ("--persistent", "--metadata", metadata, "--namespace", namespace)
    assert nacos.run("naming", "register", "db", "127.0.0.1:1", *given)[::2] == (0, "")


@pytest.mark.releases("1", "2")
@pytest.mark.without_grpc
def test_condition_holds_over_http(nacos: Nacos, namespace: str) -> None:
    """Nacos before 2.3 ignores it there."""

    def set_if(*condition: str) -> int:
        return nacos.run("config", "set", "a", "2", *condition, "--namespace", namespace, "--group", "g").code

    publish(nacos, "a", "1")
    assert (set_if("--cas", "0" * 32), set_if("--create-only"), read_all(nacos, namespace)) == (1, 1, {"a": "1"})
    assert (set_if("--cas", hashlib.md5(b"1").hexdigest()), read_all(nacos, namespace)) == (0, {"a": "2"})


@pytest.mark.releases("1", "2")
async def test_copy_never_replaces_a_concurrent_publication(nacos: Nacos, namespace: str) -> None:
    publish(nacos, "a", "theirs")
    login = Login("nacos", nacos.password, timeout_seconds=PATIENCE_S) if nacos.password else None
    async with AdminApi(parse_servers(nacos.url), login, timeout_seconds=PATIENCE_S) as admin:
        with pytest.raises(configs.Changed):
            await configs.publish(await open_server(admin), namespace, Config("g", "a", "ours"), expected="0" * 32)
    assert read_all(nacos, namespace) == {"a": "theirs"}


@pytest.mark.thorough
def test_folder_is_applied_one_by_one(
    nacos: Nacos, namespace: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    folder, new = tmp_path / "folder", nacos.unique("dev")
    files = folder / "namespaces" / namespace / "configs"
    publish(nacos, "a.yml", "v: 1", type="yaml", config_tags="b,a")
    publish(nacos, "old", "old")
    assert nacos.run("config", "export", "--folder", folder, "--namespace", namespace)[::2] == (0, "")
    assert nacos.run("config", "plan", folder, "--prune", "--exit-code").code == 0
    delete_config(files, "g", "old")
    (files / "g/a.yml").write_text("v: 2")
    (folder / "namespaces" / new / "configs").mkdir(parents=True)
    (folder / "namespaces" / new / "configs/n.txt").write_text("n")
    applied = nacos.run("config", "apply", folder, "--prune", "--yes")
    assert (applied.code, "not all or nothing" in applied.err) == (0, True), applied
    assert (read_all(nacos, namespace), read_all(nacos, new)) == ({"a.yml": "v: 2"}, {"n.txt": "n"})
    assert new in nacos.http.get("v1/console/namespaces").text
    assert nacos.run("config", "plan", folder, "--prune", "--exit-code").code == 0

    async def publish_before_writing(*_: object) -> bool:
        publish(nacos, "a.yml", "theirs")
        return True

    (files / "g/a.yml").write_text("v: 3")
    (files / "0.txt").write_text("first")
    monkeypatch.setattr(config_apply, "_confirm", publish_before_writing)
    refused = nacos.run("config", "apply", folder)
    assert (refused.code, "nothing was applied" in refused.err) == (1, True), refused
    assert read_all(nacos, namespace) == {"a.yml": "theirs"}
