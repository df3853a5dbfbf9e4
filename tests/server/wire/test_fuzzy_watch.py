"""Fuzzy watches of Java 3.x clients (protocol/grpc.md sections 4.1 and 5.1)."""

from collections.abc import Iterable
from pathlib import Path
from typing import Any

import pytest

from support.node_thread import NodeThread
from support.wire import phrases
from support.wire.client import GrpcConnection

TOO_MANY_PATTERNS = 50310
TOO_MANY_MATCHES = 50311


class Watcher:
    """Fuzzy watches of one module (Naming or Config) on one connection, with the pushes that they receive."""

    def __init__(self, module: str, connection: GrpcConnection) -> None:
        self.module = module
        self.connection = connection
        self.sync = f"{module}FuzzyWatchSyncRequest"
        self.notice = f"{module}FuzzyWatchChangeNotifyRequest"

    def ask(
        self, pattern: str, received: Iterable[str] = (), *, initial: bool = True, kind: str = "WATCH"
    ) -> dict[str, Any]:
        body = {"groupKeyPattern": pattern, "receivedGroupKeys": list(received), "watchType": kind}
        answer = self.connection.call(f"{self.module}FuzzyWatchRequest", body | {"initializing": initial})
        assert answer.kind == f"{self.module}FuzzyWatchResponse"
        return dict(answer.body)

    def watch(self, pattern: str, received: Iterable[str] = ()) -> list[tuple[str, str]]:
        """Watch a pattern and return its initial matches: each key with the kind of change."""
        assert self.ask(pattern, received)["resultCode"] == 200
        matches: list[tuple[str, str]] = []
        while True:
            body = self.connection.wait_push(self.sync, where=lambda body: body["groupKeyPattern"] == pattern).body
            if body["syncType"] == "FINISH_FUZZY_WATCH_INIT_NOTIFY":
                return matches
            assert body["syncType"] == "FUZZY_WATCH_INIT_NOTIFY"
            matches += contexts(body)

    def next_change(self) -> tuple[str, str]:
        body = self.connection.wait_push(self.notice).body
        return body.get("serviceKey") or body["groupKey"], body.get("changedType") or body["changeType"]

    def assert_no_change(self, node: NodeThread) -> None:
        node.deliver_pushes(self.connection)
        assert [push for push in self.connection.pushes if push.kind in (self.sync, self.notice)] == []


def contexts(body: dict[str, Any]) -> list[tuple[str, str]]:
    return [(each.get("serviceKey") or each["groupKey"], each["changedType"]) for each in body["contexts"]]


@pytest.fixture
def node(new_node: NodeThread) -> NodeThread:
    return new_node


@pytest.fixture
def services(connection: GrpcConnection) -> Watcher:
    return Watcher("Naming", connection)


@pytest.fixture
def configs(connection: GrpcConnection) -> Watcher:
    return Watcher("Config", connection)


@pytest.fixture
def provider(node: NodeThread) -> Any:
    with GrpcConnection(node.grpc_port) as opened:
        opened.set_up()
        yield opened


def service_key(name: str) -> str:
    return f"public@@{phrases.GROUP}@@{name}"


def group_key(data_id: str) -> str:
    return f"{data_id}+{phrases.GROUP}+public"


def publish(connection: GrpcConnection, data_id: str, content: str = "a") -> None:
    assert connection.call("ConfigPublishRequest", phrases.config(data_id, content=content)).body["success"]


def test_fuzzy_watch_is_among_the_abilities(node: NodeThread) -> None:
    with GrpcConnection(node.grpc_port) as connection:
        connection.open_stream()
        connection.send("ConnectionSetupRequest", {"clientVersion": "test", "abilityTable": {}})
        assert connection.wait_push("SetupAckRequest").body["abilityTable"]["fuzzyWatch"] is True


@pytest.mark.thorough
def test_fuzzy_watch_of_a_few_among_many_names_is_complete(services: Watcher, provider: GrpcConnection) -> None:
    stem = phrases.unique("crowd")
    for first in range(0, 5000, 100):  # more than the server scans in one slice
        names = [f"{stem}-{number:04}" for number in range(first, first + 100)]
        calls = [provider.start("InstanceRequest", phrases.register(name)) for name in names]
        for call in calls:
            provider.finish(call)
        services.connection.call("HealthCheckRequest", {})  # the server closes silent connections
    assert services.watch(f"public>>*>>{stem}-477*") == [
        (service_key(f"{stem}-477{digit}"), "ADD_SERVICE") for digit in range(10)
    ]
    provider.call("InstanceRequest", phrases.deregister(f"{stem}-4771"))
    assert services.next_change() == (service_key(f"{stem}-4771"), "DELETE_SERVICE")


# --- services --------------------------------------------------------------------------------------------------------


