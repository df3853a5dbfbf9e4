"""Realistic clients of service discovery: providers that change servers after a failure, and consumers that record all
pushes."""

import http.client
import itertools
import threading
import time
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Sequence
from contextlib import closing
from typing import Protocol, Self

from support.patience import PATIENCE_S
from support.wire.client import Closed, GrpcAnswer, GrpcConnection, ask_http, call_http

SERVICE = "orders"
KEY = {"namespace": "public", "serviceName": SERVICE, "groupName": "DEFAULT_GROUP"}
INSTANCE = "/nacos/v1/ns/instance"
LOOK_S = 0.05
ALIVE_S = 1.0
"""Interval at which a provider checks its connection."""
BEAT_S = 1.0
LOST = (OSError, Closed, TimeoutError, AssertionError)


class Server(Protocol):
    """The address of a node."""

    host: str
    port: int
    grpc_port: int


def instance(ip: str) -> dict[str, object]:
    return {"ip": ip, "port": 80, "weight": 1.0, "healthy": True, "enabled": True, "ephemeral": True}


def register(connection: GrpcConnection, *ips: str) -> None:
    request = {**KEY, "type": "batchRegisterInstance", "instances": [instance(ip) for ip in ips]}
    answer = connection.call("BatchInstanceRequest", request)
    assert answer.body["resultCode"] == 200, answer


def listed(node: Server) -> list[str]:
    answer = call_http(node.port, "GET", f"{INSTANCE}/list", {"serviceName": SERVICE}, host=node.host)
    return sorted(host["ip"] for host in answer.json["hosts"])


class _Task(ABC):
    """A task in a thread that runs while the block runs. Its error is raised at the end of the block."""

    def __init__(self) -> None:
        self._is_over = threading.Event()
        self._thread = threading.Thread(target=self._run_and_keep, daemon=True)
        self._error: BaseException | None = None

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *exception: object) -> None:
        self._is_over.set()
        self._thread.join(PATIENCE_S)
        if self._error is not None and exception[0] is None:
            raise self._error

    def _run_and_keep(self) -> None:
        try:
            self.run()
        except BaseException as error:
            self._error = error

    @abstractmethod
    def run(self) -> None:
        """Run until ``_is_over`` is set."""


class Consumer(_Task):
    """Subscribes at one node over gRPC until the node closes the connection."""

    def __init__(self, node: Server) -> None:
        super().__init__()
        self.told: list[tuple[str, ...]] = []
        """All received instance lists in order, starting with the response to the subscription."""
        self.has_ended = False
        self._connection = GrpcConnection(node.grpc_port, node.host)
        self._connection.set_up()
        answer = self._connection.call("SubscribeServiceRequest", {**KEY, "subscribe": True, "clusters": ""})
        self._record(answer)

    def run(self) -> None:
        try:
            while not self._is_over.is_set():
                self._connection.process_events(LOOK_S)
                self._read_pushes()
        except Closed:
            self._read_pushes()
            self.has_ended = True
        finally:
            self._connection.close()

    def _read_pushes(self) -> None:
        for push in self._connection.pushes:
            if push.kind == "NotifySubscriberRequest":
                self._record(push)
        self._connection.pushes.clear()

    def _record(self, message: GrpcAnswer) -> None:
        self.told.append(tuple(sorted(host["ip"] for host in message.body["serviceInfo"]["hosts"])))


class Reader(_Task):
    """Lists the instances at one node again and again."""

    def __init__(self, node: Server) -> None:
        super().__init__()
        self.seen: Counter[tuple[str, ...]] = Counter()
        """Number of answers by their addresses."""
        self.last: tuple[str, ...] = ()
        self._node = node

    def run(self) -> None:
        with closing(http.client.HTTPConnection(self._node.host, self._node.port, timeout=PATIENCE_S)) as connection:
            while not self._is_over.wait(0.001):
                answer = ask_http(connection, "GET", f"{INSTANCE}/list", {"serviceName": SERVICE})
                self.last = tuple(sorted(host["ip"] for host in answer.json["hosts"]))
                self.seen[self.last] += 1


class Provider(_Task):
    """Publishes over gRPC at one of its servers, and changes to the next one if it does not respond."""

    def __init__(self, ip: str, servers: Sequence[Server]) -> None:
        super().__init__()
        self.ip = ip
        self._servers = itertools.cycle(servers)
        self._registered = threading.Event()

    def __enter__(self) -> Self:
        super().__enter__()
        assert self._registered.wait(PATIENCE_S), "the provider could not register"
        return self

    def run(self) -> None:
        while not self._is_over.is_set():
            node = next(self._servers)
            try:
                with GrpcConnection(node.grpc_port, node.host) as connection:
                    connection.set_up()
                    register(connection, self.ip)
                    self._registered.set()
                    self._stay(connection)
            except LOST:
                self._is_over.wait(0.1)

    def _stay(self, connection: GrpcConnection) -> None:
        asked_at = time.monotonic()
        while not self._is_over.is_set():
            connection.process_events(LOOK_S)
            if time.monotonic() - asked_at >= ALIVE_S:
                asked_at = time.monotonic()
                assert connection.call("HealthCheckRequest", {}).body["resultCode"] == 200


class HttpProvider(_Task):
    """Registers and sends heartbeats over HTTP.

    It changes to the next server if one does not respond, and registers again if the server does not know it.
    """

    def __init__(self, ip: str, servers: Sequence[Server]) -> None:
        super().__init__()
        self.ip = ip
        self._servers = itertools.cycle(servers)
        self._registered = threading.Event()

    def __enter__(self) -> Self:
        super().__enter__()
        assert self._registered.wait(PATIENCE_S), "the provider could not register"
        return self

    def run(self) -> None:
        node = next(self._servers)
        while not self._is_over.is_set():
            try:
                self._beat(node)
            except LOST:
                node = next(self._servers)
                self._is_over.wait(0.1)
            else:
                self._is_over.wait(BEAT_S)

    def _beat(self, node: Server) -> None:
        name = {"serviceName": SERVICE, "ip": self.ip, "port": "80"}
        answer = call_http(node.port, "PUT", f"{INSTANCE}/beat", name, host=node.host, within_s=3)
        assert answer.status == 200, answer
        if answer.json["code"] == 20404:
            answer = call_http(node.port, "POST", INSTANCE, {**name, "ephemeral": "true"}, host=node.host, within_s=3)
            assert answer.text == "ok", answer
            self._registered.set()
