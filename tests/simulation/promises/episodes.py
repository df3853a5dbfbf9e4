"""Episodes: long faults and slips of operators, each with the checks that only it needs.

The promises in ``users`` are checked all the time, and ``Day.recover`` follows each episode.
"""

from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Final, NamedTuple

import trio

from nacos_core.client.errors import ClientError
from nacos_core.client.opening import Client
from nacos_core.client.session import GrpcResponse
from nacos_core.errors import NacosCoreError
from nacos_core.features.config.commands import RemoveConfig
from nacos_core.limits import DISTRO_LOAD_SECONDS
from nacos_core.replication.commands import Command, RawOutcome
from simulation import cuts
from simulation.disks import DAMAGES, SEGMENT_BYTES
from simulation.invariants import NOTICE_SECONDS, Violation
from simulation.node import NodeProfile
from simulation.nodes.applications import open_application
from simulation.nodes.http import ABSENT, OK, send_request
from simulation.nodes.machine import Machine, Process
from simulation.promises import restarts
from simulation.promises.day import RECOVERY_SECONDS, Day
from simulation.promises.users import CONFIG_PATH, GROUP, INSTANCE_PATH, SERVICE, STALE_SECONDS

LONG_SECONDS: Final = 40.0
"""Longer than the grace period of gRPC instances, also of a silent member, and than the expiry of heartbeats."""
LEAVE_SECONDS: Final = 5.0
"""Maximum time until a removed member is not ready."""
DOOMED_KEY: Final = "doomed"
KIB: Final = 1024
MIB: Final = 1024 * KIB
LARGE_BYTES: Final = 4 * MIB
SNAPSHOT_LOG_BYTES: Final = 16 * KIB
FOLDER_BYTES_MAX: Final = 4 * SNAPSHOT_LOG_BYTES + 3 * SEGMENT_BYTES
"""The log between two snapshots, its trailing entries and a snapshot; and segments that are only partly in use."""
REPAIR_SECONDS: Final = 10.0
"""Maximum time for which a member serves wrong data after a command has failed."""
DRIFT_SECONDS: Final = 35.0
"""The same for a difference that no error has announced."""


class Episode(NamedTuple):
    """A fault with its checks."""

    play: Callable[[Day], Awaitable[None]]
    node: NodeProfile | None = None
    """None: chosen by the seed."""


# --- links and processes ----------------------------------------------------------------------------------------------


async def break_link(day: Day) -> None:
    """Cut one link, in one or both directions. All other links work."""
    one, end = day.victim(), trio.current_time() + LONG_SECONDS
    links = cuts.single(day.rng, one.node_id, [host.node_id for host in day.others(one)])
    day.cut(links)
    await day.expect_problem(day.cluster.hosts[links[0][1]])
    await trio.sleep_until(end)


