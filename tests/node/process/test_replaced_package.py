"""A running node needs the files of its package only for helper processes, because pip may replace them at any time."""

import shutil
from pathlib import Path

import pytest

import nacos_core
from support.commands import Commands
from support.node_process import COMMAND
from support.wire.client import call_http


@pytest.mark.thorough
def test_node_works_after_its_package_was_removed(start_node, tmp_path: Path) -> None:
    copy = shutil.copytree(Path(nacos_core.__file__).parent, tmp_path / "site/nacos_core")
    has_console = (copy / "features/console/site/index.html.gz").exists()
    node = start_node(command=COMMAND, environment={"PYTHONPATH": str(copy.parent)})
    shutil.rmtree(copy)
    copy.mkdir()
    (copy / "__init__.py").write_text("raise ImportError('another version')")

    nacos = Commands(f"http://{node.address}")
    nacos.ok("config", "set", "app.yaml", "password: one", "--type", "yaml")
    keys = call_http(node.port, "GET", "/nacos/v3/admin/cs/config/key/list?dataId=app.yaml&groupName=DEFAULT_GROUP")
    assert "restart this node" in keys.text
    nacos.ok("config", "set", "app.yaml", "password: two")
    assert "app.yaml" in nacos.ok("changes")
    assert node.address in nacos.ok("cluster", "list")
    nacos.ok("config", "export", tmp_path / "configs.zip")
    nacos.ok("backup", tmp_path / "saved.backup")
    assert call_http(node.port, "GET", "/nacos/v3/api-docs").status == 200
    assert call_http(node.port, "GET", "/nacos/ui/").status == (200 if has_console else 404)
