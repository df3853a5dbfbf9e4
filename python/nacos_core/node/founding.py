"""The first start of a node, and whether the identity in a data folder fits its log."""

from nacos_core._core import Log
from nacos_core.common.wording import Parameter, action
from nacos_core.consensus.membership.settings import ClusterSettings, check_common_password
from nacos_core.consensus.raft.configuration import Configuration, Member
from nacos_core.consensus.raft.machine import bootstrap
from nacos_core.consensus.raft.replica import Replica
from nacos_core.errors import FolderDamaged, StartError
from nacos_core.replication.versions import VERSION
from nacos_core.settings import Settings
from nacos_core.system.identity import IDENTITY_FILE, Identity, remember
from nacos_core.system.services import RandomBytes
from nacos_core.system.storage import Storage


def found_cluster(
    log: Log,
    identity: Identity,
    address: str,
    settings: Settings,
    cluster: ClusterSettings | None,
    random_bytes: RandomBytes,
) -> None:
    """Write the first configuration into a log without entries, unless the cluster is formed with other nodes.

    The log may already have a term: an earlier first start was killed between its two syncs.
    """
    if identity.peers:  # a member that heals itself
        return
    if cluster is not None and cluster.listed:
        check_common_password(settings)
    if cluster is not None and (cluster.listed or cluster.join or cluster.site):  # another site may seek it
        return
    node_id = identity.node_id
    if cluster is None:
        member = Member(node_id, address, 0)
    else:
        member = Member(node_id, cluster.own.name, cluster.own.peer_port)
    bootstrap(log, Configuration.make(random_bytes(8).hex(), [member], VERSION))


def check_single_node_id(storage: Storage, identity: Identity, configuration: Configuration | None) -> None:
    """Raise StartError if the log of a single node does not know its id. The node would never lead."""
    if configuration is not None and configuration.find(identity.node_id) is None:
        (own_id,) = configuration.node_ids
        raise StartError(
            f"{storage.place / IDENTITY_FILE} names node {identity.node_id}, but the log belongs to node {own_id}: "
            f"the file is damaged or from another folder. Set node_id in it to {own_id}"
        )


def check_member_id(storage: Storage, identity: Identity, address: str, configuration: Configuration | None) -> None:
    """Raise FolderDamaged if the identity is that of a member which this one has replaced. It would never get ready."""
    if configuration is None or not identity.has_joined or configuration.find(identity.node_id) is not None:
        return
    if (own := configuration.at(address)) is not None:
        raise FolderDamaged(
            f"{storage.place / IDENTITY_FILE} names node {identity.node_id}, but the log belongs to node {own.node_id}"
        )


def check_site(identity: Identity, cluster: ClusterSettings, configuration: Configuration | None) -> None:
    """Raise StartError if the settings would move a member into another site. Its log decides the site."""
    if configuration is None or not cluster.site or configuration.find(identity.node_id) is None:
        return
    remedy = t"To move it, run {action('cluster remove')}, and start it with an empty data folder"
    if (known := configuration.site_of(identity.node_id)) not in ("", cluster.site):
        raise StartError(
            t"this member is in the site {known}, not in {cluster.site!r}: correct {Parameter('site')}. {remedy}"
        )
    if not known and cluster.is_standby and len(configuration.members) > 1:
        raise StartError(
            t"this node is a member with a vote, and {Parameter('standby', True)} is for new members. {remedy}"
        )


def check_incarnation(storage: Storage, identity: Identity, replica: Replica) -> None:
    """Refuse a start whose number the applied log has already seen, because its writes would count as duplicates.

    Raises:
        StartError: the file was older than the log. The next start succeeds.
    """
    if known := replica.find_used_incarnation():
        remember(storage, identity, incarnation=known)
        raise StartError(
            f"{storage.place / IDENTITY_FILE} was older than the log, so no write of this node would have been "
            "applied. The file is corrected, and no data is lost: start the node again"
        )
