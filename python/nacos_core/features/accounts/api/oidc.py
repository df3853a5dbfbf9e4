"""Endpoints for browsers that sign in with an OpenID Connect provider.

``login`` sends the browser to the provider and ``callback`` takes it back. A cookie binds both to the same browser.
Another cookie, which scripts cannot read, then holds the new token for a minute, until the page has asked for it.

Browsers may see ``/nacos`` under another prefix: the context path, or that of a proxy. The page of the console that
starts a sign-in shows which one.
"""

import hmac
import logging
import re
from typing import Final, cast
from urllib.parse import urlsplit

import msgspec

from nacos_core.features.accounts.api.login import Token
from nacos_core.features.accounts.external import OIDC
from nacos_core.features.accounts.limits import OIDC_ERROR_CHARACTERS
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.accounts.tasks.authentication import Authenticator
from nacos_core.features.accounts.tasks.oidc import NoRole, Provider, SignInFailed
from nacos_core.server import responses
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, POST, endpoint
from nacos_core.server.parameters import Input, Parameters, optional_text, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import NOT_FOUND, Reply
from nacos_core.settings import Settings

OIDC_ATTEMPT_SECONDS: Final = 600
"""Time that users have at the provider."""
OIDC_RESULT_SECONDS: Final = 60


_PATH: Final = "/nacos/v3/auth/oidc"
_CONSOLE: Final = "../../../ui/"
"""The console, relative to these endpoints."""
_ATTEMPT, _RESULT = "nacos_core_sign_in", "nacos_core_signed_in"
"""Names of the cookies, and purposes of their signatures."""
_PAGE_CHARACTERS_MAX: Final = 2000
"""A longer page would not fit into a cookie."""
_match_page: Final = re.compile(r"((?:/[\w~-][\w.~-]*)*?)/ui/[\w./?&=%+*:@~-]*", re.ASCII).fullmatch
"""Matches a path of the console on the same site, and returns its prefix."""

_logger = logging.getLogger(__name__)


class _Attempt(msgspec.Struct, frozen=True, array_like=True):
    """A sign-in that has begun."""

    state: str
    nonce: str
    verifier: str
    page: str
    until_ms: int


class SignInOptions(msgspec.Struct):
    """Ways to sign in."""

    oidc: bool


@endpoint(GET(f"{_PATH}/config"), access="open", response=SignInOptions)
def get_sign_in_options(call: Call) -> SignInOptions:
    """Return whether users can sign in with an OpenID Connect provider."""
    authenticator = cast("Authenticator | None", call.context.authenticator)
    return SignInOptions(authenticator is not None and authenticator.provider is not None)


class StartedSignIn(Parameters):
    page: str = text("page", "Page of the console to return to: its path and query as the browser sees them.")


@endpoint(GET(f"{_PATH}/login"), access="open", content="bare", statuses=(302, 404))
async def start_sign_in(call: Call, asked: StartedSignIn) -> Reply:
    """Send the browser to the provider."""
    authenticator, provider = _require(call)
    state, nonce, verifier = (authenticator.random_text() for _ in range(3))
    page, callback = locate(call.context.settings, asked.page)
    until_ms = call.context.wall_clock() + OIDC_ATTEMPT_SECONDS * 1000
    try:
        address = await provider.authorization_url(state, nonce, verifier, callback)
    except SignInFailed as error:
        _logger.warning("cannot start a sign-in: %s", error)
        return _redirect(f"{page}#sign-in-failed")
    attempt = msgspec.json.encode(_Attempt(state, nonce, verifier, page, until_ms))
    cookie = _cookie(call, _ATTEMPT, authenticator.sign(_ATTEMPT, attempt), OIDC_ATTEMPT_SECONDS, "Lax")
    return _redirect(address, cookie)


class FinishedSignIn(Parameters):
    state: str = text("state", "State of the attempt.")
    code: str = text("code", "Code of the provider.")
    error: str = text("error", "Error code of the provider.")
    cookies: str | None = optional_text(Input("", "The attempt.", header="Cookie"))


