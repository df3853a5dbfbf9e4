"""One simulation of two sites: a rehearsal, new machines, random faults and promotions, and the loss of the primary."""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Final

import trio

from nacos_core.consensus.raft.eras import era_of
from nacos_core.errors import NacosCoreError
from nacos_core.features.cluster.sites.tasks.promotions import BEGIN_SECONDS, SURVEY_SECONDS, SitePromotions
from simulation.cuts import Link, both_ways
from simulation.invariants import Violation
from simulation.links import LinkProfile
from simulation.nodes.cluster import NodesCluster
from simulation.nodes.machine import Machine, Process, current_process
from simulation.nodes.runner import Runner
from simulation.promises.day import RECOVERY_SECONDS, Day
from simulation.sites.invariants import EraInvariants
from simulation.sites.machines import SITES, Machines
from simulation.sites.users import Users, has_key
from simulation.timeline import Trace

LINK_SECONDS: Final = 0.04
"""The usual delay between the sites lies between 0 and this, in each direction."""
PAUSE_SECONDS_MAX: Final = 2.0
"""For a write during a planned promotion."""
LOCAL_SECONDS_MAX: Final = 0.5
"""For a write at the primary, whatever the link does."""
FORCED_SECONDS_MAX: Final = 10.0
CONTACT_SECONDS: Final = 4.0
"""Members are connected this long after a link has returned."""
PERSON_SECONDS: Final = 8.0
"""A person looks at a cluster that has not settled for this long."""


