"""Members of different versions: the handshake with its version, and declared notices and questions."""

from collections.abc import Callable

import msgspec
import pytest
import trio
import trio.testing

import nacos_core
from nacos_core.consensus.peers.declarations import Notice, Question
from nacos_core.consensus.peers.dialler import run_handshake
from nacos_core.consensus.peers.handshake import Handshake, Identity
from nacos_core.consensus.peers.network import Connection
from nacos_core.errors import CallRefused
from nacos_core.replication.versions import VERSION
from support.patience import PATIENCE_S

HELLO, CHALLENGE, PROOF, WELCOME = map(
    bytes.fromhex,
    (
        "0000003495a568656c6c6f01c3c420" + "61" * 32 + "93a161a3683a31a163",
        "0000002f94a96368616c6c656e676501c3c420" + "62" * 32,
        "0000002992a570726f6f66c4201f9fae1696bab447ef55bf3c39c6eb11aac39ef81b76d4bdcd006c9edbf19713",
        "0000003493a777656c636f6d6593a162a3683a31a163c420"
        "78e54e7d9af56d070ea14a7da995d408703b50e89fdbfe52ac8689d83bbdd240",
    ),
)
"""A handshake between two members of 0.1.0."""


def side(node_id: str, version_min: int = 0) -> Handshake:
    return Handshake(
        identity=Identity(node_id, "h:1", "c", VERSION),
        secret=b"sixteen letters!",
        nonce=node_id.encode() * 32,
        is_dialling=node_id == "a",
        is_local=False,
        version_min=version_min,
    )


def test_proofs_are_those_of_the_last_release() -> None:
    dialling, accepting = side("a"), side("b")
    dialling.start()
    assert (dialling.feed(CHALLENGE), dialling.feed(WELCOME)) == (PROOF, b"")
    assert accepting.feed(HELLO) == CHALLENGE
    assert accepting.feed(PROOF).endswith(WELCOME[-32:])
    assert (accepting.peer, dialling.peer) == (Identity("a", "h:1", "c", 0), Identity("b", "h:1", "c", 0))


def test_member_below_the_required_version_is_refused() -> None:
    accepting = side("b", version_min=VERSION)
    accepting.feed(HELLO)
    accepting.feed(PROOF)
    assert accepting.refusal.startswith("h:1 has a version before 0.8.0")
    assert accepting.refusal.endswith("stop all members, and start them with the new version")


async def test_message_that_arrives_with_the_welcome_is_kept() -> None:
    near, far = trio.testing.memory_stream_pair()
    await far.send_all(CHALLENGE + WELCOME + b"first message")
    await run_handshake(Connection(near, "h:1", False), side("a"))
    assert await near.receive_some() == b"first message"


class Greeting(Notice, frozen=True, tag="test.greeting"):
    text: str


class Unknown(Notice, frozen=True, tag="test.unknown"):
    pass


class Double(msgspec.Struct):
    value: int


class AskDouble(Question[Double], frozen=True, tag="test.double"):
    value: int


async def until(condition: Callable[[], object]) -> None:
    with trio.fail_after(PATIENCE_S):
        while not condition():  # noqa: ASYNC110
            await trio.sleep(0.005)


@pytest.mark.thorough
async def test_declared_messages_reach_their_handlers() -> None:
    async with nacos_core.open_cluster(2) as cluster:
        sender, receiver, node_id = cluster[0].cluster, cluster[1].cluster, cluster[1].identity.node_id
        assert sender is not None
        assert receiver is not None
        received: list[Greeting] = []
        receiver.listen(Greeting, lambda sender_id, notice: received.append(notice))
        await until(lambda: sender.is_connected(node_id))
        assert sender.version_of(node_id) == VERSION
        with pytest.raises(CallRefused, match=r"does not support test\.double"):
            await sender.ask(node_id, AskDouble(2), PATIENCE_S)
        receiver.answer(AskDouble, lambda peer, question: Double(2 * question.value))
        assert sender.send(node_id, Unknown())
        assert sender.send(node_id, Greeting("hello"))
        assert await sender.ask(node_id, AskDouble(2), PATIENCE_S) == Double(4)
        assert received == [Greeting("hello")]
