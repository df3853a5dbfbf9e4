"""All frames that nodes exchange after the handshake. Other frames cannot be decoded.

An unknown frame ends the connection, so ``PROTOCOL`` does not grow: new messages are declared with ``declarations``.
"""

from dataclasses import dataclass
from typing import Any, Final, Union, get_args

import msgspec

from nacos_core.consensus.distro import forwarding
from nacos_core.consensus.distro import messages as distro
from nacos_core.consensus.membership import loads, observations
from nacos_core.consensus.membership import requests as cluster
from nacos_core.consensus.peers.declarations import AnswerEnvelope, NoticeEnvelope, QuestionEnvelope
from nacos_core.consensus.raft.messages import ReplicaMessage


class _Frame(msgspec.Struct, frozen=True, array_like=True, tag_field="frame", gc=False):
    """Base of all frames."""


class Notify[T](_Frame, frozen=True, tag=0):
    """A message without a response. It may be lost."""

    message: T


class Request[T](_Frame, frozen=True, tag=1):
    """A request. The response is a ``Response`` or an ``Error`` with the same number, over the same connection."""

    number: int
    request: T


class Response[T](_Frame, frozen=True, tag=2):
    """The response to a request."""

    number: int
    response: T


class Error(_Frame, frozen=True, tag=3):
    """The reason why a request failed."""

    number: int
    reason: str


type AnyFrame = Notify[Any] | Request[Any] | Response[Any] | Error


@dataclass(frozen=True, slots=True)
class Protocol:
    """The types of messages, requests and responses. Each list forms one union of structs with the same tag field."""

    messages: tuple[type[msgspec.Struct], ...] = ()
    requests: tuple[type[msgspec.Struct], ...] = ()
    responses: tuple[type[msgspec.Struct], ...] = ()

    def frame_type(self) -> Any:
        """Return the union of all frames, for ``FrameReader``."""
        # Type checkers do not support types that are built at run time.
        notify, request, response = (
            kind[_union(types)]
            for kind, types in ((Notify, self.messages), (Request, self.requests), (Response, self.responses))
        )
        return Union[notify, request, response, Error]  # noqa: UP007


def _union(types: tuple[type[msgspec.Struct], ...]) -> Any:
    return Union[types] if types else None  # noqa: UP007


PROTOCOL: Final = Protocol(
    messages=(*get_args(ReplicaMessage), *distro.MESSAGES, NoticeEnvelope),
    requests=(
        *(*cluster.REQUESTS, *forwarding.REQUESTS, *distro.REQUESTS),
        *(*observations.REQUESTS, *loads.REQUESTS, QuestionEnvelope),
    ),
    responses=(
        *(*cluster.RESPONSES, *forwarding.RESPONSES, *distro.RESPONSES),
        *(*observations.RESPONSES, *loads.RESPONSES, AnswerEnvelope),
    ),
)
