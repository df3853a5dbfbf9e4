"""One soak: an upgrade under traffic, then rounds of ordinary work. Only the first member is never killed."""

from __future__ import annotations

import time
import traceback
from contextlib import contextmanager
from typing import TYPE_CHECKING, NamedTuple

from chaos.applications import BOUNDS_S, Applications, build_applications
from chaos.faults import Operator
from chaos.judge import Judge
from chaos.run import check_departure, check_writes
from chaos.security import Security
from chaos.soak import needs, traffic
from support.changes import INSTANCE
from support.cluster_process import wait_ready, wait_until
from support.ordinary_site import make_cluster, start_site
from support.patience import PATIENCE_S
from support.ports import free_ports
from support.reviews import User
from support.webhook_receiver import Receiver

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from support.ordinary_site import Site

ROUND_S = 20.0
ROUNDS_PER_MOVE = 3
ROUNDS_PER_CRASH = 30
DOWN_S = 5
FAILED_STEPS_MAX = 20
BURSTS_COUNT = 60
BURST_WRITES_COUNT = 1000
OTHER_HISTORY_MIB_MAX = 4
WITH_CHATTER_LIMIT = """
import sys
from nacos_core import cli
from nacos_core.features.memory import rules

rules.CHATTER_BYTES_MAX = {mib} * rules.MIB
sys.exit(cli.main(sys.argv[1:]))
"""
"""The usual program. At the usual limit, the mix of old records takes longer than a run to settle (chaos.md)."""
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


def soak(folder: Path, seconds: float, seed: int, old_python: str, new_python: str, *, chatter_mib: int) -> Result:
    commands, judge = build_applications(), Judge(BOUNDS_S)
    cluster = make_cluster(folder, *OPTIONS, members_count=3, python=old_python)
    security = Security(cluster, has_auth=True, has_tls=True)
    security.prepare_members()
    for node in cluster.nodes:
        node.use(old_python)  # without the movable clock of the ordinary site
    with Receiver() as collector, start_site(cluster, seed=seed) as site, site.run_services():
        security.create_user()
        with Applications(cluster, commands, judge, security) as applications:
            run = _Run(site, applications, judge, collector)
            run.upgrade(new_python, WITH_CHATTER_LIMIT.format(mib=chatter_mib))
            run.fill_history(chatter_mib)
            run.begin_watch()
            while run.has_time(seconds):
                next_round_at = time.monotonic() + ROUND_S
                security.log_in()
                with run.step("a visit"):
                    traffic.visit(site, security, commands, len(run.samples))
                run.play_round()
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

    def upgrade(self, python: str, program: str) -> None:
        """Restart the members in turn, and switch on the features whose extras only the new installation has."""
        self._begin_fault("the upgrade")
        checked = {"serviceName": "checked", "ip": "127.0.0.1", "port": self._collector.port, "ephemeral": "false"}
        self._site.user().do("POST", INSTANCE, **checked)
        for node in self._cluster.nodes:
            self._site.play_day()
            node.stop()
            node.use(python, program)
            node.arguments += ["--dns-port", str(self._dns_ports[node]), "--console-port", str(free_ports(1)[0])]
            node.arguments += ["--otlp-endpoint", f"http://127.0.0.1:{self._collector.port}"]
            node.launch()
            wait_ready(node)
        self._site.user().do("POST", "/nacos/v3/admin/core/cluster/upgrade/finish")
        self._end_fault()

    def fill_history(self, chatter_mib: int) -> None:
        """Let a program fill the history and the log. Until then memory grows by design, which hides a leak."""
        self._announce("the history fills")
        for _ in range(BURSTS_COUNT):
            self._site.chatter(BURST_WRITES_COUNT)
            self._check_deliveries()
        wait_until(
            lambda: 0 < needs.read_history_mib(self._watched) - chatter_mib < OTHER_HISTORY_MIB_MAX,
            PATIENCE_S,
            lambda: f"the history is not at its limit: {needs.read_history_mib(self._watched):.1f} MiB",
        )

    def begin_watch(self) -> None:
        self._announce("the watch begins")
        self._began_at = self._applications.now()

    def play_round(self) -> None:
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
        if number % ROUNDS_PER_CRASH == 1:
            self._crash_another_member()
        elif number % ROUNDS_PER_MOVE == 0:
            self._operator.spread_clients(shift=number // ROUNDS_PER_MOVE)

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
