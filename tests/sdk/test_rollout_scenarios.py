"""Good and bad values for real Python and Spring Boot applications, on three members.

No bad value that a signal can show becomes formal, and no good one is taken back. A bad value gets a pause of an hour,
and a scenario that acts during a step pauses the rollout first. So no result depends on the speed of the machine.
"""

import itertools
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from harness import ClientKind
from java_build import TOOLCHAIN, build_spring_with
from nacos_core.features.changes.rollouts.survey import position_of
from spring_application import SpringApplication
from support.cluster_process import ClusterProcess, ask, wait_until
from support.node_process import NodeProcess
from support.patience import PATIENCE_S
from support.rollout_reasons import check_translated

APPLICATIONS = Path(__file__).parents[1] / "support" / "pool_applications.py"
SPRING = ClientKind(
    name="spring-actuator", toolchain=TOOLCHAIN, build=lambda: build_spring_with("actuator", "pool.Pool")
)
GROUP = "DEFAULT_GROUP"
HOUR = 3600
_numbers = itertools.count(1)

pytestmark = [pytest.mark.sdk, pytest.mark.slow, pytest.mark.timeout(900)]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ClusterProcess]:
    with ClusterProcess(tmp_path_factory.mktemp("nodes"), "--health-check-networks", "127.0.0.0/8") as running:
        running.start()
        yield running


class Service:
    """A configuration with `pool: 10`, its applications, and the person who changes it."""

    def __init__(self, node: NodeProcess, servers: str, folder: Path, stack: ExitStack) -> None:
        number = next(_numbers)
        self.data_id, self.node = f"pool{number}.yaml", node
        ips = [f"127.0.{number}.{each}" for each in range(1, 21)]
        self.ips = sorted(ips, key=lambda ip: position_of(GROUP, self.data_id, ip))
        """Addresses for applications, in the order in which they get a new version."""
        self._printed, self._names = folder / f"printed{number}", map(str, itertools.count())
        self.send("POST", "config", content="pool: 10", type="yaml")
        command = [sys.executable, str(APPLICATIONS), servers, self.data_id]
        output = stack.enter_context(self._printed.open("w"))
        self._manager = stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=output, bufsize=0))
        stack.callback(
            ask, self.node, "POST", "/nacos/v3/console/cs/rollout/abort", dataId=self.data_id, groupName=GROUP
        )

    def send(self, method: str, path: str, **form: object) -> Any:
        answer = ask(self.node, method, f"/nacos/v3/console/cs/{path}", dataId=self.data_id, groupName=GROUP, **form)
        assert answer is not None
        assert answer.status == 200, answer.text
        return answer.json["data"]

    def wait(self, is_so: Callable[[], object]) -> None:
        def describe() -> str:
            return f"{self.send('GET', 'rollout/list')} {self._printed.read_text()}"

        wait_until(lambda: bool(is_so() or time.sleep(0.2)), 3 * PATIENCE_S, describe)

    def launch(self, kind: str, ips: list[str]) -> list[str]:
        names = [next(self._names) for _ in ips]
        for name, ip in zip(names, ips, strict=True):
            self._manager.stdin.write(f"start {name} {kind} {ip}\n".encode())
        return names

    def start(self, kind: str, ips: list[str]) -> list[str]:
        """Start Python applications, and wait until they run."""
        names = self.launch(kind, ips)
        self.wait(lambda: set(names) <= self._find_pools().keys())
        if kind != "once":
            self.wait_listening(ips)
        return names

    def _find_pools(self) -> dict[str, str]:
        return dict(line.split() for line in self._printed.read_text().splitlines())

    def wait_listening(self, ips: list[str]) -> None:
        def are_current() -> bool:
            current = [
                each["clientIp"] for each in self.send("GET", "config/delivery")["clients"] if not each["isBehind"]
            ]
            return all(current.count(ip) >= ips.count(ip) for ip in ips)

        self.wait(are_current)

    def stop(self, names: list[str]) -> None:
        self._manager.stdin.write("".join(f"stop {name}\n" for name in names).encode())

    def count_reached(self, pool: object) -> int:
        return len({line.split()[0] for line in self._printed.read_text().splitlines() if line.endswith(f" {pool}")})

    def roll_out(self, pool: object, pause: int = 1, steps: str = "25,100", **checks: str) -> None:
        self.send("POST", "rollout/checked", content=f"pool: {pool}", steps=steps, pauseSeconds=pause, **checks)

    def hold_in_step(self, step: int) -> None:
        """Pause the rollout during a step. It still guards its clients."""
        self.wait(lambda: self.status["step"] >= step)
        paused = self.send("POST", "rollout/pause")
        assert (paused["state"], paused["step"]) == ("paused", step)

    @property
    def status(self) -> dict:
        return self.send("GET", "rollout/list")[0]

    def expect(self, state: str, words: str, formal: object = 10) -> dict:
        """Wait until the rollout has ended or waits for a person, and check that and the formal version."""
        self.wait(lambda: self.status["state"] not in ("running", "paused"))
        found = self.status
        text = f"{found['reason']}; {found['evidence']['summary']}"
        print(f"{found['state']}, step {found['step']}: {text}")
        assert (found["state"], words in text) == (state, True), found
        assert self.send("GET", "config")["content"] == f"pool: {formal}"
        check_translated(found["reason"])
        return found


