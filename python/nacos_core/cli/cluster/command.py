"""``nacos-core cluster``."""

from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.cli.cluster.promote import promote
from nacos_core.cli.cluster.recover import recover, set_aside
from nacos_core.cli.cluster.secret import secret
from nacos_core.cli.cluster.unmerged import unmerged
from nacos_core.cli.shared.commands import Group, argument
from nacos_core.cli.shared.remote import HASHING_SECONDS, connected, live_names
from nacos_core.common.wording import action

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.results.cluster import ClusterStatus

_MEMBERS: Final = live_names(lambda client, _: (each.address for each in client.cluster.status().members))

main: Final = Group("cluster", "Show and change the members of a running cluster. Any member can be the server.")


@main.command("list")
@connected(HASHING_SECONDS)
def list_members(out: Printer, client: BlockingClient) -> None:
    """List the members, the leader, and the replication lag of each member."""
    found = client.cluster.status()
    out.result(found)
    _print_members(out, found)
    if not (upgrade := found.upgrade).is_finished:
        older = ", ".join(upgrade.older_members)
        step = f"upgrade and start {older}, then run" if older else "all members have that version, so you can run"
        out.text(
            t"the upgrade to {upgrade.release} is not finished: {step} {action('cluster finish-upgrade')}. "
            t"Until then, the members can go back as far as {upgrade.oldest_release}"
        )


@main.command("add")
@argument("member", metavar="HOST:PORT", help="address of the node, which was started with --join or --cluster")
@connected(HASHING_SECONDS)
def add(out: Printer, client: BlockingClient, member: str) -> None:
    """Add an empty node that waits; nodes with --cluster or --join also join by themselves."""
    client.cluster.add(member)
    out.result("ok", "done")


@main.command("remove")
@argument("member", metavar="ID|HOST:PORT", shell_complete=_MEMBERS)
@connected(HASHING_SECONDS)
def remove(out: Printer, client: BlockingClient, member: str) -> None:
    """Remove a member permanently, unless the majority needs it."""
    client.cluster.remove(member)
    out.result("ok", "done")


@main.command("transfer")
@argument("member", metavar="[ID|HOST:PORT]", default="", shell_complete=_MEMBERS)
@connected(HASHING_SECONDS)
def transfer(out: Printer, client: BlockingClient, member: str) -> None:
    """Transfer leadership to another voter, by default to the most up-to-date one."""
    client.cluster.transfer(member)
    out.result("ok", "begun")


@main.command("finish-upgrade")
@connected(HASHING_SECONDS)
def finish_upgrade(out: Printer, client: BlockingClient) -> None:
    """Allow the features of the new version, once all members have it; ends the way back."""
    done = client.cluster.finish_upgrade()
    out.result(done, f"the upgrade to {done.release} is finished: going back to an earlier version is not possible")


@main.command("resume")
@connected(HASHING_SECONDS)
def resume(out: Printer, client: BlockingClient) -> None:
    """Release the work that waits after a restore or a forced promotion."""
    client.cluster.resume()
    out.result("ok", "done")


for _each in (secret, promote, unmerged, recover, set_aside):
    main.add_command(_each)


def _print_members(out: Printer, found: ClusterStatus) -> None:
    sites = None if found.sites is msgspec.UNSET else found.sites
    lags = {each.node_id: str(each.lag) for each in found.raft.followers}
    heads = ["ADDRESS", "ID", "PART", "STATE", "BEHIND"]
    if sites:
        lags |= {each.node_id: _show_lag(each.entries, each.seconds) for each in sites.lags}
        heads.insert(0, "SITE")
    rows = []
    for member in found.members:
        info = member.extend_info
        part: str = info.part
        if info.leader:
            part = "leader"
        elif sites and part == "learner" and (info.site or "") == sites.standby:
            part = "standby"
        row = [member.address or "-", info.node_id, part, member.state, lags.get(info.node_id, "")]
        rows.append([info.site or "-", *row] if sites else row)
    out.table(tuple(heads), sorted(rows))
    _print_position(out, found)


def _print_position(out: Printer, found: ClusterStatus) -> None:
    raft, sites = found.raft, None if found.sites is msgspec.UNSET else found.sites
    position = f"cluster {raft.cluster_id}, term {raft.term}, committed up to entry {raft.commit_index}"
    leader = next((each.address for each in found.members if each.extend_info.leader), None)
    if sites:
        standby = f"the standby is {sites.standby}" if sites.standby else "there is no standby"
        promotion = "; a promotion has not ended" if sites.is_promoting else ""
        out.text(position, f"the primary site is {sites.primary}, and {standby}{promotion}")
    elif leader and raft.role != "leader":
        out.text(f"{position}; ask the leader {leader} for the lag of other members")
    else:
        out.text(position)


def _show_lag(entries_count: int | None, seconds: float | None) -> str:
    if seconds is None:
        return "unknown"
    return f"cut off for {seconds:.1f} s" if entries_count is None else f"{entries_count} ({seconds:.1f} s)"
