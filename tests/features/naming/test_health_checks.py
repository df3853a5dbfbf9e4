"""Health checks of one node, in simulated time and over memory streams."""

import errno
import random
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from typing import Any

import msgspec
import pytest
import trio
import trio.testing

from nacos_core import _core
from nacos_core.errors import NotReady
from nacos_core.features.naming.changes import InstanceName, SetHealth, write_change
from nacos_core.features.naming.commands import ChangeMetadata, RegisterPersistent
from nacos_core.features.naming.health import CheckResult
from nacos_core.features.naming.reach import choose_reach
from nacos_core.features.naming.switches import ClusterSwitches, Switches
from nacos_core.features.naming.tasks import health
from nacos_core.features.naming.tasks.health import HEALTH_CONNECT_SECONDS, HEALTH_LOOK_SECONDS, HealthChecks
from nacos_core.node.features import make_state_machine
from nacos_core.replication import commands
from nacos_core.replication.commands import Command, read_outcome
from nacos_core.system.networks import Address, NotAllowed
from nacos_core.system.supervision import Supervisor

SERVICE = ("public", "DEFAULT_GROUP", "orders")


class Hosts:
    """Simulated hosts by port."""

    def __init__(self) -> None:
        self.answers: dict[int, bytes | type[OSError] | None] = {}
        """HTTP response, connection error, or None for no response."""
        self.dialled: list[tuple[str, int]] = []
        self.requests: list[bytes] = []
        self.open_count = 0
        self.open_most = 0
        self.probes_count = 0

    async def dial(self, address: Address, port: int) -> trio.abc.Stream:
        self.dialled.append((str(address), port))
        self.open_count += 1
        self.open_most = max(self.open_most, self.open_count)
        try:
            answer = self.answers.get(port, b"HTTP/1.1 200 OK\r\n\r\n")
            if answer is None:
                await trio.sleep_forever()
            await trio.sleep(0.01)
        finally:
            self.open_count -= 1
        if isinstance(answer, type):
            raise answer
        ours, theirs = trio.testing.memory_stream_pair()
        assert isinstance(answer, bytes)
        await theirs.send_all(answer)
        self.theirs = theirs
        return ours

    async def probe(self, places, timeout_seconds, report) -> None:
        async def probe_one(index: int, place) -> None:
            try:
                with trio.fail_after(timeout_seconds):
                    stream = await self.dial(*place)
            except (OSError, trio.TooSlowError) as error:
                report(index, error if isinstance(error, OSError) else TimeoutError())
            else:
                await stream.aclose()
                report(index, None)

        self.probes_count += 1
        async with trio.open_nursery() as nursery:
            for each in enumerate(places):
                nursery.start_soon(probe_one, *each)


class World:
    """A hub with persistent instances, its log, and the health checks."""

    def __init__(self, networks: str = "10.0.0.0/8") -> None:
        """Without networks, it has the defaults of a node on a network."""
        self.hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
        self.machine = make_state_machine(self.hub, lambda: 1)
        self.hosts = Hosts()
        self.has_leader = True
        self.proposals = 0
        self.processed = 0
        self.index = 0
        self.restart(networks)

    def restart(self, networks: str) -> None:
        self.checks = HealthChecks(
            hub=self.hub,
            reach=choose_reach(networks, ["0.0.0.0"], has_proxies=False),
            dial=self.hosts.dial,
            probe=self.hosts.probe,
            run_in_thread=trio.to_thread.run_sync,
            rng=random.Random(1),
            switches=lambda: self.machine[ClusterSwitches].current,
            propose=self.propose,
            process_events=self.process_events,
            supervisor=Supervisor(is_strict=True),
        )

    def propose(self, command: Command, complete: Callable[[Any], None]) -> None:
        self.proposals += 1
        if not self.has_leader:
            complete(NotReady("there is no leader"))
            return
        self.index += 1
        (raw,) = self.machine.apply([(self.index, 1, msgspec.Raw(commands.encode(command)))])
        complete(read_outcome(raw))

    def process_events(self) -> None:
        self.processed += 1

    def register(self, port: int, ip: str = "10.0.0.1", *, healthy: bool = True) -> None:
        instance = msgspec.json.encode({"ip": ip, "port": port, "healthy": healthy})
        self.hub.naming.apply_persistent(True, *SERVICE, instance, 1)

    def set_checker(self, checker: dict[str, object], port: int | None = None) -> None:
        cluster = {
            "healthChecker": checker,
            "healthyCheckPort": port or 80,
            "useInstancePortForCheck": port is None,
            "metadata": {},
        }
        change = {"change": "cluster.update", "clusterName": "DEFAULT", "cluster": cluster}
        self.hub.naming.change_metadata(*SERVICE, msgspec.json.encode(change), 1)

    def health(self) -> dict[int, bool]:
        return {each["port"]: each["healthy"] for each in msgspec.json.decode(self.hub.naming.all_instances(*SERVICE))}

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self.checks.run)
            yield
            nursery.cancel_scope.cancel()


