"""Faults and their schedule, chosen by the seed. Their durations are similar to the grace periods."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Final

from simulation import cuts
from simulation.cuts import Link
from simulation.distro.cluster import CLOSE_SECONDS, LEAVE_SECONDS, Cluster
from simulation.distro.node import Host
from simulation.schedule import Schedule

JUMP_MS_MAX: Final = 10_000
REDIRECT_SECONDS: Final = 6.0
"""Time after which an isolated node sends its clients away."""


@dataclass(frozen=True, slots=True)
class FaultProfile:
    """Kinds of faults, and the average time between two faults."""

    pause_seconds: float = 4.0
    lasting_seconds: float = 30.0
    """Maximum duration of link faults and downtimes; longer than the grace period of connections."""
    kinds: Sequence[str] | None = None
    """None: all kinds."""


class Faults(Schedule[Host]):
    """Schedule of faults. Each fault ends by itself; ``stop`` ends all of them."""

    def __init__(self, cluster: Cluster, profile: FaultProfile, seconds: float) -> None:
        super().__init__(cluster.timeline, profile.pause_seconds, profile.lasting_seconds)
        self._cluster = cluster
        self._seconds_max = seconds
        every: dict[str, tuple[int, Callable[[Host], bool]]] = {
            "crash": (10, self._crash),
            "crash of all": (1, self._crash_all),
            "leave": (6, self._leave),
            "stall": (6, self._stall),
            "isolation": (8, self._isolate),
            "long isolation": (3, self._isolate_long),
            "split": (5, self._split),
            "one-way cut": (4, self._cut_one_way),
            "cut link": (6, self._cut_link),
            "broken link": (6, self._break_link),
            "chain": (2, self._leave_chain),
            "removal": (3, self._remove),
            "redirect": (3, self._redirect),
            "lost connection": (4, self._disconnect),
            "slow links": (4, self._slow_links),
            "lossy links": (4, self._lose_messages),
            "clients cut off": (4, self._cut_clients_off),
            "clock jump": (2, self._jump),
        }
        self._begin(every, profile.kinds, self._inject, delay_seconds=2.0)

    def stop(self) -> None:
        """End all faults and start the stopped nodes."""
        self._is_over = True
        cluster = self._cluster
        self._timeline.note("faults", "are over")
        cluster.network.links.remove_faults()
        cluster.unreachable.clear()
        cluster.disturbed_at = self._timeline.now
        cluster.lossy_until = min(cluster.lossy_until, self._timeline.now)
        cluster.replace_removed()
        for host in cluster.hosts.values():
            cluster.restart(host)
            # Nodes that are stopping now must be started again, too.
            cluster.restart_later(host, LEAVE_SECONDS + CLOSE_SECONDS + 0.1)

    def _inject(self, kind: str, fault: Callable[[Host], bool]) -> None:
        host = self._rng.choice(list(self._cluster.hosts.values()))
        self._timeline.note("faults", f"{kind} at {host.node_id}")
        if fault(host):
            self.counts[kind] = self.counts.get(kind, 0) + 1
            self._cluster.disturbed_at = self._timeline.now

    def _long_seconds(self) -> float:
        return self._lasting_seconds * self._rng.uniform(0.5, 1.0)

    # --- processes -------------------------------------------------------------------------------------------------

    def _crash(self, host: Host) -> bool:
        if host.process is None:
            return False
        self._cluster.crash(host)
        self._cluster.restart_later(host, self._seconds(0.2))
        return True

    def _crash_all(self, host: Host) -> bool:
        crashed = [self._crash(each) for each in self._cluster.hosts.values()]
        return any(crashed)

    def _leave(self, host: Host) -> bool:
        if host.process is None or not host.process.is_running:
            return False
        self._cluster.leave(host)
        self._cluster.restart_later(host, self._seconds(0.5))
        return True

    def _stall(self, host: Host) -> bool:
        if host.process is None or not host.process.is_running:
            return False
        seconds = self._rng.choice((0.5, 2.0, 5.0, 12.0, 25.0)) * (0.5 + self._rng.random())
        host.process.stall(min(seconds, self._lasting_seconds, self._seconds_max - self._timeline.now))
        return True

    def _remove(self, host: Host) -> bool:
        cluster = self._cluster
        if host.process is None or len(cluster.members) < max(2, len(cluster.hosts)):
            return False
        cluster.remove(host.process)
        self._timeline.after(self._long_seconds(), cluster.replace_removed)
        return True

    def _redirect(self, host: Host) -> bool:
        if host.process is None or not host.process.is_running:
            return False
        host.process.redirect_clients()
        return True

    def _jump(self, host: Host) -> bool:
        host.wall_offset_ms += self._rng.randrange(-JUMP_MS_MAX, JUMP_MS_MAX)
        self._cluster.has_jumped = True
        return True

    def _cut_clients_off(self, host: Host) -> bool:
        self._cluster.unreachable[host.node_id] = self._timeline.now + self._seconds(1.0)
        return True

    # --- links -----------------------------------------------------------------------------------------------------

    def _node_ids(self) -> Iterable[str]:
        return self._cluster.hosts

    def _cut(self, links: list[Link], seconds: float | None = None) -> bool:
        network = self._cluster.network
        for link in links:
            network.links.cut(*link)
            if self._rng.random() < 0.5:
                # The nodes may notice the end of the connection.
                network.disconnect(*link, notice_seconds_max=2.0)
        self._mend_later(links, seconds or self._seconds(0.5))
        return bool(links)

    def _mend_later(self, links: list[Link], seconds: float) -> None:
        for link in links:
            self._timeline.after(seconds, self._mend, link)

    def _mend_impaired_later(self, links: list[Link]) -> None:
        seconds = self._seconds(0.5)
        self._cluster.lossy_until = max(self._cluster.lossy_until, self._timeline.now + seconds)
        self._mend_later(links, seconds)

    def _mend(self, link: Link) -> None:
        self._cluster.disturbed_at = self._timeline.now
        self._cluster.network.links.mend(*link)

    def _isolate(self, host: Host) -> bool:
        if self._rng.random() < 0.3:
            self._cut_clients_off(host)
        return super()._isolate(host)

    def _isolate_long(self, host: Host) -> bool:
        """Isolate one node of an otherwise healthy cluster."""
        if self._cluster.good_since() > self._timeline.now:
            return False
        seconds = self._long_seconds()
        if seconds > REDIRECT_SECONDS:
            self._timeline.after(REDIRECT_SECONDS, self._redirect_isolated, host)
        return self._cut(self._links_of(host), seconds)

    def _redirect_isolated(self, host: Host) -> None:
        self._redirect(host)

    def _break_link(self, host: Host) -> bool:
        return self._cut(cuts.single(self._rng, host.node_id, self._others(host)), self._long_seconds())

    def _leave_chain(self, host: Host) -> bool:
        """Cut all links except those between neighbours in a random order."""
        order = list(self._cluster.hosts)
        self._rng.shuffle(order)
        links = [link for place, one in enumerate(order) for link in cuts.both_ways(one, order[place + 2 :])]
        return self._cut(links, self._long_seconds())

    def _disconnect(self, host: Host) -> bool:
        others = self._others(host)
        if others:
            self._cluster.network.disconnect(host.node_id, self._rng.choice(others))
        return bool(others)

    def _slow_links(self, host: Host) -> bool:
        links = self._links_of(host)
        for link in links:
            self._cluster.network.links.slow(*link, extra_seconds=self._rng.choice((0.1, 0.5, 2.0)))
        self._mend_impaired_later(links)
        return True

    def _lose_messages(self, host: Host) -> bool:
        links = self._links_of(host)
        share = self._rng.choice((0.05, 0.2, 0.5))
        for link in links:
            self._cluster.network.links.lose(*link, share=share)
        self._mend_impaired_later(links)
        return True
