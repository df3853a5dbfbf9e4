"""The locks of the client, against servers for tests."""

import os
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress

import anyio
import pytest

import nacos_core
import nacos_core.testing
from nacos_core.client import lock_claims as locks
from nacos_core.client.errors import ServerRefused
from nacos_core.system.platforms import PLATFORM
from support import stopped
from support.cluster_process import ClusterProcess, wait_until
from support.lossy_proxy import LossyProxy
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

    def work() -> None:
        with client.locks.hold("job", lease_seconds=600) as lock:
            with monkeypatch.context() as paused:
                clock, own = locks.uptime_seconds, threading.current_thread()
                paused.setattr(locks, "uptime_seconds", lambda: clock() + 30 * (threading.current_thread() is own))
                assert not lock.is_held
            assert lock.is_held

    with pytest.raises(nacos_core.LockLost, match="not surely held"):
        work()
    with client.locks.hold("job", wait_seconds=0):
        pass  # it was released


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
            wait_for(lambda: client.server not in (None, url) and lock._is_sure())
            cluster.advance(seconds=30)
            assert cluster[cluster.leader()].locks.holder("job").token == token == lock.token
        assert cluster[cluster.leader()].locks.holder("job") is None


@pytest.mark.process
def test_orderly_stop_of_the_member_does_not_interrupt_a_job(tmp_path, monkeypatch) -> None:
    async def renew_late(claim, operation, *arguments, extend=locks.Claim._extend, **more):
        while operation == "RENEW" and not has_stopped.is_set():  # noqa: ASYNC110 - as during an election
            await anyio.sleep(0.05)
        return await extend(claim, operation, *arguments, **more)

    has_stopped = threading.Event()
    monkeypatch.setattr(locks.Claim, "_extend", renew_late)
    with ClusterProcess(tmp_path) as cluster, ThreadPoolExecutor(1) as threads:
        cluster.start()
        with (
            nacos_core.connect(cluster.members, request_timeout_seconds=PATIENCE_S) as client,
            client.locks.hold("job") as lock,
        ):
            first = lock._connection
            stopping = threads.submit(next(each for each in cluster.nodes if each.address in client.server).end)
            stopping.add_done_callback(lambda _: has_stopped.set())
            while lock._connection is first:
                assert lock.is_held
                time.sleep(0.0005)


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

    monkeypatch.setattr(locks.Claim, "_send", answer_as_nacos)
    with pytest.raises(nacos_core.LockLost, match="without a renewal"):
        work()
    assert "RELEASE" not in sent


def test_lock_belongs_to_its_namespace_and_a_timeout_names_the_holder(server, client) -> None:
    with (
        server.client(namespace="dev") as dev,
        server.client(namespace="prod") as prod,
        dev.locks.hold("job"),
        prod.locks.hold("job", wait_seconds=0),
        client.locks.hold("job", wait_seconds=0),
    ):
        assert all(server.locks.holder(key) for key in ("job", "@dev/job", "@prod/job"))
        holder = rf"job is not free within 0 s: 127.0.0.1 has it, on .+ pid {os.getpid()}$"
        for shared in (False, True):
            with (
                pytest.raises(nacos_core.LockTimeout, match=holder),
                prod.locks.hold("job", wait_seconds=0, shared=shared),
            ):
                pytest.fail("the lock is taken")


def test_lock_needs_a_right_in_its_namespace() -> None:
    def may_hold(user, namespace, key="job", **options) -> bool:
        try:
            with (
                nacos_core.connect(server.address, namespace=namespace, username=user, password="Password-2") as own,
                own.locks.hold(key, **options),
            ):
                return True
        except nacos_core.AccessDenied:
            return False

    with stopped.server(auth=True) as server, server.client() as admin:
        admin.namespaces.create("dev")
        for user in ("ann", "nobody"):
            admin.users.create(user, "Password-2")
        admin.roles.grant("devs", "ann")
        admin.permissions.grant("devs", "dev:*:*", "r")
        assert may_hold("ann", "dev")
        assert not may_hold("ann", "dev", shared=True), "a reader of dev would block the job of public"
        admin.permissions.grant("devs", "dev:*:naming/*", "w")
        assert may_hold("ann", "dev", shared=True), "as a Java client"
        assert not may_hold("ann", "prod")
        assert not may_hold("ann", "public")
        assert not may_hold("ann", "dev", "@prod/job", shared=True)
        assert not may_hold("nobody", "public", shared=True)
        admin.roles.grant("readers", "nobody")
        assert not may_hold("nobody", "public", shared=True), "a role without permissions"
        admin.permissions.grant("readers", "public:*:*", "r")
        assert may_hold("nobody", "public", shared=True)
        admin.roles.limit("devs", "10.0.0.0/8")
        assert not may_hold("ann", "dev", shared=True), "outside of the networks of the role"
        admin.roles.revoke("readers", "nobody")
        with (
            nacos_core.connect(server.address, username="nobody", password="Password-2") as own,
            pytest.raises(nacos_core.AccessDenied),
            own.locks.lead("job"),
        ):
            pytest.fail("it may not stand")


