"""The history of instances beside a member of 0.3.0, which has none."""

import sys

from compatibility.process.test_finish_upgrade import ALARMS, start
from compatibility.process.test_rolling_upgrade import RELEASED_0_3, SLOW_MARKS
from features.changes.process.test_change_records_upgrade import RAFT
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts, wait_for_administrator
from support.commands import Commands
from support.patience import wait_until
from support.reviews import User
from support.webhook_receiver import Receiver

pytestmark = SLOW_MARKS

NAMING = "/nacos/v3/admin/ns"
ORDERS = {"serviceName": "orders", "ip": "10.0.0.1"}
DATABASE = {"serviceName": "database", "ip": "10.0.0.2", "port": 5432, "clusterName": "DEFAULT"}
WITHOUT_CHECKS = {"checkPort": 1, "useInstancePort4Check": "true", "healthChecker": '{"type":"NONE"}'}
PORTS = range(8000, 8040)
"""So many that each member owns some of the addresses."""


def list_health(users, service):
    """Return the health of the instances at each member."""
    found = [user.ask("GET", f"{NAMING}/instance/list", serviceName=service).json["data"] for user in users]
    return [[each["healthy"] for each in instances or []] for instances in found]


def list_events(user, service, kind):
    events = user.do("GET", f"{NAMING}/history", serviceName=service)["events"]
    return [(each["reason"], each["detail"]) for each in events if each["kind"] == kind]


def test_member_of_0_3_0_is_named_as_missing_and_keeps_the_same_data(cluster_of):
    cluster = cluster_of("--auth", "on", "--webhook-networks", "127.0.0.1/32")
    for node in cluster.nodes:
        node.environment |= {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    new, _, old = nodes = start(cluster, sys.executable, sys.executable, RELEASED_0_3)
    wait_for_administrator(nodes)
    token = Accounts(new.port).token
    at_new, _, at_old = users = [User(node.port, token) for node in nodes]

    def make_leader(node):
        User(cluster.leader().port, token).ask("POST", RAFT, command="transferLeader", value=node.address)
        return cluster.leader() is node

    for port in PORTS:
        at_new.do("POST", f"{NAMING}/instance", **ORDERS, port=port)
    wait_until(lambda: list_health(users, "orders") == [[True] * len(PORTS)] * 3)
    for port in PORTS:
        users[port % 3].do("DELETE", f"{NAMING}/instance", **ORDERS, port=port)
    wait_until(lambda: list_health(users, "orders") == [[]] * 3)
    departures = list_events(at_new, "orders", "left")
    assert 0 < len(departures) < len(PORTS), "the others were addresses of the old member"
    assert set(departures) == {("operator", "nacos"), ("operator", "")}, "the old member forwards no name"
    commands = Commands(f"http://{new.address}", "--password", ADMINISTRATOR_PASSWORD)
    for question in ("history", "callers"):
        assert f"lacks the part of {old.address}:" in commands.refused("naming", question, "orders", code=4)

    at_new.do("POST", f"{NAMING}/instance", **DATABASE, ephemeral="false")
    at_new.do("PUT", f"{NAMING}/cluster", **DATABASE, **WITHOUT_CHECKS)
    wait_until(lambda: make_leader(new))
    with Receiver() as receiver:
        receiver.status = 503
        at_new.do("POST", "/nacos/v3/admin/core/webhook", name="chat", url=receiver.url, events="service.down")
        for user, is_healthy in ((at_new, False), (at_old, True), (at_old, False)):
            user.do("PUT", f"{NAMING}/health/instance", **DATABASE, healthy=str(is_healthy).lower())
            wait_until(lambda: list_health(users, "database") == [[is_healthy]] * 3)  # noqa: B023 - called at once
        by_old, by_new = list_events(at_new, "database", "unhealthy")
        assert (by_new, by_old) == (("operator", "nacos"), ("check-failed", "")), "0.3.0 has one command for both"

        # Members of different versions do not compare their data, so each sends its own copy of the notification.
        refused = receiver.wait(1)[0].json["data"]
        wait_until(lambda: make_leader(old))
        receiver.status = 200
        assert wait_until(lambda: receiver.accepted("service.down"))[0] == refused
    assert [alarm for node in nodes for alarm in ALARMS if alarm in node.errors] == []
