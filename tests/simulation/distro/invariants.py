"""Invariants of ephemeral instances, checked after every change of a list and every half second.

The checks use only facts: the actions of clients, and which links and processes worked. They ignore nodes' claims.
``client_view.py`` has those that also ignore which messages a node has received, ``sharing.py`` those of workers.
"""

from collections.abc import Sequence
from typing import Final, Protocol

from nacos_core import limits
from nacos_core.consensus.distro.departures import SILENT_GRACE_PERIODS_COUNT
from nacos_core.consensus.distro.limits import DISTRO_BEAT_DELETE_SECONDS
from simulation.distro.client_view import LOSS_SECONDS, ClientView, ViewedCluster
from simulation.distro.facts import Facts, Key, Registration
from simulation.distro.network import CONNECT_SECONDS
from simulation.distro.node import GROUP, NAMESPACE, Listing, Process
from simulation.distro.sharing import SHARED_HTTP_SERVICE, SHARED_SERVICE, Sharing
from simulation.invariants import Violation

LOOK_SECONDS: Final = 0.5
SERVE_SLACK_SECONDS: Final = 1.5
PROMPT_SECONDS: Final = 0.1
"""Maximum time for a change over links without faults, plus the delay of the link."""
REROUTE_SECONDS: Final = limits.DISTRO_HEARTBEAT_SECONDS + 0.5
"""Nodes learn from a heartbeat that a link works again. Until then they use a detour, which may be broken."""
REPAIR_SECONDS: Final = 2 * limits.DISTRO_VERIFY_SECONDS + 3.0
"""Maximum time until lost changes are repaired by verification after the end of a fault."""
SILENT_SECONDS: Final = limits.DISTRO_HEARTBEAT_SECONDS + 1.0
"""Maximum age of the last message of a node when it ends. The grace period starts with this message."""
RETURN_SECONDS: Final = 2.0
"""Longer than the maximum delay of a message."""
GRACE_SECONDS: Final = {False: limits.DISTRO_CONNECTION_GRACE_SECONDS, True: limits.DISTRO_ADDRESS_GRACE_SECONDS}
GONE_SECONDS: Final = (
    SILENT_GRACE_PERIODS_COUNT * limits.DISTRO_CONNECTION_GRACE_SECONDS
    + limits.DISTRO_DOWN_SECONDS
    + limits.DISTRO_VERIFY_SECONDS
    + 2 * limits.DISTRO_HEARTBEAT_SECONDS
)
"""Maximum time for which a removed instance stays listed at a node that sees a majority."""
GONE_ADDRESS_SECONDS: Final = GONE_SECONDS + DISTRO_BEAT_DELETE_SECONDS

VersionKey = tuple[str, str, str, int, str]
Version = tuple[int, str, int, int]


class CheckedCluster(ViewedCluster, Protocol):
    """The parts of a cluster that the checks need."""

    services: tuple[str, ...]
    disturbed_at: float

    def processes(self) -> Sequence[Process]:
        """Return the running processes."""

    def good_since(self) -> float:
        """Return the time since which all nodes have been running and connected."""


