"""Chinese names and the metadata of large Dubbo interfaces work with the other features."""

import json
import zipfile
from urllib.parse import unquote

import pytest

from compatibility.boundaries import METHODS
from nacos_core import cli, limits
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.commands import Commands
from support.node_thread import NodeThread
from support.wire import phrases
from support.wire.client import call_http

CONFIG = ("订单.yaml", "--group", "商城")
SERVICE = {"serviceName": "订单", "groupName": "商城"}


def register(node, metadata=METHODS, **more):
    form = SERVICE | {"ip": "10.0.0.1", "port": 1, "metadata": json.dumps({"methods": metadata})} | more
    return call_http(node.port, "POST", "/nacos/v1/ns/instance", form=form)


@pytest.fixture
def node(tmp_path):
    with NodeThread(tmp_path / "first") as running:
        Commands(running.url).ok("config", "set", *CONFIG, "a: 1")
        assert register(running, ephemeral="false").status == 200
        yield running


def test_folder_and_archive_keep_the_names(node, tmp_path):
    commands = Commands(node.url)
    commands.ok("config", "export", tmp_path / "all.zip")
    commands.ok("config", "export", "--folder", tmp_path / "folder")
    (file,) = (tmp_path / "folder").rglob("商城/订单.yaml")
    file.write_text("a: 2")
    commands.ok("config", "apply", tmp_path / "folder", "--yes")
    assert commands.ok("config", "get", *CONFIG).strip() == "a: 2"
    commands.ok("config", "remove", *CONFIG)
    commands.ok("config", "import", tmp_path / "all.zip")
    assert commands.ok("config", "get", *CONFIG).strip() == "a: 1"


def test_prometheus_gets_a_label_for_each_key(node):
    form = SERVICE | {"ip": "10.0.0.1", "port": 1, "ephemeral": "false", "metadata": "机房=北京,版本=一"}
    call_http(node.port, "POST", "/nacos/v1/ns/instance", form=form)
    (target,) = call_http(node.port, "GET", "/nacos/prometheus").json
    assert target["labels"].items() >= {"u673au623f": "北京", "u7248u672c": "一", "__meta_serviceName": "订单"}.items()


def test_long_poll_names_the_configuration(node):
    form = {"Listening-Configs": "订单.yaml\x02商城\x02old\x01"}
    assert (
        unquote(call_http(node.port, "POST", f"{phrases.V1_CONFIG}/listener", form=form).text).strip()
        == "订单.yaml\x02商城\x01"
    )


def test_restored_backup_serves_them_by_permission(node, tmp_path):
    Commands(node.url).ok("backup", tmp_path / "backup")
    restored = NodeThread(tmp_path / "second", "--auth", "on", admin_password=ADMINISTRATOR_PASSWORD)
    assert cli.main(["restore", str(tmp_path / "backup"), "--data", str(restored.data)]) == 0
    with restored:
        accounts = Accounts(restored.port)
        query = SERVICE | {"dataId": "订单.yaml", "group": "商城", "accessToken": accounts.add("ann")}
        accounts.permit("ann", ":商城:naming/订*", "r")
        assert METHODS in call_http(restored.port, "GET", phrases.V1_LIST, query).text
        assert call_http(restored.port, "GET", phrases.V1_CONFIG, query).status == 403
        accounts.permit("ann", ":商城:config/订单.yaml", "r")
        assert call_http(restored.port, "GET", phrases.V1_CONFIG, query).text == "a: 1"


def test_long_metadata_takes_its_share_of_the_budget(node):
    async def shrink():
        node.node._state_machine.hub.connections.set_budgets(output=2**30, listeners=99, subscriptions=99, instances=40)

    node.run(shrink())
    statuses = [register(node, serviceName="a", port=port).status for port in (1, 2, 3, 3, 4)]
    assert statuses == [200, 200, 200, 200, 503]
    assert register(node, "short", serviceName="a", port=1).status == 200
    assert register(node, serviceName="a", port=4).status == 200


def test_dry_run_names_refused_and_unchecked_instances(node, tmp_path):
    register(node, serviceName="running")
    register(node, "short", serviceName="db", ephemeral="false")
    with NodeThread(tmp_path / "second", "--metadata-max-length", "1024") as target:
        printed = Commands(target.url).run("migrate", node.url, "--dry-run", "--json", "--state", tmp_path / "state")
    report = json.loads(printed.out)
    assert (printed.code, report["instances"]["new"], report["configurations"]["new"]) == (1, 1, 1)
    assert ["exceed 1024" in each["reason"] for each in report["instances"]["refusedItems"]] == [True, True]
    assert ["db" in each for each in report["notes"] if "loses its health check" in each] == [True]


def test_dry_run_names_stored_items_that_would_be_refused(node, tmp_path):
    with zipfile.ZipFile(tmp_path / "old.zip", "w") as archive:
        for name in ("商城/库存", "G/a b", f"G/{'a' * 257}"):
            archive.writestr(name, "content")
    printed = Commands(node.url).run(
        "migrate", tmp_path / "old.zip", "--dry-run", "--json", "--state", tmp_path / "state"
    )
    counts = json.loads(printed.out)["configurations"]
    assert (printed.code, counts["new"], counts["refused"]) == (1, 1, 2)


def test_highest_setting_is_the_limit_of_the_core(tmp_path):
    with NodeThread(tmp_path, "--metadata-max-length", str(limits.METADATA_CHARACTERS_MAX)) as node:
        longest = "订" * (limits.METADATA_CHARACTERS_MAX - len("methods"))
        assert [register(node, each).status for each in (longest, f"{longest}a")] == [200, 400]
