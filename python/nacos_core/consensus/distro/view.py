"""Consistency report for operators: members, owners, and why a publisher is still listed."""

from collections.abc import Mapping
from math import isinf

import msgspec

from nacos_core.consensus.distro.departures import Absence, Reason
from nacos_core.consensus.distro.machine import Machine
from nacos_core.consensus.distro.members import Member
from nacos_core.consensus.distro.records import Owner, Publisher


class MemberView(msgspec.Struct, frozen=True, rename="camel"):
    """Another node, as this node sees it."""

    node_id: str
    state: str
    """UP, SUSPICIOUS or DOWN."""
    incarnation: int = msgspec.field(name="boot")
    status: str | None
    """``starting`` or ``serving``; None: no heartbeat yet, or it has left."""
    is_linked: bool
    heard_ms_ago: int | None
    """None: no message yet."""
    verified_revision: int
    """It has confirmed this node's records up to this revision."""
    sent_bytes: int
    """Size of all registration messages sent to it since this node started."""
    via: tuple[str, ...] = ()
    """The members that relay messages to it, because the link is broken."""


class OwnerView(msgspec.Struct, frozen=True, rename="camel"):
    """One incarnation of a node, and the state of its records here."""

    node_id: str
    incarnation: int = msgspec.field(name="boot")
    is_own: bool
    records: int
    instances: int
    digest: str
    revision: int
    lag: int
    """Number of the owner's revisions that have not arrived here yet."""
    is_verified: bool | None
    """Whether the last comparison found no difference; None: there was none."""
    verified_ms_ago: int | None
    repairs: int
    repaired_records: int
    gone: str | None
    """Why the owner has departed; None: it is present."""
    gone_ms: int | None
    drops_in_ms: int | None
    """When its connections are dropped; None: not unless something changes."""
    is_stale: bool
    """The owner has departed, and its records are kept because this node sees no majority."""


class Consistency(msgspec.Struct, frozen=True, rename="camel"):
    """The consistency report of one node."""

    node_id: str
    incarnation: int = msgspec.field(name="boot")
    is_serving: bool
    reason: str
    """Why it serves clients, or does not yet."""
    sees_majority: bool
    responsible: list[str]
    """Nodes that share the responsibility for addresses."""
    members: list[MemberView]
    owners: list[OwnerView] = msgspec.field(name="holders")
    is_current: bool = True
    """Whether it sees a majority and has caught up with it. Only then do instances expire."""


class PublisherView(msgspec.Struct, frozen=True, rename="camel"):
    """A client that publishes instances of a service."""

    node_id: str
    incarnation: int = msgspec.field(name="boot")
    kind: str
    """``connection`` or ``address``."""
    publisher: str
    """The number of the connection, or ip:port."""
    epoch: int
    revision: int
    published_ms: int | None
    last_beat_ms: int | None
    """None: it sends no beats, or sends them to another node."""
    instances: int
    hidden: int
    """Number of its instances that are not listed because another client has published them since."""
    is_stale: bool
    why: str
    """Why it is still listed."""


def consistency(machine: Machine, now: float, sent_bytes: Mapping[str, int]) -> Consistency:
    """Return the current report. ``now`` is in seconds; ``sent_bytes`` is by member."""
    return Consistency(
        node_id=machine.node_id,
        incarnation=machine.incarnation,
        is_serving=machine.is_serving,
        reason=machine.loading.reason,
        sees_majority=machine.members.majority_since is not None,
        responsible=machine.members.responsible() or [machine.node_id],
        members=[_member(member, now, sent_bytes.get(member.node_id, 0)) for member in machine.members.others],
        owners=[_owner(machine, owner, now) for owner in machine.records.owners()],
        is_current=machine.is_current,
    )


def publisher(machine: Machine, found: Publisher, now: float) -> PublisherView:
    """Return one publisher of a service and why it is listed. ``now`` is in seconds."""
    absence = machine.departures.absence(found.node_id, found.incarnation)
    return PublisherView(
        node_id=found.node_id,
        incarnation=found.incarnation,
        kind=found.kind,
        publisher=found.publisher,
        epoch=found.epoch,
        revision=found.revision,
        published_ms=found.published_ms,
        last_beat_ms=found.last_beat_ms,
        instances=found.instances,
        hidden=found.hidden,
        is_stale=absence is not None and isinf(machine.departures.ends_at(absence)),
        why=_why(machine, found, absence, now),
    )


def _why(machine: Machine, found: Publisher, absence: Absence | None, now: float) -> str:
    is_connection = found.kind == "connection"
    if (found.node_id, found.incarnation) == (machine.node_id, machine.incarnation):
        if not machine.is_current:
            return "this node holds it, and nothing expires until it has caught up with a majority of the voters"
        return "its connection to this node is open" if is_connection else "this node hears its beats"
    if absence is None:
        liveness = machine.members.find(found.node_id)
        state = liveness.liveness.value if liveness is not None else "unknown"
        return f"node {found.node_id} holds it and is {state}"
    gone = f"node {found.node_id} is gone ({absence.reason.value}) since {_ms(now - absence.since)} ms"
    ends_at = machine.departures.ends_at(absence)
    if isinf(ends_at):
        return f"{gone}, and nothing is dropped as long as this node does not see a majority of the voters"
    if is_connection or absence.reason is Reason.SITE:
        return f"{gone}; it is dropped in {max(0, _ms(ends_at - now))} ms unless its client is heard of"
    return f"{gone}; the node that is responsible now adopts it and waits for its beats"


def _member(member: Member, now: float, sent_bytes: int) -> MemberView:
    return MemberView(
        node_id=member.node_id,
        state=member.liveness.value,
        incarnation=member.incarnation,
        status=member.status,
        is_linked=member.is_linked,
        heard_ms_ago=_ms(member.silent_seconds(now)) if member.incarnation else None,
        verified_revision=member.verified_revision,
        sent_bytes=sent_bytes,
        via=member.detour,
    )


def _owner(machine: Machine, owner: Owner, now: float) -> OwnerView:
    is_own = (owner.node_id, owner.incarnation) == (machine.node_id, machine.incarnation)
    member = machine.members.find(owner.node_id)
    announced = member.revision if member is not None and member.incarnation == owner.incarnation else 0
    checked = machine.repairs.checked(owner.node_id)
    checked_at = checked.at if checked.incarnation == owner.incarnation else None
    absence = None if is_own else machine.departures.absence(owner.node_id, owner.incarnation)
    ends_at = None if absence is None else machine.departures.ends_at(absence)
    return OwnerView(
        node_id=owner.node_id,
        incarnation=owner.incarnation,
        is_own=is_own,
        records=owner.records,
        instances=owner.instances,
        digest=owner.digest.hex(),
        revision=owner.revision,
        lag=max(0, announced - owner.revision),
        is_verified=None if checked_at is None else checked.is_equal,
        verified_ms_ago=None if checked_at is None else _ms(now - checked_at),
        repairs=checked.repairs,
        repaired_records=checked.repaired_records,
        gone=None if absence is None else absence.reason.value,
        gone_ms=None if absence is None else _ms(now - absence.since),
        drops_in_ms=None if ends_at is None or isinf(ends_at) else max(0, _ms(ends_at - now)),
        is_stale=ends_at is not None and isinf(ends_at),
    )


def _ms(seconds: float) -> int:
    return round(seconds * 1000)
