"""Applications in a simulated cluster that listen to one configuration, over gRPC or by long polling."""

import hashlib
import itertools
import json
import re
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import wraps
from inspect import signature
from typing import Any
from urllib.parse import urlencode

import trio
import trio.testing

from nacos_core.client.grpc_engine import GrpcEngine
from nacos_core.client.grpc_messages import Message
from nacos_core.features.changes.rollouts.state import Rollouts
from support.distro_nodes import NAMES, Nodes, play
from support.rollout_reasons import check_answer, check_stored

KEY = {"dataId": "app.txt", "groupName": "DEFAULT_GROUP"}
OLD = "old"
_LISTENED = {"dataId": "app.txt", "group": "DEFAULT_GROUP", "tenant": ""}
_ports = itertools.count(1)


class Crash(Exception):
    """The application ends."""


async def call_http(stream, method: str, path: str, form: dict, headers: str = "") -> tuple[int, str]:
    text = urlencode(form)
    target, body = (path, text) if method == "POST" else (f"{path}?{text}", "")
    head = f"{method} {target} HTTP/1.1\r\nHost: node\r\n{headers}"
    return await exchange(stream, head, "application/x-www-form-urlencoded", body.encode())


async def exchange(stream, head: str, type: str, body: bytes) -> tuple[int, str]:
    await stream.send_all(f"{head}Content-Length: {len(body)}\r\nContent-Type: {type}\r\n\r\n".encode() + body)
    data = b""
    while True:
        data += await _receive(stream)
        head, end, body = data.decode().partition("\r\n\r\n")
        if end and len(body.encode()) >= int(re.search(r"(?i)content-length: (\d+)", head)[1]):
            return int(head.split()[1]), body


async def _receive(stream) -> bytes:
    if data := await stream.receive_some():
        return bytes(data)
    raise trio.BrokenResourceError


class Application:
    """Its behaviour depends on the content: see `_take`. It connects again 0.2 s after it has lost its connection."""

    def __init__(self, fleet: Fleet, ip: str, member: str, *, polls: bool) -> None:
        self.ip, self.member, self.polls = ip, member, polls
        self.seen: list[str] = []
        self.is_fragile = True
        self.instance_ip = ""
        """Where it registers an instance when it connects over gRPC."""
        self.name, self.labels = "", {}
        self.verdict = ""
        """What it reports on each content except the first, which it applies; empty: it sends no reports."""
        self.is_frozen = False
        self._send_report: Callable[[bool], Awaitable[None]] | None = None
        self._fleet, self._life, self._run = fleet, trio.CancelScope(), trio.CancelScope()
        self._md5 = ""
        fleet.nursery.start_soon(self._live)

    def stop(self) -> None:
        self._life.cancel()

    async def end_in_order(self) -> None:
        await self._send_report(True)
        await trio.sleep(0.1)
        self.stop()

    def restart(self) -> None:
        self._run.cancel()

    async def _live(self) -> None:
        with self._life:
            while True:
                with trio.CancelScope() as self._run, suppress(Crash, trio.BrokenResourceError):
                    if self._fleet.is_ready(self.member):
                        async with self._fleet.connect(self.member, self.ip, grpc=not self.polls) as stream:
                            await (self._poll(stream) if self.polls else self._listen(stream))
                await trio.sleep(0.2)

    def _take(self, content: str) -> None:
        is_new = self.seen[-1:] != [content]
        self.seen += [content] * is_new
        if self.is_fragile:
            if content == "deaf":
                return
            if content == "exit":
                self.stop()
            if content in ("exit", "loop") or (content == "once" and is_new and not self.polls):
                raise Crash
            if content == "late" or (content == "once" and is_new):
                self._run.deadline = trio.current_time() + 0.3
        self._md5 = hashlib.md5(content.encode()).hexdigest() if content else ""

    async def _poll(self, stream) -> None:
        while True:
            status, content = await call_http(stream, "GET", "/nacos/v1/cs/configs", _LISTENED)
            self._take(content if status == 200 else "")
            form = {"Listening-Configs": f"app.txt\x02DEFAULT_GROUP\x02{self._md5}\x01"}
            await call_http(stream, "POST", "/nacos/v1/cs/configs/listener", form, "Long-Pulling-Timeout: 30000\r\n")
            await trio.sleep(0.5 if self.seen[-1] == "deaf" else 0)

    async def _listen(self, stream) -> None:
        engine = GrpcEngine("node:9848")
        pushes = engine.open_stream()
        engine.send(
            pushes, "ConnectionSetupRequest", {}, json.dumps({"labels": {"AppName": self.name} | self.labels}).encode()
        )

        def call(kind: str, body: dict) -> None:
            engine.call(kind, {}, json.dumps(body).encode())

        async def send_report(is_last: bool) -> None:
            outcome = self.verdict if len(self.seen) > 1 else "applied"
            call(
                "ConfigReportRequest",
                {"reports": [_LISTENED | {"md5": self._md5, "outcome": outcome}], "isLast": is_last},
            )
            await stream.send_all(engine.take_output())

        self._send_report = send_report
        if self.instance_ip:
            instance = {"ip": self.instance_ip, "port": 80}
            service = {"namespace": "public", "groupName": "DEFAULT_GROUP", "serviceName": "orders"}
            call("InstanceRequest", service | {"type": "registerInstance", "instance": instance})
        call("ConfigQueryRequest", _LISTENED)
        while True:
            if output := engine.take_output():
                await stream.send_all(output)
            if self.is_frozen:
                await trio.sleep_forever()
            for message in engine.feed(await _receive(stream)):
                if not isinstance(message, Message):
                    continue
                body = json.loads(message.body)
                if message.call == pushes:
                    answer = {"requestId": body.get("requestId"), "resultCode": 200}
                    engine.send(pushes, "AnyResponse", {}, json.dumps(answer).encode())
                if message.type == "ConfigChangeNotifyRequest":
                    call("ConfigQueryRequest", _LISTENED)
                elif message.type == "ConfigQueryResponse":
                    before = self._md5
                    self._take(body.get("content") or "")
                    # The official Python client reports a change only after its next notification.
                    contexts = [_LISTENED | {"md5": before if self.seen[-1] == "quiet" else self._md5}]
                    call("ConfigBatchListenRequest", {"listen": True, "configListenContexts": contexts})
                    if self.verdict:
                        await send_report(False)


