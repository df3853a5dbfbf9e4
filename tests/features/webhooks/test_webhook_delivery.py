"""Webhooks of a cluster whose time the tests skip, with a real receiver."""

import json
import logging
import re
from dataclasses import replace
from importlib import import_module

import pytest
from standardwebhooks import Webhook

from nacos_core.features.webhooks import changes
from nacos_core.features.webhooks.tasks import delivery
from nacos_core.server.readiness import restarts
from nacos_core.system.troubles import Trouble
from support import stopped
from support.cluster_process import wait_until
from support.patience import PATIENCE_S
from support.webhook_receiver import Receiver
from support.wire.client import call_http

PATH = "/nacos/v3/admin/core/webhook"
CONFIRMATIONS = {
    "standard": b"",
    "slack": b"ok",
    "dingtalk": b'{"errcode":0}',
    "feishu": b'{"code":0}',
    "wecom": b'{"errcode":0}',
}


@pytest.fixture
def receiver():
    with Receiver() as running:
        yield running


@pytest.fixture
def start(monkeypatch):
    def start(count: int, networks: str = "127.0.0.1/32"):
        module = import_module("nacos_core.testing.cluster")
        plain = module.cluster_settings

        def with_networks(*arguments, **named):
            return [replace(each, webhook_networks=networks) for each in plain(*arguments, **named)]

        monkeypatch.setattr(module, "cluster_settings", with_networks)
        return stopped.cluster(count)

    return start


def call(cluster, method: str, path: str = "", **fields: str):
    port = int(cluster[cluster.running[0]].address.rpartition(":")[2])
    return call_http(port, method, PATH + path, fields)


def add(cluster, url: str, name: str = "a", **fields: str) -> str:
    answer = call(cluster, "POST", name=name, url=url, **fields)
    assert answer.status == 200, answer.json
    return answer.json["data"]["secret"]


def listed(cluster) -> dict:
    return call(cluster, "GET", "/list").json["data"][0]


def pass_time(cluster, is_so, step_s: float = 1.0) -> None:
    def look() -> bool:
        if not (result := bool(is_so())):
            cluster.advance(seconds=step_s)
        return result

    wait_until(look, PATIENCE_S, lambda: "it has not happened")


def wait_for(cluster, receiver: Receiver, count: int) -> list:
    pass_time(cluster, lambda: len(receiver.received) >= count, step_s=0.1)
    return list(receiver.received)


def test_changes_arrive_in_order_signed_and_without_secrets(start, receiver, caplog) -> None:
    caplog.set_level(logging.INFO)
    with start(1) as cluster:
        config = cluster[0].config
        config.publish("before.yaml", "a: 1")
        secret = add(cluster, receiver.url.replace("//", "//user:pa55@"), events="config", differences="true")
        config.publish("db.yaml", "size: 1\npassword: first-secret\n")
        config.publish("db.yaml", "size: 2\npassword: second-secret\n")
        config.remove("db.yaml")
        requests = wait_for(cluster, receiver, 3)
        pass_time(cluster, lambda: listed(cluster)["deliveredCount"] >= 3)
        shown = listed(cluster)
    assert [each["operation"] for each in receiver.accepted("config.changed")] == ["created", "changed", "removed"]
    assert "+size: 2" in Webhook(secret).verify(requests[1].body, requests[1].headers)["data"]["difference"]
    assert not any(b"-secret" in each.body for each in requests)
    assert requests[0].headers["authorization"] == "Basic dXNlcjpwYTU1"
    assert (shown["waitingCount"], shown["droppedCount"], shown["error"]) == (0, 0, "")
    assert not any(each in f"{shown} {caplog.text}" for each in ("t0ken", "pa55", secret))


