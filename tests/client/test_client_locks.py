"""The locks of the client, against servers for tests."""

import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import nacos_core
import nacos_core.testing
from nacos_core.client import locks
from nacos_core.client.errors import ServerRefused
from support import stopped
from support.cluster_process import wait_until
from support.patience import PATIENCE_S


@pytest.fixture
def server():
    with stopped.server() as running:
        yield running


@pytest.fixture
def client(server):
    with nacos_core.connect(server.address) as opened:
        yield opened


def wait_for(is_so) -> None:
    wait_until(is_so, PATIENCE_S, lambda: "it has not happened")


@pytest.mark.sweep(1)
@pytest.mark.parametrize("type", ["NACOS_LOCK", "REENTRANT", "NON_REENTRANT"])
def test_threads_hold_the_lock_in_turn_with_rising_tokens(client, type, monkeypatch) -> None:
    monkeypatch.setattr(locks, "_ASK_SECONDS", 3600)  # only notifications wake the waiters
    inside, tokens = threading.Lock(), []

    def work(_: int) -> None:
        with client.locks.hold("job", type=type) as lock:
            assert inside.acquire(blocking=False)
            client.config.publish("a", str(lock.token))
            tokens.append(lock.token)
            inside.release()
        assert not lock.is_held

    with ThreadPoolExecutor(4) as threads:
        list(threads.map(work, range(8), timeout=PATIENCE_S))
    assert tokens == sorted(set(tokens))


def test_taken_lock_times_out_and_an_error_in_the_block_releases_it(server, client) -> None:
    def fail_inside() -> None:
        with client.locks.hold("job"):
            for seconds in (0, 0.05):
                with pytest.raises(nacos_core.LockTimeout), client.locks.hold("job", wait_seconds=seconds):
                    pytest.fail("the lock is taken")
            raise LookupError

    with pytest.raises(LookupError):
        fail_inside()
    assert server.locks.acquire("job"), "it is free, and nobody waits"


def test_lock_is_renewed(server, client_clock, client) -> None:
    with client.locks.hold("job", lease_seconds=6) as lock:
        first = server.locks.holder("job")
        server.advance(seconds=1)
        client_clock.skip_until(lambda: server.locks.holder("job").expires_ms > first.expires_ms)
        assert (lock.is_held, lock.token) == (True, first.token)


def test_paused_process_is_not_sure_of_a_long_lease(client, monkeypatch) -> None:
    """The server frees the lock of a silent client, which reads the end of its connection only later."""
    with client.locks.hold("job", lease_seconds=600) as lock, monkeypatch.context() as paused:
        clock, thread = locks.monotonic_seconds, threading.current_thread()
        paused.setattr(locks, "monotonic_seconds", lambda: clock() + 30 * (threading.current_thread() is thread))
        assert not lock.is_held


def test_lost_lock_is_reported_and_does_not_free_the_next_holder(server, client) -> None:
    def work() -> None:
        with client.locks.hold("job", lease_seconds=600):
            server.advance(seconds=601)
            assert server.locks.acquire("job")

    with pytest.raises(nacos_core.LockLost):
        work()
    assert server.locks.holder("job") is not None


@pytest.mark.thorough
def test_lock_and_token_survive_the_loss_of_the_member() -> None:
    with stopped.cluster(3) as cluster, nacos_core.connect(cluster.address) as client:
        with client.locks.hold("job", lease_seconds=600) as lock:
            token, url = lock.token, client.server
            cluster.kill(cluster.addresses.index(url.removeprefix("http://")))
            cluster.leader()
            wait_for(lambda: client.server not in (None, url) and lock.is_held)
            cluster.advance(seconds=30)
            assert cluster[cluster.leader()].locks.holder("job").token == token == lock.token
        assert cluster[cluster.leader()].locks.holder("job") is None


@pytest.mark.thorough
def test_server_without_renewal_never_gets_a_late_release(client, monkeypatch) -> None:
    """Nacos before 3.3 would free the lock of the next holder."""
    sent = []

    async def answer_as_nacos(claim, operation, request_id, **more):
        sent.append(operation)
        if operation != "ACQUIRE":
            raise ServerRefused("There is no Handler of such operations!", 500)
        return locks._Response(result=True)

    def work() -> None:
        with client.locks.hold("job", lease_seconds=1) as lock:
            assert lock.token is None
            wait_for(lambda: not lock.is_held)

    monkeypatch.setattr(locks._Claim, "_send", answer_as_nacos)
    with pytest.raises(nacos_core.LockLost, match="without a renewal"):
        work()
    assert "RELEASE" not in sent


@pytest.mark.parametrize(
    "arguments", [{"lease_seconds": 0}, {"lease_seconds": 1801}, {"wait_seconds": -1}, {"type": "x"}]
)
def test_invalid_argument_is_refused(client, arguments) -> None:
    with pytest.raises(nacos_core.SettingsError), client.locks.hold("job", **arguments):
        pytest.fail("the arguments are invalid")
