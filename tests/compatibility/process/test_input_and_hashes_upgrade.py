"""Members of 0.5.0 get no name, metadata or password hash that they cannot hold, and no login ends by the upgrade."""

import json
import sys

from compatibility.boundaries import METHODS
from compatibility.process.test_rolling_upgrade import RELEASED_0_5, SLOW_MARKS, restart
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts, log_in
from support.cluster_process import ask
from support.patience import wait_until
from support.wire import phrases

pytestmark = SLOW_MARKS

LARGE = {"metadata": json.dumps({"methods": METHODS})}
INSTANCE = {"ip": "10.0.0.1", "port": "1"}
WIDE_WRITES = [
    ("POST", phrases.V1_CONFIG, {"dataId": "订单.yaml", "group": "G", "content": "a"}),
    ("POST", "/nacos/v1/ns/service", {"serviceName": "库存"}),
    ("POST", "/nacos/v1/ns/instance", INSTANCE | {"serviceName": "订单"}),
    ("POST", "/nacos/v1/ns/instance", INSTANCE | LARGE | {"serviceName": "dubbo"}),
    ("POST", "/nacos/v1/ns/instance", INSTANCE | LARGE | {"serviceName": "lasting", "ephemeral": "false"}),
    ("PUT", "/nacos/v1/ns/instance", INSTANCE | LARGE | {"serviceName": "café", "ephemeral": "false"}),
]


def count_new_hashes(node):
    return sum(each.read_bytes().count(b"$argon2id$") for each in node.data.rglob("*.log"))


def test_wide_input_and_new_hashes_wait_for_the_end_of_the_upgrade(cluster_of):
    cluster = cluster_of("--auth", "on")
    new, *others = cluster.nodes
    for node in cluster.nodes:
        node.use(RELEASED_0_5)
        node.environment |= {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    cluster.start()
    restart(new, sys.executable)
    accounts = Accounts(new.port)
    accounts.add("ann", all="rw")
    token = log_in(others[0].port, "ann", "password of ann")

    def write_all():
        return [ask(new, method, path, accessToken=token, **form) for method, path, form in WIDE_WRITES]

    narrow = INSTANCE | {"serviceName": "café", "ephemeral": "false"}
    assert ask(new, "POST", "/nacos/v1/ns/instance", accessToken=token, **narrow).status == 200
    assert [each for each in write_all() if "finish-upgrade" not in each.text] == []
    for node in others:
        restart(node, sys.executable)
    assert count_new_hashes(new) == 0
    wait_until(
        lambda: (
            ask(new, "POST", "/nacos/v3/admin/core/cluster/upgrade/finish", accessToken=accounts.token).status == 200
        )
    )

    log_in(new.port, "ann", "password of ann")
    log_in(new.port, "nacos", ADMINISTRATOR_PASSWORD)
    wait_until(lambda: count_new_hashes(new) == 2)
    assert [each for each in write_all() if each.status != 200] == []
    restart(others[1], sys.executable)
    for login in (token, accounts.token, log_in(others[1].port, "ann", "password of ann")):
        for service in ("lasting", "café"):
            assert METHODS in ask(others[1], "GET", phrases.V1_LIST, serviceName=service, accessToken=login).text
