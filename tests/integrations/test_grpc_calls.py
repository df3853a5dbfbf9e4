"""Calls by service name with grpcio, against a real node and real gRPC servers."""

import asyncio
import gc
import pickle
import socket
import subprocess
import sys
import threading
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from contextvars import copy_context
from typing import Any

import grpc
import pytest

import nacos_core
from nacos_core.integrations import grpc_channels
from nacos_core.integrations.balancing import selecting
from nacos_core.integrations.grpc import AsyncServiceChannel, NoInstance, ServiceChannel
from support.patience import PATIENCE_S, wait_until
from support.ports import closed_address

KINDS = ("unary_unary", "unary_stream", "stream_unary", "stream_stream")


class Provider:
    """Answers with its port and the requests."""

    def __init__(self) -> None:
        self.refusal, self.seen, self.released = "", [], threading.Event()
        self.meanwhile: Any = lambda: None
        self.server = grpc.server(ThreadPoolExecutor(4))
        handlers = {
            "unary_unary": lambda request, context: self.answer([request], context),
            "unary_stream": lambda request, context: self.stream([request], context),
            "stream_unary": self.answer,
            "stream_stream": self.stream,
        }
        named = {kind: getattr(grpc, f"{kind}_rpc_method_handler")(each) for kind, each in handlers.items()}
        self.server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("shop.Prices", named)])
        self.port = self.server.add_insecure_port("127.0.0.1:0")
        self.server.start()

    def answer(self, requests: Any, context: Any) -> bytes:
        self.seen.append(dict(context.invocation_metadata()).get("user"))
        self.meanwhile()
        if self.refusal:
            context.abort(grpc.StatusCode.UNAVAILABLE, self.refusal)
        return b"%d %s" % (self.port, b"".join(requests))

    def stream(self, requests: Any, context: Any) -> Iterator[bytes]:
        yield (answer := self.answer(requests, context))
        if answer.endswith(b"wait"):
            self.released.wait(PATIENCE_S)
            yield b"end"


class Shop:
    def __init__(self, is_async: bool, client: nacos_core.BlockingClient, stack: ExitStack) -> None:
        self.client, self._stack = client, stack
        self.runner = stack.enter_context(asyncio.Runner()) if is_async else None
        self.configure()

    def configure(self, **options: Any) -> None:
        async def open() -> AsyncServiceChannel:
            return AsyncServiceChannel(self.client, "prices", **options)

        if runner := self.runner:
            self.channel: Any = runner.run(open())
            self._stack.callback(lambda channel: runner.run(channel.close()), self.channel)
        else:
            self.channel = self._stack.enter_context(ServiceChannel(self.client, "prices", **options))

    def add(self, **fields: Any) -> Provider:
        provider = Provider()
        self._stack.callback(lambda: provider.server.stop(0).wait())
        self.client.naming.register("prices", "127.0.0.1", provider.port, **fields)
        return provider

    def begin(self, kind: str, text: str) -> Any:
        method = getattr(self.channel, kind)(f"/shop.Prices/{kind}", str.encode, bytes.decode, _registered_method=True)
        request = text if kind.startswith("unary") else iter(text)
        return method(request, timeout=PATIENCE_S, metadata=(("user", "ann"),))

    def call(self, kind: str = "unary_unary") -> int:
        """Return the port of the provider."""

        async def send() -> str:
            running = self.begin(kind, "tea")
            return await running if kind.endswith("unary") else "".join([each async for each in running])

        answer = self.runner.run(send(), context=copy_context()) if self.runner else None
        port, text = (answer or "".join(self.begin(kind, "tea"))).split()
        assert text == "tea"
        return int(port)


@pytest.fixture(params=["blocking", "aio"])
def shop(request: pytest.FixtureRequest, nacos_client: nacos_core.BlockingClient) -> Iterator[Shop]:
    with ExitStack() as stack:
        yield Shop(request.param == "aio", nacos_client, stack)


def test_calls_follow_weights_and_metadata(shop: Shop) -> None:
    old, new = shop.add(weight=9), shop.add(metadata={"version": "2"})
    counts = Counter(shop.call() for _ in range(200))
    assert counts[old.port] > 3 * counts[new.port] > 0
    with selecting("prices", {"version": "2"}):
        assert {shop.call(kind) for kind in KINDS * 3} == {new.port}
    assert set(new.seen) == {"ann"}


@pytest.mark.parametrize("kind", KINDS)
def test_failed_connect_is_retried_for_any_call(shop: Shop, kind: str) -> None:
    shop.client.naming.register("prices", "127.0.0.1", int(closed_address().rpartition(":")[2]), cluster="near")
    provider = shop.add()
    shop.configure(prefer_cluster="near")
    assert shop.call(kind) == provider.port


