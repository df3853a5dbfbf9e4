"""Keeps the address book across restarts, and shares it with members that cannot find each other by themselves."""

import logging
from collections.abc import Callable
from typing import TYPE_CHECKING, Final

import msgspec
import trio

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.consensus.peers.declarations import Notice

if TYPE_CHECKING:
    from nacos_core.consensus.peers.transport import Peers
    from nacos_core.system.clock import WallClock
    from nacos_core.system.services import ThreadRunner
    from nacos_core.system.storage import Storage

_logger = logging.getLogger(__name__)

ADDRESSES_FILE: Final = "addresses.json"
SAVED_AGE_MS_MAX: Final = 600_000
"""By then DNS has the addresses of an older file. A copy of the folder elsewhere must not find the original cluster."""


class ReachedAddresses(Notice, frozen=True, tag="members.addresses"):
    """The IP addresses at which the sender is connected to members, by host name."""

    ips: dict[str, str]


class _Saved(msgspec.Struct, frozen=True):
    saved_ms: int
    ips: dict[str, tuple[str, ...]]


class AddressKeeper:
    """Fills the address book of ``peers`` from a file and from other members, and updates both."""

    def __init__(self, peers: Peers, storage: Storage, wall_clock: WallClock, run_in_thread: ThreadRunner) -> None:
        self.book = peers.book
        self._peers = peers
        self._storage = storage
        self._wall_clock = wall_clock
        self._run_in_thread = run_in_thread
        self._load()
        self._changed = trio.Event()
        self.book.listeners.append(lambda host: self._changed.set())  # the event is replaced

    def share(self, send: Callable[[str, Notice], object]) -> None:
        """Send the addresses of all connected members to all members. Call this after each new connection."""
        if ips := self._peers.reached_ips():
            for state in self._peers.states():
                send(state.node_id, ReachedAddresses(ips))

    async def run(self) -> None:
        """Save the book after each new address, until cancelled."""
        while True:
            await self._changed.wait()
            self._changed = trio.Event()
            content = msgspec.json.encode(_Saved(self._wall_clock(), self.book.entries()))
            try:
                await self._run_in_thread(self._storage.replace, ADDRESSES_FILE, content)
            except OSError as error:
                _logger.warning("cannot save the addresses of the members, so the next start needs DNS: %s", error)

    def take(self, sender_id: str, notice: ReachedAddresses) -> None:
        """Note the addresses of the members to which this node has no connection."""
        reached = self._peers.reached_ips()
        for host, ip in notice.ips.items():
            if host not in reached:
                self.book.note(host, ip)

    def _load(self) -> None:
        try:
            saved = msgspec.json.decode(self._storage.read(ADDRESSES_FILE), type=_Saved)
        except FileNotFoundError:
            return
        except (OSError, *DECODING_ERRORS) as error:
            _logger.warning("ignoring %s, so this start needs DNS to find the members: %s", ADDRESSES_FILE, error)
            return
        if abs(self._wall_clock() - saved.saved_ms) <= SAVED_AGE_MS_MAX:
            for host, ips in saved.ips.items():
                for ip in reversed(ips):
                    self.book.note(host, ip)