class Invariants:
    """The checker of a cluster."""

    def __init__(self, cluster: CheckedCluster, facts: Facts) -> None:
        self.client_view = ClientView(cluster, facts)
        self.sharing = Sharing(cluster)
        self._cluster = cluster
        self._facts = facts
        self._timeline = cluster.timeline
        self._versions: dict[Process, dict[VersionKey, Version]] = {}
        self._listed_since: dict[tuple[Process, str, str], float] = {}
        self._lost: dict[Process, dict[VersionKey, tuple[float, Version]]] = {}

    # --- lists -----------------------------------------------------------------------------------------------------

    def on_duplicate(self, process: Process, service: str, address: str, versions: set[int]) -> None:
        """Check One Line Each. A client with two connections to one node may be listed twice."""
        if service == SHARED_SERVICE:
            return
        owners = {self._facts.owners[version] for version in versions}
        if len(owners) > 1 or len(versions) == 1:
            raise Violation("One Line Each", f"{process.node_id} lists {address} twice in {service}")

    def on_list_changed(self, process: Process, service: str, before: Listing, after: Listing) -> None:
        """Check Live Instances Stay: a node may drop one only after its owner was unreachable for the grace period."""
        if service in (SHARED_SERVICE, SHARED_HTTP_SERVICE):
            self.sharing.check(process)
            return
        self.client_view.on_list_changed(process, service, before, after)
        for address in after.keys() - before.keys():
            self._listed_since[process, service, address] = self._timeline.now
        for address, shown in before.items():
            if address in after:
                continue
            live = self._facts.live((service, address))
            if self._timeline.is_traced:
                self._timeline.note(process.node_id, f"drops {address} from {service}")
            if live is None:
                self._check_grace(process, service, address, shown.version)
            if live is None or (live.is_address and not self._shares_beats(process, live)):
                continue
            is_known = shown.version == live.version
            silent_seconds = self._timeline.now - self._last_message_from(process, live.process)
            is_alone = live.process is not process and not self._sees_majority(process)
            if is_known and (silent_seconds < GRACE_SECONDS[live.is_address] or is_alone):
                raise Violation(
                    "Live Instances Stay",
                    f"{process.node_id} dropped {address} from {service}, which is alive at {live.process.node_id} "
                    f"since {live.since:.3f}; last message from there {silent_seconds:.3f} s ago, "
                    f"{'no majority' if is_alone else 'a majority'} was reachable",
                )
            self._check_known(process, live, is_listed=False)

    def on_serving(self, process: Process) -> None:
        """Check Load Before Serve: a node that starts serving has everything that it could have loaded."""
        for service, listing in process.lists.items():
            self._listed_since.update(((process, service, address), self._timeline.now) for address in listing)
        sources = [other for other in self._cluster.processes() if self._could_ask(process, other)]
        for key in self._facts.instances:
            live = self._facts.live(key)
            if live is None or key[1] in process.lists.get(key[0], {}) or live.is_address:
                continue
            if live.process.is_leaving:
                continue  # it sends no more messages, and its clients will change nodes
            # A source may have received later registrations after the load.
            is_known_to_all = all(self._has_listed(other, key, process.started_at) for other in sources)
            if sources and is_known_to_all and live.since < process.started_at:
                raise Violation(
                    "Load Before Serve",
                    f"{process.node_id} serves without {key[1]} in {key[0]}, which all nodes listed that it could load "
                    f"from; reason for serving: {process.machine.loading.reason}",
                )
            good_since = self._cluster.network.good_since(process, live.process)
            # A node that was connected only recently has not reported yet that it can supply records.
            was_reached_at = good_since + 1.5 * self._cluster.network.links.profile.delay_max_seconds
            is_early = good_since < process.started_at + 2 * CONNECT_SECONDS and was_reached_at < self._timeline.now
            if live.since < process.started_at and is_early:
                raise Violation(
                    "Load Before Serve",
                    f"{process.node_id} serves without {key[1]} in {key[0]}, alive at {live.process.node_id} since "
                    f"{live.since:.3f}, connected since {good_since:.3f}; reason for serving: "
                    f"{process.machine.loading.reason}",
                )

    def on_push(
        self,
        subscriber: str,
        process: Process,
        service: str,
        before: Listing,
        after: Listing,
        stamp_before: int,
        stamp: int,
    ) -> None:
        """Check pushes to subscribers: live instances stay listed, and timestamps do not decrease (Times Rise)."""
        if process.served_at is None:
            raise Violation("Load Before Serve", f"{process.node_id} pushes before it has loaded")
        if stamp < stamp_before and not self._cluster.has_jumped:
            raise Violation(
                "Times Rise", f"lastRefTime of {service} went back from {stamp_before} to {stamp} at {subscriber}"
            )
        for address in before:
            live = self._facts.live((service, address))
            if address not in after and live is not None:
                self._check_known(process, live, is_listed=False)

    # --- records ---------------------------------------------------------------------------------------------------

    def before_expiry(self, process: Process) -> None:
        """Record the reasons that a node has for a guess."""
        self.sharing.note_doubts(process)

    def before_apply(self, process: Process) -> None:
        """Store the current records before a change."""
        self._versions[process] = self._found(process)

    def after_apply(self, process: Process) -> None:
        """Check Versions Rise (no older record replaces a newer one) and Removals Stay (no removed record returns)."""
        known, found = self._versions[process], self._found(process)
        for key, version in found.items():
            before = known.get(key, version)
            if version < before:
                raise Violation("Versions Rise", f"{process.node_id} replaced {before} of {key} by the older {version}")
        now, lost = self._timeline.now, self._lost.setdefault(process, {})
        for key, version in found.items():
            lost_at, lost_version = lost.get(key, (-RETURN_SECONDS, version))
            # Records that were unreachable for longer may have been dropped and received again.
            if (
                key not in known
                and version <= lost_version
                and now - lost_at < RETURN_SECONDS
                and key[1] == "connection"
                and not self._is_replaced(process, key)
            ):
                raise Violation("Removals Stay", f"{process.node_id} has {key} again after its owner removed it")
        lost.update((key, (now, version)) for key, version in known.items() if key not in found)

    def _is_replaced(self, process: Process, key: VersionKey) -> bool:
        """Return whether a record of an ended incarnation is wholly hidden.

        Its owner has not removed it. Each node drops such a copy by itself, and may get it again from a node that
        still lacks the newer registration. No list shows it.
        """
        service, _, node_id, incarnation, publisher = key
        running = {(each.node_id, each.incarnation) for each in self._cluster.processes()}
        return (node_id, incarnation) not in running and any(
            (each.node_id, each.incarnation, each.publisher, each.hidden)
            == (node_id, incarnation, publisher, each.instances)
            for each in process.hub.distro.publishers(NAMESPACE, GROUP, service)
        )

    def _found(self, process: Process) -> dict[VersionKey, Version]:
        found: dict[VersionKey, Version] = {}
        for service in self._cluster.services:
            for each in process.hub.distro.publishers(NAMESPACE, GROUP, service):
                # The identity of an address does not depend on its owner.
                owner = (each.node_id, each.incarnation) if each.kind == "connection" else ("", 0)
                key = (service, each.kind, *owner, each.publisher)
                found[key] = (each.epoch, each.node_id, each.incarnation, each.revision)
        return found

    # --- periodic checks ---------------------------------------------------------------------------------------------

    def check_all(self) -> None:
        """Check all running nodes."""
        self._timeline.after(LOOK_SECONDS, self.check_all)
        self._cluster.reach.look()
        for process in self._cluster.processes():
            if not process.is_running or process.is_leaving or process.is_removed:
                continue
            if not process.is_serving:
                self._check_ready(process)
                continue
            self.sharing.check(process)
            for (service, address), instance in self._facts.instances.items():
                listing = process.lists.get(service, {})
                live = self._facts.live((service, address))
                if live is not None:
                    self._check_known(process, live, is_listed=address in listing)
                elif address in listing and not instance.registrations:
                    self._check_gone(process, service, address, instance.gone_at, is_silent=instance.is_silent)

    def _check_ready(self, process: Process) -> None:
        waited = self._timeline.now - max(process.started_at, process.running_since)
        if waited > process.machine.timing.load_seconds + SERVE_SLACK_SECONDS:
            raise Violation("Ready In Time", f"{process.node_id} does not serve {waited:.1f} s after its start")

    def _check_known(self, process: Process, live: Registration, *, is_listed: bool) -> None:
        """Check Live Instances Are Listed: a node lists an instance as soon as it could know it."""
        if is_listed:
            return
        now = self._timeline.now
        since = self._known_since(process, live)
        if now > since:
            raise Violation(
                "Live Instances Are Listed",
                f"{process.node_id} does not list {live.key[1]} in {live.key[0]}, alive at {live.process.node_id} "
                f"since {live.since:.3f}; it should have known since {since:.3f}",
            )

    def _known_since(self, process: Process, live: Registration) -> float:
        if live.is_address:
            # Its owner may be a third node, and the receiver of the heartbeats may have changed.
            return max(self._cluster.disturbed_at, live.since, self._cluster.good_since()) + REPAIR_SECONDS
        if live.process is process:
            return live.since
        good_since = self._cluster.network.good_since(process, live.process)
        profile = self._cluster.network.links.profile
        if max(good_since, process.served_at or 0.0) <= live.since and live.process.machine.is_serving:
            return max(live.since, good_since + REROUTE_SECONDS) + PROMPT_SECONDS + profile.delay_max_seconds
        if self._timeline.now > self._cluster.lossy_until + LOSS_SECONDS:
            # Another fault may break the detour that the nodes use, even if an older path remains.
            joined_since = max(self._cluster.reach.joined_since(process, live.process), self._cluster.disturbed_at)
            good_since = min(good_since, joined_since)
        return max(good_since, live.since, process.started_at) + REPAIR_SECONDS

    def _check_grace(self, process: Process, service: str, address: str, version: int) -> None:
        """Check Grace Is Kept: nodes that were connected to an ended node keep its instances for the grace period."""
        orphan = self._facts.orphans.get(version)
        if orphan is None or process not in orphan.reached or self._facts.is_withdrawn((service, address), version):
            return
        passed = self._timeline.now - orphan.ended_at
        if passed < GRACE_SECONDS[False] - SILENT_SECONDS:
            raise Violation(
                "Grace Is Kept",
                f"{process.node_id} dropped {address} from {service} only {passed:.3f} s after its node ended",
            )

    def _check_gone(self, process: Process, service: str, address: str, gone_at: float, *, is_silent: bool) -> None:
        """Check Gone Instances Go: removed instances disappear within the limit while a majority is reachable."""
        majority_since = process.majority_since
        if majority_since is None:
            return
        since = max(gone_at, majority_since, process.running_since, self._cluster.disturbed_at)
        bound = GONE_ADDRESS_SECONDS if is_silent else GONE_SECONDS
        if self._timeline.now > since + bound:
            raise Violation(
                "Gone Instances Go",
                f"{process.node_id} lists {address} in {service} {self._timeline.now - since:.1f} s after it could "
                f"remove it; removed at {gone_at:.3f}, majority since {majority_since:.3f}",
            )

    def _shares_beats(self, process: Process, live: Registration) -> bool:
        """Return whether the node received all heartbeats of an address.

        After clock jumps, or without a permanent connection to the node that got the heartbeats, it may have missed
        some. It then lists the instance again after the next message.
        """
        if self._cluster.has_jumped:
            return False
        since = self._timeline.now - GRACE_SECONDS[True]
        is_reached = live.process is process or self._cluster.network.good_since(process, live.process) <= since
        return is_reached and process.running_since <= since

    def _could_ask(self, process: Process, other: Process) -> bool:
        links = self._cluster.network.links
        is_cut = links.is_cut(process.node_id, other.node_id) or links.is_cut(other.node_id, process.node_id)
        is_early = self._timeline.now < process.started_at + process.machine.timing.load_seconds - 0.5
        is_able = other.is_serving and other.is_running and not other.is_removed and not process.is_removed
        return other is not process and is_able and is_early and not is_cut

    def _has_listed(self, process: Process, key: Key, since: float) -> bool:
        is_listed = key[1] in process.lists.get(key[0], {})
        return is_listed and self._listed_since[process, *key] < since

    def _sees_majority(self, process: Process) -> bool:
        recently = self._timeline.now - process.machine.timing.suspicious_seconds - 2.0
        reachable_count = sum(at >= recently for at in process.last_message_at.values())
        return (1 + reachable_count) * 2 > len(self._cluster.members)

    def _last_message_from(self, process: Process, other: Process) -> float:
        if process is other:
            return self._timeline.now
        return process.last_message_at.get(other.node_id, -1e9)