def test_one_candidate_leads_until_it_stops(server, client) -> None:
    told = []
    with ExitStack() as first_block, ExitStack() as second_block:
        first = first_block.enter_context(client.locks.lead("job"))
        second = second_block.enter_context(client.locks.lead("job", on_change=told.append))
        assert (first.is_leader, second.is_leader, second.token, told) == (True, False, None, [])
        token = first.token
        first_block.close()
        wait_for(lambda: told == [True])
        assert (first.is_leader, second.is_leader, second.token > token) == (False, True, True)
    assert server.locks.holder("job") is None
    assert told == [True, False]


@pytest.mark.parametrize("end", ["block", "close", "close in the callback", "block during a loss"])
def test_lock_is_released_after_the_last_callback(server, client, end, monkeypatch) -> None:
    def on_change(is_leader: bool) -> None:
        if not is_leader:
            is_stopping.set()
            if end == "block during a loss":
                wait_for(lambda: all(each.scope.cancel_called for each in campaigns))
            if end == "close in the callback":
                client.close()
        client.config.get("a")
        told.append((is_leader, server.locks.holder("job") is not None))

    told, is_stopping, campaigns = [], threading.Event(), client._background.opened.locks._campaigns
    with suppress(nacos_core.ClientClosed), client.locks.lead("job", on_change=on_change):
        if end == "close":
            client.close()
        if end == "block during a loss":
            pass_time(monkeypatch, 15)
            assert is_stopping.wait(PATIENCE_S)
    assert (told, server.locks.holder("job")) == ([(True, True), (False, True)], None)


@pytest.mark.parametrize("backend", ["asyncio", "trio"])
@pytest.mark.parametrize("end", ["block", "cancellation", "hanging callback"])
def test_asynchronous_leader_is_told_of_its_end(server, backend, end, monkeypatch) -> None:
    async def on_change(is_leader: bool) -> None:
        await anyio.to_thread.run_sync(lambda: told.append((is_leader, server.locks.holder("job") is not None)))
        has_started.set()
        if is_leader or end == "hanging callback":
            await anyio.sleep_forever()

    async def lead() -> None:
        nonlocal has_started
        has_started = anyio.Event()
        with anyio.CancelScope() as scope:
            async with nacos_core.open_client(server.address) as own, own.locks.lead("job", on_change=on_change):
                await has_started.wait()
                if end == "hanging callback":
                    monkeypatch.setattr("nacos_core.client.locks.LEADER_LEASE_SECONDS", 1)
                if end == "cancellation":
                    scope.cancel()
                    await anyio.sleep_forever()

    told, has_started = [], None
    anyio.run(lead, backend=backend)
    assert told == [(True, True), (False, True)]
    assert end == "cancellation" or server.locks.holder("job") is None


EXITING = """
import nacos_core, signal, sys, threading
def on_change(is_leader):
    print(is_leader, flush=True)
    if not is_leader:
        input()
def lead():
    with client.locks.lead("job", on_change=on_change):
        threading.Event().wait()
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
client = nacos_core.connect(sys.argv[1])
if sys.argv[2] == "main":
    lead()
threading.Thread(target=lead, daemon=True).start()
threading.Event().wait()
"""


@pytest.mark.parametrize("thread", ["main", "daemon"])
def test_exit_keeps_the_lock_until_the_callback_returns(server, thread) -> None:
    command = [sys.executable, "-c", EXITING, server.address, thread]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as program:
        assert program.stdout.readline() == "True\n"
        program.terminate()
        assert (program.stdout.readline(), server.locks.holder("job") is not None) == ("False\n", True)
        program.communicate("\n", PATIENCE_S)
    assert (program.returncode, server.locks.holder("job")) == (0, None)


def test_leader_learns_of_its_loss_and_stands_again(server, client, monkeypatch) -> None:
    monkeypatch.setattr(locks, "_RENEWAL_SECONDS_MAX", 0.05)
    told = []
    with client.locks.lead("job", on_change=lambda it: told.append((it, client.config.get("a")))) as leader:
        token = leader.token
        assert server.locks.release("job")
        wait_for(lambda: len(told) == 3)
        assert ([each for each, _ in told], leader.is_leader, leader.token > token) == ([True, False, True], True, True)


