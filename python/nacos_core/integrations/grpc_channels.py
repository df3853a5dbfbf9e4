"""What the blocking and the asynchronous channel to a service share: a channel for each instance, and the retries."""

import re
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Callable, Collection, Mapping, Sequence
from types import TracebackType
from typing import Any, Final, NoReturn, Self

import grpc

from nacos_core.client import Client
from nacos_core.client.blocking import BlockingClient
from nacos_core.client.choice import EMPTY, Address
from nacos_core.common.addresses import join_address
from nacos_core.errors import SettingsError
from nacos_core.integrations import balancing
from nacos_core.integrations.balancing import Balancer, Call, Failure
from nacos_core.integrations.targets import SECURE_KEY
from nacos_core.system.clock import monotonic_seconds

CONNECT_SECONDS: Final = 3.0
_OPTIONS: Final = {"grpc.enable_http_proxy": 0, "grpc.max_reconnect_backoff_ms": 1000}
"""By default, gRPC would try an instance that has restarted only after up to two minutes."""
_FAILURES: Final = {grpc.StatusCode.UNAVAILABLE: Failure.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED: Failure.SLOW}
_PORT_KEYS: Final = ("gRPC_port", "gRPC.port")
"""grpc-spring registers the HTTP port of an application, and puts that of gRPC into the metadata."""

_inherited: Final[list[Any]] = []
"""The channels of the parent process. Closing one would wait for threads that a forked process lacks."""

type Place = tuple[Address, int, bool]
"""An instance, its port for gRPC, and whether it is called with TLS."""


class NoInstance(balancing.NoInstance, grpc.aio.AioRpcError, grpc.Call, grpc.Future):  # type: ignore[misc,type-arg]
    """A service has no usable instance, or its instances are not known. Its code is ``UNAVAILABLE``.

    Like the errors of gRPC, it is also the failed call: interceptors use it as a future or a stream of responses.
    """

    def __init__(self, text: str) -> None:
        grpc.aio.AioRpcError.__init__(self, grpc.StatusCode.UNAVAILABLE, grpc.aio.Metadata(), grpc.aio.Metadata(), text)
        self.args = (text,)

    def __str__(self) -> str:
        return str(self.args[0])

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), self.args

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> NoReturn:
        raise self

    def result(self, timeout: float | None = None) -> NoReturn:
        """Raise this error."""
        raise self

    def exception(self, timeout: float | None = None) -> Self:
        """Return this error."""
        return self

    def traceback(self, timeout: float | None = None) -> TracebackType | None:
        """Return the traceback of this error."""
        return self.__traceback__

    def add_done_callback(self, fn: Callable[[Self], object]) -> None:
        """Call the function at once."""
        fn(self)

    def add_callback(self, callback: Callable[[], object]) -> bool:
        """Return False, because the call has ended."""
        return False

    def time_remaining(self) -> None:  # type: ignore[override]
        """Return None, because the call has ended."""

    def done(self) -> bool:
        """Return True."""
        return True

    def running(self) -> bool:
        """Return False, because the call has failed before its start."""
        return False

    is_active = cancel = cancelled = running


