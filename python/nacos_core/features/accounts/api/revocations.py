"""Names the members that have not applied a revocation, in its receipt."""

from typing import Final

import trio

from nacos_core import limits
from nacos_core.consensus.membership.topics import json_topic
from nacos_core.domain.accounts import REVOCATIONS
from nacos_core.server.feature import Host
from nacos_core.server.receipts import Draft

APPLIED_TOPIC: Final = json_topic("has-applied", int, bool)

_WAIT_SECONDS: Final = limits.OBSERVE_SECONDS / 2
"""A write does not wait for a standby site, which needs some time for it."""
_TAGS: Final = REVOCATIONS - {"user.rotate"}


async def tell_applied(host: Host, index: int) -> bool:
    """Answer ``APPLIED_TOPIC``."""
    with trio.move_on_after(_WAIT_SECONDS):
        await host.raft.wait_applied(lambda: host.raft.applied_index >= index)
    return host.raft.applied_index >= index


async def warn_of_unreached(host: Host, draft: Draft) -> list[str]:
    """Return a warning if a request has taken access away, and a member may not know that."""
    if not any(each.__struct_config__.tag in _TAGS for each in draft.commands):
        return []
    answers = await host.context.cluster_query.ask_others(APPLIED_TOPIC, host.raft.applied_index)
    behind = sorted([*answers.silent, *(address for address, has in answers.by_address.items() if not has)])
    if not behind:
        return []
    return [
        f"{', '.join(behind)} may still accept what was revoked: a member refuses it only after it has caught up "
        "with the leader. If it cannot, keep it stopped"
    ]
