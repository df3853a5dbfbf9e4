"""Endpoints of members and leader (protocol/http.md section 7), and our own to change them."""

from collections.abc import Callable
from typing import Final

import msgspec

from nacos_core import limits
from nacos_core.consensus.peers.addresses import parse_member
from nacos_core.consensus.raft.configuration import Member
from nacos_core.errors import NacosCoreError, WrongAddress
from nacos_core.results.cluster import MemberDetail, MemberInfo, RaftGroup, RaftState
from nacos_core.server import responses
from nacos_core.server.call import DEFERRED, Call, Deferred
from nacos_core.server.endpoint import ADMIN, DELETE, GET, POST, PUT, endpoint
from nacos_core.server.parameters import ALWAYS, Input, Parameters, converted, optional_text, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import Reply

_MEMBER_PATH: Final = "/nacos/v3/admin/core/cluster/member"
_RAFT_GROUPS: Final = ("naming_persistent_service_v2", "naming_service_metadata", "naming_instance_metadata")
"""Raft groups of Nacos. This server has one for all."""


_ABILITIES: Final = {
    "remoteAbility": {"supportRemoteConnection": True, "grpcReportEnabled": True},
    "configAbility": {"supportRemoteMetrics": True},
    "namingAbility": {"supportJraft": True},
}


class ListedMembers(Parameters):
    address: str = text("keyword", "Part of the address.", also=("address",))
    state: str = text("state", "Only members in this state: UP, SUSPICIOUS or DOWN.")


@endpoint(
    GET("/nacos/v1/core/cluster/nodes", "/nacos/v2/core/cluster/node/list", audience=ADMIN),
    GET("/nacos/v3/admin/core/cluster/node/list", "/nacos/v3/console/core/cluster/nodes"),
    access="reader",
    response=list[MemberDetail],
)
def list_members(call: Call, asked: ListedMembers) -> list[MemberDetail]:
    """Return the members of the cluster."""
    members = [_describe(call, each) for each in call.context.cluster.members() if asked.address in each.address]
    return [each for each in members if asked.state.upper() in ("", each.state)]


@endpoint(GET("/nacos/v1/core/cluster/simple/nodes", audience=ADMIN), access="reader")
def list_addresses(call: Call) -> list[str]:
    """Return the addresses of all members."""
    return [member.address for member in call.context.cluster.members()]


@endpoint(
    GET("/nacos/v1/core/cluster/self", "/nacos/v2/core/cluster/node/self", audience=ADMIN),
    GET("/nacos/v3/admin/core/cluster/node/self"),
    access="reader",
    response=MemberDetail,
)
def get_this_member(call: Call) -> MemberDetail | Reply:
    """Return the member that answers."""
    cluster = call.context.cluster
    own = next((each for each in cluster.members() if each.node_id == cluster.node_id), None)
    return call.style.success(None) if own is None else _describe(call, own)


@endpoint(
    GET("/nacos/v1/core/cluster/health", "/nacos/v2/core/cluster/node/self/health", audience=ADMIN),
    GET("/nacos/v3/admin/core/cluster/node/self/health"),
    access="reader",
    response=str,
)
def get_health(call: Call) -> str:
    """Return the state of the member that answers: UP or STARTING."""
    return "UP" if call.context.is_serving() else "STARTING"


@endpoint(
    PUT("/nacos/v2/core/cluster/lookup", audience=ADMIN),
    PUT("/nacos/v3/admin/core/cluster/lookup"),
    access="administrator",
    statuses=(501,),
)
def refuse_lookup(call: Call) -> None:
    """Not supported: Raft decides the members, not a file or an address server."""
    raise _not_offered("Raft decides the members, so a node does not look them up")


@endpoint(
    PUT("/nacos/v2/core/cluster/node/list", audience=ADMIN),
    PUT("/nacos/v3/admin/core/cluster/node/list"),
    access="administrator",
    statuses=(501,),
)
def refuse_report(call: Call) -> None:
    """Not supported: Raft decides the members, so a node does not accept a list of them."""
    raise _not_offered("Raft decides the members, so a node does not accept a list of them")


@endpoint(POST("/nacos/v3/console/core/cluster/server/leave"), access="administrator", statuses=(501,))
def refuse_leave(call: Call) -> None:
    """Not supported, as in Nacos: members are removed one by one, through Raft."""
    raise _not_offered("Raft removes members one by one")


def _not_offered(reason: str) -> RequestError:
    text = f"{reason}. Add and remove members with POST and DELETE {_MEMBER_PATH}"
    return RequestError(501, responses.NOT_OFFERED, text)


