"""Health of a node for probes, load balancers, clients and people (docs/reference/troubles.md)."""

from collections.abc import Iterator

import msgspec

from nacos_core.common.wording import Parts
from nacos_core.server import responses
from nacos_core.server.call import Call
from nacos_core.server.context import Context
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.grpc_endpoint import GrpcCall, GrpcParameters, grpc_endpoint
from nacos_core.server.metrics import Family, Sample, single
from nacos_core.server.responses import Reply
from nacos_core.system.troubles import Trouble


class Health(msgspec.Struct, omit_defaults=True):
    """The health of a node."""

    status: str
    """UP: the node is ready for clients. DOWN: it is not."""
    reason: str = ""
    """Why the node is down."""
    problems: list[str] = []
    """The troubles of the node and its cluster, the worst first."""


class ShownTrouble(msgspec.Struct, rename="camel"):
    """A fault of the node or its cluster."""

    kind: str
    text: str
    """The problem and its remedy."""
    members: list[str]
    """Addresses of the members that the text names."""
    origin: str
    """Address of the member that has reported it; empty for the node that answers."""
    arguments: dict[str, str] = {}
    """The variable parts of the text, for translations."""
    text_parts: Parts = ()
    """The text with its actions as data; empty if it names none."""


@endpoint(GET("/health", "/health/ready"), access="open", content="bare", statuses=(503,))
def get_health(call: Call) -> Reply:
    """Return whether this node is ready for clients. Status 503 means no, and the answer names the reason."""
    standing = call.context.standing
    problems = [each.text for each in _list_public(call.context)]
    if standing.is_ready:
        return _reply(200, Health("UP", problems=problems))
    return _reply(503, Health("DOWN", standing.why_not_ready(), problems))


@endpoint(GET("/health/live"), access="open", content="bare")
def get_liveness(call: Call) -> Reply:
    """Return UP: this node answers requests. It may still be starting."""
    return _reply(200, Health("UP"))


@endpoint(GET("/nacos/v3/console/health/troubles"), access="open", response=list[ShownTrouble])
def list_troubles(call: Call) -> list[ShownTrouble]:
    """Return the troubles of this node and its cluster, the worst first."""
    troubles = _list_public(call.context) if call.context.settings.auth else call.context.standing.troubles()
    return [
        ShownTrouble(
            each.kind,
            each.detailed_text or each.text,
            list(each.members),
            each.origin,
            dict(each.detailed_arguments or each.arguments),
            each.text_parts,
        )
        for each in troubles
    ]


@grpc_endpoint("MemberStandingRequest", "MemberStandingResponse", access="identity")
def get_standing(call: GrpcCall, asked: GrpcParameters) -> None:
    """Return whether this member learns of all changes, so that a client can choose between members."""
    call.answer(isCurrent=call.context.standing.is_current)


def trouble_metrics(context: Context) -> Iterator[Family]:
    """Yield the metrics of the standing."""
    standing = context.standing
    troubles: list[Sample] = [({"kind": each.kind, "text": each.text}, 1) for each in _list_public(context)]
    yield Family("trouble", "gauge", "1 for each trouble of this node or its cluster. Labels: kind, text.", troubles)
    yield single("current", "gauge", "1 while this node serves clients and learns of all changes.", standing.is_current)


def _list_public(context: Context) -> list[Trouble]:
    troubles = context.standing.troubles()
    return list(dict.fromkeys(msgspec.structs.replace(it, detailed_text="", detailed_arguments=()) for it in troubles))


def _reply(status: int, health: Health) -> Reply:
    return Reply(status, responses.JSON, responses.to_json(health))
