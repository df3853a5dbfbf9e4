"""Locks of the clients since 3.3: owners, the queue with its notifications, and the end of connections."""

import contextlib
import signal
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from nacos_core.features.locks import commands
from nacos_core.features.locks.tasks import LOCK_GRACE_MS, REMINDER_SECONDS
from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.cluster_process import ClusterProcess, wait_until
from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.wire.client import GrpcConnection, call_http

if TYPE_CHECKING:
    import nacos_core.testing

LONG_MS = 600_000
"""Longer than any test takes."""
GRACE_S = LOCK_GRACE_MS / 1000


class Owner(GrpcConnection):
    """A thread of a Java client, with a connection of its own."""

    def __init__(
        self, server: nacos_core.testing.ServerNode | NodeThread, name: str | None, kind: str = "REENTRANT"
    ) -> None:
        super().__init__(server.grpc_port)
        self.lock = {"key": "k", "lockType": kind, "owner": name, "expiredTime": LONG_MS, "waitTime": -1}
        self.set_up(labels={"source": "sdk", "module": "lock"})

    def ask(self, operation: str, request_id: str | None = None, **changes: Any) -> dict[str, Any]:
        asked = {"lockInstance": self.lock | changes, "lockOperationEnum": operation, "requestId": request_id}
        return dict(self.call("LockOperationRequest", asked).body)

    def wait(self, **changes: Any) -> int:
        return int(self.ask("ACQUIRE", **({"waitTime": LONG_MS} | changes))["lockResult"]["waitPosition"])

    def notice(self) -> str:
        body = self.wait_push("LockNotificationRequest").body
        assert [body[each] for each in ("lockKey", "lockType", "owner")] == list(self.lock.values())[:3]
        return str(body["notificationType"])

    def take_turn(self) -> int:
        assert self.notice() == "AVAILABLE"
        return int(self.ask("ACQUIRE", waitTime=LONG_MS, waiterRetry=True)["fencingToken"])


def listed(server: nacos_core.testing.ServerNode | NodeThread) -> list[dict[str, Any]]:
    return list(call_http(server.port, "GET", "/nacos/v3/console/core/lock/list", {}).json["data"]["locks"])


def is_cut(lock: dict[str, Any]) -> bool:
    return bool(lock["expires"] - lock["since"] < LONG_MS)


@pytest.fixture
def server() -> Iterator[nacos_core.testing.ServerNode]:
    with stopped.server() as running:
        yield running