def test_groups_are_selected_or_left_out(start, receiver) -> None:
    with start(1) as cluster:
        add(cluster, receiver.url, events="config", groups="!dubbo")
        assert [call(cluster, "PUT", name="a", groups=each).status for each in ("!dubbo,G", "G*", "!")] == [400] * 3
        for count, fields in ((2, {"format": "standard"}), (3, {"groups": "H"}), (6, {"groups": ""})):
            assert call(cluster, "PUT", name="a", **fields).status == 200
            for group in ("dubbo", "G", "H"):
                cluster[0].config.publish("a", str(count), group=group)
            pass_time(cluster, lambda count=count: listed(cluster)["deliveredCount"] >= count)
    assert [each["groupName"] for each in receiver.accepted("config.changed")] == ["G", "H", "H", "dubbo", "G", "H"]


def test_numbers_of_changes_are_neither_waiting_nor_dropped_events(start, receiver) -> None:
    with start(1) as cluster:
        add(cluster, receiver.url, events="config")
        receiver.status = 503
        for name in "ab":
            cluster[0].config.publish(name, "x")
            port = int(cluster[0].address.rpartition(":")[2])
            assert call_http(port, "POST", "/nacos/v3/admin/cs/value", {"name": name, "value": "x"}).status == 200
        assert listed(cluster)["waitingCount"] == 2
        receiver.status = 200
        pass_time(cluster, lambda: listed(cluster)["deliveredCount"] == 2)
        assert (listed(cluster)["waitingCount"], listed(cluster)["droppedCount"]) == (0, 0)


def test_rollout_of_a_set_is_announced_once_and_ends_in_each_namespace(start, receiver) -> None:
    names = [("public", "a"), ("public", "b"), ("public", "c"), ("prod", "d")]
    new = [{"namespaceId": namespace, "dataId": name, "content": "x", "revision": ""} for namespace, name in names]
    with start(1) as cluster, Receiver() as other:
        port, admin = int(cluster[0].address.rpartition(":")[2]), "/nacos/v3/admin"
        call_http(port, "POST", f"{admin}/core/namespace", {"namespaceId": "prod", "namespaceName": "prod"})
        add(cluster, receiver.url, events="config")
        add(cluster, other.url, "b", events="rollout")
        started = call_http(port, "POST", f"{admin}/change/rollout", {}, json.dumps({"publish": new}).encode())
        assert call_http(port, "POST", f"{admin}/change/undo", {"id": started.json["data"]["changeId"]}).status == 200
        cluster[0].config.publish("last", "x")
        pass_time(cluster, lambda: listed(cluster)["waitingCount"] == 0 and len(other.received) >= 2)
        assert listed(cluster)["droppedCount"] == 0
    changed = [(each["dataId"], each["operation"]) for each in receiver.accepted("config.changed")]
    assert changed == [("a", "created"), ("a", "removed"), ("last", "created")]
    assert [(each["namespaceId"], each["dataId"]) for each in other.accepted("rollout.ended")] == [names[0], names[3]]


def test_events_wait_for_the_receiver_across_a_change_of_leader(start, receiver) -> None:
    with start(3) as cluster:
        add(cluster, receiver.url, events="config")
        receiver.status = 503
        for number in range(5):
            cluster[number % 3].config.publish(f"c{number}", "x")
        pass_time(cluster, lambda: listed(cluster)["error"] == "it answers with status 503")
        assert listed(cluster)["waitingCount"] == 5
        cluster.lose_leader()
        receiver.status = 200
        pass_time(cluster, lambda: len(receiver.accepted("config.changed")) == 5)
    assert [each["dataId"] for each in receiver.accepted("config.changed")] == [f"c{each}" for each in range(5)]
    assert len({each.headers["webhook-id"] for each in receiver.received}) == 5, "a repetition keeps its id"


def test_hanging_receiver_delays_no_write_and_no_other_target(start, receiver, monkeypatch) -> None:
    monkeypatch.setattr(delivery, "QUEUE_COUNT_MAX", 10)
    with start(1) as cluster, Receiver() as other:
        add(cluster, receiver.url)
        receiver.may_answer.clear()
        cluster[0].config.publish("first", "x")
        wait_for(cluster, receiver, 1)
        for number in range(30):
            cluster[0].config.publish(f"c{number}", "x")
        add(cluster, other.url, "b")
        cluster[0].config.publish("last", "x")
        wait_for(cluster, other, 1)
        receiver.may_answer.set()
        pass_time(cluster, lambda: listed(cluster)["waitingCount"] == 0)
        assert listed(cluster)["droppedCount"] == 21
    assert [each["dataId"] for each in receiver.accepted("config.changed")][:2] == ["first", "c21"]


