"""Health of a node for probes, load balancers and people (docs/deployment.md)."""

from typing import TYPE_CHECKING

import msgspec

from nacos_core.server import responses
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.responses import Reply

if TYPE_CHECKING:
    from nacos_core.consensus.distro.driver import DistroDriver
    from nacos_core.consensus.raft.replica import Replica


class Health(msgspec.Struct, omit_defaults=True):
    """The health of a node."""

    status: str
    """UP: the node serves clients. DOWN: it does not."""
    reason: str = ""
    """Why the node is down."""
    problems: list[str] = []
    """Faults that a node survives, but that operators should know."""


@endpoint(GET("/health", "/health/ready"), access="open", content="bare", statuses=(503,))
def get_health(call: Call) -> Reply:
    """Return whether this node serves clients. Status 503 means no, and the answer names the reason."""
    context = call.context
    if not context.is_ready():
        return _reply(503, Health("DOWN", reason=context.why_not_ready()))
    problems = []
    if not context.cluster.leader_id:
        problems.append("no leader is known, so configurations cannot be changed: start more than half of the members")
    if context.cluster.disk_full:
        problems.append("the disk is full, so stored data cannot be changed: free some space")
    if not context.cluster.stands_alone and not context.distro.consistency().sees_majority:
        problems.append("more than half of the members are out of reach, so instance lists may be out of date")
    return _reply(200, Health("UP", problems=problems))


@endpoint(GET("/health/live"), access="open", content="bare")
def get_liveness(call: Call) -> Reply:
    """Return UP: this node answers requests. It may still be starting."""
    return _reply(200, Health("UP"))


def explain_start(replica: "Replica", distro: "DistroDriver") -> str:
    """Return what a node waits for before it serves clients."""
    if not replica.is_caught_up():
        if replica.machine.state.configuration is None:
            return "this node does not belong to a cluster yet: start more than half of the members"
        return f"the log is not applied yet: entry {replica.last_applied} of {replica.commit_index}"
    if not distro.is_serving:
        return f"instances are not loaded yet: {distro.reason}"
    return "quotas and the administrator's password are not set yet"


def _reply(status: int, health: Health) -> Reply:
    return Reply(status, responses.JSON, responses.to_json(health))