class Channels(Balancer, ABC):
    """The channels to the instances of one service. That of a departed instance closes after its last call."""

    _error_type = NoInstance

    def __init__(
        self,
        client: BlockingClient | Client,
        service: str,
        repeatable: Collection[str],
        credentials: grpc.ChannelCredentials | None,
        options: Sequence[tuple[str, Any]],
        **choice: Any,
    ) -> None:
        super().__init__(client, **choice)
        self._service = self._name(service)
        self._credentials = credentials
        self._repeatable = frozenset([repeatable] if isinstance(repeatable, str) else repeatable)
        self._options: Mapping[str, Any] = _OPTIONS | dict(options)
        self._open: dict[Place, Any] = {}
        self._busy = Counter[Place]()
        self._pool = EMPTY
        self._is_closed = False

    def prepare(self, method: str, *, can_resend: bool) -> Call:
        """Return a call of a method, which has no instance yet."""
        self._notice_fork(self._forget)
        is_repeatable = can_resend and not self._repeatable.isdisjoint((method, method.rpartition("/")[2]))
        return Call(self, self._service, method, is_repeatable)

    def borrow(self, call: Call) -> Attempt:
        """Return an attempt at the chosen instance. Its channel stays open until the attempt ends."""
        metadata = call.instance.metadata
        is_secure = self._credentials is not None or metadata.get(SECURE_KEY, "").lower() == "true"
        ports = (int(text) for key in _PORT_KEYS if re.fullmatch("[0-9]{1,5}", text := metadata.get(key, "")))
        port = next((each for each in ports if 0 < each < 65536), call.address[1])
        place = call.address, port, is_secure
        with self._lock:
            if self._is_closed:
                raise SettingsError(f"the channel to service {self._service.name} is closed")
            if place not in self._open or self._is_spent(self._open[place]):
                self._open[place] = self._open_link((call.address[0], port), is_secure)
            self._busy[place] += 1
            link, unused = self._open[place], []
            if call._pool is not self._pool:
                self._pool, unused = call._pool, self._take_unused(list(self._open), call._pool.addresses)
        for each in unused:
            self._close(each)
        return Attempt(self, call, place, link)

    def give_back(self, place: Place) -> None:
        """End an attempt."""
        with self._lock:
            self._busy[place] -= 1
            unused = self._take_unused([place], self._pool.addresses)
        for each in unused:
            self._close(each)

    def take_all(self) -> list[Any]:
        """Refuse further calls, and return the channels that must be closed."""
        self._notice_fork(self._forget)
        with self._lock:
            self._is_closed, channels, self._open = True, list(self._open.values()), {}
        return channels

    def take_idle(self) -> list[Any]:
        """Return the channels without a call, which must be closed. Later calls open new ones."""
        self._notice_fork(self._forget)
        with self._lock:
            return self._take_unused(list(self._open), ())

    def _take_unused(self, places: list[Place], listed: Collection[Address]) -> list[Any]:
        unused = [each for each in places if each[0] not in listed and not self._busy[each] and each in self._open]
        for each in unused:
            del self._busy[each]
        return [self._open.pop(each) for each in unused]

    @abstractmethod
    def _open_link(self, address: Address, is_secure: bool) -> Any:
        """Return the object through which attempts reach an instance."""

    def _is_spent(self, link: Any) -> bool:
        return False

    def _close(self, link: Any) -> None:
        """Close the link of a departed instance. gRPC closes a blocking channel with its last reference."""

    def _open_channel(self, library: Any, address: Address, is_secure: bool) -> Any:
        target, options = f"dns:///{join_address(*address)}", list(self._options.items())
        if is_secure:
            return library.secure_channel(target, self._credentials or grpc.ssl_channel_credentials(), options=options)
        return library.insecure_channel(target, options=options)

    def _forget(self) -> None:
        _inherited.extend(self._open.values())
        self._open, self._busy = {}, Counter()


class Attempt:
    """One attempt of a call, on the channel of an instance."""

    def __init__(self, channels: Channels, call: Call, place: Place, link: Any) -> None:
        self._channels, self._call, self._place, self.link = channels, call, place, link
        self._is_last = self._has_ended = False

    def retry_unconnected(self) -> bool:
        """Note that there is no connection. If False, send the call anyway, so that gRPC reports the error or waits."""
        self._is_last = not self._call.retry_after(Failure.NOT_SENT)
        if not self._is_last:
            self.end()
        return not self._is_last

    def retry_after(self, code: grpc.StatusCode) -> bool:
        """Note the status. Return whether to send the call again.

        No status shows that a call was not sent: an instance may pass on the error of another service.
        """
        self.end()
        if (failure := _FAILURES.get(code)) is None:
            if code is not grpc.StatusCode.CANCELLED:
                self._call.succeed()
            return False
        return not self._is_last and self._call.retry_after(failure)

    def end(self) -> None:
        """Give the channel back, once."""
        if not self._has_ended:
            self._has_ended = True
            self._channels.give_back(self._place)


class Deadline:
    """The timeout of a call, which all its attempts share."""

    def __init__(self, timeout_seconds: float | None) -> None:
        self._end = None if timeout_seconds is None else monotonic_seconds() + timeout_seconds

    @property
    def rest_seconds(self) -> float | None:
        """Return the time that is left; None if there is no limit."""
        return None if self._end is None else max(0.0, self._end - monotonic_seconds())

    @property
    def connect_seconds(self) -> float:
        """Return the time for one connection. Half of the rest is left for another instance."""
        rest_seconds = self.rest_seconds
        return CONNECT_SECONDS if rest_seconds is None else min(CONNECT_SECONDS, rest_seconds / 2)
