"""A node names the stored contents that violate their schema, and says if it cannot check any."""

import os
from unittest.mock import patch

import pytest
import trio

import nacos_core
from nacos_core.errors import ConfigRefused, NotReady
from nacos_core.features.config.gray_commands import PublishGray
from nacos_core.features.config.tasks.validation import ContentValidator
from nacos_core.features.config.tasks.violations import Violations
from nacos_core.node import run_node
from nacos_core.node.runtime import Runtime
from nacos_core.settings import Settings
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.commands import Commands
from support.node_process import NodeProcess
from support.patience import wait_until

POOL = '{"properties": {"pool": {"type": "integer"}}}'


async def store_unchecked(data, content="pool: many"):
    """Write as a release did that enforced no schemas."""
    with patch.object(ContentValidator, "check", lambda *_: iter(())):
        async with nacos_core.open_node(port=None, data=data) as node:
            for namespace in ("public", "dev"):
                await node.config.publish("a.yaml", content, type="yaml", schema=POOL, namespace=namespace)
            await node.config.publish("b.yaml", "pool: 5", type="yaml", schema=POOL)


def test_status_lists_the_violations_that_its_user_may_read(tmp_path):
    node = NodeProcess(tmp_path, "--auth", "on", environment={"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD})
    trio.run(store_unchecked, node.data)
    with node, nacos_core.connect(node.address, username="nacos", password=ADMINISTRATOR_PASSWORD) as admin:
        wait_until(lambda: not admin.cluster.overview().unknown)
        found = admin.cluster.overview().violations
        assert [each.item for each in found] == ["dev/DEFAULT_GROUP/a.yaml", "public/DEFAULT_GROUP/a.yaml"]
        Accounts(node.port).add("ann", public="r")
        status = Commands(node.address, "--username", "ann", "--password", "password of ann").run("status")
        assert (status.code, status.out.count("at /pool"), "many" in status.out) == (1, 1, False)
        admin.config.set("a.yaml", "pool: 6")
        assert [each.item for each in admin.cluster.overview().violations] == ["dev/DEFAULT_GROUP/a.yaml"]


async def test_gray_release_must_fit_a_schema_that_is_attached(tmp_path):
    async with run_node(Settings(port=None, data=tmp_path)) as node:
        await node.config.publish("a.yaml", "pool: 5", type="yaml")
        release = PublishGray("public", "DEFAULT_GROUP", "a.yaml", "beta", 1, "beta", "127.0.0.1", b"pool: many", "")
        await node._context.writes.proposer("node").apply(release)
        with pytest.raises(ConfigRefused, match=r"the gray release beta of .* at /pool"):
            await node.config.publish("a.yaml", "pool: 5", schema=POOL)
    await store_unchecked(tmp_path, "pool: 5")
    async with run_node(Settings(port=None, data=tmp_path)) as node:
        await node.config.publish("a.yaml", "pool: 6", schema=POOL)  # this write does not introduce the violation
        violations = node._context.own(Violations)
        await violations.has_searched.wait()
        assert ["the gray release beta" in text for _, text in violations.list_present()] == [True]


async def test_node_without_the_library_says_so_from_its_start(tmp_path, caplog):
    async def open_process(command, **options):
        (tmp_path / "hidden").mkdir(exist_ok=True)
        (tmp_path / "hidden/jsonschema_rs.py").write_text("raise ImportError('it has no build here')")
        return await trio.lowlevel.open_process(
            command, env=os.environ | {"PYTHONPATH": str(tmp_path / "hidden")}, **options
        )

    await store_unchecked(tmp_path)
    async with run_node(Settings(port=None, data=tmp_path), runtime=Runtime(open_process=open_process)) as node:
        await node._context.own(Violations).has_searched.wait()
        assert "schemas_unchecked" in [it.kind for source in node._context.standing.sources for it in source()]
        assert "cannot import the library jsonschema-rs" in caplog.text
        with pytest.raises(NotReady, match="this server cannot check schemas"):
            await node.config.publish("b.yaml", "pool: 6")