def test_event_that_the_receiver_rejects_blocks_only_for_a_while(start, receiver, monkeypatch) -> None:
    monkeypatch.setattr(delivery, "OBJECTION_SECONDS", 5.0)
    with start(1) as cluster:
        add(cluster, receiver.url)
        receiver.status = 413
        cluster[0].config.publish("large", "x")
        pass_time(cluster, lambda: listed(cluster)["droppedCount"] == 1)
        receiver.status = 200
        cluster[0].config.publish("small", "x")
        pass_time(cluster, lambda: receiver.accepted("config.changed"))
    assert [each["dataId"] for each in receiver.accepted("config.changed")] == ["small"]


@pytest.mark.thorough
def test_service_is_reported_once_as_down_and_then_as_recovered(start, receiver) -> None:
    with start(3) as cluster:
        add(cluster, receiver.url, events="service")
        for name in ("orders", "well"):
            cluster[0].naming.register(name, "10.0.0.1", 80, ephemeral=False)
        cluster[0].naming.register("orders", "10.0.0.1", 80, ephemeral=False, enabled=False)
        pass_time(cluster, lambda: receiver.accepted("service.down"))
        cluster.lose_leader()
        cluster.advance(seconds=10)
        cluster[cluster.leader()].naming.register("orders", "10.0.0.1", 80, ephemeral=False)
        pass_time(cluster, lambda: receiver.accepted("service.recovered"))
    for type in ("service.down", "service.recovered"):
        assert [each["serviceName"] for each in receiver.accepted(type)] == ["orders"]
    assert receiver.accepted("service.down")[0]["reasons"] == "set by its client (1)"


@pytest.mark.thorough
def test_restart_brings_back_no_removed_service(start, receiver) -> None:
    def list_services() -> list[str]:
        return call_http(port, "GET", "/nacos/v1/ns/service/list", {"pageNo": 1, "pageSize": 9}).json["doms"]

    with start(1) as cluster:
        port = int(cluster[0].address.rpartition(":")[2])
        for name, is_ephemeral in (("job", True), ("database", False)):
            cluster[0].naming.register(name, "10.0.0.1", 80, ephemeral=is_ephemeral)
            cluster.advance(seconds=1)
            cluster[0].naming.deregister(name, "10.0.0.1", 80, ephemeral=is_ephemeral)
        pass_time(cluster, lambda: not list_services(), step_s=30)
        call_http(port, "POST", "/nacos/v3/admin/ns/service", {"serviceName": "created", "ephemeral": "true"})
        cluster[0].naming.register("created", "10.0.0.1", 80)
        add(cluster, receiver.url, events="service")
        cluster.kill(0)
        cluster.restart(0)
        assert list_services() == ["created"]
        pass_time(cluster, lambda: receiver.received)
    assert [each["serviceName"] for each in receiver.accepted("service.down")] == ["created"]


@pytest.mark.thorough
def test_service_that_is_down_names_the_reasons(start, receiver) -> None:
    with start(3) as cluster:
        add(cluster, receiver.url, events="service")
        for number in range(3):
            cluster[number].naming.register("orders", f"10.0.0.{number}", 80)
        for number in range(3):
            cluster[number].naming.deregister("orders", f"10.0.0.{number}", 80)
        pass_time(cluster, lambda: receiver.accepted("service.down"))
    (event,) = receiver.accepted("service.down")
    assert event["reasons"] == "deregistered (3)"
    assert event["summary"].endswith("has no serving instance. Reasons: deregistered (3).")


