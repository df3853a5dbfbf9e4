"""The applications of a run: official clients that know all members, and report to the judge."""

import threading
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any, Self

import test_go
import test_java
from chaos.judge import SHORT_PUSHES, SHORT_QUERIES, Judge
from harness import Client, ClientError, ClientKind, instance
from support.cluster_process import ClusterProcess, ask, is_ready, wait_until
from support.patience import PATIENCE_S
from support.tools import need

if TYPE_CHECKING:
    from chaos.security import Security
    from support.node_process import NodeProcess

STEADY = "steady"
"""The service of all applications. They register once, because a repetition would hide a loss."""
CHANGING = "changing"
"""The service of the writers. The metadata of their instances has a rising version."""
STEP_S = 1.0
QUERY_S = 0.2
GRPC_BOUND_S = 20.0
HTTP_BOUND_S = 60.0
"""Java 1.x waits 45 s for a long poll at a silent member."""


@dataclass(frozen=True)
class Application:
    name: str
    kind: ClientKind
    listens_to: str
    """The writer whose configuration it listens to. With several, the Go SDK may forget one when it reconnects."""
    is_writer: bool = False
    """Failed writes may make an SDK reconnect, so most applications only listen."""


APPLICATIONS = (
    Application("java-3", test_java.V3, listens_to="go-a", is_writer=True),
    Application("java-2", test_java.V2, listens_to="java-3"),
    Application("java-1", test_java.V1, listens_to="go-a"),
    Application("go-a", test_go.TestGo.kind, listens_to="java-3", is_writer=True),
    Application("go-b", test_go.TestGo.kind, listens_to="java-3"),
    Application("go-c", test_go.TestGo.kind, listens_to="go-a"),
)
BOUNDS_S = {each.name: HTTP_BOUND_S if each.kind.sends_beats else GRPC_BOUND_S for each in APPLICATIONS}
WRITERS = [each.name for each in APPLICATIONS if each.is_writer]
LIVE = {STEADY: [each.name for each in APPLICATIONS], CHANGING: WRITERS}


def build_applications() -> dict[str, list[str]]:
    """Return the command line of each application."""
    need("keytool", *sorted({tool for each in APPLICATIONS for tool in each.kind.toolchain}))
    return {each.name: each.kind.build() for each in APPLICATIONS}


