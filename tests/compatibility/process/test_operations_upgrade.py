"""The operations of a release work beside its members, and do not wait for the end of the upgrade."""

import sys
from datetime import UTC, datetime, timedelta

import pytest

import nacos_core
from compatibility.process.test_finish_upgrade import ALARMS, LAST, start, upgrade, wait_compared
from compatibility.process.test_rolling_upgrade import RELEASED, WITHIN_S, gauge, restart
from compatibility.process.test_rolling_upgrade import pytestmark as pytestmark
from support.patience import wait_until
from support.reviews import User
from support.wire.client import call_http


def after(days):
    return datetime.now(UTC) + timedelta(days=days)


def operate(client):
    """Make the writes that later versions apply differently."""
    config, values, gray, changes = client.config, client.values, client.gray, client.changes
    config.set("sale", "on", at=after(1))
    config.set("sale", "off", at=after(2))

    config.set("a", "1")
    second = config.set("a", "2")
    event = next(iter(config.history("a")))
    changes.withdraw(config.set("a", "3", cas_md5=second.details, at=after(1)).id)
    changes.withdraw(changes.undo(f"change-{event.id}", at=after(1)).id)
    changes.undo(config.set("a", "4", cas_md5=second.details, steps=[50, 100]).id)
    config.roll_back("a", event.id, at=after(40))

    values.set("dsn", "horse-battery-7", secret=True)
    values.remove("dsn")
    values.set("host", "plain")
    values.share("host", ["other"], at=after(1))
    config.set("db.yaml", "password: staple-paper-8\n")
    values.extract(at=after(1))

    gray.start("b", "1", percent=5)
    config.unset("b")
    gray.start("b", "2", percent=5)
    gray.start("b", None, percent=50)
    gray.promote("b", at=after(1))


def test_share_waits_for_the_end_of_the_upgrade_and_old_weights_stay(cluster_of):
    cluster = cluster_of()
    node, *others = start(cluster, *[RELEASED] * 3)
    with nacos_core.connect(node.address, request_timeout_seconds=WITHIN_S) as client:

        def list_weights():
            return [each.weight for each in client.naming.weights("shop").instances]

        for port, version in enumerate("12", 1):
            client.naming.register("shop", "10.0.0.1", port, metadata={"version": version}, ephemeral=False)
        form = {"serviceName": "shop", "percent": 10, "metadata": "version=2"}
        assert call_http(node.port, "PUT", "/nacos/v3/admin/ns/weights", form=form).status == 200
        restart(node, sys.executable)
        with pytest.raises(nacos_core.ServerRefused, match="finish"):
            client.naming.share("shop", 0, {"version": "2"})
        for each in others:
            restart(each, sys.executable)
        cluster.leader()
        client.cluster.finish_upgrade()
        assert list_weights() == [9, 1]
        client.naming.share("shop", 0, {"version": "2"})
        assert list_weights() == [9, 0]
        client.naming.reset_weights("shop")
        assert list_weights() == [1, 1]


def test_released_operations_work_before_the_upgrade_is_finished(cluster_of):
    cluster = cluster_of()
    new, *others = start(cluster, *[RELEASED] * 3)
    restart(new, sys.executable)
    cluster.leader()
    for namespace, node in (("new", new), ("old", others[0])):
        with nacos_core.connect(node.address, namespace=namespace, request_timeout_seconds=WITHIN_S) as client:
            client.namespaces.create(namespace)
            operate(client)
            client.config.set("订单.yaml", "x: 1\ny: 1\n")
            client.keys.set("订单.yaml", "x", 2, at=after(1))
            client.keys.set("订单.yaml", "y", 2)
            client.values.set("dsn", "plain")
            with pytest.raises(nacos_core.ServerRefused):
                client.cluster.finish_upgrade()

    written = max(gauge(node, "raft_applied_index") for node in cluster.nodes)
    for node in others:
        # Only members of one release are compared. A snapshot keeps the data as the release has applied it.
        wait_until(lambda node=node: gauge(node, "raft_applied_index") >= written)
        User(node.port, "").do("POST", "/nacos/v3/admin/core/ops/raft", command="doSnapshot", value=node.address)
        wait_until(lambda node=node: gauge(node, "raft_snapshot_index") >= written)
        restart(node, sys.executable)
    wait_compared(cluster.nodes)
    assert upgrade(new)["oldestRelease"] == LAST
    assert [alarm for node in cluster.nodes for alarm in ALARMS if alarm in node.errors] == []
