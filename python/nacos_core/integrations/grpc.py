"""Calls by service name with grpcio (docs/reference/python.md).

Python cannot give gRPC a resolver or a balancer. So each instance has its own channel, and each call chooses one. It
connects before it sends, because a status does not tell whether a call has reached its instance.
"""

import asyncio
import inspect
import threading
import weakref
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple, Self

import grpc

from nacos_core.client import Client, hooks
from nacos_core.client.blocking import BlockingClient
from nacos_core.client.choice import Address
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.errors import SettingsError
from nacos_core.integrations.balancing import Call
from nacos_core.integrations.grpc_channels import Attempt, Channels, Deadline
from nacos_core.integrations.grpc_channels import NoInstance as NoInstance
from nacos_core.integrations.grpc_failed_call import FailedCall
from nacos_core.integrations.grpc_links import ProbedLink, WatchedLink

_READY: Final = grpc.ChannelConnectivity.READY
_SETTLED: Final = (_READY, grpc.ChannelConnectivity.TRANSIENT_FAILURE, grpc.ChannelConnectivity.SHUTDOWN)
_CLOSE_SECONDS: Final = 1.0


class _Method(NamedTuple):
    kind: str
    """The function of a channel that creates it, such as ``unary_stream``."""
    name: str
    serialize: Any
    deserialize: Any

    def on(self, channel: Any) -> Any:
        return getattr(channel, self.kind)(self.name, self.serialize, self.deserialize)


def _declare(kind: str) -> Any:
    def create(
        self: Any,
        method: str,
        request_serializer: Any = None,
        response_deserializer: Any = None,
        _registered_method: bool = False,
    ) -> Any:
        return self._create(_Method(kind, method, request_serializer, response_deserializer))

    return create


class _Methods:
    """The functions with which stubs create their methods."""

    unary_unary, unary_stream = _declare("unary_unary"), _declare("unary_stream")
    stream_unary, stream_stream = _declare("stream_unary"), _declare("stream_stream")


class _BlockingChannels(Channels):
    def _open_link(self, address: Address, is_secure: bool) -> WatchedLink | ProbedLink:
        channel = self._open_channel(grpc, address, is_secure)
        if hooks.is_patched() or hooks.is_master_of_uwsgi():
            return ProbedLink(channel, address)
        _watching.add(self)
        return WatchedLink(channel)

    def _is_spent(self, link: WatchedLink | ProbedLink) -> bool:
        return link.is_spent


def _close_links(links: Iterable[WatchedLink | ProbedLink]) -> None:
    """Close them together. Each waits 200 ms for its subscription, by a wall clock that a test may have set ahead."""
    closing = [threading.Thread(target=each.close, daemon=True) for each in links]
    deadline = Deadline(_CLOSE_SECONDS)
    for each in closing:
        each.start()
    for each in closing:
        each.join(deadline.rest_seconds)


def _end_subscriptions() -> None:
    """A fork while a subscription waits inside gRPC would leave the child without a working gRPC."""
    _close_links([link for each in list(_watching) for link in each.take_idle()])


_watching: Final = weakref.WeakSet[_BlockingChannels]()
hooks.before_fork.append(_end_subscriptions)


class ServiceChannel(_Methods, grpc.Channel):
    """A channel for the stubs of grpcio that sends each call to an instance of a service.

    Args:
        group, prefer_cluster, metadata, attempts: as for ``Balancer``.
        repeatable: names of unary methods that may run twice, such as ``GetPrice``. They are also retried after
            ``UNAVAILABLE``. All calls are retried if no connection can be made.
        credentials: use TLS with all instances. None: only with those that are marked ``secure``.
        options: those of gRPC, for the channel to each instance.
    """

    def __init__(
        self,
        client: BlockingClient,
        service: str,
        *,
        group: str = DEFAULT_GROUP,
        prefer_cluster: str | None = None,
        metadata: Mapping[str, str] | None = None,
        attempts: int = 3,
        repeatable: Collection[str] = (),
        credentials: grpc.ChannelCredentials | None = None,
        options: Sequence[tuple[str, Any]] = (),
    ) -> None:
        choice = {"group": group, "prefer_cluster": prefer_cluster, "metadata": metadata, "attempts": attempts}
        self._channels = _BlockingChannels(client, service, repeatable, credentials, options, **choice)

    def subscribe(self, callback: Any, try_to_connect: bool = False) -> None:
        """Report ``READY``, because each call connects by itself."""
        callback(_READY)

    def unsubscribe(self, callback: Any) -> None:
        """Do nothing, because the state never changes."""

    def close(self) -> None:
        """Close the connections to instances. The Nacos client stays open."""
        _close_links(self._channels.take_all())

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _create(self, method: _Method) -> _Callable:
        return (_Callable if method.kind.startswith("unary") else _UploadCallable)(self._channels, method)