def test_service_watcher_gets_existing_names_and_changes(
    services: Watcher, provider: GrpcConnection, node: NodeThread
) -> None:
    stem = phrases.unique("watched")
    for name in ("b", "a"):
        provider.call("InstanceRequest", phrases.register(f"{stem}-{name}"))
    matches = services.watch(f"public>>{phrases.GROUP}>>{stem}*")
    assert matches == [(service_key(f"{stem}-a"), "ADD_SERVICE"), (service_key(f"{stem}-b"), "ADD_SERVICE")]
    provider.call("InstanceRequest", phrases.register(f"{stem}-c"))
    assert services.next_change() == (service_key(f"{stem}-c"), "ADD_SERVICE")
    provider.call("InstanceRequest", phrases.register(f"{stem}-c", 81))
    provider.call("InstanceRequest", phrases.register(phrases.unique("other")))
    services.assert_no_change(node)
    provider.call("InstanceRequest", phrases.deregister(f"{stem}-c"))
    assert services.next_change() == (service_key(f"{stem}-c"), "DELETE_SERVICE")


def test_service_watch_reports_services_lost_by_disconnect(services: Watcher, node: NodeThread) -> None:
    name = phrases.unique("dies")
    services.watch(f"public>>*>>{name}")
    with GrpcConnection(node.grpc_port) as provider:
        provider.set_up()
        provider.call("InstanceRequest", phrases.register(name))
        assert services.next_change() == (service_key(name), "ADD_SERVICE")
    assert services.next_change() == (service_key(name), "DELETE_SERVICE")


def test_service_matches_arrive_in_batches_of_ten(services: Watcher, provider: GrpcConnection) -> None:
    stem = phrases.unique("many")
    for number in range(23):
        provider.call("InstanceRequest", phrases.register(f"{stem}-{number:02}"))
    services.ask(f"public>>*>>{stem}*")
    batches = []
    for at in (1, 2, 3):
        body = services.connection.wait_push(services.sync).body
        assert (body["currentBatch"], body["totalBatch"]) == (at, 3)
        batches.append(contexts(body))
    assert [len(batch) for batch in batches] == [10, 10, 3]
    assert [key for batch in batches for key, _ in batch] == [
        service_key(f"{stem}-{number:02}") for number in range(23)
    ]


def test_reconnected_service_watch_gets_the_difference(
    services: Watcher, provider: GrpcConnection, node: NodeThread
) -> None:
    stem = phrases.unique("missed")
    provider.call("InstanceRequest", phrases.register(f"{stem}-new"))
    provider.call("InstanceRequest", phrases.register(f"{stem}-same"))
    received = [service_key(f"{stem}-gone"), service_key(f"{stem}-same")]
    assert services.ask(f"public>>*>>{stem}*", received, initial=False)["resultCode"] == 200
    body = services.connection.wait_push(services.sync).body
    assert body["syncType"] == "FUZZY_WATCH_DIFF_SYNC_NOTIFY"
    new, gone = service_key(f"{stem}-new"), service_key(f"{stem}-gone")
    assert contexts(body) == [(gone, "DELETE_SERVICE"), (new, "ADD_SERVICE")]
    services.assert_no_change(node)


def test_cancelled_watch_reports_nothing(services: Watcher, provider: GrpcConnection, node: NodeThread) -> None:
    name = phrases.unique("cancelled")
    services.watch(f"public>>*>>{name}")
    assert services.ask(f"public>>*>>{name}", kind="CANCEL_WATCH")["resultCode"] == 200
    assert services.ask("public>>*>>never", kind="CANCEL_WATCH")["resultCode"] == 200
    provider.call("InstanceRequest", phrases.register(name))
    services.assert_no_change(node)


def test_refused_batch_is_sent_again(services: Watcher, provider: GrpcConnection, node: NodeThread) -> None:
    name = phrases.unique("refused")
    provider.call("InstanceRequest", phrases.register(name))
    services.connection.acknowledges = False
    services.ask(f"public>>*>>{name}")
    first = services.connection.wait_push(services.sync).body
    services.connection.send(
        "NamingFuzzyWatchSyncResponse", {"resultCode": 500, "errorCode": 500, "requestId": first["requestId"]}
    )
    services.connection.acknowledges = True
    node.deliver_pushes(services.connection)
    again = services.connection.wait_push(services.sync).body
    assert (contexts(again), again["currentBatch"]) == (contexts(first), 1)
    assert again["requestId"] != first["requestId"]
    finished = services.connection.wait_push(services.sync).body
    assert finished["syncType"] == "FINISH_FUZZY_WATCH_INIT_NOTIFY"


# --- configurations --------------------------------------------------------------------------------------------------


