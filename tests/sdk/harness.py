"""Runs real SDKs: one small client program per SDK, controlled with lines of JSON.

A client program is started as `program host:port folder` and stores its logs and caches only in that folder. Those for
Java and Go accept several addresses, separated by commas. A program prints
`{"event": "ready"}` when its naming and configuration clients are connected. Then it reads one command per line from
standard input and replies to each with one line on standard output, in any order:

    {"id": 7, "op": "register", "service": "s", "group": "g", "instance": {...}}
    {"id": 7, "ok": true, "result": true}         or         {"id": 7, "ok": false, "error": "message of the SDK"}

It ends when its standard input ends. Standard output is only for replies and events; the harness shows standard error
if a test fails. Instances always have all fields: `{"ip", "port", "weight", "healthy", "enabled", "ephemeral",
"cluster", "metadata"}`.

Programs log in with `CLIENT_USERNAME` and `CLIENT_PASSWORD`. Those for Go, Java, Python and Node.js use the namespace
`CLIENT_NAMESPACE`, if these environment variables are set. All except Java 1.x use TLS with a certificate of their own
if `CLIENT_TLS` names a folder with `ca.pem`, `client.pem` and `client-key.pem`. With `CLIENT_USES_ENDPOINT`, the
programs for Java and Go get their servers from the given address. With `CLIENT_USES_ONE_PORT`, those for Go, Python
and Rust send gRPC to the port of that address. The one for Python calls itself `CLIENT_APPLICATION`.

| op | fields | result |
|---|---|---|
| register | service, group, instance | true, or false if the SDK reports a failure |
| batch_register | service, group, instances | the same |
| update | service, group, instance | the same; registers again if the SDK has no function for updates |
| deregister | service, group, instance | the same |
| batch_deregister | service, group, instances | the same |
| instances | service, group | all listed instances, from the server and not from a cache if the SDK has a choice |
| select_healthy | service, group | the healthy instances, selected by the SDK if it can |
| of_cluster | service, group, cluster | all listed instances of the cluster |
| select_one | service, group | a healthy instance, chosen by the SDK |
| services | group, page, page_size | {"count": n, "names": [...]} |
| subscribe | service, group | true; then `{"event": "instances", "service", "group", "instances"}` for every change |
| unsubscribe | service, group | true |
| server_is_up | | whether the SDK reports that the server is available |
| publish | data_id, group, content | true or false |
| publish_as | data_id, group, content, type | the same |
| publish_beta | data_id, group, content, ips | the same |
| publish_cas | data_id, group, content, md5 | the same; false (or an error) if the stored content has another MD5 |
| get | data_id, group | the content, or null if there is none |
| remove | data_id, group | true or false |
| listen | data_id, group | true; then `{"event": "config", "data_id", "group", "content"}`, content null when removed |
| get_and_listen | data_id, group | the content, or null; then as for listen |
| unlisten | data_id, group | true |
| search | data_id (a pattern), group | data ids |
| watch_services | pattern, group | keys of services; then `{"event": "watch", "name", "group", "change"}` for each |
| watch_configs | pattern, group | keys of configurations, `data_id+group+namespace`; then the same |
| unwatch_services, unwatch_configs | pattern, group | true |
| lock | key, held_ms | whether the lock was free |
| unlock | key | whether the lock was held |
"""

import contextlib
import fcntl
import hashlib
import json
import os
import shutil
import subprocess
import threading
import time
import uuid
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from support.patience import PATIENCE_S

HERE = Path(__file__).parent
GROUP = "DEFAULT_GROUP"
NOTIFY_TIMEOUT_S = 15.0
"""Far more than a push needs, but less than the timers that would hide a missing one: long polls end after 30 s, and
silent connections after 25 s. Tests with a virtual clock check the exact delays.
"""
CALL_TIMEOUT_S = PATIENCE_S
START_TIMEOUT_S = 2 * PATIENCE_S
PAUSE_S = 0.3
"""Pause between two changes of a configuration: the Go SDK drops a change while it handles the previous one."""

Instance = dict[str, Any]
Event = dict[str, Any]


class ClientError(Exception):
    """The SDK raised or reported an error; the message is that of the SDK."""


@dataclass(frozen=True)
class Allowance:
    """A longer timeout than usual, with the reason in the SDK."""

    seconds: float
    reason: str


