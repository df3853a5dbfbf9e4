"""The cluster of one episode, with the actions of an operator and the checks that episodes share."""

from collections.abc import Awaitable, Callable
from inspect import isawaitable
from typing import Final

import msgspec
import trio

from simulation.cuts import Link
from simulation.invariants import Violation
from simulation.nodes.cluster import NodesCluster
from simulation.nodes.http import OK, Response, send_request
from simulation.nodes.machine import Machine, Process
from simulation.promises.users import CONFIG_PATH, GROUP, KEY, Users

MEMBER_PATH: Final = "/nacos/v3/admin/core/cluster/member"
STEP_SECONDS: Final = 0.25
WRITE_SECONDS: Final = 10.0
RECOVERY_SECONDS: Final = 30.0
VISIBLE_SECONDS: Final = 15.0


class Health(msgspec.Struct):
    """The answer of ``/health``."""

    status: str
    problems: list[str] = []


class Day:
    """A running cluster with its users. ``rng`` chooses the details of the episode."""

    def __init__(self, cluster: NodesCluster) -> None:
        self.cluster = cluster
        self.users = Users(cluster)
        self.rng = cluster.timeline.rng("episode")

    # --- members ---------------------------------------------------------------------------------------------------

    def note(self, text: str) -> None:
        """Add a line to the trace."""
        self.cluster.timeline.note("episode", text)

    def leader(self) -> Machine:
        """Return the machine of the leader, which must exist."""
        leader = self.cluster.leader()
        if leader is None:
            raise Violation("Writes Go On", f"there is no leader: {self.cluster.describe()}")
        return leader.host

    def others(self, one: Machine) -> list[Machine]:
        """Return all other machines in random order."""
        others = [host for host in self.cluster.hosts.values() if host is not one]
        return self.rng.sample(others, len(others))

    def follower(self) -> Machine:
        """Return a random machine that does not lead."""
        return self.others(self.leader())[0]

    def victim(self) -> Machine:
        """Return the leader or a follower, with equal probability."""
        return self.leader() if self.rng.random() < 0.5 else self.follower()

    def process_of(self, host: Machine) -> Process:
        """Return the process of a machine that the episode has not stopped."""
        if host.process is None:
            raise Violation("Members Keep Running", f"{host.node_id} has stopped")
        return host.process

    # --- actions ---------------------------------------------------------------------------------------------------

    def cut(self, links: list[Link]) -> None:
        """Cut links until ``recover``."""
        self.note(f"cuts {', '.join(f'{sender}>{receiver}' for sender, receiver in links)}")
        for link in links:
            self.cluster.links.cut(*link)

    def throttle(self, bytes_per_second: float) -> None:
        """Limit the bandwidth between all members until ``recover``."""
        for host in self.cluster.hosts.values():
            for other in self.others(host):
                self.cluster.links.throttle(host.node_id, other.node_id, bytes_per_second)

    def kill(self, host: Machine) -> None:
        """Kill a member or cut its power."""
        host.crash(is_power_cut=self.rng.random() < 0.5)

    async def remove(self, host: Machine, *, at: Machine) -> bool:
        """Send the command that removes a member. Return whether it was accepted."""
        response = await send_request(self.process_of(at), "DELETE", MEMBER_PATH, {"member": host.address})
        return response is not None and response.status == OK

    async def publish(self, host: Machine, key: str, bytes_count: int) -> bool:
        """Publish a new content of this size. Return whether it was acknowledged."""
        content = str(self.rng.random()).ljust(bytes_count, "x")
        fields = {"dataId": key, "group": GROUP, "content": content}
        response = await send_request(self.process_of(host), "POST", CONFIG_PATH, fields)
        return response is not None and response.status == OK

    # --- questions -------------------------------------------------------------------------------------------------

    async def health(self, host: Machine) -> Health:
        """Ask a member for its health. A member that does not answer is down."""
        response = None if host.process is None else await send_request(host.process, "GET", "/health", {})
        return Health("DOWN") if response is None else msgspec.json.decode(response.body, type=Health)

    async def is_ready(self, host: Machine) -> bool:
        """Return whether a member tells probes that it serves clients."""
        return (await self.health(host)).status == "UP"

    async def read(self, host: Machine) -> int | None:
        """Read the counter at a member. Return None if the member does not serve it."""
        response = await self._get(host, KEY)
        return int(response.body) if response is not None and response.status == OK else None

    async def status_of(self, host: Machine, key: str) -> int | None:
        """Return the HTTP status with which a member answers a read; None if it does not answer."""
        response = await self._get(host, key)
        return None if response is None else response.status

    async def _get(self, host: Machine, key: str) -> Response | None:
        fields = {"dataId": key, "group": GROUP}
        return None if host.process is None else await send_request(host.process, "GET", CONFIG_PATH, fields)

    # --- checks ----------------------------------------------------------------------------------------------------

    async def expect(
        self, rule: str, condition: str, seconds: float, is_so: Callable[[], bool | Awaitable[bool]]
    ) -> None:
        """Raise a violation of ``rule`` unless ``is_so`` returns True within ``seconds``."""
        end = trio.current_time() + seconds
        while not (await answer if isawaitable(answer := is_so()) else answer):
            if trio.current_time() >= end:
                raise Violation(rule, f"not reached within {seconds:g} s: {condition}: {self.cluster.describe()}")
            await trio.sleep(STEP_SECONDS)

    async def expect_ready(self, host: Machine, rule: str = "Heals") -> None:
        """Check that a member becomes ready."""
        await self.expect(rule, f"{host.node_id} is ready", RECOVERY_SECONDS, lambda: self.is_ready(host))

    async def expect_write(self, host: Machine, rule: str = "Writes Go On") -> None:
        """Check that a member accepts a write soon."""
        await self.expect(
            rule, f"a write at {host.node_id}", WRITE_SECONDS, lambda: self.users.publish(self.process_of(host))
        )

    async def expect_published(self, key: str, bytes_count: int) -> None:
        """Check that the leader accepts a content of this size at the first attempt."""
        if not await self.publish(self.leader(), key, bytes_count):
            raise Violation("Writes Go On", f"{key} was not acknowledged: {self.cluster.describe()}")

    async def expect_problem(self, *hosts: Machine) -> None:
        """Check that each of these members soon reports trouble."""

        async def are_reporting() -> bool:
            return all([await self.health(host) != Health("UP") for host in hosts])

        names = ", ".join(host.node_id for host in hosts)
        await self.expect("Trouble Is Visible", f"a problem at {names}", VISIBLE_SECONDS, are_reporting)

    async def recover(self) -> None:
        """End all faults. Check that every member is ready, accepts writes and reports no problem any more."""
        self.note("is over")
        cluster = self.cluster
        cluster.links.remove_faults()
        self.users.avoided_ids.clear()
        hosts = list(cluster.hosts.values())
        for host in hosts:
            cluster.restart(host)
        for host in hosts:
            await self.expect_ready(host)
        for host in hosts:
            await self.expect_write(host, "Heals")
        value = self.users.value_at(trio.current_time())

        async def is_calm() -> bool:
            is_current = all(application.value >= value for application in self.users.applications)
            return is_current and all([await self.health(host) == Health("UP") for host in hosts])

        await self.expect("Heals", "current applications and no reported problems", RECOVERY_SECONDS, is_calm)
