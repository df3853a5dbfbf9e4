"""The replication rules of one node: dispatches each event to the responsible part."""

import math
from collections.abc import Callable, Sequence
from typing import Final

from nacos_core.consensus.distro.catch_up import CatchUp
from nacos_core.consensus.distro.departures import SILENT_GRACE_PERIODS_COUNT, DepartedOwners
from nacos_core.consensus.distro.effects import Effect, ListsChanged, MemberChanged, RouteChanged, Save, Send, Serve
from nacos_core.consensus.distro.events import (
    Event,
    Linked,
    MembersListed,
    OwnChanges,
    PageCame,
    PageRefused,
    PeersStopped,
    Received,
    Receiving,
    Refusing,
    Stopping,
    Tick,
    Unlinked,
)
from nacos_core.consensus.distro.far_site import FarSite
from nacos_core.consensus.distro.forwarding import Forward
from nacos_core.consensus.distro.loading import Loading
from nacos_core.consensus.distro.members import Liveness, Member, Members
from nacos_core.consensus.distro.messages import (
    Changes,
    Digests,
    DigestsWanted,
    DirectMessage,
    DistroMessage,
    Heartbeat,
    Leaving,
    Load,
    Page,
    RecordsSent,
    RecordsWanted,
    Relayed,
    Status,
    Verified,
    Verify,
    Versions,
    VersionsWanted,
)
from nacos_core.consensus.distro.records import Records
from nacos_core.consensus.distro.repairs import Repairs
from nacos_core.consensus.distro.timing import Timing
from nacos_core.limits import DISTRO_BATCH_BYTES_MAX

FORWARD_AGE_MS_MAX: Final = 900
"""Older forwarded requests are refused, because their sender may have given up and handled them itself.

The difference to ``FORWARD_SECONDS`` allows for the drift of both clocks between two heartbeats, with a large reserve.
"""
_FOREVER_MS: Final = 2**63


