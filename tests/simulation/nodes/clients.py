"""Clients that publish and read configurations at any node, and listen at all nodes."""

from functools import partial
from random import Random
from typing import Final, NamedTuple

import trio

from nacos_core._core import ConfigView, LogError
from nacos_core.errors import NacosCoreError
from simulation.clients import PATIENCE_SECONDS
from simulation.history import Call, History
from simulation.invariants import Violation
from simulation.nodes.client_pool import ClientPool, PoolSettings
from simulation.nodes.ledger import Ledger
from simulation.nodes.machine import Process, current_process

SERVICE: Final = "orders"
REGISTER_SHARE: Final = 0.05
REGISTER_CALLS: Final = ("write", "swap", "read")


def value_of(view: ConfigView | None) -> int:
    """Return the value of a configuration; 0 if it does not exist."""
    return 0 if view is None else int(view.content)


class NodesClients(ClientPool):
    """All clients that use configurations."""

    def __init__(self, settings: PoolSettings) -> None:
        super().__init__(settings)
        self.keys = [f"key{number}" for number in range(self._profile.keys_count)]
        self.notified: dict[tuple[str, int], dict[str, int]] = {}
        """By node and incarnation: the last value that the listener of each key received."""

    async def run(self) -> None:
        """Run until ``is_open`` is cleared."""
        async with trio.open_nursery() as nursery:
            for client in range(self._profile.clients_count):
                call = partial(self._call, client)
                nursery.start_soon(self._run_client, f"client {client}", call)

    async def listen(self, process: Process, key: str) -> None:
        """Listen at one node until cancelled."""
        current_process.set(process)
        notified = self.notified.setdefault((process.node_id, process.host.incarnation), {})
        async with process.node.config.listen(key) as states:
            async for view in states:
                notified[key] = value_of(view)

    async def write(self, process: Process, key: str, client: int = -1) -> bool:
        """Write once. Return whether it certainly succeeded."""
        call = self._calls.new(client, "write", key)
        self._calls.history.calls.append(call)

        async def write() -> int:
            await process.node.config.publish(key, str(call.value))
            return 1

        return await self._calls.make(process, call, write)

    async def swap(self, process: Process, key: str, client: int) -> bool:
        """Write if the value that this node knows is still current."""
        call = self._calls.new(client, "swap", key)
        view = process.node.config.get(key)
        call.expected = value_of(view)
        self._calls.history.calls.append(call)
        config, content = process.node.config, str(call.value)

        async def swap() -> int:
            if view is None:
                await config.publish(key, content, create_only=True)
            else:
                await config.publish(key, content, cas_md5=view.md5)
            return 1

        return await self._calls.make(process, call, swap)

    async def read(self, process: Process, key: str, client: int = -1) -> bool:
        """Read once, linearizably."""
        call = self._calls.new(client, "read", key)
        call.value = 0

        async def read() -> int:
            return value_of(await process.node.config.get_linearizable(key))

        is_done = await self._calls.make(process, call, read)
        if is_done:
            self._calls.history.calls.append(call)
        return is_done

    async def _call(self, client: int, process: Process, rng: Random) -> None:
        key = self.keys[rng.randrange(len(self.keys))]
        kind = rng.random()
        if kind < REGISTER_SHARE:
            await self._register(process, rng)
        elif kind < 0.45:
            await self.write(process, key, client)
        elif kind < 0.6:
            await self.swap(process, key, client)
        else:
            await self.read(process, key, client)

    async def _register(self, process: Process, rng: Random) -> None:
        """Register or remove persistent instances. The history omits them, but all nodes must agree at the end."""
        naming, port = process.node.naming, rng.randrange(1, 6)
        current_process.set(process)
        try:
            with trio.move_on_after(PATIENCE_SECONDS):
                if rng.random() < 0.6:
                    await naming.register(SERVICE, "10.0.0.1", port, ephemeral=False, weight=rng.randrange(1, 9))
                else:
                    await naming.deregister(SERVICE, "10.0.0.1", port, ephemeral=False)
        except (NacosCoreError, LogError) as error:
            self._timeline.note("client", f"instance {port}: {error}")
        finally:
            current_process.set(None)


def check_history(history: History, ledger: Ledger) -> None:
    """Check linearizability with the order of the log.

    Every value is written once, and the log contains the position of the write. So it is sufficient that the log
    explains each response, and that no response is older than a state known when the call began (thesis, 6.3).

    Raises:
        Violation: a response contradicts the log.
    """
    calls = [call for call in history.calls if call.kind in REGISTER_CALLS]
    for call in calls:
        _check_outcome(call, ledger)
    observations = []
    for call in calls:
        if call.is_refused or call.returned_at is None:
            continue
        position = _position(call, ledger.positions)
        if position is not None:
            observations.append(_Observation(call, call.returned_at, position))
    for each in observations:
        _check_not_stale(each, observations)


class _Observation(NamedTuple):
    """A response, and the log position of its value."""

    call: Call
    returned_at: float
    position: int


def _check_outcome(call: Call, ledger: Ledger) -> None:
    """Check that the log explains the response to a write."""
    name = f"{call.kind} {call.key} {call.value}"
    if call.is_refused and call.value in ledger.publishes:
        raise Violation("Refused Is Not Done", f"{name} was refused, but it is in the log")
    if call.returned_at is None or not call.value:
        return
    if call.value not in ledger.publishes:
        raise Violation("Acknowledged Stays", f"{name} was acknowledged, but it is not in the log")
    if bool(call.result) != (call.value in ledger.positions):
        raise Violation("Acknowledged Stays", f"{name}: the result {call.result} contradicts the log")


def _check_not_stale(observation: _Observation, observations: list[_Observation]) -> None:
    """Check that no response before the start of a call had a later value of its key."""
    call = observation.call
    earlier = [each for each in observations if each.call.key == call.key and each.returned_at < call.called_at]
    known_position = max((each.position for each in earlier), default=0)
    if observation.position < known_position:
        raise Violation(
            "Linearizability",
            f"client {call.client} got entry {observation.position} for a {call.kind} of {call.key} called at "
            f"{call.called_at:.6f}, when entry {known_position} was known",
        )


def _position(call: Call, positions: dict[int, int]) -> int | None:
    """Return the log position of the value in a response; None if the response contains no value."""
    if call.kind == "read":
        value = call.result
    elif call.result:
        value = call.value
    else:
        return None
    if value and value not in positions:
        raise Violation("Acknowledged Stays", f"{call.kind} of {call.key} returned {value}, which is not in the log")
    return positions.get(value, 0)
