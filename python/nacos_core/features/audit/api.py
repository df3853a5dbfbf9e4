"""Endpoint that searches the audit log of all members. Nacos has none."""

from collections.abc import Sequence
from typing import Final

import msgspec

from nacos_core.consensus.membership.topics import JsonLines, JsonQuestion, Topic, json_topic_without_question
from nacos_core.features.audit.entries import AuditEntry, AuditQuery
from nacos_core.features.audit.tasks import AuditLog
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.numbers import PAGE_SIZE, integer
from nacos_core.server.parameters import Parameters, text

AUDIT_PAGE_SIZE_MAX: Final = 500

TOPIC: Final = Topic(JsonQuestion("audit", AuditQuery), JsonLines(AuditEntry), is_own_early=True)
REACH_TOPIC: Final = json_topic_without_question("audit-reach", int)
_LAST_ID: Final = 2**63 - 1


class AuditPage(msgspec.Struct, rename="camel"):
    """Entries of the audit log, the newest first."""

    entries: list[AuditEntry]
    next: int | None
    """``before`` for the next page; None at the end."""
    missing_members: list[str]
    """Addresses of the members that did not answer. Their entries are missing."""
    complete_since: int | None
    """No later entry was deleted; 0 if none was. Null: a member is silent, or too old to say."""


class AuditSearch(Parameters):
    before: int = integer("before", "Only entries with a lower id (default: all).", default=_LAST_ID)
    page_size: int = PAGE_SIZE
    user: str = text("username", "Part of the user name.", strip=True)
    action: str = text("action", "Part of the action, such as `config.publish`, or several with commas.", strip=True)
    object: str = text("object", "Part of the object, such as `dev:G:config/a`, or the id of a change.", strip=True)


@endpoint(GET("/nacos/v3/auth/audit/list"), access="reader", response=AuditPage)
async def search_audit_log(call: Call, asked: AuditSearch) -> AuditPage:
    """Return changes by users, logins and refusals, the newest first, from all members that respond."""
    count = min(max(asked.page_size, 1), AUDIT_PAGE_SIZE_MAX)
    query = AuditQuery(asked.before, count + 1, asked.user, asked.action, asked.object)
    answers = await call.ask_all(TOPIC, query)
    complete_ms = None if call.missing_members else await _ask_reach(call)
    found = sorted(answers.joined(), key=lambda each: each.id, reverse=True)
    next_id = found[count - 1].id if len(found) > count else None
    return AuditPage(found[:count], next_id, list(call.missing_members), complete_ms)


async def _ask_reach(call: Call) -> int | None:
    times_ms = await call.context.cluster_query.ask_all(REACH_TOPIC, None)
    return None if times_ms.missing else max(times_ms.by_address.values())


def tell_reach(logs: Sequence[AuditLog], _: None) -> int:
    """Return the time since which the entries of this member are complete; 0 if none was deleted."""
    lost_ms = max(log.reach.lost_ms for log in logs)
    return lost_ms + 1 if lost_ms else 0


async def find_own(logs: Sequence[AuditLog], query: AuditQuery) -> list[AuditEntry]:
    """Return the entries of this member for a search of any member."""
    return [each for log in logs for each in await log.find(query)]