class _Callable:
    """A method of a blocking stub."""

    def __init__(self, channels: Channels, method: _Method) -> None:
        self._channels, self._method = channels, method

    def __call__(self, request: Any, timeout: float | None = None, *more: Any, **named: Any) -> Any:
        if self._method.kind.endswith("_stream"):
            return self._begin("__call__", request, Deadline(timeout), *more, **named)
        return self._finish("__call__", request, Deadline(timeout), *more, **named)

    def future(self, request: Any, timeout: float | None = None, *more: Any, **named: Any) -> Any:
        return self._begin("future", request, Deadline(timeout), *more, **named)

    def with_call(self, request: Any, timeout: float | None = None, *more: Any, **named: Any) -> Any:
        return self._finish("with_call", request, Deadline(timeout), *more, **named)

    def _finish(self, form: str, request: Any, deadline: Deadline, *more: Any, **named: Any) -> Any:
        call = self._channels.prepare(self._method.name, can_resend=self._method.kind == "unary_unary")
        call.find()
        while True:
            attempt = self._connect(call, deadline)
            try:
                send = getattr(self._method.on(attempt.link.channel), form)
                result = send(request, deadline.rest_seconds, *more, **named)
            except grpc.RpcError as error:
                if not attempt.retry_after(error.code()):
                    raise
            else:
                attempt.retry_after(grpc.StatusCode.OK)
                return result
            finally:
                attempt.end()

    def _begin(self, form: str, request: Any, deadline: Deadline, *more: Any, **named: Any) -> Any:
        call = self._channels.prepare(self._method.name, can_resend=False)
        try:
            call.find()
        except NoInstance as failed:  # as in gRPC, a future or a stream fails only when it is read
            return failed
        attempt = self._connect(call, deadline)
        try:
            send = getattr(self._method.on(attempt.link.channel), form)
            running = send(request, deadline.rest_seconds, *more, **named)
        except BaseException:
            attempt.end()
            raise
        if not hasattr(running, "add_callback"):  # a tracer may return only the responses
            running = _relay(running, attempt)
            weakref.finalize(running, attempt.end)
            return running
        find = weakref.ref(running)  # a reference to the call would keep an abandoned stream from being cancelled

        def note_end() -> None:
            attempt.retry_after(grpc.StatusCode.CANCELLED if (ended := find()) is None else ended.code())

        if not running.add_callback(note_end):
            note_end()
        return running

    def _connect(self, call: Call, deadline: Deadline) -> Attempt:
        while True:
            attempt = self._channels.borrow(call)
            if attempt.link.connect(deadline.connect_seconds) or not attempt.retry_unconnected():
                return attempt


class _UploadCallable(_Callable):
    """A method that takes a stream of requests. Callers may name that argument."""

    def __call__(self, request_iterator: Any, *more: Any, **named: Any) -> Any:  # type: ignore[override]
        return super().__call__(request_iterator, *more, **named)

    def future(self, request_iterator: Any, *more: Any, **named: Any) -> Any:  # type: ignore[override]
        return super().future(request_iterator, *more, **named)

    def with_call(self, request_iterator: Any, *more: Any, **named: Any) -> Any:  # type: ignore[override]
        return super().with_call(request_iterator, *more, **named)


def _relay(responses: Iterator[Any], attempt: Attempt) -> Iterator[Any]:
    try:
        yield from responses
    except grpc.RpcError as error:
        attempt.retry_after(error.code())
        raise
    attempt.retry_after(grpc.StatusCode.OK)


class _AsyncChannels(Channels):
    def __init__(self, *arguments: Any, **choice: Any) -> None:
        super().__init__(*arguments, **choice)
        self.tasks: set[asyncio.Task[Any]] = set()

    def run(self, work: Any) -> None:
        self.tasks.add(task := asyncio.create_task(work))
        task.add_done_callback(self.tasks.discard)

    def _open_link(self, address: Address, is_secure: bool) -> Any:
        return self._open_channel(grpc.aio, address, is_secure)

    def _close(self, link: grpc.aio.Channel) -> None:
        self.run(link.close())


