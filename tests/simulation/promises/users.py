"""The users of a cluster, and the promises that hold for them during every episode.

The checks use only the actions of clients and the answers that they get. They ignore the nodes' views.
"""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Final

import trio

from nacos_core.client.opening import Client
from simulation.invariants import Violation
from simulation.nodes.applications import open_application
from simulation.nodes.cluster import NodesCluster
from simulation.nodes.http import OK, send_request
from simulation.nodes.machine import Machine, Process

SERVICE: Final = "orders"
KEY: Final = "counter"
GROUP: Final = "DEFAULT_GROUP"
CONFIG_PATH: Final = "/nacos/v1/cs/configs"
INSTANCE_PATH: Final = "/nacos/v1/ns/instance"
UNKNOWN_INSTANCE: Final = "20404"
"""Code in the answer to a heartbeat: the client must register again."""

BEATING_COUNT: Final = 6
"""Number of instances with heartbeats. Each member probably owns one of them."""
BEAT_SECONDS: Final = 5.0
PUBLISH_SECONDS: Final = 1.0
LOOK_SECONDS: Final = 0.25
STALE_SECONDS: Final = 15.0
"""Maximum time until an application has an acknowledged value. Its instance would expire after the same time."""
MOVES_COUNT_MAX: Final = 6
"""An application that changes its server more often during one episode goes round in circles."""


@dataclass(slots=True)
class Application:
    """A program with a gRPC client. It registers one instance, subscribes to its service and watches the counter."""

    ip: str
    client: Client
    server: str | None
    value: int = 0
    """The highest value of the counter that it has received."""
    moves_count: int = 0