def test_silent_instance_leaves_time_for_another(shop: Shop, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(grpc_channels, "CONNECT_SECONDS", 0.2)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        shop.client.naming.register("prices", *silent.getsockname(), cluster="near")
        provider = shop.add()
        shop.configure(prefer_cluster="near")
        assert shop.call() == provider.port


@pytest.mark.parametrize("refusal", ["busy", "failed to connect to all addresses; of another service"])
def test_only_repeatable_methods_run_twice(shop: Shop, refusal: str) -> None:
    near, far = shop.add(cluster="near"), shop.add()
    near.refusal = refusal
    shop.configure(prefer_cluster="near")
    with pytest.raises(grpc.RpcError) as caught:
        shop.call()
    assert (caught.value.details(), far.seen) == (refusal, [])
    shop.configure(prefer_cluster="near", repeatable=["unary_unary"])
    assert [shop.call() for _ in range(8)] == [far.port] * 8
    assert len(near.seen) == 1 + 5


def test_call_runs_once_if_its_instance_stops_and_passes_on_an_error(shop: Shop) -> None:
    def is_unconnected() -> bool:
        (link,) = shop.channel._channels._open.values()
        return link.get_state() is not grpc.ChannelConnectivity.READY if shop.runner else link.is_spent

    near, far = shop.add(cluster="near"), shop.add()
    near.refusal = "failed to connect to all addresses; of another service"
    near.meanwhile = lambda: (near.server.stop(PATIENCE_S), wait_until(is_unconnected))
    shop.configure(prefer_cluster="near")
    with pytest.raises(grpc.RpcError, match="of another service"):
        shop.call()
    assert far.seen == []
    assert shop.call() == far.port, "a call that is not sent goes on"


def test_port_of_grpc_spring_is_used(shop: Shop) -> None:
    provider, http_port = shop.add(enabled=False), int(closed_address().rpartition(":")[2])
    shop.client.naming.register("prices", "127.0.0.1", http_port, metadata={"gRPC_port": str(provider.port)})
    assert shop.call() == provider.port


@pytest.mark.parametrize("kind", KINDS)
def test_without_instances_the_status_is_unavailable(shop: Shop, kind: str) -> None:
    with pytest.raises(NoInstance, match="service prices") as caught:
        shop.call(kind)
    assert pickle.loads(pickle.dumps(caught.value)).code() is grpc.StatusCode.UNAVAILABLE
    shop.add().server.stop(0).wait()
    with pytest.raises(grpc.RpcError, match="failed to connect"):
        shop.call(kind)


@pytest.mark.parametrize("kind", KINDS)
def test_interceptor_gets_no_instance_as_a_failed_call(shop: Shop, kind: str) -> None:
    def intercept(_: object, continuation: Any, details: Any, request: Any) -> Any:
        call = continuation(details, request)
        call.add_done_callback(lambda ended: seen.append((ended.code(), ended.done(), ended.cancelled())))
        return call

    async def intercept_async(_: object, continuation: Any, details: Any, request: Any) -> Any:
        call = await continuation(details, request)
        seen.append((await call.code(), call.done(), call.cancelled()))
        return call

    seen: list[object] = []
    base = getattr(grpc.aio if shop.runner else grpc, f"{kind.title().replace('_', '')}ClientInterceptor")
    passing = type("Passing", (base,), {f"intercept_{kind}": intercept_async if shop.runner else intercept})()
    if shop.runner:
        shop.configure(interceptors=[passing])
    else:
        own, shop.channel = shop.channel, grpc.intercept_channel(shop.channel, passing)
    with pytest.raises(NoInstance, match="service prices"):
        shop.call(kind)
    assert seen == [(grpc.StatusCode.UNAVAILABLE, True, False)]
    if not shop.runner:
        if kind.endswith("unary"):
            future = getattr(shop.channel, kind)("/shop.Prices/any").future(b"")
            assert (future.code(), type(future.exception())) == (grpc.StatusCode.UNAVAILABLE, NoInstance)
        shop.add()
        own.close()
        with pytest.raises(nacos_core.SettingsError, match="is closed"):
            shop.call(kind)


def test_stream_outlives_the_registration_of_its_instance(shop: Shop) -> None:
    old = shop.add()

    async def begin() -> Any:
        return aiter(shop.begin("unary_stream", "wait"))

    async def read_async() -> str:
        return await anext(stream, "")

    def read() -> str:
        return shop.runner.run(read_async()) if shop.runner else next(stream, "")

    stream = shop.runner.run(begin()) if shop.runner else shop.begin("unary_stream", "wait")
    assert read() == f"{old.port} wait"
    new = shop.add()
    shop.client.naming.deregister("prices", "127.0.0.1", old.port)
    assert shop.call() == new.port
    old.released.set()
    assert [read(), read()] == ["end", ""]
    wait_until(lambda: shop.call() and len(shop.channel._channels._open) == 1)


def test_futures_and_interceptors_work(nacos_client: nacos_core.BlockingClient) -> None:
    class Passing(grpc.UnaryUnaryClientInterceptor):
        def intercept_unary_unary(self, continuation: Any, details: Any, request: Any) -> Any:
            return continuation(details, request + b"!")

    with ExitStack() as stack:
        shop = Shop(False, nacos_client, stack)
        port = shop.add().port
        method = grpc.intercept_channel(shop.channel, Passing()).unary_unary("/shop.Prices/unary_unary")
        assert method(b"tea") == method.future(b"tea").result() == b"%d tea!" % port
        upload = shop.channel.stream_unary("/shop.Prices/stream_unary")
        assert upload(request_iterator=iter([b"t", b"ea"])) == b"%d tea" % port


@pytest.mark.parametrize("shop", ["aio"], indirect=True)
def test_asynchronous_interceptor_gets_a_call_once(shop: Shop) -> None:
    class Login(grpc.aio.UnaryUnaryClientInterceptor):
        async def intercept_unary_unary(self, continuation: Any, details: Any, request: Any) -> Any:
            seen.append(request)
            return await continuation(details._replace(metadata=grpc.aio.Metadata(("user", "bob"))), request)

    seen, near, far = [], shop.add(cluster="near"), shop.add()
    near.refusal = "busy"
    shop.configure(prefer_cluster="near", repeatable=["unary_unary"], interceptors=[Login()])
    assert (shop.call(), seen, near.seen, far.seen) == (far.port, ["tea"], ["bob"], ["bob"])
    with pytest.raises(nacos_core.SettingsError, match="interceptors"):
        shop.configure(interceptors=[Login])


@pytest.mark.parametrize("shop", ["blocking"], indirect=True)
def test_abandoned_channel_leaves_no_thread(shop: Shop) -> None:
    shop.add()
    before = set(threading.enumerate())
    assert ServiceChannel(shop.client, "prices").unary_unary("/shop.Prices/unary_unary")(b"tea")
    gc.collect()
    wait_until(lambda: all(each.name.startswith("ThreadPool") for each in set(threading.enumerate()) - before))


FORKING = """
import os, signal, sys, nacos_core
from nacos_core.integrations.grpc import ServiceChannel
client = nacos_core.connect(sys.argv[1], namespace=sys.argv[2])
method = ServiceChannel(client, "prices").unary_unary("/shop.Prices/unary_unary")
method(b"before")
if not (child := os.fork()):
    signal.alarm(30)
    print(method(b"child").decode(), flush=True)
    os._exit(0)
os.waitpid(child, 0)
print(method(b"parent").decode())
"""


@pytest.mark.parametrize("shop", ["blocking"], indirect=True)
def test_used_channel_works_after_a_fork(shop: Shop) -> None:
    """As under ``gunicorn --preload``, after a call during the import. The program ends with an open channel."""
    port, command = shop.add().port, [sys.executable, "-c", FORKING, shop.client.server, shop.client.namespace]
    assert subprocess.check_output(command, text=True, timeout=PATIENCE_S) == f"{port} child\n{port} parent\n"


UNDER_GEVENT = """
from gevent import monkey
monkey.patch_all()
import sys, time, grpc.experimental.gevent, nacos_core
from nacos_core.integrations.grpc import ServiceChannel
if sys.argv[2] == "True":
    grpc.experimental.gevent.init_gevent()
with nacos_core.connect(sys.argv[1], namespace=sys.argv[3]) as client:
    channel = ServiceChannel(client, "prices", prefer_cluster="near")
    for _ in range(2):
        print(channel.unary_unary("/shop.Prices/unary_unary")(b"tea").decode())
        time.sleep(0.01)
"""


@pytest.mark.thorough
@pytest.mark.parametrize("shop", ["blocking"], indirect=True)
@pytest.mark.parametrize("is_told", [False, True])
def test_calls_work_under_gevent(shop: Shop, is_told: bool) -> None:
    shop.client.naming.register("prices", "127.0.0.1", int(closed_address().rpartition(":")[2]), cluster="near")
    port = shop.add().port
    command = [sys.executable, "-c", UNDER_GEVENT, shop.client.server, str(is_told), shop.client.namespace]
    assert subprocess.check_output(command, text=True, timeout=PATIENCE_S) == f"{port} tea\n" * 2
