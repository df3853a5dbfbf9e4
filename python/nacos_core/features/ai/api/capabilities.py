"""Tells clients which parts of the registry this server has."""

from typing import Final

from nacos_core.features.ai.api.access import Target
from nacos_core.features.ai.api.parameters import any_of
from nacos_core.features.ai.cards import AGENT
from nacos_core.server.call import Call
from nacos_core.server.endpoint import DELETE, GET, POST, PUT, endpoint
from nacos_core.server.parameters import Parameters, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import NOT_OFFERED

_ADMIN: Final = "/nacos/v3/admin/ai"


@endpoint(GET("/nacos/v3/client/ai/capabilities"), access="identity", response=dict[str, object])
def get_capabilities(call: Call) -> dict[str, object]:
    """Return the kinds of resources that applications can use over HTTP."""
    offered = {"radV1": False, "mcp": True, "skill": True, "prompt": True, "agentSpec": True}
    return {"schemaVersion": 1, "capabilities": offered}


class Unsupported(Parameters):
    target: Target = any_of(AGENT)
    part: str = text("part", "The rest of the path.")


@endpoint(
    GET(*(f"{_ADMIN}/{each}" for each in ("pipelines", "pipelines/{part}", "import/{part}"))),
    POST(f"{_ADMIN}/import/{{part}}"),
    *(method(f"{_ADMIN}/agents", f"{_ADMIN}/agents/{{part}}") for method in (GET, POST, PUT, DELETE)),
    *(method(f"{_ADMIN}/skills/subscriptions") for method in (GET, POST, DELETE)),
    access="permission",
    content="text",
    statuses=(501,),
)
def refuse_unsupported(call: Call, asked: Unsupported) -> None:
    """Answer with 501, because clients take a 404 for a resource that does not exist."""
    message = "this server has no pipelines, importers, subscriptions of users or protocol-neutral agents"
    raise RequestError(501, NOT_OFFERED, f"{message}; agent cards are under /ai/a2a")
