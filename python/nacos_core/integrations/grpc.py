"""Calls by service name with grpcio (docs/reference/python.md).

Python cannot give gRPC a resolver or a balancer. So each instance has its own channel, and each call chooses one. It
connects before it sends, because a status does not tell whether a call has reached its instance.
"""

import asyncio
from collections.abc import Collection, Mapping, Sequence
from typing import Any, Final, NamedTuple, Self

import grpc

from nacos_core.client import Client
from nacos_core.client.blocking import BlockingClient
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.integrations.balancing import Call
from nacos_core.integrations.grpc_channels import Attempt, Channels, Deadline
from nacos_core.integrations.grpc_channels import NoInstance as NoInstance
from nacos_core.system.clock import unfrozen_wall_clock

_READY: Final = grpc.ChannelConnectivity.READY
_SETTLED: Final = (_READY, grpc.ChannelConnectivity.TRANSIENT_FAILURE, grpc.ChannelConnectivity.SHUTDOWN)
_STATES: Final = {each.value[0]: each for each in grpc.ChannelConnectivity}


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
        self._channels = Channels(grpc, _close_idle, client, service, repeatable, credentials, options, **choice)

    def subscribe(self, callback: Any, try_to_connect: bool = False) -> None:
        """Report ``READY``, because each call connects by itself."""
        callback(_READY)

    def unsubscribe(self, callback: Any) -> None:
        """Do nothing, because the state never changes."""

    def close(self) -> None:
        """Close the connections to instances. The Nacos client stays open."""
        for each in self._channels.take_all():
            each.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _create(self, method: _Method) -> _Callable:
        return _Callable(self._channels, method)


class _Callable:
    """A method of a blocking stub."""

    def __init__(self, channels: Channels, method: _Method) -> None:
        self._channels, self._method = channels, method

    def __call__(self, request: Any, timeout: float | None = None, *more: Any, **named: Any) -> Any:
        if self._method.kind.endswith("_stream"):
            return self._begin("__call__", request, Deadline(timeout), *more, **named)
        return self.with_call(request, timeout, *more, **named)[0]

    def future(self, request: Any, timeout: float | None = None, *more: Any, **named: Any) -> Any:
        return self._begin("future", request, Deadline(timeout), *more, **named)

    def with_call(self, request: Any, timeout: float | None = None, *more: Any, **named: Any) -> Any:
        deadline = Deadline(timeout)
        call = self._channels.prepare(self._method.name, can_resend=self._method.kind == "unary_unary")
        call.find()
        while True:
            attempt = self._connect(call, deadline)
            try:
                result = self._method.on(attempt.channel).with_call(request, deadline.rest_seconds, *more, **named)
            except grpc.RpcError as error:
                is_unsure = self._method.kind != "unary_unary" or _read_state(attempt.channel) is _READY
                if not attempt.retry_after(error.code(), None if is_unsure else error.details()):
                    raise
            else:
                attempt.retry_after(grpc.StatusCode.OK)
                return result
            finally:
                attempt.end()

    def _begin(self, form: str, request: Any, deadline: Deadline, *more: Any, **named: Any) -> Any:
        call = self._channels.prepare(self._method.name, can_resend=False)
        call.find()
        attempt = self._connect(call, deadline)
        try:
            running = getattr(self._method.on(attempt.channel), form)(request, deadline.rest_seconds, *more, **named)
        except BaseException:
            attempt.end()
            raise
        state = running._state  # a reference to the call would keep an abandoned stream from being cancelled
        if not running.add_callback(lambda: attempt.retry_after(state.code)):
            attempt.retry_after(running.code())
        return running

    def _connect(self, call: Call, deadline: Deadline) -> Attempt:
        while True:
            attempt, connecting = self._channels.borrow(call), Deadline(deadline.connect_seconds)
            while (state := _read_state(attempt.channel, connects=True)) not in _SETTLED:
                if not (rest_seconds := connecting.rest_seconds):
                    break
                end = unfrozen_wall_clock()() / 1000 + rest_seconds
                attempt.channel._channel.watch_connectivity_state(state.value[0], end)
            if state is _READY or not attempt.retry_unconnected():
                return attempt


def _read_state(channel: Any, *, connects: bool = False) -> grpc.ChannelConnectivity:
    """Return the state of a blocking channel. The public way has a thread for each channel, and lags by 200 ms."""
    return _STATES[channel._channel.check_connectivity_state(connects)]


def _close_idle(channel: Any) -> None:
    """Let gRPC close a channel with its last reference. ``close`` would wait for the callback that may run here."""


class AsyncServiceChannel(_Methods, grpc.aio.Channel):
    """The same for ``grpc.aio``, in the event loop of its first call. The client may be blocking or asynchronous."""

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
    ) -> None:
        choice = {"group": group, "prefer_cluster": prefer_cluster, "metadata": metadata, "attempts": attempts}
        self._channels = Channels(
            grpc.aio, lambda each: self._run(each.close()), client, service, repeatable, credentials, options, **choice
        )
        self._tasks: set[asyncio.Task[Any]] = set()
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
        await asyncio.gather(*(each.close() for each in self._fronts), *self._tasks)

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
            self._fronts.append(grpc.aio.insecure_channel("unused.invalid", interceptors=[interceptor]))
            self._methods[method] = method.on(self._fronts[-1])
        return self._methods[method]

    async def _send(self, method: _Method, details: Any, request: Any) -> Any:
        deadline, is_unary = Deadline(details.timeout), method.kind == "unary_unary"
        named = {name: getattr(details, name) for name in ("metadata", "credentials", "wait_for_ready")}
        call = self._channels.prepare(method.name, can_resend=is_unary)
        await call.find_async()
        while True:
            attempt, running = self._channels.borrow(call), None
            try:
                if not await _connect(attempt.channel, deadline) and attempt.retry_unconnected():
                    continue
                running = method.on(attempt.channel)(request, timeout=deadline.rest_seconds, **named)
                if not is_unary:
                    self._run(_follow(running, attempt))
                    return running
                code, text = await running.code(), await running.details()
            except BaseException:
                if running is not None:
                    running.cancel()
                attempt.end()
                raise
            is_unsent = code is grpc.StatusCode.UNAVAILABLE and attempt.channel.get_state() is not _READY
            if not attempt.retry_after(code, text if is_unsent else None):
                return running

    def _run(self, work: Any) -> None:
        self._tasks.add(task := asyncio.create_task(work))
        task.add_done_callback(self._tasks.discard)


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
