"""Endpoints to log in (protocol/http.md section 4). Unknown users and wrong passwords get the same response."""

from functools import partial
from typing import TYPE_CHECKING, Final, cast

import msgspec

from nacos_core.features.accounts.identity import ADMINISTRATOR, read_login
from nacos_core.features.accounts.limits import EXTERNAL_TOKEN_TTL_SECONDS, TOKEN_TTL_SECONDS
from nacos_core.features.accounts.state import Accounts
from nacos_core.server import responses
from nacos_core.server.authorization import refuse_busy
from nacos_core.server.call import DEFERRED, Call, Deferred
from nacos_core.server.endpoint import CLIENT, POST, endpoint
from nacos_core.server.parameters import Input, Parameters, optional_text
from nacos_core.server.responses import Reply

if TYPE_CHECKING:
    from nacos_core.features.accounts.tasks.authentication import Authenticator

TOKEN_WITHOUT_AUTHENTICATION: Final = "AUTH_DISABLED"
_WRONG: Final = "User not found! Please check user exist or password is right!"


class Token(msgspec.Struct, rename="camel"):
    """A successful login."""

    access_token: str
    token_ttl: int
    global_admin: bool
    username: str


class Login(Parameters):
    user: str | None = optional_text(Input("username", "Name of the user."))
    password: str | None = optional_text(Input("password", "Password of the user."))


@endpoint(
    POST("/nacos/v1/auth/login", "/nacos/v1/auth/users/login", audience=CLIENT),
    access="open",
    response=Token,
    content="bare",
    statuses=(403, 429, 503),
)
def log_in_v1(call: Call, asked: Login) -> Reply | Deferred:
    """Return a token for the password of a user. Errors are plain texts."""
    return _log_in(call, asked, Reply(403, responses.TEXT, _WRONG.encode()))


@endpoint(POST("/nacos/v3/auth/user/login"), access="open", response=Token, content="bare", statuses=(403, 429, 503))
def log_in(call: Call, asked: Login) -> Reply | Deferred:
    """Return a token for the password of a user."""
    return _log_in(call, asked, Reply(403, responses.JSON, responses.failure(responses.ACCESS_DENIED, _WRONG)))


def _log_in(call: Call, asked: Login, refusal: Reply) -> Reply | Deferred:
    context = call.context
    if context.authenticator is None:
        # Clients that are configured with a user log in first, whether authentication is on or off.
        return _welcome(call, asked.user or ADMINISTRATOR, TOKEN_WITHOUT_AUTHENTICATION)
    login = read_login(asked.user, asked.password)
    if login is None:
        return refusal
    now_ms = context.wall_clock()
    access_token = context.state[Accounts].tokens.find(login.password)
    if access_token is not None and not access_token.is_expired(now_ms):
        # Clients that can only log in with a password use the token as their password.
        ttl_seconds = min(TOKEN_TTL_SECONDS, (access_token.expires_ms - now_ms) // 1000)
        return _welcome(call, access_token.user, login.password, ttl_seconds)
    cast("Authenticator", context.authenticator).login(
        login,
        call.request.remote_ip,
        welcome=lambda user, token: call.answer(_welcome(call, user, token, _ttl_seconds(user, login.user))),
        refuse=lambda: call.answer(refusal),
        busy=partial(refuse_busy, context, call.request),
    )
    return DEFERRED


def _ttl_seconds(user: str, named: str) -> int:
    """Return the life of a token. Users of a directory have another name than the one they log in with."""
    return TOKEN_TTL_SECONDS if user == named else EXTERNAL_TOKEN_TTL_SECONDS


def _welcome(call: Call, user: str, token: str, ttl_seconds: int = TOKEN_TTL_SECONDS) -> Reply:
    context = call.context
    is_administrator = context.authenticator is None or context.state[Accounts].is_administrator(user)
    body = responses.to_json(Token(token, ttl_seconds, is_administrator, user))
    return Reply(200, (*responses.JSON, ("Authorization", f"Bearer {token}")), body)
