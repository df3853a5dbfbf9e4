"""The changes that 0.3.0 has made are listed and taken back in each stage of an upgrade."""

import sys
from concurrent.futures import ThreadPoolExecutor

import nacos_core
from compatibility.process.test_finish_upgrade import ALARMS, UPGRADE
from compatibility.process.test_rolling_upgrade import RELEASED_0_3, SLOW_MARKS, WITHIN_S
from support.accounts import ADMINISTRATOR_PASSWORD, wait_for_administrator
from support.changes import ADDRESS, INSTANCE, apply_contents, import_configs, list_changes, undo
from support.cluster_process import wait_ready, wait_until
from support.node_process import WITHOUT_TRAILING_ENTRIES
from support.reviews import KEY, PROTECTION, Team, User
from support.values import done, publish_template, served, set_value

pytestmark = SLOW_MARKS

ROLLOUT = "/nacos/v3/admin/cs/rollout"
RAFT = "/nacos/v3/admin/core/ops/raft"
STAGES = ("mixed", "unfinished", "finished")
EXISTING = ("imported", "approved", "rolled", "active", "left", "right")
CREATED = ("applied1", "applied2", "added")
KINDS = {
    "apply": "apply",
    "value": "value",
    "import": "import",
    "instance": "instance",
    "request": "request",
    "rolled": "rollout",
    "active": "rollout",
}
"""By the messages of the changes of one stage. Two publications have the message ``same``."""


def make_changes(team, stage):
    """Change one set of configurations, a value and an instance from "old" to "new" in all ways."""
    admin, address = team.admin, ADDRESS | {"serviceName": stage}
    for name in EXISTING:
        done(admin.publish("old", dataId=f"{stage}-{name}"))
    done(set_value(admin, stage, "old"))
    done(publish_template(admin, f"${{{{ {stage} }}}}", dataId=f"{stage}-template"))
    done(admin.ask("POST", INSTANCE, **address, ephemeral="false"))

    done(
        apply_contents(admin, {f"{stage}-applied1": "new", f"{stage}-applied2": "new"}, changeMessage=f"{stage} apply")
    )
    done(set_value(admin, stage, "new", changeMessage=f"{stage} value"))
    done(import_configs(admin, {f"{stage}-imported": "new", f"{stage}-added": "new"}, changeMessage=f"{stage} import"))
    done(admin.ask("PUT", INSTANCE, **address, ephemeral="false", weight=2, changeMessage=f"{stage} instance"))
    done(team.bob.approve(team.ann.request("new", dataId=f"{stage}-approved", changeMessage=f"{stage} request")))
    with ThreadPoolExecutor() as pool:
        names = (f"{stage}-left", f"{stage}-right")
        list(pool.map(lambda name: done(admin.publish("new", dataId=name, changeMessage=f"{stage} same")), names))
    for name, seconds in (("rolled", 1), ("active", 3600)):
        fields = KEY | {"dataId": f"{stage}-{name}", "content": "new", "changeMessage": f"{stage} {name}"}
        admin.do("POST", ROLLOUT, **fields, steps="100", pauseSeconds=seconds)


def read_stage(user, stage):
    """Return the contents and the weight of the instance."""
    found = {name: user.content(dataId=f"{stage}-{name}") for name in (*EXISTING, *CREATED)}
    weight = user.do("GET", INSTANCE, **ADDRESS | {"serviceName": stage})["weight"]
    return found | {"template": served(user, dataId=f"{stage}-template"), "weight": weight}


def take_back(user, stage, readers):
    """Take back each change of a stage through one member, and read the result from others."""
    rows = [each for each in list_changes(user) if each["message"].startswith(f"{stage} ")]
    same = [each for each in rows if each["message"] == f"{stage} same"]
    others = [each for each in rows if each not in same]
    assert sorted((each["message"].split()[1], each["kind"]) for each in others) == sorted(KINDS.items())
    assert [each["itemsCount"] for each in same] == [1, 1]

    done(undo(user, same[0]["changeId"]))
    assert sorted(user.content(dataId=f"{stage}-{name}") for name in ("left", "right")) == ["new", "old"]
    for each in (same[1], *others):
        done(undo(user, each["changeId"]))
        assert undo(user, each["id"]).status == 409
    restored = dict.fromkeys((*EXISTING, "template"), "old") | dict.fromkeys(CREATED) | {"weight": 1}
    assert [read_stage(each, stage) for each in readers] == [restored] * len(readers)
    now = {each["id"]: each for each in list_changes(user)}
    assert [each["state"] for each in now.values() if each["message"] == f"{stage} active"] == ["aborted"]
    if stage == "finished":
        assert all(now[each["id"]]["undoneById"] for each in rows if not each["isOpen"])