@pytest.mark.thorough
def test_cluster_without_a_majority_still_reports_its_trouble(start, receiver) -> None:
    with start(3) as cluster:
        add(cluster, receiver.url, events="cluster")
        cluster.kill(1)
        cluster.kill(2)
        pass_time(cluster, lambda: any("no_leader" in each["kinds"] for each in receiver.accepted("cluster.trouble")))
        cluster.restart(1)
        cluster.restart(2)
        pass_time(cluster, lambda: receiver.accepted("cluster.recovered"))


@pytest.mark.thorough
def test_planned_stop_is_reported_only_if_the_member_stays_away(start, receiver, monkeypatch) -> None:
    monkeypatch.setattr(restarts, "ABSENCE_SECONDS_MAX", 3600.0)
    with start(3) as cluster:
        add(cluster, receiver.url, events="cluster,config")
        leader = cluster.leader()
        stopped = (leader + 1) % 3
        cluster._running.nodes[stopped].standing.announce_stop()
        cluster.advance(seconds=3)
        cluster.kill(stopped)
        cluster.advance(seconds=12)
        cluster[cluster.leader()].config.publish("marker", "1")
        pass_time(cluster, lambda: receiver.received)
        assert not receiver.accepted("cluster.trouble")
        monkeypatch.setattr(restarts, "ABSENCE_SECONDS_MAX", 10.0)
        pass_time(cluster, lambda: receiver.accepted("cluster.trouble"))
    assert "member_missing" in receiver.accepted("cluster.trouble")[0]["kinds"]


def test_chat_gets_one_message_for_many_changes_of_its_namespace(start, receiver) -> None:
    with start(1) as cluster:
        receiver.body = CONFIRMATIONS["dingtalk"]
        add(cluster, receiver.url, format="dingtalk", namespaces="public")
        receiver.may_answer.clear()
        cluster[0].config.publish("first", "x")
        wait_for(cluster, receiver, 1)
        for number in range(20):
            cluster[0].config.publish(f"c{number}", "x", namespace="other" if number % 2 else "public")
        receiver.may_answer.set()
        pass_time(cluster, lambda: listed(cluster)["waitingCount"] == 0)
    text = receiver.received[-1].json["text"]["content"]
    assert "other" not in text
    assert re.search(r"Further changes of configurations: 5\nCluster [0-9a-f]{16}$", text)


def test_redirect_is_not_followed(start, receiver) -> None:
    with start(1) as cluster, Receiver() as other:
        add(cluster, receiver.url)
        receiver.status, receiver.headers = 307, {"location": other.url}
        assert "redirects are not followed" in call(cluster, "POST", "/test", name="a").json["data"]["error"]
        assert call(cluster, "PUT", name="a", url=other.url.replace("127.0.0.1", "localhost")).status == 200
        assert other.received == []
        assert call(cluster, "POST", "/test", name="a").json["data"]["error"] == ""
        assert other.received[0].headers["host"] == f"localhost:{other.port}"


@pytest.mark.parametrize("networks", ["", "any", "10.0.0.0/8"])
def test_target_outside_the_networks_is_refused(start, receiver, networks) -> None:
    with start(1, networks) as cluster:
        for host in ("127.0.0.1", "localhost", "[::1]", "[::ffff:127.0.0.1]"):
            answer = call(cluster, "POST", name="a", url=receiver.url.replace("127.0.0.1", host))
            assert answer.status == 400
            assert "--webhook-networks" in answer.json["data"]
        assert call(cluster, "GET", "/list").json["data"] == []


def test_steady_drops_are_logged_in_one_sum_per_minute(start, receiver, monkeypatch, caplog) -> None:
    def logged() -> list[int]:
        return [int(each) for each in re.findall(r"dropped (\d+) events for webhook a", caplog.text)]

    def overflow() -> None:
        """Let the receiver hang while four changes arrive, of which the queue holds one."""
        before_count = len(receiver.received)
        receiver.may_answer.clear()
        cluster[0].config.publish("hanging", str(before_count))
        wait_for(cluster, receiver, before_count + 1)
        for number in range(4):
            cluster[0].config.publish("next", f"{before_count} {number}")
        receiver.may_answer.set()
        wait_for(cluster, receiver, before_count + 2)

    monkeypatch.setattr(delivery, "QUEUE_COUNT_MAX", 1)
    with start(1) as cluster:
        add(cluster, receiver.url, events="config")
        for _ in range(3):
            overflow()
        assert logged() == [3]
        cluster.advance(seconds=60)
        overflow()
        assert logged() == [3, 6]
    assert logged() == [3, 6, 3], "a node that stops names the rest"


