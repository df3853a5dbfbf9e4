"""A call of ``grpc.aio`` that has failed before it was sent.

An interceptor awaits its continuation and then reads the call, for example to count status codes. gRPC raises an error
only at that second step, and has no public class for a call without a channel.
"""

from collections.abc import Callable, Generator
from typing import Any, NoReturn, Self, override

import grpc
from grpc.aio import AioRpcError, Metadata, StreamStreamCall, StreamUnaryCall, UnaryStreamCall, UnaryUnaryCall


class FailedCall(UnaryUnaryCall, UnaryStreamCall, StreamUnaryCall, StreamStreamCall):  # type: ignore[type-arg]
    """Has the status of an error, and raises it for each attempt to get a response."""

    def __init__(self, error: AioRpcError) -> None:
        self._error = error

    @override
    def __await__(self) -> Generator[Any, None, NoReturn]:
        return self.read().__await__()

    @override
    def __aiter__(self) -> Self:
        return self

    @override
    async def read(self, *_: object) -> NoReturn:
        raise self._error

    __anext__ = write = wait_for_connection = read  # type: ignore[assignment]

    @override
    async def done_writing(self) -> None:
        pass

    @override
    async def code(self) -> grpc.StatusCode:
        return self._error.code()

    @override
    async def details(self) -> str:
        return self._error.details() or ""

    @override
    async def initial_metadata(self) -> Metadata:
        return Metadata()

    trailing_metadata = initial_metadata

    @override
    def done(self) -> bool:
        return True

    @override
    def cancelled(self) -> bool:
        return False

    cancel = cancelled

    @override
    def time_remaining(self) -> None:
        return None

    @override
    def add_done_callback(self, callback: Callable[[Any], object]) -> None:
        callback(self)
