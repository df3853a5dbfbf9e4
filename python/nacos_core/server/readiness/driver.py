"""The standing of a node: whether it serves clients, whether it is current, and its troubles."""

import logging
from collections import deque
from collections.abc import Callable, Iterable
from math import inf
from typing import TYPE_CHECKING, Final

import msgspec
import trio

from nacos_core._core import ConnectionReady, Hub
from nacos_core.common.own_servers import OWN_LABEL
from nacos_core.consensus.distro.driver import DistroDriver
from nacos_core.consensus.distro.members import Liveness
from nacos_core.consensus.raft.configuration import Configuration, Member
from nacos_core.consensus.raft.replica import Replica
from nacos_core.consensus.sites.lags import Lag, measure_lags
from nacos_core.consensus.troubles import SECRET_KIND
from nacos_core.errors import NacosCoreError
from nacos_core.server import responses
from nacos_core.server.push.driver import Pushes
from nacos_core.server.push.leaving import BETTER_MEMBER, ask_to_reconnect
from nacos_core.server.readiness.moves import Client, Moves, late_registration_seconds
from nacos_core.server.readiness.pauses import TICK_SECONDS
from nacos_core.server.readiness.restarts import (
    SETTLE_SECONDS_MAX,
    Restarts,
    drop_expected,
    has_successor,
    why_unsettled,
)
from nacos_core.server.readiness.troubles import (
    WITHDRAWN_KINDS,
    AskStanding,
    Facts,
    Peer,
    Prospects,
    StandingReport,
    find_troubles,
    judge_prospects,
    makes_out_of_date,
    own_troubles,
)
from nacos_core.system.troubles import Trouble

if TYPE_CHECKING:
    from nacos_core.consensus.membership.driver import ClusterDriver

_logger = logging.getLogger(__name__)

_REPORT_SECONDS: Final = 1.0
"""Interval between requests for the reports of the other members, and their timeout."""
_REPORT_AGE_SECONDS_MAX: Final = 3.0
_STEADY_SECONDS: Final = 4.0
_BEHIND_SECONDS: Final = 5.0
"""A member is behind if it has not applied an entry that another one had applied this long ago."""
_MARKS_COUNT_MAX: Final = 64
_PATIENCE_SECONDS: Final = 3.0
"""A member keeps its clients for this time after it became out of date. An election is shorter."""
_SETTLE_WAIT_SECONDS: Final = 3.0
"""How long a starting member waits for its links before it serves. It is not ready until it has them."""
_SETTLE_STEP_SECONDS: Final = 0.05
_PROMOTION_SECONDS: Final = 10.0
"""A planned promotion that takes longer is a trouble."""

_STARTING: Final = "Server is starting, please try again later!"
_UNMERGED_PATH: Final = "/nacos/v3/admin/core/cluster/unmerged"
_OPERATORS_PATHS: Final = (
    "/nacos/actuator/prometheus",
    "/nacos/v3/admin/core/raft/state",
    "/nacos/v3/admin/core/cluster/node/",
    "/nacos/v3/admin/core/cluster/sites",
    "/nacos/v3/console/core/cluster/",
    "/nacos/v3/console/session",
)
"""Beginnings of the paths that show why a node has stopped serving."""


