"""Replication of service registrations on trio: timer, messages, and requests of nodes that load."""

import ipaddress
import logging
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any, Final

import msgspec
import trio

from nacos_core import limits
from nacos_core._core import Hub
from nacos_core.consensus.distro import view
from nacos_core.consensus.distro.effects import (
    Effect,
    ListsChanged,
    MemberChanged,
    OwnerDeparted,
    OwnerForgotten,
    RequestPage,
    RouteChanged,
    Save,
    Send,
    Serve,
    SiteChanged,
)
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
    Sites,
    Stopping,
    Tick,
    Unlinked,
)
from nacos_core.consensus.distro.forwarding import Forward
from nacos_core.consensus.distro.machine import Machine
from nacos_core.consensus.distro.members import Liveness
from nacos_core.consensus.distro.messages import DistroMessage, Load, Page, Relayed
from nacos_core.consensus.distro.saved_instances import SAVED_INSTANCES_GATHER_SECONDS, SavedInstances
from nacos_core.consensus.distro.timing import DISTRO_GATHER_SECONDS, Timing
from nacos_core.consensus.peers.addresses import parse_member
from nacos_core.consensus.raft.configuration import Configuration
from nacos_core.errors import FrameError, InvalidParameter, NacosCoreError, NotReady
from nacos_core.settings import Settings
from nacos_core.system.clock import WallClock
from nacos_core.system.identity import Identity as NodeIdentity
from nacos_core.system.services import ThreadRunner
from nacos_core.system.storage import Storage
from nacos_core.system.supervision import Starter, Supervisor

if TYPE_CHECKING:
    from nacos_core.consensus.membership.driver import ClusterDriver
    from nacos_core.consensus.peers.handshake import Identity

SAVED_INSTANCES_BATCH_BYTES: Final = 128 * 1024
"""Size of a batch of changes. Other threads wait while it is encoded, and each copy of a buffer of 1 MiB needs new
memory pages (system/memory.py)."""


_logger = logging.getLogger(__name__)

type SendRequest = Callable[[str, msgspec.Struct], Awaitable[Any]]
"""Sends a request to a node and returns the response; raises the exceptions of ``Peers.ask``."""


