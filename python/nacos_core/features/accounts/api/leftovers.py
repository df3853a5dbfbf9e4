"""The steps after the removal of a user or an access token, so that a namesake inherits nothing."""

from nacos_core.features.accounts.commands import UnbindRole
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.accounts.succession import Succession
from nacos_core.server.call import Call


async def end_leftovers(call: Call, user: str) -> None:
    """End the ownership and the authorship of a removed user, and delete the unused role of its name."""
    context = call.context
    is_of_group = any(role == user for _, role in context.settings.group_roles)
    if context.state[Accounts].is_unheld(user) and not is_of_group:
        await context.writes.apply(UnbindRole(user, ""), call.request)
    await context.own(Succession).end_ownership(user)
    await context.own(Succession).end_authorship(user)
