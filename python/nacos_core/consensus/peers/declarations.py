"""Messages and questions that a feature declares in its own module.

They travel in an envelope that carries their tag. A member without a handler for the tag ignores the notice or refuses
the question, and keeps the connection.
"""

from functools import cache
from typing import Any, get_args

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.errors import CallRefused


class Notice(msgspec.Struct, frozen=True, array_like=True):
    """Base of messages without a response, which may be lost. Each subclass needs a ``tag`` of its own."""


class Question[Answer](msgspec.Struct, frozen=True, array_like=True):
    """Base of requests. The type argument is the type of the answer. Each subclass needs a ``tag`` of its own."""


class NoticeEnvelope(msgspec.Struct, frozen=True, array_like=True, tag_field="message", tag="declared", gc=False):
    """An encoded ``Notice``."""

    name: str
    body: bytes


class QuestionEnvelope(msgspec.Struct, frozen=True, array_like=True, tag_field="question", tag="declared", gc=False):
    """An encoded ``Question``."""

    name: str
    body: bytes


class AnswerEnvelope(msgspec.Struct, frozen=True, array_like=True, tag_field="answer", tag="declared", gc=False):
    """The encoded answer to a ``Question``."""

    body: bytes


def name_of(kind: type[Notice | Question[Any]]) -> str:
    """Return the tag of a notice or question."""
    tag = kind.__struct_config__.tag
    assert isinstance(tag, str), f"{kind.__name__} needs a tag"
    return tag


@cache
def answer_type(kind: type) -> Any:
    """Return the type of the answer to a type of question."""
    return get_args(kind.__orig_bases__[0])[0]  # type: ignore[attr-defined]


def pack(notice: Notice) -> NoticeEnvelope:
    """Return a notice in its envelope."""
    return NoticeEnvelope(name_of(type(notice)), msgspec.msgpack.encode(notice))


def unpack(body: bytes, kind: Any) -> Any:
    """Decode the content of an envelope.

    Raises:
        CallRefused: it does not have this type.
    """
    try:
        return msgspec.msgpack.decode(body, type=kind)
    except DECODING_ERRORS as error:
        raise CallRefused(f"a message of a member cannot be read: {error}") from None
