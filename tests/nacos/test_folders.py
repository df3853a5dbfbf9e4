"""`config plan`, `config apply` and `config export --folder`."""

from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from nacos_core.cli.config import folders as config_apply
from support.folders import delete_config

if TYPE_CHECKING:
    from support.nacos_target import Nacos


def publish(nacos: Nacos, data_id: str, content: str, **attributes: str) -> None:
    place = {"namespaceId": nacos.namespace, "groupName": "g"}
    nacos.call("POST", "v3/admin/cs/config", dataId=data_id, content=content, **place, **attributes)


def read_all(nacos: Nacos, namespace: str) -> dict[str, str]:
    page = {"namespaceId": namespace, "dataId": "", "groupName": "", "pageNo": "1", "pageSize": "9", "search": "blur"}
    keys = (
        {"namespaceId": namespace, "groupName": each["groupName"], "dataId": each["dataId"]}
        for each in nacos.call("GET", "v3/admin/cs/config/list", **page)["pageItems"]
    )
    return {key["dataId"]: nacos.call("GET", "v3/admin/cs/config", **key)["content"] for key in keys}


@pytest.mark.sweep(1)
def test_nacos_is_changed_one_by_one(nacos: Nacos, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    folder, new = tmp_path / "folder", nacos.unique("dev")
    configs = folder / "namespaces" / nacos.namespace / "configs"
    publish(nacos, "a.yml", "v: 1", type="yaml", configTags="b,a", desc="订单")
    publish(nacos, "old", "old")
    assert nacos.run("config", "export", "--folder", folder, "--namespace", nacos.namespace)[::2] == (0, "")
    assert (configs / "g/a.yml").read_text() == "v: 1"
    assert nacos.run("config", "plan", folder, "--prune", "--exit-code").code == 0

    delete_config(configs, "g", "old")
    (configs / "g/a.yml").write_text("v: 2")
    (folder / "namespaces" / new / "configs").mkdir(parents=True)
    (folder / "namespaces" / new / "configs/n.txt").write_text("n")
    assert nacos.run("config", "plan", folder, "--prune", "--exit-code").code == 5
    applied = nacos.run("config", "apply", folder, "--prune", "--yes")
    assert (applied.code, "not all or nothing" in applied.err) == (0, True), applied
    assert "cannot tell whether this plan undoes changes" in applied.err
    assert (read_all(nacos, nacos.namespace), read_all(nacos, new)) == ({"a.yml": "v: 2"}, {"n.txt": "n"})
    assert new in nacos.run("namespace", "list").out
    assert nacos.run("config", "plan", folder, "--prune", "--exit-code").code == 0

    async def publish_before_writing(*_: object) -> bool:
        publish(nacos, "a.yml", "theirs")
        return True

    (configs / "g/a.yml").write_text("v: 3")
    (configs / "0.txt").write_text("first")
    monkeypatch.setattr(config_apply, "_confirm", publish_before_writing)
    refused = nacos.run("config", "apply", folder)
    assert (refused.code, "nothing was applied" in refused.err) == (1, True), refused
    assert read_all(nacos, nacos.namespace) == {"a.yml": "theirs"}


def test_export_without_a_namespace_writes_all(nacos: Nacos, tmp_path: Path) -> None:
    publish(nacos, "a.txt", "名称\r\n")
    done = nacos.run("config", "export", "--folder", tmp_path / "folder", "--json").json()
    assert {"public", nacos.namespace} <= set(done["namespaces"])
    file = tmp_path / "folder/namespaces" / nacos.namespace / "configs/g/a.txt"
    assert file.read_bytes().decode() == "名称\r\n"
