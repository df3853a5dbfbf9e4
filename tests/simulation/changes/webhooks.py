"""An unreliable receiver of webhooks on the simulated network, and the promises of docs/reference/webhooks.md."""

import re
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Final

import msgspec
import trio

from nacos_core.consensus.peers.addresses import PeerAddress
from nacos_core.consensus.peers.network import Connection
from simulation.changes.journal import Journal
from simulation.changes.users import User
from simulation.invariants import Violation
from simulation.nodes.cluster import NodesCluster
from simulation.nodes.machine import CLIENT_PORT
from simulation.nodes.network import SimulatedNetwork
from simulation.nodes.recovery import Recovery

RECEIVER_IP: Final = "192.0.2.1"
"""An address for documentation (RFC 5737)."""
FAILED_SHARE: Final = 0.05
"""Requests that the receiver answers with an error, during the faults."""
UNANSWERED_SHARE: Final = 0.05
"""Requests that it accepts without an answer."""
ARRIVAL_SECONDS: Final = 120.0
"""Time for the waiting events after the faults. The pause before a retry grows to a minute."""

ARRIVES: Final = "Every Event Arrives"
IN_ORDER: Final = "Events Keep Their Order"
SAME_ID: Final = "Ids Identify Events"


class Receiver:
    """A program that gets all events."""

    def __init__(self, journal: Journal, cluster: NodesCluster) -> None:
        self.is_reliable = False
        self.repeats_count = 0
        self._journal = journal
        self._cluster = cluster
        self._rng = cluster.timeline.rng("receiver")
        self._summaries: dict[str, str] = {}
        """The accepted events by their ids."""
        self._changes_count = 0
        self._revisions: dict[int, int] = {}
        """The latest revision of each request for review."""
        self._states: set[tuple[str, int, str]] = set()
        """Type of event, id of the request or rollout, and its state."""

    async def serve(self) -> None:
        """Accept requests until cancelled."""
        wiring = self._cluster.links
        wiring.hosts[RECEIVER_IP] = RECEIVER_IP
        await SimulatedNetwork(wiring, RECEIVER_IP).listen(PeerAddress(RECEIVER_IP, CLIENT_PORT)).serve(self._answer)

    async def prepare(self, administrator: User) -> None:
        """Add the webhook."""
        url = f"http://{RECEIVER_IP}:{CLIENT_PORT}/events"
        await administrator.insist("POST", "/nacos/v3/admin/core/webhook", name="receiver", url=url)

    async def check(self, requests: Mapping[int, str], rollouts: Mapping[int, str]) -> None:
        """Wait for the events of all changes, and of these closed requests and ended rollouts with their states."""
        expected = {("review.decided", id, state) for id, state in requests.items()}
        expected |= {("rollout.ended", id, state) for id, state in rollouts.items()}

        def has_all_changes() -> bool:
            return self._changes_count == len(self._journal.changes)

        wait = Recovery(self._cluster).wait
        await wait("events of all changes", ARRIVAL_SECONDS, has_all_changes, ARRIVES)
        missing = sorted(expected - self._states)
        await wait(f"the events {missing}", ARRIVAL_SECONDS, lambda: expected <= self._states, ARRIVES)

    async def _answer(self, connection: Connection) -> None:
        with suppress(trio.BrokenResourceError):
            async with connection.stream as stream:
                if (request := await _read_request(stream)) is None:
                    return
                has_failed = not self.is_reliable and self._rng.random() < FAILED_SHARE
                if not has_failed:
                    self._accept(*request)
                if self.is_reliable or self._rng.random() >= UNANSWERED_SHARE:
                    status = "500 Internal Server Error" if has_failed else "200 OK"
                    await stream.send_all(f"HTTP/1.1 {status}\r\nConnection: close\r\n\r\n".encode())

    def _accept(self, id: str, event: Any) -> None:
        type, data = event["type"], event["data"]
        self._cluster.timeline.note("receiver", f"{id}: {data['summary']}")
        if id in self._summaries:
            self.repeats_count += 1
            if data["summary"] != self._summaries[id]:
                raise Violation(SAME_ID, f"{id} was the id of {self._summaries[id]!r}, and is now that of {event}")
            return
        self._summaries[id] = data["summary"]
        if type == "config.changed":
            self._accept_change(id, data)
        elif type.startswith("review."):
            self._accept_review(type, data)
        if "state" in data:
            self._states.add((type, data["id"], data["state"]))

    def _accept_change(self, id: str, data: Any) -> None:
        changes = self._journal.changes
        expected_id = changes[self._changes_count].id if self._changes_count < len(changes) else 2**63
        if data["historyId"] < expected_id:
            raise Violation(SAME_ID, f"change {data['historyId']} arrives again with the new id {id}")
        if data["historyId"] > expected_id:
            raise Violation(IN_ORDER, f"change {data['historyId']} arrives before change {expected_id}")
        self._changes_count += 1

    def _accept_review(self, type: str, data: Any) -> None:
        is_early = type == "review.decided" and data["id"] not in self._revisions
        if is_early or data["revision"] < self._revisions.get(data["id"], 0):
            raise Violation(IN_ORDER, f"{type} arrives after revision {self._revisions.get(data['id'])}: {data}")
        self._revisions[data["id"]] = data["revision"]


async def _read_request(stream: trio.abc.Stream) -> tuple[str, Any] | None:
    """Return the ``webhook-id`` and the event of a request; None if the connection ends before."""
    received = b""
    async for data in stream:
        received += data
        head, separator, body = received.partition(b"\r\n\r\n")
        headers = {name.lower(): value for name, value in re.findall(r"\n([\w-]+): ([^\r]*)", head.decode())}
        if separator and len(body) >= int(headers["content-length"]):
            return headers["webhook-id"], msgspec.json.decode(body)
    return None