def run(test: Callable[[], Any]) -> None:
    trio.run(test, clock=trio.testing.MockClock(autojump_threshold=0))


@pytest.mark.parametrize(
    ("answer", "cause"),
    [
        (b"HTTP/1.1 404 Not Found\r\n\r\n", "HTTP 404"),
        (b"HTTP/1.1 503\r\n\r\n", "HTTP 503"),
        (b"SSH-2.0 secret\r\n", "not-http"),
        (b"", "timeout"),
        (ConnectionRefusedError, "refused"),
        (None, "unreachable"),
    ],
)
def test_history_says_why_a_check_has_failed(answer: bytes | type[OSError] | None, cause: str) -> None:
    async def main() -> None:
        world = World()
        world.register(1)
        world.set_checker({"type": "HTTP", "path": "/health"})
        world.hosts.answers[1] = answer
        async with world.running():
            await trio.sleep(40)
        events = msgspec.json.decode(world.hub.history.events(SERVICE, None, None, 0, 1))["events"]
        assert [(each["reason"], each["detail"]) for each in events] == [("check-failed", cause)]

    run(main)


def test_instance_goes_down_and_recovers() -> None:
    async def main() -> None:
        world = World()
        world.register(1)
        world.register(2)
        world.hosts.answers[1] = ConnectionRefusedError
        async with world.running():
            await trio.sleep(7.5)
            assert world.health() == {1: False, 2: True}
            world.hosts.answers[1] = b""
            await trio.sleep(20)
            assert world.health() == {1: True, 2: True}
            assert (world.proposals, world.processed) == (2, 2)

    run(main)


def test_node_on_a_network_only_opens_connections_by_default() -> None:
    async def main() -> None:
        world = World("")
        world.register(1), world.register(2), world.register(3, "192.0.2.1")
        world.set_checker({"type": "HTTP", "path": "/admin/stop"})
        world.hosts.answers |= {1: ConnectionRefusedError, 2: b"HTTP/1.1 500 Error\r\n\r\n"}
        async with world.running():
            await trio.sleep(30)
            assert (world.health(), {ip for ip, _ in world.hosts.dialled}) == (
                {1: False, 2: True, 3: True},
                {"10.0.0.1"},
            )
            assert await world.hosts.theirs.receive_some() == b""
        reasons = {each.port: each.reason for each in await world.checks.list_unchecked(("", ""))}
        assert ("only its port" in reasons[2], "only private addresses" in reasons[3]) == (True, True)
        assert await world.checks.list_unchecked(("", "other")) == []

    run(main)


def test_refused_connection_needs_one_check() -> None:
    async def main() -> None:
        world = World()
        world.register(1)
        world.hosts.answers[1] = ConnectionRefusedError
        async with world.running():
            while not world.hosts.dialled:
                assert world.health() == {1: True}
                await trio.sleep(0.1)
            await trio.sleep(0.1)
            assert (world.health(), len(world.hosts.dialled)) == ({1: False}, 1)

    run(main)


def test_local_resource_shortage_does_not_change_health() -> None:
    class Shortage(OSError):
        def __init__(self) -> None:
            super().__init__(errno.EMFILE, "Too many open files")

    async def main() -> None:
        world = World()
        world.register(1)
        world.hosts.answers[1] = Shortage
        async with world.running():
            await trio.sleep(60)
            assert len(world.hosts.dialled) > 5
            assert (world.health(), world.checks.failures_count) == ({1: True}, 0)

    run(main)


def test_timeout_needs_three_checks() -> None:
    async def main() -> None:
        world = World()
        world.register(1)
        world.hosts.answers[1] = None
        async with world.running():
            while len(world.hosts.dialled) < 3:
                assert world.health() == {1: True}
                await trio.sleep(0.1)
            await trio.sleep(HEALTH_CONNECT_SECONDS + 0.1)
            assert world.health() == {1: False}

    run(main)


