"""Locks and leaders with a running Nacos 3.3, in real time."""

import time
from contextlib import ExitStack
from types import SimpleNamespace
from urllib.parse import urlsplit

import pytest

import nacos_core
from support.lossy_proxy import LossyProxy
from support.patience import wait_until

pytestmark = [pytest.mark.releases("3.3"), pytest.mark.real_only, pytest.mark.external]


@pytest.fixture
def proxy(nacos):
    url = urlsplit(nacos.url)
    with LossyProxy(lambda: SimpleNamespace(port=url.port, grpc_port=url.port + 1000), host=url.hostname) as opened:
        yield opened


@pytest.fixture
def behind_proxy(nacos, proxy):
    login = {} if nacos.password is None else {"username": "nacos", "password": nacos.password}
    options = {"namespace": nacos.namespace, "grpc_port_offset": proxy.grpc_port_offset}
    with nacos_core.connect(proxy.address, **options, **login) as client:
        yield client


def watch(is_so, seconds):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        assert is_so()
        time.sleep(0.1)


def test_standbys_take_over_after_minutes_and_a_reconnection(nacos, proxy, behind_proxy):
    key, told = nacos.unique("job"), []
    with nacos.connect() as client, ExitStack() as first_block, ExitStack() as second_block:
        first = first_block.enter_context(client.locks.lead(key, on_change=told.append))
        second = second_block.enter_context(client.locks.lead(key))
        with behind_proxy.locks.lead(key) as third:
            for _ in range(2):
                watch(lambda: (first.is_leader, second.is_leader, third.is_leader) == (True, False, False), 100)
                proxy.cut()
            first_block.close()
            wait_until(lambda: second.is_leader)
            watch(lambda: second.is_leader and not third.is_leader, 5)
            second_block.close()
            wait_until(lambda: third.is_leader)
            proxy.cut()
            watch(lambda: third.is_leader, 30)
    assert told == [True, False]


@pytest.mark.parametrize("type", ["NACOS_LOCK", "REENTRANT", "NON_REENTRANT"])
def test_lock_is_held_through_a_reconnection(nacos, proxy, behind_proxy, type):
    key = nacos.unique("job")
    with nacos.connect() as other:
        with behind_proxy.locks.hold(key, lease_seconds=6, type=type) as lock:
            proxy.cut()
            with pytest.raises(nacos_core.LockTimeout), other.locks.hold(key, wait_seconds=18, type=type):
                pytest.fail("the lock is taken")
            assert lock.is_held
        with other.locks.hold(key, wait_seconds=0, type=type) as lock:
            assert lock.is_held


def test_next_leader_starts_after_the_time_to_stop(nacos, proxy, behind_proxy):
    key, changes = nacos.unique("job"), []
    with (
        behind_proxy.locks.lead(key, on_change=lambda _: changes.append(time.monotonic())),
        nacos.connect() as other,
        other.locks.lead(key) as standby,
    ):
        proxy.is_refusing = True
        proxy.cut()
        wait_until(lambda: standby.is_leader)
        _, stepped_down_at = changes
        assert time.monotonic() > stepped_down_at + 5
