"""Endpoints of the console for the instances of a service, and for the question why an instance is still listed."""

import hashlib
from typing import Literal

import msgspec

from nacos_core.common.names import Key
from nacos_core.consensus.distro.departures import Reason
from nacos_core.consensus.membership.client_topics import REGISTRATIONS, InstancePlace
from nacos_core.consensus.membership.observations import Row
from nacos_core.domain.naming.model import DEFAULT_CLUSTER
from nacos_core.features.naming.api.parameters import CLUSTER, IP, PORT, SERVICE, Hosts
from nacos_core.server.call import Call, Deferred
from nacos_core.server.clients.details import IN_PROCESS, Registration, find_registrations
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.parameters import Parameters, text
from nacos_core.server.responses import Reply


class InstanceList(msgspec.Struct):
    """All instances of a service."""

    digest: str
    instances: Hosts | None
    """None: the list still has the digest of the request."""


class KnownList(Parameters):
    service: Key = SERVICE
    digest: str = text("digest", "Digest of the last response: omit the instances if nothing has changed.")


@endpoint(GET("/nacos/v3/console/ns/instance/all"), access="permission", response=InstanceList)
def list_all_instances(call: Call, asked: KnownList) -> Reply:
    """Return all instances of a service, unless they are unchanged."""
    instances = call.context.hub.naming.all_instances(*asked.service)
    digest = hashlib.blake2b(instances, digest_size=12).hexdigest()
    shown = b"null" if digest == asked.digest else instances
    # The list may have megabytes, so it is not decoded.
    return call.style.success(msgspec.Raw(b'{"digest":"%s","instances":%s}' % (digest.encode(), shown)))


class InstanceRegistration(msgspec.Struct, rename="camel", kw_only=True):
    """A client that registered an instance, and how long the instance stays because of it."""

    kind: Literal["connection", "beats", "persistent", "process"]
    """The instance stays while its client is connected, while it sends beats, until it is removed, or as long as the
    program runs that contains the node."""
    client_id: str
    client_address: str
    """Empty: unknown."""
    version: str
    app_name: str
    node_id: str
    """The member that the client talks to. Empty for persistent instances, which all members have."""
    node_address: str
    state: Literal["present", "adopted", "departed", "stale", "replaced"]
    """``adopted``: another member received its beats, or this one before its restart, and none has arrived since.
    ``departed``: its member is gone, and the instance is kept for a grace period. ``stale``: the same, but without an
    end, because this node sees no majority. ``replaced``: the instance was registered again since."""
    departure: str
    """Why its member is gone: down, left, superseded (it was restarted), not a member or site unreachable."""
    registered_time: int | None = None
    """Time in ms."""
    heard_ms_ago: int | None = None
    """Age of its last message or beat; for ``adopted``, time since the takeover."""
    unhealthy_in_ms: int | None = None
    """When the instance becomes unhealthy without another beat. Negative: it is."""
    removed_in_ms: int | None = None
    """When the instance disappears unless its client returns; None: it stays, or that depends on other events."""


class ExplainedInstance(Parameters):
    service: Key = SERVICE
    ip: str = IP
    port: int = PORT
    cluster: str = CLUSTER


@endpoint(GET("/nacos/v3/console/ns/instance/registrations"), access="permission", response=list[InstanceRegistration])
def explain_instance(call: Call, asked: ExplainedInstance) -> list[InstanceRegistration] | Deferred:
    """Return who registered an instance, and why and until when it is listed. The newest registration is the first."""
    place = (asked.ip, asked.port, asked.cluster or DEFAULT_CLUSTER)
    found = find_registrations(call.context.hub, asked.service, place)
    instance = InstancePlace(*asked.service, asked.ip, str(asked.port), place[2])
    own_id = call.context.cluster.node_id

    def show(others: dict[str, list[Row]]) -> list[InstanceRegistration]:
        details = others | {own_id: call.context.clients.list_registrations(instance)}
        known = {(node_id, row[0]): row for node_id, rows in details.items() for row in rows}
        shown = [_explain(call, each, known) for each in found]
        return sorted(shown, key=lambda each: each.registered_time or 0, reverse=True)

    async def ask_others() -> list[InstanceRegistration]:
        return show((await call.ask_others(REGISTRATIONS, instance)).by_id)

    if any(each.record is not None and each.record.node_id != own_id for each in found):
        return call.start(ask_others)
    return show({})


def _explain(call: Call, found: Registration, known: dict[tuple[str, str], Row]) -> InstanceRegistration:
    client_id, record = found
    shown = InstanceRegistration(
        kind="persistent",
        client_id=client_id,
        client_address="",
        version="",
        app_name="",
        node_id="",
        node_address="",
        state="present",
        departure="",
    )
    if record is None:
        return shown
    shown.kind = "beats" if record.kind == "address" else "process" if client_id == IN_PROCESS else "connection"
    shown.node_id = record.node_id
    shown.node_address = {each.node_id: each.address for each in call.context.cluster.members()}.get(record.node_id, "")
    shown.registered_time = record.published_ms
    owners = {(each.node_id, each.incarnation): each for each in call.context.distro.consistency().owners}
    owner = owners.get((record.node_id, record.incarnation))
    if owner is not None and owner.gone is not None:
        shown.departure = owner.gone
        shown.state = "stale" if owner.is_stale else "departed"
        if owner.drops_in_ms is not None and (shown.kind != "beats" or owner.gone == Reason.SITE.value):
            shown.removed_in_ms = owner.drops_in_ms
    elif row := known.get((record.node_id, record.publisher)):
        _, shown.client_id, heard, is_adopted, unhealthy, removed, ip, port, shown.version, shown.app_name = row
        shown.client_address = f"{ip}:{port}" if ip else ""
        now = call.context.wall_clock()
        shown.heard_ms_ago = now - int(heard) if heard else None
        shown.unhealthy_in_ms = int(unhealthy) - now if unhealthy else None
        shown.removed_in_ms = int(removed) - now if removed else None
        shown.state = "adopted" if is_adopted else "present"
    if shown.kind == "beats":
        shown.client_address = record.publisher
    if record.hidden == record.instances:
        shown.state = "replaced"
    return shown
