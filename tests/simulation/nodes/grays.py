"""Clients of gray releases over HTTP: an operator changes the releases, and readers check which content they get.

The expected content follows from the log positions of the node at the beginning and at the end of the request.
"""

from random import Random
from typing import Final

import trio

from simulation.invariants import Violation
from simulation.nodes.client_pool import ClientPool, PoolSettings
from simulation.nodes.http import ABSENT, OK, send_request
from simulation.nodes.ledger import Ledger
from simulation.nodes.machine import Process

GRAY_KEY: Final = "gray"
GROUP: Final = "DEFAULT_GROUP"
READ_PATH: Final = "/nacos/v1/cs/configs"
ADMIN_PATH: Final = "/nacos/v3/admin/cs/config"
ADMIN: Final = {"dataId": GRAY_KEY, "groupName": GROUP}
ADDRESSES: Final = tuple(f"10.0.0.{number}" for number in range(1, 5))
PUBLISH_TO_ALL_SHARE: Final = 0.2
PUBLISH_SHARE: Final = 0.5
PROMOTE_SHARE: Final = 0.15
"""The remaining operations remove a release."""
READERS_COUNT: Final = 2
CHANGE_PAUSES: Final = 2.0
"""Average pause of the operator, as a multiple of the usual pause."""


class GrayClients(ClientPool):
    """Clients of one configuration whose gray releases change all the time."""

    def __init__(self, settings: PoolSettings, ledger: Ledger) -> None:
        super().__init__(settings)
        self._processes = lambda: [each for each in settings.processes() if each.nursery is not None]
        self._ledger = ledger
        self._published: list[int] = []
        """Values whose publication was acknowledged, for some or for all clients."""

    async def run(self) -> None:
        """Run until ``is_open`` is cleared."""
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._run_client, "gray operator", self._change, CHANGE_PAUSES)
            for reader in range(READERS_COUNT):
                nursery.start_soon(self._run_client, f"gray reader {reader}", self._read_some)

    async def _change(self, process: Process, rng: Random) -> None:
        value, kind = self._calls.next_number(), rng.random()
        name = rng.choice(("beta", "percent"))
        content = {"content": str(value)}
        if kind < PUBLISH_TO_ALL_SHARE:
            response = await send_request(process, "POST", ADMIN_PATH, ADMIN | content)
        elif kind < PUBLISH_TO_ALL_SHARE + PUBLISH_SHARE:
            response = await send_request(process, "POST", ADMIN_PATH, ADMIN | content | _rule(name, rng))
        else:
            if kind < PUBLISH_TO_ALL_SHARE + PUBLISH_SHARE + PROMOTE_SHARE:
                await send_request(process, "POST", f"{ADMIN_PATH}/gray/promote", ADMIN | {"grayName": name})
            else:
                await send_request(process, "DELETE", f"{ADMIN_PATH}/gray", ADMIN | {"grayName": name})
            return
        if response is not None and response.status == OK:
            if value not in self._ledger.publishes:
                raise Violation("Acknowledged Stays", f"acknowledged value {value} of {GRAY_KEY} is not in the log")
            self._published.append(value)

    async def read_all(self, process: Process) -> bool:
        """Read from each address. Return whether all reads succeeded."""
        answered = [await self._read(process, ip, is_linearizable=True) for ip in ADDRESSES]
        return all(answered)

    async def _read_some(self, process: Process, rng: Random) -> None:
        is_linearizable = rng.random() < 0.5
        await self._read(process, rng.choice(ADDRESSES), is_linearizable=is_linearizable)

    async def _read(self, process: Process, ip: str, *, is_linearizable: bool) -> bool:
        begin = process.replica.last_applied
        if is_linearizable:
            begin = max([begin, *(self._ledger.publishes[value] for value in self._published)])
        fields = {"dataId": GRAY_KEY, "group": GROUP, "linearizable": str(is_linearizable).lower()}
        response = await send_request(process, "GET", READ_PATH, fields, ip=ip)
        if response is None or response.status not in (OK, ABSENT):
            return False
        end = process.replica.last_applied
        value = int(response.body) if response.status == OK else 0
        allowed = {self._ledger.state_at(index).read(GRAY_KEY, GROUP, ip) for index in range(begin, end + 1)}
        if value not in allowed:
            raise Violation(
                "Releases Are As The Log Says",
                f"{process.node_id} returned {value} to {ip}; correct from entry {begin} to {end}: {sorted(allowed)}",
            )
        return True


def _rule(name: str, rng: Random) -> dict[str, str]:
    if name == "beta":
        return {"betaIps": ",".join(rng.sample(ADDRESSES, 2))}
    return {"grayPercent": rng.choice(("0", "25", "60.5"))}
