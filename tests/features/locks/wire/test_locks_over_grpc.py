"""Distributed locks of Java 3.x clients (protocol/grpc.md section 6)."""

from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from support import stopped
from support.cluster_process import wait_until
from support.node_process import NodeProcess
from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import GrpcAnswer, GrpcConnection

if TYPE_CHECKING:
    import nacos_core.testing
    from support.node_thread import NodeThread

HELD_MS = 600_000
"""Longer than any test takes."""


def operation(what: str | None, key: str | None, held_ms: int = 60_000, **changes: Any) -> dict[str, Any]:
    lock = {"key": key, "expiredTime": held_ms, "lockType": "NACOS_LOCK", "params": {}} | changes
    return {"lockInstance": lock, "lockOperationEnum": what}


def operate(connection: GrpcConnection, what: str, key: str, held_ms: int = 60_000) -> GrpcAnswer:
    answer = connection.call("LockOperationRequest", operation(what, key, held_ms))
    assert answer.kind == "LockOperationResponse"
    return answer


def acquire(connection: GrpcConnection, key: str, held_ms: int = 60_000) -> int:
    """Return the fencing token, or 0 if the lock is held."""
    body = operate(connection, "ACQUIRE", key, held_ms).body
    assert (body["resultCode"], body["success"]) == (200, True), body
    assert body["result"] is ("fencingToken" in body)
    return int(body.get("fencingToken", 0))


def release(connection: GrpcConnection, key: str) -> bool:
    body = operate(connection, "RELEASE", key).body
    assert (body["resultCode"], body["success"], "fencingToken" in body) == (200, True, False), body
    return bool(body["result"])


def test_lock_has_one_owner_and_any_client_releases_it(node: NodeThread, connection: GrpcConnection) -> None:
    key = phrases.unique("lock")
    with GrpcConnection(node.grpc_port) as other:
        other.set_up()
        first = acquire(connection, key)
        assert first > 0
        assert acquire(other, key) == acquire(connection, key) == 0
        assert release(other, key) is True
        assert release(connection, key) is False
        assert acquire(other, key) > first, "fencing tokens always increase"


def connect(server: nacos_core.testing.ServerNode) -> GrpcConnection:
    connection = GrpcConnection(int(server.address.rpartition(":")[2]) + 1000)
    connection.set_up()
    return connection


def test_lock_outlives_the_connection_of_its_owner() -> None:
    with stopped.server() as server, connect(server) as connection:
        with connect(server) as owner:
            assert acquire(owner, "lock", HELD_MS)
        server.advance(seconds=60)
        assert acquire(connection, "lock") == 0


def test_lock_expires() -> None:
    with stopped.server() as server, connect(server) as connection:
        assert acquire(connection, "lock", HELD_MS)
        server.advance(seconds=HELD_MS / 2000)
        assert acquire(connection, "lock") == 0
        server.advance(seconds=HELD_MS / 2000)
        assert release(connection, "lock") is False
        assert acquire(connection, "lock", 300)
        server.advance(seconds=0.301)
        assert acquire(connection, "lock")


def test_late_release_does_not_free_the_next_holder() -> None:
    with stopped.server() as server, connect(server) as late, connect(server) as next_holder:
        assert acquire(late, "lock", HELD_MS)
        server.advance(seconds=HELD_MS / 1000)
        token = acquire(next_holder, "lock")
        assert release(late, "lock") is release(late, "lock") is False
        assert server.locks.release("lock", token=token - 1) is False
        assert server.locks.holder("lock").token == token
        assert release(next_holder, "lock") is True
        assert acquire(late, "lock")
        assert release(next_holder, "lock") is False, "a repeated release"


def test_response_contains_the_request_id(connection: GrpcConnection) -> None:
    asked = operation("ACQUIRE", phrases.unique("lock")) | {"requestId": "r-1"}
    assert connection.call("LockOperationRequest", asked).body["requestId"] == "r-1"


@pytest.mark.parametrize(
    ("what", "changes", "words"),
    [
        ("EXPIRE", {}, "lockOperationEnum 'EXPIRE' is not known: ACQUIRE, RELEASE, RENEW, CANCEL_WAIT are"),
        (None, {}, "lockOperationEnum None is not known: ACQUIRE, RELEASE, RENEW, CANCEL_WAIT are"),
        ("ACQUIRE", {"lockType": "OTHER"}, "lockType 'OTHER' is not known: NACOS_LOCK, REENTRANT, NON_REENTRANT are"),
        ("RELEASE", {"key": None}, "the key of the lock is missing"),
        ("ACQUIRE", {"key": "k" * 257}, "the key of the lock has 257 characters, at most 256 are allowed"),
        ("ACQUIRE", {"expiredTime": 0}, "expiredTime 0 holds a lock for no time"),
        ("RENEW", {"expiredTime": 0}, "expiredTime 0 holds a lock for no time"),
        ("ACQUIRE", {"lockType": "REENTRANT"}, "a lock of the type REENTRANT needs an owner"),
        ("ACQUIRE", {"lockType": "REENTRANT", "owner": "o" * 129}, "the owner of the lock has 129 characters"),
    ],
)
def test_invalid_lock_operations_are_refused(
    connection: GrpcConnection, what: str | None, changes: dict[str, Any], words: str
) -> None:
    asked = operation(what, **({"key": "k"} | changes))
    body = connection.call("LockOperationRequest", asked).body
    assert (body["resultCode"], body["errorCode"], body["success"]) == (500, 400, False)
    assert words in body["message"]


@pytest.mark.parametrize("body", [b'{"lockInstance": 1}', b'{"lockInstance": {"expiredTime": "soon"}}', b"{bad"])
def test_malformed_lock_requests_are_refused(connection: GrpcConnection, body: bytes) -> None:
    answer = connection.call("LockOperationRequest", body)
    assert (answer.kind, answer.body["errorCode"]) == ("ErrorResponse", 502)


def test_request_without_a_lock_is_refused(connection: GrpcConnection) -> None:
    body = connection.call("LockOperationRequest", {"lockOperationEnum": "ACQUIRE"}).body
    assert (body["resultCode"], body["errorCode"]) == (500, 400)


def test_lock_survives_a_crash(tmp_path: Path) -> None:
    with NodeProcess(tmp_path) as node:
        with GrpcConnection(node.grpc_port) as connection:
            connection.set_up()
            token = acquire(connection, "kept")
            acquire(connection, "short", 300)
        node.kill()
        node.start()
        with GrpcConnection(node.grpc_port) as connection:
            connection.set_up()
            assert acquire(connection, "kept") == 0
            wait_until(lambda: acquire(connection, "short") > token, PATIENCE_S, lambda: "the lock does not expire")


@pytest.mark.thorough
def test_lock_is_held_at_every_node_and_after_leader_change() -> None:
    def acquire_at(number: int, key: str, held_ms: int = HELD_MS) -> int:
        with connect(cluster[number]) as connection:
            return acquire(connection, key, held_ms)

    with stopped.cluster(3) as cluster:
        tokens = [acquire_at(number, f"of-{number}") for number in range(3)]
        assert tokens == sorted(tokens)
        assert tokens[0] > 0
        assert [acquire_at(number, "of-0") for number in range(3)] == [0, 0, 0]
        assert acquire_at(cluster.leader(), "short", 300) > tokens[-1]
        cluster.lose_leader()
        assert [acquire_at(number, f"of-{at}") for at in range(3) for number in cluster.running] == [0] * 6
        cluster.advance(seconds=0.301)
        assert acquire_at(cluster.running[0], "short") > tokens[-1]
