"""Delivery of the notices and questions of ``declarations``."""

from collections.abc import Awaitable, Callable
from inspect import isawaitable
from typing import TYPE_CHECKING, Any

import msgspec

from nacos_core.consensus.peers.declarations import (
    AnswerEnvelope,
    Notice,
    NoticeEnvelope,
    Question,
    QuestionEnvelope,
    answer_type,
    name_of,
    pack,
    unpack,
)
from nacos_core.errors import CallRefused

if TYPE_CHECKING:
    from nacos_core.consensus.peers.handshake import Identity
    from nacos_core.consensus.peers.transport import Peers
    from nacos_core.consensus.peers.wire import RequestHandler

_encode = msgspec.msgpack.Encoder().encode


class Envelopes:
    """The declared notices and questions of one node, with their handlers."""

    def __init__(self, peers: Peers) -> None:
        self._peers = peers
        self._listeners: dict[str, tuple[type, Callable[[str, Any], None]]] = {}
        self._handlers: dict[str, tuple[type, RequestHandler]] = {}

    def listen(self, kind: type[Notice], handler: Callable[[str, Any], None]) -> None:
        """Call ``handler`` with the id of the sender and the notice, for each notice of this type."""
        self._listeners[name_of(kind)] = (kind, handler)

    def answer(self, kind: type[Question[Any]], handler: RequestHandler) -> None:
        """Register the handler of a type of question."""
        self._handlers[name_of(kind)] = (kind, handler)

    def send(self, node_id: str, notice: Notice) -> int:
        """Queue a notice and return its size in bytes; 0 if it was dropped."""
        return self._peers.send(node_id, pack(notice))

    async def ask(self, node_id: str, question: Question[Any], seconds: float) -> Any:
        """Return the answer of a member. See ``Peers.ask`` for the exceptions."""
        kind = type(question)
        envelope = QuestionEnvelope(name_of(kind), _encode(question))
        answer: AnswerEnvelope = await self._peers.ask(node_id, envelope, seconds=seconds)
        return unpack(answer.body, answer_type(kind))

    def handle_notice(self, sender_id: str, envelope: NoticeEnvelope) -> None:
        """Pass a notice to its handler, if it has one."""
        if envelope.name in self._listeners:
            kind, handler = self._listeners[envelope.name]
            handler(sender_id, unpack(envelope.body, kind))

    def handle_question(self, peer: Identity, envelope: QuestionEnvelope) -> AnswerEnvelope | Awaitable[AnswerEnvelope]:
        """Return the answer of the question's handler. Raise CallRefused if it has none."""
        if envelope.name not in self._handlers:
            raise CallRefused(f"this node does not support {envelope.name}")
        kind, handler = self._handlers[envelope.name]
        answer = handler(peer, unpack(envelope.body, kind))
        return _pack_later(answer) if isawaitable(answer) else AnswerEnvelope(_encode(answer))


async def _pack_later(answer: Awaitable[object]) -> AnswerEnvelope:
    return AnswerEnvelope(_encode(await answer))