def finish_rollout(user):
    """Finish the paused rollout of 0.3.0, which stays one change, and take it back."""
    old = user.content()

    def has_finished():
        user.ask("POST", f"{ROLLOUT}/continue", **KEY)  # without clients, each step waits for a person
        return user.content() == "new"

    wait_until(has_finished, WITHIN_S, lambda: str(user.do("GET", f"{ROLLOUT}/list", **KEY)))
    (change,) = (each for each in list_changes(user) if each["message"] == "late")
    assert (change["kind"], change["state"]) == ("rollout", "done")
    done(undo(user, change["changeId"]))
    assert user.content() == old


def list_records(user):
    """Return the changes without their clients, which come and go."""
    return [each | {"clients": None} for each in list_changes(user)]


def return_by_snapshot(cluster, admin, node, interpreter, sender):
    """Restart a member with a version, after it has missed so much that the sender gives it a snapshot."""
    node.end(within_s=WITHIN_S)

    def is_leading():
        leader = cluster.leader()
        User(leader.port, admin.token).ask("POST", RAFT, command="transferLeader", value=sender.address)
        return leader is sender

    wait_until(is_leading, WITHIN_S, lambda: "another member leads")
    through_sender = User(sender.port, admin.token)
    done(through_sender.publish(str(len(node.errors)), dataId="missed"))
    through_sender.do("POST", RAFT, command="doSnapshot")
    count = node.errors.count("installed a snapshot")
    node.use(interpreter, WITHOUT_TRAILING_ENTRIES)
    node.launch()
    wait_until(lambda: node.errors.count("installed a snapshot") > count, WITHIN_S, lambda: node.errors)
    wait_ready(node, WITHIN_S)
    done(through_sender.publish(str(len(node.errors)), dataId="seen"))


def test_changes_of_0_3_0_are_taken_back_in_each_stage(cluster_of):
    cluster = cluster_of("--auth", "on")
    first, second, third = nodes = cluster.nodes
    for node in nodes:
        node.environment = node.environment | {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
        node.use(RELEASED_0_3, WITHOUT_TRAILING_ENTRIES)
    cluster.start()
    wait_for_administrator(nodes)
    team = Team(first.port)
    admin, users = team.admin, [User(node.port, team.admin.token) for node in nodes]
    admin.do("DELETE", PROTECTION, namespaceId="prod")
    with nacos_core.connect(
        first.address, namespace="prod", username="nacos", password=ADMINISTRATOR_PASSWORD
    ) as client:
        for stage in STAGES:
            with client.config.watch(f"{stage}-rolled", group="G"):
                make_changes(team, stage)
                name = f"{stage}-rolled"
                wait_until(lambda: admin.content(dataId=name) == "new", WITHIN_S, lambda: "not finished")  # noqa: B023
    admin.do("POST", ROLLOUT, **KEY, content="new", changeMessage="late", steps="50,100", pauseSeconds=1)
    admin.do("POST", f"{ROLLOUT}/pause", **KEY)
    released_ids = {each["id"] for each in list_changes(admin)}

    return_by_snapshot(cluster, admin, first, sys.executable, sender=second)
    assert {each["id"] for each in list_changes(admin)} >= released_ids, "0.3.0 may join concurrent publications"
    take_back(admin, "mixed", users)
    return_by_snapshot(cluster, admin, second, RELEASED_0_3, sender=first)
    assert list_records(users[1]) == list_records(users[2])

    return_by_snapshot(cluster, admin, second, sys.executable, sender=third)
    assert list_records(users[1]) == list_records(admin)
    return_by_snapshot(cluster, admin, third, sys.executable, sender=first)
    take_back(users[1], "unfinished", users)

    before = list_records(admin)
    wait_until(lambda: admin.ask("POST", f"{UPGRADE}/finish").status == 200, WITHIN_S, lambda: "not finished")
    assert list_records(admin) == before
    take_back(users[2], "finished", users)
    finish_rollout(admin)
    return_by_snapshot(cluster, admin, second, sys.executable, sender=first)
    assert [list_records(each) for each in users] == [list_records(admin)] * 3
    assert [alarm for node in nodes for alarm in ALARMS if alarm in node.errors] == []