@endpoint(GET(f"{_PATH}/callback"), access="open", content="bare", statuses=(302, 404))
async def finish_sign_in(call: Call, asked: FinishedSignIn) -> Reply:
    """Check the answer of the provider, and send the browser back to the console."""
    authenticator, provider = _require(call)
    now_ms = call.context.wall_clock()
    gone = _cookie(call, _ATTEMPT, "", 0, "Lax")
    signed = authenticator.read(_ATTEMPT, _find(asked.cookies, _ATTEMPT))
    attempt = None if signed is None else msgspec.json.decode(signed, type=_Attempt)
    if (
        attempt is None
        or attempt.until_ms <= now_ms
        or not hmac.compare_digest(attempt.state.encode(), asked.state.encode())
    ):
        _logger.warning("refused a sign-in from %s: it was not started by this browser", call.request.remote_ip)
        return _redirect(f"{_CONSOLE}#sign-in-failed", gone)
    try:
        if not asked.code:
            raise SignInFailed(f"the provider reports {asked.error[:OIDC_ERROR_CHARACTERS]!r}")
        _, callback = locate(call.context.settings, attempt.page)
        user, roles = await provider.redeem(asked.code, attempt.nonce, attempt.verifier, callback, now_ms)
    except SignInFailed as error:
        _logger.warning("refused a sign-in from %s: %s", call.request.remote_ip, error)
        call.context.note_login(call.request, OIDC, str(error))
        return _redirect(f"{attempt.page}#sign-in-failed", gone)
    except NoRole as error:
        _logger.warning("refused a sign-in from %s: %s", call.request.remote_ip, error)
        call.context.note_login(call.request, OIDC, str(error))
        return _redirect(f"{attempt.page}#no-access", gone)
    token = authenticator.issue_external(user, roles)
    call.context.note_login(call.request, user)
    result = authenticator.sign(_RESULT, msgspec.json.encode((user, token, now_ms + OIDC_RESULT_SECONDS * 1000)))
    kept = _cookie(call, _RESULT, result, OIDC_RESULT_SECONDS, "Strict")
    return _redirect(f"{attempt.page}#signed-in", gone, kept)


class SignedIn(Parameters):
    cookies: str | None = optional_text(Input("", "The finished sign-in.", header="Cookie"))


@endpoint(POST(f"{_PATH}/token"), access="open", response=Token, content="bare", statuses=(403, 404))
def take_token(call: Call, asked: SignedIn) -> Reply:
    """Return the token of a finished sign-in to the console."""
    authenticator, _ = _require(call)
    signed = authenticator.read(_RESULT, _find(asked.cookies, _RESULT))
    user, token, until_ms = ("", "", 0) if signed is None else msgspec.json.decode(signed, type=tuple[str, str, int])
    if until_ms <= call.context.wall_clock():
        raise RequestError(403, responses.ACCESS_DENIED, "there is no finished sign-in: start again")
    is_administrator = call.context.state[Accounts].is_administrator(user)
    body = responses.to_json(Token(token, authenticator.external_seconds, is_administrator, user))
    return Reply(200, (*responses.JSON, _cookie(call, _RESULT, "", 0, "Strict")), body)


def locate(settings: Settings, page: str) -> tuple[str, str]:
    """Return the page to return to, and the address of the callback beside it.

    The site is always that of ``console_url``. A page that is not of the console is replaced by the start page.
    """
    console = urlsplit(settings.console_url)
    is_below = page.startswith(f"{console.path}/") and len(page) <= _PAGE_CHARACTERS_MAX
    found = _match_page(page.removeprefix(console.path)) if is_below else None
    if found is not None:
        prefix = console.path + found[1]
    else:
        prefix = console.path or settings.context_path.rstrip("/")
        page = f"{prefix}/ui/"
    return page, f"{console.scheme}://{console.netloc}{prefix}{_PATH.removeprefix('/nacos')}/callback"


def _require(call: Call) -> tuple[Authenticator, Provider]:
    authenticator = cast("Authenticator | None", call.context.authenticator)
    if authenticator is None or authenticator.provider is None:
        raise RequestError(404, NOT_FOUND, "this node has no OpenID Connect provider (--oidc-issuer)")
    return authenticator, authenticator.provider


def _redirect(address: str, *cookies: tuple[str, str]) -> Reply:
    return Reply(302, (*responses.BASE, ("Referrer-Policy", "no-referrer"), ("Location", address), *cookies), b"")


def _cookie(call: Call, name: str, value: str, seconds: int, same_site: str) -> tuple[str, str]:
    secure = "; Secure" if call.context.settings.console_url.startswith("https://") else ""
    # Without a Path, the cookie belongs to the folder of these endpoints as the browser sees it (RFC 6265, 5.1.4).
    text = f"{name}={value}; Max-Age={seconds}; HttpOnly; SameSite={same_site}{secure}"
    return "Set-Cookie", text


def _find(cookies: str | None, name: str) -> str:
    for pair in (cookies or "").split(";"):
        found, _, value = pair.strip().partition("=")
        if found == name:
            return value
    return ""
