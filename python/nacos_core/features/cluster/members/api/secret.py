"""Endpoints for a change of the cluster secret. Nacos has none."""

from typing import Final

from nacos_core.common.wording import Parameter
from nacos_core.errors import InvalidParameter, NotReady
from nacos_core.features.cluster.members.secret_status import RETIRE_TOPIC, collect_secrets
from nacos_core.results.cluster import ClusterSecrets
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, POST, endpoint
from nacos_core.server.parameters import Parameters, flag

_PATH: Final = "/nacos/v3/admin/core/cluster/secret"


# Not for readers: an id would confirm a guess of the secret, which gives all rights.
@endpoint(GET(_PATH), access="administrator", response=ClusterSecrets)
async def get_cluster_secrets(call: Call) -> ClusterSecrets:
    """Return the ids of the cluster secrets that each member accepts."""
    return await collect_secrets(call.context.cluster_query)


class SecretRetirement(Parameters):
    force: bool = flag("force", "Also if that cuts off members which lack the new secret.")


@endpoint(POST(f"{_PATH}/retire"), access="administrator", response=ClusterSecrets)
async def retire_cluster_secret(call: Call, asked: SecretRetirement) -> ClusterSecrets:
    """End the old cluster secret on all members, and return the state before that. It needs no leader."""
    query = call.context.cluster_query
    found = await collect_secrets(query)
    old_ids, lacking = sorted({each.old_secret for each in found.members} - {""}), ", ".join(found.lacking)
    if not old_ids:
        return found
    if lacking and not asked.force:
        raise InvalidParameter(
            t"this would cut off {lacking}: start each with the new cluster secret first. "
            t"After a leak, use {Parameter('force', True)}"
        )
    if any(
        each.node_id == call.context.cluster.node_id and each.address in found.lacking
        for each in call.context.cluster.members()
    ):
        # The others would close its connections before they answer.
        ready = ", ".join(each.address for each in found.members if each.address not in found.lacking)
        raise InvalidParameter(f"this member lacks the new cluster secret: ask one that has it ({ready})")
    stored = (await query.ask_all(RETIRE_TOPIC, old_ids)).by_address
    call.context.note(
        call.request, "cluster.secret.retire", f"cluster secret {', '.join(old_ids)}", lacking and f"cut off {lacking}"
    )
    staying = (each.address for each in found.members if each.address not in found.lacking)
    if failed := ", ".join(each for each in staying if not stored.get(each)):
        raise NotReady(f"the end of the old cluster secret is not confirmed by {failed}: restart each without it")
    return found