class Machine:
    """The state machine of one node.

    ``step`` is the only method that changes it. It changes records directly and returns all other actions as effects.

    Args:
        incarnation: increases with each start of the node.
        records: the records of this node. Only this machine may change the copies of other nodes' records.
        wall_clock: milliseconds, passed to the core; the rules here do not use it.
        changes_bytes_max: size of a batch of this node's changes.
    """

    def __init__(
        self,
        *,
        node_id: str,
        incarnation: int,
        records: Records,
        wall_clock: Callable[[], int],
        timing: Timing | None = None,
        changes_bytes_max: int = DISTRO_BATCH_BYTES_MAX,
    ) -> None:
        self.node_id = node_id
        self.incarnation = incarnation
        self.timing = timing = timing or Timing()
        self.records = records
        """Read-only for others, like the next six."""
        records.set_pause_grace(_milliseconds(SILENT_GRACE_PERIODS_COUNT * timing.connection_grace_seconds))
        self._wall_clock = wall_clock
        self._changes_bytes_max = changes_bytes_max
        self.members = Members(node_id, timing)
        self.repairs = Repairs(records, timing)
        self.far_site = FarSite(records, self.members, self.repairs, timing)
        self.departures = DepartedOwners(
            node_id=node_id,
            incarnation=incarnation,
            records=records,
            members=self.members,
            far_site=self.far_site,
            timing=timing,
        )
        self.loading = Loading(records, self.members, self.repairs, timing)
        self.catch_up = CatchUp(self.members, self.repairs, timing)
        self._effects: list[Effect] = []
        self._postponed: dict[str, RecordsWanted] = {}
        """By member: its last request for records, which waits until overdue records have been removed."""
        self._is_reported_current = True
        self._is_refusing = False
        self._responsible: list[str] | None = None
        self._is_stopping = False
        self._now = 0.0
        """Time of the current step."""
        self._stepped_at: float | None = None
        self._beat_at = -math.inf
        self._verify_at = -math.inf
        self._gathers_until = -math.inf
        self._has_gathered = False
        self._is_owner_check_due = False

    @property
    def deadline(self) -> float:
        """When the next ``Tick`` is due; seconds on the clock of ``now``."""
        if self._is_stopping or not self.members.is_listed:
            return math.inf
        return min(self.tick_at, self._gathers_until if self._has_gathered else math.inf)

    @property
    def tick_at(self) -> float:
        """Before this time, ``OwnChanges`` does all that is due at the ``deadline``, and costs less than a ``Tick``."""
        return min(self._beat_at, self._verify_at, self.loading.deadline)

    @property
    def has_gathered(self) -> bool:
        """Whether own changes will be sent at the ``deadline``, so that further ones need no event."""
        return self._has_gathered

    @property
    def is_serving(self) -> bool:
        """Whether clients may be served and subscribers notified."""
        return self.loading.is_serving

    @property
    def is_current(self) -> bool:
        """Whether this node has loaded, sees a majority and has caught up with it. Only then do instances expire."""
        return self.is_serving and self.catch_up.is_current

    @property
    def sees_all(self) -> bool:
        """Whether this node knows all records of the cluster: it has loaded, and all members are up and have loaded."""
        others = self.members.others
        return self.is_current and all(each.liveness is Liveness.UP and each.is_serving for each in others)

    def step(self, event: Event, now: float) -> list[Effect]:
        """Handle one event and return the resulting effects. ``now`` is in seconds and must never decrease.

        Raises:
            ValueError: a message is invalid; nothing of it was applied. Other effects of this step are returned by the
                next one.
        """
        self._now = now
        self._notice_standstill(now)
        self._handle_event(event, now)
        effects, self._effects = self._effects, []
        return effects

    def page(self, request: Load) -> Page | None:
        """Return a page of records for a node that loads, or None if this node has not loaded itself.

        Raises:
            ValueError: the cursor is invalid.
        """
        if not self.is_serving:
            return None
        return Page(*self.records.load(request.after, DISTRO_BATCH_BYTES_MAX))

    def forward(self, to: str, request: bytes, remote_ip: str, now: float) -> Forward | None:
        """Return the request to forward to a member, or None if its clock is not known yet."""
        member = self.members.find(to)
        if member is None or member.status is None:
            return None
        return Forward(request, remote_ip, member.incarnation, member.clock_ms(now))

    def is_late(self, request: Forward, now: float) -> bool:
        """Return whether a forwarded request has expired: its sender may have given it up, so it must not be handled.

        The sender's clock is not used. The sender estimates this node's clock from this node's last heartbeat and the
        time since it arrived, as receivers of RTCP reports do (RFC 3550, section 6.4.1). The estimate is a lower bound,
        so a request is never younger than it appears, regardless of the network delay.
        """
        return request.incarnation != self.incarnation or _milliseconds(now) - request.forwarded_ms > FORWARD_AGE_MS_MAX

    def _notice_standstill(self, now: float) -> None:
        # Heartbeats are sent every second, so a longer gap means that this process was paused. Messages received
        # meanwhile are still unread, and no member may be considered dead because of them.
        if self._stepped_at is not None and self.members.is_listed:
            gap = now - self._stepped_at
            if gap > self.timing.stall_seconds:
                self.members.shift(gap)
                self.departures.shift(gap)
                self.repairs.shift(gap)
                self.loading.shift(gap)
                if self.is_serving:
                    self.catch_up.fall_behind()
        self._stepped_at = now

    def _handle_event(self, event: Event, now: float) -> None:
        if self._is_stopping:
            return
        match event:
            case OwnChanges():
                self._flush(now)
                return
            case Received(sender_id, Changes() as message) if self._is_settled(sender_id):
                self._receive(sender_id, message, now)
                return
            case Received(sender_id, message):
                self._receive(sender_id, message, now)
            case Receiving(sender_id):
                if (member := self.members.find(sender_id)) is not None:
                    member.heard_at = member.heard_directly_at = now
                return
            case Refusing(is_refusing):
                self._set_refusing(is_refusing)
            case Tick():
                self._tick(now)
            case MembersListed(node_ids, voters, sites):
                self.members.set(node_ids, voters, sites.far_ids, now)
                self.far_site.set(sites)
                self._beat_at = min(self._beat_at, now)
                self._tick(now)
            case Linked(node_id):
                self._handle_connect(node_id)
            case Unlinked(node_id):
                self.members.link(node_id, False, now)
                self.loading.handle_disconnect(node_id)
                self.catch_up.handle_disconnect(node_id)
                self.repairs.forget(node_id)
            case PeersStopped(node_ids):
                self.loading.stopped_ids = node_ids
            case PageCame(number, page):
                try:
                    self._add(self.loading.handle_page(number, page, self._wall_clock()))
                except ValueError:
                    self.loading.handle_page_refusal(number, now)
                    raise
            case PageRefused(number):
                self.loading.handle_page_refusal(number, now)
            case Stopping():
                self._stop()
                return
        self._update_state(now)

    def _is_settled(self, sender_id: str) -> bool:
        """Return whether changes from a member, its most frequent message, cannot affect the derived state."""
        member = self.members.find(sender_id)
        return member is not None and member.liveness is Liveness.UP and self.is_current and not self._postponed

    # --- time --------------------------------------------------------------------------------------------------------

    def _tick(self, now: float) -> None:
        if self._has_gathered and now >= self._gathers_until:
            self._flush(now)
        if now >= self._beat_at:
            self._beat_at = now + self.timing.heartbeat_seconds
            self._beat(self.members.others)
            self._is_owner_check_due = True
        if now >= self._verify_at:
            self._verify_at = now + self.timing.verify_seconds
            self._forget_removals()
            self._verify(self.members.others)

    def _update_state(self, now: float) -> None:
        """Update the derived state after an event: routes, liveness, responsibility for addresses, and readiness."""
        if self.members.watch_links(now):
            self._reroute()
        changed = self.members.watch(now)
        self._effects += [MemberChanged(member.node_id, member.liveness) for member in changed]
        if (responsible := self.members.responsible()) != self._responsible:
            self._responsible = responsible
            self.records.set_members(responsible, own_id=self.node_id)
        self._effects += self.far_site.look(now, is_serving=self.is_serving)
        self._add(self.loading.look(now))
        if self.is_serving:
            self._add(self.catch_up.look(now))
            if self._is_owner_check_due or self.is_current != self._is_reported_current:
                self._is_owner_check_due = False
                self._report_state()
                self._add(self.departures.check(now, self._wall_clock(), is_current=self.is_current))
        self._flush(now)  # includes adopted records
        self._answer_postponed()

    def _report_state(self) -> None:
        """Tell the core whether instances may expire. A report that does not follow in time reveals a pause."""
        self._is_reported_current = self.is_current
        valid_ms = _milliseconds(self.timing.suspicious_seconds) if self.timing.notices_pauses else _FOREVER_MS
        self.records.report_state(self.is_current, self._wall_clock(), valid_ms)
        seen = [each for each in self.members.others if each.has_route and self.members.is_seen(each, self._now)]
        self.records.set_present([(it.node_id, it.incarnation) for it in seen if self.far_site.is_reachable(it)])
        self.records.set_ended(self.members.ended(is_current=self.is_current))
        if self.members.hold_up_clients(self._now):
            self.records.excuse_beats(self._wall_clock())

    def _reroute(self) -> None:
        """Use the new paths, and spread the news about the links at once."""
        others = self.members.others
        rerouted = [member for member in others if member.detour != self.members.routes.detour(member.node_id)]
        for member in rerouted:
            member.detour = self.members.routes.detour(member.node_id)
            self._effects.append(RouteChanged(member.node_id, member.detour))
        self._beat(others)
        if rerouted:
            self._verify(rerouted)  # the old path may have lost changes

    def _set_refusing(self, is_refusing: bool) -> None:
        if self._is_refusing and not is_refusing:
            self.catch_up.fall_behind()  # the others compare their records only with serving members
        self._is_refusing = is_refusing
        self._beat(self.members.others)

    def _add(self, effects: list[Effect]) -> None:
        for effect in effects:
            if isinstance(effect, Send) and not isinstance(effect.message, Relayed):
                self._send(effect.to, effect.message)
            else:
                self._effects.append(effect)
        if any(isinstance(effect, Serve) for effect in effects):
            self._beat(self.members.others)

    def _stop(self) -> None:
        self._flush_all()
        self._is_stopping = True
        self.records.leave()
        self._send_all(Leaving(self.incarnation))

    # --- outgoing messages -------------------------------------------------------------------------------------------

    def _flush(self, now: float) -> None:
        """Send own changes at once, then collect further changes for a short time and send them together.

        After a full batch the next ``Tick`` is due at once, so that clients are served between batches.
        """
        if now < self._gathers_until:
            self._has_gathered = True
            return
        batch = self.records.take_changes(self._changes_bytes_max)
        self._has_gathered = batch is not None and len(batch) >= self._changes_bytes_max
        if batch is not None:
            self._gathers_until = now if self._has_gathered else now + self.timing.gather_seconds
            self._send_changes(batch)

    def _flush_all(self) -> None:
        """Send batches until one is not full. Other threads may add new changes all the time."""
        while (batch := self.records.take_changes(self._changes_bytes_max)) is not None:
            self._send_changes(batch)
            if len(batch) < self._changes_bytes_max:
                return

    def _send_changes(self, batch: bytes) -> None:
        self._send_all(Changes(batch))
        self._effects.append(Save(batch))

    def _beat(self, members: Sequence[Member]) -> None:
        status: Status = "serving" if self.is_serving and not self._is_refusing else "starting"
        revision = self.records.owners()[0].revision
        saved_ms = 0 if self.is_serving else self.loading.saved_ms
        for member in members:
            reports = self.members.routes.make_reports(member.node_id, self.incarnation)
            heartbeat = Heartbeat(
                self.incarnation,
                status,
                revision,
                clock_ms=_milliseconds(self._now),
                is_current=self.is_current,
                reports=reports,
                saved_ms=saved_ms,
            )
            if member.detour:
                self._effects.append(Send(member.node_id, heartbeat))  # to find out when the link works again
            self._send(member.node_id, heartbeat)

    def _verify(self, members: Sequence[Member]) -> None:
        self._flush_all()  # the receiver can only compare correctly if it has received all earlier changes
        own = self.records.owners()[0]
        verify = Verify(self.incarnation, own.revision, own.records, own.instances, own.digest)
        for member in members:
            if member.is_serving:
                self._send(member.node_id, verify)

    def _send_all(self, message: DirectMessage) -> None:
        for member in self.members.others:
            self._send(member.node_id, message)

    def _send(self, to: str, message: DirectMessage) -> None:
        member = self.members.find(to)
        if member is not None and member.detour:
            self._effects.append(Send(member.detour[0], Relayed(self.node_id, (*member.detour[1:], to), message)))
        else:
            self._effects.append(Send(to, message))

    def _answer_postponed(self) -> None:
        """Answer requests for records, unless that would bring expired instances back to a member that knows better."""
        if not self._postponed:
            return
        is_excused = self.is_current and self.members.hold_up_clients(self._now)
        has_overdue = not is_excused and self.records.has_overdue(self._wall_clock())
        postponed, self._postponed = self._postponed, {}
        for node_id, request in postponed.items():
            member = self.members.find(node_id)
            if has_overdue and member is not None and member.is_current:
                self._postponed[node_id] = request
            else:
                self._answer(node_id, request)

    def _forget_removals(self) -> None:
        """Forget removals that all live members know. Members that were away learn of them by comparing."""
        known = [each.verified_revision for each in self.members.others if each.liveness is not Liveness.DOWN]
        up_to = min(known, default=self.records.owners()[0].revision)
        if not known:  # no member confirms that they were sent, and a forgotten removal is never saved
            self._flush_all()
        self.records.forget_removals(self._wall_clock(), up_to)

    def _handle_connect(self, node_id: str) -> None:
        member = self.members.link(node_id, True, self._now)
        if member is not None:
            self._greet(member)

    def _greet(self, member: Member) -> None:
        self._beat([member])
        self._verify([member])

    # --- incoming messages -------------------------------------------------------------------------------------------

    def _receive(self, sender_id: str, message: DistroMessage, now: float) -> None:
        sender = self.members.find(sender_id)
        if sender is None:
            return  # not a member, or not known here yet: it repeats all of this later
        sender.heard_directly_at = now
        if not isinstance(message, Relayed):
            self._handle_message(sender, message, now)
        elif (origin := self.members.find(message.origin_id)) is None:
            return
        elif not message.path:
            self._handle_message(origin, message.content, now)
        elif self.members.find(message.path[0]) is not None:
            self._effects.append(Send(message.path[0], Relayed(origin.node_id, message.path[1:], message.content)))

    def _handle_message(self, member: Member, message: DirectMessage, now: float) -> None:
        sender_id = member.node_id
        if isinstance(message, Heartbeat | Leaving | Verify) and not self._is_current_incarnation(member, message):
            return
        member.heard_at = now
        match message:
            case Heartbeat():
                self._handle_heartbeat(member, message, now)
            case Leaving():
                self.records.note_goodbye(sender_id, message.incarnation)
                member.left_at = now
                member.status = None
            case Changes(batch, is_response):
                self._handle_changes(sender_id, batch, is_response)
            case Verify():
                if self.is_serving:
                    self._add(self.repairs.compare(sender_id, message, now))
            case Verified(incarnation, revision):
                if incarnation == self.incarnation:
                    member.verified_revision = max(member.verified_revision, revision)
            case Digests():
                self._add(self.repairs.handle_digests(sender_id, message, now))
            case Versions():
                self._add(self.repairs.handle_versions(sender_id, message, now))
            case RecordsSent():
                may_drop = self._may_drop_surplus(member)
                self._add(self.repairs.handle_records(sender_id, message, now, self._wall_clock(), may_drop=may_drop))
                if message.batch:
                    self._effects.append(Save(message.batch))
            case RecordsWanted():
                self._postponed[sender_id] = message
            case DigestsWanted() | VersionsWanted():
                self._answer(sender_id, message)

    def _may_drop_surplus(self, owner: Member) -> bool:
        """Return whether records that their owner no longer has may go now.

        Their clients may have moved to a member that this node is about to catch up with. Members of a lasting minority
        have nobody to wait for.
        """
        if self.is_current or not self.is_serving:
            return True
        return not self.catch_up.is_running and not owner.is_current

    def _answer(self, to: str, request: DigestsWanted | VersionsWanted | RecordsWanted) -> None:
        if request.incarnation == self.incarnation:
            self._flush_all()
            self._send(to, self._respond(request))

    def _is_current_incarnation(self, member: Member, message: Heartbeat | Leaving | Verify) -> bool:
        """Return whether a message is valid: not from an earlier incarnation, and not sent before the node left."""
        if message.incarnation < member.incarnation or (
            message.incarnation == member.incarnation and member.left_at is not None
        ):
            return False
        if message.incarnation > member.incarnation:
            member.incarnation = message.incarnation
            member.left_at = None
            member.status = None
            member.verified_revision = member.revision = 0
            self.repairs.forget(member.node_id)
        return True

    def _handle_heartbeat(self, member: Member, heartbeat: Heartbeat, now: float) -> None:
        self.records.note_answer(member.node_id, heartbeat.incarnation, self._wall_clock())
        is_news = member.status != heartbeat.status
        member.status = heartbeat.status
        member.revision = heartbeat.revision
        member.is_current = heartbeat.is_current
        member.saved_ms = heartbeat.saved_ms
        member.update_clock(heartbeat.clock_ms, now)
        for report in heartbeat.reports:
            if self.members.find(report.node_id) is not None:
                self.members.routes.add_report(report, now)
        if is_news:
            # The member has just started or finished loading. Greet it now instead of at the next interval.
            self._greet(member)

    def _handle_changes(self, sender_id: str, batch: bytes, is_response: bool) -> None:
        applied = self.records.apply(batch, self._wall_clock())
        if applied.applied:
            self._effects += [ListsChanged(), Save(batch)]
        if applied.ours and not is_response:
            self._send(sender_id, Changes(applied.ours, is_response=True))
        if applied.older:
            self._flush(self._now)  # reclaimed records count as older

    def _respond(self, message: DigestsWanted | VersionsWanted | RecordsWanted) -> Digests | Versions | RecordsSent:
        records, node_id, incarnation = self.records, self.node_id, self.incarnation
        match message:
            case DigestsWanted(_, parents):
                digests = b"".join(records.digests(node_id, incarnation, parent) for parent in parents)
                return Digests(incarnation, parents, digests)
            case VersionsWanted(_, leaves):
                return Versions(incarnation, leaves, records.versions(node_id, incarnation, list(leaves)))
            case RecordsWanted(_, leaves, keys):
                return RecordsSent(incarnation, leaves, records.fetch(node_id, incarnation, keys) if keys else b"")


def _milliseconds(now: float) -> int:
    return math.floor(now * 1000)