class AsyncServiceChannel(_Methods, grpc.aio.Channel):
    """The same for ``grpc.aio``, in the event loop of its first call. The client may be blocking or asynchronous.

    Args:
        interceptors: as for a channel of ``grpc.aio``. They get each call once, whatever the number of its attempts.
    """

    def __init__(
        self,
        client: BlockingClient | Client,
        service: str,
        *,
        group: str = DEFAULT_GROUP,
        prefer_cluster: str | None = None,
        metadata: Mapping[str, str] | None = None,
        attempts: int = 3,
        repeatable: Collection[str] = (),
        credentials: grpc.ChannelCredentials | None = None,
        options: Sequence[tuple[str, Any]] = (),
        interceptors: Sequence[grpc.aio.ClientInterceptor] | None = None,
    ) -> None:
        choice = {"group": group, "prefer_cluster": prefer_cluster, "metadata": metadata, "attempts": attempts}
        self._channels = _AsyncChannels(client, service, repeatable, credentials, options, **choice)
        self._interceptors = list(interceptors or ())
        for each in self._interceptors:
            if not isinstance(each, grpc.aio.ClientInterceptor):
                raise SettingsError(f"interceptors must be those of grpc.aio, got {type(each).__name__}")
        self._methods: dict[_Method, Any] = {}
        self._fronts: list[Any] = []

    def get_state(self, try_to_connect: bool = False) -> grpc.ChannelConnectivity:
        """Return ``READY``, because each call connects by itself."""
        return _READY

    async def wait_for_state_change(self, last_observed_state: grpc.ChannelConnectivity) -> None:
        """Wait until the state is another one than the given."""
        if last_observed_state is _READY:
            await asyncio.Event().wait()

    async def channel_ready(self) -> None:
        """Return at once."""

    async def close(self, grace: float | None = None) -> None:
        """Close the connections to instances. The Nacos client stays open."""
        await asyncio.gather(*(each.close(grace) for each in self._channels.take_all()))
        await asyncio.gather(*(each.close() for each in self._fronts), *self._channels.tasks)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def _create(self, method: _Method) -> Any:
        return lambda *arguments, **named: self._bind(method)(*arguments, **named)  # at import there is no loop yet

    def _bind(self, method: _Method) -> Any:
        """Return a method of a channel that never connects. Its interceptor gives gRPC's own objects to the caller."""
        if method not in self._methods:

            async def intercept(_: object, continuation: object, details: Any, request: Any) -> Any:
                return await self._send(method, details, request)

            base = getattr(grpc.aio, f"{method.kind.title().replace('_', '')}ClientInterceptor")
            interceptor = type("Interceptor", (base,), {f"intercept_{method.kind}": intercept})()
            interceptors = [*self._interceptors, interceptor]
            # A tracer wraps this function. It traces the channels to the instances, and would add its headers twice.
            open_untraced = inspect.unwrap(grpc.aio.insecure_channel)
            self._fronts.append(open_untraced("unused.invalid", interceptors=interceptors))
            self._methods[method] = method.on(self._fronts[-1])
        return self._methods[method]

    async def _send(self, method: _Method, details: Any, request: Any) -> Any:
        deadline, is_unary = Deadline(details.timeout), method.kind == "unary_unary"
        if isinstance(name := details.method, bytes):  # an interceptor may have changed it
            name = name.decode()
        method = method._replace(name=name)
        named = {name: getattr(details, name) for name in ("credentials", "wait_for_ready")}
        call = self._channels.prepare(method.name, can_resend=is_unary)
        try:
            await call.find_async()
        except NoInstance as error:
            return FailedCall(error)
        while True:
            attempt, running = self._channels.borrow(call), None
            try:
                if not await _connect(attempt.link, deadline) and attempt.retry_unconnected():
                    continue
                metadata = grpc.aio.Metadata(*(details.metadata or ()))  # a tracer adds to the object that it gets
                running = method.on(attempt.link)(request, timeout=deadline.rest_seconds, metadata=metadata, **named)
                if not is_unary:
                    self._channels.run(_follow(running, attempt))
                    return running
                code = await running.code()
            except BaseException:
                if running is not None:
                    running.cancel()
                attempt.end()
                raise
            if not attempt.retry_after(code):
                return running


async def _connect(channel: Any, deadline: Deadline) -> bool:
    if channel.get_state() is not _READY:
        try:
            async with asyncio.timeout(deadline.connect_seconds):
                while (state := channel.get_state(try_to_connect=True)) not in _SETTLED:
                    await channel.wait_for_state_change(state)
        except TimeoutError:
            return False
    return channel.get_state() is _READY


async def _follow(running: Any, attempt: Attempt) -> None:
    attempt.retry_after(await running.code())