def test_changes_of_other_namespaces_do_not_fill_the_queue(start, receiver, monkeypatch) -> None:
    monkeypatch.setattr(delivery, "QUEUE_COUNT_MAX", 10)
    with start(1) as cluster:
        add(cluster, receiver.url, namespaces="public")
        receiver.may_answer.clear()
        cluster[0].config.publish("first", "x")
        wait_for(cluster, receiver, 1)
        cluster[0].config.publish("second", "x")
        for number in range(30):
            cluster[0].config.publish(f"c{number}", "x", namespace="other")
        receiver.may_answer.set()
        pass_time(cluster, lambda: listed(cluster)["waitingCount"] == 0)
        assert listed(cluster)["droppedCount"] == 0
    assert [each["dataId"] for each in receiver.accepted("config.changed")] == ["first", "second"]


def test_chat_gets_one_message_for_many_services(start, receiver) -> None:
    """At five per message, an outage of 1,000 services would delay all other events by ten minutes."""
    with start(1) as cluster:
        for number in range(30):
            cluster[0].naming.register(f"s{number}", "10.0.0.1", 80, ephemeral=False, enabled=False)
        add(cluster, receiver.url, format="slack")
        pass_time(cluster, lambda: receiver.received)
    assert receiver.received[0].json["text"].splitlines()[-2] == "Further services without a serving instance: 25"


def test_returning_trouble_is_reported_beside_a_permanent_one(start, receiver) -> None:
    permanent, returning = Trouble("not_listed", "one"), Trouble("disk_full", "two")
    present = [permanent, returning]
    with start(1) as cluster:
        add(cluster, receiver.url, events="cluster")
        cluster._running.nodes[0]._context.standing.troubles = present.copy
        pass_time(cluster, lambda: receiver.accepted("cluster.trouble"))
        present.remove(returning)
        cluster.advance(seconds=3)
        present.append(returning)
        pass_time(cluster, lambda: len(receiver.accepted("cluster.trouble")) == 2)
        present.clear()
        pass_time(cluster, lambda: receiver.accepted("cluster.recovered"))


@pytest.mark.parametrize("format", ["standard", "slack"])
def test_target_gets_only_names_of_keys_until_it_is_set_up_for_differences(start, receiver, format) -> None:
    def change(jwt: str, pool: int) -> str:
        count = len(receiver.received)
        cluster[0].config.publish("a.yaml", f"jwt: {jwt}\nhost: db-seven\npool: {pool}\n")
        body = wait_for(cluster, receiver, count + 1)[-1].body.decode()
        pass_time(cluster, lambda: listed(cluster)["waitingCount"] == 0)  # otherwise a changed target gets it again
        return body

    receiver.body = CONFIRMATIONS[format]
    with start(1) as cluster:
        add(cluster, receiver.url, format=format)
        assert "hunter" not in change("hunter-one", 5)
        named = change("hunter-two", 6)
        assert ('"keys":["jwt","pool"]' if format == "standard" else "(keys: jwt, pool)") in named
        assert ("hunter" in named, "pool: 6" in named, listed(cluster)["differences"]) == (False, False, False)
        call(cluster, "PUT", name="a", differences="true")
        call(cluster, "PUT", name="a", events="config")
        compared = change("hunter-two", 7)
        assert ("+pool: 7" in compared, "hunter" in compared, "db-seven" in compared) == (True, False, False)
        call(cluster, "PUT", name="a", differences="false")
        assert "pool: 8" not in change("hunter-two", 8)


