"""Creates the parts of a node, and connects them with each other."""

import logging
import random
from contextlib import ExitStack
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

import msgspec
import trio

from nacos_core import _core
from nacos_core.consensus.distro.driver import DistroDriver, make_driver, make_lone_driver
from nacos_core.consensus.membership.settings import check_single_node_log, cluster_settings, raft_timing
from nacos_core.consensus.membership.view import ClusterView
from nacos_core.consensus.raft.configuration import Configuration
from nacos_core.consensus.raft.driver import RaftDriver
from nacos_core.consensus.raft.replica import Replica
from nacos_core.consensus.sites.placement import Placement
from nacos_core.consensus.troubles import describe_replacement
from nacos_core.errors import StartError
from nacos_core.node import healing
from nacos_core.node.declarations import Hooks, create_one, open_features
from nacos_core.node.features import make_routes, make_state_machine
from nacos_core.node.founding import check_member_id, check_single_node_id, check_site, found_cluster
from nacos_core.node.runtime import Runtime
from nacos_core.replication.fatal_entries import load_fatal_entries
from nacos_core.replication.log_time import LogClock, LogTime
from nacos_core.server.background import Background
from nacos_core.server.clients.own import OwnClients
from nacos_core.server.clients.queries import ClusterQuery
from nacos_core.server.compatibility import Compatibility
from nacos_core.server.connections.certificates import load_certificates
from nacos_core.server.connections.hub import make_hub
from nacos_core.server.connections.ports import Listeners, bind_pair, make_reactor
from nacos_core.server.connections.streams import Streams
from nacos_core.server.context import Context, Tracer
from nacos_core.server.dispatcher import Dispatcher
from nacos_core.server.feature import Basis, Host
from nacos_core.server.push.driver import Pushes
from nacos_core.server.push.udp_port import UdpPort
from nacos_core.server.readiness.advice import AdvisingConsensus
from nacos_core.server.readiness.driver import MemberHealth
from nacos_core.server.readiness.pauses import Pauses
from nacos_core.server.retries import Retries
from nacos_core.server.routes import Routes
from nacos_core.server.samples import Samples
from nacos_core.server.writes import Writes
from nacos_core.settings import Settings, check
from nacos_core.system.clock import SteppingClock
from nacos_core.system.data_keys import open_keyring
from nacos_core.system.hosts import resolve
from nacos_core.system.identity import check_log_is_there, remember
from nacos_core.system.keys import load_digest_key
from nacos_core.system.memory import LoadWatch
from nacos_core.system.platforms import PLATFORM
from nacos_core.system.stalls import Stalls
from nacos_core.system.storage import open_folder
from nacos_core.system.supervision import Starter, Supervisor

if TYPE_CHECKING:
    from nacos_core.consensus.distro.forwarding_driver import Forwarding
    from nacos_core.consensus.membership.driver import ClusterDriver
    from nacos_core.consensus.peers.network import Listener

_logger = logging.getLogger("nacos_core")


