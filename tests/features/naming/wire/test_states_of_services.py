"""A service has one state. Incidents raise it, and ordinary work does not."""

import itertools
import random
from contextlib import ExitStack

import pytest

import nacos_core
from support.commands import Commands
from support.node_thread import NodeThread
from support.ordinary_site import SERVICE_SIZES
from support.patience import wait_until
from support.reviews import User
from support.slow import slow_after
from support.webhook_receiver import Receiver
from support.wire.client import call_http

NAMING = "/nacos/v3/console/ns"


class Site:
    """Applications that start, stop and crash."""

    def __init__(self, server, stack):
        self.server, self.user, self._stack = server, User(server.port, ""), stack
        self.running, self._ports = {}, itertools.count(1000)

    def connect(self):
        return self._stack.enter_context(nacos_core.connect(f"127.0.0.1:{self.server.port}"))

    def start(self, service, count=1, port=None):
        for _ in range(count):
            client, own = self.connect(), port or next(self._ports)
            client.naming.register(service, "10.0.0.1", own)
            self.running.setdefault(service, []).append((client, own))

    def stop(self, service, count=1, *, crashes=False, at=0):
        """End the oldest instances, and return the last port."""
        for _ in range(count):
            client, port = self.running[service].pop(at)
            client.__exit__(None, RuntimeError() if crashes else None, None)
        wait_until(
            lambda: len(self.ask("instance/all", serviceName=service)["instances"]) == len(self.running[service])
        )
        return port

    def ask(self, path, **query):
        return self.user.do("GET", f"{NAMING}/{path}", **query)

    def states(self, after_seconds=0):
        if after_seconds:
            self.server.advance(seconds=after_seconds)
        return {each["serviceName"]: each["state"] for each in self.ask("attention")["services"]}


@pytest.fixture
def site(tmp_path):
    with NodeThread(tmp_path, "--webhook-networks", "127.0.0.0/8") as server, ExitStack() as stack:
        yield Site(server, stack)


def test_all_views_show_a_loss_until_it_is_dismissed(site):
    def read_views():
        listed = site.ask("service/overview", onlyAttention="true")["serviceList"]
        (called,) = site.ask("callers", serviceName="gateway")["callees"]
        lines = call_http(site.server.port, "GET", "/metrics").text.splitlines()
        counted = [each.split('"')[1] for each in lines if "services_in_trouble{" in each and float(each.split()[-1])]
        return [*site.states().values(), *(each["state"] for each in listed), called["state"], *counted]

    with Receiver() as receiver:
        site.user.do("POST", "/nacos/v3/admin/core/webhook", name="a", url=receiver.url, events="service.state")
        site.start("gateway"), site.start("orders", 4)
        site.running["gateway"][0][0].naming.select_one("orders")
        for count, state in ((3, "degraded"), (1, "down")):
            site.stop("orders", count, crashes=True)
            site.server.advance(seconds=20)
            assert read_views() == [state] * 4
        site.server.advance(seconds=3 * 86_400)
        assert (read_views(), site.ask("service/overview")["count"]) == (["down"] * 4, 2)
        Commands(f"127.0.0.1:{site.server.port}").ok("naming", "dismiss", "orders")
        for seconds in (20, 86_400):
            site.server.advance(seconds=seconds)
            assert read_views() == ["well"]
        wait_until(lambda: site.states(20) or "dismissed" in str(receiver.accepted("service.state")))
        told = [each["state"] for each in receiver.accepted("service.state")]
        assert list(dict.fromkeys(told)) == ["degraded", "down", "dismissed"]


def test_planned_stop_is_down_only_while_subscribers_miss_the_service(site):
    (caller := site.connect()).naming.select_one("needed")
    for name in ("needed", "retired"):
        site.start(name), site.stop(name)
    assert [site.states(seconds) for seconds in (60, 90, 86_400)] == [{}, {"needed": "down"}, {"needed": "down"}]
    caller.close()
    wait_until(lambda: not site.states())


# Each of these yields the state that the service must have at that moment. It leaves the service at its size.


def deploy_with_surge(site, name, size, *, crashes=False):
    for count in _batches(size):
        site.start(name, count)
        yield None
        site.stop(name, count, crashes=crashes)
        yield None


def deploy_without_deregistration(site, name, size):
    yield from deploy_with_surge(site, name, size, crashes=True)


def deploy_by_stopping_first(site, name, size):
    for count in _batches(size):
        site.stop(name, count)
        yield None
        site.start(name, count)


def disable_and_kill(site, name, size):
    address = {"serviceName": name, "ip": "10.0.0.1", "port": site.running[name][0][1]}
    site.user.do("PUT", f"{NAMING}/instance", **address, enabled="false")
    yield None
    site.stop(name, crashes=True)
    yield None
    site.start(name)


def refresh(site, name, size):
    for _ in range(4):
        site.start(name, port=site.stop(name, at=-1))
        yield None


def replace_workers(site, name, size):
    for _ in range(4):
        site.start(name, port=site.running[name][0][1]), site.stop(name, crashes=True, at=-1)
        yield None


def scale_up_and_down(site, name, size):
    site.start(name, 4)
    yield None
    site.stop(name, 4)


def run_job(site, name, size):
    site.start("job"), site.stop("job")
    yield None


def lose_all(site, name, size):
    site.stop(name, size, crashes=True)
    yield "down"
    site.server.advance(seconds=7200)
    yield "down"
    site.start(name, size)


def lose_half_slowly(site, name, size):
    for count in _batches(lost_count := (size + 1) // 2):
        site.server.advance(seconds=4000)
        site.stop(name, count, crashes=True)
        site.server.advance(seconds=30)
    yield "degraded" if size > 1 else "down"
    site.start(name, lost_count)


def lose_most_after_a_deployment(site, name, size):
    yield from deploy_with_surge(site, name, size)
    site.stop(name, lost_count := max(1, size * 9 // 10), crashes=True)
    yield "degraded" if size > 1 else "down"
    site.start(name, lost_count)


def crash_in_a_loop(site, name, size):
    for _ in range(3):
        site.server.advance(seconds=30)
        site.start(name, port=site.stop(name, crashes=True, at=-1))
    yield "flapping"
    site.server.advance(seconds=600)


def _batches(size):
    step = max(1, size // 4)
    return [min(step, size - first) for first in range(0, size, step)]


WORK = (deploy_with_surge, deploy_without_deregistration, deploy_by_stopping_first, disable_and_kill, refresh)
WORK += (replace_workers, scale_up_and_down, run_job)
INCIDENTS = (lose_all, lose_half_slowly, lose_most_after_a_deployment, crash_in_a_loop)


@pytest.mark.thorough
@pytest.mark.timeout(900)
@pytest.mark.parametrize("sizes", slow_after(1, [[2], list(SERVICE_SIZES)]), ids=str)
def test_week_has_no_missed_incident_and_no_false_alarm(site, sizes):
    chance, episodes, wrong = random.Random(1), list(itertools.product(WORK + INCIDENTS, sizes)), []
    chance.shuffle(episodes)
    gateway = site.connect()
    for size in sizes:
        site.start(f"service-of-{size}", size)
        gateway.naming.select_one(f"service-of-{size}")
    for play, size in episodes:
        site.server.advance(seconds=7 * 86_400 // len(episodes))
        for state in itertools.chain(play(site, name := f"service-of-{size}", size), [None]):
            for found in (site.states(), site.states(chance.randrange(12, 40))):
                wrong += [(play.__name__, size, state, found)] * (found != ({name: state} if state else {}))
    assert wrong == []
