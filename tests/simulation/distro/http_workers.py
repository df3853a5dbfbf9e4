"""Workers that share one address over HTTP. Each registers it, sends its own heartbeats, and deregisters it."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from math import inf
from typing import TYPE_CHECKING, Final

from simulation.distro.clients import BEAT_SECONDS, Client, ClientProfile
from simulation.distro.facts import Facts
from simulation.distro.sharing import SHARED_HTTP_SERVICE
from simulation.invariants import Violation

if TYPE_CHECKING:
    from simulation.distro.cluster import Cluster

WORKERS_COUNT_MAX: Final = 4
CALM_SECONDS: Final = 4 * BEAT_SECONDS
"""After this time without a fault, the owner of the address has received the heartbeats of all workers."""
LEFT_SECONDS: Final = 2 * BEAT_SECONDS + 3.0
"""The longest time for which an address stays after the deregistration of its last worker."""


@dataclass(slots=True, eq=False)
class _Worker:
    started_at: float
    has_beaten: bool = False


class HttpWorkers(Client):
    """The workers of one address, and the check of its place in the lists."""

    def __init__(self, cluster: Cluster, facts: Facts, name: str, ip: str) -> None:
        super().__init__(cluster, facts, name, ClientProfile())
        self._address = f"{ip}:80"
        self._parameters = f"serviceName={SHARED_HTTP_SERVICE}&ip={ip}&port=80"
        self._workers: list[_Worker] = []
        self._left_at = -inf
        self._is_known = False
        """A node can know of all workers: none has lost the address, and none has left before the first heartbeat."""
        self.timeline.after(1.0, self._check)

    def act(self) -> None:
        """Start a worker, or stop one."""
        if len(self._workers) <= self.rng.randrange(WORKERS_COUNT_MAX):
            self._is_known = self._is_known or not self._workers
            self._workers.append(worker := _Worker(self.timeline.now))
            self.timeline.note(self.name, f"has {len(self._workers)} workers")
            self._register(worker)
            self.timeline.after(BEAT_SECONDS, self._beat, worker)
            return
        self._is_known = self._is_known and self._is_calm() and any(each.has_beaten for each in self._workers)
        self._workers.remove(self.rng.choice(self._workers))
        self._left_at = self.timeline.now
        self.timeline.note(self.name, f"deregisters, and has {len(self._workers)} workers")
        self._request("DELETE", "", "", lambda body: None)

    def _register(self, worker: _Worker) -> None:
        if worker in self._workers:
            self._request("POST", "", "&metadata=%7B%22version%22%3A%221%22%7D", lambda body: None)

    def _beat(self, worker: _Worker) -> None:
        def done(body: bytes | None) -> None:
            worker.has_beaten = True
            if body is not None and json.loads(body).get("code") == 20404:
                self._register(worker)

        if worker in self._workers:
            self._request("PUT", "/beat", "", done)
            self.timeline.after(BEAT_SECONDS + self.rng.random() * 0.1, self._beat, worker)

    def _request(self, method: str, path: str, more: str, done: Callable[[bytes | None], None]) -> None:
        usable = [each for each in self.cluster.processes() if self.is_usable(each) and each.is_serving]
        if usable:
            self.rng.choice(usable).request(method, f"/nacos/v1/ns/instance{path}", self._parameters + more, done)
        else:
            self._is_known = False

    def _is_calm(self) -> bool:
        return self.timeline.now > max(self.cluster.good_since(), self.cluster.disturbed_at) + CALM_SECONDS

    def _check(self) -> None:
        """Check Shared Instances Stay, and Gone Instances Go after the last worker."""
        self.timeline.after(0.2, self._check)
        now = self.timeline.now
        is_settled = any(now > each.started_at + 1.0 for each in self._workers)
        for process in self.cluster.processes():
            is_listed = self._address in process.lists.get(SHARED_HTTP_SERVICE, {})
            if not self._is_calm():
                self._is_known = self._is_known and is_listed
            elif is_settled and self._is_known and not is_listed:
                raise Violation("Shared Instances Stay", f"{process.node_id} lacks {self._address}, which has workers")
            elif is_listed and not self._workers and now - CALM_SECONDS < self._left_at < now - LEFT_SECONDS:
                raise Violation("Gone Instances Go", f"{process.node_id} lists {self._address} without a worker")