@dataclass(frozen=True)
class ClientKind:
    """A released SDK and its capabilities."""

    name: str
    """Name in test ids, for example `python-3`."""
    toolchain: tuple[str, ...]
    """Commands that must be on PATH to build and run the client program."""
    build: Callable[[], list[str]]
    """Builds the client program if necessary and returns its command line."""
    lacks: Mapping[str, str] = field(default_factory=dict)
    """Unsupported operation → reason. Operations are those of the table above and these: `persistent` instances;
    `underscores` in cluster names; `empty_notifications` of an empty instance list; `creation_notifications` of the
    first content of an absent configuration; `removal_notifications` of a removed configuration; `tagged_releases`.
    A test with the mark `needs` is left out for an SDK that lacks one of the named operations.
    """
    removal_delay: Allowance = Allowance(NOTIFY_TIMEOUT_S, "")
    """Time from the kill of a client until subscribers are notified."""
    recovery_time: Allowance = Allowance(PATIENCE_S, "")
    """Time from the restart of the server until all registrations and listeners are restored."""
    victim_metadata: Mapping[str, str] = field(default_factory=dict)
    """Metadata for the instance of a client that a test kills: shorter timeouts, if the SDK sends beats."""

    @property
    def sends_beats(self) -> bool:
        """Whether the SDK sends beats, which also make an instance healthy that was registered as unhealthy."""
        return bool(self.victim_metadata)

    def missing_tools(self) -> list[str]:
        return [command for command in self.toolchain if shutil.which(command) is None]


def instance(port: int, **changes: Any) -> Instance:
    """Build an instance with all fields and the address 127.0.0.1."""
    whole: Instance = {
        "ip": "127.0.0.1",
        "port": port,
        "weight": 1.0,
        "healthy": True,
        "enabled": True,
        "ephemeral": True,
        "cluster": "DEFAULT",
        "metadata": {},
    }
    return whole | changes


def unique(stem: str) -> str:
    return f"{stem}-{uuid.uuid4().hex[:8]}"


def ports(instances: list[Instance]) -> list[int]:
    return sorted(each["port"] for each in instances)


