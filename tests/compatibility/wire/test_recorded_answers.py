"""Replay of requests recorded with Nacos 3.1 against an empty node: HTTP, gRPC on one connection, and its pushes.

Differences that are accepted for now are listed with a reason. A test fails if a listed difference no longer exists.
"""

import json
import re
import time
from collections.abc import Iterator
from copy import deepcopy
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest

from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import GrpcAnswer, GrpcConnection, HttpAnswer, call_http
from support.wire.likeness import differences

ANSWERS = Path(__file__).parent / "answers"


def read_answers(name: str) -> Any:
    """Return recorded responses, with the fields that `test_older_clients.py` demands for clients of Nacos 1 and 2."""

    def adapt(found: dict[str, Any]) -> dict[str, Any]:
        if "allIps" in found:
            found["allIPs"] = found.pop("allIps")
            if "@@" in found["name"]:
                found["dom"] = found["name"].partition("@@")[2]
                found["hosts"] = [host | {"valid": host["healthy"]} for host in found["hosts"]]
        return found

    return json.loads((ANSWERS / name).read_text(), object_hook=adapt)


HTTP: list[dict[str, Any]] = read_answers("http.json")
GRPC: dict[str, list[dict[str, Any]]] = read_answers("grpc.json")

DEFERRED_HTTP: dict[str, str] = {}
DEFERRED_GRPC: dict[str, str] = {}
ADDED_GRPC = {"LockOperationRequest": ("fencingToken", int)}
"""Fields that we add to a recorded response, with their types."""

LAST_REQUEST = "NamingFuzzyWatchRequest"
"""The recording ended before the client acknowledged the push after this request, so the replay sends none."""

PUSH_FOLLOWS = {
    "InstanceRequest": 1,
    "deregister": 2,
    "ConfigPublishRequest": 3,
    "publish while listened to": 4,
    "ConfigRemoveRequest": 5,
    "ConfigFuzzyWatchRequest": 6,
    "NamingFuzzyWatchRequest": 7,
}
"""Requests and the numbers of their recorded pushes. The replay waits for each, so that it is not merged."""


@dataclass
class Replay:
    """All responses and pushes of the node during the replay."""

    http: dict[str, HttpAnswer] = field(default_factory=dict)
    grpc: dict[str, GrpcAnswer] = field(default_factory=dict)
    pushes: list[GrpcAnswer] = field(default_factory=list)


@pytest.fixture(scope="module")
def replay(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Replay]:
    with NodeThread(tmp_path_factory.mktemp("replay")) as node:
        done = Replay()
        for entry in HTTP:
            asked = entry["request"]
            done.http[entry["name"]] = call_http(
                node.port, asked["method"], asked["path"], asked["query"], asked["form"], asked["headers"]
            )
        with GrpcConnection(node.grpc_port) as connection:
            replay_grpc(connection, done)
            wait_for_a_later_push(node)
            connection.call("HealthCheckRequest", {})  # the response follows the pushes
            done.pushes = connection.pushes
        yield done
    assert "Traceback" not in node.errors


def replay_grpc(connection: GrpcConnection, done: Replay) -> None:
    before_setup = 2
    for position, entry in enumerate(GRPC["unary"]):
        if position == before_setup:
            connection.open_stream()
            connection.send("ConnectionSetupRequest", {"clientVersion": "test", "abilityTable": {}, "labels": {}})
            connection.wait_registered()
        asked = entry["request"]
        body = asked["raw"].encode() if "raw" in asked else asked["body"]
        seen = len(connection.pushes)
        if asked["type"] == LAST_REQUEST:
            connection.acknowledges = False
        done.grpc[entry["name"]] = connection.call(asked["type"], body)
        if entry["name"] in PUSH_FOLLOWS:
            wait_for_push(connection, seen, GRPC["pushes"][PUSH_FOLLOWS[entry["name"]]]["push"])


def wait_for_a_later_push(node: NodeThread) -> None:
    """Cause a push to another client, in another namespace. The node sends those of the replay before it."""
    elsewhere = {"namespace": "elsewhere"}
    with GrpcConnection(node.grpc_port) as other:
        other.set_up()
        other.call("SubscribeServiceRequest", phrases.subscribe("later") | elsewhere)
        other.call("InstanceRequest", phrases.register("later") | elsewhere)
        other.wait_push("NotifySubscriberRequest", where=lambda body: bool(body["serviceInfo"]["hosts"]))


