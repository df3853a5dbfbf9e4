"""The clients at all members, and the promises that follow from their answers."""

from dataclasses import dataclass
from itertools import count
from typing import Final

import msgspec
import trio

from nacos_core._core import LogError
from nacos_core.consensus.raft.eras import era_of
from nacos_core.errors import NacosCoreError
from nacos_core.features.values.state import Values, reference_of
from simulation.invariants import Violation
from simulation.nodes.cluster import NodesCluster
from simulation.nodes.http import OK, send_request
from simulation.nodes.machine import Machine, Process, current_process
from simulation.promises.users import CONFIG_PATH, GROUP
from simulation.sites.machines import Machines

PAUSE_SECONDS_MAX: Final = 0.8
_LOCK_SHARE: Final = 0.25
_VALUE_SHARE: Final = 0.3
_VALUE_PATH: Final = "/nacos/v3/admin/cs/value"
_UNMERGED_PATH: Final = "/nacos/v3/admin/core/cluster/unmerged"


@dataclass(frozen=True, slots=True)
class Write:
    """The publication of a new key, which has ended."""

    key: str
    host: Machine
    sent_at: float
    seconds: float
    era: int | None
    """That of its member's log when it was acknowledged; None: it was not."""
    missing_ids: tuple[str, ...]
    """The running members in the site of its member that lacked it then."""


class Users:
    """At each member, a client that publishes new keys and takes new locks."""

    def __init__(self, cluster: NodesCluster, machines: Machines) -> None:
        self._machines = machines
        self.writes: list[Write] = []
        self._cluster = cluster
        self._rng = cluster.timeline.rng("users")
        self._numbers = count()
        self._tokens: list[tuple[int, float, int]] = []
        """Era, time of the answer, and fencing token."""

    async def run(self) -> None:
        """Run until cancelled."""
        async with trio.open_nursery() as nursery:
            for place in range(len(self._machines.present)):
                nursery.start_soon(self._use, place)

    async def publish(self, process: Process) -> Write:
        """Write a new key at a member: a configuration or a value."""
        key, sent_at = f"item{next(self._numbers)}", trio.current_time()
        if self._rng.random() < _VALUE_SHARE:
            path, fields = _VALUE_PATH, {"namespaceId": "public", "name": key, "value": key}
        else:
            path, fields = CONFIG_PATH, {"dataId": key, "group": GROUP, "content": key}
        response = await send_request(process, "POST", path, fields)
        era = era_of(process.log.last_term) if response is not None and response.status == OK else None
        near = [each for each in self._cluster.processes() if each.node.settings.site == process.node.settings.site]
        missing_ids = tuple(each.node_id for each in near if not has_key(each, key))
        self.writes.append(Write(key, process.host, sent_at, trio.current_time() - sent_at, era, missing_ids))
        return self.writes[-1]

    async def acquire(self, process: Process) -> None:
        """Take a new lock at a member, and compare its token with the earlier ones."""
        sent_at, era_before = trio.current_time(), era_of(process.log.last_term)
        current_process.set(process)
        try:
            token = await process.node.locks.acquire(f"lock{next(self._numbers)}", expires_after_ms=500)
        except NacosCoreError, LogError:
            return
        finally:
            current_process.set(None)
        if token is None or not process.is_alive or (era := era_of(process.log.last_term)) != era_before:
            return
        for other_era, answered_at, other in self._tokens:
            is_earlier = other_era < era or (other_era == era and answered_at < sent_at)
            if (is_earlier and other >= token) or (other_era > era and other <= token):
                raise Violation("Tokens Never Fall", f"{token} in era {era} after {other} in era {other_era}")
        self._tokens.append((era, trio.current_time(), token))

    def since(self, time: float) -> list[Write]:
        """Return the writes that were sent after a time, and have ended."""
        return [each for each in self.writes if each.sent_at >= time]

    async def check_nothing_is_lost(self, process: Process) -> None:
        """Check that the healed cluster has each acknowledged write, or lists it as one of an earlier era.

        If the member that acknowledged it has lost its folder, it is enough that the list is called incomplete.
        """
        response = await send_request(process, "GET", _UNMERGED_PATH, {})
        found = None if response is None or response.status != OK else msgspec.json.decode(response.body)["data"]
        if found is None or found["silent"]:
            raise Violation("Heals", f"the unmerged changes are not listed: {response}")
        listed = {each["object"].rpartition("/")[2] for each in found["changes"]}
        for write in self.writes:
            if write.era is None or has_key(process, write.key):
                continue
            if write.era == era_of(process.log.last_term):
                raise Violation("Acknowledged Stays", f"{write.key} of {write.host.node_id} is lost within its era")
            is_excused = write.host in self._machines.forgetful and not found["isComplete"]
            if write.key not in listed and not is_excused:
                raise Violation(
                    "Unmerged Changes Are Kept", f"{write.key} of {write.host.node_id} is not listed: {found['gaps']}"
                )

    async def _use(self, place: int) -> None:
        while True:
            await trio.sleep(self._rng.random() * PAUSE_SECONDS_MAX)
            if (process := self._machines.present[place].process) is not None and process.nursery is not None:
                await (self.acquire if self._rng.random() < _LOCK_SHARE else self.publish)(process)


def has_key(process: Process, key: str) -> bool:
    """Return whether a member has applied the publication of a key."""
    value = process.node.state_machine[Values].get(reference_of("public", key))
    return value is not None or process.node.config.get(key) is not None