@pytest.mark.parametrize("is_upgraded", [True, False])
def test_lock_of_a_leader_outlives_its_connection(server, is_upgraded: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    if not is_upgraded:  # members of the last release would free it
        monkeypatch.setattr(commands, "LEADERS_KEEP_THEIR_LEASE", commands.LEADERS_KEEP_THEIR_LEASE + 1)
    with Owner(server, "leader@a", "NACOS_LOCK") as a:
        assert a.ask("ACQUIRE", expiredTime=21_000).get("outlivesConnection", False) is is_upgraded
        assert a.ask("ACQUIRE", key="plain", owner="a")["result"]
    wait_until(lambda: server.locks.holder("plain") is None, PATIENCE_S, lambda: "the connection is still open")
    server.advance(seconds=20)
    assert (server.locks.holder("k") is not None) is is_upgraded
    server.advance(seconds=1)
    assert server.locks.holder("k") is None


@pytest.mark.parametrize("has_stopped", [True, False])
def test_deposed_leader_keeps_its_lock_until_it_has_stopped(server, has_stopped: bool) -> None:
    with Owner(server, "leader@a", "NACOS_LOCK") as a, Owner(server, "leader@b", "NACOS_LOCK") as b:
        token = a.ask("ACQUIRE", "r-1", expiredTime=21_000)["fencingToken"]
        assert server.locks.release("k")
        asked = a.ask("RENEW", fencingToken=token), a.ask("ACQUIRE", "r-1"), b.ask("ACQUIRE")
        assert [each["result"] for each in asked] == [False] * 3
        a.ask("RELEASE", fencingToken=token) if has_stopped else server.advance(seconds=21)
        assert b.ask("ACQUIRE")["result"]


def test_answers_have_counts_reasons_and_the_token(server: nacos_core.testing.ServerNode) -> None:
    with Owner(server, "a") as a, Owner(server, "b") as b:
        token = a.ask("ACQUIRE")["fencingToken"]
        again = a.ask("ACQUIRE", "r-1")
        assert (again["result"], again["fencingToken"], a.ask("ACQUIRE", "r-1")) == (True, token, again)
        assert again["lockResult"] == {"success": True, "reentrantCount": 2, "waitPosition": -1, "waiting": False}
        assert b.ask("ACQUIRE")["lockResult"]["errorMessage"] == "Lock is held by another owner"
        assert b.ask("RELEASE")["lockResult"]["errorMessage"] == "Unlock failed: not held by this owner"
        assert (b.ask("RENEW")["result"], a.ask("RENEW")["fencingToken"]) == (False, token)
        assert a.ask("RELEASE", fencingToken=token + 1)["result"] is False
        assert [a.ask("RELEASE", expiredTime=0)["lockResult"]["reentrantCount"] for _ in range(2)] == [1, 0]
        assert a.ask("RELEASE")["lockResult"]["errorMessage"] == "Lock does not exist or already expired"


@pytest.mark.parametrize("kind", ["REENTRANT", "NON_REENTRANT", "NACOS_LOCK"])
def test_waiters_get_the_lock_after_release_expiry_and_close(server: nacos_core.testing.ServerNode, kind: str) -> None:
    a, b, c, d = (Owner(server, None if kind == "NACOS_LOCK" else name, kind) for name in "abcd")
    with a, b, c, d:
        tokens = [a.ask("ACQUIRE")["fencingToken"]]
        assert [each.wait() for each in (b, c, d)] == [0, 1, 2]
        assert a.ask("RELEASE")["result"]
        assert b.notice() == "AVAILABLE", "it is repeated"
        server.advance(seconds=REMINDER_SECONDS)
        tokens.append(b.take_turn())
        assert b.ask("RENEW", expiredTime=1)["result"]
        server.advance(seconds=1)
        tokens.append(c.take_turn())
        c.close()
        tokens.append(d.take_turn())
        assert tokens == sorted(set(tokens))


def test_waiter_leaves_by_timeout_or_cancellation(server: nacos_core.testing.ServerNode) -> None:
    with Owner(server, "a") as a, Owner(server, "b") as b, Owner(server, "c") as c:
        assert [a.wait(), b.wait(waitTime=1), c.wait()] == [-1, 0, 1]
        server.advance(seconds=1)
        assert b.notice() == "TIMEOUT"
        assert (b.wait(waiterRetry=True), c.ask("CANCEL_WAIT")["result"], b.wait()) == (1, True, 0)


def test_administrator_sees_the_queue_and_frees_the_lock(server: nacos_core.testing.ServerNode) -> None:
    with Owner(server, "a") as a, Owner(server, "b") as b:
        assert [a.wait(), a.wait(), b.wait()] == [-1, -1, 0]
        (lock,) = listed(server)
        assert (lock["type"], lock["ownerId"], lock["count"], lock["waiterCount"]) == ("REENTRANT", "a", 2, 1)
        assert [(each["owner"], each["ownerId"]) for each in lock["waiters"]] == [("127.0.0.1", "b")]
        freed = call_http(server.port, "DELETE", "/nacos/v3/console/core/lock", {"key": "k", "type": "REENTRANT"})
        assert freed.json["data"] is True
        assert b.take_turn() > lock["token"]


def test_token_names_an_acquisition_only_for_its_user(tmp_path: Path) -> None:
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    with NodeThread(tmp_path, "--auth", "on", environment=environment) as node, contextlib.ExitStack() as stack:
        accounts = Accounts(node.port)
        logins = {user: {"accessToken": accounts.add(user, dev="w")} for user in ("app", "other")}

        def ask(user: str, operation: str, token: int | None = None) -> dict[str, Any]:
            connection = stack.enter_context(GrpcConnection(node.grpc_port))
            connection.set_up()
            lock = {"key": "k", "lockType": "NACOS_LOCK", "expiredTime": LONG_MS, "waitTime": -1, "fencingToken": token}
            asked = {"lockInstance": lock, "lockOperationEnum": operation}
            return dict(connection.call("LockOperationRequest", asked, logins[user]).body)

        token = ask("app", "ACQUIRE")["fencingToken"]
        for operation in ("RENEW", "RELEASE"):
            attempts = ("other", token), ("app", token + 1), ("app", token)
            assert [ask(user, operation, named)["result"] for user, named in attempts] == [False, False, True]
        assert ask("app", "ACQUIRE")["result"]
        assert ask("app", "RELEASE", token)["result"] is False, "a late copy"


def test_redirected_client_can_keep_its_lock(server: nacos_core.testing.ServerNode) -> None:
    with Owner(server, "a") as a:
        token = a.ask("ACQUIRE")["fencingToken"]
        assert call_http(server.port, "POST", "/nacos/v3/admin/core/loader/reloadCurrent", {"count": "0"}).status == 200
        a.wait_push("ConnectResetRequest")
    wait_until(lambda: all(is_cut(each) for each in listed(server)), PATIENCE_S, lambda: "the lease is not cut")
    with Owner(server, "a") as a:
        assert a.ask("RENEW").get("fencingToken") == token


def test_lock_and_queue_survive_a_change_of_leader() -> None:
    with stopped.cluster(3) as cluster:
        one, other = (cluster[number] for number in range(3) if number != cluster.leader())
        with Owner(one, "a") as a, Owner(other, "b") as b:
            token = a.ask("ACQUIRE")["fencingToken"]
            assert b.wait() == 0
            cluster.lose_leader()
            assert (a.ask("RENEW")["fencingToken"], a.wait(key="k", owner="c")) == (token, 1)
            assert a.ask("RELEASE")["result"]
            assert b.take_turn() > token


@pytest.mark.thorough
@pytest.mark.parametrize("restarts", [False, True])
def test_lost_member_frees_the_locks_that_nobody_renews(restarts: bool) -> None:
    with stopped.cluster(3) as cluster:
        lost = cluster.leader()
        other = cluster[(lost + 1) % 3]
        with Owner(cluster[lost], "a") as a:
            token = a.ask("ACQUIRE")["fencingToken"]
            assert a.ask("ACQUIRE", key="abandoned")["result"]
            cluster.lose_leader()
        if restarts:
            cluster.restart(lost)
        cluster.advance(seconds=2 if restarts else 12)
        assert [is_cut(each) for each in listed(other)] == [True, True]
        with Owner(other, "a") as a:
            assert a.ask("RENEW")["fencingToken"] == token
            cluster.advance(seconds=GRACE_S)
            assert [each["key"] for each in listed(other)] == ["k"]


@pytest.mark.thorough
def test_renewal_that_a_paused_member_has_kept_does_not_end_the_lock(tmp_path: Path) -> None:
    with ClusterProcess(tmp_path) as cluster:
        cluster.start()
        leader, paused = cluster.leader(), cluster.followers()[0]
        with Owner(paused, "a") as left, Owner(leader, "a") as moved, Owner(leader, "b") as other:
            assert [left.ask("ACQUIRE", key=key)["result"] for key in ("k", "abandoned")] == [True, True]
            paused.process.send_signal(signal.SIGSTOP)
            try:
                late = left.start("LockOperationRequest", {"lockInstance": left.lock, "lockOperationEnum": "RENEW"})
                assert moved.ask("RENEW")["result"]
            finally:
                paused.process.send_signal(signal.SIGCONT)
            assert left.finish(late).body["result"]
            left.close()
            wait_until(lambda: len(listed(leader)) < 2, PATIENCE_S, lambda: "the closed connection keeps its lock")
            assert (other.ask("ACQUIRE")["result"], moved.ask("RELEASE")["result"]) == (False, True)
