"""The page at the root. Browsers get the web console, other clients links to health, metrics and the API document."""

from typing import Final

from nacos_core.server import responses
from nacos_core.server.call import Call
from nacos_core.server.console import pages
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.parameters import Input, Parameters, optional_text
from nacos_core.server.responses import Reply

_PATH: Final = "/nacos/"
_LINKS: Final = {
    "readiness": "/nacos/v3/admin/core/state/readiness",
    "metrics": "/nacos/actuator/prometheus",
    "api": "/nacos/v3/api-docs",
}
_ITEMS: Final = "".join(f'<li><a href="{path}">{name}</a></li>' for name, path in _LINKS.items())
_HTML: Final = (
    '<!doctype html><html lang="en"><meta charset="utf-8"><title>nacos-core</title>'
    f"<h1>nacos-core</h1><p>Service discovery and configuration.</p><ul>{_ITEMS}</ul></html>\n"
).encode()
_HTML_HEADERS: Final[responses.Headers] = (
    *responses.BASE,
    ("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'"),
    ("Content-Type", "text/html;charset=UTF-8"),
)


class FrontPage(Parameters):
    accepted: str | None = optional_text(
        Input("", "application/json selects JSON, text/html the web console.", header="Accept")
    )


@endpoint(GET("/nacos"), access="open", content="bare", statuses=(302,))
def get_front_page(call: Call, asked: FrontPage) -> Reply:
    """Redirect browsers to the web console. Return other clients links to health, metrics and this document."""
    accepted = asked.accepted or ""
    if "text/html" in accepted and call.context.settings.console and pages.is_built():
        return _redirect(pages.PATH)
    if "application/json" in accepted and "text/html" not in accepted:
        return Reply(200, responses.JSON, responses.to_json({"name": "nacos-core", "links": _LINKS}))
    return Reply(200, _HTML_HEADERS, _HTML)


@endpoint(GET("/"), access="open", content="bare", statuses=(302,))
def redirect_to_front_page(call: Call) -> Reply:
    """Redirect to the page under /nacos/."""
    return _redirect(_PATH)


def _redirect(path: str) -> Reply:
    return Reply(302, (*responses.TEXT, ("Location", path)), b"")
