"""Locks whose holder could not renew them for a while: a restart, or a time without a leader."""

import pytest

import nacos_core
import nacos_core.testing
from features.locks.wire.test_lock_owners import GRACE_S, Owner, is_cut, listed
from nacos_core.client import lock_claims as locks
from nacos_core.features.locks.rules import LOCK_MS_MAX
from support import stopped
from support.cluster_process import wait_until
from support.patience import PATIENCE_S

LEASE_MS = 30_000


def fail_renewal(cluster: nacos_core.testing.Cluster, holder: Owner, operation: str = "RENEW") -> None:
    call = holder.start("LockOperationRequest", {"lockInstance": holder.lock, "lockOperationEnum": operation})
    holder.call("HealthCheckRequest", {})
    cluster.advance(seconds=3)
    assert holder.finish(call).body["errorCode"] in (500, 503)


def wait_for(is_so) -> None:
    wait_until(is_so, PATIENCE_S, lambda: "it has not happened")


@pytest.mark.parametrize("kind", ["REENTRANT", "NACOS_LOCK"])
def test_lock_outlives_a_restart_that_is_longer_than_its_lease(kind: str) -> None:
    with stopped.cluster(1) as cluster:
        with Owner(cluster[0], "a", kind) as a:
            token = a.ask("ACQUIRE", expiredTime=LEASE_MS)["fencingToken"]
            assert a.ask("ACQUIRE", key="abandoned", expiredTime=LEASE_MS)["result"]
            cluster.kill(0)
        cluster.advance(seconds=100)
        cluster.restart(0)
        with Owner(cluster[0], "a", kind) as a, Owner(cluster[0], "b", kind) as b:
            assert b.ask("ACQUIRE")["result"] is False
            cluster.advance(seconds=GRACE_S / 2)
            assert a.ask("RENEW").get("fencingToken") == token
            cluster.advance(seconds=GRACE_S)
            assert [each["key"] for each in listed(cluster[0])] == ["k"]


def test_lease_that_ends_long_after_a_start_is_not_prolonged() -> None:
    with stopped.server() as server, Owner(server, "a") as a, Owner(server, "b") as b:
        assert a.ask("ACQUIRE", expiredTime=5000)["result"]
        server.advance(seconds=5)
        assert b.ask("ACQUIRE")["result"]


@pytest.mark.thorough
@pytest.mark.parametrize("seconds", [0, 40])
def test_node_renews_for_a_java_client_whose_renewal_has_failed(seconds: int) -> None:
    """That client never renews again. With 40 s, the lease ends while there is no leader."""
    with stopped.cluster(3) as cluster, Owner(cluster[0], "a") as a, Owner(cluster[1], "b") as b:
        token = a.ask("ACQUIRE", expiredTime=LEASE_MS)["fencingToken"]
        cluster.partition([0], [1], [2])
        fail_renewal(cluster, a)
        for _ in range(seconds // 10):
            cluster.advance(seconds=10)
            assert [each.call("HealthCheckRequest", {}).body["success"] for each in (a, b)] == [True, True]
        cluster.heal()
        cluster.advance(seconds=2)
        assert b.ask("ACQUIRE")["result"] is False
        wait_for(lambda: any(each["expires"] - each["since"] >= LOCK_MS_MAX for each in listed(cluster[0])))
        assert listed(cluster[0])[0]["token"] == token
        a.close()
        cluster.advance(seconds=GRACE_S + 1)  # the member may have asked the client to move
        wait_for(lambda: not listed(cluster[0]))


@pytest.mark.thorough
def test_node_renews_over_a_later_connection() -> None:
    with stopped.cluster(3) as cluster:
        with Owner(cluster[0], "a") as a:
            assert a.ask("ACQUIRE", expiredTime=LEASE_MS)["result"]
            cluster.partition([0], [1], [2])
            cluster.advance(seconds=8)
        with Owner(cluster[0], "a") as a:
            fail_renewal(cluster, a)
            cluster.heal()
            wait_for(lambda: any(each["expires"] - each["since"] >= LOCK_MS_MAX for each in listed(cluster[0])))


@pytest.mark.thorough
def test_holder_that_moves_after_its_member_has_recovered_keeps_its_lock() -> None:
    with stopped.cluster(3) as cluster:
        with Owner(cluster[0], "a") as a:
            assert a.ask("ACQUIRE")["result"]
            cluster.partition([0], [1, 2])
            cluster.advance(seconds=8)
            a.wait_push("ConnectResetRequest")
            cluster.heal()
            cluster.advance(seconds=2)
        wait_for(lambda: all(map(is_cut, listed(cluster[0]))))
        assert len(listed(cluster[0])) == 1


def test_holder_for_which_the_node_renews_is_not_sent_away() -> None:
    with stopped.cluster(3) as cluster, Owner(cluster[0], "a") as a, Owner(cluster[0], "b") as b:
        assert a.ask("ACQUIRE")["result"]
        cluster.partition([0], [1], [2])
        fail_renewal(cluster, a)
        a.pushes.clear()
        cluster.advance(seconds=8)
        b.wait_push("ConnectResetRequest")
        a.call("HealthCheckRequest", {})
        assert "ConnectResetRequest" not in [each.kind for each in a.pushes]


@pytest.mark.thorough
def test_node_does_not_renew_a_lock_that_its_holder_has_tried_to_release() -> None:
    with stopped.cluster(3) as cluster, Owner(cluster[0], "a") as a:
        assert a.ask("ACQUIRE", expiredTime=LEASE_MS)["result"]
        cluster.partition([0], [1], [2])
        cluster.advance(seconds=4)  # so no request stays in the log of the former leader
        for operation in ("RENEW", "RELEASE"):
            fail_renewal(cluster, a, operation)
        cluster.heal()
        cluster.advance(seconds=3)
        assert [each["expires"] - each["since"] < LOCK_MS_MAX for each in listed(cluster[0])] == [True]


@pytest.mark.parametrize("auth", [False, True])
@pytest.mark.thorough
def test_our_client_resumes_its_lock_after_its_lease(auth: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    login = {"username": "nacos", "password": "a password for tests"} if auth else {}
    with (
        stopped.cluster(1, auth=auth, password="a password for tests") as cluster,
        nacos_core.connect(cluster.address, **login) as client,
        client.locks.hold("job") as lock,
    ):
        token, clock = lock.token, locks.uptime_seconds
        cluster.kill(0)
        cluster.advance(seconds=100)
        monkeypatch.setattr(locks, "uptime_seconds", lambda: clock() + 100)
        assert not lock._is_sure()  # a block that asks would end with LockLost
        cluster.restart(0)
        wait_for(lock._is_sure)
        assert cluster[0].locks.holder("job").token == lock.token == token
