"""All members of the cluster at one glance, and the last hour of this node."""

import msgspec

from nacos_core.consensus.distro.view import OwnerView
from nacos_core.consensus.membership.loads import ClientCount
from nacos_core.consensus.raft.configuration import Member
from nacos_core.consensus.raft.eras import ERA_ENTRIES
from nacos_core.features.cluster.members.tasks.loads import Loads
from nacos_core.server.call import Call
from nacos_core.server.context import Context
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.samples import Sample


class MemberOverview(msgspec.Struct, rename="camel", kw_only=True):
    """A member. Values that only it knows are null while it does not answer."""

    node_id: str
    address: str
    state: str
    """UP, SUSPICIOUS or DOWN."""
    part: str
    """voter; joining until it may vote; learner in the standby site."""
    site: str
    """Empty in a cluster without sites."""
    is_leader: bool
    is_this: bool
    """It is the node that answers."""
    version: str | None
    term: int | None
    commit_index: int | None
    applied_index: int | None
    lag: int | None
    """Entries that are committed in its site, and that it has not applied yet. null during a forced promotion, too."""
    clients: int | None
    memory_bytes: int | None
    stalls: int | None
    """Pauses and slow syncs of the last hour."""
    instances: int
    """Instances that clients have registered at this member."""
    missing_changes: int
    """Changes of these instances that have not arrived at the answering node yet."""
    is_consistent: bool | None
    """Whether the last comparison of these instances found no difference; null: there was none yet."""


class ClusterOverview(msgspec.Struct, rename="camel"):
    """The cluster as the answering node sees it."""

    cluster_id: str
    stands_alone: bool
    is_ready: bool
    state: str
    """Why the node is not ready; empty if it is."""
    disk_full: str
    """Reason why the node cannot write to its disk; empty while it can."""
    sees_majority: bool
    members: list[MemberOverview]
    has_troubles: bool


@endpoint(GET("/nacos/v3/console/core/cluster/overview"), access="reader", response=ClusterOverview)
async def get_overview(call: Call) -> ClusterOverview:
    """Return all members with their log positions, instances and version."""
    context = call.context
    cluster, distro = context.cluster, context.distro.consistency()
    counts = await context.own(Loads).everywhere()
    commit_indexes = dict[str, int]()
    for node_id, count in counts.items():
        if count.report is not None:
            site = cluster.configuration.site_of(node_id)
            commit_indexes[site] = max(commit_indexes.get(site, 0), count.report.commit_index)
    return ClusterOverview(
        cluster_id=cluster.raft_state().cluster_id,
        stands_alone=cluster.stands_alone,
        is_ready=context.standing.is_ready,
        state=context.standing.why_not_ready(),
        disk_full=cluster.disk_full,
        sees_majority=cluster.stands_alone or distro.sees_majority,
        has_troubles=bool(context.standing.troubles()),
        members=[
            _describe(
                context,
                member,
                counts.get(member.node_id),
                [each for each in distro.owners if each.node_id == member.node_id],
                commit_indexes.get(cluster.configuration.site_of(member.node_id), 0),
            )
            for member in sorted(cluster.members(), key=lambda each: each.address)
        ],
    )


def _describe(
    context: Context, member: Member, count: ClientCount | None, owned: list[OwnerView], commit_index: int
) -> MemberOverview:
    """Describe a member. ``owned``: the instances of its last starts."""
    cluster = context.cluster
    report = None if count is None else count.report
    checks = [each.is_verified for each in owned if each.is_verified is not None]
    lag = None if report is None else max(0, commit_index - report.applied_index)
    return MemberOverview(
        node_id=member.node_id,
        address=member.address,
        state=cluster.state_of(member.node_id),
        part=member.part,
        site=cluster.configuration.site_of(member.node_id),
        is_leader=member.node_id == cluster.leader_id,
        is_this=member.node_id == cluster.node_id,
        version=None if report is None else report.version,
        term=None if report is None else report.term,
        commit_index=None if report is None else report.commit_index,
        applied_index=None if report is None else report.applied_index,
        lag=None if lag is None or lag > ERA_ENTRIES // 2 else lag,  # that is the gap before a new era
        clients=None if count is None else count.connections_count,
        memory_bytes=None if report is None else report.memory_bytes,
        stalls=None if report is None else report.stalls_count,
        instances=sum(each.instances for each in owned),
        missing_changes=sum(each.lag for each in owned),
        is_consistent=all(checks) if checks else None,
    )


@endpoint(GET("/nacos/v3/console/core/cluster/samples"), access="reader", response=list[Sample])
def list_samples(call: Call) -> list[Sample]:
    """Return the last hour of this node: one sample for each 10 s, the oldest first."""
    return list(call.context.samples)
