"""Endpoints of the health and the state of a node (protocol/http.md sections 2, 6.2 and 7)."""

from typing import Final

from nacos_core.common.names import REQUEST_ID_HEADER
from nacos_core.common.wording import HTTP
from nacos_core.domain.releases import CHECKS_IN_THE_LOG
from nacos_core.replication.versions import VERSION, VersionState, explain_unfinished
from nacos_core.server import responses
from nacos_core.server.call import Call
from nacos_core.server.context import Context
from nacos_core.server.endpoint import CONSOLE, GET, PROBE, endpoint
from nacos_core.server.parameters import Parameters, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import Reply

_GUIDE: Final = "Services and configurations are administered over the API of this port, under /nacos/v3/admin."


@endpoint(GET("/nacos/v1/console/health/liveness", audience=PROBE), access="open", content="text")
def get_liveness_text(call: Call) -> Reply:
    """Return OK: this node is running."""
    return Reply(200, responses.TEXT, b"OK")


@endpoint(GET("/nacos/v1/cs/health", audience=PROBE), access="open", content="text")
def get_config_health(call: Call) -> Reply:
    """Return UP if this node serves configurations, else DOWN and the reason."""
    text = "UP" if call.context.standing.is_ready else f"DOWN:{call.context.standing.why_not_ready()}"
    return Reply(200, responses.TEXT, text.encode())


@endpoint(GET("/nacos/v1/console/health/readiness", audience=PROBE), access="open", content="text", statuses=(500,))
def get_readiness_text(call: Call) -> Reply:
    """Return OK if this node is ready to serve, else the reason with status 500."""
    if call.context.standing.is_ready:
        return Reply(200, responses.TEXT, b"OK")
    return Reply(500, responses.TEXT, call.context.standing.why_not_ready().encode())


@endpoint(
    GET("/nacos/v2/console/health/liveness", audience=PROBE),
    # The maintainer client of Nacos 3.2 uses /ops/.
    GET("/nacos/v3/admin/core/state/liveness", "/nacos/v3/admin/core/ops/liveness"),
    GET("/nacos/v3/console/health/liveness"),
    access="open",
    response=str,
)
def get_liveness(call: Call) -> Reply:
    """Return ok: this node is running."""
    reply = call.style.success("ok")
    is_asked = REQUEST_ID_HEADER in call.request.headers
    if is_asked and call.context.state[VersionState].used >= CHECKS_IN_THE_LOG:
        return reply._replace(headers=(*reply.headers, (REQUEST_ID_HEADER, "true")))
    return reply


@endpoint(
    GET("/nacos/v2/console/health/readiness", audience=PROBE),
    GET("/nacos/v3/admin/core/state/readiness", "/nacos/v3/admin/core/ops/readiness"),
    GET("/nacos/v3/console/health/readiness"),
    access="open",
    response=str,
    statuses=(500,),
)
def get_readiness(call: Call) -> str:
    """Return ok if this node is ready to serve, else the reason with status 500."""
    if not call.context.standing.is_ready:
        raise RequestError(500, responses.SERVER_ERROR, call.context.standing.why_not_ready())
    return "ok"


@endpoint(GET("/nacos/v3/admin/core/state"), access="open", response=dict[str, str | None])
def get_state(call: Call) -> dict[str, str | None]:
    """Return settings of this node that clients and consoles need."""
    return _state(call.context)


@endpoint(
    GET("/nacos/v1/console/server/state", audience=CONSOLE),
    GET("/nacos/v3/console/server/state"),
    access="open",
    content="bare",
)
def get_console_state(call: Call) -> Reply:
    """Return settings of this node that consoles need."""
    settings = call.context.settings
    state = {
        **_state(call.context),
        "standalone_mode": _mode(call.context),
        "login_page_enabled": _text(bool(settings.auth)),
        # The console of Nacos shows no page without it. `--console off` concerns only the pages of this server.
        "console_ui_enabled": "true",
        "ai_enabled": _text(settings.ai),
        "ai_hub_enabled": "false",
        "copilot_enabled": "false",
        "isManageCapacity": "true",
        "isCapacityLimitCheck": _text(settings.config_quota),
        "defaultClusterQuota": str(settings.config_quota_cluster),
        "defaultGroupQuota": str(settings.config_quota_namespace),
        "defaultMaxSize": str(settings.config_quota_bytes),
    }
    return Reply(200, responses.JSON, responses.to_json(state))


@endpoint(GET("/nacos/actuator/health"), access="open", content="bare", statuses=(503,))
def get_actuator_health(call: Call) -> Reply:
    """Return whether this node is ready to serve, in the format of the actuator of Spring Boot."""
    if call.context.standing.is_ready:
        return Reply(200, responses.JSON, responses.to_json({"status": "UP"}))
    return Reply(503, responses.JSON, responses.to_json({"status": "OUT_OF_SERVICE"}))


class Announcement(Parameters):
    language: str = text("language", "zh-CN (default) or en-US.", default="zh-CN")


@endpoint(GET("/nacos/v3/console/server/announcement"), access="open", response=str, statuses=(200,))
def get_announcement(call: Call, asked: Announcement) -> str | Reply:
    """Return an empty text: there is no announcement."""
    if asked.language in ("zh-CN", "en-US"):
        return ""
    code = responses.SERVER_ERROR[0], "Unsupported language: use zh-CN or en-US"
    return Reply(200, responses.JSON, responses.failure(code))


@endpoint(GET("/nacos/v3/console/server/guide"), access="open", response=str)
def get_guide(call: Call) -> str:
    """Return the text that a console shows instead of its pages."""
    return _GUIDE


def _state(context: Context) -> dict[str, str | None]:
    settings = context.settings
    is_upgraded = max(context.state[VersionState].used, context.cluster.founding_version) == VERSION
    return {
        **({} if is_upgraded else {"unfinished_upgrade": HTTP.render(explain_unfinished())}),
        "version": context.version,
        "startup_mode": _mode(context),
        "function_mode": None,
        "server_port": str(settings.port),
        "config_retention_days": str(settings.config_history_days),
        "auth_enabled": _text(settings.auth is True),
        "auth_system_type": "nacos",
        # Consoles ask for a first password if it is true. Here, the first start with `--auth on` sets the password.
        "auth_admin_request": "false",
    }


def _mode(context: Context) -> str:
    return "standalone" if context.cluster.stands_alone else "cluster"


def _text(flag: bool) -> str:
    return "true" if flag else "false"