def wait_for_push(connection: GrpcConnection, seen: int, recorded: dict[str, Any]) -> None:
    """Wait until a new push has the type and the number of instances of the recorded one."""
    deadline = time.monotonic() + PATIENCE_S
    while not any(corresponds(push, recorded) for push in connection.pushes[seen:]):
        assert time.monotonic() < deadline, f"no push like {recorded}: {connection.pushes[seen:]}"
        connection.process_events(0.02)


def corresponds(push: GrpcAnswer, recorded: dict[str, Any]) -> bool:
    ours, theirs = (len(body.get("serviceInfo", {}).get("hosts", ())) for body in (push.body, recorded["body"]))
    return push.kind == recorded["type"] and ours == theirs


@pytest.mark.parametrize("entry", HTTP, ids=lambda entry: entry["name"])
def test_http(replay: Replay, entry: dict[str, Any]) -> None:
    found = http_differences(entry, replay.http[entry["name"]])
    expect(found, DEFERRED_HTTP.get(entry["name"]))


@pytest.mark.parametrize("entry", GRPC["unary"], ids=lambda entry: entry["name"])
def test_grpc(replay: Replay, entry: dict[str, Any]) -> None:
    recorded, ours = entry["response"], replay.grpc[entry["name"]]
    if entry["name"] in ADDED_GRPC:
        added, kind = ADDED_GRPC[entry["name"]]
        assert isinstance(ours.body.pop(added), kind)
    found = differences(recorded["type"], ours.kind, "type") + differences(recorded["body"], ours.body)
    expect(found, DEFERRED_GRPC.get(entry["name"]))


def test_pushes_match_the_recorded_ones(replay: Replay) -> None:
    """A slow replay also gets the states of a service that were merged during the recording."""
    expected = [deepcopy(entry["push"]) for entry in GRPC["pushes"]]
    for each in expected:
        if "abilityTable" in each["body"]:  # these are newer than the recorded server
            each["body"]["abilityTable"] |= dict.fromkeys(("agent", "agentCardV1", "mcpDraftRelease"), True)
            each["body"]["abilityTable"] |= dict.fromkeys(("radV1", "radWatchV1"), False)
            ours = "configReports", "fileReports", "notReadyInstances", "requestIds"
            each["body"]["abilityTable"] |= dict.fromkeys(ours, True)
    others = []
    for ours in replay.pushes:
        if expected and corresponds(ours, expected[0]):
            assert differences(expected.pop(0)["body"], ours.body, ours.kind) == []
        else:
            others.append(ours.kind)
    assert expected == []
    assert set(others) <= {"NotifySubscriberRequest"}


def test_pushes_have_unique_request_ids(replay: Replay) -> None:
    ids = [push.body["requestId"] for push in replay.pushes if "requestId" in push.body]
    assert len(set(ids)) == len(ids) > 0


def test_last_ref_time_differs_between_different_lists(replay: Replay) -> None:
    """Go and Python SDKs discard a list whose lastRefTime equals the one they have."""
    answered = [answer.body.get("serviceInfo") for answer in replay.grpc.values()]
    pushed = [push.body.get("serviceInfo") for push in replay.pushes]
    lists = [info for info in answered + pushed if info and info["name"] == "demo-grpc"]
    times: dict[int, str] = {}
    for info in lists:
        hosts = json.dumps(info["hosts"], sort_keys=True)
        assert times.setdefault(info["lastRefTime"], hosts) == hosts


def expect(found: list[str], deferred: str | None) -> None:
    if deferred is None:
        assert found == []
    else:
        assert found, f"the difference no longer exists: remove it from the list ({deferred})"


def http_differences(entry: dict[str, Any], ours: HttpAnswer) -> list[str]:
    found = differences(entry["status"], ours.status, "status")
    for name, value in entry["headers"].items():
        found += header_differences(name, value, ours.headers.get(name.lower()))
    if isinstance(entry["body"], str):
        return found + differences(entry["body"], ours.text, "body")
    try:
        return found + differences(entry["body"], ours.json, "body")
    except ValueError:
        return [*found, f"body: JSON expected, not {ours.content!r}"]


def header_differences(name: str, recorded: str, ours: str | None) -> list[str]:
    if name == "Last-Modified":
        looks_right = re.fullmatch(r"\w{3}, \d\d \w{3} \d{4} \d\d:\d\d:\d\d GMT", ours or "")
        return [] if looks_right else [f"header {name}: {ours!r} is no HTTP date"]
    return [] if recorded == ours else [f"header {name}: {recorded!r} expected, not {ours!r}"]
