"""Finds the HTTP API of a server whose address has two readings.

``https://name`` means port 8848 to Nacos clients and port 443 to everybody else. ``http://name:8848/`` may name a
server with the API below ``/nacos`` or at the root. The reading of Nacos clients wins whenever it works. Other
addresses cost no request.
"""

import re
from contextlib import suppress
from copy import replace
from typing import TYPE_CHECKING, Final

import anyio
import msgspec

import nacos_core
from nacos_core import limits
from nacos_core.client.errors import Unreachable
from nacos_core.client.http.connections import HttpClient
from nacos_core.client.http.requests import HttpFailure, Request
from nacos_core.client.remedies import explain

if TYPE_CHECKING:
    from nacos_core.client.http.exchange import Response
    from nacos_core.client.servers import ServerAddress
    from nacos_core.client.tls import Tls

AGENT: Final = {"user-agent": f"nacos-core/{nacos_core.__version__}"}
"""With it, the port of the console also serves the routes of applications, to users who are logged in."""
_STATE_PATHS: Final = ("/nacos/v3/admin/core/state", "/nacos/v1/console/server/state")
"""Nacos 1.x and 2.x have only the second path."""
_SMALL_READ: Final = Request("GET", "/nacos/v1/ns/service/list", {"pageNo": "1", "pageSize": "1"})


async def locate(server: ServerAddress, tls: Tls | None) -> ServerAddress:
    """Return the address with the port and the context path that answer. No credentials are sent.

    Raises:
        Unreachable: the address has no port, and there is no server at either of its ports.
    """
    if server.web_port is None and not server.may_be_at_root:
        return server
    usual = replace(server, web_port=None, may_be_at_root=False)
    failure = "" if server.web_port is None else await _try_port(server)
    if failure and server.web_port is not None:
        usual = replace(usual, http_port=server.web_port)
    elif not server.may_be_at_root:
        return usual
    reason = "no Nacos server"
    async with HttpClient(tls, limits.CLIENT_CONNECT_SECONDS) as http:
        candidates = [usual]
        if server.may_be_at_root:
            candidates.append(replace(usual, context_path=""))
        try:
            for candidate in candidates:
                if parse_state(await request_state(http, candidate)) is not None:
                    return candidate
        except HttpFailure as error:
            reason = explain(error, tls)
    if failure:
        raise Unreachable(f"{server.host}: port {server.http_port}: {failure}; port {server.web_port}: {reason}")
    return usual  # the request of the caller reports the cause


async def identify(server: ServerAddress, tls: Tls | None) -> str:
    """Return "nacos-core", or "Nacos" with its version; empty if no such server answers. No credentials are sent."""
    async with HttpClient(tls, limits.CLIENT_REQUEST_SECONDS) as http:
        try:
            state = parse_state(await request_state(http, server))
            if state is None:
                return ""
            front = await http.get(server, "/nacos/", headers={"Accept": "application/json"})
        except HttpFailure:
            return ""
    with suppress(msgspec.MsgspecError):
        if msgspec.json.decode(front.body, type=dict[str, object]).get("name") == "nacos-core":
            return "nacos-core"
    return f"Nacos {state['version'] or ''}".rstrip()


def is_before(release: str, major: int, minor: int) -> bool:
    """Return whether a release such as ``2.0.4``, or a result of ``identify``, names an older Nacos."""
    found = re.match(r"(?:Nacos )?(\d+)\.(\d+)", release)
    return found is not None and (int(found[1]), int(found[2])) < (major, minor)


async def request_state(http: HttpClient, server: ServerAddress) -> Response:
    """Ask a server for its state, which needs no login."""
    for path in _STATE_PATHS:
        response = await http.get(server, path)
        if response.status not in (404, 410, 501):
            break
    return response


def parse_state(response: Response) -> dict[str, object] | None:
    """Return the state in a response of ``request_state``; None if it does not come from a Nacos server."""
    try:
        found = msgspec.json.decode(response.body, type=dict[str, object])
    except msgspec.MsgspecError:
        return None
    data = found.get("data", found)
    return data if response.status == 200 and isinstance(data, dict) and "version" in data else None


async def requires_login(http: HttpClient, server: ServerAddress, state: dict[str, object]) -> bool | None:
    """Return whether applications must log in at the server with this state; None if that is unknown."""
    if "auth_enabled" in state:
        return {"true": True, "false": False}.get(str(state["auth_enabled"]))
    # Nacos before 2.2.2 lacks that field, so the answer to a read without a login decides.
    response = await http.send(server, _SMALL_READ)
    return {403: True, 200: False}.get(response.status)


async def has_logins(http: HttpClient, server: ServerAddress) -> bool:
    """Return whether the server may check passwords. Without authentication, it gives everybody a token."""
    state = parse_state(await request_state(http, server))
    if state is None or await requires_login(http, server, state) is not False:
        return True
    # Applications need no login, but people may.
    state |= parse_state(await http.get(server, "/nacos/v3/console/server/state")) or {}
    return state.get("login_page_enabled") == "true"


async def _try_port(server: ServerAddress) -> str:
    """Return why the HTTP port accepts no connection; empty if it accepts one."""
    with anyio.move_on_after(limits.CLIENT_CONNECT_SECONDS):
        try:
            async with await anyio.connect_tcp(server.host, server.http_port):
                return ""
        except OSError as error:
            return explain(error, None)
    return "no answer"
