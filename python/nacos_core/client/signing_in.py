"""Gets the token of a context, and opens its server."""

from collections.abc import Callable, Sequence
from contextlib import suppress

import anyio
import msgspec

from nacos_core.client.administration.remote import Remote
from nacos_core.client.contexts import Context
from nacos_core.client.errors import AccessDenied, Unreachable
from nacos_core.client.http.api import AdminApi
from nacos_core.client.http.connections import HttpClient
from nacos_core.client.http.location import has_logins, locate
from nacos_core.client.http.requests import HttpFailure
from nacos_core.client.login import Login, SavedLogin
from nacos_core.client.remedies import explain
from nacos_core.client.servers import ServerAddress, parse_servers
from nacos_core.client.tls import Tls, tls_for
from nacos_core.system.clock import system_wall_clock


def open_admin(context: Context, timeout_seconds: float) -> AdminApi:
    """Return the HTTP API of a context. No variable changes it."""
    servers = parse_servers(context.server)
    tls = tls_for(servers, context.ca_file, context.cert_file, context.key_file)
    login = SavedLogin(context) if context.token else None
    return AdminApi(servers, login, timeout_seconds=timeout_seconds, tls=tls)


def sign_in(context: Context, ask: Callable[[], tuple[str, str]], timeout_seconds: float) -> Context:
    """Return the context with a new token. ``ask`` returns user and password, if the server has logins."""
    context = msgspec.structs.replace(context, username="", token="", expires_ms=0)

    servers = parse_servers(context.server)
    tls = tls_for(servers, context.ca_file, context.cert_file, context.key_file)
    server, needs_login = anyio.run(_find_server, servers, tls, timeout_seconds)
    if not needs_login:
        return context
    username, password = ask()
    session = anyio.run(Login(username, password, tls, timeout_seconds=timeout_seconds).fetch, server)
    is_access_token = session.access_token == password
    return msgspec.structs.replace(
        context,
        username=session.username or username,
        token=session.access_token,
        expires_ms=0 if is_access_token else system_wall_clock() + int(session.token_ttl * 1000),
    )


def sign_out(context: Context, timeout_seconds: float) -> None:
    """End the session of a context on all members. An access token stays valid."""

    async def send() -> None:
        async with open_admin(context, timeout_seconds) as admin:
            with suppress(AccessDenied):  # it has ended already
                await Remote(admin, "").lacking("it is Nacos").send("POST", "/nacos/v3/auth/user/logout")

    if context.token and context.expires_ms:
        anyio.run(send)


async def _find_server(
    servers: Sequence[ServerAddress], tls: Tls | None, timeout_seconds: float
) -> tuple[ServerAddress, bool]:
    """Return the first server that answers, and whether people log in there."""
    failures = []
    async with HttpClient(tls, timeout_seconds) as http:
        for each in servers:
            try:
                return each, await has_logins(http, await locate(each, tls))
            except Unreachable as error:
                failures.append(str(error))
            except HttpFailure as error:
                failures.append(f"{each}: {explain(error, tls)}")
    raise Unreachable._of_all(failures)
