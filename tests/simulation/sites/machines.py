"""The machines of both sites: how they are replaced, damaged and retired, and how their old folders return."""

from collections.abc import Callable
from itertools import count
from typing import Final

from simulation.disks import DAMAGES
from simulation.nodes.cluster import NodesCluster
from simulation.nodes.machine import Machine

SITES: Final = ("a", "b")


class Machines:
    """The present machines by site, and the retired ones. It begins with the founders, which are the site a."""

    def __init__(self, cluster: NodesCluster) -> None:
        self.by_site: dict[str, list[Machine]] = {SITES[0]: list(cluster.hosts.values()), SITES[1]: []}
        self.retired: list[Machine] = []
        """They have kept their folders."""
        self.forgetful: set[Machine] = set()
        """The machines that have lost their folders, or have returned with old ones."""
        self._cluster = cluster
        self._rng = cluster.timeline.rng("machines")
        self._numbers = count(1)
        self._copies: dict[Machine, Callable[[], None]] = {}
        self._lost_indexes: dict[Machine, int] = {}
        """Where the logs ended that old folders have replaced."""
        cluster.on_disk_lost = self.wipe

    @property
    def present(self) -> list[Machine]:
        """The machines that are members, or should become members."""
        return [host for hosts in self.by_site.values() for host in hosts]

    def site_of(self, host: Machine) -> str:
        """Return the site of a present or retired machine."""
        return str(host.settings.get("site", SITES[0]))

    def add(self, site: str, host_name: str = "") -> None:
        """Start an empty machine that joins through a member of the other site."""
        name, contact = f"s{next(self._numbers)}", self.by_site[SITES[site == SITES[0]]][0]
        host = self._cluster.new_machine(name, host_name or name, cluster=None, join=contact.address)
        host.settings = {"site": site, "standby": True}
        host.start()
        self.by_site[site].append(host)

    def wipe(self, host: Machine) -> None:
        """Replace a machine by an empty one at the same address."""
        self._take_out(host)
        host.is_damaged = True
        self.forgetful.add(host)
        self.add(self.site_of(host), host.host_name)

    def retire(self, host: Machine) -> None:
        """Switch a machine off, and remove it from the cluster. It does not learn of that."""
        self._take_out(host)
        self.retired.append(host)
        self._cluster.remove(host.node_id)

    def damage(self, host: Machine) -> None:
        """Stop a machine and damage its log. At its next start it heals itself, if it notices a loss."""
        host.crash(is_power_cut=False)
        host.heals_itself = True
        self._cluster.lost_ids.add(host.node_id)
        self._cluster.timeline.note(host.node_id, host.disk.damage(kind=self._rng.choice(DAMAGES)))

    def copy_folders(self) -> None:
        """Copy the folders of the running members, for ``roll_back``. That of a single voter is a majority."""
        hosts = [each.host for each in self._cluster.processes() if not each.replica.machine.is_alone]
        self._copies = {host: host.copy_folder() for host in hosts}

    def roll_back(self, host: Machine) -> bool:
        """Restart a member with its old folder, unless it has promises or changes that no other member has."""
        process = host.process
        if process is None or host not in self._copies or process.replica.is_leader:
            return False
        if any(each.kind == "unmerged_changes" and not each.origin for each in process.node.standing.troubles()):
            return False
        last_index, term = process.log.last_index, process.log.term
        host.crash(is_power_cut=False)
        is_harmless = self._cluster.may_roll_back(host.node_id, last_index, term)
        if is_harmless:
            self._lost_indexes[host] = last_index
            self.forgetful.add(host)
            self._cluster.roll_back(host.node_id, self._copies.pop(host))
        self._cluster.restart_later(host, self._rng.uniform(0.1, 3))
        return is_harmless

    def may_lose_one(self) -> bool:
        """Return whether all members know that the last lost disk has been replaced, and old folders have caught up."""
        for host in filter(self._lost_indexes.__contains__, self.present):
            if host.process is None or host.process.log.synced_index < self._lost_indexes[host]:
                return False
        node_ids = {host.node_id for host in self.present}
        known = [self._cluster.invariants.configurations_in_force([each]) for each in node_ids]
        is_known = all(each and {*each[0].node_ids} == node_ids for each in known)
        return is_known and not node_ids & self._cluster.lost_ids

    def start_retired(self) -> None:
        """Start the retired machines with their folders."""
        for host in self.retired:
            self._cluster.hosts[host.node_id] = host
            self._cluster.restart(host)

    def stop_retired(self) -> None:
        """Switch the retired machines off again."""
        for host in self.retired:
            host.crash(is_power_cut=False)
            self._cluster.hosts.pop(host.node_id, None)

    def _take_out(self, host: Machine) -> None:
        host.crash(is_power_cut=False)
        self.by_site[self.site_of(host)].remove(host)
        self._cluster.lost_ids.add(host.node_id)
        del self._cluster.hosts[host.node_id]
