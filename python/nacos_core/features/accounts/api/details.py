"""Endpoints that disable users, limit roles to networks, and show both with the last uses. Nacos has none."""

from typing import Final

from nacos_core.consensus.membership.topics import json_topic_without_question
from nacos_core.features.accounts import rules
from nacos_core.features.accounts.api.parameters import ROLE, Done, apply
from nacos_core.features.accounts.api.users import OneUser
from nacos_core.features.accounts.commands import DisableUser, EnableUser, LimitRole
from nacos_core.features.accounts.state import Accounts
from nacos_core.results.accounts import AccountDetails
from nacos_core.server.call import Call
from nacos_core.server.context import Context
from nacos_core.server.endpoint import GET, POST, PUT, endpoint
from nacos_core.server.parameters import ALWAYS, Parameters, text

TOPIC: Final = json_topic_without_question("last-use", dict[str, int])


@endpoint(POST("/nacos/v3/auth/user/disable"), access="administrator", response=str, has_forecast=True)
async def disable_user(call: Call, asked: OneUser) -> Done:
    """Refuse the logins and tokens of a user, and close its connections. One administrator must remain."""
    return await apply(call, DisableUser(asked.user), "disable user ok!")


@endpoint(POST("/nacos/v3/auth/user/enable"), access="administrator", response=str, has_forecast=True)
async def enable_user(call: Call, asked: OneUser) -> Done:
    """Accept a disabled user again."""
    return await apply(call, EnableUser(asked.user), "enable user ok!")


class LimitedRole(Parameters):
    role: str = ROLE
    networks: str = text("networks", "Networks such as 10.0.0.0/8, separated by commas, or `any`.", required=ALWAYS)


@endpoint(PUT("/nacos/v3/auth/role/networks"), access="administrator", response=str)
async def limit_role(call: Call, asked: LimitedRole) -> Done:
    """Let the permissions of a role hold only in some networks."""
    rules.check_role_changeable(asked.role)
    return await apply(call, LimitRole(asked.role, rules.read_networks(asked.networks)), "limit role ok!")


@endpoint(GET("/nacos/v3/auth/details"), access="reader", response=AccountDetails)
async def get_account_details(call: Call) -> AccountDetails:
    """Return the last use of users and access tokens on any member, the disabled users, and the networks of roles."""
    answers = await call.context.cluster_query.ask_all(TOPIC, None)
    uses = dict(sorted(each for part in answers.by_address.values() for each in part.items()))  # the latest one stays
    accounts = call.context.state[Accounts]
    return AccountDetails(
        {user: uses[user] for user in accounts.users() if user in uses},
        {token.name: uses[token.user] for token in accounts.tokens if token.user in uses},
        sorted(accounts.disabled),
        {role: networks.split(",") for role, networks in accounts.role_networks().items()},
        answers.missing,
    )


def list_own_uses(context: Context, _: None) -> dict[str, int]:
    """Return the last uses on this member."""
    return context.hub.access.last_uses(context.wall_clock())
