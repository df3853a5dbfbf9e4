"""Applications in a pod that use the release through its Service, and note all that a user would notice."""

import json
import shlex
import threading
import time
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Self

from harness import Client, ClientError, ClientKind, instance
from java_build import SMALL_JVM
from kubernetes.images import clients_image
from support.patience import PATIENCE_S

if TYPE_CHECKING:
    from kubernetes.cluster import Release

SERVICE = "steady"
STEP_S = 0.4
"""The Java client refuses more than five requests per second for one configuration."""


def _java(name: str) -> str:
    return f"java {' '.join(SMALL_JVM)} -classpath /clients/{name}/classes:/clients/{name}/lib/* SdkClient"


PROGRAMS = {
    "java-3": _java("java-3"),
    "java-2": _java("java-2"),
    "java-1": _java("java-1"),
    "python-3": "/clients/official/bin/python /clients/python/client.py",
    "nacos-core": "/opt/nacos-core/bin/python /clients/python/own_client.py",
}
PORTS = {name: 7000 + number for number, name in enumerate(PROGRAMS)}
POD = {
    "apiVersion": "v1",
    "kind": "Pod",
    "metadata": {"name": "applications"},
    "spec": {
        "enableServiceLinks": False,
        "terminationGracePeriodSeconds": 1,
        "securityContext": {"runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}},
        "containers": [
            {
                "name": "applications",
                "image": clients_image(),
                "resources": {"requests": {"cpu": "250m"}},
                "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}},
            }
        ],
    },
}


@dataclass
class Observations:
    requests: int = 0
    failures: list[str] = field(default_factory=list)
    short_lists: list[str] = field(default_factory=list)
    longest_pause_s: dict[str, float] = field(default_factory=lambda: dict.fromkeys(PROGRAMS, 0.0))
    """For each application, the longest time from an attempt to write until a write succeeded."""
    excused: set[str] = field(default_factory=set)
    """The applications that were not expected to hear of their writes."""

    def __str__(self) -> str:
        pauses = ", ".join(f"{name} {seconds:.1f} s" for name, seconds in self.longest_pause_s.items())
        counts = f"{self.requests} requests, {len(self.failures)} failed, {len(self.short_lists)} short lists"
        excuses = [f"excused: {name} has cancelled its own listening" for name in sorted(self.excused)]
        return "\n".join([f"{counts}; writes paused: {pauses}", *excuses, *self.failures[:10], *self.short_lists[:10]])


def start_pod(release: Release) -> None:
    """Start the pod `applications`, which has the clients and the command `/opt/nacos-core/bin/nacos-core`."""
    release.type(f"kubectl apply --filename - <<<{shlex.quote(json.dumps(POD))}")
    release.type("kubectl wait --for condition=Ready --timeout 400s pod/applications")


class Applications:
    """Each application registers once, subscribes and listens. It writes, reads and queries while the block runs."""

    def __init__(self, release: Release) -> None:
        self._release = release
        self._clients: dict[str, Client] = {}
        self.observed = Observations()
        self._heard: dict[str, str] = {}
        self._is_over = threading.Event()
        self._threads = [threading.Thread(target=self._use, args=(name,), daemon=True) for name in PROGRAMS]

    def __enter__(self) -> Self:
        start_pod(self._release)
        with ExitStack() as stack:
            stack.callback(self._stop)
            self._connect()
            for thread in self._threads:
                thread.start()
            self.take()  # first requests are slow
            stack.pop_all()
        return self

    def __exit__(self, *_exception: object) -> None:
        self._stop()

    def take(self) -> Observations:
        """Wait until each application has written again and heard of it. Return what happened since the last call."""
        now = time.time_ns()

        def list_silent() -> list[str]:
            return [name for name in PROGRAMS if int(self._heard.get(name, 0)) <= now]

        try:
            self._release.wait(lambda: not list_silent(), "a notification for each application", 3 * PATIENCE_S)
        except AssertionError as error:
            error.add_note("\n".join([f"none for {list_silent()}; the last failures:", *self.observed.failures[-10:]]))
            raise
        taken, self.observed = self.observed, Observations()
        return taken

    def _connect(self) -> None:
        login = f"CLIENT_USERNAME=nacos CLIENT_PASSWORD={shlex.quote(self._release.password)}"
        for name, program in PROGRAMS.items():
            script = f"""set -f; kubectl exec applications -- mkdir -p /tmp/{name}
                exec kubectl exec --stdin applications -- env HOME=/tmp/{name} {login} {program} "$0" /tmp/{name}"""
            server = f"nacos-core.{self._release.namespace}:8848"
            command = self._release.command(script)
            self._clients[name] = Client(ClientKind(name, (), list), command, server, self._release.folder / name)
        for name, client in self._clients.items():
            assert client.wait_ready().register(SERVICE, instance(PORTS[name]))
        for name, client in self._clients.items():
            self._release.wait(lambda each=client: not _missing(each.instances(SERVICE)), "all instances")
            client.subscribe(SERVICE)
            client.listen(name)

    def _stop(self) -> None:
        self._is_over.set()
        for thread in filter(threading.Thread.is_alive, self._threads):
            thread.join(PATIENCE_S)
        for client in self._clients.values():
            client.close()

    def _use(self, name: str) -> None:
        client, first_attempt = self._clients[name], None
        while not self._is_over.wait(STEP_S):
            first_attempt = first_attempt or time.monotonic()
            content = str(time.time_ns())
            if self._expect(name, True, "publish", data_id=name, content=content):
                pauses = self.observed.longest_pause_s
                pauses[name] = max(pauses[name], time.monotonic() - first_attempt)
                first_attempt = None
                self._expect(name, content, "get", data_id=name)
                if name == "python-3":
                    self._check_listening(name, content)
            listed = self._call(name, "instances", service=SERVICE)
            if not isinstance(listed, ClientError):
                self._check_list(f"a query of {name}", listed)
            for _, event in client.take_events():
                if event["event"] == "instances":
                    self._check_list(f"a push to {name}", event["instances"])
                elif event["event"] == "config" and event["content"]:
                    self._heard[name] = event["content"]

    def _check_listening(self, name: str, content: str) -> None:
        """Count it as a failure if the client proves that it listens no more. No server can mend that fault of it."""
        with suppress(ClientError):
            if self._clients[name].call("has_cancelled_listening"):
                self.observed.failures.append(f"{time.strftime('%X')} {name} has cancelled its own listening")
                self.observed.excused.add(name)
                self._heard[name] = content  # `take` would wait in vain

    def _expect(self, name: str, expected: object, op: str, **fields: str) -> bool:
        result = self._call(name, op, **fields)
        if result != expected and not isinstance(result, ClientError):
            self.observed.failures.append(f"{time.strftime('%X')} {op} of {name} gave {result!r}, not {expected!r}")
        return result == expected

    def _call(self, name: str, op: str, **fields: str) -> Any:
        self.observed.requests += 1
        try:
            return self._clients[name].call(op, group="DEFAULT_GROUP", **fields)
        except ClientError as error:
            self.observed.failures.append(f"{time.strftime('%X')} {op} of {name}: {str(error)[:300]}")
            return error

    def _check_list(self, source: str, instances: list[dict[str, Any]]) -> None:
        if missing := _missing(instances):
            self.observed.short_lists.append(f"{time.strftime('%X')} {source} lacked {', '.join(missing)}")


def _missing(instances: list[dict[str, Any]]) -> list[str]:
    listed = {each["port"] for each in instances if each["healthy"]}
    return [name for name, port in PORTS.items() if port not in listed]
