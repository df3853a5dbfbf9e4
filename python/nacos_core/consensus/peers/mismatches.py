"""The addresses at which this node has met another cluster secret.

Such a refusal proves nothing, because anyone can send it. So only connections that this node has dialled count, and
their effect has an end.
"""

from collections.abc import Iterable
from math import inf
from typing import TYPE_CHECKING, Final

from nacos_core.errors import HandshakeRefused

if TYPE_CHECKING:
    from nacos_core.consensus.peers.addresses import PeerAddress

MISMATCH_HOLD_SECONDS: Final = 600.0
"""For this time, a member with another secret counts as one that may serve clients."""
_FRESH_SECONDS: Final = 15.0
"""Members and listed nodes are dialled more often."""
_ADDRESSES_COUNT_MAX: Final = 256


class SecretDiffers(HandshakeRefused):
    """The two sides have no secret in common."""


class Mismatches:
    """The refusals by address. Times are seconds."""

    def __init__(self) -> None:
        self._times: dict[PeerAddress, tuple[float, float]] = {}
        """The first refusal since the last proof, and the last one unless another failure has followed it."""

    def note(self, address: PeerAddress, failure: Exception | None, now: float) -> None:
        """Note the result of dialling."""
        known = self._times.pop(address, None)
        if isinstance(failure, SecretDiffers):
            if len(self._times) >= _ADDRESSES_COUNT_MAX:
                del self._times[next(iter(self._times))]
            self._times[address] = (now if known is None else known[0], now)
        elif failure is not None and known is not None:
            self._times[address] = (known[0], -inf)

    def find(self, now: float) -> list[PeerAddress]:
        """Return the addresses that have another secret now."""
        return [address for address, (_, last) in self._times.items() if now < last + _FRESH_SECONDS]

    def is_recent(self, addresses: Iterable[PeerAddress], now: float) -> bool:
        """Return whether one of these addresses has had another secret for less than ``MISMATCH_HOLD_SECONDS``."""
        recent = {each for each in self.find(now) if now < self._times[each][0] + MISMATCH_HOLD_SECONDS}
        return bool(recent) and not recent.isdisjoint(addresses)