class ServerList(Parameters):
    agent: str | None = optional_text(Input("", "Name and version of the client.", header="User-Agent"))


@endpoint(GET("/nacos/serverlist"), access="open", content="text")
def list_servers(call: Call, asked: ServerList) -> Reply:
    """Return the addresses of all members, one per line, for clients that are configured with an endpoint.

    They ask for it before they log in. In a cluster with sites, these are the serving members of this member's site.
    """
    cluster = call.context.cluster
    members, site = cluster.members(), cluster.configuration.site_of(cluster.node_id)
    if site:
        serving = {cluster.node_id, *call.context.distro.serving_members()}
        members = tuple(
            each for each in members if each.node_id in serving.intersection(cluster.configuration.ids_in(site))
        )
    known = [member.address for member in members if member.address]
    # The Node.js client calls itself Java, too. It splits at CR LF, and would take an empty last line for an address.
    is_java = (asked.agent or "").startswith("Nacos-Java-Client")
    body = "\r\n".join(known) if is_java else "".join(f"{address}\n" for address in known)
    return Reply(200, responses.TEXT, body.encode())


@endpoint(GET("/nacos/v3/admin/core/raft/state"), access="reader", response=RaftState)
def get_raft_state(call: Call) -> RaftState:
    """Return term, leader and log indexes, and how far each follower is behind."""
    return call.context.cluster.raft_state()


def _read_address(name: str, address: str) -> str:
    try:
        parse_member(address)
    except WrongAddress as error:
        raise RequestError(400, responses.VALIDATION, str(error)) from None
    return address


class AddedMember(Parameters):
    address: str = converted(Input("address", "Address of the node: `host:port`.", required=ALWAYS), _read_address, "")


@endpoint(POST(_MEMBER_PATH), access="administrator", response=str)
def add_member(call: Call, asked: AddedMember) -> Deferred:
    """Add a node to the cluster."""
    call.context.cluster.add(asked.address, _when_done(call, "member.add", asked.address))
    return DEFERRED


class RemovedMember(Parameters):
    member: str = text("member", "Id or `host:port` of the member.", required=ALWAYS)


@endpoint(DELETE(_MEMBER_PATH), access="administrator", response=str)
def remove_member(call: Call, asked: RemovedMember) -> Deferred:
    """Remove a member from the cluster."""
    call.context.cluster.remove(asked.member, _when_done(call, "member.remove", asked.member))
    return DEFERRED


class NextLeader(Parameters):
    member: str = text("member", "Id or `host:port` of the member (default: the one with the most complete log).")


@endpoint(POST("/nacos/v3/admin/core/raft/transfer"), access="administrator", response=str)
def transfer_leadership(call: Call, asked: NextLeader) -> Deferred:
    """Make another member the leader."""
    call.context.cluster.transfer(asked.member, _when_done(call, "leader.transfer", asked.member))
    return DEFERRED


def _when_done(call: Call, action: str, member: str) -> Callable[[NacosCoreError | None], None]:
    def show(_: None) -> str:
        call.note(action, f"member {member}" if member else "")
        return "ok"

    return call.when_done(show)


def _describe(call: Call, member: Member) -> MemberDetail:
    context, cluster = call.context, call.context.cluster
    # A node without sockets has no address.
    host, _, port = member.address.rpartition(":")
    silent_seconds = 0.0 if member.node_id == cluster.node_id else context.distro.silent_seconds(member.node_id)
    heard_ms = msgspec.UNSET if silent_seconds is None else context.wall_clock() - round(silent_seconds * 1000)
    info = MemberInfo(
        last_refresh_time=heard_ms,
        raft_meta_data={"metaDataMap": dict.fromkeys(_RAFT_GROUPS, _raft_group(call))},
        raft_port=_raft_port(member),
        version=context.version,
        node_id=member.node_id,
        part=member.part,
        leader=member.node_id == cluster.leader_id,
        site=member.site or msgspec.UNSET,
    )
    return MemberDetail(
        ip=host,
        port=int(port or 0),
        state=cluster.state_of(member.node_id),
        extend_info=info,
        address=member.address,
        abilities=_ABILITIES,
    )


def _raft_group(call: Call) -> RaftGroup:
    cluster = call.context.cluster
    addresses = {
        member.node_id: f"{member.address.rpartition(':')[0]}:{_raft_port(member)}" for member in cluster.members()
    }
    return RaftGroup(addresses.get(cluster.leader_id), list(addresses.values()), cluster.raft_state().term)


def _raft_port(member: Member) -> str:
    return str(member.peer_port or int(member.address.rpartition(":")[2] or 0) + limits.PEER_PORT_OFFSET)