def pass_time(monkeypatch, seconds: float) -> None:
    """As if the machine had slept: the monotonic clock stands still."""
    read = PLATFORM.uptime_ns
    monkeypatch.setattr(PLATFORM, "uptime_ns", lambda: read() + int(seconds * 1e9))


def test_next_leader_waits_for_the_time_to_stop(server, client, monkeypatch) -> None:
    told = []
    with (
        LossyProxy(lambda: server) as proxy,
        nacos_core.connect(proxy.address, grpc_port_offset=proxy.grpc_port_offset) as cut_off,
        cut_off.locks.lead("job", on_change=told.append) as old,
        cut_off.locks.hold("plain"),
        client.locks.lead("job") as new,
    ):
        proxy.is_refusing = True
        proxy.cut()
        wait_for(lambda: server.locks.holder("plain") is None)
        assert (old.is_leader, server.locks.holder("job").token) == (True, old.token)
        pass_time(monkeypatch, 15)
        wait_for(lambda: told == [True, False])
        server.advance(seconds=15 + 5)
        assert not new.is_leader
        server.advance(seconds=1)
        wait_for(lambda: new.is_leader)


@pytest.mark.parametrize(("asleep_s", "stop_s"), [(15, pytest.approx(5, abs=2)), (3600, 0)])
def test_refused_renewal_is_no_renewal(client, monkeypatch, asleep_s, stop_s) -> None:
    async def refuse_renewals(claim, operation, *arguments, send=locks.Claim._send, **more):
        if operation != "RENEW":
            return await send(claim, operation, *arguments, **more)
        refused.append(locks.uptime_seconds())
        raise ServerRefused("this member has no leader", 503)

    refused, told = [], []
    monkeypatch.setattr(locks, "_RENEWAL_SECONDS_MAX", 0.05)
    monkeypatch.setattr(locks.Claim, "_send", refuse_renewals)
    with client.locks.lead("job", on_change=told.append) as leader:
        pass_time(monkeypatch, 10)
        later = locks.uptime_seconds()
        wait_for(lambda: refused and refused[-1] > later)
        pass_time(monkeypatch, asleep_s - 10)
        wait_for(lambda: False in told)
        assert leader._stop_seconds == stop_s


class QueueOfNacos:
    """The rules of Nacos 3.3 for one lock, which another client holds at first."""

    def __init__(self, monkeypatch) -> None:
        self.now, self.is_free, self.places = 0.0, False, {}
        monkeypatch.setattr(locks, "uptime_seconds", lambda: self.now)
        monkeypatch.setattr(locks, "_ASK_SECONDS", 0.001)
        monkeypatch.setattr(locks.Claim, "_send", lambda claim, *asked, **more: self.answer(claim, *asked, **more))

    async def answer(self, claim, operation, request_id, *, waitTime=0, waiterRetry=False, **_):
        if operation != "ACQUIRE":
            return locks._Response(result=True)
        self.now += 1
        self.places = {place: end for place, end in self.places.items() if end > self.now}
        place = claim.owner, claim._session.connection_number
        is_first = next(iter(self.places), None) == (place if waiterRetry else None)
        if self.is_free and is_first:
            return locks._Response(result=True, lock_result=locks._Place())
        if not waiterRetry:
            self.places[place] = self.now + waitTime / 1000
        return locks._Response(lock_result=locks._Place(waiting=is_first or not waiterRetry))


def test_candidate_keeps_its_place_in_nacos_and_leads_over_a_new_connection(server, monkeypatch) -> None:
    def reconnect() -> None:
        session = client._background.opened.locks._session
        number = session.connection_number
        proxy.cut()
        wait_for(lambda: session.connection_number > number)

    nacos = QueueOfNacos(monkeypatch)
    with (
        LossyProxy(lambda: server) as proxy,
        nacos_core.connect(proxy.address, grpc_port_offset=proxy.grpc_port_offset) as client,
        client.locks.lead("job") as leader,
    ):
        reconnect()
        later = nacos.now + 100
        wait_for(lambda: nacos.now > later)
        nacos.places = {**nacos.places, "a later client": float("inf")}
        wait_for(lambda: nacos.now > later + 100)
        nacos.is_free = True
        wait_for(lambda: leader.is_leader)
        reconnect()
        assert leader.is_leader


@pytest.mark.parametrize(
    "arguments", [{"lease_seconds": 0}, {"lease_seconds": 1801}, {"wait_seconds": -1}, {"type": "x"}]
)
def test_invalid_argument_is_refused(client, arguments) -> None:
    with pytest.raises(nacos_core.SettingsError), client.locks.hold("job", **arguments):
        pytest.fail("the arguments are invalid")