async def isolate(day: Day) -> None:
    """Cut a minority off from the other members, in one or both directions. Heartbeats go to the majority."""
    one, end = day.victim(), trio.current_time() + LONG_SECONDS
    others = day.others(one)
    size = day.rng.randrange(len(others) // 2)
    minority, majority = [one, *others[:size]], others[size:]
    choose = day.rng.choice([slice(None), slice(None), slice(0, None, 2), slice(1, None, 2)])
    day.cut([link for host in minority for link in cuts.both_ways(host.node_id, [m.node_id for m in majority])[choose]])
    day.users.avoided_ids = {host.node_id for host in minority}
    await day.expect_problem(*minority, *majority)
    await day.expect_write(majority[0])
    await trio.sleep_until(end)


async def lose_majority(day: Day) -> None:
    """Stop a majority, or cut all links. The remaining members keep serving reads and registrations."""
    one = day.victim()
    if day.rng.random() < 0.5:
        others = day.others(one)
        for host in others[: len(others) // 2 + 1]:
            day.kill(host)
    else:
        day.cut([(host.node_id, other.node_id) for host in day.cluster.hosts.values() for other in day.others(host)])
    await trio.sleep(LONG_SECONDS)
    await day.expect_problem(one)
    for process in day.cluster.processes():
        if not await day.is_ready(process.host) or await day.read(process.host) is None:
            raise Violation("Service Without a Majority", f"{process.node_id} does not serve")
    for application in day.users.applications:
        try:
            await application.client.naming.register("payments", application.ip, 80)
        except ClientError as error:
            raise Violation("Service Without a Majority", f"{application.ip} cannot register: {error}") from None


async def pause(day: Day) -> None:
    """Pause a member until its clients have moved. Their old connections have ended when it resumes."""
    process = day.process_of(day.victim())
    process.stalled_until = trio.current_time() + day.rng.uniform(12, 25)
    day.note(f"pauses {process.node_id} until {process.stalled_until:.6f}")
    await trio.sleep_until(process.stalled_until + 5)


async def restart_in_turn(day: Day) -> None:
    """Stop each member gracefully, and wait until it is ready again."""
    one = day.victim()
    for host in (one, *day.others(one)):
        await _stop(day, host)
        await day.expect_ready(host)
        await trio.sleep(day.rng.uniform(1, 3))


async def _stop(day: Day, host: Machine) -> None:
    process = day.process_of(host)
    host.stop()
    await day.expect("Heals", f"{host.node_id} stops", RECOVERY_SECONDS, lambda: not process.is_alive)


async def return_behind(day: Day) -> None:
    """Start a member that has missed many writes, behind a slow link."""
    host = day.follower()
    day.kill(host)
    await day.expect_problem(*day.others(host))
    for number in range(day.rng.randrange(8, 16)):
        await day.expect_published(f"missed{number}", 256 * KIB)
    day.throttle(day.rng.choice([2, 10]) * MIB)
    day.cluster.restart(host)
    await day.expect_ready(host)


async def return_alone(day: Day) -> None:
    """Kill all members some seconds after the last write. The first one that returns must serve that write."""
    host = day.victim()
    day.users.avoided_ids = set(day.cluster.hosts)
    await trio.sleep(5)
    value = day.users.value_at(trio.current_time())
    for each in day.cluster.hosts.values():
        day.kill(each)
    day.cluster.restart(host)
    await trio.sleep(DISTRO_LOAD_SECONDS - 5)  # members have names here, so a refused connection proves nothing
    await day.expect_ready(host, "Service Without a Majority")
    if (served := await day.read(host)) != value:
        raise Violation("Ready Means Current", f"{host.node_id} serves {served}; it had applied {value}")


async def return_behind_cut(day: Day) -> None:
    """Start a member that reaches no other one. They have got a new instance since it stopped."""
    host = day.victim()
    others = day.others(host)
    day.kill(host)
    async with day.users.adding_instance(others):
        day.cut(cuts.both_ways(host.node_id, [other.node_id for other in others]))
        day.cluster.restart(host)
        await trio.sleep(LONG_SECONDS)


async def restart_all(day: Day) -> None:
    """Stop all members at once, and start them again. One of them has stopped earlier and has missed an instance."""
    early = day.victim()
    others = day.others(early)
    day.kill(early)
    async with day.users.adding_instance(others):
        await trio.sleep(5)
        is_crash = day.rng.random() < 0.5
        for host in others:
            if is_crash:
                day.kill(host)
            else:
                host.stop()
        to_restart = [early, *others] if is_crash else [early]  # a graceful stop is followed by a start
        for host in to_restart:
            day.cluster.restart_later(host, day.rng.random() * 2)
        await trio.sleep(LONG_SECONDS)


# --- members ----------------------------------------------------------------------------------------------------------


async def remove_running(day: Day) -> None:
    """Remove a member, and let it run on."""
    host = day.victim()
    at = day.rng.choice([host, *day.others(host)])
    await day.expect("Writes Go On", f"{host.node_id} is removed", RECOVERY_SECONDS, lambda: day.remove(host, at=at))

    async def is_down() -> bool:
        return not await day.is_ready(host)

    await day.expect("Removed Is Not Ready", f"{host.node_id} is not ready", LEAVE_SECONDS, is_down)
    await trio.sleep(STALE_SECONDS + 5)
    day.kill(host)
    del day.cluster.hosts[host.node_id]
    # Two members are a problem of their own, because the next failure would stop them.
    day.cluster.grow(is_learner=False)
    await day.expect("Heals", "a new voter", RECOVERY_SECONDS, lambda: not day.cluster.tasks)


async def remove_wrong(day: Day) -> None:
    """Stop as many members as the cluster survives, and then remove one of the others by mistake."""
    one = day.victim()
    hosts = [one, *day.others(one)]
    stopped, running = hosts[: (len(hosts) - 1) // 2], hosts[(len(hosts) - 1) // 2 :]
    for host in stopped:
        day.kill(host)
    await trio.sleep(NOTICE_SECONDS + day.rng.random() * 3)
    if day.rng.random() < 0.5:
        # A new leader has not waited for any member yet.
        day.cluster.hand_over("")
        await trio.sleep(day.rng.uniform(0.1, 0.3))
    await _remove_one_of(day, running)


async def remove_hastily(day: Day) -> None:
    """Remove a live member at the moment when others lose their power. The leader has not missed them yet."""
    leader = day.leader()
    others = day.others(leader)
    for host in others[: len(others) // 2]:
        host.crash(is_power_cut=True)
    await _remove_one_of(day, [leader, *others[len(others) // 2 :]])


async def _remove_one_of(day: Day, running: list[Machine]) -> None:
    wrong = day.rng.choice(running)
    if await day.remove(wrong, at=day.rng.choice(running)):
        wrong.crash(is_power_cut=False)
        del day.cluster.hosts[wrong.node_id]
        running.remove(wrong)
    await day.expect_write(running[0], "Majority Survives")


async def return_empty_in_turn(day: Day) -> None:
    """Replace each member by an empty one as soon as the previous one is ready, as Kubernetes does without volumes."""
    one = day.victim()
    for host in (one, *day.others(one)):
        empty = day.cluster.wipe(host)
        empty.disk.slowness = day.rng.choice([1.0, 300.0])  # it applies entries long before it confirms them
        await day.expect_ready(empty, "Members Follow the List")
        empty.disk.slowness = 1.0
        await trio.sleep(day.rng.choice([0, 0, 2]))
    await day.expect_write(day.rng.choice(list(day.cluster.hosts.values())), "Members Follow the List")


async def lengthen_list(day: Day) -> None:
    """Start two more members with a longer list. They must get votes, so that one more member may fail."""
    cluster = day.cluster
    old, names = list(cluster.hosts.values()), ["added1", "added2"]
    listed = ",".join([*(host.address for host in old), *(f"{name}:8848" for name in names)])
    added = [cluster.new_machine(name, name, cluster=listed) for name in names]
    for host in (*old, *added):
        host.cluster = listed
        cluster.restart(host)
    if day.rng.random() < 0.5:
        await restart_in_turn(day)

    def have_votes() -> bool:
        configuration = cluster.configuration()
        return configuration is not None and set(configuration.voters) == set(cluster.hosts)

    await day.expect("Members Follow the List", "all listed members vote", RECOVERY_SECONDS, have_votes)


async def change_all_addresses(day: Day) -> None:
    """Restart all members at new addresses with the new list."""
    cluster = day.cluster
    hosts = list(cluster.hosts.values())
    day.users.live_ips = set()
    for host in hosts:
        day.kill(host)
        cluster.rename(host)
    for host in hosts:
        host.cluster = ",".join(each.address for each in hosts)
        cluster.restart_later(host, day.rng.random() * 2)
    day.users.applications.clear()
    await day.expect("Members Follow the List", "a leader", RECOVERY_SECONDS, cluster.has_one_leader)


# --- disks ------------------------------------------------------------------------------------------------------------


async def return_old_folder(day: Day) -> None:
    """Start a member from an earlier copy of its folder. It has written and restarted since the copy was made."""
    host = day.follower()
    restore = host.copy_folder()
    for _ in range(day.rng.randrange(3)):
        day.kill(host)
        day.cluster.restart(host)
        await day.expect_ready(host)
        for _ in range(5):
            await day.expect_write(host)
    await trio.sleep(3)
    log = day.process_of(host).log
    last_index, term = log.last_index, log.term
    day.kill(host)
    await day.expect(
        "Heals", "the others", RECOVERY_SECONDS, lambda: day.cluster.may_roll_back(host.node_id, last_index, term)
    )
    day.cluster.roll_back(host.node_id, restore)
    day.cluster.restart(host)
    await day.expect_ready(host)
    await day.expect_write(host, "Heals")
    _, value = day.users.acknowledged[-1]
    if (served := await day.read(day.leader())) is None or served < value:
        raise Violation("Acknowledged Stays", f"{host.node_id} acknowledged {value}, but the leader has {served}")


async def lose_leader_of_old_folder(day: Day) -> None:
    """Kill the leader just after it has met an old folder. Only the leader still has the last writes.

    The others must not elect one of themselves, or the invariant Leader Completeness fails.
    """
    leader = day.leader()
    host, *others = day.others(leader)
    restore = host.copy_folder()
    for other in others[: len(others) // 2 + 1]:
        day.cut(cuts.both_ways(leader.node_id, [other.node_id]))
    await day.expect_published("last", 512 * KIB)
    # Until the leader is gone, the old folder cannot get this content again, and nothing else is committed.
    day.users.avoided_ids = set(day.cluster.hosts)
    await trio.sleep(0.2)
    host.crash(is_power_cut=False)
    day.cluster.roll_back(host.node_id, restore)
    day.cluster.links.throttle(leader.node_id, host.node_id, 100 * KIB)
    day.cluster.restart(host)

    def has_met_leader() -> bool:
        return host.process is not None and host.process.replica.leader_id == leader.node_id

    await day.expect("Heals", "the old folder follows the leader", RECOVERY_SECONDS, has_met_leader)
    await trio.sleep(0.5)
    for each in (leader, *others[len(others) // 2 + 1 :]):
        day.kill(each)
    await trio.sleep(3)


async def fill_disk(day: Day) -> None:
    """Fill the disk of a follower, and let it fall far behind. It must refuse writes, and name the disk."""
    host = day.follower()
    host.disk.fill()
    for number in range(3):
        await day.expect_published(f"missed{number}", MIB)
    await trio.sleep(4)  # the leader then takes these entries for lost, and sends no further ones
    fields = {"dataId": "refused", "group": GROUP, "content": "1"}
    response = await send_request(day.process_of(host), "POST", CONFIG_PATH, fields)
    if await day.status_of(day.leader(), "refused") == OK and (response is None or response.status != OK):
        raise Violation("Honest Refusals", f"{host.node_id} answered {response}, but the write was applied")
    await day.expect_problem(host, day.leader())
    host.disk.mend()


async def damage_snapshot(day: Day) -> None:
    """Damage the snapshot of the running leader. Then an empty member needs it."""
    leader = day.leader()
    process = day.process_of(leader)
    await day.expect_published("large", 8 * KIB)
    await day.expect("Heals", "a snapshot", RECOVERY_SECONDS, lambda: process.log.first_index > 1)
    await trio.sleep(1)
    day.note(leader.disk.damage("snap"))
    await day.expect_ready(day.cluster.wipe(day.follower()))


async def damage_folder(day: Day) -> None:
    """Damage one of the members that have the last writes, and start it first, together with those that lack them.

    It must neither help to elect one of these nor give up its files. It heals itself when the others return.
    """
    cluster, leader = day.cluster, day.leader()
    others = day.others(leader)
    behind, (host, *holders) = others[: len(others) // 2], others[len(others) // 2 :]
    await day.expect_published("filler", SEGMENT_BYTES)  # a log that loses its only segment cannot pass for whole
    for each in behind:
        day.kill(each)
    for number in range(day.rng.randrange(1, 4)):
        await day.expect_published(f"last{number}", KIB)
    day.users.avoided_ids = set(cluster.hosts)
    await trio.sleep(0.2)
    day.process_of(host).log.sync_witness()
    for each in (leader, host, *holders):
        day.kill(each)
    cluster.lost_ids.add(host.node_id)
    host.heals_itself = True
    if day.rng.random() < 0.5:
        host.disk.lose_newest_segment()
    else:
        day.note(host.disk.damage(kind=day.rng.choice(DAMAGES)))
    for each in (host, *behind):
        cluster.restart(each)
    await trio.sleep(day.rng.uniform(3, 8))
    if host.is_damaged:
        raise Violation("Heals Itself", f"{host.node_id} has exited or given up its files without a majority")
    for each in (leader, *holders):
        cluster.restart(each)

    def is_healed() -> bool:
        return (host.has_set_aside or host.process is not None) and not cluster.tasks

    await day.expect("Heals Itself", f"{host.node_id} has its data and its vote", RECOVERY_SECONDS, is_healed)


async def overwrite_often(day: Day) -> None:
    """Overwrite one persistent instance again and again. The data does not grow, so the folders must not either."""
    fields = {"serviceName": "database", "ip": "10.4.0.1", "port": "80", "ephemeral": "false"}

    async def register(client: int) -> None:
        for number in range(25):
            metadata = {"metadata": f"text={client}.{number}".ljust(1000, "x")}
            response = await send_request(day.process_of(day.victim()), "POST", INSTANCE_PATH, fields | metadata)
            if response is None or response.status != OK:
                raise Violation("Writes Go On", f"a registration failed: {response}")

    async with trio.open_nursery() as nursery:
        for client in range(8):
            nursery.start_soon(register, client)
    await trio.sleep(1)
    for host in day.cluster.hosts.values():
        if host.disk.used_bytes > FOLDER_BYTES_MAX:
            raise Violation("Disk Follows Data", f"{host.node_id} uses {host.disk.used_bytes} bytes for 1 KB of data")


async def publish_large(day: Day) -> None:
    """Publish a configuration that occupies each link for longer than an election timeout."""
    await _publish_over_slow_links(day, day.victim(), day.rng.uniform(0.7, 1.2))


async def publish_slowly(day: Day) -> None:
    """Publish a configuration that occupies each link for longer than a write usually waits."""
    await _publish_over_slow_links(day, day.leader(), day.rng.uniform(3.0, 3.5))


async def _publish_over_slow_links(day: Day, host: Machine, seconds: float) -> None:
    leader, elections_count = day.leader(), day.cluster.invariants.elections_count
    day.throttle(LARGE_BYTES / seconds)
    is_done = await day.publish(host, "large", LARGE_BYTES)
    await trio.sleep(2)
    if day.cluster.invariants.elections_count != elections_count or day.cluster.leader() is not leader.process:
        raise Violation("No Election While Bytes Flow", f"{leader.node_id} was deposed")
    if not is_done:
        raise Violation("Writes Go On", "the large configuration was not acknowledged")


# --- replicas ---------------------------------------------------------------------------------------------------------


class _Failing(Command, frozen=True):
    def apply(self, state: object, index: int, now_ms: int) -> RawOutcome:
        raise MemoryError


def _spoil_removal(process: Process, *, is_silent: bool) -> None:
    """Let the next removal of a configuration fail on one member, with an error or without."""
    state = process.node.state_machine
    apply = state.apply_command

    def spoiled(command: Command, index: int, stamped_ms: int) -> RawOutcome:
        if not isinstance(command, RemoveConfig):
            return apply(command, index, stamped_ms)
        del state.apply_command
        return True if is_silent else apply(_Failing(), index, stamped_ms)

    state.apply_command = spoiled  # type: ignore[method-assign]


async def _remove_despite(day: Day, hosts: list[Machine], *, is_silent: bool) -> None:
    await day.expect_published(DOOMED_KEY, 1)
    for host in hosts:
        _spoil_removal(day.process_of(host), is_silent=is_silent)
    await send_request(day.process_of(day.victim()), "DELETE", CONFIG_PATH, {"dataId": DOOMED_KEY, "group": GROUP})


async def _expect_repair(day: Day, host: Machine, seconds: float, *, is_silent: bool) -> None:
    await _remove_despite(day, [host], is_silent=is_silent)

    async def is_hidden() -> bool:
        return await day.status_of(host, DOOMED_KEY) != OK

    async def are_equal() -> bool:
        return all([await day.status_of(each, DOOMED_KEY) == ABSENT for each in day.cluster.hosts.values()])

    await day.expect("Replicas Agree", f"{host.node_id} stops serving wrong data", seconds, is_hidden)
    await day.expect("Replicas Agree", f"{host.node_id} is repaired", RECOVERY_SECONDS, are_equal)


async def fail_command(day: Day) -> None:
    """Let a command fail on one member."""
    host, ip = day.victim(), "10.3.0.1"
    async with trio.open_nursery() as nursery:
        await nursery.start(_leave_when_refused, day, host, ip)
        day.users.live_ips.add(ip)
        await _expect_repair(day, host, REPAIR_SECONDS, is_silent=False)
        await trio.sleep(2)
        day.users.live_ips.remove(ip)
        nursery.cancel_scope.cancel()


async def _leave_when_refused(day: Day, host: Machine, ip: str, task_status: trio.TaskStatus[None]) -> None:
    """Act like the Java client: close the connection at the first refusal, and register elsewhere a little later."""
    async with open_application(day.cluster.links, ip, [host.host_name]) as client:
        await client.naming.register(SERVICE, ip, 80)
        await trio.sleep(0.5)
        task_status.started()
        with suppress(ClientError):
            while True:
                await client.naming.services()
                await trio.sleep(0.02)
    await trio.sleep(1)
    async with open_application(day.cluster.links, ip, [day.others(host)[0].host_name]) as client:
        await client.naming.register(SERVICE, ip, 80)
        await trio.sleep_forever()


async def skip_command(day: Day) -> None:
    """Let one member skip a command without any error."""
    await _expect_repair(day, day.victim(), DRIFT_SECONDS, is_silent=True)


async def fail_command_everywhere(day: Day) -> None:
    """Let a command fail on all members. They are still equal, and go on."""
    await _remove_despite(day, list(day.cluster.hosts.values()), is_silent=False)
    await trio.sleep(REPAIR_SECONDS / 2)
    await day.expect_write(day.victim())


# --- locks ------------------------------------------------------------------------------------------------------------


async def release_late(day: Day) -> None:
    """Send a release to a paused member. When it resumes, the lease has ended and the lock has a new holder."""
    host = day.victim()
    other, process = day.others(host)[0], day.process_of(host)
    wiring, lease_seconds = day.cluster.links, day.rng.uniform(1, 2)
    async with (
        open_application(wiring, "10.3.0.1", [host.host_name]) as first,
        open_application(wiring, "10.3.0.2", [other.host_name]) as second,
        open_application(wiring, "10.3.0.3", [other.host_name]) as third,
        trio.open_nursery() as nursery,
    ):
        await day.expect("Free Locks Are Given", "a holder", 5, lambda: _operate_lock(first, "ACQUIRE", lease_seconds))
        process.stalled_until = trio.current_time() + lease_seconds + 2.5
        await trio.sleep(0.01)
        nursery.start_soon(_operate_lock, first, "RELEASE", 0)
        await day.expect("Free Locks Are Given", "the next holder", 10, lambda: _operate_lock(second, "ACQUIRE", 60))
        await trio.sleep_until(process.stalled_until + 3)
        if await _operate_lock(third, "ACQUIRE", 60):
            raise Violation("Leases Hold", "a third client has acquired the lock during the lease of the second")


class _LockResponse(GrpcResponse, rename="camel"):
    result: bool = False


async def _operate_lock(client: Client, operation: str, seconds: float) -> bool:
    lock = {"key": "lock", "lockType": "NACOS_LOCK", "expiredTime": int(seconds * 1000)}
    fields = {"lockInstance": lock, "lockOperationEnum": operation}
    try:
        return (
            await client._session.request("LockOperationRequest", fields, _LockResponse, is_repeatable=False)
        ).result
    except NacosCoreError:
        return False


EPISODES: Final = {
    "broken-link": Episode(break_link),
    "isolation": Episode(isolate),
    "lost-majority": Episode(lose_majority),
    "pause": Episode(pause),
    "rolling-restart": Episode(restart_in_turn),
    "return-behind": Episode(return_behind),
    "return-alone": Episode(return_alone),
    "silent-peers": Episode(return_behind_cut),
    "full-restart": Episode(restart_all),
    "removal": Episode(remove_running),
    "wrong-removal": Episode(remove_wrong),
    "hasty-removal": Episode(remove_hastily),
    "empty-folders": Episode(return_empty_in_turn),
    "longer-list": Episode(lengthen_list),
    "new-addresses": Episode(change_all_addresses),
    "old-folder": Episode(return_old_folder),
    "old-folder-election": Episode(lose_leader_of_old_folder),
    "full-disk": Episode(fill_disk),
    "damaged-snapshot": Episode(damage_snapshot, NodeProfile(snapshot_log_bytes=4 * KIB, trailing_entries_count=0)),
    "many-writes": Episode(
        overwrite_often, NodeProfile(snapshot_log_bytes=SNAPSHOT_LOG_BYTES, trailing_entries_count=10_000)
    ),
    "large-write": Episode(publish_large),
    "slow-write": Episode(publish_slowly),
    "failed-command": Episode(fail_command),
    "skipped-command": Episode(skip_command),
    "poison-command": Episode(fail_command_everywhere),
    "late-release": Episode(release_late),
    "cached-names": Episode(restarts.restart_with_cached_names),
    "late-link": Episode(restarts.restart_with_late_link),
    "moved-together": Episode(restarts.move_together),
    "damaged-folder": Episode(damage_folder),
}