@pytest.mark.parametrize(
    ("answer", "healthy", "within"),
    [
        (b"HTTP/1.1 200 OK\r\n", True, 30),
        (b"HTTP/1.1 404 Not Found\r\n", False, 8),
        (b"HTTP/1.1 503 Busy\r\n", False, 30),
        (b"HTTP/1.1 302 Found\r\nLocation: http://127.0.0.1/\r\n", False, 30),
        (b"HTTP/1.1 200", False, 30),
        (b"x" * 10_000, False, 8),
    ],
)
def test_http_response_determines_the_health(answer: bytes, healthy: bool, within: float) -> None:
    async def main() -> None:
        world = World()
        world.register(1)
        world.set_checker({"type": "HTTP", "path": "/ping", "headers": ""}, port=8)
        world.hosts.answers[8] = answer
        async with world.running():
            await trio.sleep(within)
            assert world.health() == {1: healthy}
            assert set(world.hosts.dialled) == {("10.0.0.1", 8)}, "redirects are not followed"
            request = await world.hosts.theirs.receive_some()
            assert request is not None
            assert request.startswith(b"GET /ping HTTP/1.1\r\nHost: 10.0.0.1:8\r\n")

    run(main)


def test_addresses_outside_the_networks_are_never_connected_to() -> None:
    async def main() -> None:
        world = World("any")
        for port, ip in enumerate(("127.0.0.1", "169.254.169.254", "::1", "localhost", "10.0.0.1")):
            world.register(port + 1, ip)
        async with world.running():
            await trio.sleep(60)
            assert {ip for ip, _ in world.hosts.dialled} == {"10.0.0.1"}
            assert all(world.health().values()), "unchecked instances keep their health"

    run(main)


def test_cluster_without_health_checks_is_skipped() -> None:
    async def main() -> None:
        world = World()
        world.register(1)
        world.set_checker({"type": "NONE"})
        async with world.running():
            await trio.sleep(60)
            assert world.hosts.dialled == []

    run(main)


@pytest.mark.thorough
def test_only_the_responsible_node_checks() -> None:
    async def main() -> None:
        worlds = [World(), World()]
        for world, own_id in zip(worlds, ("x", "y"), strict=True):
            world.hub.distro.set_members(["x", "y"], own_id=own_id)
            for port in range(1, 21):
                world.register(port)
        async with worlds[0].running(), worlds[1].running():
            await trio.sleep(30)
            one, other = ({port for _, port in world.hosts.dialled} for world in worlds)
            assert one | other == set(range(1, 21))
            assert not one & other
            worlds[0].hub.distro.set_members([], own_id="x")
            await trio.sleep(30)
            assert {port for _, port in worlds[0].hosts.dialled} == set(range(1, 21)), "the other node has left"

    run(main)


