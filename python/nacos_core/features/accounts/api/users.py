"""Endpoints of users (protocol/http.md section 4)."""

from typing import Final

import msgspec

from nacos_core.domain.accounts import ADMINISTRATOR, PASSWORD_CHARACTERS_MIN
from nacos_core.errors import CommandRefused
from nacos_core.features.accounts.api.leftovers import end_leftovers
from nacos_core.features.accounts.api.parameters import OPTIONAL_USER, USER, Done, List, apply
from nacos_core.features.accounts.rules import AccountRefused, check_password
from nacos_core.features.accounts.service import AccountService
from nacos_core.features.accounts.state import ADMINISTRATOR_EXISTS, Accounts
from nacos_core.features.accounts.succession import Succession
from nacos_core.replication.proposals import Unapplied
from nacos_core.server import responses
from nacos_core.server.authorization import check_user
from nacos_core.server.call import Call
from nacos_core.server.endpoint import CONSOLE, DELETE, GET, POST, PUT, endpoint
from nacos_core.server.parameters import ALWAYS, Input, Parameters, composed, flag, text
from nacos_core.server.response_styles import MissingParameter
from nacos_core.server.responses import Page, Reply

_EXISTS: Final = Reply(200, responses.JSON, responses.failure((409, ADMINISTRATOR_EXISTS)))
"""Nacos sends it with status 200."""
_KEEPS_OWNERSHIP: Final = flag(
    "keepOwnership", "For migrations: the name keeps its AI resources, its requests and the role of that name."
)


class Login(msgspec.Struct):
    """Name and password of a user."""

    username: str
    password: str


def _read_secret(_call: Call, password: str | None, password_hash: str | None) -> tuple[str, str]:
    if not password and not password_hash:
        raise MissingParameter("password")
    return password or "", password_hash or ""


def _check_length(call: Call, password: str) -> None:
    """Refuse a short password of our own tools. Scripts for Nacos use the same routes, and may send any."""
    if call.request.is_from_tool:
        check_password(password, max(PASSWORD_CHARACTERS_MIN, call.context.settings.password_min_length))


class NewUser(Parameters):
    user: str = USER
    secret: tuple[str, str] = composed(
        _read_secret,
        Input("password", "Password of the user."),
        Input("passwordHash", "Instead of the password: its bcrypt hash, as Nacos stores it.", versions=(3,)),
    )
    keeps_ownership: bool = _KEEPS_OWNERSHIP


@endpoint(
    POST("/nacos/v1/auth/users", audience=CONSOLE),
    POST("/nacos/v3/auth/user"),
    access="administrator",
    response=str,
)
async def create_user(call: Call, asked: NewUser) -> Done:
    """Create a user. Without a role the user has no permissions."""
    password, password_hash = asked.secret
    accounts = call.context.own(AccountService)
    if password_hash:
        command = accounts.build_import_user(asked.user, password_hash)
    else:
        _check_length(call, password)
        command = await accounts.build_create_user(asked.user, password)
    if not asked.keeps_ownership and accounts.known.password_hash(asked.user) is None:
        await call.context.own(Succession).end_ownership(asked.user)
    return await apply(call, command, "create user ok!")


class NewAdministrator(Parameters):
    password: str = text("password", "Password of the administrator (default: a random one).")


@endpoint(
    POST("/nacos/v1/auth/users/admin", audience=CONSOLE),
    POST("/nacos/v3/auth/user/admin"),
    access="open",
    response=Login,
    statuses=(200,),
)
async def create_administrator(call: Call, asked: NewAdministrator) -> Login | Reply:
    """Create the administrator if there is none, and return name and password."""
    accounts = call.context.own(AccountService)
    if call.context.settings.admin_password is not None:
        return _EXISTS  # the leader of a new cluster is about to create it
    password = asked.password or accounts.generate_password()
    try:
        is_open = call.context.authenticator is None
        await apply(call, await accounts.build_create_administrator(password, is_open=is_open), "")
    except AccountRefused, CommandRefused:
        if accounts.known.administrator is None:
            raise
        return _EXISTS
    return Login(ADMINISTRATOR, password)


class NewPassword(Parameters):
    user: str = USER
    password: str = text("newPassword", "New password of the user.", required=ALWAYS)


@endpoint(PUT("/nacos/v1/auth/users", audience=CONSOLE), PUT("/nacos/v3/auth/user"), access="identity", response=str)
async def change_password(call: Call, asked: NewPassword) -> Done:
    """Change the password of a user. Tokens for the old one become invalid.

    Users can change their own password, the administrator can change all.
    """
    context, user = call.context, asked.user
    check_user(context, call.request, user)
    if user == ADMINISTRATOR and context.settings.admin_password is not None:
        text = f"the password of {ADMINISTRATOR} is given by NACOS_CORE_ADMIN_PASSWORD: change it there"
        raise AccountRefused(text)
    _check_length(call, asked.password)
    is_own = user == call.request.user and user != ADMINISTRATOR
    build = (
        context.own(AccountService).build_set_own_password if is_own else context.own(AccountService).build_set_password
    )
    return await apply(call, await build(user, asked.password), "update user ok!")


class OneUser(Parameters):
    user: str = USER


class RemovedUser(OneUser):
    keeps_ownership: bool = _KEEPS_OWNERSHIP


@endpoint(
    DELETE("/nacos/v1/auth/users", audience=CONSOLE),
    DELETE("/nacos/v3/auth/user"),
    access="administrator",
    response=str,
    has_forecast=True,
)
async def remove_user(call: Call, asked: RemovedUser) -> Done:
    """Remove a user. The tokens of the user become invalid. This also succeeds if the user does not exist."""
    accounts = call.context.own(AccountService)
    existed = accounts.known.password_hash(asked.user) is not None
    result = await apply(call, accounts.build_remove_user(asked.user), "delete user ok!")
    if existed and not asked.keeps_ownership and not isinstance(result, Unapplied):
        await end_leftovers(call, asked.user)
    return result


class ListedUsers(List):
    user: str = OPTIONAL_USER


@endpoint(
    GET("/nacos/v1/auth/users", audience=CONSOLE),
    GET("/nacos/v3/auth/user/list"),
    access="reader",
    response=Page,
)
def list_users(call: Call, asked: ListedUsers) -> Page:
    """Return a page of users. Their passwords are empty."""
    users = call.context.state[Accounts].users()
    return asked.cut([Login(user, "") for user in users if asked.includes(user, asked.user)])


class FoundUsers(Parameters):
    part: str = text("username", "Part of the user name.", required=ALWAYS)


@endpoint(
    GET("/nacos/v1/auth/users/search", audience=CONSOLE),
    GET("/nacos/v3/auth/user/search"),
    access="reader",
    response=list[str],
)
def find_users(call: Call, asked: FoundUsers) -> list[str]:
    """Return the names of the users that contain a text."""
    return [user for user in call.context.state[Accounts].users() if asked.part in user]
