"""The page at the root. Browsers get the web console, other clients links to health, metrics and the API document.

A proxy may mount the node anywhere, so browsers get relative addresses.
"""

from typing import Final

from nacos_core.features.console.api import pages
from nacos_core.server import responses
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.parameters import Input, Parameters, optional_text
from nacos_core.server.responses import Reply

_LINKS: Final = {"readiness": "v3/admin/core/state/readiness", "metrics": "actuator/prometheus", "api": "v3/api-docs"}
_HTML: Final = (
    '<!doctype html><html lang="en"><meta charset="utf-8"><title>nacos-core</title>'
    "<h1>nacos-core</h1><p>Service discovery and configuration.</p><ul>{}</ul></html>\n"
)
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
    accepted, context_path = asked.accepted or "", call.context.settings.context_path
    folder = "./" if call.request.has_trailing_slash else _folder_of(context_path or "/nacos")
    if "text/html" in accepted and call.context.settings.console and pages.is_built():
        return _redirect(f"{folder}ui/")
    if "application/json" in accepted and "text/html" not in accepted:
        links = {name: f"{context_path}/{path}" for name, path in _LINKS.items()}
        return Reply(200, responses.JSON, responses.to_json({"name": "nacos-core", "links": links}))
    items = "".join(f'<li><a href="{folder}{path}">{name}</a></li>' for name, path in _LINKS.items())
    return Reply(200, _HTML_HEADERS, _HTML.format(items).encode())


@endpoint(GET("/"), access="open", content="bare", statuses=(302,))
def redirect_to_front_page(call: Call) -> Reply:
    """Redirect to the page under the context path."""
    return _redirect(f".{call.context.settings.context_path or '/nacos'}/")


@endpoint(GET("/nacos/index.html"), access="open", content="bare", statuses=(302,))
def redirect_bookmark(call: Call) -> Reply:
    """Redirect to the web console. Nacos 1 and 2 have theirs at this address."""
    return _redirect(f"{_own_folder(call)}/ui/")


@endpoint(GET("/index.html"), access="open", content="bare", statuses=(302,))
def redirect_bookmark_at_root(call: Call) -> Reply:
    """Redirect to the web console. Nacos 3 has its own at this address."""
    return _redirect(f"{_own_folder(call)}{call.context.settings.context_path}/ui/")


def _own_folder(call: Call) -> str:
    """Return the relative address of the folder that contains the requested file."""
    return ".." if call.request.has_trailing_slash else "."


def _folder_of(path: str) -> str:
    """Return the relative address that leads from a path to the same path with a slash at its end."""
    return f".{'/..' * (path.count('/') - 1)}{path}/"


def _redirect(path: str) -> Reply:
    return Reply(302, (*responses.TEXT, ("Location", path)), b"")