class Fleet:
    """The applications, and a person at the API."""

    def __init__(self, nodes: Nodes, nursery: trio.Nursery) -> None:
        self.nodes, self.nursery = nodes, nursery
        self.applications: list[Application] = []

    @property
    def leader(self) -> str:
        return self.nodes[next(filter(self.is_ready, NAMES))].raft.leader_id

    def is_ready(self, name: str) -> bool:
        process = self.nodes.machines[name].process
        return process is not None and process.nursery is not None and process.node.is_serving

    def connect(self, name: str, ip: str, *, grpc: bool = False):
        ours, theirs = trio.testing.memory_stream_pair()
        process = self.nodes.machines[name].process

        async def serve() -> None:
            await process.node.serve_stream(theirs, grpc=grpc, remote_ip=ip, remote_port=next(_ports))

        process.nursery.start_soon(serve)
        return ours

    async def add(
        self, count: int = 20, *, polls: bool | None = None, ip: str = "", on=NAMES, **more: object
    ) -> list[Application]:
        """Start applications. By default every second one polls."""
        first = len(self.applications)
        for n in range(first, first + count):
            is_poller = n % 2 == 1 if polls is None else polls
            self.applications.append(Application(self, ip or f"10.0.0.{n + 1}", on[n % len(on)], polls=is_poller))
            vars(self.applications[-1]).update(more)
        await trio.sleep(0.5)
        return self.applications[first:]

    def having_seen(self, content: str) -> list[Application]:
        return [each for each in self.applications if content in each.seen]

    async def ask(self, method: str, path: str, api: str = "admin", **form: object) -> Any:
        """Return the result of a request to a follower, if one is ready."""
        name = max(filter(self.is_ready, NAMES), key=lambda name: name != self.leader)
        async with self.connect(name, "127.0.0.1") as stream:
            return json.loads((await call_http(stream, method, f"/nacos/v3/{api}/{path}", KEY | form))[1])

    async def send(self, path: str, body: str, **query: object) -> Any:
        """Return the result of a request with a body in JSON."""
        head = f"POST /nacos/v3/admin/{path}?{urlencode(query)} HTTP/1.1\r\nHost: node\r\n"
        async with self.connect(self.leader, "127.0.0.1") as stream:
            return json.loads((await exchange(stream, head, "application/json", body.encode()))[1])

    async def do(self, method: str, path: str, **form: object) -> Any:
        result = await self.ask(method, path, **form)
        assert result["code"] == 0, result
        return result["data"]

    async def start(self, content: str, **form: object) -> dict:
        return await self.do("POST", "cs/rollout", content=content, **{"pauseSeconds": 3} | form)

    async def status(self) -> dict:
        found = (await self.do("GET", "cs/rollout/list"))[0]
        for each in (found, *found["evidence"]["checks"]):
            check_answer(each)
        check_stored(self.nodes[next(filter(self.is_ready, NAMES))].state_machine[Rollouts])
        return found

    async def until(self, step: int = 99) -> dict:
        """Wait until the rollout has reached a step, or no longer runs."""
        with trio.fail_after(120):
            while (found := await self.status())["state"] == "running" and found["step"] < step:  # noqa: ASYNC110
                await trio.sleep(0.25)
        await trio.sleep(0.1)
        return found

    async def versions(self) -> tuple[str, list[str]]:
        """Return the formal content, and the names of the gray releases."""
        formal, releases = await self.do("GET", "cs/config"), await self.do("GET", "cs/config/gray/list")
        return formal["content"], [each["grayName"] for each in releases]


def with_fleet(story: Callable[[Fleet], Awaitable[None]], settings: dict[str, str]) -> None:
    """Run a story in a cluster whose configuration has the content `OLD`."""

    async def run(nodes: Nodes) -> None:
        async with trio.open_nursery() as nursery:
            fleet = Fleet(nodes, nursery)
            await trio.sleep(1)
            await fleet.do("POST", "cs/config", content=OLD)
            await story(fleet)
            nursery.cancel_scope.cancel()

    play(run, settings)


def story(tell: Callable[..., Awaitable[None]], **settings: str):
    """Run an async function with a `Fleet` as its first argument as a test."""

    @wraps(tell)
    def test(**arguments) -> None:
        with_fleet(lambda fleet: tell(fleet, **arguments), settings)

    test.__signature__ = signature(tell).replace(parameters=list(signature(tell).parameters.values())[1:])
    del test.__wrapped__
    return test
