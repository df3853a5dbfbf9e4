"""Endpoint that searches the audit log of all members. Nacos has none."""

from collections.abc import Sequence
from typing import Final

import msgspec

from nacos_core.consensus.membership.observations import ClientQuery, Row
from nacos_core.features.audit.entries import AuditEntry, AuditQuery
from nacos_core.features.audit.tasks import AuditLog
from nacos_core.server.call import Call
from nacos_core.server.clients.members import ask_parts
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.numbers import PAGE_SIZE, integer
from nacos_core.server.parameters import Parameters, text

AUDIT_PAGE_SIZE_MAX: Final = 500


TOPIC: Final = "audit"
REACH_TOPIC: Final = "audit-reach"
_LAST_ID: Final = 2**63 - 1
_decode: Final = msgspec.json.Decoder(AuditEntry).decode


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
    action: str = text("action", "Part of the action, such as `config.publish`.", strip=True)
    object: str = text("object", "Part of the object, such as `dev:G:config/a`.", strip=True)


@endpoint(GET("/nacos/v3/auth/audit/list"), access="reader", response=AuditPage)
async def search_audit_log(call: Call, asked: AuditSearch) -> AuditPage:
    """Return changes by users, logins and refusals, the newest first, from all members that respond."""
    count = min(max(asked.page_size, 1), AUDIT_PAGE_SIZE_MAX)
    query = AuditQuery(asked.before, count + 1, asked.user, asked.action, asked.object)
    question = ClientQuery("clients", (TOPIC, msgspec.json.encode(query).decode()))
    rows = await call.context.cluster_query.gather(question, call.note_answers)
    complete_ms = None if call.missing_members else await _ask_reach(call)
    found = sorted((_decode(line) for (line,) in rows), key=lambda each: each.id, reverse=True)
    next_id = found[count - 1].id if len(found) > count else None
    return AuditPage(found[:count], next_id, list(call.missing_members), complete_ms)


async def _ask_reach(call: Call) -> int | None:
    times_ms, missing = await ask_parts(call.context, REACH_TOPIC, None, int)
    return None if missing else max(times_ms.values())


async def tell_reach(logs: Sequence[AuditLog], query: str) -> list[Row]:
    """Return the time since which the entries of this member are complete."""
    lost_ms = max(log.reach.lost_ms for log in logs)
    return [(str(lost_ms and lost_ms + 1),)]


async def find_own(logs: Sequence[AuditLog], query: str) -> list[Row]:
    """Return the entries of this member for a search of any member."""
    asked = msgspec.json.decode(query, type=AuditQuery)
    return [(msgspec.json.encode(each).decode(),) for log in logs for each in await log.find(asked)]
