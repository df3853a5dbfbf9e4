"""A program that uses each integration under a real tracer, and prints what that has recorded.

Tracers patch their libraries for good, so it is a process of its own: `traced_shop.py TRACER SERVER FOLDER`.
"""

import asyncio
import json
import socket
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from functools import partial

import aiohttp
import django
import grpc
import httpx
import httpx2
import sqlalchemy
import uvicorn
from django.conf import settings as django_settings
from fastapi import FastAPI, Request

import nacos_core
from nacos_core import integrations
from support.patience import wait_until

KINDS = ("unary_unary", "unary_stream", "stream_unary", "stream_stream")


class OpenTelemetry:
    header = "traceparent"

    def __init__(self):
        from opentelemetry import trace
        from opentelemetry.instrumentation import aiohttp_client, grpc, httpx, requests, sqlalchemy, sqlite3
        from opentelemetry.sdk.trace import TracerProvider, export
        from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

        provider, self._exporter = TracerProvider(), InMemorySpanExporter()
        provider.add_span_processor(export.SimpleSpanProcessor(self._exporter))
        trace.set_tracer_provider(provider)
        self._tracer = provider.get_tracer("shop")
        for each in (
            *(httpx.HTTPXClientInstrumentor, httpx.HTTPX2ClientInstrumentor, requests.RequestsInstrumentor),
            *(aiohttp_client.AioHttpClientInstrumentor, grpc.GrpcInstrumentorClient, grpc.GrpcAioInstrumentorClient),
            *(grpc.GrpcInstrumentorServer, sqlalchemy.SQLAlchemyInstrumentor, sqlite3.SQLite3Instrumentor),
        ):
            each().instrument()

    def add_app(self, app):
        from opentelemetry.instrumentation.fastapi import FastAPIInstrumentor

        FastAPIInstrumentor.instrument_app(app)

    @contextmanager
    def trace(self):
        with self._tracer.start_as_current_span("job") as span:
            yield f"{span.get_span_context().trace_id:032x}"

    def list_spans(self):
        """Return the trace of each span, and whether it is that of a client."""
        return [
            (f"{each.context.trace_id:032x}", each.kind.name == "CLIENT")
            for each in self._exporter.get_finished_spans()
        ]


class Sentry:
    header = "sentry-trace"

    def __init__(self):
        import sentry_sdk
        from sentry_sdk.integrations.grpc import GRPCIntegration

        class Keeping(sentry_sdk.Transport):
            def capture_envelope(self, envelope):
                spans.extend(
                    each for item in envelope.items if item.type == "span" for each in item.payload.json["items"]
                )

        self._sdk, self._spans = sentry_sdk, (spans := [])
        sentry_sdk.init(
            "http://key@127.0.0.9/1", transport=Keeping, traces_sample_rate=1, integrations=[GRPCIntegration()]
        )

    def add_app(self, app):
        """Sentry has patched its class."""

    @contextmanager
    def trace(self):
        self._sdk.new_trace()
        with self._sdk.start_span(name="job", parent_span=None) as span:
            yield span.trace_id

    def list_spans(self):
        self._sdk.flush()
        kinds = ("http.client", "grpc.client", "db")
        operations = (each["attributes"].get("sentry.op", {}).get("value", "") for each in self._spans)
        return [(each["trace_id"], kind.startswith(kinds)) for each, kind in zip(self._spans, operations, strict=False)]


TRACERS = {"OpenTelemetry": OpenTelemetry, "Sentry": Sentry}


def create_app(tracer):
    """Return an application for gunicorn, which answers with the traces of the requests that it has served."""
    app = FastAPI()

    @app.get("/")
    async def list_traces():
        return [trace_id for trace_id, _ in tracer.list_spans()]

    tracer.add_app(app)
    return app


def serve_http(client, tracer, stack):
    app = FastAPI()
    app.add_middleware(
        integrations.asgi.Registration,
        "web",
        client=client,
        ip="127.0.0.1",
        port=(listener := socket.create_server(("127.0.0.1", 0))).getsockname()[1],
        drain_seconds=0,
    )

    @app.get("/")
    async def echo(request: Request):
        return request.headers.get(tracer.header)

    tracer.add_app(app)
    server = uvicorn.Server(uvicorn.Config(app, log_level="warning"))
    (thread := threading.Thread(target=server.run, args=([listener],))).start()
    stack.callback(thread.join)
    stack.callback(setattr, server, "should_exit", True)


