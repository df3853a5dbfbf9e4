"""The state of a change of the cluster secret, from the answers of all members."""

from typing import Final

import msgspec

from nacos_core.common.wording import Message, action
from nacos_core.consensus.membership.answers import Asker
from nacos_core.consensus.membership.topics import json_topic, json_topic_without_question
from nacos_core.results.access import HardeningStep
from nacos_core.results.cluster import ClusterSecrets, MemberSecret

STATUS_TOPIC: Final = json_topic_without_question("cluster-secret", MemberSecret)
RETIRE_TOPIC: Final = json_topic("cluster-secret-retire", list[str], bool)
"""The ids of old secrets, and whether the member has stored their end."""


async def collect_secrets(asker: Asker) -> ClusterSecrets:
    """Ask all members. The newest secret is the most frequent one among those that no member calls old."""
    answers = await asker.ask_all(STATUS_TOPIC, None)
    members = [
        msgspec.structs.replace(answers.by_id.get(node_id, MemberSecret("")), address=address)
        for node_id, address in sorted(answers.addresses.items(), key=lambda each: each[1])
    ]
    ids, old_ids = [each.secret for each in answers.by_id.values()], {each.old_secret for each in members}
    newest = max(ids, key=lambda each: (each not in old_ids, ids.count(each)))
    return ClusterSecrets(members, [each.address for each in members if each.secret != newest])


def judge_overlap(found: ClusterSecrets) -> HardeningStep:
    """Return the line of ``doctor --security``."""
    if accepting := ", ".join(each.address for each in found.members if each.old_secret):
        first = f"start {', '.join(found.lacking)} with the new one, then " if found.lacking else ""
        retire = action("cluster secret retire")
        text: Message = t"the old secret is still accepted by {accepting}: {first}run {retire}"
    elif found.lacking:
        text = f"unknown: no answer from {', '.join(found.lacking)}"
    else:
        text = ""
    return HardeningStep.of("cluster-secret", text or "no member accepts an old one", is_done=not text)
