"""Connections between members are encrypted with keys from the cluster secret."""

from collections.abc import Iterable
from contextlib import AsyncExitStack

import pytest

from nacos_core.consensus.peers.encryption import EncryptedNetwork
from nacos_core.consensus.peers.secrets import Secrets
from nacos_core.errors import HandshakeRefused
from support.peers import SECRET, MemoryNetwork, Note, PeerNode, Question, start, until

SECRET_TEXT = b"a very secret note"


class Wiretap(MemoryNetwork):
    """Records all bytes of a network."""

    def __init__(self, *, is_local: bool = False) -> None:
        super().__init__(is_local=is_local)
        self.bytes = bytearray()

    async def dial(self, address):
        connection = await super().dial(address)
        send_all = connection.stream.send_all

        async def recorded(data: bytes) -> None:
            self.bytes += data
            await send_all(data)

        connection.stream.send_all = recorded
        return connection


def encrypted(network: MemoryNetwork, *, is_required: bool = False, secret: bytes = SECRET) -> EncryptedNetwork:
    return EncryptedNetwork(network, Secrets(secret), is_required=is_required)


async def exchange(one: PeerNode, other: PeerNode) -> None:
    async with AsyncExitStack() as stack:
        await start(stack, one, other)
        one.dials(other)
        await until(lambda: one.of("connected"))
        for number in range(50):
            one.peers.send(other.node_id, Note(number, SECRET_TEXT * 2000 if number == 7 else SECRET_TEXT))
        assert (await one.peers.ask(other.node_id, Question("hello"))).text == "hello, a"
        await until(lambda: len(other.messages()) == 50)
        assert [note.number for note in other.messages()] == list(range(50))


async def test_members_encrypt_everything() -> None:
    network = Wiretap()
    await exchange(PeerNode(encrypted(network), "a"), PeerNode(encrypted(network), "b"))
    assert len(network.bytes) > 2000 * len(SECRET_TEXT)
    assert SECRET_TEXT not in network.bytes


async def test_connections_within_one_machine_stay_plain_unless_required() -> None:
    for is_required in (False, True):
        network = Wiretap(is_local=True)
        await exchange(*(PeerNode(encrypted(network, is_required=is_required), name) for name in "ab"))
        assert (SECRET_TEXT in network.bytes) is not is_required


def networks() -> Iterable[tuple[str, object, object, str]]:
    for network in (MemoryNetwork(is_local=False),):
        strict = encrypted(network)
        yield "other secret", encrypted(network, secret=b"another secret of tests"), strict, "secret differs"
        yield "other side is plain", strict, network, "does not encrypt"


async def test_refusals_name_their_reason(caplog: pytest.LogCaptureFixture) -> None:
    for what, dialling, accepting, reason in networks():
        async with AsyncExitStack() as stack:
            other = PeerNode(accepting, f"b {what}".replace(" ", "-"))
            await start(stack, other)
            with pytest.raises(HandshakeRefused, match=reason):
                await PeerNode(dialling, "a").peers.call(other.address, Question("hello"))
    assert "the cluster secret differs" in caplog.text


@pytest.mark.parametrize("is_local", [False, True], ids=["another machine", "one machine, required"])
async def test_plain_member_is_refused(caplog: pytest.LogCaptureFixture, is_local: bool) -> None:
    network = MemoryNetwork(is_local=is_local)
    async with AsyncExitStack() as stack:
        other = PeerNode(encrypted(network, is_required=is_local), "b")
        await start(stack, other)
        with pytest.raises(Exception, match="closed"):
            await PeerNode(network, "a").peers.call(other.address, Question("hello"))
    assert "accepts only encrypted connections" in caplog.text
