"""Endpoint that shows how far each member has encrypted its data. Nacos has none."""

from typing import Final

import msgspec

from nacos_core.consensus.membership.topics import JsonAnswer, NoWords, Topic
from nacos_core.features.encryption.tasks import Encryption
from nacos_core.results.cluster import ClusterEncryption, EncryptionStatus, MemberEncryption
from nacos_core.server.call import Call
from nacos_core.server.context import Context
from nacos_core.server.endpoint import GET, endpoint

TOPIC: Final = Topic(NoWords("clients", "encryption", ""), JsonAnswer(EncryptionStatus))
"""Members without a key file give no answer."""
_BEHIND: Final = "its key is an old key of another member: give all members the new key file"


@endpoint(GET("/nacos/v3/admin/core/encryption"), access="reader", response=ClusterEncryption)
async def get_encryption(call: Call) -> ClusterEncryption:
    """Return for each member the ids of its data keys, and how many files still have an old key or none."""
    context = call.context
    answers = await context.cluster_query.ask_all(TOPIC, None)
    responding = [node_id for node_id in answers.addresses if not answers.is_silent(node_id)]
    found = dict.fromkeys(responding, EncryptionStatus("off")) | answers.by_id
    replaced = {key.id for each in found.values() for key in each.keys[1:]}
    for node_id, status in found.items():
        if not status.problem and any(key.id in replaced for key in status.keys[:1]):
            found[node_id] = msgspec.structs.replace(status, problem=_BEHIND)
    members = [
        MemberEncryption(each.node_id, each.address, found.get(each.node_id, EncryptionStatus("unknown")))
        for each in sorted(context.cluster.members(), key=lambda each: each.address)
    ]
    is_complete = all(each.status.state == "encrypted" and not each.status.problem for each in members)
    return ClusterEncryption(is_complete and bool(members), members)


async def find_status(context: Context) -> EncryptionStatus:
    """Return the status of this node. Read the key file first, so that a replaced key is never confirmed."""
    if Encryption not in context.objects:
        return EncryptionStatus("off")
    encryption = context.own(Encryption)
    await encryption.reload()
    return encryption.status