class Applications:
    """Runs all applications, and queries each member over HTTP, while the block runs."""

    def __init__(
        self, cluster: ClusterProcess, commands: dict[str, list[str]], judge: Judge, security: Security
    ) -> None:
        self.adds_data = True
        """Whether the writers create configurations. Otherwise they only overwrite, which needs bounded memory."""
        self._cluster = cluster
        self._security = security
        self._commands = commands
        self._judge = judge
        self._clients: dict[str, Client] = {}
        self._threads: list[threading.Thread] = []
        self._errors: list[BaseException] = []
        self._is_over = threading.Event()
        self._began = time.monotonic()

    def now(self) -> float:
        return time.monotonic() - self._began

    def __enter__(self) -> Self:
        with ExitStack() as stack:
            stack.callback(self.stop)
            self._connect()
            self._began = time.monotonic()
            for each in APPLICATIONS:
                for subject in (f"configuration of {each.listens_to}", *(f"instance of {name}" for name in WRITERS)):
                    self._judge.record_received(0.0, each.name, subject, 0)  # stale if it never receives anything
                self._repeat(STEP_S, partial(self._write if each.is_writer else self._query, each.name))
            for node in self._cluster.nodes:
                self._repeat(QUERY_S, partial(self._query_member, node))
            self._repeat(QUERY_S, self._take_events)
            stack.pop_all()
        return self

    def __exit__(self, *_exception: object) -> None:
        self.stop()

    def stop(self) -> None:
        self._is_over.set()
        for client in self._clients.values():
            client.kill()
        for thread in self._threads:
            thread.join(PATIENCE_S)

    def check(self) -> None:
        """Raise the error of an observer, because a run without it would prove nothing."""
        if self._errors:
            raise self._errors[0]

    def _connect(self) -> None:
        for each in APPLICATIONS:
            folder = self._cluster.folder / each.name
            servers, environment = self._security.servers(each.kind), self._security.client_environment()
            self._clients[each.name] = Client(each.kind, self._commands[each.name], servers, folder, environment)
        for name, client in self._clients.items():
            assert client.wait_ready().register(STEADY, _instance_of(name))
            if name in WRITERS:
                assert client.register(CHANGING, _instance_of(name))
                assert client.publish(name, "0")
        wait_until(self._are_all_listed, PATIENCE_S, lambda: "the members do not list all applications")
        for each in APPLICATIONS:
            for service in LIVE:
                self._clients[each.name].subscribe(service)
            self._clients[each.name].listen(each.listens_to)

    def _are_all_listed(self) -> bool:
        return all(listed(node, service) == set(live) for node in self._cluster.nodes for service, live in LIVE.items())

    def _repeat(self, pause_s: float, step: Callable[[], None]) -> None:
        def run() -> None:
            try:
                while not self._is_over.wait(pause_s):
                    step()
            except BaseException as error:
                self._errors.append(error)

        self._threads.append(threading.Thread(target=run, daemon=True))
        self._threads[-1].start()

    def _write(self, name: str) -> None:
        client, version = self._clients[name], round(self.now() * 1000)
        with suppress(ClientError):
            if client.update(CHANGING, _instance_of(name, version)):
                self._judge.record_change(self.now(), f"instance of {name}", version)
        with suppress(ClientError):
            if client.publish(key := f"{name}-{version if self.adds_data else 0}", key):
                self._judge.record_write(self.now(), name, key)
                if client.publish(name, str(version)):
                    self._judge.record_change(self.now(), f"configuration of {name}", version)
        self._query(name)

    def _query(self, name: str) -> None:
        client = self._clients[name]
        if client.kind.name != "go":  # that SDK answers from the pushed list
            with suppress(ClientError):
                names = _healthy(client.instances(STEADY))
                self._judge.record_list(self.now(), SHORT_QUERIES, name, names, LIVE[STEADY])

    def _query_member(self, node: NodeProcess) -> None:
        """Query like a client behind a load balancer, which avoids members that are not ready."""
        names = listed(node, STEADY)
        if names is not None and (names == set(LIVE[STEADY]) or is_ready(node)) and not self._is_over.is_set():
            self._judge.record_list(self.now(), SHORT_QUERIES, f"a query at {node.folder.name}", names, LIVE[STEADY])

    def _take_events(self) -> None:
        for name, client in self._clients.items():
            assert client.is_running or self._is_over.is_set(), client.describe()
            for received, event in client.take_events():
                if not self._is_over.is_set():
                    self._record(max(0.0, received - self._began), name, event)

    def _record(self, at: float, name: str, event: dict[str, Any]) -> None:
        if event["event"] == "config":
            self._judge.record_received(at, name, f"configuration of {event['data_id']}", int(event["content"] or 0))
        elif event["event"] == "instances":
            self._judge.record_list(at, SHORT_PUSHES, name, _healthy(event["instances"]), LIVE[event["service"]])
            if event["service"] == CHANGING:
                for metadata in (each["metadata"] for each in event["instances"]):
                    self._judge.record_received(at, name, f"instance of {metadata['name']}", int(metadata["version"]))


def listed(node: NodeProcess, service: str) -> set[str] | None:
    """Return the applications that a member lists as healthy, or None if it does not answer with a list."""
    answer = ask(node, "GET", "/nacos/v1/ns/instance/list", within_s=2.0, serviceName=service)
    return _healthy(answer.json["hosts"]) if answer is not None and answer.status == 200 else None


def _healthy(instances: list[dict[str, Any]]) -> set[str]:
    return {each["metadata"]["name"] for each in instances if each["healthy"]}


def _instance_of(name: str, version: int = 0) -> dict[str, Any]:
    return instance(7000 + LIVE[STEADY].index(name), metadata={"name": name, "version": str(version)})