class Users:
    """An application at each member, instances with heartbeats over HTTP, and a publisher of a counter.

    All of them can reach every member.
    """

    def __init__(self, cluster: NodesCluster) -> None:
        self.applications: list[Application] = []
        self.live_ips: set[str] = set()
        """The instances that every list must contain."""
        self.avoided_ids: set[str] = set()
        """Members that get no heartbeats and no publications."""
        self.acknowledged: list[tuple[float, int]] = []
        """Time and value of each acknowledged publication."""
        self.calls_count = 0
        self._cluster = cluster
        self._rng = cluster.timeline.rng("users")
        self._value = 0

    async def run(self, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Run and check all users until cancelled. The task has started when all instances are listed everywhere."""
        names = [host.host_name for host in self._cluster.hosts.values()]
        beating_ips = [f"10.2.0.{number}" for number in range(BEATING_COUNT)]
        async with trio.open_nursery() as nursery:
            for at in range(len(names)):
                await nursery.start(self._run_application, f"10.1.0.{at}", [*names[at:], *names[:at]])
            for ip in beating_ips:
                await nursery.start(self._send_heartbeats, ip)
            await trio.sleep(1.0)
            self.live_ips = {*beating_ips, *(application.ip for application in self.applications)}
            nursery.start_soon(self._publish_regularly)
            task_status.started()
            try:
                while True:
                    self._look()
                    await trio.sleep(LOOK_SECONDS)
            finally:
                self.live_ips = set()  # the applications deregister when they end

    async def publish(self, process: Process) -> bool:
        """Publish the next value of the counter at one member. Return whether it was acknowledged."""
        value = self._value = self._value + 1
        self.calls_count += 1
        fields = {"dataId": KEY, "group": GROUP, "content": str(value)}
        response = await send_request(process, "POST", CONFIG_PATH, fields)
        if response is None or response.status != OK:
            return False
        self.acknowledged.append((trio.current_time(), value))
        return True

    async def subscribe_at(self, process: Process) -> None:
        """Check the pushes of one member, like a subscriber that never leaves it."""
        async with process.node.naming.subscribe(SERVICE) as services:
            async for service in services:
                if process.node.is_serving:
                    listed = {host.ip for host in service.hosts if host.healthy}
                    self._check_list(f"{process.node_id} pushed a list that", listed)

    @asynccontextmanager
    async def adding_instance(self, hosts: list[Machine]) -> AsyncIterator[None]:
        """Run a further application that knows these members. Lists must contain its instance inside the block."""
        ip = "10.1.1.0"
        async with open_application(self._cluster.links, ip, [host.host_name for host in hosts]) as client:
            await client.naming.register(SERVICE, ip, 80)
            await trio.sleep(1.0)
            self.live_ips.add(ip)
            yield
            self.live_ips.remove(ip)

    def value_at(self, time: float) -> int:
        """Return the highest value that was acknowledged until ``time``."""
        return max((value for at, value in self.acknowledged if at <= time), default=0)

    # --- clients ---------------------------------------------------------------------------------------------------

    async def _run_application(self, ip: str, host_names: list[str], task_status: trio.TaskStatus[None]) -> None:
        async with open_application(self._cluster.links, ip, host_names) as client, trio.open_nursery() as nursery:
            await client.naming.register(SERVICE, ip, 80)
            application = Application(ip, client, client.server)
            self.applications.append(application)
            nursery.start_soon(self._watch, application)
            async with client.naming.subscribe(SERVICE) as services:
                task_status.started()
                async for service in services:
                    listed = {host.ip for host in service.hosts if host.healthy}
                    self._check_list(f"{ip} got a list from {client.server} that", listed)

    async def _watch(self, application: Application) -> None:
        async with application.client.config.watch(KEY) as configs:
            async for config in configs:
                application.value = max(application.value, 0 if config is None else int(config.text))

    async def _send_heartbeats(self, ip: str, task_status: trio.TaskStatus[None]) -> None:
        await self._tell_any(ip, is_registered=False)
        task_status.started()
        await trio.sleep(self._rng.random() * BEAT_SECONDS)
        while True:
            next_at = trio.current_time() + BEAT_SECONDS
            await self._tell_any(ip, is_registered=True)
            await trio.sleep_until(next_at)

    async def _tell_any(self, ip: str, *, is_registered: bool) -> None:
        """Send a heartbeat or a registration. Try one member after another, as the clients of Nacos 1 do."""
        fields = {"serviceName": SERVICE, "ip": ip, "port": "80"}
        for process in self._targets():
            self.calls_count += 1
            if is_registered:
                response = await send_request(process, "PUT", f"{INSTANCE_PATH}/beat", fields, ip=ip)
                is_registered = response is None or UNKNOWN_INSTANCE not in response.body
            if not is_registered:
                response = await send_request(process, "POST", INSTANCE_PATH, fields, ip=ip)
            if response is not None and response.status == OK:
                return

    async def _publish_regularly(self) -> None:
        while True:
            for process in self._targets()[:1]:
                await self.publish(process)
            await trio.sleep(self._rng.uniform(0.5, 1.5) * PUBLISH_SECONDS)

    def _targets(self) -> list[Process]:
        processes = [process for process in self._cluster.processes() if process.node_id not in self.avoided_ids]
        return self._rng.sample(processes, len(processes))

    # --- checks ----------------------------------------------------------------------------------------------------

    def _look(self) -> None:
        if self._cluster.failures:
            raise Violation("Members Keep Running", self._cluster.failures[0])
        for process in self._cluster.running():
            if process.node.is_serving:
                listed = {host.ip for host in process.node.naming.list(SERVICE).hosts if host.healthy}
                self._check_list(f"the list of {process.node_id}", listed)
        due = self.value_at(trio.current_time() - STALE_SECONDS)
        for application in self.applications:
            self._check_moves(application)
            if application.value < due:
                raise Violation(
                    "Clients Stay Current",
                    f"{application.ip} at {application.server} has value {application.value}, "
                    f"{STALE_SECONDS:g} s after {due} was acknowledged",
                )

    def _check_list(self, subject: str, listed: set[str]) -> None:
        if missing := self.live_ips - listed:
            raise Violation("Live Instances Stay", f"{subject} lacks {', '.join(sorted(missing))}")

    def _check_moves(self, application: Application) -> None:
        server = application.client.server
        if server is None or server == application.server:
            return
        self._cluster.timeline.note(application.ip, f"moved to {server}")
        application.server = server
        application.moves_count += 1
        if application.moves_count > MOVES_COUNT_MAX:
            raise Violation("No Circles", f"{application.ip} has changed its server {application.moves_count} times")