class DistroDriver:
    """Driver of the registration machine.

    Args:
        send: queues a message for a member, which may be lost, and returns its size in bytes.
        ask: sends a request to a member.
        process_events: called after records of other nodes have changed, to notify subscribers.
        saved: the file in which this node stores all registrations.
        is_refused: returns whether the address of a member has refused the last connection.
        has_mismatch: returns whether a member seems to run with another cluster secret.
    """

    def __init__(
        self,
        *,
        machine: Machine,
        hub: Hub,
        send: Callable[[str, DistroMessage], int],
        ask: SendRequest,
        process_events: Callable[[], None],
        supervisor: Supervisor,
        saved: SavedInstances,
        wall_clock: WallClock,
        is_refused: Callable[[str], bool] = lambda node_id: False,
        replaced_ids: Callable[[], set[str]] = set,
        has_mismatch: Callable[[], bool] = lambda: False,
    ) -> None:
        self._has_mismatch = has_mismatch
        self._wall_clock = wall_clock
        self._is_refused = is_refused
        self._replaced_ids = replaced_ids
        self._fixed_ids: tuple[str, ...] = ()
        """The members whose addresses need no name resolution."""
        self._is_alone = False
        self._supervisor = supervisor
        self._machine = machine
        self._saved = saved
        self._hub = hub
        self._send = send
        self._ask = ask
        self._process_events = process_events
        self._tasks: Starter | None = None
        self._pending_loads: list[RequestPage] = []
        self._serving = trio.Event()
        self._timer = trio.CancelScope()
        """The current wait of ``_keep_time``. Moving its deadline costs less than waking the task."""
        self._is_muted = False
        self._sent_bytes: dict[str, int] = {}
        """By member. Responses to loading nodes are not included."""

    @property
    def is_serving(self) -> bool:
        """Whether the records have been loaded, so that clients can be served."""
        return self._machine.is_serving

    @property
    def reason(self) -> str:
        """Why this node serves clients, or does not yet."""
        return self._machine.loading.reason

    @property
    def sees_all(self) -> bool:
        """Whether this node knows all records of the cluster."""
        return self._machine.sees_all

    @property
    def sees_majority(self) -> bool:
        """Whether this node exchanges records with a majority of the voters, directly or through other members."""
        return self._machine.members.majority_since is not None

    def has_left(self, node_id: str) -> bool:
        """Return whether another member has announced its stop."""
        member = self._machine.members.find(node_id)
        return member is not None and member.left_at is not None

    async def wait_serving(self) -> None:
        """Wait until this node serves clients."""
        await self._serving.wait()

    def liveness(self, node_id: str) -> Liveness | None:
        """Return the liveness of another member, or None if it is unknown."""
        member = self._machine.members.find(node_id)
        return None if member is None else member.liveness

    def silent_seconds(self, node_id: str) -> float | None:
        """Return the time since the last message of another member, or None if there was none."""
        member = self._machine.members.find(node_id)
        return member.silent_seconds(trio.current_time()) if member is not None and member.incarnation else None

    def is_vacated(self, node_id: str) -> bool:
        """See ``ClusterView.is_vacated``. In a minority, this node may be the one that is cut off."""
        member = self._machine.members.find(node_id)
        if member is None or member.liveness is not Liveness.DOWN or not self.sees_majority:
            return False
        seconds = limits.VACATED_SECONDS if member.left_at is None else limits.VACATED_AFTER_STOP_SECONDS
        return member.silent_seconds(trio.current_time()) >= seconds

    def live_members(self) -> list[str]:
        """Return the ids of the other members that are not down, sorted."""
        members = self._machine.members.others
        return [each.node_id for each in members if each.liveness is not Liveness.DOWN]

    def serving_members(self) -> list[str]:
        """Return the ids of the other members that are up and serve clients."""
        members = self._machine.members.others
        return [each.node_id for each in members if each.liveness is Liveness.UP and each.is_serving]

    def consistency(self) -> view.Consistency:
        """Return the current consistency report of this node."""
        return view.consistency(self._machine, trio.current_time(), self._sent_bytes)

    def publishers(self, namespace: str, group: str, service: str) -> list[view.PublisherView]:
        """Return the publishers of a service, and why they are still listed."""
        now = trio.current_time()
        found = self._hub.distro.publishers(namespace, group, service)
        return [view.publisher(self._machine, each, now) for each in found]

    def forward(self, to: str, request: bytes, remote_ip: str) -> Forward | None:
        """Return the request to forward to a member, or None if its clock is not known yet."""
        return self._machine.forward(to, request, remote_ip, trio.current_time())

    def is_late(self, request: Forward) -> bool:
        """Return whether a forwarded request has expired."""
        return self._machine.is_late(request, trio.current_time())

    # --- events ------------------------------------------------------------------------------------------------------

    def set_members(self, configuration: Configuration) -> None:
        """Set the current members."""
        node_ids = tuple(member.node_id for member in configuration.members)
        self._fixed_ids = tuple(member.node_id for member in configuration.members if _is_fixed(member.address))
        own_id = self._machine.node_id
        own = configuration.site_of(own_id)
        other = next((site for site in configuration.sites if site != own), "")
        sites = Sites(own, other, configuration.find_far(own_id), is_standby=own != configuration.primary_site)
        self._step(MembersListed(node_ids, configuration.find_local_quorum(own_id), sites))

    def stand_alone(self, now_ms: int) -> None:
        """Start as a single node, with the registrations saved by its last run."""
        self._is_alone = True
        self._restore(now_ms)
        own_id = self._machine.node_id
        self._step(MembersListed((own_id,), (own_id,)))

    def on_peer_connected(self, node_id: str) -> None:
        """Handle a new connection to a member."""
        self._step(Linked(node_id))

    def on_peer_disconnected(self, node_id: str) -> None:
        """Handle a lost connection to a member."""
        self._step(Unlinked(node_id))

    def on_receiving(self, node_id: str) -> None:
        """Handle a part of a long message as a sign of life."""
        self._step(Receiving(node_id))

    def await_clients(self, until: float) -> None:
        """See ``DepartedOwners.await_clients``."""
        self._machine.departures.await_clients(until)

    def set_refusing(self, is_refusing: bool) -> None:
        """Tell the other members whether this node refuses clients. They then take over its addresses."""
        self._step(Refusing(is_refusing), processes_events=False)

    def receive(self, sender_id: str, message: DistroMessage) -> None:
        """Handle a message of another node. The caller must then call ``notify_subscribers`` at least."""
        try:
            self._step(Received(sender_id, message), processes_events=False)
        except ValueError as error:
            _logger.error("invalid %s message: %s: node=%s", type(message).__name__, error, sender_id)

    def notify_subscribers(self) -> None:
        """Push the lists that messages have changed."""
        self._process_events()

    def flush(self) -> None:
        """Send changes that clients may have made."""
        if not self._machine.has_gathered and self._hub.distro.has_due_changes():
            self._step(OwnChanges(), processes_events=False)

    def handle_load_request(self, peer: Identity, request: Load) -> Page:
        """Return records for a node that loads.

        Raises:
            NotReady: this node has not loaded itself.
            InvalidParameter: the cursor is invalid.
        """
        try:
            page = self._machine.page(request)
        except ValueError as error:
            raise InvalidParameter(str(error)) from None
        if page is None:
            raise NotReady("this node is starting and has not loaded either")
        return page

    def leave(self) -> None:
        """Announce that this node is about to stop, and send no further messages."""
        self._step(Stopping(), processes_events=False)

    def mute(self) -> None:
        """Stop sending and saving anything."""
        self._is_muted = True
        self._saved.abandon()

    def close(self) -> None:
        """Save the last changes. Call this after ``leave``."""
        if self.is_serving and not self._is_muted:
            self._saved.close()

    async def run(self) -> None:
        """Run the timer until cancelled."""
        async with trio.open_nursery() as nursery:
            self._tasks = self._supervisor.tasks(nursery, "distro")
            pending, self._pending_loads = self._pending_loads, []
            for effect in pending:
                self._tasks.start_soon(self._load, effect)
            nursery.start_soon(self._keep_saving)
            await self._supervisor.keep_running("distro", self._keep_time)

    async def _keep_saving(self) -> None:
        await self._serving.wait()  # until then, the file may have the only copy of the registrations
        await self._supervisor.keep_running("saved instances", self._saved.run)

    async def _keep_time(self) -> None:
        while True:
            with trio.move_on_at(self._machine.deadline) as self._timer:
                await trio.sleep_forever()
            if self._has_mismatch():
                self._machine.departures.hold(trio.current_time())
            if not self.is_serving:
                refused_ids = filter(self._is_refused, self._fixed_ids)
                self._step(PeersStopped(frozenset(refused_ids) | self._replaced_ids()))
            self._step(OwnChanges() if trio.current_time() < self._machine.tick_at else Tick())

    def _restore(self, now_ms: int) -> None:
        if count := self._saved.load(now_ms):
            _logger.info(
                "restored the registrations of the last run; they expire if their clients do not return: count=%d",
                count,
            )

    # --- effects -----------------------------------------------------------------------------------------------------

    def _step(self, event: Event, *, processes_events: bool = True) -> None:
        has_changed = False
        for effect in self._machine.step(event, trio.current_time()):
            match effect:
                case Send(to, message):
                    self._send_message(to, message)
                case Save(batch):
                    if self.is_serving:
                        self._saved.save(batch)
                case Serve(reason, is_loaded):
                    if not is_loaded and not self._is_alone:
                        self._restore(self._wall_clock())
                    _logger.log(logging.DEBUG if self._is_alone else logging.INFO, "serving instances: %s", reason)
                    self._serving.set()
                case ListsChanged():
                    has_changed = True
                case RequestPage() if self._tasks is not None:
                    self._tasks.start_soon(self._load, effect)
                case RequestPage():
                    self._pending_loads.append(effect)
                case _:
                    self._log_effect(effect)
        if (deadline := self._machine.deadline) < self._timer.deadline:
            self._timer.deadline = deadline
        if has_changed and processes_events:
            self._process_events()

    def _log_effect(self, effect: Effect) -> None:
        match effect:
            case MemberChanged(node_id, liveness):
                level = logging.WARNING if liveness is Liveness.DOWN else logging.DEBUG
                _logger.log(level, "member state changed: node=%s state=%s", node_id, liveness.value)
            case RouteChanged(node_id, detour):
                _logger.debug("route changed: node=%s via=%s", node_id, ",".join(detour) or "none")
            case SiteChanged(site, True):
                _logger.warning("the other site is unreachable, so its instances are listed last: site=%s", site)
            case SiteChanged(site):
                _logger.info("the other site is no longer cut off: site=%s", site)
            case OwnerForgotten():
                self._saved.rewrite()
            case OwnerDeparted(node_id, incarnation, records):
                _logger.warning(
                    "dropped publications of a departed node, because their clients did not reconnect elsewhere: "
                    "count=%d node=%s incarnation=%d",
                    records,
                    node_id,
                    incarnation,
                )

    def _send_message(self, to: str, message: DistroMessage) -> None:
        if self._is_muted:
            return
        try:
            self._sent_bytes[to] = self._sent_bytes.get(to, 0) + self._send(to, message)
        except FrameError as error:
            _logger.error("cannot send %s message: %s: node=%s", type(message).__name__, error, to)

    async def _load(self, effect: RequestPage) -> None:
        event: PageCame | PageRefused
        try:
            event = PageCame(effect.number, await self._ask(effect.to, Load(effect.after)))
        except NacosCoreError as error:
            _logger.debug("cannot load records: %s: node=%s", error, effect.to)
            event = PageRefused(effect.number)
        try:
            self._step(event)
        except ValueError as error:
            _logger.error("invalid records received: %s: node=%s", error, effect.to)