def serve_grpc(client, tracer, stack):
    def echo(_request, context):
        names = [name for name, _ in context.invocation_metadata()]
        if len(set(names)) < len(names):
            return f"repeated names in {names}".encode()
        if "fails-once" in names and not refused:
            refused.append(names)
            context.abort(grpc.StatusCode.UNAVAILABLE, "busy")
        return dict(context.invocation_metadata()).get(tracer.header, "none").encode()

    def stream(request, context):
        yield echo(request, context)

    server, refused = grpc.server(ThreadPoolExecutor(2)), []
    handlers = {
        each: getattr(grpc, f"{each}_rpc_method_handler")(echo if each.endswith("unary") else stream) for each in KINDS
    }
    server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("shop.Prices", handlers)])
    port, twin = (server.add_insecure_port("127.0.0.1:0") for _ in range(2))
    for each in (port, twin):
        client.naming.register("twins", "127.0.0.1", each)
    server.start()
    stack.callback(lambda: server.stop(0).wait())
    stack.enter_context(
        integrations.registration.Registered("prices", client=client, ip="127.0.0.1", port=port, drain_seconds=0)
    )


def list_calls(client, stack):
    """Yield names and functions. Each returns the header that its instance has received."""
    transport = integrations.httpx.ServiceTransport(client)
    channel = stack.enter_context(integrations.grpc.ServiceChannel(client, "prices"))

    def get(http):
        with http:
            return http.get("http://web/").text

    async def get_async(library):
        async with library.AsyncClient(transport=transport) as http:
            return (await http.get("http://web/")).text

    async def get_with_aiohttp():
        async with aiohttp.ClientSession(middlewares=[integrations.aiohttp.ServiceMiddleware(client)]) as http:
            return await (await http.get("http://web/")).text()

    def begin(channel, kind):
        return getattr(channel, kind)(f"/shop.Prices/{kind}", None, bytes.decode)(
            b"" if kind.startswith("unary") else iter([b""])
        )

    async def call_async(kind):
        async with integrations.grpc.AsyncServiceChannel(client, "prices") as channel:
            running = begin(channel, kind)
            return await running if kind.endswith("unary") else "".join([each async for each in running])

    async def repeat_async():
        metadata = grpc.aio.Metadata(("fails-once", "yes"))
        async with integrations.grpc.AsyncServiceChannel(client, "twins", repeatable=["unary_unary"]) as channel:
            answer = await channel.unary_unary("/shop.Prices/unary_unary", None, bytes.decode)(b"", metadata=metadata)
        assert list(metadata) == [("fails-once", "yes")]
        return answer

    for library in (httpx, httpx2):
        yield library.__name__, partial(get, library.Client(transport=transport))
        yield f"async {library.__name__}", partial(get_async, library)
    yield "requests", partial(get, integrations.requests.ServiceAdapter(client).session())
    yield "aiohttp", get_with_aiohttp
    yield "grpc future", lambda: channel.unary_unary("/shop.Prices/unary_unary").future(b"").result().decode()
    yield "grpc.aio retry", repeat_async
    for kind in KINDS:
        yield f"grpc {kind}", lambda kind=kind: "".join(begin(channel, kind))
        yield f"grpc.aio {kind}", partial(call_async, kind)


def list_queries(client, folder):
    """Yield names and functions. Each returns the name of its database, which has changed since the start."""
    from django.db import connection

    client.config.publish("db.yaml", "name: first")
    live = client.config.live("db.yaml", dict)
    engine = sqlalchemy.create_engine(f"sqlite:///{folder}/unused")
    integrations.sqlalchemy.follow(engine, live, lambda it: f"sqlite:///{folder}/{it['name']}")
    entry = integrations.django.follow(
        live, lambda it: {"ENGINE": "django.db.backends.sqlite3", "NAME": f"{folder}/{it['name']}"}
    )
    django_settings.configure(DATABASES={"default": entry})
    django.setup()

    def ask_django():
        django.db.close_old_connections()
        with connection.cursor() as cursor:
            cursor.execute("PRAGMA database_list")
            return cursor.fetchone()[2]

    def ask_sqlalchemy():
        with engine.connect() as opened:
            return opened.exec_driver_sql("PRAGMA database_list").one()[2]

    ask_django(), ask_sqlalchemy()
    client.config.publish("db.yaml", "name: second")
    wait_until(lambda: live.value["name"] == "second")
    yield from (("django", ask_django), ("sqlalchemy", ask_sqlalchemy))


def main(name, address, folder):
    tracer, results = TRACERS[name](), {}
    with nacos_core.connect(address) as client, ExitStack() as stack:
        serve_http(client, tracer, stack)
        serve_grpc(client, tracer, stack)
        wait_until(lambda: client.naming.select_one("web") and client.naming.select_one("prices"))
        for case, work in (*list_calls(client, stack), *list_queries(client, folder)):
            with tracer.trace() as trace_id:
                answer = asyncio.run(begun) if asyncio.iscoroutine(begun := work()) else begun
            results[case] = {"trace": trace_id, "answer": answer}
    spans = tracer.list_spans()
    print(json.dumps({case: each | {"spans": spans.count((each["trace"], True))} for case, each in results.items()}))


if __name__ == "__main__":
    main(*sys.argv[1:])