def test_change_is_proposed_again_until_there_is_a_leader(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nacos_core.features.naming.tasks.health.HEALTH_LOOK_SECONDS", 1000.0)

    async def main() -> None:
        world = World()
        world.register(1)
        world.hosts.answers[1] = ConnectionRefusedError
        world.has_leader = False
        async with world.running():
            await trio.sleep(20)
            assert world.health() == {1: True}
            assert world.proposals > 1
            world.has_leader = True
            await trio.sleep(6)
            assert world.health() == {1: False}

    run(main)


@pytest.mark.thorough
def test_number_of_parallel_checks_is_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nacos_core.features.naming.tasks.health.HEALTH_CHECKS_COUNT_MAX", 5)

    async def main() -> None:
        world = World()
        for port in range(1, 101):
            world.register(port)
            world.hosts.answers[port] = None
        async with world.running():
            await trio.sleep(120)
            assert world.hosts.open_most == 5
            assert {port for _, port in world.hosts.dialled} == set(range(1, 101))

    run(main)


def test_checks_that_fall_due_together_share_one_probe() -> None:
    async def main() -> None:
        world = World()
        for port in range(1, 501):
            world.register(port)
        async with world.running():
            await trio.sleep(10)
        assert len(world.hosts.dialled) > 500 > 5 * world.hosts.probes_count

    run(main)


def test_number_of_parallel_mysql_checks_is_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each check occupies a thread as long as its server delays the response."""
    asked = {"now": 0, "most": 0, "all": 0}

    async def ask(*_arguments: object) -> CheckResult:
        asked["now"] += 1
        asked["all"] += 1
        asked["most"] = max(asked["most"], asked["now"])
        await trio.sleep(1)
        asked["now"] -= 1
        return CheckResult.PASSED

    monkeypatch.setattr(health, "check_mysql", ask)
    monkeypatch.setattr(health, "is_available", lambda: True)
    monkeypatch.setattr("nacos_core.features.naming.tasks.health.HEALTH_MYSQL_COUNT_MAX", 2)

    async def main() -> None:
        world = World()
        for port in range(1, 21):
            world.register(port)
        world.set_checker({"type": "MYSQL", "user": "u", "pwd": "p", "cmd": "select 1"})
        async with world.running():
            await trio.sleep(20)
        assert asked["most"] == 2
        assert asked["all"] >= 20

    run(main)


@pytest.mark.parametrize(
    "switches", [Switches(health_check_enabled=False), Switches(auto_change_health_check_enabled=False)]
)
def test_checks_can_be_switched_off(switches: Switches) -> None:
    async def main() -> None:
        world = World()
        world.register(1)
        world.hosts.answers[1] = ConnectionRefusedError
        world.machine[ClusterSwitches].current = switches
        async with world.running():
            await trio.sleep(30)
            assert world.health() == {1: True}
            assert bool(world.hosts.dialled) == switches.health_check_enabled

    run(main)


def turn_off(world: World, way: str) -> None:
    if way == "cluster":
        world.set_checker({"type": "NONE"})
    else:
        world.machine[ClusterSwitches].current = Switches(**{way: False})


@pytest.mark.parametrize("way", ["cluster", "health_check_enabled", "auto_change_health_check_enabled"])
def test_result_ends_with_its_check(way: str) -> None:
    async def main() -> None:
        world = World()
        world.register(1)
        world.hosts.answers = {1: ConnectionRefusedError, 2: ConnectionRefusedError}
        world.propose(RegisterPersistent(*SERVICE, b'{"ip":"10.0.0.1","port":2,"healthy":false}'), lambda _: None)
        async with world.running():
            await trio.sleep(30)
            assert world.health() == {1: False, 2: False}
            turn_off(world, way)
            await trio.sleep(10)
            assert world.health() == {1: True, 2: False}, "the second one has registered as unhealthy"
            change = write_change(SetHealth(InstanceName("10.0.0.1", 1, "DEFAULT"), False, "ann"))
            world.propose(ChangeMetadata(*SERVICE, change), lambda _: None)
            await trio.sleep(10)
            assert world.health() == {1: False, 2: False}

    run(main)


@pytest.mark.parametrize("networks", ["192.168.0.0/16", "none"])
def test_result_ends_when_the_node_may_no_longer_check(networks: str) -> None:
    async def main() -> None:
        world = World()
        world.register(1)
        world.hosts.answers[1] = ConnectionRefusedError
        async with world.running():
            await trio.sleep(30)
        assert world.health() == {1: False}
        world.restart(networks)
        async with world.running():
            await trio.sleep(10)
        assert world.health() == {1: True}

    run(main)


def test_mysql_check_needs_its_library(monkeypatch: pytest.MonkeyPatch) -> None:
    async def ask(*_arguments: object) -> CheckResult:
        return CheckResult.FAILED_DEFINITELY

    monkeypatch.setattr(health, "check_mysql", ask)

    async def main() -> None:
        for is_there in (False, True):
            monkeypatch.setattr(health, "is_available", lambda is_there=is_there: is_there)
            world = World()
            world.register(1)
            world.set_checker({"type": "MYSQL", "user": "u", "pwd": "p", "cmd": "select 1"})
            async with world.running():
                await trio.sleep(8)
                assert world.health() == {1: not is_there}

    run(main)


def test_database_that_cannot_be_asked_keeps_its_health(monkeypatch: pytest.MonkeyPatch) -> None:
    async def ask(*_arguments: object) -> NotAllowed:
        return NotAllowed("a library is missing")

    monkeypatch.setattr(health, "check_mysql", ask)
    monkeypatch.setattr(health, "is_available", lambda: True)

    async def main() -> None:
        world = World()
        world.register(1)
        world.set_checker({"type": "MYSQL", "user": "u", "pwd": "p", "cmd": "select 1"})
        async with world.running():
            await trio.sleep(30)
            assert world.health() == {1: True}
            assert world.checks.checks_count == 0

    run(main)


def test_removed_instance_is_not_checked_any_more() -> None:
    async def main() -> None:
        world = World()
        world.register(1)
        async with world.running():
            await trio.sleep(10)
            world.hub.naming.apply_persistent(False, *SERVICE, b'{"ip":"10.0.0.1","port":1}', 1)
            await trio.sleep(HEALTH_LOOK_SECONDS + 5)
            count = len(world.hosts.dialled)
            await trio.sleep(30)
            assert (len(world.hosts.dialled), world.checks.watched_count) == (count, 0)

    run(main)