def test_change_that_cannot_be_compared_is_sent_without_its_difference(start, receiver, monkeypatch) -> None:
    """Otherwise each restart of the task would meet it again, and no target would get another event."""
    monkeypatch.setattr(changes, "hidden_difference", lambda *arguments: 1 / 0)
    with start(1) as cluster:
        add(cluster, receiver.url, differences="true")
        cluster[0].config.publish("a", "x")
        assert wait_for(cluster, receiver, 1)[0].json["data"]["difference"] == ""


def test_difference_is_computed_once_for_all_targets(start, receiver, monkeypatch) -> None:
    compared = []
    monkeypatch.setattr(changes, "hidden_difference", lambda old, new, *_: compared.append(new) or new)
    with start(1) as cluster:
        for name in "abcd":
            add(cluster, receiver.url, name, differences="true")
        cluster[0].config.publish("a", "x")
        assert [each.json["data"]["difference"] for each in wait_for(cluster, receiver, 4)] == ["x"] * 4
    assert compared == ["x"]


def switch(cluster, service: str, *, enabled: bool) -> None:
    cluster[0].naming.register(service, "10.0.0.1", 80, ephemeral=False, enabled=enabled)


def taken(receiver, text: str) -> list[bytes]:
    """Return the requests with a text that the receiver has not refused."""
    return [each.body for each in receiver.received if text.encode() in each.body and b"poison" not in each.body]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("format", "refusal"),
    [
        ("standard", (403, b"")),
        ("slack", (400, b"invalid_payload")),
        ("dingtalk", (200, b'{"errcode":430101}')),
        ("feishu", (200, b'{"code":19024}')),
        ("wecom", (200, b'{"errcode":40058}')),
    ],
)
def test_refused_change_arrives_shortened_and_counts_as_dropped(start, receiver, caplog, format, refusal) -> None:
    receiver.body, receiver.refused_text, receiver.refusal = CONFIRMATIONS[format], b"poison", refusal
    with start(1) as cluster:
        add(cluster, receiver.url, format=format, differences="true")
        cluster[0].config.publish("links.yaml", "help: http://poison.test/")
        pass_time(cluster, lambda: listed(cluster)["waitingCount"] == 0)
        shown = listed(cluster)
    (body,) = taken(receiver, "links.yaml")
    assert b"shortened" in body.lower()
    assert (shown["deliveredCount"], shown["droppedCount"], shown["error"]) == (0, 1, "")
    assert "it has taken a shortened message instead" in caplog.text


def test_chat_that_refuses_a_name_gets_a_count(start, receiver) -> None:
    receiver.body, receiver.refused_text = b"ok", b"poison"
    with start(1) as cluster:
        add(cluster, receiver.url, format="slack")
        switch(cluster, "poison", enabled=False)
        pass_time(cluster, lambda: taken(receiver, "Events of the type service.down: 1."))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("format", "refusal"),
    [
        *(("standard", (status, b"")) for status in (302, 403, 404, 429, 500)),
        ("dingtalk", (200, b"<html>blocked</html>")),
    ],
)
def test_alarm_passes_a_failing_change_and_failing_alarms(start, receiver, format, refusal) -> None:
    receiver.body, receiver.refused_text, receiver.refusal = CONFIRMATIONS[format], b"poison", refusal
    with start(1) as cluster:
        add(cluster, receiver.url, format=format)
        cluster[0].config.publish("poison", "x")
        for name in ("poison-1", "poison-2"):
            switch(cluster, name, enabled=False)
            pass_time(cluster, lambda name=name: any(name.encode() in each.body for each in receiver.received))
        switch(cluster, "payments", enabled=False)
        pass_time(cluster, lambda: listed(cluster)["deliveredCount"] == 1)
        assert listed(cluster)["error"], "the others still fail"
        receiver.refused_text = b""
        pass_time(cluster, lambda: listed(cluster)["waitingCount"] == 0, step_s=5)
        shown = listed(cluster)
    assert len(taken(receiver, "payments")) == 1
    assert (shown["deliveredCount"], shown["droppedCount"], shown["error"]) == (4, 0, "")


