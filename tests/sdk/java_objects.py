"""The newest Java client and maintainer client as Python objects, and servers with authentication for them."""

import contextlib
import itertools
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from harness import NOTIFY_TIMEOUT_S, Client, ClientKind, unique
from java_build import FOLDER, TOOLCHAIN, build
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.cluster_process import ClusterProcess
from support.node_process import NodeProcess
from support.wire.client import call_http

NEWEST_SOURCES = (FOLDER / "Calls.java", FOLDER / "SdkClient.java")
CLIENT = ClientKind("java-3.3", TOOLCHAIN, partial(build, "v33", "Calls", *NEWEST_SOURCES))
MAINTAINER = ClientKind("maintainer-3.2", TOOLCHAIN, partial(build, "maintainer32", "Calls", FOLDER / "Calls.java"))
OLD_MAINTAINER = ClientKind("maintainer-3.1", TOOLCHAIN, partial(build, "maintainer", "Calls", FOLDER / "Calls.java"))
NACOS = "com.alibaba.nacos"


@dataclass
class JavaObject:
    """An object or a class in a JVM. Its methods have their Java names, and return JSON."""

    jvm: Client
    name: str
    thread: str = ""

    def __getattr__(self, method: str) -> Callable[..., Any]:
        return lambda *arguments: self.jvm.answer(self.begin(method, *arguments))

    def begin(self, method: str, *arguments: Any, keep: str | None = None) -> int:
        """Call a method without waiting. `jvm.answer` waits for the result."""
        given = [{"kept": each.name} if isinstance(each, JavaObject) else each for each in arguments]
        return self.jvm.send(method, target=self.name, arguments=given, thread=self.thread, keep=keep)

    def object_of(self, method: str, *arguments: Any, name: str = "") -> JavaObject:
        """Call a method that returns an object with methods."""
        name = name or unique(method)
        self.jvm.answer(self.begin(method, *arguments, keep=name))
        return JavaObject(self.jvm, name)

    def on_thread(self, thread: str) -> JavaObject:
        return JavaObject(self.jvm, self.name, thread)

    def wait_heard(self, matches: Callable[[Any], bool], since: float = 0) -> None:
        """Wait until this listener has got a matching event."""
        within_s = time.monotonic() - since + NOTIFY_TIMEOUT_S
        self.jvm.wait_event(lambda event: event["event"] == self.name and matches(event["value"]), since, within_s)


def outcomes(jvm: Client, *interfaces: str) -> dict[str, str]:
    """Return `returned`, `failed` or `never` for each `Interface.method(Types)`, since the operation `forget`."""
    return {key: value for each in interfaces for key, value in JavaObject(jvm, f"{NACOS}.{each}").outcomes().items()}


def names_with(outcome: str, found: dict[str, str]) -> set[str]:
    """Return the names of the methods that have an overload with this outcome."""
    return {key.partition("(")[0].partition(".")[2] for key, value in found.items() if value == outcome}


def assert_all_called(found: dict[str, str], failing: set[str]) -> None:
    """Check that each overload was called, and has returned unless its name is in `failing`."""
    never = [key for key, outcome in found.items() if outcome == "never"]
    assert not never, f"never called: {never}"
    assert names_with("failed", found) == failing, names_with("failed", found) ^ failing
    print(f"{len(found)} methods, {list(found.values()).count('returned')} returned")


def listener(jvm: Client, kind: str) -> JavaObject:
    """Create a listener by a method of Listeners.java."""
    name = unique(kind)
    return JavaObject(jvm, "Listeners").object_of(kind, name, name=name)


@dataclass
class Site:
    """One node or three. The users `app` and `other` may read and write the namespace `public`."""

    nodes: list[NodeProcess]
    accounts: Accounts

    def properties(self, *numbers: int, user: str = "app", **more: str) -> dict[str, str]:
        """Return the properties of a client of these members. With one node, all numbers mean that one."""
        address = ",".join(self.nodes[number % len(self.nodes)].address for number in numbers)
        password = ADMINISTRATOR_PASSWORD if user == "nacos" else f"password of {user}"
        return {"serverAddr": address, "username": user, "password": password} | more

    def get(self, path: str, **query: str) -> Any:
        """Return the data of a request of the administrator, at the last member."""
        headers = {"accessToken": self.accounts.token}
        answer = call_http(self.nodes[-1].port, "GET", f"/nacos/v3/{path}", query, headers=headers)
        assert answer.status == 200, answer
        return answer.json["data"]


@contextlib.contextmanager
def open_site(folder: Path, nodes_count: int) -> Iterator[Site]:
    with contextlib.ExitStack() as stack:
        environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
        if nodes_count == 1:
            nodes = [stack.enter_context(NodeProcess(folder, "--auth", "on", environment=environment))]
        else:
            cluster = stack.enter_context(ClusterProcess(folder, "--auth", "on", count=nodes_count))
            nodes = cluster.nodes
            for node in nodes:
                node.environment |= environment | {"NACOS_CORE_CLUSTER_SECRET": "the secret of these members" * 2}
            cluster.start()
        accounts = Accounts(nodes[0].port)
        for user in ("app", "other"):
            accounts.add(user, public="rw")
        yield Site(nodes, accounts)
    assert [node.errors for node in nodes if "Traceback" in node.errors] == []


@contextlib.contextmanager
def open_jvm(kind: ClientKind, command: list[str], folder: Path) -> Iterator[Client]:
    with contextlib.closing(Client(kind, command, "", folder)) as jvm:
        yield jvm.wait_ready()


def connect_maintainer(jvm: Client, family: str, properties: dict[str, str]) -> JavaObject:
    factory = JavaObject(jvm, f"{NACOS}.maintainer.client.{family}.{family.title()}MaintainerFactory")
    return factory.object_of(f"create{family.title()}MaintainerService", properties)


def without_nulls(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: without_nulls(each) for key, each in value.items() if each is not None}
    return [without_nulls(each) for each in value] if isinstance(value, list) else value


class Ask:
    """The maintainer services of the administrator, for each member. Results have no null fields."""

    def __init__(self, jvm: Client, site: Site) -> None:
        self.jvm, self.site, self.is_old = jvm, site, jvm.kind is OLD_MAINTAINER
        self.members = range(len(site.nodes))
        self._turns = itertools.cycle(self.members)
        self._services = {
            family: [connect_maintainer(jvm, family, site.properties(at, user="nacos")) for at in self.members]
            for family in ("ai", "config", "naming")
        }
        self._services["core"] = self._services["naming"]

    def __call__(self, operation: str, *arguments: Any, at: int | None = None) -> Any:
        """Call `family.method` at the member `at`, or else at the next member."""
        family, method = operation.split(".")
        service = self._services[family][next(self._turns) if at is None else at]
        return without_nulls(getattr(service, method)(*arguments))