def test_config_watcher_gets_existing_names_and_changes(
    configs: Watcher, provider: GrpcConnection, node: NodeThread
) -> None:
    stem = phrases.unique("watched")
    for name in ("b", "a"):
        publish(provider, f"{stem}-{name}")
    matches = configs.watch(f"public>>{phrases.GROUP}>>{stem}*")
    assert matches == [(group_key(f"{stem}-a"), "ADD_CONFIG"), (group_key(f"{stem}-b"), "ADD_CONFIG")]
    publish(provider, f"{stem}-c")
    assert configs.next_change() == (group_key(f"{stem}-c"), "CONFIG_CHANGED")
    publish(provider, f"{stem}-c", "b")
    assert configs.next_change() == (group_key(f"{stem}-c"), "CONFIG_CHANGED")
    publish(provider, f"{stem}-c", "b")
    publish(provider, phrases.unique("other"))
    configs.assert_no_change(node)
    provider.call("ConfigRemoveRequest", phrases.config(f"{stem}-c"))
    assert configs.next_change() == (group_key(f"{stem}-c"), "DELETE_CONFIG")


def test_config_matches_arrive_in_batches_of_twenty(configs: Watcher, provider: GrpcConnection) -> None:
    stem = phrases.unique("many")
    for number in range(21):
        publish(provider, f"{stem}-{number:02}")
    configs.ask(f"public>>*>>{stem}*")
    bodies = [configs.connection.wait_push(configs.sync).body for _ in (1, 2)]
    assert [(body["currentBatch"], body["totalBatch"]) for body in bodies] == [(1, 2), (2, 2)]
    assert [len(body["contexts"]) for body in bodies] == [20, 1]


def test_reconnected_config_watch_gets_the_difference(configs: Watcher, provider: GrpcConnection) -> None:
    stem = phrases.unique("missed")
    publish(provider, f"{stem}-new")
    received = [group_key(f"{stem}-gone")]
    assert configs.ask(f"public>>*>>{stem}*", received, initial=False)["resultCode"] == 200
    body = configs.connection.wait_push(configs.sync).body
    assert body["syncType"] == "FUZZY_WATCH_DIFF_SYNC_NOTIFY"
    new, gone = group_key(f"{stem}-new"), group_key(f"{stem}-gone")
    assert contexts(body) == [(gone, "DELETE_CONFIG"), (new, "ADD_CONFIG")]


# --- both ------------------------------------------------------------------------------------------------------------


@pytest.mark.thorough
@pytest.mark.parametrize("module", ["Naming", "Config"])
@pytest.mark.parametrize(
    ("fields", "words"),
    [
        ({"groupKeyPattern": "public>>a"}, "not namespace>>group>>name"),
        ({"groupKeyPattern": None}, "not namespace>>group>>name"),
        ({"groupKeyPattern": f"public>>g>>{'a' * 1015}"}, "should not exceed 1024"),
        ({"watchType": "LOOK"}, 'watchType "LOOK" is unknown'),
        ({"watchType": None}, 'watchType "" is unknown'),
        ({"receivedGroupKeys": ["a"]}, "has not the form of a key"),
        ({"receivedGroupKeys": ["a+b+c@@d@@e"] * 10_001}, "10001 receivedGroupKeys, at most 10000 are allowed"),
    ],
)
def test_invalid_watch_requests_are_refused(
    connection: GrpcConnection, module: str, fields: dict[str, Any], words: str
) -> None:
    whole = {"groupKeyPattern": "public>>g>>a", "watchType": "WATCH", "receivedGroupKeys": [], "initializing": True}
    answer = connection.call(f"{module}FuzzyWatchRequest", whole | fields)
    assert answer.kind == f"{module}FuzzyWatchResponse"
    assert (answer.body["resultCode"], answer.body["errorCode"]) == (500, 400)
    assert words in answer.body["message"]
    assert connection.call(f"{module}FuzzyWatchRequest", b'{"initializing": 1}').kind == "ErrorResponse"


@pytest.mark.parametrize("module", ["Naming", "Config"])
def test_connection_watches_at_most_twenty_patterns(connection: GrpcConnection, module: str) -> None:
    watcher = Watcher(module, connection)
    patterns = [f"public>>{phrases.unique('group')}>>*" for _ in range(21)]
    assert [watcher.ask(pattern)["errorCode"] for pattern in patterns] == [0] * 20 + [TOO_MANY_PATTERNS]
    watcher.ask(patterns[0], kind="CANCEL_WATCH")
    assert watcher.ask(patterns[20])["errorCode"] == 0


@pytest.mark.thorough
def test_watch_with_too_many_matches_fails_but_continues(tmp_path: Path) -> None:
    with NodeThread(tmp_path) as node, GrpcConnection(node.grpc_port) as connection:
        connection.set_up()
        for number in range(500):
            connection.call("InstanceRequest", phrases.register(f"s-{number:03}"))
        services = Watcher("Naming", connection)
        assert services.ask("public>>*>>s-*")["errorCode"] == TOO_MANY_MATCHES
        matches: list[tuple[str, str]] = []
        while len(matches) < 500:
            matches += contexts(connection.wait_push(services.sync).body)
        connection.call("InstanceRequest", phrases.register("s-500"))
        assert services.next_change() == (service_key("s-500"), "ADD_SERVICE")
        assert services.ask("public>>*>>s-4*")["errorCode"] == 0
    assert "Traceback" not in node.errors