def test_message_that_fails_while_others_arrive_is_dropped(start, receiver, monkeypatch) -> None:
    monkeypatch.setattr(delivery, "OBJECTION_SECONDS", 0.0)
    receiver.refused_text, receiver.refusal = b"poison", (500, b"")
    with start(1) as cluster:
        add(cluster, receiver.url)
        for name in ("poison", "later"):
            cluster[0].config.publish(name, "x")
        pass_time(cluster, lambda: len(receiver.received) >= 3)
        assert listed(cluster)["droppedCount"] == 0, "so far, it may be an outage"
        switch(cluster, "payments", enabled=False)
        pass_time(cluster, lambda: listed(cluster)["droppedCount"] == 1 and taken(receiver, "later"))


@pytest.mark.thorough
def test_retry_after_pauses_all_requests(start, receiver) -> None:
    receiver.status, receiver.headers = 429, {"retry-after": "60"}
    with start(1) as cluster:
        add(cluster, receiver.url)
        cluster[0].config.publish("a", "x")
        pass_time(cluster, lambda: listed(cluster)["error"])
        receiver.status = 200
        switch(cluster, "payments", enabled=False)
        cluster.advance(seconds=15)
        assert len(receiver.received) == 1
        pass_time(cluster, lambda: listed(cluster)["deliveredCount"] == 2, step_s=20)


def test_busy_chat_gets_the_whole_message_later(start, receiver) -> None:
    receiver.status, receiver.body = 400, b'{"code":9499,"msg":"too many request"}'
    with start(1) as cluster:
        add(cluster, receiver.url, format="feishu", events="config")
        cluster[0].config.publish("orders.yaml", "a: 1")
        wait_for(cluster, receiver, 4)
        receiver.body, receiver.status = CONFIRMATIONS["feishu"], 200
        pass_time(cluster, lambda: listed(cluster)["deliveredCount"])
        assert listed(cluster)["droppedCount"] == 0
    assert {each.body for each in receiver.received} == {receiver.received[0].body}


def test_webhooks_of_one_robot_share_its_pause(start, receiver) -> None:
    receiver.status, receiver.headers = 429, {"retry-after": "600"}
    with start(1) as cluster:
        for name, query in {"a": "access_token=1", "b": "x=y&access_token=1", "c": "access_token=2"}.items():
            add(cluster, f"{receiver.url}?{query}", name, format="dingtalk", events="config")
        cluster[0].config.publish("a", "x")
        wait_for(cluster, receiver, 2)
        cluster.advance(seconds=15)
        assert sorted(each.path[-1] for each in receiver.received) == ["1", "2"]


def test_gone_receiver_gets_nothing_until_the_webhook_is_changed(start, receiver) -> None:
    receiver.status = 410
    with start(1) as cluster:
        add(cluster, receiver.url)
        cluster[0].config.publish("a", "x")
        pass_time(cluster, lambda: "until the webhook is changed" in listed(cluster)["error"])
        receiver.status = 200
        cluster.advance(seconds=15)
        assert len(receiver.received) == 1
        assert call(cluster, "PUT", name="a").status == 200
        pass_time(cluster, lambda: receiver.accepted("config.changed"))


@pytest.mark.parametrize("format", list(CONFIRMATIONS)[1:])
@pytest.mark.thorough
def test_test_of_a_chat_needs_its_confirmation(start, receiver, format) -> None:
    with start(1) as cluster:
        add(cluster, receiver.url, format=format)
        assert "not the confirmation" in call(cluster, "POST", "/test", name="a").json["data"]["error"]
        receiver.body = CONFIRMATIONS[format]
        assert call(cluster, "POST", "/test", name="a").json["data"]["error"] == ""


def test_password_in_a_reason_is_masked(start, receiver) -> None:
    with start(1) as cluster, cluster.client(request_timeout_seconds=PATIENCE_S) as client:
        add(cluster, receiver.url, events="config")
        client.config.set("db.yaml", "size: 1\n", message="use redis://:horse-7@cache")
        (request,) = wait_for(cluster, receiver, 1)
    assert (request.body.count(b"redis://:******@cache"), b"horse" in request.body) == (2, False)
