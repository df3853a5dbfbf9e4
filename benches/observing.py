"""Compare reads under `--auth observe` with those under `on`. It takes a few seconds; run `make build` first.

Only the core is timed. Sockets would cost the same in both modes, and so hide a part of the difference.
"""

import json
import statistics
import time

from nacos_core import _core
from nacos_core.client.grpc_engine import GrpcEngine
from nacos_core.features.config.commands import PublishConfig
from nacos_core.node.features import make_state_machine

PATH = "/nacos/v1/cs/configs"
CONTENT = b"x" * 1000
BATCH_COUNT = 32
ROUNDS_COUNT = 1000
CASES = {
    "on": (False, "permitted"),
    "observe": (True, "permitted"),
    "observe, right missing": (True, "forbidden"),
    "observe, no login": (True, ""),
}


class Reader:
    """A core with one configuration, and one connection that reads it."""

    def __init__(self, observes: bool, user: str, *, is_grpc: bool) -> None:
        routes = [("GET", PATH)] if observes else None
        hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=True, application_routes=routes)
        hub.access.configure(observes=observes, proxies=[], hidden_from_console=[])
        hub.access.set_role("permitted", [("r", "shop:*:*")])
        self._token = user * 16  # as long as a real one
        if user:
            hub.access.set_user(user, [user])
            hub.access.allow_token(self._token, user, 9)
        PublishConfig("shop", "G", "a", CONTENT, "text").apply(make_state_machine(hub, lambda: 1), 1, 1)
        hub.set_ready(True)
        self._connections, self._id = hub.connections, hub.connections.open("10.0.0.1", 1, grpc=is_grpc, now_ms=1)
        self._engine = GrpcEngine("node:9848") if is_grpc else None
        if self._engine:
            self._engine.send(self._engine.open_stream(), "ConnectionSetupRequest", {}, b"{}")
            for _ in range(2):
                self._connections.feed(self._id, self._engine.take_output(), 1)
                self._engine.feed(self._connections.take_output(self._id))

    def measure(self) -> float:
        """Return the reads per second of one batch."""
        requests = self._build_batch()
        began = time.perf_counter()
        events = self._connections.feed(self._id, requests, 1)
        answers = self._connections.take_output(self._id)
        seconds = time.perf_counter() - began
        if events or answers.count(CONTENT) != BATCH_COUNT:
            raise SystemExit("the core has not answered all reads by itself")
        if self._engine:
            self._engine.feed(answers)
        return BATCH_COUNT / seconds

    def _build_batch(self) -> bytes:
        if self._engine is None:
            target = f"{PATH}?tenant=shop&group=G&dataId=a&accessToken={self._token}"
            return f"GET {target} HTTP/1.1\r\nHost: h\r\nClient-AppName: cart\r\n\r\n".encode() * BATCH_COUNT
        body = json.dumps({"tenant": "shop", "group": "G", "dataId": "a"}).encode()
        for _ in range(BATCH_COUNT):
            self._engine.call("ConfigQueryRequest", {"accessToken": self._token, "Client-AppName": "cart"}, body)
        return self._engine.take_output()


def main() -> None:
    print("| Read of 1 KB | Per second | Of the rate under `on` |\n|---|---|---|")
    for protocol in ("HTTP", "gRPC"):
        readers = [Reader(*case, is_grpc=protocol == "gRPC") for case in CASES.values()]
        rounds = [[each.measure() for each in readers] for _ in range(ROUNDS_COUNT)]
        rates = [statistics.median(each) for each in zip(*rounds, strict=True)]
        for name, rate in zip(CASES, rates, strict=True):
            print(f"| {protocol}, {name} | {rate:,.0f} | {rate / rates[0]:.2f} |")


if __name__ == "__main__":
    main()