class MemberHealth:
    """The health of this member. It redirects clients while other members can serve them better.

    Args:
        cluster: None for a single node.
        on_redirect: gets each connection whose client is sent away.
        find_staying: returns connections that would lose something by a move. They stay as long as this node serves.
        on_tick: called at the end of the start, and then every ``TICK_SECONDS`` in a cluster.
        lag_seconds_max: a longer lag of the standby site is a trouble.
    """

    def __init__(
        self,
        *,
        hub: Hub,
        replica: Replica,
        cluster: ClusterDriver | None,
        distro: DistroDriver,
        pushes: Pushes,
        wall_clock: Callable[[], int],
        process_events: Callable[[], None],
        on_redirect: Callable[[int], None],
        find_staying: Callable[[], set[int]],
        on_tick: Callable[[], None],
        lag_seconds_max: float = inf,
    ) -> None:
        self._lag_seconds_max = lag_seconds_max
        self._moving_since = inf
        """Since when this member knows of a planned promotion."""
        self._hub = hub
        self._replica = replica
        self._cluster = cluster
        self._distro = distro
        self._pushes = pushes
        self._wall_clock = wall_clock
        self._process_events = process_events
        self.sources: list[Callable[[], Iterable[Trouble]]] = [] if cluster is None else [cluster.troubles]
        """Each returns the current troubles of one part of the node."""
        self._on_redirect = on_redirect
        self._find_staying = find_staying
        self._on_tick = on_tick
        self.is_serving = False
        """Whether the node answers the requests of clients."""
        self.is_current = False
        """Whether it serves, and learns of all changes in the cluster."""
        self._has_started = False
        self._is_stopping = False
        self._has_announced_stop = False
        self._is_draining = False
        self._unsettled = "" if cluster is None else "this member is starting"
        """Why the next member must not stop yet. It stays empty once it is."""
        self._settled_by = inf
        self._first_indexes: dict[str, int] = {}
        """By member: the applied index in its first report."""
        self._restarts = Restarts()
        self._awaited_until = -inf
        self._refusal = ""
        """Why the node has stopped serving after its start."""
        self._outdone = ""
        """Why the node is out of date, while it knows a current member."""
        self._out_of_date_since = inf
        self._own: set[int] = set()
        """The connections with ``OWN_LABEL``, and some that have closed."""
        self._moves: Moves | None = None
        self._connection_ids: dict[int, str] = {}
        self._reports: dict[str, tuple[float, StandingReport]] = {}
        self._reached: dict[str, tuple[bool, float]] = {}
        """By member: whether it is reached, and since when that is so."""
        self._marks: deque[tuple[float, int, str]] = deque()
        """Times at which other members had applied indexes that this node has not applied yet, and their ids."""
        if cluster is not None:
            cluster.answer(AskStanding, lambda peer, question: self._report())

    @property
    def is_ready(self) -> bool:
        """Whether load balancers should send clients here, and a rolling restart may stop the next member."""
        return self.is_serving and not (self._outdone or self._unsettled or self._has_announced_stop)

    def why_not_ready(self) -> str:
        """Return why the node is not ready; empty if it is."""
        if self._is_stopping or self._has_announced_stop:
            return "this node is stopping"
        if self._has_started:
            return self._refusal or self._outdone or self._unsettled
        causes = [each for each in self.troubles() if each.stops_serving or each.kind == SECRET_KIND]
        return max(causes, key=lambda each: each.stops_serving).text if causes else self._explain_start()

    def refusal(self, method: str, path: str) -> str:
        """Return the message with which an HTTP request is refused; empty if the node answers it."""
        if self.is_serving:
            return ""
        if (method, path) == ("GET", _UNMERGED_PATH) and self._replica.machine.state.is_removed:
            return ""  # its start may never end, and no other member has its list
        if self._is_stopping or not self._has_started:
            return _STARTING  # data that is not loaded yet must not look like data that does not exist
        return "" if method == "GET" and path.startswith(_OPERATORS_PATHS) else self._refusal

    def troubles(self) -> list[Trouble]:
        """Return the troubles of this node and its cluster, the worst first."""
        facts = self._gather_facts()
        return find_troubles(facts) if self._has_started or facts.is_removed else own_troubles(facts)

    def unexpected_troubles(self) -> list[Trouble]:
        """Return the troubles except those that belong to a planned restart, of this member or another one."""
        restarting = self._restarts.addresses(trio.current_time())
        if self._unsettled:
            restarting.append(self._gather_facts().address)
        return drop_expected(self.troubles(), restarting)

    def lags(self) -> dict[str, Lag]:
        """Return the lag of each member of the standby site, by its id, from the latest reports."""
        replica, configuration = self._replica, self._replica.machine.state.configuration
        if configuration is None or not (site := configuration.standby_site):
            return {}
        known, oldest_at = dict[str, Lag](), trio.current_time() - _REPORT_AGE_SECONDS_MAX
        source_ids = (replica.leader_id,) if replica.leader_id else configuration.ids_in(site)
        for node_id in source_ids:
            reported_at, report = self._reports.get(node_id, (-inf, None))
            if node_id == replica.node_id:
                known |= self._measure_lags()
            elif report is not None and reported_at >= oldest_at:
                known |= report.lags
        return {node_id: known.get(node_id, Lag()) for node_id in configuration.ids_in(site)}

    async def update_lags(self) -> None:
        """Ask the leader for the present lags. Its regular report is up to a second old."""
        if self._replica.machine.far and self._replica.leader_id and not self._replica.is_leader:
            await self._collect_report(self._replica.leader_id)

    def _measure_lags(self) -> dict[str, Lag]:
        """Return the lags that this member knows by itself. One without a leader knows since when it is cut off."""
        replica, heard_at = self._replica, self._replica.machine.state.leader_message_at
        if replica.machine.far and not replica.leader_id and heard_at > -inf:
            return {replica.node_id: Lag(None, round(trio.current_time() - heard_at, 3))}
        return measure_lags(replica)

    def has_successor(self) -> bool:
        """Return whether this member has clients to pass on, and another member can take them."""
        return self.is_serving and has_successor(self._gather_facts())

    async def update_reports(self) -> None:
        """Ask the other members for their present standing. Their regular reports are up to a second old."""
        async with trio.open_nursery() as nursery:
            self._ask_for_reports(nursery)

    async def settle(self) -> None:
        """Wait a short time for the links to all running members. Call this just before ``open``."""
        self._settled_by = trio.current_time() + SETTLE_SECONDS_MAX
        with trio.move_on_after(_SETTLE_WAIT_SECONDS):
            while self._unsettled:
                await self.update_reports()
                self._check_settled(self._gather_facts())
                if self._unsettled:
                    await trio.sleep(_SETTLE_STEP_SECONDS)
        if self._unsettled:
            _logger.info("serving, but not ready: %s", self._unsettled)

    def open(self) -> None:
        """End the start: serve clients, unless a trouble forbids it."""
        self._has_started = True
        self._on_tick()
        self.refresh()

    def announce_stop(self) -> None:
        """Let load balancers and HTTP clients turn to other members. All requests are still answered."""
        self._has_announced_stop = True
        self._hub.connections.end_keep_alive()

    def refuse_new_clients(self) -> None:
        """Refuse new gRPC clients for good. Connected ones learn that this member is not current, if they ask."""
        self._is_draining = True
        self.is_current = False
        self._hub.connections.refuse_new_clients()

    def ask_to_leave(self, connection: int, connection_id: str) -> bool:
        """Ask a client to move to any other member. Return whether clients of its kind follow that request."""
        self.redirect([(connection, connection_id)], BETTER_MEMBER)
        return not self._describe_client(connection_id).is_deaf

    def close(self) -> None:
        """Refuse clients for good, because the node stops."""
        self._is_stopping = True
        self.is_serving = self.is_current = False
        self._hub.set_ready(False)

    def list_clients(self, *, are_own: bool) -> dict[int, str]:
        """Return the ids by gRPC connection: of the program that embeds this node, or of all other clients."""
        return {each: name for each, name in self._hub.connections.clients() if (each in self._own) == are_own}

    def note_client(self, event: ConnectionReady) -> None:
        """Handle a new gRPC connection. Its client may come from a member that has gone, and register later."""
        if event.labels.get(OWN_LABEL) == self._replica.node_id:
            self._own = {event.connection, *self.list_clients(are_own=True)}
        if self._cluster is not None and (seconds := late_registration_seconds(event.client_version)):
            self._awaited_until = trio.current_time() + seconds
            self._distro.await_clients(self._awaited_until)

    def redirect(self, clients: Iterable[tuple[int, str]], address: str) -> None:
        """Ask clients to move to another server. See ``ask_to_reconnect``."""
        for connection, connection_id in clients:
            self._on_redirect(connection)
            client = self._describe_client(connection_id)
            if client.quiet_seconds:
                self._pushes.hold_config_pushes(connection, client.quiet_seconds)
            target = address or (BETTER_MEMBER if client.needs_target else "")
            ask_to_reconnect(self._hub, [(connection, connection_id)], target, self._wall_clock())

    def refresh(self) -> None:
        """Decide again whether to serve. Call this when a trouble that stops serving begins or ends."""
        if self._has_started and not self._is_stopping:
            self._judge(self._gather_facts())

    async def run(self) -> None:
        """Exchange reports with the other members and send clients away when needed, until cancelled."""
        if self._cluster is None:
            return
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._collect_reports)
            while True:
                await trio.sleep(TICK_SECONDS)
                facts = self._gather_facts()
                self._restarts.update(facts, trio.current_time())
                if self._has_started and not self._is_stopping:
                    self._on_tick()
                    self._check_settled(facts)
                    was_serving = self.is_serving
                    if self._send_clients_away(self._judge(facts)) or self.is_serving != was_serving:
                        self._process_events()

    def _check_settled(self, facts: Facts) -> None:
        if not self._unsettled:
            return
        missing_count = max(self._first_indexes.values(), default=0) - self._replica.last_applied
        self._unsettled = why_unsettled(facts, missing_count)
        if self._unsettled and trio.current_time() >= self._settled_by:
            _logger.warning("ready after %d s, although %s", SETTLE_SECONDS_MAX, self._unsettled)
            self._unsettled = ""

    def _judge(self, facts: Facts) -> Prospects:
        """Update the standing. Return the prospects of clients elsewhere, or NONE if they should stay."""
        now, troubles = trio.current_time(), find_troubles(facts)
        self._set_refusal(next((each.text for each in troubles if each.stops_serving), ""))
        cause = next((each.text for each in troubles if makes_out_of_date(each)), "")
        self.is_current = self.is_serving and not self._is_draining and (self._cluster is None or not cause)
        self._out_of_date_since = min(self._out_of_date_since, now) if cause else inf
        prospects = judge_prospects(facts) if now >= self._out_of_date_since + _PATIENCE_SECONDS else Prospects.NONE
        # Heartbeats cannot wait for that patience: the majority may miss two of them at most.
        is_cut_off = not facts.sees_majority and judge_prospects(facts) in (Prospects.POSSIBLE, Prospects.CERTAIN)
        self._hub.distro.divert_beats(is_cut_off)
        was_outdone = bool(self._outdone)
        self._outdone = cause if prospects is Prospects.CERTAIN else ""
        if self.is_current or (self._outdone and not was_outdone):  # clients that came back get a new chance
            self._moves, self._connection_ids = None, {}
        return prospects

    def _set_refusal(self, refusal: str) -> None:
        if bool(refusal) != bool(self._refusal):
            self._distro.set_refusing(bool(refusal))
            if refusal:
                _logger.warning("refusing clients: %s", refusal)
                # A client leaves after its first refused request, which may precede the request to move.
                for connection, _ in self._hub.connections.clients():
                    self._hub.distro.expect_move(connection, self._wall_clock())
            else:
                _logger.info("serving clients again")
        self._refusal = refusal
        if self.is_serving != (not refusal):
            self.is_serving = not refusal
            self._hub.set_ready(self.is_serving)

    def _send_clients_away(self, prospects: Prospects) -> bool:
        """Take the next step of sending clients away. Return False if they stay."""
        if self.is_serving and prospects is Prospects.NONE:
            return False
        now, connections = trio.current_time(), self._hub.connections
        staying = self._find_staying() if self.is_serving else ()
        ids = self._connection_ids = {each: name for each, name in connections.clients() if each not in staying}
        if self._moves is None:
            self._moves = Moves(lambda connection: self._describe_client(self._connection_ids[connection]), now)
            _logger.warning("this member is out of date and asks its clients to try another one: count=%d", len(ids))
        step = self._moves.step(ids, now, is_unlikely=prospects is Prospects.UNLIKELY, is_refusing=not self.is_serving)
        self.redirect([(each, ids[each]) for each in step.asked], BETTER_MEMBER)
        for connection in step.closed:
            connections.close(connection)
        if step.ends_long_polls:
            for poll in self._pushes.long_polls.take_expired(inf):
                text = b"This member is out of date, please try another one."
                connections.reply_http(poll.connection, poll.call, 503, responses.TEXT, text)
        return True

    def _describe_client(self, connection_id: str) -> Client:
        summary = self._hub.naming.client_summary(connection_id)
        return Client() if summary is None else msgspec.json.decode(summary, type=Client)

    def _explain_start(self) -> str:
        reasons = (self._replica.catching_up_reason(), "" if self._cluster is None else self._cluster.waiting_for)
        if any(reasons):
            return "; ".join(each for each in reasons if each)
        if not self._distro.is_serving:
            return f"instances are not loaded yet: {self._distro.reason}"
        if self._unsettled and self._settled_by < inf:
            return self._unsettled
        return "quotas and the administrator's password are not set yet"

    # --- facts

    def _gather_facts(self) -> Facts:
        replica, now = self._replica, trio.current_time()
        state = replica.machine.state
        configuration = state.configuration or Configuration("", ())
        members, own = configuration.members, configuration.find(replica.node_id)
        self._moving_since = min(self._moving_since, now) if configuration.is_moving_votes else inf
        lags_seconds = [each.seconds or 0 for each in self.lags().values() if each.entries_count is not None]
        while self._marks and self._marks[0][1] <= replica.last_applied:
            self._marks.popleft()
        return Facts(
            node_id=replica.node_id,
            address="" if own is None else own.address,
            is_voter=own is not None and own.part == "voter",
            is_removed=state.is_removed,
            has_leader=bool(replica.leader_id),
            sees_majority=self._cluster is None or self._distro.sees_majority,
            is_behind=bool(self._marks) and now >= self._marks[0][0] + _BEHIND_SECONDS,
            is_disk_full=bool(replica.disk_full),
            reported=tuple(trouble for source in self.sources for trouble in source()),
            others=tuple(self._describe_peer(each, configuration, now) for each in members if each is not own),
            is_standby=own is not None and configuration.is_standby(own),
            primary_site=configuration.primary_site,
            standby_site=configuration.standby_site,
            is_lagging=min(lags_seconds, default=0) > self._lag_seconds_max,
            is_moving_votes=now >= self._moving_since + _PROMOTION_SECONDS,
        )

    def _describe_peer(self, member: Member, configuration: Configuration, now: float) -> Peer:
        node_id = member.node_id
        is_reached = self._distro.liveness(node_id) is Liveness.UP
        if node_id not in self._reached or self._reached[node_id][0] != is_reached:
            self._reached[node_id] = (is_reached, now)
        reported_at, report = self._reports.get(node_id, (-inf, None))
        return Peer(
            node_id=node_id,
            address=member.address,
            is_voter=member.part == "voter",
            is_reached=is_reached,
            is_steady=now >= self._reached[node_id][1] + _STEADY_SECONDS,
            has_left=self._distro.has_left(node_id),
            is_refused=self._cluster is not None and self._cluster.is_refused(node_id),
            report=report if is_reached and now <= reported_at + _REPORT_AGE_SECONDS_MAX else None,
            is_linked=self._cluster is not None and self._cluster.is_connected(node_id),
            is_far=node_id in self._replica.machine.far,
            is_standby=configuration.is_standby(member),
        )

    def _report(self) -> StandingReport:
        facts = self._gather_facts()
        return StandingReport(
            is_current=self.is_current and facts.has_leader,
            has_leader=facts.has_leader,
            applied_index=self._replica.last_applied,
            unreached=tuple(each.node_id for each in facts.others if not each.is_reached),
            troubles=tuple(own_troubles(facts)),
            is_stopping=self._has_announced_stop,
            is_settled=not self._unsettled,
            awaited_seconds=max(0.0, self._awaited_until - trio.current_time()),
            lags=self._measure_lags(),
        )

    async def _collect_reports(self) -> None:
        while True:
            async with trio.open_nursery() as nursery:
                self._ask_for_reports(nursery)
                await trio.sleep(_REPORT_SECONDS)

    def _ask_for_reports(self, nursery: trio.Nursery) -> None:
        for node_id in self._distro.live_members():
            nursery.start_soon(self._collect_report, node_id)

    async def _collect_report(self, node_id: str) -> None:
        assert self._cluster is not None, "only a cluster has other members"
        try:
            report = await self._cluster.ask(node_id, AskStanding(), _REPORT_SECONDS)
        except NacosCoreError:
            return  # its last report expires
        now = trio.current_time()
        self._reports[node_id] = (now, report)
        if report.awaited_seconds > 0:
            self._distro.await_clients(now + report.awaited_seconds)
        if any(each.kind in WITHDRAWN_KINDS for each in report.troubles):  # its indexes belong to another log
            self._first_indexes.pop(node_id, None)
            self._marks = deque(each for each in self._marks if each[2] != node_id)
            return
        if node_id in self._replica.machine.far:
            return  # the lag between the sites has its own bound
        if self._unsettled:
            self._first_indexes.setdefault(node_id, report.applied_index)
        if report.applied_index > (self._marks[-1][1] if self._marks else self._replica.last_applied):
            if len(self._marks) >= _MARKS_COUNT_MAX:
                del self._marks[1]
            self._marks.append((now, report.applied_index, node_id))
