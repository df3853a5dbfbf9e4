"""Names the services that lose instances by a revocation, in its receipt."""

from collections.abc import Iterable
from typing import Final

import msgspec
import trio

from nacos_core.common.names import Key
from nacos_core.consensus.membership.topics import json_topic_without_question
from nacos_core.domain.accounts import REVOCATIONS
from nacos_core.features.accounts.overlaps import read_label
from nacos_core.features.accounts.tasks.authentication import Authenticator
from nacos_core.features.naming.history import Part
from nacos_core.server.authorization import may_read_all
from nacos_core.server.context import Context
from nacos_core.server.receipts import Draft

ENDANGERED_TOPIC: Final = json_topic_without_question("endangered-services", tuple[list[Key], list[Key]])
"""The services whose heartbeats a member refuses from now on, and those whose connections it has just closed."""

_CLOSING_TAGS: Final = frozenset(("user.remove", "user.disable", "token.remove"))
_JUST_NOW_MS: Final = 3000
_SERVICES_COUNT_MAX: Final = 2000
_NAMED_COUNT_MAX: Final = 20


def list_endangered(context: Context, _: None) -> tuple[list[Key], list[Key]]:
    """Answer ``ENDANGERED_TOPIC``."""
    authenticator, now_ms = context.authenticator, context.wall_clock()
    if not isinstance(authenticator, Authenticator):
        return [], []
    judge = authenticator.accounts.judge
    # The core has no label for a request with a password, nor for the first one with a token.
    latest = sorted(authenticator.uses, key=lambda it: it[3].last_ms)
    logins = {login.user: login for _, _, login, use in latest if use.active_until_ms > now_ms}
    refused: set[Key] = set()
    for (namespace, group, name), user, label, may_write in context.hub.access.list_keepers(now_ms):
        login = read_label(label) if label else logins.get(user)
        if not may_write or (login is not None and judge(login, now_ms).cause):
            refused.add((namespace, group, name))
    found = context.hub.history.departures(now_ms - _JUST_NOW_MS, _SERVICES_COUNT_MAX, only_idle=False)
    closed = {it.service for it in msgspec.json.decode(found, type=Part).events if it.reason == "connection-dropped"}
    return sorted(refused)[:_SERVICES_COUNT_MAX], sorted(closed)


async def warn_of_lost_instances(context: Context, draft: Draft) -> list[str]:
    """Return the warnings of a request that has taken access away."""
    tags = {each.__struct_config__.tag for each in draft.commands}
    if tags.isdisjoint(REVOCATIONS) or not may_read_all(context, draft.request):
        return []
    warnings = []
    with trio.move_on_after(draft.wait_seconds):
        answers = (await context.cluster_query.ask_all(ENDANGERED_TOPIC, None)).by_id.values()
        if names := _name(key for refused, _ in answers for key in refused):
            warnings.append(
                f"instances of {names} will leave, because their heartbeats are refused from now on: restart their "
                "applications with a valid login and the right to write"
            )
        if not tags.isdisjoint(_CLOSING_TAGS) and (names := _name(key for _, closed in answers for key in closed)):
            warnings.append(f"instances of {names} have left, because their connections were closed")
    return warnings


def _name(services: Iterable[Key]) -> str:
    names = sorted({"/".join(key) for key in services})
    rest_count = len(names[_NAMED_COUNT_MAX:])
    return ", ".join(names[:_NAMED_COUNT_MAX]) + (f" and {rest_count} more services" if rest_count else "")
