"""An ordinary site with a past, from a seed: for tests in a small size, and for benchmarks in a large one.

It has three environments, teams with restricted users, programs that write all day, and services of all sizes. Its
members run with authentication, encryption, the audit log, validation and a webhook, and ``prod`` is protected.
"""

import json
import random
import signal
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import nacos_core
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts, log_in, wait_for_administrator
from support.changes import CHANGE, INSTANCE, undo
from support.cluster_process import ClusterProcess, wait_ready, wait_until
from support.commands import run_here
from support.patience import PATIENCE_S
from support.reviews import CONFIG, PROTECTION, User, id_of
from support.values import done, set_value
from support.webhook_receiver import Receiver

if TYPE_CHECKING:
    from support.node_process import NodeProcess

ENVIRONMENTS = ("dev", "test", "prod")
SERVICE_SIZES = (1, 2, 4, 50)
PROGRAM_GROUPS = ("SENTINEL_GROUP", "dubbo")

WITH_CALENDAR = """
import functools, pathlib, signal, sys, trio
import nacos_core.node
from nacos_core import cli
from nacos_core.node.runtime import Runtime
from nacos_core.testing.clock import MovableClock

clock, day = MovableClock(), 0

def follow():
    global day
    before, day = day, int(pathlib.Path("../day").read_text())
    clock.skip((day - before) * 86_400_000)
    pathlib.Path("day").write_text(str(day))

follow()
signal.signal(signal.SIGUSR1, lambda *_: trio.lowlevel.current_trio_token().run_sync_soon(follow))
nacos_core.node.run_node = functools.partial(nacos_core.node.run_node, runtime=clock.drive(Runtime()))
trio.run = functools.partial(trio.run, clock=clock)
sys.exit(cli.main(sys.argv[1:]))
"""
"""The usual program, whose clocks move to the day in a file at its start and at a signal. It also runs 0.4.0."""


class Size(NamedTuple):
    teams_count: int
    configs_count: int
    """Of one team in one environment."""
    lines_count: int
    deeds_count: int
    """This and the next two are for one played day."""
    chatter_count: int
    pods_count: int


SMALL = Size(teams_count=2, configs_count=4, lines_count=20, deeds_count=4, chatter_count=30, pods_count=4)
LARGE = Size(teams_count=10, configs_count=100, lines_count=200, deeds_count=40, chatter_count=2000, pods_count=200)


class Place(NamedTuple):
    """A configuration. Its group is the name of its team."""

    namespaceId: str
    groupName: str
    dataId: str


class Deed(NamedTuple):
    """A person's change of a configuration."""

    change_id: str
    day: int
    before: str | None


def open_site(
    folder: Path, size: Size = SMALL, *, seed: int = 1, members_count: int = 1, python: str = sys.executable
) -> AbstractContextManager[Site]:
    return start_site(make_cluster(folder, members_count=members_count, python=python), size, seed=seed)


def make_cluster(folder: Path, *more_options: str, members_count: int, python: str) -> ClusterProcess:
    """Return the members of a site, which have not started yet."""
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "day").write_text("0")
    assert run_here(["key", "new", str(folder / "data.key")], folder, {}).returncode == 0
    options = ["--auth", "on", "--data-key-file", str(folder / "data.key"), "--config-validation", "error"]
    options += ["--webhook-networks", "127.0.0.0/8"]
    cluster = ClusterProcess(folder, *options, *more_options, count=members_count)
    for node in cluster.nodes:
        node.use(python, WITH_CALENDAR)
        node.environment["NACOS_CORE_ADMIN_PASSWORD"] = ADMINISTRATOR_PASSWORD
        node.environment["NACOS_CORE_CLUSTER_SECRET"] = 2 * ADMINISTRATOR_PASSWORD
    return cluster


@contextmanager
def start_site(cluster: ClusterProcess, size: Size = SMALL, *, seed: int) -> Iterator[Site]:
    """Start the members, and fill the site as on its first day."""
    with Receiver() as receiver, cluster:
        cluster.start()
        wait_for_administrator(cluster.nodes)
        yield Site(cluster, receiver, size, random.Random(seed))