@pytest.fixture
def new_service(cluster: ClusterProcess, tmp_path: Path) -> Iterator[Callable[[], Service]]:
    with ExitStack() as stack:
        yield lambda: Service(cluster.followers()[0], cluster.members, tmp_path, stack)


@pytest.fixture
def service(new_service: Callable[[], Service]) -> Service:
    return new_service()


BAD_VALUES = [
    ("live", 1, 0, {}, "1 of 1 addresses disconnected"),
    ("lazy", 1, 0, {}, "1 of 1 addresses disconnected"),
    ("lazy", 2, 0, {}, "watched 2 clients at 1 address"),
    ("live", 1, "twenty", {}, "1 address rejected the new version"),
    ("lazy", 1, -1, {"healthPath": "/health"}, "the health path fails on 1 of 1"),
]
"""The kind of the applications, their number at each of three addresses, the value, the checks, and the result."""


def test_bad_values_end_in_the_first_step(new_service: Callable[[], Service]) -> None:
    """The rollouts run at the same time, because each waits 10 s before it acts."""
    services = [new_service() for _ in BAD_VALUES]
    for service, (kind, count, pool, checks, _) in zip(services, BAD_VALUES, strict=True):
        service.start(kind, service.ips[:3] * count)
        service.roll_out(pool, HOUR, **checks)
    for service, (_, count, pool, _, words) in zip(services, BAD_VALUES, strict=True):
        assert service.expect("taken-back", words)["step"] == 1
        assert service.count_reached(pool) <= count


def test_one_shared_address_needs_a_person(service: Service) -> None:
    service.start("lazy", service.ips[:1] * 3)
    service.roll_out(0)
    service.expect("waiting", "because they share addresses")
    assert service.count_reached(0) == 0


def test_good_value_passes_two_instances(service: Service) -> None:
    service.start("live", service.ips[:2])
    service.roll_out(20, 2, healthPath="/health")
    service.expect("finished", "0 rejected; the health path: passed on 2 instances", formal=20)


@pytest.mark.parametrize(
    ("listeners_count", "words"), [(0, "no client listens"), (1, "cannot reach different clients")]
)
def test_readers_at_the_start_need_a_person(service: Service, listeners_count: int, words: str) -> None:
    service.start("lazy", service.ips[:listeners_count])
    service.start("once", service.ips[1:3])
    service.roll_out("twenty")
    assert service.expect("waiting", words)["step"] == 0


def test_value_that_fails_only_a_start_passes_and_says_so(service: Service) -> None:
    """No signal can show this fault while no application starts."""
    service.start("lazy", service.ips[:2])
    service.roll_out("twenty")
    service.expect("finished", "no client reported whether it applied the version; no outside check", formal="twenty")


@pytest.mark.parametrize("replaces", [False, True], ids=["more-instances", "rolling-deployment"])
def test_new_instances_that_die_at_their_start_stop_it(service: Service, replaces: bool) -> None:
    old = service.start("lazy", service.ips[2:6])
    service.roll_out("twenty", 5)
    service.hold_in_step(1)
    if replaces:
        service.stop(old[2:])
        service.start("lazy", service.ips[10:12])
    service.launch("lazy", service.ips[:2])
    service.wait(lambda: service.status["evidence"]["unheardCount"] == 2)
    service.send("POST", "rollout/continue")
    service.expect("waiting", "2 addresses read the new version without listening")


