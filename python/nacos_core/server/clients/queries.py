"""Asks the members about a topic (``consensus/membership/topics.py``), and answers their questions."""

import logging
from collections.abc import Awaitable, Callable, Iterable
from inspect import isawaitable
from typing import TYPE_CHECKING, Any

import msgspec
import trio

from nacos_core import limits
from nacos_core.consensus.membership.answers import Answers
from nacos_core.consensus.membership.observations import ClientQuery, ClientQueryResult, Row
from nacos_core.consensus.membership.topics import Topic
from nacos_core.consensus.membership.view import ClusterView
from nacos_core.errors import NacosCoreError

if TYPE_CHECKING:
    from nacos_core.consensus.membership.driver import ClusterDriver
    from nacos_core.consensus.peers.handshake import Identity


type Found[A] = A | msgspec.Raw | None
"""An answer; or its JSON, as the core returns it; or None for no answer."""

_logger = logging.getLogger(__name__)


async def ask_each(
    cluster: ClusterDriver, node_ids: Iterable[str], request: msgspec.Struct, seconds: float
) -> dict[str, Any]:
    """Send a request to several members at once. Return the responses that arrive within ``seconds``, by member id."""
    responses: dict[str, Any] = {}

    async def ask(node_id: str) -> None:
        try:
            responses[node_id] = await cluster.ask(node_id, request, seconds)
        except NacosCoreError as error:
            _logger.debug("a member does not answer %s: %s: node=%s", type(request).__name__, error, node_id)

    async with trio.open_nursery() as nursery:
        for node_id in node_ids:
            nursery.start_soon(ask, node_id)
    return responses


class ClusterQuery:
    """The questions of this member to the others, and its answers to theirs.

    Args:
        cluster: None for a single node.
        others: returns the live members except this node.
    """

    def __init__(self, view: ClusterView, cluster: ClusterDriver | None, others: Callable[[], list[str]]) -> None:
        self._view = view
        self._cluster = cluster
        self._others = others
        self._finders: dict[Topic[Any, Any], Callable[[Any], Any]] = {}
        if cluster is not None:
            cluster.answer(ClientQuery, self._handle_query)

    def answer[Q, A](self, topic: Topic[Q, A], find: Callable[[Q], Found[A] | Awaitable[Found[A]]]) -> None:
        """Answer the questions of a topic from now on. Until then, this member responds like one that is too old."""
        self._finders[topic] = find

    async def ask_all[Q, A](self, topic: Topic[Q, A], question: Q) -> Answers[A]:
        """Ask all members, including this one."""
        query = topic.question.write(question)
        own: list[Row] = []

        async def ask_own() -> None:
            own.extend(await self._find_rows(topic, query))

        if topic.is_own_early:
            async with trio.open_nursery() as nursery:
                nursery.start_soon(ask_own)
                others = await self._ask_others(query)
        else:
            others = await self._ask_others(query)
            await ask_own()
        own_id = self._view.node_id
        # A node that is joining is not in its own list of members yet.
        return Answers(topic.answer, {own_id: own} | others, {own_id: ""} | self._list_addresses())

    async def ask_others[Q, A](self, topic: Topic[Q, A], question: Q) -> Answers[A]:
        """Ask all members except this one."""
        rows = await self._ask_others(topic.question.write(question))
        addresses = self._list_addresses()
        addresses.pop(self._view.node_id, None)
        return Answers(topic.answer, rows, addresses)

    def _list_addresses(self) -> dict[str, str]:
        return {each.node_id: each.address for each in self._view.members()}

    async def _ask_others(self, query: ClientQuery) -> dict[str, list[Row]]:
        if self._cluster is None:
            return {}
        results: dict[str, ClientQueryResult]
        results = await ask_each(self._cluster, self._others(), query, limits.OBSERVE_SECONDS)
        return {node_id: results[node_id].rows for node_id in sorted(results)}

    async def _handle_query(self, peer: Identity, query: ClientQuery) -> ClientQueryResult:
        for topic in self._finders:
            if topic.question.matches(query):
                return ClientQueryResult(await self._find_rows(topic, query))
        return ClientQueryResult([])

    async def _find_rows(self, topic: Topic[Any, Any], query: ClientQuery) -> list[Row]:
        """Return the answer of this member. Its own questions are encoded too, so both sides share no objects."""
        find = self._finders.get(topic)
        if find is None:
            return []
        found = find(topic.question.read(query))
        if isawaitable(found):
            found = await found
        return [] if found is None else topic.answer.write(found)