def make_yaml(chance: random.Random, lines_count: int) -> str:
    """Return settings of about 45 bytes per line."""
    lines = []
    for number in range(lines_count // 4):
        lines.append(f"client-of-service-{number}:")
        lines.append(f"  url: http://service-{chance.randrange(10_000)}.shop.svc.cluster.local:8080/api/v2/orders")
        lines.append(f"  description: calls of team {chance.randrange(100)} to the order service")
        lines.append(f"  timeout-ms: {chance.randrange(10_000)} # see ticket {chance.randrange(10_000)}")
    return "\n".join(lines) + "\n"


def edit_one_line(chance: random.Random, content: str) -> str:
    lines = content.splitlines()
    lines[4 * chance.randrange(len(lines) // 4) + 3] = f"  timeout-ms: {chance.randrange(10**9)}"
    return "\n".join(lines) + "\n"


class Site:
    """The people and programs of a site. Each team has one user with its name."""

    def __init__(self, cluster: ClusterProcess, receiver: Receiver, size: Size, chance: random.Random) -> None:
        self.cluster, self.receiver, self.size, self.chance = cluster, receiver, size, chance
        self.port, self.day = cluster.nodes[0].port, 0
        self.teams = [f"team-{number}" for number in range(size.teams_count)]
        self.contents: dict[Place, str | None] = {
            Place(environment, team, f"app-{number}.yaml"): make_yaml(chance, size.lines_count)
            for environment in ENVIRONMENTS
            for team in self.teams
            for number in range(size.configs_count)
        }
        self.deeds: dict[Place, list[Deed]] = {each: [] for each in self.contents}
        """Those that were not taken back, the oldest first."""
        self._users: dict[str, User] = {}
        self._found()

    def user(self, name: str = "nacos") -> User:
        """Return a user who has logged in today."""
        if name not in self._users:
            password = ADMINISTRATOR_PASSWORD if name == "nacos" else f"password of {name}"
            self._users[name] = User(self.port, log_in(self.port, name, password))
        return self._users[name]

    def age(self, days: int = 360, step_days: int = 30) -> None:
        """Play one day of each step, and skip the others."""
        for _ in range(days // step_days):
            self.skip(step_days)
            self.play_day()

    def begin_day(self) -> None:
        """Let people log in again, and give pods new addresses. No clock moves."""
        self.day += 1
        self._users.clear()

    def play_day(self) -> None:
        """People change and remove configurations, a password is rotated, programs write, and pods are replaced."""
        for place in self.chance.choices(list(self.contents), k=self.size.deeds_count):
            if (content := self.contents[place]) is None:
                self.change(place, make_yaml(self.chance, self.size.lines_count))
            else:
                self.change(place, None if self.chance.random() < 0.2 else edit_one_line(self.chance, content))
        secret = f"secret-{self.chance.getrandbits(64)}"
        done(set_value(self.user(), "db.password", secret, namespaceId="test", secret="true"))
        self.chatter(self.size.chatter_count)
        self.replace_pods(self.size.pods_count)

    def change(self, place: Place, content: str | None) -> None:
        """Let a team publish or remove a configuration."""
        person, fields = self.user(place.groupName), place._asdict() | self._terms(place)
        if content is None:
            self._finish(person.ask("DELETE", CONFIG, **fields))
        else:
            self._finish(person.publish(content, type="yaml", **fields))
        (latest,) = person.do("GET", f"{CHANGE}/list", pageSize=1, **place._asdict())["changes"]
        self.deeds[place].append(Deed(latest["changeId"], self.day, self.contents[place]))
        self.contents[place] = content

    def chatter(self, count: int) -> None:
        """Let Sentinel publish its rules."""
        rules = [{"resource": f"/orders/{number}", "grade": 1, "count": 100} for number in range(20)]
        contents = [json.dumps([*rules, {"resource": "/pay", "count": self.chance.random()}]) for _ in range(count)]
        publish = partial(self.user("programs").publish, groupName="SENTINEL_GROUP", dataId="flow-rules", type="json")
        _for_each(lambda content: done(publish(content)), contents)

    def replace_pods(self, count: int) -> None:
        _for_each(partial(self._replace_pod, self.user("programs")), range(count))

    def take_back_one(self, within_days: int = 30) -> None:
        """Take back a random recent deed, after the later ones of its configuration, and compare the bytes."""
        deeds = [(place, it) for place, own in self.deeds.items() for it in own if self.day - it.day < within_days]
        place, wanted = self.chance.choice(deeds)
        person = self.user(place.groupName)
        while wanted in self.deeds[place]:
            deed = self.deeds[place].pop()
            self._finish(undo(person, deed.change_id, **self._terms(place)))
            self.contents[place] = deed.before
            assert person.content(**place._asdict()) == deed.before

    def skip(self, days: int) -> None:
        """Move the clocks of all members forward at one moment."""
        self.day += days
        (self.cluster.folder / "day").write_text(str(self.day))
        for number in (signal.SIGSTOP, signal.SIGUSR1, signal.SIGCONT):
            for node in self.cluster.nodes:
                node.process.send_signal(number)
        files = [node.folder / "day" for node in self.cluster.nodes]
        wait_until(lambda: {each.read_text() for each in files} == {str(self.day)}, PATIENCE_S, lambda: "no skip")
        self._settle()

    def restart(self, node: NodeProcess, python: str = sys.executable) -> None:
        """Kill a member, and start it with this version."""
        node.kill()
        node.use(python, WITH_CALENDAR)
        node.start()
        self._settle()

    @contextmanager
    def run_services(self) -> Iterator[None]:
        """Register the services of ``prod`` over gRPC. No time may be skipped meanwhile."""
        login = {"namespace": "prod", "username": "programs", "password": "password of programs"}
        connect = partial(nacos_core.connect, self.cluster.members, **login)
        with ExitStack() as stack:
            for size in SERVICE_SIZES:
                for number in range(size):
                    client = stack.enter_context(connect(application=f"service-of-{size}"))
                    client.naming.register(f"service-of-{size}", f"10.1.{size}.{number + 1}", 8080)
            for number in range(2):
                provider = stack.enter_context(connect(application="dubbo-provider"))
                for interface in range(10):
                    provider.naming.register(f"providers:shop.Api{interface}::", f"10.2.0.{number + 1}", 20880)
            for _ in range(4):
                stack.enter_context(connect(application="workers")).naming.register("workers", "10.3.0.1", 8000)
            with connect(application="nightly-job") as job:
                job.naming.register("nightly-job", "10.4.0.1", 8080)
            yield

    def _found(self) -> None:
        accounts, admin = Accounts(self.port), self.user()
        for environment in ENVIRONMENTS:
            admin.do("POST", "/nacos/v3/admin/core/namespace", namespaceId=environment, namespaceName=environment)
        accounts.add("programs", prod="rw")
        for team in self.teams:
            accounts.add(team)
            for environment in ENVIRONMENTS:
                accounts.permit(team, f"{environment}:{team}:*", "rw")
        _for_each(lambda it: done(admin.publish(it[1], type="yaml", **it[0]._asdict())), self.contents.items())
        admin.do("PUT", PROTECTION, namespaceId="prod", exemptGroups=",".join(PROGRAM_GROUPS))
        admin.do("POST", "/nacos/v3/admin/core/webhook", name="site", url=self.receiver.url)

    def _replace_pod(self, program: User, number: int) -> None:
        """A pod publishes Dubbo's unchanged metadata when it starts, and is disabled before it stops."""
        ip, service = f"10.{100 + self.day % 100}.{number // 250}.{number % 250 + 1}", f"deployed-{number % 10}"
        address = {"namespaceId": "prod", "serviceName": service, "ip": ip, "port": 8080}
        done(program.publish('{"methods": []}', groupName="dubbo", dataId=f"shop.Api{number % 10}:::provider"))
        done(program.ask("POST", INSTANCE, **address))
        read = partial(program.ask, "GET", INSTANCE, **address)  # another member may own it
        wait_until(lambda: read().status == 200, PATIENCE_S, lambda: str(read()))
        done(program.ask("PUT", INSTANCE, **address, enabled="false"))
        done(program.ask("DELETE", INSTANCE, **address))

    def _terms(self, place: Place) -> dict[str, str]:
        return {"changeMessage": f"day {self.day}"} | ({"review": "open"} if place.namespaceId == "prod" else {})

    def _finish(self, answer) -> None:
        done(self.user().approve(id_of(answer)) if answer.status == 202 else answer)

    def _settle(self) -> None:
        """Wait until the members take writes again."""
        self._users.clear()
        for node in self.cluster.nodes:
            wait_ready(node)
        probe = partial(self.user().publish, "up", namespaceId="dev", dataId="probe")
        wait_until(lambda: probe().status == 200, PATIENCE_S, lambda: str(probe()))


def _for_each(work, items) -> None:
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(work, items))