class SitesSimulation(Runner):
    """Two sites with ``nodes_count`` members each, or with one member in the standby.

    Args:
        seconds: the time with random faults.
        trace: receives a line per event; None is faster.
    """

    def __init__(self, seed: int, *, nodes_count: int = 3, seconds: float = 15.0, trace: Trace | None = None) -> None:
        super().__init__(seed, nodes_count, trace)
        self.seconds = seconds
        self._eras = EraInvariants()
        node = replace(self.profile.node, has_quotas=False, settings={"site": SITES[0]})
        self.profile = replace(self.profile, links=LinkProfile(0.0002, 0.002), node=node)
        self._rng = self.timeline.rng("sites")

    async def _play(self, cluster: NodesCluster, nursery: trio.Nursery) -> None:
        self._machines = Machines(cluster)
        self._day, self._users, self._hosts = Day(cluster), Users(cluster, self._machines), self._machines.by_site
        for _ in range(self._rng.choice([self._nodes_count] * 4 + [1])):
            self._machines.add(SITES[1])
        await self._heal()
        try:
            async with trio.open_nursery() as users:
                users.start_soon(self._users.run)
                for act in (self._rehearse, self._renew, self._stir, self._lose_primary, self._revive):
                    self._day.note(act.__name__)
                    await act()
                    await self._heal(may_need_person=act == self._stir)
                users.cancel_scope.cancel()
        finally:
            self._report.calls_count = len(self._users.writes)
            self._report.unknown_count = sum(each.era is None for each in self._users.writes)
        await self._expect("Heals", "equal data", RECOVERY_SECONDS, self._has_equal_data)
        await self._users.check_nothing_is_lost(self._pick())

    # --- acts ------------------------------------------------------------------------------------------------------

    async def _rehearse(self) -> None:
        """Promote the standby as planned, and perhaps go back. Then the link becomes very slow."""
        began_at = trio.current_time()
        await trio.sleep(self._rng.uniform(0.5, 1.5))
        for _ in range(self._rng.choice([1, 2])):
            site = self._standby()
            if not await self._promote(site, self._pick(site), is_forced=True):
                raise Violation("Only Without a Primary", f"the promotion of {site} was forced beside a leader")
            if refusal := await self._promote(site, self._pick(), is_forced=False):
                raise Violation("Rehearsals Go Unnoticed", f"the promotion of {site} failed: {refusal}")
            await trio.sleep(self._rng.uniform(0.5, 1.5))
        for write in self._users.since(began_at):
            if write.era is None or write.seconds >= PAUSE_SECONDS_MAX:
                raise Violation("Rehearsals Go Unnoticed", f"{write.key} failed or took {write.seconds:.1f} s")
            if write.missing_ids:
                raise Violation("Visible in Its Site", f"{write.key} is acknowledged without {write.missing_ids}")
        began_at, primary = trio.current_time(), self._hosts[self._primary()]
        self._slow_link(1.5)
        await trio.sleep(3)
        for write in self._users.since(began_at):
            if write.host in primary and (write.era is None or write.seconds >= LOCAL_SECONDS_MAX):
                raise Violation("The Link Delays Nothing", f"{write.key} failed or took {write.seconds:.1f} s")

    async def _renew(self) -> None:
        """Replace the machines of the standby. The old ones miss that, so they remember a site of their own."""
        site = self._standby()
        old = list(self._hosts[site])
        for host in old:
            self._day.kill(host)
            self._machines.add(site)
        await trio.sleep(1)
        for host in old:
            self._machines.retire(host)
        self._eras.retired_ids = {host.node_id for host in old}

    async def _stir(self) -> None:
        """Let all faults and both kinds of promotion happen at any moment. In some seeds, none is forced."""
        forced_share, machines = self._rng.choice([0.0, 0.5, 0.5]), self._machines
        machines.copy_folders()

        def promote() -> None:
            if processes := self._cluster.running():
                site, is_forced = self._rng.choice(SITES), self._rng.random() < forced_share
                self._attempt(site, self._rng.choice(processes), is_forced=is_forced)

        def promote_twice() -> None:
            promote()
            promote()

        def cut() -> None:
            links = self._links()
            self._day.cut(self._rng.choice([links, links, links[::2], self._rng.sample(links, len(links) // 2)]))

        def slow() -> None:
            self._slow_link(self._rng.uniform(0.1, 1.0))

        def kill() -> None:
            hosts = self._hosts[self._rng.choice(SITES)]
            for host in self._rng.sample(hosts, self._rng.choice([1, 1, len(hosts)])):
                self._day.kill(host)
                self._cluster.restart_later(host, self._rng.uniform(0.1, 5))

        def take_over() -> None:
            site = self._rng.choice(SITES)
            self._day.cut(self._links())
            if forced_share and (process := self._rng.choice(self._hosts[site]).process) is not None:
                self._attempt(site, process, is_forced=True)

        def lose_disk() -> None:
            host = self._rng.choice(machines.present)
            if host.process is not None and machines.may_lose_one():
                is_damaged = self._rng.random() < 0.5
                self._count("damaged disk" if is_damaged else "replaced member")
                (machines.damage if is_damaged else machines.wipe)(host)
                self._cluster.restart_later(host, self._rng.uniform(0.1, 3))

        def restart() -> None:
            if machines.may_lose_one() and machines.roll_back(self._rng.choice(machines.present)):
                self._count("old folder")

        actions = [promote, promote_twice, take_over, cut, slow, kill, lose_disk, restart, machines.start_retired]
        end = trio.current_time() + self.seconds
        while trio.current_time() < end:
            action = self._rng.choice([*actions, restart, self._mend, self._mend])
            self._count(action.__name__.strip("_").replace("_", " "))
            action()
            await trio.sleep(self._rng.choice([0.02, 0.1, 0.5, 2.0]) * self._rng.uniform(0.5, 1.5))
        self._mend()
        await trio.sleep(BEGIN_SECONDS + SURVEY_SECONDS)  # the last commands have begun, or given up

    async def _lose_primary(self) -> None:
        """Cut the link or kill the primary, force a promotion, and let the old primary return."""
        site = self._standby()
        old, new = self._hosts[self._primary()], self._hosts[site]
        old_era = era_of(self._day.process_of(old[0]).log.last_term)
        await self._cut_off_standby(new)
        is_killed = self._rng.random() < 0.5
        await self._harm_primary(old, is_killed=is_killed)
        await self._force_promotion(site, new)
        await trio.sleep(self._rng.uniform(0, 2))
        await self._return_primary(old, old_era, is_killed=is_killed)

    async def _cut_off_standby(self, new: list[Machine]) -> None:
        """Cut the links between the sites, those of one member of the standby earlier than the others."""
        behind = self._rng.choice(new)
        self._day.cut([link for link in self._links() if behind.node_id in link])
        await trio.sleep(1)  # now the logs of the standby differ
        self._day.cut(self._links())
        await trio.sleep(self._rng.uniform(0.5, 2))

    async def _harm_primary(self, old: list[Machine], *, is_killed: bool) -> None:
        self._count("lost primary" if is_killed else "cut off primary")
        if is_killed:
            for host in old:
                self._day.kill(host)
        if self._rng.random() < 0.3:
            self._count("damaged disk")
            self._machines.damage(self._rng.choice(old))
        await trio.sleep(2)  # until the longest election timeout, a member may still count on the leader

    async def _force_promotion(self, site: str, new: list[Machine]) -> None:
        """Promote the standby, and check that it takes writes and has all that any of its members had."""
        standby = [self._day.process_of(host) for host in new]
        stored = self._list_stored(standby)
        if self._rng.random() < 0.3:
            self._attempt(site, self._pick(site), is_forced=True)
        with trio.move_on_after(FORCED_SECONDS_MAX) as limit:
            refusal = await self._promote(site, process := self._pick(site), is_forced=True)
        if limit.cancelled_caught or refusal or (await self._users.publish(process)).era is None:
            raise Violation("Forced in Time", f"{site} takes no writes: {self._cluster.describe()}")
        if missing := [key for key in stored if not has_key(process, key)]:
            raise Violation("Newest Data Wins", f"{site} had {', '.join(missing)} before its promotion")
        await self._users.acquire(process)

    def _list_stored(self, processes: list[Process]) -> list[str]:
        """Return the written keys that any of these members has."""
        stored = []
        for write in self._users.writes:
            if any(has_key(each, write.key) for each in processes):
                stored.append(write.key)
        return stored

    async def _return_primary(self, old: list[Machine], old_era: int, *, is_killed: bool) -> None:
        """Let the old primary return, and check that it acknowledges no write once it has contact."""
        self._mend()
        for host in old:
            self._cluster.restart(host)
        contact_at = trio.current_time() + (0 if is_killed else CONTACT_SECONDS)
        await trio.sleep(CONTACT_SECONDS + 2)
        if late := [write.key for write in self._users.since(contact_at) if write.era == old_era]:
            raise Violation("The Old Primary Yields", f"it has acknowledged {', '.join(late)} after the contact")

    async def _revive(self) -> None:
        """Start the retired machines. In half of the seeds, a person promotes them while they reach no member."""
        retired, began_at = self._machines.retired, trio.current_time()
        self._machines.start_retired()
        if self._rng.random() < 0.5:
            if self._rng.random() < 0.7:
                await trio.sleep(2)  # they hear of the present era, so theirs will be a later one
                self._machines.stop_retired()
                await trio.sleep(0.1)
                self._machines.start_retired()
            present_ids = [host.node_id for host in self._machines.present]
            self._day.cut([link for host in retired for link in both_ways(host.node_id, present_ids)])
            await trio.sleep(1)
            self._count("order to retired machines")
            with trio.move_on_after(FORCED_SECONDS_MAX):
                await self._promote(
                    self._machines.site_of(retired[0]), self._day.process_of(retired[0]), is_forced=True
                )
            self._mend()
        await trio.sleep(CONTACT_SECONDS)
        if failed := [write.key for write in self._users.since(began_at) if write.era is None]:
            raise Violation("Retired Machines Replace Nothing", f"{', '.join(failed)} failed after their return")

    async def _heal(self, *, may_need_person: bool = False) -> None:
        """End all faults, and wait until the cluster has settled."""
        self._mend()
        self._machines.stop_retired()
        cluster = self._cluster

        def is_settled() -> bool:
            for host in cluster.hosts.values():
                cluster.restart(host)
            configuration, processes = cluster.configuration(), cluster.processes()
            if configuration is None or not cluster.has_one_leader() or len(processes) != len(cluster.hosts):
                return False
            is_ready = all(each.node.standing.is_ready and not each.replica.machine.is_outdated for each in processes)
            voters = {host.node_id for host in self._hosts[configuration.primary_site]}
            return is_ready and {*configuration.node_ids} == {*cluster.hosts} and {*configuration.voters} == voters

        helped_sites = self._rng.sample(SITES, 2) * 2 if may_need_person else []
        for site in helped_sites:
            with trio.move_on_after(PERSON_SECONDS):
                await self._expect("Heals", "", RECOVERY_SECONDS, is_settled)
                break
            await self._help(site)
        await self._expect("Heals", "one leader, and votes only in its site", RECOVERY_SECONDS, is_settled)
        await trio.sleep(1.5)  # until all members count for the visibility again
        await self._expect("Heals", "one leader, and votes only in its site", RECOVERY_SECONDS, is_settled)

    # --- the operator ----------------------------------------------------------------------------------------------

    async def _help(self, site: str) -> None:
        """Follow the troubles: force a promotion again, and replace a member whose addition a promotion has lost."""
        processes = self._cluster.processes()
        for process in processes:
            if process.replica.machine.state.is_removed:
                self._machines.wipe(process.host)
        is_interrupted = any(each.replica.machine.is_outdated for each in processes)
        is_lost = not self._machines.may_lose_one()
        running = [each for each in processes if each.host in self._hosts[site] and each.log.last_index]
        if running and self._cluster.leader() is None and (is_interrupted or is_lost):
            self._count("repeated order")
            await self._promote(site, max(running, key=lambda each: each.log.last_index), is_forced=True)

    async def _promote(self, site: str, process: Process, *, is_forced: bool) -> str:
        """Promote a site like the command. Return why it failed; empty if it succeeded."""
        self._day.note(f"{'forces' if is_forced else 'plans'} the promotion of {site} at {process.node_id}")
        promotions = process.node._context.own(SitePromotions)
        current_process.set(process)
        try:
            if promotions.check(site) and is_forced:
                if (successor := await promotions.find_successor(site)) is not None:
                    self._eras.on_ordered(site)
                await promotions.force(site, successor)
            elif promotions.check(site):
                await promotions.promote(site)
        except NacosCoreError as error:
            self._day.note(f"the promotion of {site} fails: {error}")
            return str(error)
        finally:
            current_process.set(None)
        self._count("forced promotion" if is_forced else "planned promotion")
        return ""

    def _attempt(self, site: str, process: Process, *, is_forced: bool) -> None:
        """Send the command without waiting for it. It ends with its member."""
        if process.nursery is not None:
            process.nursery.start_soon(partial(self._promote, site, process, is_forced=is_forced))

    # --- the world -------------------------------------------------------------------------------------------------

    def _primary(self) -> str:
        return str(self._day.process_of(self._day.leader()).node.settings.site)

    def _standby(self) -> str:
        return next(site for site in SITES if site != self._primary())

    def _pick(self, site: str = "") -> Process:
        hosts: list[Machine] = self._hosts[site or self._rng.choice(SITES)]
        return self._day.process_of(self._rng.choice(hosts))

    def _links(self) -> list[Link]:
        """Return the links between the sites, in alternating directions."""
        pairs = [(one.node_id, other.node_id) for one in self._hosts[SITES[0]] for other in self._hosts[SITES[1]]]
        return [link for one, other in pairs for link in ((one, other), (other, one))]

    def _slow_link(self, seconds: float) -> None:
        for link in self._links():
            self._cluster.links.slow(*link, seconds)

    def _mend(self) -> None:
        self._cluster.links.remove_faults()
        self._slow_link(LINK_SECONDS)

    def _has_equal_data(self) -> bool:
        processes = self._cluster.processes()
        states = {(each.replica.last_applied, str(each.node.state_machine.freeze().digests())) for each in processes}
        return len(states) == 1

    def _count(self, kind: str) -> None:
        self._report.faults[kind] = self._report.faults.get(kind, 0) + 1

    async def _expect(self, rule: str, condition: str, seconds: float, is_so: Callable[[], bool]) -> None:
        await self._day.expect(rule, condition, seconds, is_so)
        if self._cluster.failures:
            raise Violation("Members Keep Running", self._cluster.failures[0])

    def _on_stepped(self, process: Process) -> None:
        self._eras.on_stepped(process)
        if process.replica.is_repairing or process.replica.machine.state.has_other_history:
            raise Violation("No False Alarms", f"{process.node_id} takes its data for wrong")
