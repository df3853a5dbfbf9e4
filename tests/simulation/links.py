"""The simulated network. Messages are serialized, and may be delayed, lost, duplicated or reordered."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any, Final

import msgspec

from nacos_core.consensus.raft.messages import Forward, ForwardRefused, ReplicaMessage
from simulation.timeline import Timeline

Deliver = Callable[[str, str, bytes], None]
"""Callback with sender, receiver and message."""

decode: Final = msgspec.msgpack.Decoder(ReplicaMessage).decode
_encode: Final = msgspec.msgpack.Encoder().encode


@dataclass(frozen=True, slots=True)
class LinkProfile:
    """Behaviour of links without faults: the range of delays, loss, duplication and order."""

    delay_min_seconds: float = 0.0005
    delay_max_seconds: float = 0.003
    loss: float = 0.0
    """Share of lost messages."""
    duplication: float = 0.0
    is_ordered: bool = True
    """Deliver messages in order, as on one connection."""


def is_single(message: object) -> bool:
    """Return whether a message is never duplicated.

    A connection duplicates no message. Raft would tolerate it, but a refusal must refer to the only copy.
    """
    return isinstance(message, Forward | ForwardRefused)


class Links[Message]:
    """One link per direction between all nodes.

    Args:
        is_single: returns whether a message is never duplicated.
    """

    def __init__(
        self,
        timeline: Timeline,
        profile: LinkProfile,
        deliver: Deliver,
        is_single: Callable[[Message], bool] = is_single,
    ) -> None:
        self.profile = profile
        self._is_single = is_single
        self.sent_count = 0
        self._timeline = timeline
        self._deliver = deliver
        self._random = timeline.rng("links").random
        self._cut: set[tuple[str, str]] = set()
        self._slow: dict[tuple[str, str], float] = {}
        self._lossy: dict[tuple[str, str], float] = {}
        self._last_arrival: dict[tuple[str, str], float] = {}
        self._changed_at: dict[tuple[str, str], float] = {}
        self._kind_since = 0.0

    def good_since(self, sender_id: str, receiver_id: str) -> float:
        """Return the time since which this direction has had no faults or delayed messages; infinite during a fault."""
        link = (sender_id, receiver_id)
        is_bad = link in self._cut or link in self._slow or link in self._lossy or self.profile.loss > 0
        return float("inf") if is_bad else max(self._kind_since, self._changed_at.get(link, 0.0))

    def is_cut(self, sender_id: str, receiver_id: str) -> bool:
        """Return whether all messages in this direction are dropped."""
        return (sender_id, receiver_id) in self._cut

    # --- faults ----------------------------------------------------------------------------------------------------

    def cut(self, sender_id: str, receiver_id: str) -> None:
        """Drop all messages in this direction, also those in transit."""
        self._cut.add((sender_id, receiver_id))
        self._changed_at[(sender_id, receiver_id)] = self._timeline.now

    def slow(self, sender_id: str, receiver_id: str, extra_seconds: float) -> None:
        """Delay messages by up to ``extra_seconds``."""
        self._slow[(sender_id, receiver_id)] = extra_seconds
        self._changed_at[(sender_id, receiver_id)] = self._timeline.now

    def lose(self, sender_id: str, receiver_id: str, share: float) -> None:
        """Lose this share of the messages instead of the usual one."""
        self._lossy[(sender_id, receiver_id)] = share
        self._changed_at[(sender_id, receiver_id)] = self._timeline.now

    def mend(self, sender_id: str, receiver_id: str) -> None:
        """Remove all faults of the link."""
        link = (sender_id, receiver_id)
        self._changed_at[link] = max(self._timeline.now, self._last_arrival.get(link, 0.0))
        self._cut.discard(link)
        self._slow.pop(link, None)
        self._lossy.pop(link, None)

    def mend_all(self) -> None:
        """Remove all faults of all links."""
        for link in {*self._cut, *self._slow, *self._lossy}:
            self._changed_at[link] = max(self._timeline.now, self._last_arrival.get(link, 0.0))
        self._cut.clear()
        self._slow.clear()
        self._lossy.clear()

    def remove_faults(self) -> None:
        """Remove all faults. From now on no message is lost or duplicated."""
        self.mend_all()
        if self.profile.loss:
            self._kind_since = self._timeline.now
        self.profile = replace(self.profile, loss=0.0, duplication=0.0)

    # --- messages --------------------------------------------------------------------------------------------------

    def send(self, sender_id: str, receiver_id: str, message: Message) -> None:
        """Send a message. It arrives later, never, or more than once."""
        self.sent_count += 1
        link = (sender_id, receiver_id)
        if self._timeline.is_traced:
            self._timeline.note(sender_id, f"-> {receiver_id} {describe(message)}")
        if link in self._cut:
            return
        profile, rng = self.profile, self._random
        loss = self._lossy.get(link, profile.loss) if self._lossy else profile.loss
        if loss and rng() < loss:
            return
        data = _encode(message)
        self._send_once(link, data)
        if profile.duplication and not self._is_single(message) and rng() < profile.duplication:
            self._send_once(link, data)

    def _send_once(self, link: tuple[str, str], data: bytes) -> None:
        profile, timeline = self.profile, self._timeline
        delay = profile.delay_min_seconds + (profile.delay_max_seconds - profile.delay_min_seconds) * self._random()
        if self._slow:
            delay += self._slow.get(link, 0.0) * self._random()
        arrival = timeline.now + delay
        latest = self._last_arrival.get(link, 0.0)
        if profile.is_ordered:
            arrival = max(arrival, latest)
        self._last_arrival[link] = max(arrival, latest)
        timeline.at(arrival, self._arrive, link, data)

    def _arrive(self, link: tuple[str, str], data: bytes) -> None:
        if link not in self._cut:
            self._deliver(link[0], link[1], data)


def describe(message: Any) -> str:
    """Return the type and the fields of a message. Bytes are shown by their length."""
    fields = (getattr(message, name) for name in message.__struct_fields__)
    return f"{type(message).__name__} {' '.join(_short(field) for field in fields)}"


def _short(field: object) -> str:
    if field is None:
        return "-"
    if isinstance(field, bytes | msgspec.Raw):
        return f"{len(field)}B"
    if isinstance(field, msgspec.Struct):
        return f"({describe(field)})"
    return ("no", "yes")[field] if isinstance(field, bool) else str(field)
