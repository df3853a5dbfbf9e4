"""One soak: an upgrade under traffic, then rounds of ordinary work. The first member is watched, and never killed."""

import time
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import NamedTuple

from chaos.applications import BOUNDS_S, Applications, build_applications
from chaos.delivery.clients import USUAL_KINDS
from chaos.delivery.run import play
from chaos.delivery.site import Site as Delivery
from chaos.delivery.site import build_clients, join_cluster
from chaos.faults import Operator
from chaos.judge import Judge
from chaos.memory import find_levels, read_own_mib
from chaos.run import check_departure, check_writes
from chaos.security import Security
from chaos.soak import needs, traffic
from chaos.soak.heap import WITH_HEAP_REPORT
from support.changes import INSTANCE
from support.cluster_process import wait_ready
from support.ordinary_site import Site, make_cluster, start_site
from support.ports import free_ports
from support.reviews import User
from support.webhook_receiver import Receiver

ROUND_S = 20.0
ROUNDS_PER_MOVE = 3
ROUNDS_PER_CRASH = 30
DOWN_S = 5
FAILED_STEPS_MAX = 20
CHATTER_BURSTS_COUNT, CHATTER_BURST_COUNT = 60, 1000
POD_BURSTS_COUNT, POD_BURST_COUNT = 160, 500
"""The records of 10,000 pods replace the versions, but the heap settles only by the middle of this load."""
COUNTER_BURSTS_COUNT, COUNTER_BURST_COUNT = 80, 1000
"""The applications have their share of the history after 35,000 versions, which is before the middle of this load."""
OPTIONS = (
    *("--tls", "optional"),  # the official clients use it, and the people of the ordinary site do not
    *("--cluster-tls", "required"),
    *("--backup-every", "5m", "--backup-keep", "3", "--backup-folder", "../backups"),
    *("--config-quota", "on", "--config-quota-namespace", "10000"),
    *("--request-limit-address", "10000", "--request-limit-user", "10000"),
    *("--health-check-networks", "127.0.0.1/32"),
)


class Result(NamedTuple):
    has_held: bool
    report: str
    samples: list[needs.Sample]


def soak(folder: Path, seconds: float, seed: int, old_python: str, new_python: str) -> Result:
    commands, judged_commands, judge = build_applications(), build_clients(USUAL_KINDS), Judge(BOUNDS_S)
    cluster = make_cluster(folder, *OPTIONS, members_count=3, python=old_python)
    security = Security(cluster, has_auth=True, has_tls=True)
    security.prepare_members()
    for node in cluster.nodes:
        node.use(old_python)  # without the movable clock of the ordinary site
    with Receiver() as collector, start_site(cluster, seed=seed) as site, site.run_services():
        security.create_user()
        with Applications(cluster, commands, judge, security) as applications:
            run = _Run(site, applications, judge, collector)
            run.upgrade(new_python)
            run.fill_history(security.log_in_as_application(site.port))
            with join_cluster(cluster, security.without_tls(), judged_commands, 1, new_python) as delivery:
                run.begin_watch()
                while run.has_time(seconds):
                    next_round_at = time.monotonic() + ROUND_S
                    security.log_in()
                    with run.step("a visit"):
                        traffic.visit(site, security, commands, len(run.samples))
                    run.play_round(delivery)
                    time.sleep(max(0.0, next_round_at - time.monotonic()))
            end = applications.now()
        run.check_end(end)
    report = f"{needs.describe_levels(run.samples)}\n{judge.report(end)}"
    return Result(not judge.violations(end), report, run.samples)


