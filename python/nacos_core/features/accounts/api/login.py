"""Endpoints to log in and out (protocol/http.md section 4). Unknown users and wrong passwords get one response."""

from collections.abc import Callable
from functools import partial
from typing import Final

import msgspec

from nacos_core._core import PLACEHOLDER_TOKEN
from nacos_core.domain.accounts import ADMINISTRATOR
from nacos_core.features.accounts.api.parameters import Done, apply
from nacos_core.features.accounts.identity import read_login
from nacos_core.features.accounts.limits import UNCHECKED_TTL_SECONDS
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.accounts.tasks.authentication import Authenticator
from nacos_core.server import responses
from nacos_core.server.authorization import refuse_busy
from nacos_core.server.call import DEFERRED, Call, Deferred
from nacos_core.server.endpoint import CLIENT, POST, endpoint
from nacos_core.server.parameters import Input, Parameters, optional_text
from nacos_core.server.responses import Reply, rest_result

_WRONG: Final = "User not found! Please check user exist or password is right!"


class Passwords(msgspec.Struct):
    """The checks of passwords. A node without authentication creates them for the first login of a stored user."""

    open: Callable[[], Authenticator]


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


@endpoint(POST("/nacos/v3/auth/user/logout"), access="identity", response=str)
async def log_out(call: Call) -> Done:
    """End the session of this request on all members."""
    if call.context.authenticator is None:
        return rest_result("logout ok!")
    return await apply(call, call.context.own(Passwords).open().build_end_session(call.request), "logout ok!")


def _log_in(call: Call, asked: Login, refusal: Reply) -> Reply | Deferred:
    """Answer a login. A right password gets a real token in every mode, so that it holds in the next one."""
    context, accounts, name = call.context, call.context.state[Accounts], asked.user or ADMINISTRATOR
    is_off, observes = context.authenticator is None, context.settings.auth == "observe"
    unchecked = partial(_reply, Token(PLACEHOLDER_TOKEN, UNCHECKED_TTL_SECONDS, is_off, name))

    def refuse() -> Reply:
        if not is_off and (why := context.standing.refusal("POST", call.request.path)):  # it may lack a new password
            return responses.error_page(503, why, call.request.path, context.wall_clock(), responses.JSON)
        reason = "the user is disabled" if name in accounts.disabled else "unknown user or wrong password"
        context.note_login(call.request, asked.user or "", reason)
        # Some official clients give up after a failed login. They use version 1, and people do not.
        return unchecked() if is_off or (observes and call.version == 1) else refusal

    login, now_ms = read_login(asked.user, asked.password), context.wall_clock()
    if login is None:
        return refuse()
    access_token = accounts.tokens.find(login.password)
    if access_token is not None and not access_token.is_expired(now_ms):
        # Clients that can only log in with a password use the token as their password.
        return _welcome(call, access_token.user, login.password, (access_token.expires_ms - now_ms) // 1000)
    if accounts.administrator is None and (is_off or (observes and context.is_serving())):
        return unchecked()
    if is_off and accounts.password_hash(name) is None:
        return unchecked()

    context.own(Passwords).open().login(
        login,
        call.request.remote_ip,
        welcome=lambda user, token, seconds: call.answer(_welcome(call, user, token, seconds)),
        refuse=lambda: call.answer(refuse()),
        busy=lambda seconds: call.answer(unchecked()) if is_off else refuse_busy(context, call.request, seconds),
    )
    return DEFERRED


def _welcome(call: Call, user: str, token: str, ttl_seconds: int) -> Reply:
    context = call.context
    context.note_login(call.request, user)
    context.hub.access.note_use(user, context.wall_clock())
    # The first start with authentication may change the password of the administrator, or the key.
    seconds_max = UNCHECKED_TTL_SECONDS if context.authenticator is None else context.settings.session_seconds
    is_administrator = context.authenticator is None or context.state[Accounts].is_administrator(user)
    return _reply(Token(token, min(ttl_seconds, seconds_max), is_administrator, user))


def _reply(token: Token) -> Reply:
    return Reply(200, (*responses.JSON, ("Authorization", f"Bearer {token.access_token}")), responses.to_json(token))
