"""The answers of the members to one question, and the members whose answers are missing."""

from collections.abc import Mapping
from functools import cached_property
from itertools import chain
from typing import Protocol

from nacos_core.consensus.membership.observations import Row
from nacos_core.consensus.membership.topics import AnswerForm, Topic


class Answers[A]:
    """The result of a question to several members. The first use decodes it, so a thread can take that work.

    Args:
        rows: of the members that have responded, by their ids.
        addresses: of the members that should have responded, by their ids.
    """

    def __init__(self, form: AnswerForm[A], rows: Mapping[str, list[Row]], addresses: Mapping[str, str]) -> None:
        self._form, self._rows = form, rows
        self.addresses = addresses

    @cached_property
    def by_id(self) -> dict[str, A]:
        """The answers by the ids of their members: that of this member first, then sorted."""
        decoded = {node_id: self._form.read(rows) for node_id, rows in self._rows.items()}
        return {node_id: answer for node_id, answer in decoded.items() if answer is not None}

    @cached_property
    def by_address(self) -> dict[str, A]:
        """The answers by the addresses of their members, that of this member first."""
        return {address: self.by_id[node_id] for node_id, address in self.addresses.items() if node_id in self.by_id}

    @property
    def silent(self) -> list[str]:
        """The addresses of the members that are down, or have not responded in time."""
        return sorted(address for node_id, address in self.addresses.items() if self.is_silent(node_id))

    @property
    def missing(self) -> list[str]:
        """The addresses of the silent members, and of those that have responded without an answer."""
        return sorted(address for node_id, address in self.addresses.items() if node_id not in self.by_id)

    def is_silent(self, node_id: str) -> bool:
        """Return whether a member has not responded."""
        return node_id not in self._rows

    def joined[T](self: Answers[list[T]]) -> list[T]:
        """Return the items of all answers as one list."""
        return list(chain.from_iterable(self.by_id.values()))


class Asker(Protocol):
    """The way to the members for rules that cannot import the server."""

    async def ask_all[Q, A](self, topic: Topic[Q, A], question: Q) -> Answers[A]:
        """Ask all members, including this one."""
