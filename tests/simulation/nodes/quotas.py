"""Clients of a namespace with a small quota: they publish and remove configurations and change the quota."""

from random import Random
from typing import Final

import trio

from nacos_core._core import LogError
from nacos_core.errors import CommandRefused, NacosCoreError
from simulation.clients import PATIENCE_SECONDS
from simulation.invariants import Violation
from simulation.nodes.client_pool import ClientPool, PoolSettings
from simulation.nodes.http import send_request
from simulation.nodes.ledger import Ledger
from simulation.nodes.machine import Process, current_process
from simulation.nodes.reference_model import REFUSED

LIMITED: Final = "limited"
"""The namespace with the quota."""
LIMITED_KEYS: Final = tuple(f"limited{number}" for number in range(6))
QUOTAS: Final = ("2", "3", "4")
CAPACITY_PATH: Final = "/nacos/v3/admin/cs/capacity"
CLIENTS_COUNT: Final = 2
CHANGE_PAUSES: Final = 2.0
"""Average pause of each client, as a multiple of the usual pause."""
PUBLISH_SHARE: Final = 0.6
REMOVE_SHARE: Final = 0.2
"""The remaining operations set the quota."""


class QuotaClients(ClientPool):
    """All clients of this namespace."""

    def __init__(self, settings: PoolSettings) -> None:
        super().__init__(settings)
        self._outcomes: list[tuple[int, bool]] = []
        """The value of each publication with a known outcome, and whether it succeeded."""

    async def run(self) -> None:
        """Run until ``is_open`` is cleared."""
        async with trio.open_nursery() as nursery:
            for client in range(CLIENTS_COUNT):
                nursery.start_soon(self._run_client, f"quota client {client}", self._call, CHANGE_PAUSES)

    def check(self, ledger: Ledger, process: Process) -> None:
        """Raise Violation if a response or the content of the node contradicts the log."""
        for value, is_done in self._outcomes:
            line = ledger.find(ledger.publishes.get(value, 0))
            if line is None or (line.expected is not REFUSED) != is_done:
                outcome = "acknowledged" if is_done else "refused"
                raise Violation("Acknowledged Stays", f"publication {value} was {outcome}, but the log has {line}")
        for key in LIMITED_KEYS:
            view = process.node.config.get(key, namespace=LIMITED)
            value, expected = 0 if view is None else int(view.content), ledger.state.values.get((LIMITED, key), 0)
            if value != expected:
                raise Violation("Heals", f"{process.node_id} has {value} for {key}, expected {expected}")

    async def _call(self, process: Process, rng: Random) -> None:
        kind, key = rng.random(), rng.choice(LIMITED_KEYS)
        if kind < PUBLISH_SHARE:
            await self._publish(process, key)
        elif kind < PUBLISH_SHARE + REMOVE_SHARE:
            await self._remove(process, key)
        else:
            await send_request(process, "POST", CAPACITY_PATH, {"namespaceId": LIMITED, "quota": rng.choice(QUOTAS)})

    async def _publish(self, process: Process, key: str) -> None:
        value, is_done = self._calls.next_number(), False
        current_process.set(process)
        try:
            with trio.move_on_after(PATIENCE_SECONDS) as patience:
                await process.node.config.publish(key, str(value), namespace=LIMITED)
                is_done = True
        except CommandRefused:
            pass
        except NacosCoreError, LogError:
            return
        finally:
            current_process.set(None)
        self._timeline.note("quota", f"{key} {value}: {is_done}")
        if process.is_alive and not patience.cancelled_caught:
            self._outcomes.append((value, is_done))

    async def _remove(self, process: Process, key: str) -> None:
        current_process.set(process)
        try:
            with trio.move_on_after(PATIENCE_SECONDS):
                await process.node.config.remove(key, namespace=LIMITED)
        except (NacosCoreError, LogError) as error:
            self._timeline.note("quota", f"{key}: {error}")
        finally:
            current_process.set(None)