def make_driver(
    identity: NodeIdentity,
    settings: Settings,
    *,
    hub: Hub,
    cluster: ClusterDriver,
    storage: Storage,
    run_in_thread: ThreadRunner,
    wall_clock: WallClock,
    process_events: Callable[[], None],
    supervisor: Supervisor,
    gathers_changes: bool = True,
) -> DistroDriver:
    """Create the driver of a node that has peers. Call this before any registration."""
    hub.distro.open(identity.node_id, identity.incarnation, move_grace_ms=settings.distro_connection_grace_ms)
    timing = Timing(
        connection_grace_seconds=settings.distro_connection_grace_ms / 1000,
        address_grace_seconds=settings.distro_address_grace_ms / 1000,
        site_grace_seconds=settings.distro_site_grace_ms / 1000,
        load_seconds=settings.distro_load_timeout_ms / 1000,
        gather_seconds=DISTRO_GATHER_SECONDS if gathers_changes else 0.0,
    )
    machine = _make_machine(identity, hub, wall_clock, timing, limits.DISTRO_BATCH_BYTES_MAX)
    saved = SavedInstances(storage=storage, hub=hub, run_in_thread=run_in_thread, member_clock=wall_clock)
    machine.loading.saved_ms = saved.find_saved_ms()

    async def ask(node_id: str, request: msgspec.Struct) -> Any:
        return await cluster.ask(node_id, request, limits.PEER_CALL_SECONDS)

    driver = DistroDriver(
        machine=machine,
        hub=hub,
        send=cluster.send,
        ask=ask,
        process_events=process_events,
        supervisor=supervisor,
        saved=saved,
        wall_clock=wall_clock,
        is_refused=cluster.is_refused,
        replaced_ids=cluster.replaced_ids,
        has_mismatch=cluster.has_recent_mismatch,
    )
    cluster.set_distro(driver)
    cluster.listen(Relayed, driver.receive)
    return driver


