"""Gives a repeated request the result of its first attempt (docs/reference/writes.md).

The log applies only one attempt of a request with an id (``replication/applied_requests.py``). But it has only the
outcome of the command, and an answer may have more, such as a diff or the secret of a new token. So the member that
has answered keeps its response in memory, and the others ask for that. If it has stopped meanwhile, the endpoint builds
its answer from the outcome (``recall`` of ``endpoint``).
"""

from collections import OrderedDict
from hashlib import sha256
from typing import TYPE_CHECKING, Final
from weakref import WeakValueDictionary

import msgspec

from nacos_core._core import GrpcRequest, HttpRequest
from nacos_core.common.names import REQUEST_ID_HEADER
from nacos_core.consensus.membership.topics import json_topic
from nacos_core.errors import OutcomeUnknown
from nacos_core.replication.applied_requests import AppliedRequest, AppliedRequests
from nacos_core.replication.commands import encode
from nacos_core.server.responses import Reply

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine
    from nacos_core.server.clients.queries import ClusterQuery

REPLIES_COUNT_MAX: Final = 1000
REPLIES_BYTES_MAX: Final = 8 * 1024 * 1024

type _Kept = tuple[int, list[tuple[str, str]], bytes]
_UNANSWERED: Final[_Kept] = (0, [], b"")
FIRST_REPLY: Final = json_topic("first-reply", str, tuple[int, list[tuple[str, str]], bytes])


class Attempt(msgspec.Struct, frozen=True, weakref=True):
    """One arrival of a request with an id. See ``RequestId``."""

    key: str
    name: str


class Retries:
    """The attempts that this member works on, and its latest responses."""

    def __init__(self, state: StateMachine, members: ClusterQuery) -> None:
        self._state, self._members = state, members
        self._attempts = WeakValueDictionary[HttpRequest | GrpcRequest, Attempt]()
        self._replies = OrderedDict[str, Reply]()
        self._replies_bytes = 0
        members.answer(FIRST_REPLY, self._find_own)

    def begin(self, request: HttpRequest | GrpcRequest, action: str) -> Attempt:
        """Return the attempt of a request that has an id. It lasts as long as the caller holds it.

        See ``identify``.
        """
        attempt = self._attempts[request] = identify(request, action)
        return attempt

    def find(self, request: HttpRequest | GrpcRequest | None) -> Attempt | None:
        """Return the attempt of a request; None if it has no id."""
        return self._attempts.get(request) if request is not None and self._attempts else None

    def find_first(self, attempt: Attempt) -> AppliedRequest | None:
        """Return the result of another attempt of the same request, if this member has applied one."""
        first = self._state[AppliedRequests].get(attempt.key)
        return first if first is not None and first.attempt != attempt.name else None

    def keep(self, attempt: Attempt, reply: Reply) -> None:
        """Remember the response to an attempt that was applied."""
        if self._state[AppliedRequests].get(attempt.key) is None:
            return
        self._replies[attempt.name] = reply
        self._replies_bytes += len(reply.body)
        while len(self._replies) > REPLIES_COUNT_MAX or self._replies_bytes > REPLIES_BYTES_MAX:
            self._replies_bytes -= len(self._replies.popitem(last=False)[1].body)

    async def find_reply(self, first: AppliedRequest) -> Reply | None:
        """Return the response to the first attempt; None if no member has it.

        Raises:
            OutcomeUnknown: a member still works on that attempt.
        """
        kept = self._find_own(first.attempt)
        if kept is None:
            kept = next(iter((await self._members.ask_others(FIRST_REPLY, first.attempt)).by_id.values()), None)
        if kept == _UNANSWERED:
            raise OutcomeUnknown("outcome unknown: the first attempt of this request has not ended yet")
        return None if kept is None else Reply(kept[0], tuple(kept[1]), kept[2])

    def _find_own(self, name: str) -> _Kept | None:
        if (reply := self._replies.get(name)) is not None:
            return reply.status, list(reply.headers), reply.body
        return _UNANSWERED if any(each.name == name for each in self._attempts.values()) else None


def identify(request: HttpRequest | GrpcRequest, action: str) -> Attempt:
    """Return the attempt of a request that has an id. ``action`` is a name that no other attempt has."""
    # Another user cannot fetch the answer, and another request with the same id is not dropped.
    asked: object = request.type if isinstance(request, GrpcRequest) else _describe(request)
    return Attempt(_digest((request.user, request.headers[REQUEST_ID_HEADER], asked)), _digest(action)[:16])


def _describe(request: HttpRequest) -> object:
    parameters = sorted(each for each in request.parameters.items() if each[0] != "accessToken")
    return request.method, request.path, parameters, sha256(request.body).digest()


def _digest(value: object) -> str:
    return sha256(encode(value)).hexdigest()[:32]
