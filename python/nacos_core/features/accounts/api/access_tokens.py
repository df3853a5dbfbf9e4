"""Endpoints of access tokens for programs, such as scrapers and pipelines. Nacos has none."""

from typing import Final

from nacos_core.features.accounts.access_tokens import AccessToken, name_user
from nacos_core.features.accounts.api.leftovers import end_leftovers
from nacos_core.features.accounts.api.parameters import Done, List, apply
from nacos_core.features.accounts.service import AccountService
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.accounts.succession import Succession
from nacos_core.replication.proposals import Unapplied
from nacos_core.results.accounts import CreatedToken, ListedToken
from nacos_core.server.call import Call
from nacos_core.server.endpoint import DELETE, GET, POST, endpoint
from nacos_core.server.numbers import integer
from nacos_core.server.parameters import ALWAYS, Parameters, text
from nacos_core.server.responses import Page

_PATH: Final = "/nacos/v3/auth/token"


class NewToken(Parameters):
    name: str = text("name", "Name of the token.", required=ALWAYS)
    role: str = text("role", "Role of the token (default: none, so that it can only read metrics).")
    expires: int = integer("expires", "End of the token, in milliseconds since 1970.", required=ALWAYS)


@endpoint(POST(_PATH), access="administrator", response=CreatedToken)
async def create_token(call: Call, asked: NewToken) -> CreatedToken:
    """Create an access token and return its secret, which is not stored."""
    context = call.context
    command, secret = context.own(AccountService).build_add_token(
        asked.name, asked.role, asked.expires, context.wall_clock()
    )
    if (expired := context.state[Accounts].tokens.find_displaced(asked.name, context.wall_clock())) is not None:
        await apply(call, context.own(AccountService).build_remove_token(expired.name), "")
    exists = context.state[Accounts].tokens.role_of(name_user(asked.name)) is not None
    if not exists:  # otherwise it is a renewal
        await context.own(Succession).end_ownership(name_user(asked.name))
    await apply(call, command, "", is_taken=exists)
    return CreatedToken(asked.name, asked.role, asked.expires, secret)


class OneToken(Parameters):
    name: str = text("name", "Name of the token.", required=ALWAYS)


@endpoint(DELETE(_PATH), access="administrator", response=str, has_forecast=True)
async def remove_token(call: Call, asked: OneToken) -> Done:
    """Remove an access token and close its connections. This also succeeds if the token does not exist."""
    result = await apply(call, call.context.own(AccountService).build_remove_token(asked.name), "delete token ok!")
    if not isinstance(result, Unapplied):
        await end_leftovers(call, name_user(asked.name))
    return result


class ListedTokens(List):
    name: str = text("name", "Name of the token.")


@endpoint(GET(f"{_PATH}/list"), access="reader", response=Page)
def list_tokens(call: Call, asked: ListedTokens) -> Page:
    """Return a page of the access tokens, without their secrets."""
    tokens = call.context.state[Accounts].tokens
    return asked.cut([_describe(each) for each in tokens if asked.includes(each.name, asked.name)])


def _describe(token: AccessToken) -> ListedToken:
    return ListedToken(token.name, token.role, token.created_ms, token.expires_ms)
