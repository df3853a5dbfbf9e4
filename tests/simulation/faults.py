"""Faults and their schedule, both chosen by the seed."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, cast

from simulation.cuts import Link
from simulation.disks import DAMAGES
from simulation.interfaces import Cluster, Host
from simulation.invariants import NOTICE_SECONDS
from simulation.schedule import Schedule

if TYPE_CHECKING:
    from nacos_core.consensus.raft.configuration import Configuration

LEADER_SHARE: Final = 0.4
"""Probability that a fault hits the leader."""


@dataclass(frozen=True, slots=True)
class FaultProfile:
    """Kinds of faults, and the average time between two faults."""

    pause_seconds: float = 1.5
    lasting_seconds: float = 5.0
    """Maximum duration of faults of links and disks, and of the downtime of a node."""
    kinds: Sequence[str] | None = None
    """None: all kinds."""


class Faults(Schedule[Host]):
    """Schedule of faults. Each fault ends by itself; ``stop`` ends all of them."""

    def __init__(self, cluster: Cluster, profile: FaultProfile) -> None:
        super().__init__(cluster.timeline, profile.pause_seconds, profile.lasting_seconds)
        self._cluster = cluster
        self._paused_until = 0.0
        every: dict[str, tuple[int, Callable[[Host], bool]]] = {
            "kill": (10, self._kill),
            "power cut": (10, self._cut_power),
            "kill all": (1, self._kill_all),
            "power cut of all": (2, self._cut_power_of_all),
            "stall": (8, self._stall),
            "long pause": (2, self._pause),
            "isolation": (8, self._isolate),
            "split": (8, self._split),
            "one-way cut": (6, self._cut_one_way),
            "cut link": (6, self._cut_link),
            "slow link": (4, self._slow_links),
            "lossy links": (4, self._lose_messages),
            "slow disk": (4, self._slow_disk),
            "failed sync": (4, self._fail_sync),
            "full disk": (2, self._fill_disk),
            "lost disk": (3, self._lose_disk),
            "flipped bits": (3, self._flip_bits),
            "damaged files": (4, self._damage_files),
            "old folder": (4, self._copy_folder),
            "new node": (3, self._grow),
            "removed node": (3, self._shrink),
            "wrong removal": (2, self._remove_wrong_member),
            "moved node": (2, self._move),
            "transfer": (5, self._transfer),
            "clock jump": (2, self._jump),
        }
        self._begin(every, profile.kinds, self._inject)

    @property
    def count(self) -> int:
        """Return the number of faults so far."""
        return sum(self.counts.values())

    def stop(self) -> float:
        """End all faults and start the stopped nodes. Return the time from which no process is paused."""
        self._is_over = True
        cluster = self._cluster
        self._timeline.note("faults", "are over")
        cluster.links.remove_faults()
        for host in list(cluster.hosts.values()):
            host.disk.remove_faults()
            cluster.restart_later(host, self._rng.random())
        return max(self._paused_until, self._timeline.now)

    def _inject(self, kind: str, fault: Callable[[Host], bool]) -> None:
        host = self._victim()
        if host is not None and fault(host):
            self._count(kind, host)

    def _count(self, kind: str, host: Host) -> None:
        self.counts[kind] = self.counts.get(kind, 0) + 1
        self._timeline.note("faults", f"{kind} at {host.node_id}")

    def _victim(self) -> Host | None:
        leader = self._cluster.leader()
        if leader is not None and self._rng.random() < LEADER_SHARE:
            return cast("Host", leader.host)
        hosts = list(self._cluster.hosts.values())
        return self._rng.choice(hosts) if hosts else None

    # --- processes -------------------------------------------------------------------------------------------------

    def _crash(self, host: Host, *, is_power_cut: bool) -> bool:
        if host.process is None:
            return False
        host.crash(is_power_cut=is_power_cut)
        self._cluster.restart_later(host, self._seconds(0.05))
        return True

    def _kill(self, host: Host) -> bool:
        return self._crash(host, is_power_cut=False)

    def _cut_power(self, host: Host) -> bool:
        return self._crash(host, is_power_cut=True)

    def _kill_all(self, host: Host) -> bool:
        return self._crash_all(is_power_cut=False)

    def _cut_power_of_all(self, host: Host) -> bool:
        return self._crash_all(is_power_cut=True)

    def _crash_all(self, *, is_power_cut: bool) -> bool:
        crashed = [self._crash(host, is_power_cut=is_power_cut) for host in list(self._cluster.hosts.values())]
        return any(crashed)

    def _stall(self, host: Host) -> bool:
        return self._pause_for(host, self._share(0.05, 1.5))

    def _pause(self, host: Host) -> bool:
        return self._pause_for(host, 1.5 + self._seconds(0.0))

    def _pause_for(self, host: Host, seconds: float) -> bool:
        if host.process is None or host.process.stalled_until > self._timeline.now:
            return False
        host.process.stalled_until = self._timeline.now + seconds
        self._paused_until = max(self._paused_until, host.process.stalled_until)
        return True

    def _jump(self, host: Host) -> bool:
        host.wall_offset_ms += self._rng.randrange(-10_000, 10_000)
        return True

    # --- links -----------------------------------------------------------------------------------------------------

    def _node_ids(self) -> Iterable[str]:
        return self._cluster.hosts

    def _cut(self, links: list[Link]) -> bool:
        cluster = self._cluster
        for link in links:
            cluster.links.cut(*link)
            if self._rng.random() < 0.3:
                # The receiver may notice the end of the connection.
                receiver = cluster.hosts.get(link[1])
                if receiver is not None and receiver.process is not None:
                    self._timeline.after(self._rng.random(), receiver.process.peer_lost, link[0])
        self._mend_later(links, self._seconds(0.1))
        return bool(links)

    def _mend_later(self, links: list[Link], seconds: float) -> None:
        for link in links:
            self._timeline.after(seconds, self._cluster.links.mend, *link)

    def _slow_links(self, host: Host) -> bool:
        links = self._links_of(host)
        for link in links:
            self._cluster.links.slow(*link, extra_seconds=self._share(0.01, 0.5))
        self._mend_later(links, self._seconds(0.3))
        return True

    def _lose_messages(self, host: Host) -> bool:
        links = [(one, other) for one in self._cluster.hosts for other in self._cluster.hosts if one != other]
        share = self._share(0.02, 0.5)
        for link in links:
            self._cluster.links.lose(*link, share=share)
        self._mend_later(links, self._seconds(0.3))
        return True

    # --- disks -----------------------------------------------------------------------------------------------------

    def _slow_disk(self, host: Host) -> bool:
        host.disk.slowness = self._rng.choice([10.0, 100.0, 300.0])
        self._timeline.after(self._seconds(0.3), self._speed_up, host)
        return True

    def _speed_up(self, host: Host) -> None:
        host.disk.slowness = 1.0

    def _fail_sync(self, host: Host) -> bool:
        if host.process is None:
            return False
        host.disk.fail_next_sync()
        return True

    def _fill_disk(self, host: Host) -> bool:
        if host.process is None:
            return False
        host.disk.fill()
        self._timeline.after(self._seconds(0.3), host.disk.mend)
        return True

    def _lose_disk(self, host: Host) -> bool:
        if not self._cluster.may_lose(host.node_id):
            return False
        self._cluster.lost_ids.add(host.node_id)
        host.is_damaged = True
        host.crash(is_power_cut=True)
        self._timeline.after(self._seconds(0.1), self._cluster.replace, host)
        return True

    def _flip_bits(self, host: Host) -> bool:
        if not self._cluster.may_lose(host.node_id):
            return False
        self._cluster.lost_ids.add(host.node_id)
        host.crash(is_power_cut=self._rng.random() < 0.5)
        for _ in range(self._rng.randrange(1, 4)):
            self._timeline.note(host.node_id, host.disk.damage())
        self._cluster.restart_later(host, self._seconds(0.1))
        return True

    def _damage_files(self, host: Host) -> bool:
        """Damage files in any way. Just after a power cut, the witness could not tell a lost end from a torn one."""
        if host.process is None or not self._cluster.may_lose(host.node_id):
            return False
        self._cluster.lost_ids.add(host.node_id)
        host.disk.mend()
        host.process.log.sync_witness()
        host.crash(is_power_cut=self._rng.random() < 0.5)
        for _ in range(self._rng.randrange(1, 3)):
            self._timeline.note(host.node_id, host.disk.damage(kind=self._rng.choice(DAMAGES)))
        self._cluster.restart_later(host, self._seconds(0.1))
        return True

    def _copy_folder(self, host: Host) -> bool:
        """Copy a folder, which later replaces the current one. The fault counts only then."""
        configuration = self._cluster.configuration()
        if host.process is None or configuration is None or host.node_id in self._cluster.lost_ids:
            return False
        if host.process.replica.machine.state.configuration == configuration and host.node_id in configuration.voters:
            self._timeline.after(self._seconds(0.3), self._stop_for_copy, host, host.copy_folder(), configuration)
        return False

    def _stop_for_copy(self, host: Host, restore: Callable[[], None], configuration: Configuration) -> None:
        if self._is_over or host.process is None:
            return
        cluster, incarnation = self._cluster, host.incarnation
        last_index, term = host.process.log.last_index, host.process.log.term

        def start() -> None:
            is_unchanged = host.incarnation == incarnation and cluster.configuration() == configuration
            is_calm = not (self._is_over or cluster.tasks or cluster.lost_ids & set(configuration.node_ids))
            if is_unchanged and is_calm and cluster.may_roll_back(host.node_id, last_index, term):
                cluster.roll_back(host.node_id, restore)
                self._count("old folder", host)
            cluster.restart_later(host, 0.0)

        host.crash(is_power_cut=False)
        self._timeline.after(self._share(0.1, 1.0), start)

    # --- members ---------------------------------------------------------------------------------------------------

    def _grow(self, host: Host) -> bool:
        if self._cluster.tasks or len(self._cluster.hosts) > 6:
            return False
        self._cluster.grow(is_learner=self._rng.random() < 0.4)
        return True

    def _shrink(self, host: Host) -> bool:
        configuration = self._cluster.configuration()
        if self._cluster.tasks or configuration is None or len(configuration.voters) <= 3:
            return False
        if configuration.find(host.node_id) is None or not self._cluster.may_lose(host.node_id):
            return False
        self._cluster.shrink(host.node_id)
        return True

    def _remove_wrong_member(self, host: Host) -> bool:
        """Stop as many other voters as the cluster survives. Then remove ``host``, and insist until they return."""
        cluster, configuration = self._cluster, self._cluster.configuration()
        if cluster.tasks or configuration is None or host.node_id not in configuration.voters:
            return False
        others = [cluster.hosts[voter] for voter in self._others(host) if voter in configuration.voters]
        for other in self._rng.sample(others, len(others) // 2):
            other.crash(is_power_cut=self._rng.random() < 0.5)
            cluster.restart_later(other, NOTICE_SECONDS + 1.5)

        def remove() -> None:
            if not self._is_over:
                self._shrink(host)

        self._timeline.after(NOTICE_SECONDS, remove)
        return True

    def _move(self, host: Host) -> bool:
        if self._cluster.tasks:
            return False
        self._cluster.move(host.node_id)
        return True

    def _transfer(self, host: Host) -> bool:
        leader = self._cluster.leader()
        if leader is None:
            return False
        others = ["", *self._others(leader.host)]
        target_id = self._rng.choice(others)
        leader.run(lambda process: process.replica.transfer(target_id, self._timeline.now))
        return True