@pytest.mark.parametrize("step", [1, 2])
def test_good_value_passes_a_rolling_deployment(service: Service, step: int) -> None:
    old = service.start("live", service.ips[1:5])
    service.roll_out(20, 5, healthPath="/health")
    service.hold_in_step(step)
    for name, ip in zip(reversed(old), (service.ips[0], *service.ips[10:13]), strict=True):
        service.start("live", [ip])
        service.stop([name])
    service.send("POST", "rollout/continue")
    service.expect("finished", "watched 4 clients at 4 addresses", formal=20)


@pytest.mark.parametrize("is_leader", [True, False], ids=["leader", "follower"])
def test_good_value_passes_a_paused_member(cluster: ClusterProcess, service: Service, is_leader: bool) -> None:
    paused: NodeProcess = (
        cluster.leader() if is_leader else next(it for it in cluster.followers() if it != service.node)
    )
    pause_during_last_step(service, paused)
    cluster.leader()
    service.send("POST", "rollout/continue")
    service.expect("finished", "watched 6 clients at 6 addresses", formal=20)


def test_good_value_passes_a_paused_single_node(tmp_path: Path) -> None:
    with NodeProcess(tmp_path / "node") as node, ExitStack() as stack:
        service = Service(node, f"127.0.0.1:{node.port}", tmp_path, stack)
        pause_during_last_step(service, node)
        service.send("POST", "rollout/continue")
        service.expect("finished", "watched 6 clients at 6 addresses", formal=20)


def pause_during_last_step(service: Service, paused: NodeProcess) -> None:
    service.start("live", service.ips[:6])
    service.roll_out(20, 5, steps="100")
    service.hold_in_step(1)
    paused.process.send_signal(signal.SIGSTOP)
    try:
        time.sleep(15)  # the length of the fault: clients give up the member meanwhile
    finally:
        paused.process.send_signal(signal.SIGCONT)
    service.wait(lambda: (it := ask(service.node, "GET", "/nacos/v3/console/cs/rollout/list")) and it.status == 200)


def test_spring_boot_with_actuator(
    cluster: ClusterProcess, service: Service, command_of: Callable[[ClientKind], list[str]], tmp_path: Path
) -> None:
    """One Spring application gets each value first. A Python application is its control."""
    command, folders = command_of(SPRING), (tmp_path / f"spring{number}" for number in itertools.count())

    def start(ip: str) -> SpringApplication:
        java, *program = command
        settings = {
            "spring.application.name": service.data_id.removesuffix(".yaml"),
            "spring.cloud.nacos.server-addr": cluster.members,
            "spring.cloud.nacos.discovery.ip": ip,
            "server.address": ip,
            "greeting": "hello",
        }
        own_address = f"-Dcom.alibaba.nacos.client.local.ip={ip}"
        started = SpringApplication([java, own_address, *program], next(folders), settings)
        stack.callback(started.close)
        return started

    with ExitStack() as stack:
        start(service.ips[1]).wait_ready()
        service.start("lazy", service.ips[2:3])
        service.wait_listening(service.ips[1:3])
        checks = {"healthPath": "/actuator/health"}

        service.roll_out(-1, HOUR, **checks)
        service.expect("taken-back", f"the health path fails on 1 of 1 instances ({service.ips[1]}:")
        service.roll_out(20, 3, steps="100", **checks)
        service.expect("finished", "the health path: passed on 2 instances", formal=20)

        service.roll_out("twenty", 5, **checks)
        service.hold_in_step(1)
        start(service.ips[0])
        service.wait(lambda: service.status["evidence"]["unheardCount"])
        service.send("POST", "rollout/continue")
        service.expect("waiting", "1 address read the new version without listening", formal=20)
        service.send("POST", "rollout/abort")

        service.roll_out(0, HOUR)
        service.expect("taken-back", f"1 of 1 addresses disconnected ({service.ips[1]})", formal=20)