class Client:
    """A running client program."""

    def __init__(
        self,
        kind: ClientKind,
        command: list[str],
        server: str,
        folder: Path,
        environment: Mapping[str, str] | None = None,
    ) -> None:
        self.kind = kind
        self._changed = threading.Condition()
        self._replies: dict[int, dict[str, Any]] = {}
        self._events: list[tuple[float, Event]] = []
        self._ended = False
        self._next_id = 0
        self._started = time.monotonic()
        self._folder = folder
        folder.mkdir(parents=True, exist_ok=True)
        with (folder / "stderr").open("wb") as stderr:
            self._process = subprocess.Popen(
                [*command, server, str(folder)],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=stderr,
                cwd=folder,
                env=client_environment(folder) | dict(environment or {}),
            )
        self._reader = threading.Thread(target=self._read, name=f"{kind.name} output", daemon=True)
        self._reader.start()

    def wait_ready(self) -> Client:
        """Wait until the program is ready and return the client."""
        self.wait_event(lambda event: event["event"] == "ready", self._started, START_TIMEOUT_S)
        return self

    def _read(self) -> None:
        assert self._process.stdout is not None
        for line in self._process.stdout:
            received = time.monotonic()
            try:
                message = json.loads(line)
            except ValueError:
                message = {"event": "noise", "line": line.decode(errors="replace")}
            with self._changed:
                if "event" in message:
                    self._events.append((received, message))
                else:
                    self._replies[message["id"]] = message
                self._changed.notify_all()
        with self._changed:
            self._ended = True
            self._changed.notify_all()

    def send(self, op: str, **fields: Any) -> int:
        """Send a command without waiting, and return its id; `answer` waits for the reply."""
        self._next_id += 1
        line = json.dumps({"id": self._next_id, "op": op, **fields}) + "\n"
        assert self._process.stdin is not None
        try:
            self._process.stdin.write(line.encode())
            self._process.stdin.flush()
        except BrokenPipeError as error:
            raise ClientError(f"the program has ended: {self.describe()}") from error
        return self._next_id

    def answer(self, number: int, within_s: float = CALL_TIMEOUT_S) -> Any:
        with self._changed:
            self._changed.wait_for(lambda: number in self._replies or self._ended, within_s)
            reply = self._replies.pop(number, None)
        if reply is None:
            raise ClientError(f"no answer within {within_s} s: {self.describe()}")
        if not reply["ok"]:
            raise ClientError(str(reply.get("error")))
        return reply.get("result")

    def call(self, op: str, **fields: Any) -> Any:
        return self.answer(self.send(op, **fields))

    def wait_event(self, matches: Callable[[Event], bool], since: float, within_s: float) -> float:
        """Return the time (monotonic) of the first matching event since `since`; wait until `within_s` seconds later.

        Raise AssertionError if there is no event.
        """

        def find() -> float | None:
            return next((received for received, event in self._events if since <= received and matches(event)), None)

        with self._changed:
            self._changed.wait_for(lambda: find() is not None or self._ended, since + within_s - time.monotonic())
            if (received := find()) is not None:
                return received
            last = [f"{received - since:+.3f} s: {event}" for received, event in self._events[-8:]]
        raise AssertionError(f"no matching event within {within_s} s; last events: {last}; {self.describe()}")

    def events(self, kind: str, since: float) -> list[Event]:
        """Return the events of this kind since `since`."""
        with self._changed:
            return [event for received, event in self._events if received >= since and event["event"] == kind]

    def take_events(self) -> list[tuple[float, Event]]:
        """Return the events with their times (monotonic), and forget them."""
        with self._changed:
            taken, self._events = self._events, []
        return taken

    @property
    def is_running(self) -> bool:
        return self._process.poll() is None

    @property
    def errors(self) -> str:
        """Return the standard error of the program, which has the log of a Java SDK."""
        return (self._folder / "stderr").read_text(errors="replace")

    def describe(self) -> str:
        errors = self.errors[-3000:]
        return f"{self.kind.name}, exit code {self._process.poll()}, standard error ends: {errors!r}"

    def send_signal(self, number: int) -> None:
        self._process.send_signal(number)

    def kill(self) -> None:
        """Kill the program with SIGKILL, so that it cannot deregister anything."""
        self._process.kill()
        self._reap()

    def close(self) -> None:
        """End the program by closing its standard input; kill it if it hangs."""
        assert self._process.stdin is not None
        with contextlib.suppress(BrokenPipeError):
            self._process.stdin.close()
        try:
            self._process.wait(NOTIFY_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            self._process.kill()
        self._reap()

    def _reap(self) -> None:
        self._process.wait(PATIENCE_S)
        self._reader.join(PATIENCE_S)
        for pipe in (self._process.stdin, self._process.stdout):
            assert pipe is not None
            with contextlib.suppress(BrokenPipeError):
                pipe.close()

    # The commands, as methods.

    def register(self, service: str, one: Instance, group: str = GROUP) -> Any:
        return self.call("register", service=service, group=group, instance=one)

    def batch_register(self, service: str, several: list[Instance], group: str = GROUP) -> Any:
        return self.call("batch_register", service=service, group=group, instances=several)

    def update(self, service: str, one: Instance, group: str = GROUP) -> Any:
        return self.call("update", service=service, group=group, instance=one)

    def batch_deregister(self, service: str, several: list[Instance], group: str = GROUP) -> Any:
        return self.call("batch_deregister", service=service, group=group, instances=several)

    def deregister(self, service: str, one: Instance, group: str = GROUP) -> Any:
        return self.call("deregister", service=service, group=group, instance=one)

    def instances(self, service: str, group: str = GROUP) -> list[Instance]:
        return list(self.call("instances", service=service, group=group))

    def select_healthy(self, service: str, group: str = GROUP) -> list[Instance]:
        return list(self.call("select_healthy", service=service, group=group))

    def of_cluster(self, service: str, cluster: str, group: str = GROUP) -> list[Instance]:
        return list(self.call("of_cluster", service=service, group=group, cluster=cluster))

    def select_one(self, service: str, group: str = GROUP) -> Instance:
        return dict(self.call("select_one", service=service, group=group))

    def services(self, group: str, page: int = 1, page_size: int = 100) -> dict[str, Any]:
        return dict(self.call("services", group=group, page=page, page_size=page_size))

    def subscribe(self, service: str, group: str = GROUP) -> Subscription:
        self.call("subscribe", service=service, group=group)
        return Subscription(self, service, group)

    def unsubscribe(self, service: str, group: str = GROUP) -> Any:
        return self.call("unsubscribe", service=service, group=group)

    def publish_as(self, data_id: str, content: str, type: str, group: str = GROUP) -> Any:
        return self.call("publish_as", data_id=data_id, group=group, content=content, type=type)

    def publish_beta(self, data_id: str, content: str, ips: str, group: str = GROUP) -> Any:
        return self.call("publish_beta", data_id=data_id, group=group, content=content, ips=ips)

    def publish(self, data_id: str, content: str, group: str = GROUP) -> Any:
        return self.call("publish", data_id=data_id, group=group, content=content)

    def publish_cas(self, data_id: str, content: str, md5: str, group: str = GROUP) -> Any:
        return self.call("publish_cas", data_id=data_id, group=group, content=content, md5=md5)

    def get(self, data_id: str, group: str = GROUP) -> str | None:
        content = self.call("get", data_id=data_id, group=group)
        return None if content is None else str(content)

    def remove(self, data_id: str, group: str = GROUP) -> Any:
        return self.call("remove", data_id=data_id, group=group)

    def listen(self, data_id: str, group: str = GROUP) -> Listener:
        self.call("listen", data_id=data_id, group=group)
        return Listener(self, data_id, group)

    def unlisten(self, data_id: str, group: str = GROUP) -> Any:
        return self.call("unlisten", data_id=data_id, group=group)

    def watch(self, what: str, pattern: str, group: str = GROUP) -> PatternWatch:
        """Watch a pattern; `what` is services or configs."""
        keys = self.call(f"watch_{what}", pattern=pattern, group=group)
        return PatternWatch(self, sorted(keys))

    def unwatch(self, what: str, pattern: str, group: str = GROUP) -> Any:
        return self.call(f"unwatch_{what}", pattern=pattern, group=group)

    def lock(self, key: str, held_ms: int = 60_000) -> Any:
        return self.call("lock", key=key, held_ms=held_ms)

    def unlock(self, key: str) -> Any:
        return self.call("unlock", key=key)


@dataclass(frozen=True)
class Subscription:
    """Events of a client about one service."""

    client: Client
    service: str
    group: str

    def wait_for(self, wanted: list[int], since: float, within_s: float = NOTIFY_TIMEOUT_S) -> float:
        """Wait for a list with exactly these ports within `within_s` seconds of `since`; return the seconds it took."""

        def matches(event: Event) -> bool:
            mine = event["event"] == "instances" and (event["service"], event["group"]) == (self.service, self.group)
            return mine and ports(event["instances"]) == sorted(wanted)

        return self.client.wait_event(matches, since, within_s) - since


@dataclass(frozen=True)
class PatternWatch:
    """Events of a client about a pattern."""

    client: Client
    keys: list[str]
    """Matching keys at the start of the watch."""

    def wait_for(self, change: str, name: str, since: float, within_s: float = NOTIFY_TIMEOUT_S) -> float:
        """Wait for this change within `within_s` seconds of `since`; return the seconds it took."""

        def matches(event: Event) -> bool:
            return event["event"] == "watch" and (event["name"], event["change"]) == (name, change)

        return self.client.wait_event(matches, since, within_s) - since


@dataclass(frozen=True)
class Listener:
    """Events of a client about one configuration."""

    client: Client
    data_id: str
    group: str

    def wait_for(self, content: str | None, since: float, within_s: float = NOTIFY_TIMEOUT_S) -> float:
        """Wait for this content within `within_s` seconds of `since`; return the seconds it took."""

        def matches(event: Event) -> bool:
            mine = event["event"] == "config" and (event["data_id"], event["group"]) == (self.data_id, self.group)
            return mine and event["content"] == content

        return self.client.wait_event(matches, since, within_s) - since


def client_environment(folder: Path) -> dict[str, str]:
    """Return the environment without proxies and settings of Python, Java and Node.js, and with `folder` as home."""
    dropped = ("PYTHONPATH", "PYTHONHOME", "VIRTUAL_ENV", "NODE_OPTIONS", "JAVA_TOOL_OPTIONS")
    kept = {
        name: value
        for name, value in os.environ.items()
        if name not in dropped and not name.lower().endswith("_proxy") and not name.lower().startswith("nacos")
    }
    return kept | {"HOME": str(folder), "TMPDIR": str(folder), "NO_PROXY": "127.0.0.1,localhost,::1"}


def build_if_changed(folder: Path, sources: list[Path], build: Callable[[], None]) -> None:
    """Call `build` unless it has succeeded with the same `sources`; their digest is stored in `folder`."""
    with locked(folder):
        _build_locked(folder, sources, build)


@contextlib.contextmanager
def locked(folder: Path) -> Iterator[None]:
    """Let only one process build in a folder: several pytest workers may need the same program."""
    folder.parent.mkdir(parents=True, exist_ok=True)
    with folder.with_name(f"{folder.name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def _build_locked(folder: Path, sources: list[Path], build: Callable[[], None]) -> None:
    digest = hashlib.sha256()
    for source in sources:
        digest.update(source.name.encode() + b"\0" + source.read_bytes() + b"\0")
    note = folder / ".built-from"
    if note.is_file() and note.read_text() == digest.hexdigest():
        return
    folder.mkdir(parents=True, exist_ok=True)
    note.unlink(missing_ok=True)
    build()
    note.write_text(digest.hexdigest())


def run(command: list[str], folder: Path, *, within_s: float = 480, **environment: str) -> None:
    """Run a build step; raise an error with its output if it fails."""
    done = subprocess.run(
        command,
        cwd=folder,
        env={name: value for name, value in os.environ.items() if name != "PYTHONPATH"} | environment,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        timeout=within_s,
        check=False,
    )
    if done.returncode:
        output = done.stdout.decode(errors="replace")[-6000:]
        raise RuntimeError(f"{' '.join(command)} ended with {done.returncode}:\n{output}")