def make_lone_driver(
    identity: NodeIdentity,
    settings: Settings,
    *,
    hub: Hub,
    storage: Storage,
    run_in_thread: ThreadRunner,
    wall_clock: WallClock,
    process_events: Callable[[], None],
    supervisor: Supervisor,
    notices_pauses: bool = True,
) -> DistroDriver:
    """Create the driver of a single node. Call this before any registration."""
    # Clients had no other node to connect to, and retry less often the longer this node was away.
    grace_ms = max(settings.distro_connection_grace_ms, settings.distro_address_grace_ms)
    hub.distro.open(identity.node_id, identity.incarnation, alone=True, move_grace_ms=grace_ms)
    timing = Timing(
        connection_grace_seconds=grace_ms / 1000,
        address_grace_seconds=settings.distro_address_grace_ms / 1000,
        notices_pauses=notices_pauses,
        gather_seconds=SAVED_INSTANCES_GATHER_SECONDS,
    )
    saved = SavedInstances(storage=storage, hub=hub, run_in_thread=run_in_thread)

    async def ask(node_id: str, request: msgspec.Struct) -> Any:
        raise NotReady("a single node has no peers")

    machine = _make_machine(identity, hub, wall_clock, timing, SAVED_INSTANCES_BATCH_BYTES)
    return DistroDriver(
        machine=machine,
        hub=hub,
        send=lambda to, message: 0,
        ask=ask,
        process_events=process_events,
        supervisor=supervisor,
        saved=saved,
        wall_clock=wall_clock,
    )


def _is_fixed(address: str) -> bool:
    """Return whether a refusal at this address comes from the member's machine. A name may point to a former one."""
    try:
        host = parse_member(address).host
        return host == "localhost" or bool(ipaddress.ip_address(host))
    except ValueError, NacosCoreError:
        return False


def _make_machine(
    identity: NodeIdentity, hub: Hub, wall_clock: WallClock, timing: Timing, changes_bytes_max: int
) -> Machine:
    return Machine(
        node_id=identity.node_id,
        incarnation=identity.incarnation,
        records=hub.distro,
        wall_clock=wall_clock,
        timing=timing,
        changes_bytes_max=changes_bytes_max,
    )