class _Run:
    def __init__(self, site: Site, applications: Applications, judge: Judge, collector: Receiver) -> None:
        self.samples: list[needs.Sample] = []
        self._site, self._cluster, self._operator = site, site.cluster, Operator(site.cluster)
        self._applications, self._judge = applications, judge
        self._collector = collector
        self._watched, *self._others = site.cluster.nodes
        self._dns_ports = dict(zip(site.cluster.nodes, free_ports(3), strict=True))
        self._began_at = 0.0
        self._failed_steps_count = 0

    @contextmanager
    def step(self, name: str) -> Iterator[None]:
        """An error in the block fails the run only at its end, so that hours of samples still get their verdict."""
        try:
            yield
        except Exception as error:
            self._failed_steps_count += 1
            if self._failed_steps_count > FAILED_STEPS_MAX:
                raise
            traceback.print_exc()
            self._judge.record_violation(self._applications.now(), f"{name} has failed: {error!r}")

    def has_time(self, seconds: float) -> bool:
        return self._applications.now() < self._began_at + seconds

    def upgrade(self, python: str) -> None:
        """Restart the members in turn, and switch on the features whose extras only the new installation has."""
        self._begin_fault("the upgrade")
        checked = {"serviceName": "checked", "ip": "127.0.0.1", "port": self._collector.port, "ephemeral": "false"}
        self._site.user().do("POST", INSTANCE, **checked)
        for node in self._cluster.nodes:
            self._site.play_day()
            node.stop()
            node.use(python, WITH_HEAP_REPORT if node is self._watched else "")
            node.arguments += ["--dns-port", str(self._dns_ports[node]), "--console-port", str(free_ports(1)[0])]
            node.arguments += ["--otlp-endpoint", f"http://127.0.0.1:{self._collector.port}"]
            node.launch()
            wait_ready(node)
        self._site.user().do("POST", "/nacos/v3/admin/core/cluster/upgrade/finish")
        self._end_fault()

    def fill_history(self, application: User) -> None:
        """Play days of writes in minutes. Until the history has its final size and mix, its growth hides a leak.

        Versions in Rust come first, and records in Python then evict them. That order needs the most memory, because
        neither reuses the other's. Last, the applications take their share: a small version needs more memory than
        the records that it evicts.
        """
        self._announce("versions fill the history")
        for _ in range(CHATTER_BURSTS_COUNT):
            self._site.chatter(CHATTER_BURST_COUNT)
            self._check_deliveries()
        filled_mib = read_own_mib(self._watched.process.pid)
        self._announce(f"records of pods replace them; memory {filled_mib:.1f} MiB")
        self._play_replacement(filled_mib, POD_BURSTS_COUNT, self._replace_pods)
        self._announce("small versions of the applications replace half of the records")
        self._play_replacement(
            filled_mib, COUNTER_BURSTS_COUNT, partial(traffic.count_up, application, COUNTER_BURST_COUNT)
        )

    def _replace_pods(self) -> None:
        self._site.begin_day()
        self._site.replace_pods(POD_BURST_COUNT)

    def _play_replacement(self, filled_mib: float, bursts_count: int, burst: Callable[[], None]) -> None:
        """Play writes that evict others from the history, and check where the rise of memory ends."""
        used_mib = []
        for _ in range(bursts_count):
            burst()
            self._site.receiver.received.clear()
            self._collector.received.clear()
            used_mib.append(read_own_mib(self._watched.process.pid))
        self._announce(
            f"memory in the last three quarters: {', '.join(f'{it:.1f}' for it in find_levels(used_mib))} MiB"
        )
        if fault := needs.judge_replacement(filled_mib, used_mib):
            self._announce(f"the run will fail: {fault}")
            self._judge.record_violation(self._applications.now(), fault)

    def begin_watch(self) -> None:
        self._announce("the watch begins")
        self._began_at = self._applications.now()

    def play_round(self, delivery: Delivery) -> None:
        number = len(self.samples)
        self._site.begin_day()
        with self.step("the work of the site"):
            self._site.play_day()
            self._site.take_back_one(within_days=1)
        with self.step("the work of the administrator"):
            traffic.administer(self._site, number)
        with self.step("a query over DNS"):
            traffic.look_up(self._dns_ports[self._watched])
        self._check_deliveries()
        self._applications.check()
        self._take_sample()
        is_disrupted = number % ROUNDS_PER_CRASH == 1 or number % ROUNDS_PER_MOVE == 0
        steps = self._change_all(delivery, number)
        with self.step("the delivery to the judged applications"):
            for broken in play(delivery, f"round {number}", steps, has_reconnections=is_disrupted):
                self._judge.record_violation(self._applications.now(), broken)

    def _change_all(self, delivery: Delivery, number: int) -> Iterator[None]:
        """Play the disruption of this round, if it has one. Then change all that the judged applications use."""
        if number % ROUNDS_PER_CRASH == 1:
            self._crash_another_member()
        elif number % ROUNDS_PER_MOVE == 0:
            self._operator.spread_clients(shift=number // ROUNDS_PER_MOVE)
            time.sleep(DOWN_S)  # a known fault that the move causes must show in this round
        delivery.change_all()
        yield

    def check_end(self, at: float) -> None:
        assert self._operator.recover(), "the members have not caught up"
        check_writes(self._cluster, self._judge, self._judge.written_keys(), at)
        check_departure(self._cluster, self._judge, at)
        for node in self._cluster.nodes:
            reader = User(node.port, self._site.user().token)
            for place, content in self._site.contents.items():
                if reader.content(**place._asdict()) != content:
                    self._judge.record_loss(at, node.folder.name, "/".join(place))
            if "Traceback" in node.errors:
                self._judge.record_violation(at, f"{node.folder.name} has logged an unexpected error")
        for name in needs.find_growing(self.samples):
            self._judge.record_violation(at, f"{name} has not levelled off")

    def _check_deliveries(self) -> None:
        for receiver in (self._site.receiver, self._collector):
            with self.step("the delivery of webhooks and traces"):
                receiver.wait(1)
            receiver.received.clear()

    def _take_sample(self) -> None:
        sample = needs.measure(self._watched, (self._applications.now() - self._began_at) / 60)
        with (self._cluster.folder / "samples.csv").open("a") as table:
            if not self.samples:
                print(*sample._fields, sep=",", file=table)
            print(*(round(each, 2) for each in sample), sep=",", file=table)
        self.samples.append(sample)

    def _crash_another_member(self) -> None:
        victim = self._site.chance.choice(self._others)
        self._begin_fault(f"a crash of {victim.folder.name}")
        self._operator.crash(victim, self._watched, DOWN_S)
        self._end_fault()

    def _begin_fault(self, name: str) -> None:
        """New configurations would show a lost write. All the time, they would also hide a leak."""
        self._applications.adds_data = True
        time.sleep(DOWN_S)
        self._judge.begin_fault(self._applications.now(), name)
        self._announce(name)

    def _announce(self, name: str) -> None:
        print(f"{time.strftime('%X')} {self._applications.now():6.0f} s  {name}", flush=True)

    def _end_fault(self) -> None:
        assert self._operator.recover(), "the cluster has not recovered"
        self._applications.adds_data = False
        self._judge.end_faults(self._applications.now())
