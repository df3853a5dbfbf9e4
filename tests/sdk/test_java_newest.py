"""Locks and conditional queries of the Java client 3.3, with authentication, on one node and on three."""

import hashlib
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from harness import GROUP, Client, ClientError, ClientKind, unique
from java_objects import CLIENT, NACOS, JavaObject, Site, open_jvm, open_site
from scenarios import wait_until
from support.cluster_process import wait_ready
from support.patience import PATIENCE_S
from support.wire.client import call_http

if TYPE_CHECKING:
    Connect = Callable[..., JavaObject]

LONG_MS = 600_000

pytestmark = [pytest.mark.sdk, pytest.mark.timeout(600)]  # the first test builds the program


@pytest.fixture(scope="module")
def jvm(command_of: Callable[[ClientKind], list[str]], tmp_path_factory: pytest.TempPathFactory) -> Iterator[Client]:
    with open_jvm(CLIENT, command_of(CLIENT), tmp_path_factory.mktemp(CLIENT.name)) as running:
        yield running


@pytest.fixture(scope="module", params=[1, 3])
def site(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with open_site(tmp_path_factory.mktemp("site"), request.param) as running:
        yield running


@pytest.fixture
def connect(jvm: Client) -> Iterator[Connect]:
    """Return a function that creates a lock service, which has a connection of its own."""
    services: list[JavaObject] = []

    def create(properties: dict[str, str]) -> JavaObject:
        services.append(
            JavaObject(jvm, f"{NACOS}.api.lock.NacosLockFactory").object_of("createLockService", properties)
        )
        return services[-1]

    yield create
    for service in services:
        service.shutdown()


def shown(site: Site, key: str) -> dict[str, Any]:
    """Return the lock as the console shows it; empty if it is free."""
    return next(iter(site.get("console/core/lock/list", key=key)["locks"]), {})


def wait_for_waiters(site: Site, key: str, count: int) -> None:
    wait_until(lambda: shown(site, key)["waiterCount"] == count, PATIENCE_S, f"{count} clients wait")


def test_reentrant_lock_counts_for_its_thread(site: Site, connect: Connect) -> None:
    key = unique("job")
    mine, theirs = (connect(site.properties(at)).object_of("getReentrantLock", key) for at in (0, 1))
    assert mine.tryLock()
    mine.lock()
    mine.lockInterruptibly()
    assert (shown(site, key)["count"], shown(site, key)["owner"].split()[0]) == (3, "app")
    for _ in range(3):
        assert (theirs.tryLock(), mine.on_thread("second").tryLock()) == (False, False)
        mine.unlock()
    assert shown(site, key) == {}
    assert theirs.tryLock()


def test_non_reentrant_lock_refuses_its_own_thread(site: Site, connect: Connect) -> None:
    key, service = unique("job"), connect(site.properties(0))
    lock, twin = (service.object_of("getNonReentrantLock", key) for _ in range(2))
    assert (lock.tryLock(), twin.tryLock(), shown(site, key)["type"]) == (True, False, "NON_REENTRANT")
    assert twin.on_thread("second").tryLock(200, "MILLISECONDS") is False
    assert shown(site, key)["waiterCount"] == 0
    lock.unlock()
    assert twin.tryLock()


@pytest.mark.parametrize("getter", ["getReentrantLock", "getNonReentrantLock"])
def test_waiters_are_notified_in_their_order(site: Site, jvm: Client, connect: Connect, getter: str) -> None:
    """Without a notification, these calls would ask again only after their ten minutes."""
    key, services = unique("job"), [connect(site.properties(at)) for at in range(3)]
    first, *others = (each.object_of(getter, key).on_thread(unique("thread")) for each in services)
    first.lock()
    tokens, calls = [shown(site, key)["token"]], []
    for lock in others:
        calls.append(lock.begin("tryLock", LONG_MS, "MILLISECONDS"))
        wait_for_waiters(site, key, len(calls))
    for give_up, call in zip((first.unlock, services[1].shutdown), calls, strict=True):
        give_up()
        assert jvm.answer(call) is True
        tokens.append(shown(site, key)["token"])
    assert tokens == sorted(set(tokens))


def test_plain_lock_waits_renews_and_ends_with_its_client(site: Site, jvm: Client, connect: Connect) -> None:
    key, mine, theirs = unique("job"), connect(site.properties(0)), connect(site.properties(1, user="other"))
    lock = {"key": key, "lockType": "NACOS_LOCK", "expiredTime": LONG_MS}
    assert (mine.lock(lock), theirs.lock(lock), theirs.renew(lock), theirs.unLock(lock)) == (True, False, False, False)
    before = shown(site, key)
    assert mine.renew(lock | {"expiredTime": 2 * LONG_MS})
    assert shown(site, key)["expires"] >= before["expires"] + LONG_MS
    assert theirs.lock(lock | {"waitTime": 200}) is False
    waiting = theirs.on_thread("waiter").begin("lock", lock | {"waitTime": LONG_MS})
    wait_for_waiters(site, key, 1)
    mine.shutdown()
    assert jvm.answer(waiting) is True
    assert shown(site, key)["token"] > before["token"]
    assert (theirs.unLock(lock), shown(site, key)) == (True, {})


def test_holder_learns_that_an_administrator_freed_its_lock(site: Site, connect: Connect) -> None:
    key = unique("job")
    lock = connect(site.properties(1)).object_of("getReentrantLock", key)
    lock.lock()
    asked = {"key": key, "type": "REENTRANT", "accessToken": site.accounts.token}
    assert call_http(site.nodes[0].port, "DELETE", "/nacos/v3/console/core/lock", asked).json["data"] is True
    with pytest.raises(ClientError, match="Lock does not exist"):
        lock.unlock()


def test_conditional_query_returns_the_current_content(site: Site, jvm: Client) -> None:
    factory = JavaObject(jvm, f"{NACOS}.api.config.ConfigFactory")
    writer, reader = (factory.object_of("createConfigService", site.properties(at)) for at in (0, -1))
    named = {"dataId": unique("conditional"), "group": GROUP}

    def count_not_modified() -> int:
        headers = {"Authorization": f"Bearer {site.accounts.token}"}
        metrics = call_http(site.nodes[-1].port, "GET", "/nacos/actuator/prometheus", headers=headers).text
        counts = [line for line in metrics.splitlines() if line.startswith("grpc_server_requests_seconds_count")]
        return sum(int(float(line.split()[-1])) for line in counts if 'errorCode="304"' in line)

    for content in ("a: 1", "a: 2"):
        assert writer.publishConfig(named | {"content": content, "type": "yaml"})["success"]
        expected, before = (content, hashlib.md5(content.encode()).hexdigest(), "yaml"), count_not_modified()
        for more in ({}, {}, {"localMd5": expected[1]}):
            found = reader.getConfig(named | {"timeoutMs": 30_000} | more)
            assert (found["content"], found["md5"], found["configType"]) == expected
        assert count_not_modified() > before
    assert writer.removeConfig(named)["success"]
    assert reader.getConfig(named | {"timeoutMs": 30_000})["content"] is None
    for service in (writer, reader):
        service.shutDown()


def test_client_keeps_its_lock_when_its_member_is_killed(tmp_path: Path, connect: Connect) -> None:
    """The client renews after 10 s, over a connection to another member."""
    with open_site(tmp_path, 3) as site:
        key = unique("job")
        site.nodes[1].stop()  # so the client connects to the first member
        lock = connect(site.properties(0, 1)).object_of("getReentrantLock", key)
        site.nodes[1].launch()
        wait_ready(site.nodes[1])
        lock.lock()
        before = shown(site, key)
        site.nodes[0].kill()
        wait_until(lambda: shown(site, key)["expires"] > before["expires"], PATIENCE_S, "the client renews")
        assert shown(site, key)["token"] == before["token"]
        lock.unlock()
        assert shown(site, key) == {}


def test_member_keeps_the_lock_of_a_client_whose_renewal_met_no_leader(tmp_path: Path, connect: Connect) -> None:
    """The client renews after 10 s, gets an error, and never renews again."""
    with open_site(tmp_path, 3) as site:
        key, (own, *others) = unique("job"), site.nodes
        lock = connect(site.properties(0)).object_of("getReentrantLock", key)
        lock.lock()
        before = shown(site, key)
        for node in others:
            node.kill()
        wait_until(lambda: "LockOperationRequest took" in own.errors, PATIENCE_S, "the renewal fails")
        for node in others:
            node.launch()
        for node in others:
            wait_ready(node)
        wait_until(lambda: shown(site, key).get("expires", 0) > before["expires"] + LONG_MS, PATIENCE_S, "a renewal")
        assert shown(site, key)["token"] == before["token"]
        lock.unlock()
