"""The client changes single keys at a server of 0.5.0, which lacks their routes, and at one of 0.6.0."""

import os
from datetime import UTC, datetime, timedelta

import pytest

import nacos_core
from compatibility.process.test_rolling_upgrade import RELEASED_0_5, RELEASED_0_6
from support.node_process import NodeProcess
from support.patience import PATIENCE_S


@pytest.mark.upgrade
@pytest.mark.slow
@pytest.mark.skipif(not os.path.exists(RELEASED_0_5), reason="needs the releases: make test-upgrade")
def test_value_is_not_taken_for_the_whole_content(tmp_path):
    node, template = NodeProcess(tmp_path), "pool: 5 # why\nhost: ${{ host }}\npassword: Xk29fjq81z\n"
    node.use(RELEASED_0_5)
    with node, nacos_core.connect(node.address, request_timeout_seconds=PATIENCE_S) as client:
        client.values.set("host", "db1")
        client.config.set("a", template, type="yaml", values=True, description="orders")
        assert [each.value for each in client.keys.list("a")] == ["5", "${{ host }}", "******"]

        change = client.keys.set("a", "pool", 6, message="more load")
        found = client.config.stored("a")
        assert (change.state, "+pool: 6" in change.details.difference, "Xk29" in str(change)) == ("done", True, False)
        assert (found.content, found.values) == (template.replace("5", "6"), True)
        assert (found.type, found.description) == ("yaml", "orders")
        assert client.config.get("a").text.startswith("pool: 6 # why\nhost: db1\n")

        later = client.keys.set("a", "pool", 7, at=datetime.now(UTC) + timedelta(days=1))
        assert (later.state, client.keys.get("a", "pool").value) == ("scheduled", "6")
        client.changes.withdraw(later)
        assert client.keys.set("a", "pool", 8, steps=[25, 100]).state == "running"
        with pytest.raises(nacos_core.NotSupported):
            client.keys.history("a", "pool")


@pytest.mark.upgrade
@pytest.mark.slow
@pytest.mark.skipif(not os.path.exists(RELEASED_0_6), reason="needs the releases: make test-upgrade")
def test_client_reads_lists_and_edits_items_for_0_6(tmp_path):
    node = NodeProcess(tmp_path)
    node.use(RELEASED_0_6)
    with node, nacos_core.connect(node.address, request_timeout_seconds=PATIENCE_S) as client:
        client.config.set("a.yaml", "hosts:\n  - a # why\n  - b\ndebug: yes\n")
        assert [client.keys.get("a.yaml", each).typed for each in ("hosts", "debug")] == [["a", "b"], True]
        client.keys.add_item("a.yaml", "hosts", "c")
        client.keys.set("a.yaml", "debug", "off", spelling="boolean")
        assert client.config.get("a.yaml").text == "hosts:\n  - a # why\n  - b\n  - c\ndebug: false\n"
