"""Requests between nodes, over memory streams with a simulated clock."""

from typing import TYPE_CHECKING

import pytest
import trio
import trio.testing
from trio.testing import MockClock

from nacos_core.consensus.peers.frames import PEER_FRAME_BYTES_MAX
from nacos_core.errors import (
    CallRefused,
    NacosCoreError,
    OutcomeUnknown,
    PeerUnreachable,
)
from support.peers import MemoryNetwork, PeerNode, Question, Reply, connected

if TYPE_CHECKING:
    from nacos_core.consensus.peers.handshake import Identity


async def test_request_gets_a_response(network: MemoryNetwork, autojump_clock: MockClock) -> None:
    a, b = PeerNode(network, "a"), PeerNode(network, "b")
    async with a.running(), b.running():
        with pytest.raises(PeerUnreachable, match="no connection to node b"):
            await a.peers.ask("b", Question("who?"))
        assert await a.peers.call(b.address, Question("you")) == Reply("you, a")
        assert len(network.dialled) == 1
        await connected(a, b)
        assert await a.peers.ask("b", Question("you")) == Reply("you, a")
        assert await a.peers.call(b.address, Question("still you")) == Reply("still you, a")
        assert len(network.dialled) == 2, "requests to a member use the existing connection"


async def test_responses_may_arrive_out_of_order(network: MemoryNetwork, autojump_clock: MockClock) -> None:
    a, b = PeerNode(network, "a"), PeerNode(network, "b")

    async def slowly(peer: Identity, request: Question) -> Reply:
        await trio.sleep(float(request.text))
        return Reply(request.text)

    b.callbacks.requests[Question] = slowly
    responses: list[str] = []

    async def ask(text: str) -> None:
        responses.append((await a.peers.ask("b", Question(text))).text)

    async with a.running(), b.running():
        await connected(a, b)
        async with trio.open_nursery() as nursery:
            for text in ("3", "1", "2"):
                nursery.start_soon(ask, text)
    assert responses == ["1", "2", "3"]


async def test_failed_requests_raise_specific_errors(
    network: MemoryNetwork, autojump_clock: MockClock, caplog: pytest.LogCaptureFixture
) -> None:
    a, b = PeerNode(network, "a"), PeerNode(network, "b")

    async def refuse(peer: Identity, request: Question) -> Reply:
        match request.text:
            case "wait":
                await trio.sleep(60)
            case "bug":
                raise ZeroDivisionError
            case "long":
                return Reply("x" * PEER_FRAME_BYTES_MAX)
        raise NacosCoreError("I would rather not")

    b.callbacks.requests[Question] = refuse
    async with a.running():
        with pytest.raises(PeerUnreachable, match="b:9849 cannot be reached: Connection refused"):
            await a.peers.call(b.address, Question("?"))
        async with b.running():
            await connected(a, b)
            with pytest.raises(CallRefused, match=r"^I would rather not$"):
                await a.peers.ask("b", Question("?"))
            with pytest.raises(CallRefused, match=r"^internal error$"):
                await a.peers.ask("b", Question("bug"))
            assert "ZeroDivisionError" in caplog.text
            with pytest.raises(CallRefused, match="exceeds the limit"):
                await a.peers.ask("b", Question("long"))
            with pytest.raises(OutcomeUnknown, match="node b has not answered within 5 s"):
                await a.peers.ask("b", Question("wait"))
            del b.callbacks.requests[Question]
            with pytest.raises(CallRefused, match="does not support Question"):
                await a.peers.call(b.address, Question("?"))
            b.callbacks.requests[Question] = refuse
            async with trio.open_nursery() as nursery:
                nursery.start_soon(expect_unknown, a)
                await trio.sleep(1)
                await network.streams[0].aclose()


async def expect_unknown(talker: PeerNode) -> None:
    with pytest.raises(OutcomeUnknown, match="ended before it answered"):
        await talker.peers.ask("b", Question("wait"))


async def test_concurrent_requests_are_limited(
    network: MemoryNetwork, monkeypatch: pytest.MonkeyPatch, autojump_clock: MockClock
) -> None:
    monkeypatch.setattr("nacos_core.consensus.peers.wire.PEER_CALLS_COUNT_MAX", 3)
    a, b = PeerNode(network, "a"), PeerNode(network, "b")
    outcomes: list[str] = []

    async def slowly(peer: Identity, request: Question) -> Reply:
        await trio.sleep(1)
        return Reply("yes")

    async def ask() -> None:
        try:
            outcomes.append((await a.peers.ask("b", Question(""))).text)
        except CallRefused as error:
            outcomes.append(str(error))

    b.callbacks.requests[Question] = slowly
    async with a.running(), b.running():
        await connected(a, b)
        for _ in range(2):
            outcomes.clear()
            async with trio.open_nursery() as nursery:
                for _ in range(5):
                    nursery.start_soon(ask)
            assert outcomes == ["too many concurrent requests, try again later"] * 2 + ["yes"] * 3
