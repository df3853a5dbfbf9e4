"""A core with clients in memory, and its pushes on the clock of trio. No socket and no thread is involved."""

import json
from contextlib import asynccontextmanager
from types import SimpleNamespace

import trio

from nacos_core import _core
from nacos_core.client.grpc_engine import GrpcEngine
from nacos_core.client.grpc_messages import Message
from nacos_core.features.naming.switches import Switches
from nacos_core.server.push.driver import Pushes
from support.wire import phrases

NO_LIMIT = 2**40


class Client:
    """A gRPC client. It acknowledges nothing by itself, and reads only while `reads` is set."""

    def __init__(self, world: World, ip: str) -> None:
        self._world, self._engine = world, GrpcEngine("node:9848")
        self.id = world.hub.connections.open(ip, 1, grpc=True, now_ms=world.now_ms())
        self.reads = True
        self.pushes: list[dict] = []
        """Each with the time of its arrival as `at`."""
        self.answers: dict[int, dict] = {}
        self.last_answer_type: str | None = None
        self._stream = self._engine.open_stream()
        self._engine.send(self._stream, "ConnectionSetupRequest", {}, b"{}")
        self.exchange()

    @property
    def times(self) -> list[float]:
        return [push["at"] for push in self.pushes]

    @property
    def lists(self) -> list[list[int]]:
        return [phrases.ports(push["serviceInfo"]["hosts"]) for push in self.pushes]

    @property
    def is_closed(self) -> bool:
        return self._world.hub.connections.wants_close(self.id)

    def start(self, kind: str, body: dict) -> int:
        return self._engine.call(kind, {}, json.dumps(body).encode())

    def call(self, kind: str, body: dict) -> dict | None:
        number = self.start(kind, body)
        self.exchange()
        self._world.process()
        return self.answers.pop(number, None)

    def acknowledge(self, code: int = 200) -> None:
        answer = {"requestId": self.pushes[-1]["requestId"], "resultCode": code}
        self._engine.send(self._stream, "AnyResponse", {}, json.dumps(answer).encode())
        self.exchange()
        self._world.process()

    def exchange(self) -> None:
        connections = self._world.hub.connections
        while True:
            sent = self._engine.take_output()
            for event in connections.feed(self.id, sent, self._world.now_ms()):
                if isinstance(event, _core.PushAcknowledged):
                    self._world.pushes.record_response(event)
            received = connections.take_output(self.id) if self.reads else b""
            if not sent and not received:
                return
            for message in self._engine.feed(received):
                if isinstance(message, Message) and message.call == self._stream:
                    self.pushes.append(json.loads(message.body) | {"at": self._world.now_ms() / 1000})
                elif isinstance(message, Message):
                    self.answers[message.call] = json.loads(message.body)
                    self.last_answer_type = message.type


class World:
    def __init__(self, **budgets: int) -> None:
        self.hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
        self.hub.set_ready(True)
        self.hub.connections.set_budgets(
            **dict.fromkeys(("output", "listeners", "subscriptions", "instances"), NO_LIMIT) | budgets
        )
        self.clients: list[Client] = []
        self._began, self._changed = trio.current_time(), []
        state = SimpleNamespace(
            switches=Switches(),
            has_changed_configs=True,
            take_changed_grays=list,
            take_changed_configs=self._take_changed,
        )
        self.pushes = Pushes(
            hub=self.hub,
            state_machine=state,
            wall_clock=self.now_ms,
            merge_seconds=0.1,
            udp_port=None,
            is_serving=lambda: True,
        )
        self._publisher = self.hub.naming.open_publisher()

    def now_ms(self) -> int:
        return round((trio.current_time() - self._began) * 1000)

    def connect(self, ip: str = "10.0.0.1") -> Client:
        self.clients.append(Client(self, ip))
        return self.clients[-1]

    def register(self, *ports: int, service: str = "orders") -> None:
        instances = json.dumps([phrases.instance(port) for port in ports]).encode()
        self.hub.naming.register(self._publisher, "public", phrases.GROUP, service, instances, self.now_ms())
        self.process()

    def publish(self, content: bytes, data_id: str = "a") -> None:
        self.hub.configs.put("public", phrases.GROUP, data_id, content, type="text", now_ms=self.now_ms())
        self._changed.append(("public", phrases.GROUP, data_id))
        self.process()

    def excesses(self) -> dict[str, tuple[int, str]]:
        """Return count and last address of each budget that was exceeded."""
        return {name: (count, last[0]) for name, count, last in self.hub.connections.excesses() if count}

    def process(self) -> None:
        self.pushes.process_events()
        self.flush()

    def flush(self) -> None:
        for client in self.clients:
            client.exchange()

    def _take_changed(self) -> list[tuple[str, str, str]]:
        taken, self._changed = self._changed, []
        return taken


@asynccontextmanager
async def open_world(**budgets: int):
    world = World(**budgets)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(world.pushes.run, world.flush)
        yield world
        nursery.cancel_scope.cancel()
