"""Requests that a node sends to other servers."""

import pytest
import trio
import trio.testing

from nacos_core.system.outbound import Allowed, Caller, NoAnswer, NotReached


def make_caller() -> Caller:
    return Caller(Allowed("--networks", "127.0.0.1/32"), trio.to_thread.run_sync, "1", is_encrypted=False)


async def test_receiver_that_hangs_differs_from_one_that_is_not_reached(mock_clock: trio.testing.MockClock) -> None:
    async def hang(stream: trio.SocketStream) -> None:
        await stream.receive_some()
        mock_clock.jump(5)
        await trio.sleep_forever()

    async with make_caller() as caller, trio.open_nursery() as nursery:
        (listener,) = await trio.open_tcp_listeners(0, host="127.0.0.1")
        await nursery.start(trio.serve_listeners, hang, [listener])
        url = f"http://127.0.0.1:{listener.socket.getsockname()[1]}/"
        with pytest.raises(NoAnswer, match="does not answer within 5 s"):
            await caller.call("GET", url, {}, b"", 5)
        with pytest.raises(NotReached, match="does not answer within 0 s") as raised:
            await caller.call("GET", url, {}, b"", 0)
        assert raised.type is NotReached
        nursery.cancel_scope.cancel()