class NodeParts:
    """The base of ``Node``, which runs these parts. A part reaches a later one only through a callback."""

    def __init__(self, settings: Settings, resources: ExitStack, nursery: trio.Nursery, runtime: Runtime) -> None:
        self.settings = settings
        self._nursery = nursery
        self._supervisor = Supervisor(is_strict=runtime.is_strict, find_damage=lambda: self._hub.damage)
        self._hooks = Hooks(runtime.features, lambda: self._context)
        self._runtime = runtime
        self._random_bytes = runtime.random_bytes

        may_span_machines = PLATFORM.runs_clusters_of_machines or runtime.network is not None  # or simulates them
        self._cluster_settings = cluster_settings(settings, may_span_machines=may_span_machines)

        self._bind_ports(resources)
        self._open_storage(resources)
        routes = make_routes(runtime.features, settings)
        compatibility = Compatibility(settings, routes)
        self._make_stores(routes, compatibility)
        self._open_membership(resources)
        self._make_raft()
        self._check_folder_fits_settings()
        self._make_pushes()
        self._make_standing()
        self._open_features(routes, compatibility, resources)

    # --- the steps of the assembly ---------------------------------------------------------------------------------

    def _bind_ports(self, resources: ExitStack) -> None:
        settings = self.settings
        self._listeners: Listeners | None = None
        self._udp_port: UdpPort | None = None
        if settings.port is not None:
            addresses = [address for _, address in resolve(settings.host)]
            check(settings, addresses)
            self._udp_port = UdpPort(addresses, self._supervisor, lambda *ack: self._pushes.record_udp_ack(*ack))
            self._listeners = bind_pair(settings.host, settings.port, random.Random(self._random_bytes(8)))
            resources.callback(self._listeners.close)
            self._listeners.bind_console(settings.host, settings.console_port)

    def _open_storage(self, resources: ExitStack) -> None:
        settings, runtime = self.settings, self._runtime
        keyring = open_keyring(settings.data_key_file)
        self._storage = runtime.storage or open_folder(settings.data, resources, keyring)
        self._storage.keyring = keyring
        self._log, self._log_sync = healing.open_log(self._storage)
        resources.callback(self._log.close)

    def _make_stores(self, routes: Routes, compatibility: Compatibility) -> None:
        """Create the core, the replicated state and the clocks."""
        settings, runtime = self.settings, self._runtime
        digest_key = load_digest_key(
            self._storage, settings.cluster_secret, self._random_bytes, is_alone=self._cluster_settings is None
        )
        self._hub = make_hub(settings, routes, compatibility, digest_key, shows_traffic=runtime.traffic is not None)
        self._wall_clock = wall_clock = SteppingClock(
            runtime.wall_clock, runtime.find_steady_seconds(), self._hub.naming.clock_stepped
        )
        self._certificates = load_certificates(settings, self._hub, wall_clock)
        self._state_machine = make_state_machine(
            self._hub, wall_clock, runtime.features, load_fatal_entries(self._storage)
        )
        self.log_clock = LogClock(
            self._state_machine[LogTime], wall_clock, runtime.find_uptime(), lambda: self._raft.replica.last_stamp_ms
        )

    def _open_membership(self, resources: ExitStack) -> None:
        """Read or create the identity of this node. A node with an empty log may found its cluster."""
        is_log_empty = not self._log.last_index
        self.identity = healing.open_identity(self._storage, self._log, self._cluster_settings, self._runtime)
        self._remembered: Configuration | None = None
        """The configuration whose cluster id and members the identity has."""
        self._cluster, self._peer_listener = self._make_cluster(resources)
        self._distro = self._make_distro()
        check_log_is_there(self._storage, self.identity, is_log_empty=is_log_empty)
        if is_log_empty:
            address = self._client_address
            found_cluster(self._log, self.identity, address, self.settings, self._cluster_settings, self._random_bytes)

    def _make_raft(self) -> None:
        runtime = self._runtime
        self._stalls = Stalls(runtime.cpu_seconds, warns=self._cluster is not None, is_guest=runtime.shares_interpreter)
        self._raft: RaftDriver = RaftDriver(
            replica=self._make_replica(),
            log=self._log,
            sync=self._log_sync,
            send=self._cluster.send_now if self._cluster is not None else lambda messages: None,
            process_events=self._process_events,
            synced=self._remember_cluster,
            contradicted=self._withdraw,
            send_responses=self._flush if self._cluster is None else None,
            run_in_thread=runtime.run_in_thread,
            supervisor=self._supervisor,
            stalls=self._stalls,
            is_connected=self._cluster.is_connected if self._cluster is not None else lambda node_id: False,
            has_listeners=lambda: self._pushes.has_listeners(),
            admit_forwarded=lambda entry, decided: self._writes.admit_forwarded(entry, decided),
        )

    def _check_folder_fits_settings(self) -> None:
        configuration = self._raft.replica.machine.state.configuration
        if self._cluster_settings is None:
            check_single_node_log(configuration, self._storage.place)
            check_single_node_id(self._storage, self.identity, configuration)
        else:
            check_member_id(self._storage, self.identity, self._cluster_settings.own.name, configuration)
            check_site(self.identity, self._cluster_settings, configuration)

    def _make_pushes(self) -> None:
        settings, runtime = self.settings, self._runtime
        is_enabled = create_one((each.allows_pushes for each in runtime.features), self._state_machine)
        self._pushes: Pushes = Pushes(
            hub=self._hub,
            state_machine=self._state_machine,
            wall_clock=self._wall_clock,
            merge_seconds=settings.push_merge_ms / 1000 if runtime.merges_changes else None,
            udp_port=self._udp_port,
            is_serving=lambda: self._standing.is_serving,
            applied_index=lambda: self._raft.applied_index,
            visible_index=lambda: self._raft.visible_index,
            is_threaded_member=self._cluster is not None and settings.threads > 1,
            is_enabled=is_enabled or (lambda: True),
            on_broken_poll=self._hooks.on_broken_poll,
        )

    def _make_standing(self) -> None:
        steady_seconds, skipped_seconds = self._runtime.find_steady_seconds(), self._runtime.skipped_seconds
        self._pauses = Pauses((lambda: steady_seconds() - skipped_seconds()) if skipped_seconds else steady_seconds)
        self._standing: MemberHealth = MemberHealth(
            hub=self._hub,
            replica=self._raft.replica,
            cluster=self._cluster,
            distro=self._distro,
            pushes=self._pushes,
            wall_clock=self._wall_clock,
            process_events=self._process_events,
            on_redirect=self._hooks.on_redirect,
            find_staying=self._hooks.find_staying,
            on_tick=self._pauses.tick,
            lag_seconds_max=self.settings.standby_lag_seconds,
        )
        self._standing.sources.append(self._raft.troubles)

    def _open_features(self, routes: Routes, compatibility: Compatibility, resources: ExitStack) -> None:
        """Create the way to the log and the dispatch of requests, and let each feature add its objects."""
        runtime = self._runtime
        self._samples = Samples(self._hub, self._pushes, self._wall_clock, runtime.cpu_seconds, self._raft)
        background = Background(
            nursery=self._tasks("long requests"),
            run_in_thread=runtime.run_in_thread,
            process_events=self._process_events,
            pause=runtime.pause,
        )
        self._writes: Writes = Writes(
            self._raft if self._cluster is None else AdvisingConsensus(self._raft), background
        )
        self._proposer = self._writes.proposer("node")
        basis = self._make_basis(resources)
        tracer = create_one((each.tracer for each in runtime.features), basis)
        self._context: Context = self._make_context(basis, background, tracer)
        dispatcher = Dispatcher(
            self._context,
            routes,
            compatibility,
            forwarding=self._make_forwarding(),
            stalls=self._stalls,
            supervisor=self._supervisor,
            tracer=tracer,
            pauses=None if self._cluster is None else self._pauses,
        )
        self._dispatch = dispatcher.dispatch
        self._host = Host(**msgspec.structs.asdict(basis), context=self._context, handlers=dispatcher.handlers)
        open_features(self._host, runtime.traffic, () if self._cluster is None else self._pauses.steps())
        self._streams = Streams(
            hub=self._hub,
            wall_clock=self._wall_clock,
            dispatch=dispatcher.dispatch,
            process_events=self._process_events,
        )
        self._reactor = None if self._listeners is None else make_reactor(self._hub, self._listeners)

    # --- callbacks of the parts -----------------------------------------------------------------------------------

    def _process_events(self) -> None:
        """Process events and send queued data. Call this after anything that may change state."""
        attempt, take_events = self._supervisor.attempt, self._hub.connections.take_events
        events = take_events()
        while True:
            while events:
                self._dispatch(events)
                events = take_events()
            attempt("raft", self._raft.process_events)
            attempt("distro", self._distro.flush)
            attempt("pushes", self._pushes.process_events)
            if not (events := take_events()):
                break  # otherwise a response was sent, and the next request of its connection has begun
        self._flush()

    def _notify_subscribers(self) -> None:
        """Do the part of ``_process_events`` that changed lists need."""
        self._supervisor.attempt("pushes", self._pushes.process_events)
        if events := self._hub.connections.take_events():
            self._dispatch(events)
            self._process_events()
        else:
            self._flush()

    @property
    def _client_address(self) -> str:
        """``host:port`` for clients; empty without sockets."""
        return "" if self._listeners is None else f"{self.settings.hosts[0]}:{self._listeners.http_port}"

    def _tasks(self, name: str) -> Starter:
        return self._supervisor.tasks(self._nursery, name)

    def _flush(self) -> None:
        self._streams.flush()
        if self._reactor is not None:
            self._reactor.flush(self._wall_clock())

    def _remember_cluster(self) -> None:
        """Persist cluster id and members once the log is durable, and before any message that depends on it is sent.

        A node that has a cluster id but no log has lost data, and must not go on under its id.
        """
        state = self._raft.replica.machine.state
        configuration = state.configuration
        if configuration is None or configuration is self._remembered:
            return
        if state.configuration_index <= self._log.synced_index:
            own = configuration.find(self.identity.node_id)
            peers = configuration.list_others("" if own is None else own.address)
            try:
                if (configuration.cluster_id, peers) != (self.identity.cluster_id, self.identity.peers):
                    self._remember(cluster_id=configuration.cluster_id, peers=peers)
                self._remembered = configuration
            except OSError as error:  # retried after the next sync
                _logger.warning("cannot store the cluster id and the members yet: %s", error)

    def _withdraw(self) -> None:
        """Refuse clients at once, and also after a restart without a leader."""
        self._standing.refresh()
        self._remember(has_other_history=True)

    def _yield_to(self, address: str) -> None:
        """Withdraw, because the node at this address belongs to a cluster that was recovered from this one."""
        trouble = describe_replacement(address)
        _logger.error("%s", trouble.text)
        self._raft.withdraw(trouble)
        self._standing.refresh()
        self._remember(has_other_history=True, replaced_by=address)

    def _remember(self, **changes: object) -> None:
        self.identity = remember(self._storage, self.identity, **changes)

    # --- single parts ---------------------------------------------------------------------------------------------

    def _make_cluster(self, resources: ExitStack) -> tuple[ClusterDriver | None, Listener | None]:
        settings = self._cluster_settings
        if settings is None:
            return None, None
        from nacos_core.consensus.membership.driver import make_driver

        return make_driver(
            self.identity,
            self.settings,
            settings,
            network=self._runtime.network,
            rekey=self._hub.distro.rekey,
            joined=partial(self._remember, has_joined=True),
            random_bytes=self._random_bytes,
            supervisor=self._supervisor,
            resources=resources,
            storage=self._storage,
            wall_clock=self._wall_clock,
            run_in_thread=self._runtime.run_in_thread,
        )

    def _make_distro(self) -> DistroDriver:
        cluster, merges = self._cluster, self._runtime.merges_changes
        make_lone = partial(make_lone_driver, notices_pauses=self._runtime.skipped_seconds is None)
        make = make_lone if cluster is None else partial(make_driver, cluster=cluster, gathers_changes=merges)
        return make(
            self.identity,
            self.settings,
            hub=self._hub,
            storage=self._storage,
            run_in_thread=self._runtime.run_in_thread,
            wall_clock=self._wall_clock,
            process_events=self._notify_subscribers,
            supervisor=self._supervisor,
        )

    def _make_forwarding(self) -> Forwarding | None:
        if self._cluster is None:
            return None
        from nacos_core.consensus.distro.forwarding import Forward
        from nacos_core.consensus.distro.forwarding_driver import Forwarding

        forwarding = Forwarding(
            hub=self._hub,
            nursery=self._tasks("forwarding"),
            ask=self._cluster.ask,
            questions=self._distro,
            wall_clock=self._wall_clock,
            is_serving=lambda: self._standing.is_serving,
            process_events=self._process_events,
        )
        self._cluster.answer(Forward, forwarding.answer)
        return forwarding

    def _make_context(self, basis: Basis, background: Background, tracer: Tracer | None) -> Context:
        settings, traffic = self.settings, self._runtime.traffic
        view = ClusterView(
            raft=self._raft,
            address=self._client_address,
            incarnation=self.identity.incarnation,
            log=self._log,
            cluster=self._cluster,
            distro=self._distro,
            nursery=self._tasks("members"),
            process_events=self._process_events,
        )
        queries = ClusterQuery(view, self._cluster, self._distro.live_members)
        clients = OwnClients(self._hub, self._pushes, self._samples, self._process_events)
        clients.answer_members(queries)
        return Context(
            settings=settings if self._listeners is None else replace(settings, port=self._listeners.http_port),
            version=_core.__version__,
            hub=self._hub if tracer is None else tracer.trace_responses(self._hub),
            wall_clock=self._wall_clock,
            log_clock=self.log_clock,
            state=self._state_machine,
            writes=self._writes,
            retries=Retries(self._state_machine, queries),
            confirm=self._raft.read if traffic is None else partial(traffic.confirm, self._raft.read),
            background=background,
            cluster=view,
            distro=self._distro,
            cluster_query=queries,
            clients=clients,
            pushes=self._pushes,
            samples=self._samples.kept,
            is_serving=lambda: self._standing.is_serving,
            standing=self._standing,
            authenticator=create_one((each.authenticator for each in basis.features), basis),
            auditor=create_one((each.auditor for each in basis.features), basis),
            objects=basis.objects,
        )

    def _make_basis(self, resources: ExitStack) -> Basis:
        runtime = self._runtime
        return Basis(
            features=runtime.features,
            settings=self.settings,
            hub=self._hub,
            state=self._state_machine,
            wall_clock=self._wall_clock,
            raft=self._raft,
            proposer=self._proposer,
            cluster=self._cluster,
            storage=self._storage,
            certificates=self._certificates,
            samples=self._samples,
            stalls=self._stalls,
            process_events=self._process_events,
            resources=resources,
            nursery=self._nursery,
            supervisor=self._supervisor,
            random_bytes=runtime.random_bytes,
            run_in_thread=runtime.run_in_thread,
            open_process=runtime.open_process,
            objects={},
        )

    def _make_replica(self) -> Replica:
        try:
            with self._state_machine.without_listeners():
                return Replica(
                    node_id=self.identity.node_id,
                    incarnation=self.identity.incarnation,
                    log=self._log,
                    state_machine=self._runtime.shown(self._state_machine),
                    wall_clock=self.log_clock.stamp,
                    rng=random.Random(self._random_bytes(8)).random,
                    timing=raft_timing(self.settings),
                    listener=self._cluster,
                    policy=Placement(),
                    has_other_history=self.identity.has_other_history,
                    snapshot_log_bytes=self.settings.snapshot_log_bytes,
                    trailing_entries_count=self.settings.trailing_entries_count,
                    watch_loading=lambda: LoadWatch().check,
                    deliver=lambda writes, results: self._raft.outcomes.take(writes, results),
                )
        except ValueError as error:
            raise StartError(f"the snapshot in {self._storage.place} cannot be read: {error}") from None
